#include "broker/server/handlers/fetch.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/replica/isr/fetch_waiter.h"
#include "broker/replica/repair/peer_reader.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/fetch/fetch_authorization.h"
#include "broker/server/fetch/fetch_item.h"
#include "broker/server/fetch/fetch_session.h"
#include "broker/server/fetch/fetch_session_use.h"
#include "broker/server/fetch/read_replica.h"
#include "broker/server/fetch/remote_reads.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/replica_id.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::FetchRequest;
using kafka::FetchResponse;

constexpr int16_t kFirstVersionWithReadReplicas = 11;
constexpr int16_t kFirstFetchVersionWithTopicIds = 13;
constexpr int16_t kFirstVersionWithNodeEndpoints = 16;
constexpr int8_t kReadCommitted = 1;

// Returns the monotonic time in milliseconds, which replication quotas and partitions use.
int64_t MonotonicMs(const FetchComponents& components) {
  return components.clock.Now().nanoseconds() / 1'000'000;
}

FetchReader ReaderOf(const RequestContext& context, const FetchComponents& components,
                     const FetchRequest& request) {
  FetchReader reader;
  reader.client_id = context.client_id;
  reader.address = context.connection.client_host;
  reader.acl_generation = AclGeneration(context);
  if (context.authorizer != nullptr)
    reader.client = {context.connection.principal.name, context.connection.client_host};
  reader.uses_topic_ids = context.api_version >= kFirstFetchVersionWithTopicIds;
  const int32_t id = ReplicaIdOf(request, context.api_version);
  if (id >= 0) {
    reader.follower = NodeId(id);
    if (context.api_version >= kFirstFetchVersionWithReplicaState)
      reader.broker_epoch = BrokerEpoch(request.replica_state.replica_epoch);
    return reader;
  }
  reader.only_from_leader = context.api_version < kFirstVersionWithReadReplicas;
  reader.metadata_stale = components.progress != nullptr && components.progress->metadata_stale();
  reader.may_open_session = !context.connection.repeats_fetch_epochs;
  const bool chooses = components.config.rack_aware_replica_selector;
  if (chooses && !reader.only_from_leader) reader.rack = request.rack_id.view();
  return reader;
}

// Records the current leader of a partition that has no replica on this broker, for the leader hint
// (KIP-951).
void RecordLeader(const metadata::MetadataImage& image, FetchItem* item, const FetchPartitionKey& key,
                  bool uses_topic_ids) {
  const metadata::TopicImage* topic =
      uses_topic_ids ? image.topics.Find(key.topic_id) : image.topics.Find(key.topic);
  const auto* registration = topic == nullptr ? nullptr : topic->Partition(key.partition);
  if (registration == nullptr) return;
  item->fetched.leader = registration->leader;
  item->fetched.leader_epoch = registration->leader_epoch;
}

std::shared_ptr<replica::Partition> FindReplica(const FetchComponents& components,
                                                const FetchPartitionKey& key, bool uses_topic_ids) {
  const LocalPartitions& partitions = components.partitions;
  return uses_topic_ids ? partitions.Find(key.topic_id, key.partition)
                        : partitions.Find(key.topic, key.partition);
}

size_t CountFetchEntries(const FetchRequest& request) {
  using Topic = FetchRequest::FetchTopic;
  using Forgotten = FetchRequest::ForgottenTopic;
  return CountPartitionEntries(request.topics, &Topic::topic, &Topic::partitions) +
         CountPartitionEntries(request.forgotten_topics_data, &Forgotten::topic, &Forgotten::partitions);
}

// Returns false if no partition occurs twice. A short list is checked without the hash table that a merge needs.
bool MayHaveRepeatedPartitions(const std::vector<FetchPartitionRequest>& requested) {
  constexpr size_t kMaxComparedPartitions = 64;
  if (requested.size() > kMaxComparedPartitions) return true;
  for (size_t i = 1; i < requested.size(); ++i) {
    const FetchPartitionKey& key = requested[i].key;
    for (size_t earlier = 0; earlier < i; ++earlier) {
      if (requested[earlier].key.partition == key.partition && requested[earlier].key == key) return true;
    }
  }
  return false;
}

