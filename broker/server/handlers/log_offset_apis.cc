#include "broker/server/handlers/log_offset_apis.h"

#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/tiered/starting_state.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "broker/storage/remote_log.h"
#include "broker/storage/timestamp_search.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/offset_for_leader_epoch_request.h"
#include "lib/kafka/messages/offset_for_leader_epoch_response.h"
#include "lib/kafka/partition_history.h"
#include "lib/kafka/replica_id.h"

namespace dohle::server {
namespace {

using kafka::DeleteRecordsRequest;
using kafka::DeleteRecordsResponse;
using kafka::ErrorCode;
using kafka::ListOffsetsRequest;
using kafka::ListOffsetsResponse;
using kafka::OffsetForLeaderEpochRequest;
using kafka::OffsetForLeaderEpochResponse;

using RequestedOffset = ListOffsetsRequest::ListOffsetsPartition;
using OffsetResult = ListOffsetsResponse::ListOffsetsPartitionResponse;

// The special timestamps of Apache Kafka's ListOffsetsRequest.
constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kMaxTimestamp = -3;           // KIP-734
constexpr int64_t kEarliestLocal = -4;          // KIP-405
constexpr int64_t kLatestTiered = -5;           // KIP-1005
constexpr int64_t kEarliestPendingUpload = -6;  // KIP-1023
constexpr int8_t kReadCommittedLevel = 1;
constexpr int32_t kConsumer = -1;
constexpr int32_t kDebuggingReplica = -2;  // A tool that may also query followers.
constexpr int16_t kFirstVersionWithOffsetNotAvailable = 5;

int16_t FirstVersionOf(int64_t timestamp) {
  switch (timestamp) {
    case kMaxTimestamp:
      return 7;
    case kEarliestLocal:
      return 8;
    case kLatestTiered:
      return 9;
    case kEarliestPendingUpload:
      return 11;
    default:
      return 0;
  }
}

// Returns whether the lookup must search the segment files. The other timestamps are resolved from memory.
bool IsSearch(int64_t timestamp) { return timestamp >= 0 || timestamp == kMaxTimestamp; }

// These clients poll all partitions, and their lookups would only take up memory in the histories.
bool MeasuresLag(std::string_view client_id) {
  return client_id == "dohle-operator" || client_id == kafka::kMonitorClientId;
}

// Replaces the count of a duplicated partition once its single error result has been added.
constexpr int kReported = -1;

constexpr size_t kMaxConcurrentRemoteSearches = 16;

void SetFound(const storage::TimestampedOffset& found, OffsetResult* result) {
  result->timestamp = found.timestamp_ms;
  result->offset = found.offset.value();
  result->leader_epoch = found.leader_epoch.value();
}

// Finds the last uploaded record or the first one that awaits its upload. The offset stays -1 if there is none.
Status FindUploadBoundary(const storage::Log& log, int64_t timestamp, Offset upper, OffsetResult* result) {
  if (!log.tiered()) return OkStatus();
  const Offset end = log.archived_end();
  if (end == kNoOffset && log.has_remote_prefix())
    return UnavailableError("The uploaded offsets of {} are not known yet", ToString(log.partition()));
  const Offset offset = timestamp == kLatestTiered ? end - 1 : std::max(end, log.log_start_offset());
  if (offset >= Offset(0) && offset < upper) SetFound({-1, offset, log.EpochForOffset(offset)}, result);
  return OkStatus();
}

// `upper` is the exclusive upper bound of the offsets that the client may see.
Status FindOffset(storage::Log& log, int64_t timestamp, Offset upper, storage::DeferredRecordSearch* deferred,
                  OffsetResult* result) {
  switch (timestamp) {
    case kLatest:
      result->offset = upper.value();
      result->leader_epoch = log.latest_epoch().value();
      return OkStatus();
    case kEarliest:
    case kEarliestLocal:
      result->offset = (timestamp == kEarliest ? log.log_start_offset() : log.local_start_offset()).value();
      result->leader_epoch = log.EpochForOffset(Offset(result->offset)).value();
      return OkStatus();
    case kLatestTiered:
    case kEarliestPendingUpload:
      return FindUploadBoundary(log, timestamp, upper, result);
    default:
      break;
  }
  auto found = timestamp == kMaxTimestamp ? log.MaxTimestamp(upper, deferred)
                                          : log.OffsetForTimestamp(timestamp, upper, deferred);
  if (!found.ok()) return found.status();
  if (found->has_value() && (*found)->offset < upper) SetFound(**found, result);
  return OkStatus();
}

// Runs `search` in the partition's lane, and decompresses expensive batches on a worker outside the lane.
env::Task<Status> SearchWithWorkers(RequestContext& context, RecordWorkers& workers,
                                    replica::Partition& partition, replica::Partition::LogQuery search,
                                    storage::DeferredRecordSearch& deferred, bool only_from_leader) {
  // A search reads very few batches, so it needs more attempts only if the log keeps changing.
  constexpr int kMaxAttempts = 10;
  auto run_light = [&deferred] { deferred.RunPending(RecordWorkers::kMaxLightBytes); };
  // Apache Kafka may have stored batches that are larger than those which this broker accepts.
  auto run_heavy = [&deferred] { deferred.RunPending(INT32_MAX); };
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    Status searched = co_await partition.SearchLog(search, only_from_leader);
    if (!deferred.pending()) co_return searched;
    co_await workers.light.Run(context.connection.client_host, run_light);
    if (deferred.pending()) co_await workers.heavy.Run(context.connection.client_host, run_heavy);
    if (deferred.pending()) break;
  }
  co_return MakeStatus(StatusCode::kDeadlineExceeded, "The search by timestamp in {} did not complete",
                       ToString(partition.name()));
}

env::Task<void> RunSearchStep(RequestContext& context, RecordWorkers& workers,
                              storage::RemoteSearch::Step step) {
  bool done = false;
  auto run_light = [&] { done = step(RecordWorkers::kMaxLightBytes); };
  auto run_heavy = [&] { step(INT32_MAX); };
  co_await workers.light.Run(context.connection.client_host, run_light);
  if (!done) co_await workers.heavy.Run(context.connection.client_host, run_heavy);
}

// Replaces `result`, which is that of the local records, if a remote record matches too.
env::Task<Status> SearchRemote(RequestContext& context, RecordWorkers& workers, storage::RemoteReadPlan plan,
                               int64_t timestamp, absl::Duration timeout, OffsetResult* result) {
  if (plan.source == nullptr) co_return storage::NoRemoteLogError();
  if (timeout <= absl::ZeroDuration()) co_return absl::DeadlineExceededError("The request has timed out");
  plan.client = context.connection.client_host;
  const bool newest = timestamp == kMaxTimestamp;
  // The newest record is usually local, and the catalog then rules out all chunks without a download.
  storage::RemoteSearch search{newest ? std::max<int64_t>(0, result->timestamp) : timestamp, newest, timeout};
  search.run = [&](storage::RemoteSearch::Step step) { return RunSearchStep(context, workers, step); };
  DOHLE_CO_ASSIGN_OR_RETURN(const auto found, co_await plan.source->Search(plan, std::move(search)));
  if (found) SetFound(*found, result);
  co_return OkStatus();
}

// Only a client that may add partitions learns the names of the producers.
env::Task<OffsetResult> ListProducersAtRisk(RequestContext& context, replica::Partition& partition) {
  OffsetResult result;
  result.partition_index = partition.name().partition.value();
  result.error_code =
      Code(Authorize(context, AclOperation::kAlter, AclResource::Topic(partition.name().topic)));
  if (result.error_code != 0) co_return result;
  const replica::PartitionSummary summary = co_await partition.Summarize();
  if (summary.key_order)
    result.history = kafka::Text(fmt::format("{}", fmt::join(summary.key_order->producers_at_risk, "\n")));
  co_return result;
}

// Returns nothing if the lookup must search remote records and `remote_deadline` is not set.
env::Task<std::optional<OffsetResult>> ListOffset(RequestContext& context, const LocalPartitions& partitions,
                                                  RecordWorkers& workers, const env::Clock& clock,
                                                  const ListOffsetsRequest& request, std::string_view topic,
                                                  const RequestedOffset& requested,
                                                  std::optional<env::MonotonicTime> remote_deadline) {
  OffsetResult result;
  result.partition_index = requested.partition_index;
  const bool known = requested.timestamp >= kEarliestPendingUpload;
  if (!known || context.api_version < FirstVersionOf(requested.timestamp)) {
    result.error_code = Code(ErrorCode::kUnsupportedVersion);
    co_return result;
  }
  const PartitionIndex index(requested.partition_index);
  const auto partition = partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(partitions.MissingError(topic, index));
    co_return result;
  }
  if (request.history_format && request.history_format->view() == replica::kStartingStateFormat) {
    // The request can roll a segment, and the response reveals the state of all producers.
    if (IsAllowedOnCluster(context, AclOperation::kClusterAction))
      co_return co_await replica::ProvideStartingState(*partition, requested, clock.WallTimeMs());
    result.error_code = Code(ErrorCode::kClusterAuthorizationFailed);
    co_return result;
  }
  if (request.history_format && request.history_format->view() == kafka::kProducersAtRiskFormat)
    co_return co_await ListProducersAtRisk(context, *partition);
  const bool only_from_leader = request.replica_id != kDebuggingReplica;
  // `dohle topic recall` frees the objects once every replica has reported that it holds all records.
  if (!only_from_leader && requested.timestamp == kEarliestLocal && partition->local_log().damaged()) {
    result.error_code = Code(ErrorCode::kKafkaStorageError);
    co_return result;
  }
  // A replica id alone does not identify a follower, because any client can send one.
  const bool for_broker = partition->config()->restoring() && request.replica_id >= 0 &&
                          requested.current_leader_epoch >= 0 &&
                          IsAllowedOnCluster(context, AclOperation::kClusterAction);
  // This checks the leadership and the leader epoch as a fetch does, and returns the bounds for the lookup.
  const auto check = co_await partition->CheckEpochAndBounds(LeaderEpoch(requested.current_leader_epoch),
                                                             only_from_leader, for_broker);
  if (!check.ok()) {
    result.error_code = Code(replica::ErrorCodeOf(check.status()));
    co_return result;
  }
  Offset upper = check->high_watermark;
  if (request.isolation_level == kReadCommittedLevel) upper = check->last_stable_offset;
  if (request.replica_id != kConsumer) upper = check->log_end_offset;
  storage::DeferredRecordSearch deferred;
  auto use_history = [&](storage::Log& log, Offset) {
    if (request.history_format && request.history_format->view() == kafka::PartitionHistory::kFormat)
      result.history = kafka::Text(log.history().Encode(clock.WallTimeMs()));
    const bool refused = check->high_watermark_lags && requested.timestamp == kLatest;
    if (request.replica_id == kConsumer && result.offset >= 0 && !refused && !MeasuresLag(context.client_id))
      log.history().lookups.Add(kafka::OffsetLookups::HashClientId(context.client_id), result.offset,
                                clock.WallTimeMs(), context.connection.client_port);
    return OkStatus();
  };
  std::optional<storage::RemoteReadPlan> remote;
  auto inspect = [&](storage::Log& log, Offset high_watermark) -> Status {
    // The plan is made together with the local search, so that no segment can be dropped between the two.
    remote.reset();
    if (IsSearch(requested.timestamp) && log.has_remote_prefix()) {
      const storage::ReadOptions range{.offset = log.log_start_offset(), .upper_bound = upper};
      remote = storage::RemoteReadPlan{log.remote(), range, log.local_start_offset(), log.epochs().entries()};
      if (!remote_deadline) return OkStatus();
    }
    DOHLE_RETURN_IF_ERROR(FindOffset(log, requested.timestamp, upper, &deferred, &result));
    return remote ? OkStatus() : use_history(log, high_watermark);
  };
  env::Task<Status> inspection =
      IsSearch(requested.timestamp)
          ? SearchWithWorkers(context, workers, *partition, inspect, deferred, only_from_leader)
          : partition->WithLog(inspect, only_from_leader);
  Status inspected = co_await std::move(inspection);
  if (inspected.ok() && remote) {
    if (!remote_deadline) co_return std::nullopt;
    inspected = co_await SearchRemote(context, workers, *remote, requested.timestamp,
                                      *remote_deadline - clock.Now(), &result);
    if (inspected.ok()) inspected = co_await partition->WithLog(use_history, only_from_leader);
    if (!inspected.ok()) SetFound({}, &result);
  }
  if (!inspected.ok()) result.error_code = Code(replica::ErrorCodeOf(inspected));
  const bool past_high_watermark = requested.timestamp == kLatest || result.offset < 0;
  if (inspected.ok() && check->high_watermark_lags && past_high_watermark &&
      request.replica_id == kConsumer) {
    // A new leader's high watermark may be below an offset that the previous leader returned. The client must
    // retry, so that offsets never appear to move backwards (KIP-207).
    result = {};
    result.partition_index = requested.partition_index;
    result.error_code =
        Code(context.api_version >= kFirstVersionWithOffsetNotAvailable ? ErrorCode::kOffsetNotAvailable
                                                                        : ErrorCode::kLeaderNotAvailable);
  }
  co_return result;
}

