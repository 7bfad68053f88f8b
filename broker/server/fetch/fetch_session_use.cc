#include "broker/server/fetch/fetch_session_use.h"

#include <string>
#include <utility>

#include "lib/base/check.h"
#include "lib/kafka/messages/fetch_request.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::FetchRequest;

// A session keeps this much of a follower's client id, which only serves to distinguish its fetchers.
constexpr size_t kMaxOwnerIdBytes = 256;

int64_t SessionBytes(const FetchRequest& request) {
  int64_t bytes = 0;
  for (const auto& topic : request.topics)
    bytes += static_cast<int64_t>(topic.partitions.size()) * FetchSession::PartitionBytes(topic.topic.view());
  return bytes;
}

std::vector<FetchPartitionRequest> Requested(const FetchRequest& request) {
  size_t count = 0;
  for (const auto& topic : request.topics) count += topic.partitions.size();
  std::vector<FetchPartitionRequest> requested;
  requested.reserve(count);
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      FetchPartitionRequest one;
      one.key = {std::string(topic.topic), topic.topic_id, PartitionIndex(partition.partition)};
      one.fetch_offset = Offset(partition.fetch_offset);
      one.current_leader_epoch = LeaderEpoch(partition.current_leader_epoch);
      one.last_fetched_epoch = LeaderEpoch(partition.last_fetched_epoch);
      one.max_bytes = partition.partition_max_bytes;
      one.log_start_offset = Offset(partition.log_start_offset);
      one.high_watermark = Offset(partition.high_watermark);
      requested.push_back(std::move(one));
    }
  }
  return requested;
}

// Connects `poll` to the session's listener. This must happen before the session is scanned for changed
// partitions, so that no change is missed.
void ConnectPollToSession(const FetchReader& reader, const FetchRequest& request, FetchSession* session,
                          FetchPoll* poll) {
  // The isolation level, the ACLs and the choice of a read replica can change the response for an idle partition.
  session->SetIsolationLevel(request.isolation_level);
  session->SetAclGeneration(reader.acl_generation);
  if (!reader.rack.empty() || reader.metadata_stale) session->WakeAll();
  const auto& before = session->listener();
  // If the follower has a new broker epoch, every partition must record that epoch (KIP-903). A new listener
  // causes all of them to be read.
  const bool keeps_listener = before != nullptr && before->broker_epoch() == reader.broker_epoch &&
                              before->Begin(poll->waiter, poll->began_ms);
  if (!keeps_listener) {
    auto listener = std::make_shared<replica::SessionListener>(reader.follower, reader.broker_epoch);
    DOHLE_CHECK(listener->Begin(poll->waiter, poll->began_ms));
    session->SetListener(std::move(listener));
  }
  poll->listener = session->listener();
}

}  // namespace

int32_t ReplicaIdOf(const FetchRequest& request, int16_t version) {
  return version >= kFirstFetchVersionWithReplicaState ? request.replica_state.replica_id
                                                       : request.replica_id;
}

env::Task<FetchSessionContext> OpenSession(FetchSessionCache& cache, const FetchRequest& request,
                                           const FetchReader& reader) {
  FetchSessionContext use;
  if (request.session_epoch == kInitialFetchEpoch || request.session_epoch == kFinalFetchEpoch) {
    if (request.session_id != kNoFetchSession) co_await cache.Remove(request.session_id, reader.client);
    if (request.session_epoch == kInitialFetchEpoch && !request.topics.empty() && reader.may_open_session) {
      SessionOwner owner{reader.follower,
                         reader.broker_epoch,
                         std::string(reader.client_id.substr(0, kMaxOwnerIdBytes)),
                         std::string(reader.client.principal_name),
                         std::string(reader.client.host),
                         std::string(reader.address)};
      use.session = co_await cache.Create(reader.uses_topic_ids, std::move(owner), SessionBytes(request));
    }
    co_return use;
  }
  use.session = co_await cache.Find(request.session_id, reader.client);
  if (use.session == nullptr) {
    use.error = ErrorCode::kFetchSessionIdNotFound;
  } else {
    use.incremental = true;
  }
  co_return use;
}

env::Task<std::vector<FetchPartitionRequest>> ApplyRequestToSession(FetchSessionContext& use,
                                                                    const FetchRequest& request,
                                                                    const FetchReader& reader,
                                                                    FetchPoll* poll) {
  std::vector<FetchPartitionRequest> requested = Requested(request);
  if (use.session == nullptr) co_return requested;
  env::LaneGuard in_lane = co_await use.session->lane.Enter();
  if (use.incremental) {
    if (use.session->uses_topic_ids() != reader.uses_topic_ids) {
      use.error = ErrorCode::kFetchSessionTopicIdError;
      co_return std::vector<FetchPartitionRequest>();
    }
    if (use.session->epoch() != request.session_epoch) {
      use.error = ErrorCode::kInvalidFetchSessionEpoch;
      use.repeats_epoch = request.session_epoch == use.session->epoch() - 1;
      co_return std::vector<FetchPartitionRequest>();
    }
    use.session->AdvanceEpoch();
    for (const auto& topic : request.forgotten_topics_data) {
      for (const int32_t partition : topic.partitions) {
        const FetchPartitionKey key{std::string(topic.topic), topic.topic_id, PartitionIndex(partition)};
        use.session->Forget(key);
      }
    }
    if (!use.session->HasRoomFor(requested)) {
      use.error = ErrorCode::kFetchSessionIdNotFound;
      co_return std::vector<FetchPartitionRequest>();
    }
  }
  ConnectPollToSession(reader, request, use.session.get(), poll);
  use.session->Update(std::move(requested));
  use.session->WakeChanged(nullptr);
  co_return use.session->Partitions();
}

}  // namespace dohle::server