// Keeps one entry for each partition, as a fetch session and Apache Kafka do. The entry has the position of
// the first occurrence and the values of the last one.
env::Task<void> MergeRepeatedPartitions(std::vector<FetchPartitionRequest>& requested) {
  absl::flat_hash_map<FetchPartitionKey, size_t> positions;
  positions.reserve(requested.size());
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (size_t i = 0; i < requested.size(); ++i) {
    if (slice.IsOver()) co_await slice.Pause();
    const size_t next_position = positions.size();
    const size_t position = positions.try_emplace(requested[i].key, next_position).first->second;
    if (position != i) requested[position] = std::move(requested[i]);
  }
  requested.resize(positions.size());
}

// Appends one item for each requested partition to `items`.
env::Task<void> Resolve(const FetchComponents& components, std::vector<FetchPartitionRequest> requested,
                        bool uses_topic_ids, std::vector<FetchItem>& items) {
  items.reserve(items.size() + requested.size());
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (FetchPartitionRequest& one : requested) {
    if (slice.IsOver()) co_await slice.Pause();
    FetchItem& item = items.emplace_back();
    const FetchPartitionKey& key = one.key;
    item.partition = FindReplica(components, key, uses_topic_ids);
    if (item.partition == nullptr) {
      item.error = uses_topic_ids ? components.partitions.MissingError(key.topic_id, key.partition)
                                  : components.partitions.MissingError(key.topic, key.partition);
      RecordLeader(*components.metadata.Current(), &item, one.key, uses_topic_ids);
    }
    item.request = std::move(one);
  }
}

// Unregisters `listener` from the partitions that the request removes from its session, so that they no
// longer wake its long polls.
env::Task<void> RemoveListener(const FetchComponents& components, const FetchRequest& request,
                               bool uses_topic_ids, std::shared_ptr<replica::FetchListener> listener) {
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& topic : request.forgotten_topics_data) {
    for (const int32_t index : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      const FetchPartitionKey key{std::string(topic.topic), topic.topic_id, PartitionIndex(index)};
      const auto partition = FindReplica(components, key, uses_topic_ids);
      if (partition != nullptr) co_await partition->RemoveListener(listener);
    }
  }
}

// The result of one pass over the partitions.
struct ReadPassResult {
  int64_t bytes = 0;
  bool respond_now = false;        // True if there is something other than records to report immediately.
  bool withheld_by_quota = false;  // True if the replication quota has withheld records.
  bool may_join_isr = false;       // True if a follower outside the ISR has all committed records.
  bool log_start_lags = false;     // True if a follower still has records that the leader has deleted.
};

// Redirects a consumer to a replica in its rack (KIP-392), or from a follower that is out of sync back to the leader.
// Redirected partitions are not read here.
env::Task<void> ChooseReplicas(RequestContext& context, const FetchComponents& components,
                               const FetchReader& reader, std::vector<FetchItem>& items) {
  const metadata::ImagePtr image = components.metadata.Current();
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (FetchItem& item : items) {
    if (slice.IsOver()) co_await slice.Pause();
    if (item.partition == nullptr) continue;
    const std::vector<replica::ReadReplica> replicas =
        co_await item.partition->ReadReplicas(item.request.fetch_offset);
    const NodeId chosen =
        ChooseReadReplica(image->cluster, reader.rack, context.connection.listener_name, replicas);
    if (chosen == kNoNode || chosen == components.config.node_id) continue;
    // A follower with outdated metadata would refuse the current epoch, and Java keeps its replica after that error.
    const LeaderEpoch epoch =
        chosen == replicas.front().id ? kNoLeaderEpoch : item.request.current_leader_epoch;
    const auto check = co_await item.partition->CheckEpochAndBounds(epoch, /*only_from_leader=*/false);
    if (!check.ok()) continue;  // The subsequent read reports the error.
    item.read_from = chosen;
    item.fetched.high_watermark = check->high_watermark;
    item.fetched.last_stable_offset = check->last_stable_offset;
    item.fetched.log_start_offset = check->log_start_offset;
  }
}