env::Task<void> StoreOffset(env::Task<std::optional<OffsetResult>> lookup, OffsetResult& result) {
  const std::optional<OffsetResult> found = co_await std::move(lookup);
  result = *found;
}

using RequestedEpoch = OffsetForLeaderEpochRequest::OffsetForLeaderPartition;
using EpochResult = OffsetForLeaderEpochResponse::EpochEndOffset;

env::Task<EpochResult> FindEpochEnd(const LocalPartitions& partitions, std::string_view topic,
                                    const RequestedEpoch& requested) {
  EpochResult result;
  result.partition = requested.partition;
  const PartitionIndex index(requested.partition);
  const auto partition = partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(partitions.MissingError(topic, index));
    co_return result;
  }
  const LeaderEpoch current(requested.current_leader_epoch);
  const auto check = co_await partition->CheckEpochAndBounds(current);
  if (!check.ok()) {
    result.error_code = Code(replica::ErrorCodeOf(check.status()));
    co_return result;
  }
  auto inspect = [&](storage::Log& log, Offset) {
    const storage::EpochEnd end = log.EndOffsetForEpoch(LeaderEpoch(requested.leader_epoch));
    result.leader_epoch = end.epoch.value();
    result.end_offset = end.end_offset.value();
    return OkStatus();
  };
  Status inspected = co_await partition->WithLog(inspect);
  if (!inspected.ok()) result.error_code = Code(replica::ErrorCodeOf(inspected));
  co_return result;
}

