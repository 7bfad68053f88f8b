#include "broker/server/participant/coordinator_client.h"

#include <fmt/format.h>

#include <deque>
#include <map>
#include <string>
#include <utility>

#include "broker/coordinator/transaction/transaction_coordinator.h"
#include "broker/server/adapters/coordinator_route.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "lib/env/limited_log.h"
#include "lib/env/one_shot.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

// The client's connection is blocked during a verification, so the wait is much shorter than request.timeout.ms.
constexpr absl::Duration kCoordinatorTimeout = absl::Seconds(5);
constexpr Backoff kCoordinatorBackoff = Backoff::FromMs(100, 500);
// A request is complete when it has reached one of these sizes.
constexpr size_t kMaxTransactionsPerRequest = 200;
constexpr size_t kMaxPartitionsPerVerification = 10'000;
constexpr kafka::VersionRange kBrokerVersions{4, 5};

size_t CountPartitionsOf(const TransactionPartitions& transaction) {
  size_t count = 0;
  for (const auto& topic : transaction.topics) count += topic.partitions.size();
  return count;
}

kafka::client::BatchQueueOptions VerificationQueueOptions(NodeId node_id) {
  const std::string client_id = fmt::format("broker-{}-verification", node_id.value());
  return {.client = {.connection = {client_id, kCoordinatorTimeout, kCoordinatorTimeout},
                     .backoff = kCoordinatorBackoff},
          .subject = "transaction verifications"};
}

// Returns the errors that `result` reports for `transaction`. A partition that it omits gets NETWORK_EXCEPTION.
PartitionErrors ErrorsInResult(const TransactionPartitions& transaction,
                               const kafka::AddPartitionsToTxnResponse::AddPartitionsToTxnResult& result) {
  PartitionNameMap<int16_t> reported;
  for (const auto& topic : result.topic_results) {
    for (const auto& partition : topic.results_by_partition)
      reported[{topic.name.view(), partition.partition_index}] = partition.partition_error_code;
  }
  PartitionErrors errors;
  for (const auto& topic : transaction.topics) {
    for (const int32_t index : topic.partitions) {
      const auto found = reported.find(PartitionName(topic.name.view(), index));
      errors.push_back(found == reported.end() ? ErrorCode::kNetworkException
                                               : kafka::ErrorFromCode(found->second));
    }
  }
  return errors;
}

}  // namespace

PartitionErrors SameErrorForAll(const TransactionPartitions& transaction, ErrorCode error) {
  return PartitionErrors(CountPartitionsOf(transaction), error);
}

RoutingCoordinatorClient::RoutingCoordinatorClient(NodeId node_id, std::string listener,
                                                   const metadata::MetadataCache& metadata,
                                                   coordinator::TransactionCoordinator& local, env::Env& env)
    : node_id_(node_id),
      listener_(std::move(listener)),
      metadata_(metadata),
      local_(local),
      queue_(env.transport, *env.executors.front(), VerificationQueueOptions(node_id), &SendNextRequest) {}

env::Task<CoordinatorClient::Reply> RoutingCoordinatorClient::AddPartitions(
    const TransactionPartitions& transaction) {
  constexpr int16_t kLocalVersion = 5;
  CoordinatorRoute route =
      RouteToCoordinator(*metadata_.Current(), kTransactionStateTopic,
                         local_.PartitionFor(transaction.transactional_id.view()), node_id_, listener_);
  Reply reply{.coordinator_epoch = route.epoch.value()};
  if (route.local) {
    const auto result = co_await local_.AddPartitions(transaction, kLocalVersion);
    reply.errors = ErrorsInResult(transaction, result);
  } else if (route.endpoint) {
    reply.errors = co_await Send(route.leader, *std::move(route.endpoint), transaction);
  } else {
    reply.errors = SameErrorForAll(transaction, kafka::ErrorCode::kCoordinatorNotAvailable);
  }
  co_return reply;
}

env::Task<void> RoutingCoordinatorClient::Publish(const metadata::MetadataUpdate& update) {
  queue_.DisconnectIf([&update](NodeId broker) { return IsFencedOrGone(*update.after, broker); });
  co_return;
}

env::Task<PartitionErrors> RoutingCoordinatorClient::Send(NodeId broker, env::Endpoint endpoint,
                                                          const TransactionPartitions& transaction) {
  const auto done = std::make_shared<env::OneShot<PartitionErrors>>();
  Call call{transaction, done};
  call.transaction.transactional_id = kafka::Text::Copy(transaction.transactional_id.view());
  for (auto& topic : call.transaction.topics) topic.name = kafka::Text::Copy(topic.name.view());
  queue_.Push(broker, std::move(endpoint), std::move(call));
  std::optional<PartitionErrors> errors = co_await done->WaitFor(kCoordinatorTimeout);
  if (!errors) errors = SameErrorForAll(transaction, ErrorCode::kNetworkException);
  co_return *std::move(errors);
}

env::Task<Status> RoutingCoordinatorClient::SendNextRequest(kafka::client::NodeClient& client,
                                                            std::deque<Call>& waiting) {
  kafka::AddPartitionsToTxnRequest request;
  std::map<std::string, Call, std::less<>> calls;  // The key is the transactional id.
  for (size_t partitions = 0; !waiting.empty(); waiting.pop_front()) {
    const Call& call = waiting.front();
    if (call.done->settled()) continue;
    if (calls.size() == kMaxTransactionsPerRequest || partitions >= kMaxPartitionsPerVerification) break;
    // The response identifies a transaction only by its id, so a second call for an id needs another request.
    if (!calls.emplace(call.transaction.transactional_id.view(), call).second) break;
    request.transactions.push_back(call.transaction);
    partitions += CountPartitionsOf(call.transaction);
  }
  if (calls.empty()) co_return OkStatus();
  const auto response =
      co_await client.Call<kafka::AddPartitionsToTxnResponse>(std::move(request), kBrokerVersions);
  ErrorCode error =
      response.ok() ? kafka::ErrorFromCode(response->message.error_code) : ErrorCode::kNetworkException;
  if (error == ErrorCode::kNone) {
    for (const auto& result : response->message.results_by_transaction) {
      const auto call = calls.find(result.transactional_id.view());
      if (call != calls.end()) call->second.done->Set(ErrorsInResult(call->second.transaction, result));
    }
    error = ErrorCode::kNetworkException;
  } else if (response.ok()) {
    log::LimitedWarning("server", "The coordinator of transactional id {} refused to verify transactions: {}",
                        calls.begin()->first, kafka::Name(error));
  }
  for (const auto& [id, call] : calls) {
    if (!call.done->settled()) call.done->Set(SameErrorForAll(call.transaction, error));
  }
  co_return response.status();
}

}  // namespace dohle::server