// The options for one pass over the partitions.
struct ReadPassOptions {
  int64_t max_bytes = 0;
  // True for the first pass of a request. The second pass reads only the partitions that have changed.
  bool first = false;
  // The listener that the partitions notify of later changes. May be null.
  std::shared_ptr<replica::FetchListener> listener;
};

replica::FetchOptions OptionsFor(const RequestContext& context, const FetchComponents& components,
                                 const FetchItem& item, const FetchRequest& request,
                                 const FetchReader& reader, int64_t bytes_left, bool first_pass) {
  replica::FetchOptions options;
  options.offset = item.request.fetch_offset;
  options.max_bytes =
      static_cast<uint64_t>(std::max<int64_t>(0, std::min<int64_t>(bytes_left, item.request.max_bytes)));
  options.read_committed = request.isolation_level == kReadCommitted;
  options.current_leader_epoch = item.request.current_leader_epoch;
  options.last_fetched_epoch = item.request.last_fetched_epoch;
  options.only_from_leader = reader.only_from_leader;
  options.client_port = context.connection.client_port;
  options.from_debugging_replica = ReplicaIdOf(request, context.api_version) == kafka::kDebuggingReplicaId;
  // A rebuild delays compaction, so it needs the permission of a broker.
  options.for_rebuild =
      options.from_debugging_replica && request.reader_purpose &&
      request.reader_purpose->view() == replica::kRebuildPurpose &&
      IsAllowed(context, AclOperation::kClusterAction, AclResource::Cluster(), Audit::kNever);
  if (options.for_rebuild) options.from_debugging_replica = false;
  if (reader.follows()) {
    replica::FetchingFollower& follower = options.follower.emplace();
    follower.fetch.follower = reader.follower;
    follower.fetch.broker_epoch = reader.broker_epoch;
    follower.fetch.log_start_offset = item.request.log_start_offset;
    follower.update_follower_state = first_pass;
    follower.throttled = components.leader_quota.MustWait(item.partition->name(), MonotonicMs(components));
  }
  return options;
}

ErrorCode ReadError(const Status& status) {
  if (status.ok()) return ErrorCode::kNone;
  // The disk works but the data is corrupt. CORRUPT_MESSAGE shows the client that a retry will not help.
  if (absl::IsDataLoss(status) && !env::IsDeviceFailure(status)) return ErrorCode::kCorruptMessage;
  return replica::ErrorCodeOf(status);
}

env::Task<ReadPassResult> ReadAll(const RequestContext& context, const FetchComponents& components,
                                  std::vector<FetchItem>& items, const FetchRequest& request,
                                  const FetchReader& reader, ReadPassOptions pass_options,
                                  RemoteReads& remote) {
  ReadPassResult pass;
  remote.BeginPass();
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (FetchItem& item : items) {
    if (slice.IsOver()) co_await slice.Pause();
    if (item.partition == nullptr || item.read_from != kNoNode) {
      pass.respond_now = true;
      continue;
    }
    const int64_t left = std::max<int64_t>(0, pass_options.max_bytes - pass.bytes);
    // In the second pass, earlier partitions may have taken the room of these records.
    const bool displaced = static_cast<int64_t>(item.fetched.records.length) > left;
    bool is_remote = false;
    if (pass_options.first || displaced || MayHaveChanged(item)) {
      replica::FetchOptions options =
          OptionsFor(context, components, item, request, reader, left, pass_options.first);
      options.min_one_batch = pass.bytes == 0;
      item.fetched = co_await item.partition->Fetch(std::move(options), pass_options.listener);
      is_remote = item.fetched.remote_read != nullptr;
      if (is_remote) remote.Read(item.fetched);
      item.error = ReadError(item.fetched.status);
    }
    pass.bytes += static_cast<int64_t>(item.fetched.records.length);
    if ((item.error != ErrorCode::kNone && !is_remote) || item.fetched.diverging_epoch)
      pass.respond_now = true;
    // The read was cut off by a size limit, so waiting for further appends cannot bring it up to min_bytes.
    if (item.fetched.has_more && !item.fetched.withheld_by_quota) pass.respond_now = true;
    if (item.fetched.catching_up && item.request.fetch_offset >= item.fetched.high_watermark)
      pass.may_join_isr = true;
    if (reader.follows() && item.request.log_start_offset >= Offset(0) &&
        item.request.log_start_offset < item.fetched.log_start_offset)
      pass.log_start_lags = true;
    if (item.fetched.withheld_by_quota) {
      // A throttled follower is not notified of a new high watermark, because it would then fetch again after
      // every append.
      pass.withheld_by_quota = true;
    } else if (reader.follows() && item.fetched.high_watermark > item.request.high_watermark) {
      pass.respond_now = true;
    }
  }
  co_return pass;
}