// Serves OffsetForLeaderEpoch (key 23), which returns the end offset of a leader epoch. Followers and
// consumers use it to detect log truncation (KIP-101, KIP-320).
env::Task<OffsetForLeaderEpochResponse> HandleOffsetForLeaderEpoch(RequestContext& context,
                                                                   const OffsetForLeaderEpochRequest& request,
                                                                   LocalPartitions partitions) {
  OffsetForLeaderEpochResponse response;
  using Topic = OffsetForLeaderEpochRequest::OffsetForLeaderTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::topic, &Topic::partitions)))
    co_return response;
  const bool from_node = IsAllowedOnCluster(context, AclOperation::kClusterAction);
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& topic : request.topics) {
    const ErrorCode refusal =
        from_node ? ErrorCode::kNone
                  : Authorize(context, AclOperation::kDescribe, AclResource::Topic(topic.topic));
    OffsetForLeaderEpochResponse::OffsetForLeaderTopicResult topic_result;
    topic_result.topic = topic.topic;
    for (const RequestedEpoch& requested : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      EpochResult result;
      result.partition = requested.partition;
      result.error_code = Code(refusal);
      if (refusal == ErrorCode::kNone)
        result = co_await FindEpochEnd(partitions, topic.topic.view(), requested);
      topic_result.partitions.push_back(result);
    }
    response.topics.push_back(std::move(topic_result));
  }
  co_return response;
}

