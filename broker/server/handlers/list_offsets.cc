#include "broker/server/handlers/list_offsets.h"

#include <optional>
#include <utility>

#include "broker/replica/partition_registry.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
#include "broker/storage/deferred_record_search.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::ListOffsetsRequest;
using kafka::ListOffsetsResponse;
using RequestedPartition = ListOffsetsRequest::ListOffsetsPartition;
using PartitionResult = ListOffsetsResponse::ListOffsetsPartitionResponse;

// The special timestamps of Apache Kafka's ListOffsetsRequest.
constexpr int64_t kLatest = -1;
constexpr int64_t kEarliest = -2;
constexpr int64_t kMaxTimestamp = -3;           // KIP-734
constexpr int64_t kEarliestLocal = -4;          // KIP-405
constexpr int64_t kLatestTiered = -5;           // KIP-1005
constexpr int64_t kEarliestPendingUpload = -6;  // KIP-1023
constexpr int8_t kReadCommitted = 1;
constexpr int32_t kConsumer = -1;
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

// Replaces the count of a duplicated partition once its single error result has been added.
constexpr int kAnswered = -1;

struct Bounds {
  Offset upper;  // The exclusive upper bound of the offsets that the client may see.
};

Status Look(storage::Log& log, int64_t timestamp, Bounds bounds, storage::DeferredRecordSearch* deferred,
            PartitionResult* result) {
  switch (timestamp) {
    case kLatest:
      result->offset = bounds.upper.value();
      result->leader_epoch = log.latest_epoch().value();
      return OkStatus();
    case kEarliest:
    case kEarliestLocal:
      result->offset = log.log_start_offset().value();
      result->leader_epoch = log.EpochForOffset(log.log_start_offset()).value();
      return OkStatus();
    case kLatestTiered:
    case kEarliestPendingUpload:
      return OkStatus();  // The offset stays -1, as in Apache Kafka without tiered storage.
    default:
      break;
  }
  auto found = timestamp == kMaxTimestamp ? log.MaxTimestamp(bounds.upper, deferred)
                                          : log.OffsetForTimestamp(timestamp, bounds.upper, deferred);
  if (!found.ok()) return found.status();
  if (found->has_value() && (*found)->offset < bounds.upper) {
    result->timestamp = (*found)->timestamp_ms;
    result->offset = (*found)->offset.value();
    result->leader_epoch = (*found)->leader_epoch.value();
  }
  return OkStatus();
}

// Runs `search` in the partition's lane, and decompresses expensive batches on a worker outside the lane.
env::Task<Status> SearchWithWorkers(RequestContext& context, replica::Partition& partition,
                                    replica::Partition::Look search,
                                    storage::DeferredRecordSearch& deferred) {
  // A search reads very few batches, so it needs more attempts only if the log keeps changing.
  constexpr int kMaxAttempts = 10;
  RecordWorkers& workers = context.services.record_workers;
  auto run_light = [&deferred] { deferred.RunPending(RecordWorkers::kMaxLightBytes); };
  // Apache Kafka may have stored batches that are larger than those which this broker accepts.
  auto run_heavy = [&deferred] { deferred.RunPending(INT32_MAX); };
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    Status searched = co_await partition.SearchLog(search);
    if (!deferred.pending()) co_return searched;
    co_await workers.light.Run(context.connection.client_host, run_light);
    if (deferred.pending()) co_await workers.heavy.Run(context.connection.client_host, run_heavy);
    if (deferred.pending()) break;
  }
  co_return MakeStatus(StatusCode::kDeadlineExceeded, "The search by timestamp in {} did not complete",
                       ToString(partition.name()));
}

env::Task<PartitionResult> HandlePartition(RequestContext& context, const ListOffsetsRequest& request,
                                           std::string_view topic, const RequestedPartition& requested) {
  PartitionResult result;
  result.partition_index = requested.partition_index;
  const bool known = requested.timestamp >= kEarliestPendingUpload;
  if (!known || context.api_version < FirstVersionOf(requested.timestamp)) {
    result.error_code = Code(ErrorCode::kUnsupportedVersion);
    co_return result;
  }
  const PartitionIndex index(requested.partition_index);
  const auto partition = context.services.partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(MissingPartitionError(context.services, topic, index));
    co_return result;
  }
  // This checks the leadership and the leader epoch as a fetch does, and returns the bounds for the lookup.
  replica::FetchOptions nothing;
  nothing.current_leader_epoch = LeaderEpoch(requested.current_leader_epoch);
  const replica::EpochCheck check = co_await partition->CheckEpochAndBounds(nothing.current_leader_epoch);
  if (check.problem != replica::FetchError::kNone) {
    result.error_code = Code(EpochError(check.problem));
    co_return result;
  }
  Bounds bounds{check.high_watermark};
  if (request.isolation_level == kReadCommitted) bounds.upper = check.last_stable_offset;
  if (request.replica_id != kConsumer) bounds.upper = check.log_end_offset;
  storage::DeferredRecordSearch deferred;
  auto look = [&](storage::Log& log, Offset) {
    return Look(log, requested.timestamp, bounds, &deferred, &result);
  };
  env::Task<Status> looking = IsSearch(requested.timestamp)
                                  ? SearchWithWorkers(context, *partition, look, deferred)
                                  : partition->WithLog(look);
  Status looked = co_await std::move(looking);
  if (!looked.ok()) result.error_code = Code(PartitionError(looked));
  const bool past_high_watermark = requested.timestamp == kLatest || result.offset < 0;
  if (looked.ok() && check.high_watermark_lags && past_high_watermark && request.replica_id == kConsumer) {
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

}  // namespace

env::Task<ListOffsetsResponse> ListOffsetsHandler::Handle(RequestContext& context,
                                                          const ListOffsetsRequest& request) {
  ListOffsetsResponse response;
  using Topic = ListOffsetsRequest::ListOffsetsTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::name, &Topic::partitions)))
    co_return response;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  // A partition that appears more than once is rejected, because the client could not distinguish the
  // results.
  PartitionNameMap<int> times;
  for (const auto& topic : request.topics) {
    for (const RequestedPartition& requested : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      ++times[PartitionName(topic.name.view(), requested.partition_index)];
    }
  }
  for (const auto& topic : request.topics) {
    ListOffsetsResponse::ListOffsetsTopicResponse answered;
    answered.name = topic.name;
    for (const RequestedPartition& requested : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      PartitionResult result;
      int& named = times[PartitionName(topic.name.view(), requested.partition_index)];
      if (named == kAnswered) continue;
      if (named > 1) {
        named = kAnswered;
        result.partition_index = requested.partition_index;
        result.error_code = Code(ErrorCode::kInvalidRequest);
      } else {
        result = co_await HandlePartition(context, request, topic.name.view(), requested);
      }
      answered.partitions.push_back(result);
    }
    response.topics.push_back(std::move(answered));
  }
  co_return response;
}

}  // namespace dohle::server