// Returns the timeout of the long poll. For a throttled follower, the poll ends when quota is available
// again.
absl::Duration PollTimeout(const FetchComponents& components, const FetchRequest& request,
                           const ReadPassResult& pass, const RemoteReads& remote) {
  int64_t wait_ms = request.max_wait_ms;
  // An idle follower may ask for a long wait, but only its next fetch lets it join the ISR or confirm a deletion. An
  // immediate response would cause a busy loop with a follower that cannot do so yet.
  if (pass.may_join_isr || pass.log_start_lags)
    wait_ms = std::min<int64_t>(wait_ms, components.config.replica_fetch_wait_max_ms);
  if (remote.should_wait()) {
    const int64_t remote_ms = components.live_config.Current()->config.remote_fetch_max_wait_ms;
    wait_ms = wait_ms > 0 ? std::min(wait_ms, remote_ms) : remote_ms;
  }
  if (pass.withheld_by_quota) {
    const int64_t free_in_ms = components.leader_quota.free_at_ms() - MonotonicMs(components);
    wait_ms = std::min(wait_ms, std::max<int64_t>(1, free_in_ms));
  }
  return absl::Milliseconds(wait_ms);
}

int64_t MaxResponseBytes(const RequestContext& context, const FetchComponents& components,
                         const FetchRequest& request) {
  const int64_t bytes = std::min<int64_t>(request.max_bytes, components.config.fetch_max_bytes);
  return context.quota == nullptr ? bytes : std::min(bytes, context.quota->MaxFetchBytes());
}

int64_t MinResponseBytes(const RequestContext& context, const FetchComponents& components,
                         const FetchRequest& request) {
  return std::min<int64_t>(request.min_bytes, MaxResponseBytes(context, components, request));
}

// Creates the long poll. It must exist before the first read, so that no later append is missed.
FetchPoll BeginPoll(const RequestContext& context, const FetchComponents& components,
                    const FetchRequest& request) {
  FetchPoll poll;
  if (request.max_wait_ms > 0) {
    const int64_t least = std::max<int64_t>(1, MinResponseBytes(context, components, request));
    poll.waiter = std::make_shared<replica::FetchWaiter>(least);
  }
  poll.listener = poll.waiter;
  poll.began_ms = MonotonicMs(components);
  return poll;
}

// Appends items for the session's idle partitions that have changed during the long poll.
env::Task<void> AddChanged(const FetchComponents& components, FetchSession& session,
                           std::vector<FetchItem>& items) {
  std::vector<FetchPartitionRequest> changed;
  {
    env::LaneGuard in_lane = co_await session.lane.Enter();
    session.WakeChanged(&changed);
  }
  if (!changed.empty()) co_await Resolve(components, std::move(changed), session.uses_topic_ids(), items);
}

