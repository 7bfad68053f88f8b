#include "broker/replica/tiered/starting_state.h"

#include "broker/storage/local_retention.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "broker/storage/tiered/tier_state.h"

namespace dohle::replica {
namespace {

constexpr int64_t kSkipUploadedTimestamp = -1;
// A waiting follower repeats its request frequently. After a pause of this length, the leader assumes that a
// request comes from another follower, and starts a new wait for it.
constexpr int64_t kMaxRequestPauseMs = 5000;

// Returns true if a follower that could start at the offset `start` should wait for an upload instead.
bool AwaitUpload(const ReplicaRole& role, LocalLog& local, Offset start, int64_t wall_time_ms) {
  storage::Log& log = local.log();
  storage::TierState& tier = log.tier();
  const int64_t now_ms = role.context().NowMs();
  if (tier.awaited && now_ms - tier.awaited->last_request_ms > kMaxRequestPauseMs) tier.awaited.reset();
  if (tier.awaited) {
    if (start >= tier.awaited->end_offset || now_ms - tier.awaited->first_request_ms >= kMaxUploadWaitMs)
      return false;
    tier.awaited->last_request_ms = now_ms;
  }
  uint64_t tail_bytes = 0;
  for (size_t i = log.segments().IndexOf(start); i < log.segment_count(); ++i)
    tail_bytes += log.segments().at(i).size();
  // The follower does not wait for an upload while the ISR is below min.insync.replicas. The producers are
  // then waiting for this follower, and the newest records cannot be committed and uploaded without it.
  if (tail_bytes <= kMaxCopiedTailBytes || !log.config().uploads() || storage::DelaysUploads(log.config()) ||
      !role.CheckAppend(/*acks_all=*/true).ok() || tier.listener == nullptr ||
      !tier.listener->FollowerWaits())
    return false;
  if (tier.awaited) return true;
  if (const Status rolled = log.MaybeRoll(wall_time_ms, /*force=*/true); !rolled.ok()) {
    local.ReportFailure("roll for a new follower", rolled);
    return false;
  }
  tier.awaited = storage::AwaitedUpload{log.log_end_offset(), now_ms, now_ms};
  return true;
}

// Returns the offset up to which a follower may skip the uploaded segments, or nothing if it should ask again.
std::optional<Offset> SkippableEnd(const ReplicaRole& role, LocalLog& local, int64_t wall_time_ms) {
  storage::Log& log = local.log();
  std::optional<storage::AwaitedVerification>& verifying = log.tier().verifying;
  const int64_t now_ms = role.context().NowMs();
  if (verifying && now_ms - verifying->last_request_ms > kMaxRequestPauseMs) verifying.reset();
  Offset end = storage::DroppableEnd(log, local.LastStableOffset());
  if (!verifying && AwaitUpload(role, local, end, wall_time_ms)) return std::nullopt;
  // Once the follower waits for a verification, the range to verify is fixed, so that further uploads do not
  // prolong the wait.
  if (verifying) end = std::min(end, verifying->end_offset);
  const Offset first = log.local_start_offset();
  if (end <= first || log.tier().listener == nullptr) return std::max(end, first);

  const storage::VerifiedUploads verified = log.tier().listener->VerifyForFollower(first, end);
  if (verified.end >= end) return end;
  if (!verifying) verifying = storage::AwaitedVerification{end, verified.end, now_ms, now_ms};
  if (std::exchange(verifying->verified_end, verified.end) != verified.end)
    verifying->last_progress_ms = now_ms;
  if (verified.failed || now_ms - verifying->last_progress_ms >= kMaxVerificationStallMs)
    return std::max(first, log.segments().at(log.segments().IndexOf(verified.end)).base_offset());
  verifying->last_request_ms = now_ms;
  return std::nullopt;
}

}  // namespace

env::Task<kafka::ListOffsetsResponse::ListOffsetsPartitionResponse> ProvideStartingState(
    Partition& partition, const kafka::ListOffsetsRequest::ListOffsetsPartition& requested, int64_t now_ms) {
  kafka::ListOffsetsResponse::ListOffsetsPartitionResponse result;
  result.partition_index = requested.partition_index;
  LocalLog& local = partition.local_log();
  auto describe = [&](const ReplicaAccess& replica) -> Status {
    DOHLE_RETURN_IF_ERROR(CheckLeaderEpoch(
        local, partition.role(), LeaderEpoch(requested.current_leader_epoch), /*only_from_leader=*/true));
    Offset start = replica.log.local_start_offset();
    if (requested.timestamp == kSkipUploadedTimestamp) {
      const std::optional<Offset> skippable = SkippableEnd(partition.role(), local, now_ms);
      if (!skippable) return Refusal(kafka::ErrorCode::kOffsetNotAvailable);
      start = *skippable;
    }
    DOHLE_ASSIGN_OR_RETURN(storage::RemotePrefix prefix, replica.log.PrefixBelow(start));
    if (prefix.producer_snapshot.empty()) {
      // The leader has no producer snapshot at that offset. The follower therefore starts at the leader's
      // local start offset, and derives the producer state from the records that it copies.
      DOHLE_ASSIGN_OR_RETURN(prefix, replica.log.PrefixBelow(replica.log.local_start_offset()));
    }
    result.offset = prefix.end_offset.value();
    result.history = kafka::Text(storage::EncodeRemotePrefix(prefix));
    return OkStatus();
  };
  const Status described = co_await partition.Inspect(describe);
  result.error_code = kafka::ToCode(ErrorCodeOf(described));
  co_return result;
}

}  // namespace dohle::replica
