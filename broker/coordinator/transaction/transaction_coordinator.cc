#include "broker/coordinator/transaction/transaction_coordinator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/coordinator/state/partition_log.h"
#include "broker/coordinator/transaction/transaction_runtime.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/add_offsets_to_txn_request.h"
#include "lib/kafka/messages/add_offsets_to_txn_response.h"
#include "lib/kafka/messages/describe_transactions_response.h"
#include "lib/kafka/messages/end_txn_request.h"
#include "lib/kafka/messages/end_txn_response.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"

namespace dohle::coordinator {
namespace {

using AddedTransaction = kafka::AddPartitionsToTxnRequest::AddPartitionsToTxnTransaction;
using AddResult = kafka::AddPartitionsToTxnResponse::AddPartitionsToTxnResult;
using ListedTransaction = kafka::ListTransactionsResponse::TransactionState;

// The first versions that know PRODUCER_FENCED (KIP-588).
constexpr int16_t kFirstInitVersionWithFenced = 4;
constexpr int16_t kFirstVersionWithFenced = 2;
// The first versions that belong to the protocol in which every transaction has its own epoch (KIP-890).
constexpr int16_t kFirstAddVersionOfBrokers = 4;
constexpr int16_t kFirstEndVersionWithNextEpoch = 5;

int16_t CodeForClient(ErrorCode error, bool knows_fenced) {
  return kafka::ToCode(error == ErrorCode::kProducerFenced && !knows_fenced ? ErrorCode::kInvalidProducerEpoch
                                                                            : error);
}

// Returns the call for a request that names a transactional id and a producer. The caller adds the operation.
template <typename Request>
TransactionCall CallOf(std::string_view transactional_id, const Request& request) {
  TransactionCall call;
  call.transactional_id = transactional_id;
  call.request.producer = {ProducerId(request.producer_id), request.producer_epoch};
  return call;
}

// Lists the partitions of `transaction` in `result`, and returns whether all of them exist.
bool ListPartitions(const AddedTransaction& transaction, const TopicLookup& topics, AddResult* result) {
  bool all_exist = true;
  result->transactional_id = transaction.transactional_id.view();
  result->topic_results.reserve(transaction.topics.size());
  for (const auto& topic : transaction.topics) {
    const std::optional<TopicLookup::Topic> found = topics.Find(topic.name);
    auto& listed = result->topic_results.emplace_back();
    listed.name = topic.name.view();
    listed.results_by_partition.reserve(topic.partitions.size());
    for (const int32_t partition : topic.partitions) {
      const bool exists = found && partition >= 0 && partition < found->partition_count;
      all_exist = all_exist && exists;
      listed.results_by_partition.push_back(
          {partition,
           kafka::ToCode(exists ? ErrorCode::kOperationNotAttempted : ErrorCode::kUnknownTopicOrPartition)});
    }
  }
  return all_exist;
}

// The filters of a ListTransactions request, prepared for fast lookups.
class TransactionFilter {
 public:
  // Appends the state names that it does not know to `unknown_states`.
  TransactionFilter(const kafka::ListTransactionsRequest& request, int64_t now_ms,
                    std::vector<kafka::Text>* unknown_states)
      : producer_ids_(request.producer_id_filters), statuses_(request.state_filters.empty() ? ~0U : 0U) {
    std::ranges::sort(producer_ids_);
    if (request.duration_filter >= 0) started_before_ms_ = now_ms - request.duration_filter;
    for (const kafka::Text& name : request.state_filters) {
      if (const std::optional<TransactionStatus> status = TransactionStatusByName(name)) {
        statuses_ |= Bit(*status);
      } else {
        unknown_states->push_back(kafka::Text::Copy(name));
      }
    }
  }

  bool Matches(const TransactionState& state) const {
    return (statuses_ & Bit(state.status)) != 0 &&
           (!started_before_ms_ || state.start_ms < *started_before_ms_) &&
           (producer_ids_.empty() || std::ranges::binary_search(producer_ids_, state.producer_id.value()));
  }

 private:
  static unsigned Bit(TransactionStatus status) { return 1U << static_cast<unsigned>(status); }