env::Task<void> ReadOrWait(RequestContext& context, const FetchComponents& components,
                           const FetchRequest& request, const FetchReader& reader, const FetchPoll& poll,
                           FetchSession* session, std::vector<FetchItem>& items) {
  const int64_t max_bytes = MaxResponseBytes(context, components, request);
  const int64_t min_bytes = MinResponseBytes(context, components, request);
  RemoteReads remote(poll.waiter, context.connection.client_host);
  // The row of the API has authorized a follower for all topics.
  if (context.authorizer != nullptr && !reader.follows())
    co_await RefuseUnauthorizedItems(context, components.partitions, request, reader, items);
  if (!reader.rack.empty()) co_await ChooseReplicas(context, components, reader, items);
  ReadPassOptions options{max_bytes, true, poll.listener};
  const ReadPassResult pass = co_await ReadAll(context, components, items, request, reader, options, remote);
  context.AllowNext();
  const bool polls = pass.bytes < min_bytes && poll.waiter != nullptr;
  // As in Apache Kafka, even a request without a long poll waits for remote records.
  const bool awaits_remote = pass.bytes == 0 && remote.should_wait();
  if (pass.respond_now || !(polls || awaits_remote)) co_return;
  const std::shared_ptr<replica::FetchWaiter>& waiter = remote.waiter();
  if (items.empty() && request.session_id == kNoFetchSession) co_return;
  waiter->AddReadable(pass.bytes);
  const env::Clock& clock = components.clock;
  const env::MonotonicTime began = clock.Now();
  ++components.waiting.fetches;
  context.end_long_poll = [poll_waiter = waiter.get()] { poll_waiter->Wake(); };
  if (!context.connection.closed) co_await waiter->WaitFor(PollTimeout(components, request, pass, remote));
  context.end_long_poll = nullptr;
  --components.waiting.fetches;
  context.remote_us = absl::ToInt64Microseconds(clock.Now() - began);
  const ServerMetrics& metrics = components.metrics;
  if (!waiter->woken()) {
    (reader.follows() ? metrics.expired_follower_fetches : metrics.expired_consumer_fetches).Increment();
  }
  // The client can wait for a long time, so all items are authorized again if the ACLs have changed.
  const size_t authorized = AclGeneration(context) == reader.acl_generation ? items.size() : 0;
  if (session != nullptr) co_await AddChanged(components, *session, items);
  if (context.authorizer != nullptr && authorized < items.size()) {
    co_await RefuseUnauthorizedItems(context, components.partitions, request, reader,
                                     std::span(items).subspan(authorized));
  }
  // A throttled replica may have joined the ISR during the wait, so its session must be registered for later
  // changes.
  options = {max_bytes, false, session != nullptr ? poll.listener : nullptr};
  co_await ReadAll(context, components, items, request, reader, options, remote);
}

void CountFetch(const FetchComponents& components, const FetchItem& item, const FetchReader& reader) {
  if (item.partition == nullptr) return;
  const TopicMetrics& topic = components.topic_metrics.Of(*item.partition);
  topic.FetchRequest();
  const uint64_t bytes = item.fetched.records.length;
  if (reader.follows()) {
    components.metrics.replication_bytes_out.Increment(bytes);
    if (item.fetched.reassigning) components.metrics.reassignment_bytes_out.Increment(bytes);
    if (item.fetched.catching_up && bytes > 0 &&
        components.leader_quota.IsThrottled(item.partition->name())) {
      components.leader_quota.Record(bytes, MonotonicMs(components));
    }
  } else if (bytes > 0) {
    topic.BytesOut(bytes);
    TopicMetricsTable::TrafficOf(*item.partition)->bytes_out.fetch_add(bytes, std::memory_order_relaxed);
  }
  // As in Apache Kafka, errors from moved leaders or offsets are routine and do not count as failed requests.
  if (!item.fetched.status.ok() && !replica::IsRefusal(item.fetched.status)) topic.FailedFetchRequest();
}

// Requires that this broker has a rack.
void CountRackBytes(const FetchComponents& components, const FetchRequest& request, const FetchReader& reader,
                    const std::vector<FetchItem>& items) {
  uint64_t bytes = 0;
  for (const FetchItem& item : items) bytes += item.fetched.records.length;
  if (bytes == 0) return;
  std::string_view rack = request.rack_id.view();
  metadata::ImagePtr image;
  if (reader.follows()) {  // A follower does not send its rack.
    image = components.metadata.Current();
    const metadata::BrokerRegistration* follower = image->cluster.Broker(reader.follower);
    if (follower != nullptr && follower->rack) rack = *follower->rack;
  }
  const RackBytes& counters =
      reader.follows() ? components.metrics.follower_rack_bytes : components.metrics.consumer_rack_bytes;
  const metrics::Counter& known = rack == *components.config.rack ? counters.same : counters.other;
  (rack.empty() ? counters.unknown : known).Increment(bytes);
}