using RequestedDeletion = DeleteRecordsRequest::DeleteRecordsPartition;
using DeletionResult = DeleteRecordsResponse::DeleteRecordsPartitionResult;

constexpr int64_t kInvalidLowWatermark = -1;
constexpr size_t kMaxConcurrentDeletions = 1000;

// One partition of a DeleteRecords request.
struct Deletion {
  std::string_view topic;
  const RequestedDeletion* requested;
  DeletionResult* result;
  std::shared_ptr<replica::Partition> succeeded = nullptr;  // It is null unless `result` has a low watermark.
};

env::Task<void> DeleteFromPartition(RequestContext& context, const LocalPartitions& partitions,
                                    const env::Clock& clock, absl::Duration timeout, Deletion& deletion) {
  const std::string_view topic = deletion.topic;
  const RequestedDeletion& requested = *deletion.requested;
  DeletionResult& result = *deletion.result;
  const PartitionIndex index(requested.partition_index);
  if (IsInternalTopic(topic)) {
    result.error_code = Code(kafka::ErrorCode::kInvalidTopicException);
    co_return;
  }
  const auto partition = partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(partitions.MissingError(topic, index));
    co_return;
  }
  bool deletable = false;
  auto inspect = [&](storage::Log& log, Offset) {
    deletable = log.config().cleanup_delete;
    return OkStatus();
  };
  Status inspected = co_await partition->WithLog(inspect);
  if (inspected.ok() && !deletable) {
    result.error_code = Code(kafka::ErrorCode::kPolicyViolation);
    co_return;
  }
  const absl::Duration spent = clock.Now() - context.received_at;
  StatusOr<Offset> start = co_await partition->DeleteRecordsBefore(Offset(requested.offset), timeout - spent);
  if (start.ok()) {
    result.low_watermark = start->value();
    deletion.succeeded = partition;
  } else {
    result.error_code = Code(replica::ErrorCodeOf(start.status()));
  }
}

