#include "broker/server/participant/remote_coordinators.h"

#include <fmt/format.h>

#include <deque>
#include <map>
#include <string>
#include <utility>

#include "broker/server/api/request_entries.h"
#include "lib/env/limited_log.h"
#include "lib/env/one_shot.h"
#include "lib/env/running_tasks.h"
#include "lib/kafka/client/cluster_client.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

// The client's connection is blocked during a verification, so the wait is much shorter than request.timeout.ms.
constexpr absl::Duration kCoordinatorTimeout = absl::Seconds(5);
constexpr absl::Duration kMaxCoordinatorBackoff = absl::Milliseconds(500);
constexpr size_t kMaxRequestsPerCoordinator = 4;
// A request is complete when it has reached one of these sizes.
constexpr size_t kMaxTransactionsPerRequest = 200;
constexpr size_t kMaxPartitionsPerVerification = 10'000;
constexpr kafka::VersionRange kBrokerVersions{4, 5};

size_t CountPartitionsOf(const TransactionPartitions& transaction) {
  size_t count = 0;
  for (const auto& topic : transaction.topics) count += topic.partitions.size();
  return count;
}

}  // namespace

PartitionErrors SameErrorForAll(const TransactionPartitions& transaction, ErrorCode error) {
  return PartitionErrors(CountPartitionsOf(transaction), error);
}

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

struct RemoteCoordinators::Call {
  TransactionPartitions transaction;  // It owns its strings, because the caller may stop waiting.
  std::shared_ptr<env::OneShot<PartitionErrors>> done = std::make_shared<env::OneShot<PartitionErrors>>();
};

struct RemoteCoordinators::Peer {
  std::string address;
  std::unique_ptr<kafka::client::ClusterClient> client;
  std::deque<std::shared_ptr<Call>> waiting;  // Each of these calls blocks a client's connection.
  size_t in_flight = 0;
};

// Only `executor` uses the members that change.
struct RemoteCoordinators::State {
  State(NodeId id, env::Transport& with_transport, env::Executor& on_executor)
      : node_id(id), transport(with_transport), executor(on_executor) {}

  const NodeId node_id;
  env::Transport& transport;
  env::Executor& executor;
  std::map<NodeId, std::shared_ptr<Peer>> peers;
  env::RunningTasks senders;
  bool stopped = false;
};

RemoteCoordinators::RemoteCoordinators(NodeId node_id, env::Transport& transport, env::Executor& executor)
    : state_(std::make_shared<State>(node_id, transport, executor)) {}

env::Task<PartitionErrors> RemoteCoordinators::Send(NodeId broker, env::Endpoint endpoint,
                                                    const TransactionPartitions& transaction) {
  const auto call = std::make_shared<Call>();
  call->transaction = transaction;
  call->transaction.transactional_id = kafka::Text::Copy(transaction.transactional_id.view());
  for (auto& topic : call->transaction.topics) topic.name = kafka::Text::Copy(topic.name.view());
  env::Spawn(state_->executor, Enqueue(state_, broker, std::move(endpoint), call));
  std::optional<PartitionErrors> errors = co_await call->done->WaitFor(kCoordinatorTimeout);
  if (!errors) errors = SameErrorForAll(transaction, ErrorCode::kNetworkException);
  co_return *std::move(errors);
}

env::Task<void> RemoteCoordinators::Enqueue(std::shared_ptr<State> state, NodeId broker,
                                            env::Endpoint endpoint, std::shared_ptr<Call> call) {
  if (state->stopped) {
    call->done->Set(SameErrorForAll(call->transaction, ErrorCode::kNetworkException));
    co_return;
  }
  const env::RunningTasks::Hold running = state->senders.Take();
  std::shared_ptr<Peer> peer = state->peers[broker];
  if (std::string address = env::ToString(endpoint); peer == nullptr || peer->address != address) {
    if (peer != nullptr) peer->client->Close();
    kafka::client::ClusterClientOptions options;
    options.connection.client_id = fmt::format("broker-{}-verification", state->node_id.value());
    options.connection.connect_timeout = options.connection.request_timeout = kCoordinatorTimeout;
    options.max_backoff = kMaxCoordinatorBackoff;
    peer = state->peers[broker] = std::make_shared<Peer>();
    peer->address = std::move(address);
    peer->client = std::make_unique<kafka::client::ClusterClient>(state->transport, state->executor,
                                                                  std::vector{endpoint}, std::move(options));
  }
  peer->waiting.push_back(std::move(call));
  if (peer->in_flight == kMaxRequestsPerCoordinator) co_return;
  ++peer->in_flight;
  while (!peer->waiting.empty()) co_await SendNextRequest(*peer);
  --peer->in_flight;
}

env::Task<void> RemoteCoordinators::SendNextRequest(Peer& peer) {
  kafka::AddPartitionsToTxnRequest request;
  std::map<std::string_view, std::shared_ptr<Call>> calls;  // The key is the transactional id.
  for (size_t partitions = 0; !peer.waiting.empty(); peer.waiting.pop_front()) {
    const std::shared_ptr<Call>& call = peer.waiting.front();
    if (call->done->settled()) continue;
    if (calls.size() == kMaxTransactionsPerRequest || partitions >= kMaxPartitionsPerVerification) break;
    // The response identifies a transaction only by its id, so a second call for an id needs another request.
    if (!calls.emplace(call->transaction.transactional_id.view(), call).second) break;
    request.transactions.push_back(call->transaction);
    partitions += CountPartitionsOf(call->transaction);
  }
  if (calls.empty()) co_return;
  // The client knows only this one broker, because it never fetches metadata.
  kafka::client::Route route = kafka::client::Route::Any();
  const auto response = co_await peer.client->Call<kafka::AddPartitionsToTxnResponse>(
      std::move(route), std::move(request), kBrokerVersions);
  ErrorCode error =
      response.ok() ? kafka::ErrorFromCode(response->message.error_code) : ErrorCode::kNetworkException;
  if (error == ErrorCode::kNone) {
    for (const auto& result : response->message.results_by_transaction) {
      const auto call = calls.find(result.transactional_id.view());
      if (call != calls.end()) call->second->done->Set(ErrorsInResult(call->second->transaction, result));
    }
    error = ErrorCode::kNetworkException;
  } else {
    log::LimitedWarning("server", "Cannot verify transactions with the coordinator at {}: {}", peer.address,
                        response.ok() ? kafka::Name(error) : Message(response.status()));
  }
  for (const auto& [id, call] : calls) {
    if (!call->done->settled()) call->done->Set(SameErrorForAll(call->transaction, error));
  }
}

env::Task<void> RemoteCoordinators::Stop() {
  state_->stopped = true;
  for (const auto& [id, peer] : state_->peers) peer->client->Close();
  co_await state_->senders.WaitUntilIdle();
  state_->peers.clear();
}

}  // namespace dohle::server