// A response may name a new leader only together with its endpoint (KIP-951). This function adds the
// endpoints, or removes the leaders from a version that has no field for them. Apache Kafka does the same,
// and kafka-python exits if a response names a broker that it does not know yet.
void CompleteLeaderHints(const RequestContext& context, const FetchComponents& components,
                         FetchResponse* response) {
  metadata::ImagePtr image;
  for (auto& topic : response->responses) {
    for (auto& partition : topic.partitions) {
      if (partition.current_leader.leader_id < 0) continue;
      if (context.api_version < kFirstVersionWithNodeEndpoints) {
        partition.current_leader = {};
        continue;
      }
      if (image == nullptr) image = components.metadata.Current();
      AddNodeEndpoint(*image, context.connection.listener_name, NodeId(partition.current_leader.leader_id),
                      &response->node_endpoints);
    }
  }
}

// Moves the connection to the reserved resources if the reader is a registered broker.
void RecognizeFollower(RequestContext& context, const FetchComponents& components,
                       const FetchReader& reader) {
  if (!reader.follows() || !context.connection.mark_as_node) return;
  const metadata::ImagePtr image = components.metadata.Current();
  const metadata::BrokerRegistration* broker = image->cluster.Broker(reader.follower);
  if (broker == nullptr || reader.follower == components.config.node_id) return;
  // Requests before version 15 do not carry the broker epoch.
  if (context.api_version >= kFirstFetchVersionWithReplicaState && reader.broker_epoch != broker->epoch)
    return;
  std::exchange(context.connection.mark_as_node, nullptr)();
}

// Reports all partitions that a consumer is fetching. With a session, `items` lacks the idle ones.
env::Task<void> ReportReader(RequestContext& context, GrownTopicReaders& readers, FetchSession* session,
                             const std::vector<FetchItem>& items) {
  constexpr size_t kMaxClientIdBytes = 64;
  std::vector<FetchPartitionKey> partitions;
  if (session != nullptr) {
    env::LaneGuard in_lane = co_await session->lane.Enter();
    partitions = session->AllPartitions();
  } else {
    for (const FetchItem& item : items) partitions.push_back(item.request.key);
  }
  const auto may_read = [&context](std::string_view topic) {
    return IsAllowed(context, AclOperation::kRead, AclResource::Topic(topic), Audit::kNever);
  };
  std::string client(context.client_id.substr(0, kMaxClientIdBytes));
  std::ranges::replace_if(client, [](char c) { return c < ' ' || c > '~'; }, '?');
  readers.Report(context.connection.next_reader_report, client + " at " + context.connection.client_host,
                 partitions, may_read, context.received_at);
}

size_t MemoryOfItems(const std::vector<FetchPartitionRequest>& requested) {
  size_t bytes = requested.size() * sizeof(FetchItem);
  for (const FetchPartitionRequest& one : requested) bytes += one.key.topic.size();
  return bytes;
}

// Brokers repair their logs with the debugging replica id, and the operator measures lag and probes with it.
bool IsExemptFromQuotas(const RequestContext& context, const FetchReader& reader, int32_t replica_id) {
  if (reader.follows()) return true;  // The row of the API has authorized the follower.
  return replica_id == kafka::kDebuggingReplicaId &&
         IsAllowed(context, AclOperation::kClusterAction, AclResource::Cluster(), Audit::kNever);
}

// The size is an estimate, because the quota is checked before the session is updated and the response built.
size_t EstimateResponseBytes(const std::vector<FetchItem>& items) {
  constexpr size_t kHeaderBytes = 20;
  constexpr size_t kPartitionHeaderBytes = 40;
  size_t bytes = kHeaderBytes;
  for (const FetchItem& item : items) {
    if (item.fetched.records.length > 0) bytes += kPartitionHeaderBytes + item.fetched.records.length;
  }
  return bytes;
}

// Returns the empty response for a throttled consumer. A client does not accept a new session from it.
env::Task<FetchResponse> WithholdResponse(const FetchComponents& components, const FetchSessionContext& use,
                                          const FetchReader& reader) {
  FetchResponse response;
  if (use.session == nullptr) co_return response;
  if (use.incremental) {
    response.session_id = use.session->id();
  } else {
    co_await components.sessions.Remove(use.session->id(), reader.client);
  }
  co_return response;
}

}  // namespace