// Makes the leader's new log start offsets durable, and fails the deletions for which that is impossible. One write
// covers all partitions in a log directory.
env::Task<void> StoreLogStarts(const std::vector<Deletion>& deletions,
                               const CheckpointWriter& write_checkpoints) {
  std::set<DirectoryId> written;
  for (const Deletion& deletion : deletions) {
    if (deletion.succeeded == nullptr) continue;
    const replica::LocalLog& local = deletion.succeeded->local_log();
    const auto is_stored = [&] { return local.stored_log_start() >= Offset(deletion.result->low_watermark); };
    const DirectoryId directory = local.directory_id();
    // The writer logs a failure.
    if (!is_stored() && written.insert(directory).second)
      (co_await write_checkpoints(directory)).IgnoreError();
    if (is_stored()) continue;
    deletion.result->low_watermark = kInvalidLowWatermark;
    deletion.result->error_code = Code(kafka::ErrorCode::kKafkaStorageError);
  }
}

}  // namespace

env::Task<ListOffsetsResponse> HandleListOffsets(RequestContext& context, const ListOffsetsRequest& request,
                                                 LocalPartitions partitions, RecordWorkers& workers,
                                                 const env::Clock& clock, const LiveConfig& config) {
  ListOffsetsResponse response;
  using Topic = ListOffsetsRequest::ListOffsetsTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::name, &Topic::partitions)))
    co_return response;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  // A partition that appears more than once is rejected, because the client could not distinguish the
  // results.
  PartitionNameMap<int> times;
  for (const auto& topic : request.topics) {
    for (const RequestedOffset& requested : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      ++times[PartitionName(topic.name.view(), requested.partition_index)];
    }
  }
  // Searches of remote records mostly wait for the store, so they are postponed and then run concurrently.
  struct Postponed {
    size_t topic;
    size_t position;
    const RequestedOffset* requested;
  };
  std::vector<Postponed> postponed;
  for (const auto& topic : request.topics) {
    const ErrorCode refusal = Authorize(context, AclOperation::kDescribe, AclResource::Topic(topic.name));
    ListOffsetsResponse::ListOffsetsTopicResponse topic_result;
    topic_result.name = topic.name;
    for (const RequestedOffset& requested : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      OffsetResult result;
      int& named = times[PartitionName(topic.name.view(), requested.partition_index)];
      if (named == kReported) continue;
      if (refusal != ErrorCode::kNone || named > 1) {
        named = kReported;
        result.partition_index = requested.partition_index;
        result.error_code = Code(refusal != ErrorCode::kNone ? refusal : ErrorCode::kInvalidRequest);
      } else {
        std::optional<OffsetResult> found = co_await ListOffset(context, partitions, workers, clock, request,
                                                                topic.name.view(), requested, std::nullopt);
        if (found) result = *std::move(found);
        if (!found) postponed.push_back({response.topics.size(), topic_result.partitions.size(), &requested});
      }
      topic_result.partitions.push_back(result);
    }
    response.topics.push_back(std::move(topic_result));
  }
  if (postponed.empty()) co_return response;
  const int64_t default_ms =
      std::min<int64_t>(config.Current()->config.remote_list_offsets_request_timeout_ms, INT32_MAX);
  const env::MonotonicTime deadline =
      context.received_at +
      absl::Milliseconds(request.timeout_ms > 0 ? request.timeout_ms : default_ms);  // KIP-1075
  co_await env::ForEachBounded(postponed.size(), kMaxConcurrentRemoteSearches, [&](size_t i) {
    auto& topic = response.topics[postponed[i].topic];
    return StoreOffset(ListOffset(context, partitions, workers, clock, request, topic.name.view(),
                                  *postponed[i].requested, deadline),
                       topic.partitions[postponed[i].position]);
  });
  co_return response;
}