  std::vector<int64_t> producer_ids_;
  unsigned statuses_;
  std::optional<int64_t> started_before_ms_;
};

// Appends a limited number of the shard's ids from `from` onwards to `listed`, and adds their memory to `bytes`.
// Returns the id with which the next call continues, or nullopt at the end.
std::optional<std::string> ListSomeTransactions(const TransactionShard& shard,
                                                const TransactionFilter& filter, std::string_view from,
                                                std::vector<ListedTransaction>* listed, size_t* bytes) {
  constexpr size_t kMaxWorkBytes = 512 * 1024;
  constexpr size_t kWorkBytesPerId = 256;
  const TransactionTable::Entries& entries = shard.table().entries();
  size_t work_bytes = 0;
  for (auto entry = entries.lower_bound(from); entry != entries.end(); ++entry) {
    if (work_bytes >= kMaxWorkBytes) return entry->first;
    work_bytes += kWorkBytesPerId + entry->first.size();
    const TransactionState* state = shard.Committed(entry->second);
    if (state == nullptr || !filter.Matches(*state)) continue;
    listed->push_back(
        {kafka::Text::Copy(entry->first), state->producer_id.value(), TransactionStatusName(state->status)});
    *bytes += 2 * sizeof(ListedTransaction) + entry->first.size();
  }
  return std::nullopt;
}

}  // namespace

TransactionCoordinator::TransactionCoordinator(const TransactionConfig& config, Parts parts)
    : runtime_(std::make_unique<TransactionRuntime>(config, std::move(parts))) {}

TransactionCoordinator::~TransactionCoordinator() = default;

env::Task<void> TransactionCoordinator::Stop() { return runtime_->Stop(); }

env::Task<TransactionStats> TransactionCoordinator::Stats() const { return runtime_->Stats(); }

void TransactionCoordinator::OnTopicFound(int32_t partitions) { runtime_->shards().Resize(partitions); }

void TransactionCoordinator::OnElected(PartitionIndex partition, LeaderEpoch leader_epoch) {
  if (auto* shard = runtime_->shards().Find(partition)) shard->Elect(leader_epoch);
}

void TransactionCoordinator::OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch) {
  if (auto* shard = runtime_->shards().Find(partition)) shard->Resign(leader_epoch);
}

void TransactionCoordinator::OnDeleted(PartitionIndex partition) {
  if (auto* shard = runtime_->shards().Find(partition)) shard->Delete();
}

PartitionIndex TransactionCoordinator::PartitionFor(std::string_view transactional_id) const {
  return runtime_->shards().For(transactional_id).partition();
}

env::Task<kafka::InitProducerIdResponse> TransactionCoordinator::InitProducerId(
    const kafka::InitProducerIdRequest& request, int16_t version, std::string_view client_address) {
  DOHLE_CHECK(request.transactional_id.has_value());
  TransactionResult result;
  if (request.transaction_timeout_ms <= 0 ||
      request.transaction_timeout_ms > runtime_->config().transaction_max_timeout_ms)
    result.error = ErrorCode::kInvalidTransactionTimeout;
  if (request.transactional_id->empty()) result.error = ErrorCode::kInvalidRequest;
  // A restore forgets which instance of a producer was the current one. An unknown transactional id accepts any
  // producer that wants to continue (KIP-360), so one that was fenced before the restore could commit again.
  if (const auto& first_id = runtime_->parts().first_producer_id; result.error == ErrorCode::kNone &&
                                                                  first_id && request.producer_id >= 0 &&
                                                                  request.producer_id < first_id().value())
    result.error = ErrorCode::kProducerFenced;
  if (result.error == ErrorCode::kNone) {
    TransactionCall call = CallOf(*request.transactional_id, request);
    call.request.operation = InitOperation{request.transaction_timeout_ms};
    call.client_address = client_address;
    result = co_await runtime_->Execute(std::move(call));
  }
  kafka::InitProducerIdResponse response;
  response.error_code = CodeForClient(result.error, version >= kFirstInitVersionWithFenced);
  response.producer_id = result.producer.id.value();
  response.producer_epoch = result.producer.epoch;
  co_return response;
}

env::Task<AddResult> TransactionCoordinator::AddPartitions(const AddedTransaction& transaction,
                                                           int16_t version) {
  AddResult response;
  if (!ListPartitions(transaction, runtime_->parts().topics, &response)) co_return response;
  AddOperation add;
  add.verify_only = transaction.verify_only;
  for (const auto& topic : transaction.topics) {
    if (topic.partitions.empty()) continue;
    std::vector<int32_t>& partitions = add.partitions[std::string(topic.name.view())];
    partitions.insert(partitions.end(), topic.partitions.begin(), topic.partitions.end());
  }
  NormalizePartitions(&add.partitions);
  TransactionCall call = CallOf(transaction.transactional_id, transaction);
  call.request.epoch_per_transaction = version >= kFirstAddVersionOfBrokers;
  call.request.operation = std::move(add);
  const TransactionResult result = co_await runtime_->Execute(std::move(call));
  for (auto& topic : response.topic_results) {
    for (auto& partition : topic.results_by_partition) {
      const bool unverified = ContainsPartition(result.unverified, topic.name, partition.partition_index);
      partition.partition_error_code = CodeForClient(
          unverified ? ErrorCode::kTransactionAbortable : result.error, version >= kFirstVersionWithFenced);
    }
  }
  co_return response;
}