env::Task<FetchResponse> HandleFetch(RequestContext& context, const FetchRequest& request,
                                     FetchComponents components) {
  FetchResponse response;
  if (!AdmitEntries(context, CountFetchEntries(request))) co_return response;
  const int32_t replica_id = ReplicaIdOf(request, context.api_version);
  // The reads that measure lag or probe a broker are not the traffic of a consumer.
  const bool counted = replica_id != kafka::kDebuggingReplicaId;
  if (counted) context.CountFetchBy(replica_id);
  const FetchReader reader = ReaderOf(context, components, request);
  RecognizeFollower(context, components, reader);
  if (context.quota != nullptr && IsExemptFromQuotas(context, reader, replica_id)) context.quota = nullptr;
  FetchSessionContext use = co_await OpenSession(components.sessions, request, reader);
  std::vector<FetchPartitionRequest> requested;
  FetchPoll poll = BeginPoll(context, components, request);
  if (use.error == ErrorCode::kNone) requested = co_await ApplyRequestToSession(use, request, reader, &poll);
  if (use.error != ErrorCode::kNone) {
    if (use.repeats_epoch) context.connection.repeats_fetch_epochs = true;
    if (use.error == ErrorCode::kFetchSessionIdNotFound && use.session != nullptr)
      co_await components.sessions.Remove(use.session->id(), reader.client);
    response.error_code = Code(use.error);
    co_return response;
  }
  if (!context.ChargeMemory(MemoryOfItems(requested))) co_return response;
  if (use.session != nullptr && !request.forgotten_topics_data.empty())
    co_await RemoveListener(components, request, reader.uses_topic_ids, poll.listener);
  if (use.session == nullptr && MayHaveRepeatedPartitions(requested))
    co_await MergeRepeatedPartitions(requested);
  std::vector<FetchItem> items;
  co_await Resolve(components, std::move(requested), reader.uses_topic_ids, items);
  if (counted && replica_id < 0 && !use.incremental) {
    for (const FetchItem& item : items) {
      if (item.partition != nullptr) context.connection.usage.OnRead(item.partition->topic_id());
    }
  }
  GrownTopicReaders* const readers = components.grown_topic_readers;
  if (counted && replica_id < 0 && readers != nullptr &&
      readers->WantsReport(context.connection.next_reader_report, context.received_at))
    co_await ReportReader(context, *readers, use.session.get(), items);
  co_await ReadOrWait(context, components, request, reader, poll, use.session.get(), items);
  if (context.quota != nullptr && ThrottleFetch(context, EstimateResponseBytes(items)))
    co_return co_await WithholdResponse(components, use, reader);
  if (counted) {
    for (const FetchItem& item : items) CountFetch(components, item, reader);
    if (components.config.rack) CountRackBytes(components, request, reader, items);
  }
  const bool read_committed = request.isolation_level == kReadCommitted;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  if (use.session == nullptr) {
    for (FetchItem& item : items) {
      if (slice.IsOver()) co_await slice.Pause();
      AddToResponse(item, read_committed, &response);
    }
  } else {
    response.session_id = use.session->id();
    env::LaneGuard in_lane = co_await use.session->lane.Enter();
    for (FetchItem& item : items) {
      if (slice.IsOver()) co_await slice.Pause();
      const bool changed = use.session->RecordResponse(item.request.key, Summarize(item));
      const bool idle = MayBecomeIdle(item, reader);
      if (changed || !use.incremental) AddToResponse(item, read_committed, &response);
      if (idle)
        use.session->MarkIdle(item.request.key, item.partition->change_counter(), item.fetched.changes);
    }
  }
  CompleteLeaderHints(context, components, &response);
  co_return response;
}

void AddFetchApi(ApiTable& table, FetchComponents components) {
  // On controller listeners, Fetch replicates the metadata log instead. See quorum_apis.h.
  table.Add(Route::kLocal, {4, 18}, {&CheckFollower, &RefuseFollower}, &HandleFetch, components).listeners =
      kafka::kOnBroker;
}

}  // namespace dohle::server
