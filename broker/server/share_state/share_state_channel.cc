#include "broker/server/share_state/share_state_channel.h"

#include <fmt/format.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/share_state/share_state_records.h"
#include "broker/server/adapters/coordinator_route.h"
#include "broker/share/persister/state_merge.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/messages/delete_share_group_state_request.h"
#include "lib/kafka/messages/delete_share_group_state_response.h"
#include "lib/kafka/messages/initialize_share_group_state_request.h"
#include "lib/kafka/messages/initialize_share_group_state_response.h"
#include "lib/kafka/messages/read_share_group_state_request.h"
#include "lib/kafka/messages/read_share_group_state_response.h"
#include "lib/kafka/messages/read_share_group_state_summary_request.h"
#include "lib/kafka/messages/read_share_group_state_summary_response.h"
#include "lib/kafka/messages/write_share_group_state_request.h"
#include "lib/kafka/messages/write_share_group_state_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::client::NodeClient;
using ShareCallKind = coordinator::ShareStateCall::Kind;

// A sender takes no further calls when it has this many of them, or this many state batches.
constexpr size_t kMaxShareCallsPerTurn = 500;
constexpr size_t kMaxStateBatchesPerTurn = 20'000;

// The calls of one request. They have the same kind and group. A response identifies a call only by its topic and
// partition, so a second call for a partition needs another request.
using ShareRequestCalls = std::map<std::pair<TopicId, int32_t>, QueuedShareCall>;

template <typename Partition>
share::PersisterResult ShareResultIn(const Partition& partition) {
  share::PersisterResult result{kafka::ErrorFromCode(partition.error_code)};
  if (result.error != ErrorCode::kNone) {
    if (partition.error_message) result.message = partition.error_message->view();
    return result;
  }
  result.state = coordinator::StateIn(partition);
  // Apache Kafka returns the batches of a snapshot as it has found them.
  result.state.batches = share::MergeBatches(std::move(result.state.batches), result.state.start_offset);
  return result;
}

template <typename Request, typename Response>
env::Task<void> SendShareRequestAs(NodeClient& client, const ShareRequestCalls& calls, Status& status) {
  Request request;
  request.group_id = std::string_view(calls.begin()->second.call.key.group_id);
  for (const auto& [id, queued] : calls) {
    if (request.topics.empty() || request.topics.back().topic_id != id.first)
      request.topics.emplace_back().topic_id = id.first;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition = id.second;
    coordinator::CopyStateTo(queued.call.state, &partition);
  }
  const auto response = co_await client.Call<Response>(std::move(request));
  status.Update(response.status());
  if (response.ok()) {
    for (const auto& topic : response->message.results) {
      for (const auto& partition : topic.partitions) {
        const auto found = calls.find({topic.topic_id, partition.partition});
        if (found != calls.end()) found->second.done->Set(ShareResultIn(partition));
      }
    }
  }
  // This has no effect on the calls that have a result.
  for (const auto& [id, queued] : calls) queued.done->Set({ErrorCode::kNetworkException});
}

env::Task<void> SendShareRequest(NodeClient& client, const ShareRequestCalls& calls, Status& status) {
  switch (calls.begin()->second.call.kind) {
    case ShareCallKind::kInitialize:
      return SendShareRequestAs<kafka::InitializeShareGroupStateRequest,
                                kafka::InitializeShareGroupStateResponse>(client, calls, status);
    case ShareCallKind::kRead:
      return SendShareRequestAs<kafka::ReadShareGroupStateRequest, kafka::ReadShareGroupStateResponse>(
          client, calls, status);
    case ShareCallKind::kWrite:
      return SendShareRequestAs<kafka::WriteShareGroupStateRequest, kafka::WriteShareGroupStateResponse>(
          client, calls, status);
    case ShareCallKind::kDelete:
      return SendShareRequestAs<kafka::DeleteShareGroupStateRequest, kafka::DeleteShareGroupStateResponse>(
          client, calls, status);
    case ShareCallKind::kSummary:
      break;
  }
  return SendShareRequestAs<kafka::ReadShareGroupStateSummaryRequest,
                            kafka::ReadShareGroupStateSummaryResponse>(client, calls, status);
}

// A request names only one group. The requests of one pass are pipelined, so that many groups do not wait for the
// replication one after another.
env::Task<Status> SendWaitingShareCalls(NodeClient& client, std::deque<QueuedShareCall>& waiting) {
  std::vector<ShareRequestCalls> requests;
  std::map<std::pair<ShareCallKind, std::string>, size_t> newest_request;
  size_t batches = 0;
  for (size_t count = 0;
       !waiting.empty() && count < kMaxShareCallsPerTurn && batches < kMaxStateBatchesPerTurn;
       ++count, waiting.pop_front()) {
    QueuedShareCall& queued = waiting.front();
    if (queued.done->settled()) continue;
    batches += queued.call.state.batches.size();
    const std::pair id(queued.call.key.topic_id, queued.call.key.partition.value());
    size_t& index = newest_request.try_emplace({queued.call.kind, queued.call.key.group_id}, requests.size())
                        .first->second;
    if (index < requests.size() && requests[index].contains(id)) index = requests.size();
    if (index == requests.size()) requests.emplace_back();
    requests[index].emplace(id, std::move(queued));
  }
  Status status;
  const auto send = [&](size_t i) { return SendShareRequest(client, requests[i], status); };
  if (requests.size() == 1) {
    co_await send(0);
  } else {
    co_await env::ForEachBounded(requests.size(), kMaxShareCallsPerTurn, send);
  }
  co_return status;
}

kafka::client::BatchQueueOptions ShareStateQueueOptions(NodeId node_id) {
  // A coordinator responds after share.coordinator.write.timeout.ms at the latest, which is five seconds by default.
  return {.client = {.connection = {fmt::format("broker-{}-share-persister", node_id.value()),
                                    absl::Seconds(3), absl::Seconds(10)},
                     .backoff = Backoff::FromMs(50, 500)},
          // Apache Kafka serves the requests of one connection one at a time.
          .connections_per_node = kafka::client::kMaxRequestsPerNode,
          .subject = "the states of share partitions"};
}

}  // namespace

ShareStateChannel::ShareStateChannel(NodeId node_id, env::Env& env)
    : queue_(env.transport, *env.executors.front(), ShareStateQueueOptions(node_id), &SendWaitingShareCalls) {
}

env::Task<share::PersisterResult> ShareStateChannel::Send(NodeId broker, env::Endpoint endpoint,
                                                          coordinator::ShareStateCall call,
                                                          absl::Duration timeout) {
  const auto done = std::make_shared<env::OneShot<share::PersisterResult>>();
  queue_.Push(broker, std::move(endpoint), {std::move(call), done});
  std::optional<share::PersisterResult> result = co_await done->WaitFor(timeout);
  if (!result) co_return share::PersisterResult{ErrorCode::kNetworkException};
  co_return *std::move(result);
}

void ShareStateChannel::DisconnectFencedBrokers(const metadata::MetadataImage& image) {
  queue_.DisconnectIf([&image](NodeId broker) { return IsFencedOrGone(image, broker); });
}

}  // namespace dohle::server
