#include "broker/replica/repair/peer_reader.h"

#include <fmt/format.h>

#include <map>
#include <utility>

#include "lib/kafka/client/node_client.h"
#include "lib/kafka/replica_id.h"

namespace dohle::replica {
namespace {

using kafka::ErrorCode;
using kafka::client::NodeClient;

// This is the first version with topic ids, and every broker of a KRaft cluster supports it.
constexpr kafka::VersionRange kPeerFetchVersions{13, 13};
constexpr int32_t kFetchBytes = 1 << 20;
// The max_wait_ms of a fetch for a rebuild. The leader needs some time to download records that are only in
// the object store.
constexpr int32_t kRebuildWaitMs = 500;
constexpr int32_t kNoSessionEpoch = -1;
constexpr absl::Duration kPeerConnectTimeout = absl::Seconds(2);
constexpr absl::Duration kPeerRequestTimeout = absl::Seconds(5);

Status Unavailable(NodeId peer, std::string_view reason) {
  return UnavailableError("broker {} cannot provide the records: {}", peer.value(), reason);
}

kafka::FetchRequest MakeRequest(const TopicIdPartition& partition, Offset offset, LeaderEpoch epoch) {
  kafka::FetchRequest request;
  request.replica_id = kafka::kDebuggingReplicaId;
  request.max_wait_ms = 0;
  request.min_bytes = 0;
  request.max_bytes = kFetchBytes;
  request.session_epoch = kNoSessionEpoch;
  auto& topic = request.topics.emplace_back();
  topic.topic_id = partition.topic_id;
  topic.partitions.push_back({.partition = partition.partition.value(),
                              .fetch_offset = offset.value(),
                              .last_fetched_epoch = epoch.value(),
                              .partition_max_bytes = kFetchBytes});
  return request;
}

StatusOr<std::string> BatchesOf(NodeId peer, const kafka::FetchResponse& response) {
  if (response.responses.empty() || response.responses.front().partitions.empty())
    return Unavailable(peer, kafka::Name(static_cast<ErrorCode>(response.error_code)));
  const auto& data = response.responses.front().partitions.front();
  const auto error = static_cast<ErrorCode>(data.error_code);
  if (error == ErrorCode::kCorruptMessage)
    return DataLossError("the copy on broker {} is corrupt as well", peer.value());
  if (error == ErrorCode::kOffsetOutOfRange)
    return MakeStatus(StatusCode::kOutOfRange, "broker {} has no copy of the records", peer.value());
  if (error != ErrorCode::kNone) return Unavailable(peer, kafka::Name(error));
  // If the peer's log diverges, its response has no records. That must not be reported as kNotFound, because
  // the peer may well have further batches.
  if (data.diverging_epoch.end_offset >= 0)
    return MakeStatus(StatusCode::kOutOfRange, "the log of broker {} has other epochs", peer.value());
  if (!data.records || data.records->empty())
    return MakeStatus(StatusCode::kNotFound, "broker {} has no committed copy of the records", peer.value());
  return std::string(data.records->contiguous());
}

class FetchingPeerReader : public PeerReader {
 public:
  FetchingPeerReader(PeerReaderOptions options, env::Transport& transport, env::Executor& executor)
      : options_(std::move(options)), transport_(transport), executor_(executor) {}

  env::Task<StatusOr<std::string>> Read(NodeId peer, TopicIdPartition partition, Offset offset,
                                        LeaderEpoch epoch) override {
    return Send(peer, MakeRequest(partition, offset, epoch));
  }

  env::Task<StatusOr<std::string>> ReadFromLeader(NodeId leader, LeaderEpoch leader_epoch,
                                                  TopicIdPartition partition, Offset offset) override {
    kafka::FetchRequest request = MakeRequest(partition, offset, kNoLeaderEpoch);
    request.reader_purpose = kafka::Text::Copy(kRebuildPurpose);
    request.max_wait_ms = kRebuildWaitMs;
    request.min_bytes = 1;
    request.topics.front().partitions.front().current_leader_epoch = leader_epoch.value();
    return Send(leader, std::move(request));
  }

  storage::CompactionState last_compaction() const override { return last_compaction_; }

 private:
  env::Task<StatusOr<std::string>> Send(NodeId peer, kafka::FetchRequest request) {
    const auto [entry, is_new] =
        clients_.try_emplace(peer, transport_, executor_, ClientOptions(), options_.endpoint_of(peer));
    NodeClient& client = entry->second;
    if (!is_new && !client.connected()) co_return Unavailable(peer, "it is not reachable");
    auto response = co_await client.Call<kafka::FetchResponse>(std::move(request), kPeerFetchVersions);
    if (!response.ok()) co_return Unavailable(peer, Message(response.status()));
    StatusOr<std::string> batches = BatchesOf(peer, response->message);
    if (!batches.ok()) co_return batches;
    const auto& encoded = response->message.responses.front().partitions.front().compaction_state;
    StatusOr<storage::CompactionState> state = storage::CompactionState();
    if (encoded) state = storage::ParseCompactionState(encoded->view());
    if (!state.ok()) co_return Unavailable(peer, Message(state.status()));
    last_compaction_ = *state;
    co_return batches;
  }

  kafka::client::NodeClientOptions ClientOptions() const {
    kafka::client::ConnectionOptions options;
    options.client_id = fmt::format("broker-{}-repair", options_.node_id.value());
    options.connect_timeout = kPeerConnectTimeout;
    options.request_timeout = kPeerRequestTimeout;
    options.max_response_bytes = static_cast<size_t>(options_.max_batch_bytes) + 2 * kFetchBytes;
    return {.connection = options, .negotiation = kafka::client::Negotiation::kNone};
  }

  const PeerReaderOptions options_;
  env::Transport& transport_;
  env::Executor& executor_;
  std::map<NodeId, NodeClient> clients_;
  storage::CompactionState last_compaction_;
};

}  // namespace

std::unique_ptr<PeerReader> MakePeerReader(PeerReaderOptions options, env::Transport& transport,
                                           env::Executor& executor) {
  return std::make_unique<FetchingPeerReader>(std::move(options), transport, executor);
}

}  // namespace dohle::replica
