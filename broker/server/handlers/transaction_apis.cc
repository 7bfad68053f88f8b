#include "broker/server/handlers/transaction_apis.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/handlers/group_access.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/add_offsets_to_txn_request.h"
#include "lib/kafka/messages/add_offsets_to_txn_response.h"
#include "lib/kafka/messages/describe_transactions_request.h"
#include "lib/kafka/messages/describe_transactions_response.h"
#include "lib/kafka/messages/end_txn_request.h"
#include "lib/kafka/messages/end_txn_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"
#include "lib/regex/java_pattern.h"

namespace dohle::server {
namespace {

using coordinator::TransactionCoordinator;
using kafka::AddPartitionsToTxnRequest;
using kafka::AddPartitionsToTxnResponse;
using kafka::ErrorCode;

// Clients use the earlier versions of AddPartitionsToTxn, and partition leaders use this one and later ones.
constexpr int16_t kFirstAddVersionWithManyTransactions = 4;
constexpr size_t kMaxConcurrentAdds = 1000;
// Compiling and matching run on the event loop, and their time grows with the size of the pattern.
constexpr size_t kMaxIdPatternBytes = 1000;

ErrorCode AuthorizeTransactionalId(const RequestContext& context, std::string_view transactional_id) {
  return Authorize(context, AclOperation::kWrite, AclResource::TransactionalId(transactional_id));
}

size_t CountAddedPartitions(const AddPartitionsToTxnRequest& request) {
  using Topic = AddPartitionsToTxnRequest::AddPartitionsToTxnTopic;
  size_t entries = CountPartitionEntries(request.v3_and_below_topics, &Topic::name, &Topic::partitions);
  for (const auto& transaction : request.transactions)
    entries += 1 + CountPartitionEntries(transaction.topics, &Topic::name, &Topic::partitions);
  return entries;
}

// Returns the response to a client's request if the client may not add all partitions, and otherwise nullopt.
std::optional<AddPartitionsToTxnResponse> RefusalOfClientAdd(const RequestContext& context,
                                                             const AddPartitionsToTxnRequest& request,
                                                             const metadata::MetadataImage& image) {
  const ErrorCode of_id = AuthorizeTransactionalId(context, request.v3_and_below_transactional_id);
  bool refused = of_id != ErrorCode::kNone;
  AddPartitionsToTxnResponse response;
  for (const auto& topic : request.v3_and_below_topics) {
    ErrorCode refusal = of_id;
    if (refusal == ErrorCode::kNone) {
      refusal = IsInternalTopic(topic.name)
                    ? ErrorCode::kTopicAuthorizationFailed
                    : Authorize(context, AclOperation::kWrite, AclResource::Topic(topic.name));
    }
    auto& results = response.results_by_topic_v3_and_below.emplace_back();
    results.name = topic.name;
    for (const int32_t partition : topic.partitions) {
      refused = refused || refusal != ErrorCode::kNone;
      ErrorCode error = refusal;
      if (error == ErrorCode::kNone) {
        const bool exists = image.topics.Partition(topic.name.view(), PartitionIndex(partition)) != nullptr;
        error = exists ? ErrorCode::kOperationNotAttempted : ErrorCode::kUnknownTopicOrPartition;
      }
      results.results_by_partition.push_back({partition, Code(error)});
    }
  }
  if (!refused) return std::nullopt;
  return response;
}

env::Task<void> AddForLeader(TransactionCoordinator& transactions,
                             const AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction& transaction,
                             int16_t version, AddPartitionsToTxnResponse::AddPartitionsToTxnResult* result) {
  *result = co_await transactions.AddPartitions(transaction, version);
}

// Serves AddPartitionsToTxn (key 24), with which a client adds partitions to its transaction (KIP-98), or a
// partition leader adds or verifies partitions for many producers (KIP-890).
env::Task<AddPartitionsToTxnResponse> HandleAddPartitionsToTxn(RequestContext& context,
                                                               const AddPartitionsToTxnRequest& request,
                                                               TransactionCoordinator& transactions,
                                                               const metadata::MetadataCache& metadata) {
  AddPartitionsToTxnResponse response;
  if (!AdmitEntries(context, CountAddedPartitions(request))) co_return response;
  if (context.api_version >= kFirstAddVersionWithManyTransactions) {
    response.error_code = Code(Authorize(context, AclOperation::kClusterAction, AclResource::Cluster()));
    if (response.error_code != 0) co_return response;
    context.AllowNext();
    response.results_by_transaction.resize(request.transactions.size());
    const auto add = [&](size_t i) {
      return AddForLeader(transactions, request.transactions[i], context.api_version,
                          &response.results_by_transaction[i]);
    };
    co_await env::ForEachBounded(request.transactions.size(), kMaxConcurrentAdds, add);
    co_return response;
  }
  if (auto refusal = RefusalOfClientAdd(context, request, *metadata.Current())) co_return *std::move(refusal);
  const AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction transaction{
      request.v3_and_below_transactional_id, request.v3_and_below_producer_id,
      request.v3_and_below_producer_epoch, /*verify_only=*/false, request.v3_and_below_topics};
  auto result = co_await transactions.AddPartitions(transaction, context.api_version);
  response.results_by_topic_v3_and_below = std::move(result.topic_results);
  // The names must not borrow from the local copy of the request.
  for (size_t i = 0; i < request.v3_and_below_topics.size(); ++i)
    response.results_by_topic_v3_and_below[i].name = request.v3_and_below_topics[i].name;
  co_return response;
}

ErrorCode CheckAddOffsetsToTxn(const RequestContext& context, const kafka::AddOffsetsToTxnRequest& request) {
  const ErrorCode refusal = AuthorizeTransactionalId(context, request.transactional_id);
  if (refusal != ErrorCode::kNone) return refusal;
  return Authorize(context, AclOperation::kRead, AclResource::Group(request.group_id));
}

// Serves AddOffsetsToTxn (key 25), which adds a group's partition of __consumer_offsets to a transaction.
env::Task<kafka::AddOffsetsToTxnResponse> HandleAddOffsetsToTxn(RequestContext& context,
                                                                const kafka::AddOffsetsToTxnRequest& request,
                                                                TransactionCoordinator& transactions,
                                                                const coordinator::GroupCoordinator& groups) {
  return transactions.AddOffsets(request, context.api_version, groups.PartitionFor(request.group_id));
}

ErrorCode CheckEndTxn(const RequestContext& context, const kafka::EndTxnRequest& request) {
  return AuthorizeTransactionalId(context, request.transactional_id);
}

// Serves EndTxn (key 26), which commits or aborts a transaction.
env::Task<kafka::EndTxnResponse> HandleEndTxn(RequestContext& context, const kafka::EndTxnRequest& request,
                                              TransactionCoordinator& transactions) {
  return transactions.EndTxn(request, context.api_version);
}

// Serves DescribeTransactions (key 65), which returns the state of transactional ids (KIP-664).
env::Task<kafka::DescribeTransactionsResponse> HandleDescribeTransactions(
    RequestContext& context, const kafka::DescribeTransactionsRequest& request,
    TransactionCoordinator& transactions) {
  kafka::DescribeTransactionsResponse response;
  if (!AdmitEntries(context, request.transactional_ids.size())) co_return response;
  env::TimeSlice slice;
  ResponseCharge charge(context);
  size_t topic_bytes = 0;
  for (const kafka::Text& id : request.transactional_ids) {
    if (!charge.GrowTo(topic_bytes)) co_return kafka::DescribeTransactionsResponse();
    if (slice.IsOver()) co_await slice.Pause();
    const ErrorCode refusal = Authorize(context, AclOperation::kDescribe, AclResource::TransactionalId(id));
    if (refusal != ErrorCode::kNone) {
      response.transaction_states.emplace_back().transactional_id = id;
      SetRefusal(refusal, &response.transaction_states.back());
      continue;
    }
    auto described = co_await transactions.Describe(id);
    std::erase_if(described.topics, [&context](const auto& topic) {
      return !IsAllowed(context, AclOperation::kDescribe, AclResource::Topic(topic.topic));
    });
    topic_bytes += described.topics.capacity() * sizeof(kafka::DescribeTransactionsResponse::TopicData);
    for (const auto& topic : described.topics)
      topic_bytes += topic.topic.size() + topic.partitions.size() * sizeof(int32_t);
    response.transaction_states.push_back(std::move(described));
  }
  co_return response;
}

// Serves ListTransactions (key 66), which lists the transactional ids that this broker coordinates (KIP-664,
// KIP-994, KIP-1152).
env::Task<kafka::ListTransactionsResponse> HandleListTransactions(
    RequestContext& context, const kafka::ListTransactionsRequest& request,
    TransactionCoordinator& transactions, const BrokerConfig& config,
    const metadata::MetadataCache& metadata) {
  kafka::ListTransactionsResponse response;
  if (!AdmitEntries(context, request.state_filters.size() + request.producer_id_filters.size()))
    co_return response;
  std::optional<regex::JavaPattern> pattern;
  if (request.transactional_id_pattern && !request.transactional_id_pattern->empty()) {
    response.error_code = Code(ErrorCode::kInvalidRegularExpression);
    if (request.transactional_id_pattern->size() > kMaxIdPatternBytes) co_return response;
    StatusOr<regex::JavaPattern> compiled = regex::JavaPattern::Compile(*request.transactional_id_pattern);
    if (!compiled.ok()) co_return response;
    pattern = *std::move(compiled);
  }
  ResponseCharge charge(context);
  const coordinator::ResponseGate may_hold = [&charge](size_t bytes) { return charge.GrowTo(bytes); };
  const coordinator::LedPartitions leads =
      PartitionsLedBy(config.node_id, kafka::kTransactionStateTopic, metadata);
  response = co_await transactions.List(request, may_hold, leads);
  env::TimeSlice slice(pattern ? 1 : env::TimeSlice::kCheapIterations);
  auto listed = std::exchange(response.transaction_states, {});
  for (auto& transaction : listed) {
    if (slice.IsOver()) co_await slice.Pause();
    const AclResource resource = AclResource::TransactionalId(transaction.transactional_id);
    if (!IsAllowed(context, AclOperation::kDescribe, resource, Audit::kIfAllowed)) continue;
    if (!pattern || pattern->Matches(transaction.transactional_id))
      response.transaction_states.push_back(std::move(transaction));
  }
  co_return response;
}

}  // namespace

void AddTransactionApis(ApiTable& table, TransactionCoordinator& transactions,
                        const coordinator::GroupCoordinator& groups, const BrokerConfig& config,
                        const metadata::MetadataCache& metadata) {
  table.Add(Route::kLocal, {0, 5}, CheckedByHandler(), &HandleAddPartitionsToTxn, transactions, metadata);
  table.Add(Route::kLocal, {0, 4}, {&CheckAddOffsetsToTxn}, &HandleAddOffsetsToTxn, transactions, groups);
  table.Add(Route::kLocal, {0, 5}, {&CheckEndTxn}, &HandleEndTxn, transactions);
  table.Add(Route::kLocal, {0, 0}, CheckedByHandler(), &HandleDescribeTransactions, transactions);
  table.Add(Route::kLocal, {0, 2}, CheckedByHandler(), &HandleListTransactions, transactions, config,
            metadata);
}

}  // namespace dohle::server