env::Task<kafka::AddOffsetsToTxnResponse> TransactionCoordinator::AddOffsets(
    const kafka::AddOffsetsToTxnRequest& request, int16_t version, PartitionIndex offsets_partition) {
  AddOperation add;
  add.partitions["__consumer_offsets"].push_back(offsets_partition.value());
  TransactionCall call = CallOf(request.transactional_id, request);
  call.request.operation = std::move(add);
  const TransactionResult result = co_await runtime_->Execute(std::move(call));
  kafka::AddOffsetsToTxnResponse response;
  response.error_code = CodeForClient(result.error, version >= kFirstVersionWithFenced);
  co_return response;
}

env::Task<kafka::EndTxnResponse> TransactionCoordinator::EndTxn(const kafka::EndTxnRequest& request,
                                                                int16_t version) {
  TransactionCall call = CallOf(request.transactional_id, request);
  call.request.epoch_per_transaction = version >= kFirstEndVersionWithNextEpoch;
  call.request.operation = EndOperation{request.committed};
  const TransactionResult result = co_await runtime_->Execute(std::move(call));
  kafka::EndTxnResponse response;
  response.error_code = CodeForClient(result.error, version >= kFirstVersionWithFenced);
  if (version < kFirstEndVersionWithNextEpoch) co_return response;
  response.producer_id = result.producer.id.value();
  response.producer_epoch = result.producer.epoch;
  co_return response;
}

env::Task<kafka::DescribeTransactionsResponse::TransactionState> TransactionCoordinator::Describe(
    std::string_view transactional_id) {
  kafka::DescribeTransactionsResponse::TransactionState described;
  described.transactional_id = kafka::Text::Copy(transactional_id);
  described.error_code = kafka::ToCode(ErrorCode::kInvalidRequest);
  if (transactional_id.empty()) co_return described;
  absl::AnyInvocable<void(const TransactionShard&)> describe = [&](const TransactionShard& shard) {
    const auto entry = shard.table().entries().find(transactional_id);
    const TransactionState* state =
        entry == shard.table().entries().end() ? nullptr : shard.Committed(entry->second);
    described.error_code =
        kafka::ToCode(state == nullptr ? ErrorCode::kTransactionalIdNotFound : ErrorCode::kNone);
    if (state == nullptr) return;
    described.transaction_state = TransactionStatusName(state->status);
    described.transaction_timeout_ms = state->timeout_ms;
    described.transaction_start_time_ms = state->start_ms;
    described.producer_id = state->producer_id.value();
    described.producer_epoch = state->epoch;
    for (const auto& [topic, partitions] : state->partitions)
      described.topics.push_back({kafka::Text::Copy(topic), partitions});
  };
  const ErrorCode error = co_await runtime_->shards().For(transactional_id).Inspect(std::move(describe));
  if (error != ErrorCode::kNone) described.error_code = kafka::ToCode(error);
  co_return described;
}

env::Task<std::vector<ShardProducers>> TransactionCoordinator::Producers(ProducerSelection selection) const {
  std::vector<ShardProducers> shards;
  const auto all = runtime_->shards().All();
  for (TransactionRuntime::Driver* driver : *all) {
    absl::AnyInvocable<void(const TransactionShard&)> add = [&](const TransactionShard& shard) {
      shards.push_back(shard.Producers(selection));
    };
    co_await driver->Inspect(std::move(add));
    if (selection == ProducerSelection::kAll) co_await env::Yield();
  }
  co_return shards;
}

env::Task<kafka::ListTransactionsResponse> TransactionCoordinator::List(
    const kafka::ListTransactionsRequest& request, ResponseGate may_hold, LedPartitions leads) {
  kafka::ListTransactionsResponse response;
  const TransactionFilter filter(request, runtime_->parts().clock.WallTimeMs(),
                                 &response.unknown_state_filters);
  size_t bytes = 0;
  const auto all = runtime_->shards().All();
  for (TransactionRuntime::Driver* driver : *all) {
    for (std::optional<std::string> from = std::string(); from;) {
      absl::AnyInvocable<void(const TransactionShard&)> list = [&](const TransactionShard& shard) {
        from = ListSomeTransactions(shard, filter, *from, &response.transaction_states, &bytes);
      };
      const ErrorCode error = co_await driver->Inspect(std::move(list));
      if (error == ErrorCode::kNotCoordinator && from->empty() && !(leads && leads(driver->partition())))
        break;
      if (error != ErrorCode::kNone) {
        // An incomplete list would make tools abort transactions that they believe to be hanging.
        response = kafka::ListTransactionsResponse();
        response.error_code = kafka::ToCode(ErrorCode::kCoordinatorLoadInProgress);
        co_return response;
      }
      if (may_hold && !may_hold(bytes)) co_return kafka::ListTransactionsResponse();
      co_await env::Yield();
    }
  }
  co_return response;
}

}  // namespace dohle::coordinator