env::Task<StatusOr<Offset>> FindOffsetOfTime(LocalPartitions partitions, RecordWorkers& workers,
                                             const env::Clock& clock, TopicPartition partition,
                                             int64_t timestamp_ms) {
  constexpr absl::Duration kRemoteSearchTimeout = absl::Seconds(30);
  ConnectionInfo connection;
  RequestContext context(connection, std::span<char>(), clock.Now());
  context.api_version = kFirstVersionWithOffsetNotAvailable;
  const ListOffsetsRequest request{.replica_id = kConsumer};
  const RequestedOffset requested{.partition_index = partition.partition.value(), .timestamp = timestamp_ms};
  const std::optional<OffsetResult> found =
      co_await ListOffset(context, partitions, workers, clock, request, partition.topic, requested,
                          clock.Now() + kRemoteSearchTimeout);
  if (found->error_code != 0) co_return replica::Refusal(static_cast<ErrorCode>(found->error_code));
  co_return Offset(found->offset);
}

// The partitions are processed concurrently. Each one waits until its followers have stored and reported the new
// log start offset, which takes their next checkpoint and a long poll.
env::Task<DeleteRecordsResponse> HandleDeleteRecords(RequestContext& context,
                                                     const DeleteRecordsRequest& request,
                                                     LocalPartitions partitions, const env::Clock& clock,
                                                     CheckpointWriter write_checkpoints) {
  DeleteRecordsResponse response;
  using Topic = DeleteRecordsRequest::DeleteRecordsTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::name, &Topic::partitions)))
    co_return response;
  std::vector<Deletion> deletions;
  response.topics.reserve(request.topics.size());
  for (const auto& topic : request.topics) {
    auto& topic_result = response.topics.emplace_back();
    topic_result.name = topic.name;
    topic_result.partitions.resize(topic.partitions.size());
    const ErrorCode refusal = Authorize(context, AclOperation::kDelete, AclResource::Topic(topic.name));
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      topic_result.partitions[i] = {topic.partitions[i].partition_index, kInvalidLowWatermark, Code(refusal)};
      if (refusal == ErrorCode::kNone)
        deletions.push_back({topic.name.view(), &topic.partitions[i], &topic_result.partitions[i]});
    }
  }
  const absl::Duration timeout = absl::Milliseconds(request.timeout_ms);
  co_await env::ForEachBounded(deletions.size(), kMaxConcurrentDeletions, [&](size_t i) {
    return DeleteFromPartition(context, partitions, clock, timeout, deletions[i]);
  });
  co_await StoreLogStarts(deletions, write_checkpoints);
  co_return response;
}

void AddLogOffsetApis(ApiTable& table, LocalPartitions partitions, RecordWorkers& workers,
                      const env::Clock& clock, const LiveConfig& config, CheckpointWriter write_checkpoints) {
  table.Add(Route::kLocal, {1, 11}, CheckedByHandler(), &HandleListOffsets, partitions, workers, clock,
            config);
  table.Add(Route::kLocal, {2, 4}, CheckedByHandler(), &HandleOffsetForLeaderEpoch, partitions);
  table.Add(Route::kLocal, {0, 2}, CheckedByHandler(), &HandleDeleteRecords, partitions, clock,
            write_checkpoints);
}

}  // namespace dohle::server
