#include "broker/replica/partition/log_reader.h"

#include "broker/replica/partition/archive_leader.h"
#include "broker/storage/local_retention.h"
#include "broker/storage/remote_log.h"
#include "lib/base/rule.h"

namespace dohle::replica {
namespace {

constexpr size_t kChunkBytes = 256 * 1024;

// Returns true if the read at `offset` has passed over records that the log has lost, or has stopped among them.
bool ReadOmitsLostRecords(const storage::Log& log, Offset offset, const storage::ReadResult& result) {
  const bool skips = result.irregularity && result.irregularity->kind == storage::Damage::Kind::kMissing;
  if (!skips && result.records.length > 0) return false;
  const Offset last = skips ? result.irregularity->end_offset - 1 : offset;
  const storage::SegmentList& segments = log.segments();
  for (size_t i = segments.IndexOf(offset); i <= segments.IndexOf(last); ++i) {
    const std::optional<Offset> lost_from = segments.at(i).lost_from();
    if (lost_from && *lost_from <= last) return true;
  }
  return false;
}

// Reads the log as far as known damage allows, and reports new damage. Returns a refusal if the reader
// should retry after a repair.
StatusOr<storage::ReadResult> ReadUndamaged(LocalLog& local, const ReplicaRole& role,
                                            storage::ReadOptions read, const FetchOptions& fetch) {
  const bool from_debugging_replica = fetch.from_debugging_replica;
  storage::Log& log = local.log();
  DamageTracker& damage = local.damage();
  const bool waits_for_repair = role.leadership().replicas.size() > 1 && !from_debugging_replica;
  // All clients retry after this error, and they also find the new leader if there is one.
  const auto retry_later = [] { return Refusal(kafka::ErrorCode::kNotLeaderOrFollower); };
  if (log.compaction().Withholds(read.offset) && read.offset >= log.local_start_offset() &&
      !from_debugging_replica)
    return retry_later();
  if (damage.damaged() && read.offset >= log.local_start_offset()) {
    // If the damaged records have been uploaded to tiered storage, the reader should retry. The broker drops
    // the damaged local segment, and then serves the records from the object store. It does so even while
    // further uploads are disabled.
    if (log.config().remote_storage_enable && !log.config().dohle_remote_log_recall &&
        !from_debugging_replica && damage.FirstDamagedOffset(read.offset) == read.offset &&
        (log.archive_is_known() ? read.offset < storage::DroppableEnd(log, local.LastStableOffset())
                                : !fetch.follower))
      return retry_later();
    // Readers wait for a repair even if the partition has no other replica, because the repair then either
    // uses the backup or gives up the records.
    const ReadDecision decision =
        damage.DecideRead(read.offset, /*can_wait=*/!from_debugging_replica, fetch.follower.has_value());
    if (decision.action == ReadDecision::Action::kRetry) return retry_later();
    if (decision.action == ReadDecision::Action::kCorrupt)
      return DataLossError("offset {} in {} is corrupt", read.offset.value(), log.directory());
    read.upper_bound = std::min(read.upper_bound, decision.upper_bound);
  }
  StatusOr<storage::ReadResult> result = log.Read(read);
  if (!result.ok()) {
    if (!storage::IndicatesDamage(result.status())) return result;
    damage.RequestVerification(
        {.from = read.offset, .max_bytes = std::max<uint64_t>(1, read.max_bytes), .read_failed = true});
    local.PublishDamage();
    if (!from_debugging_replica && damage.ExpectsRepair()) return retry_later();
    return result;
  }
  const std::optional<storage::Damage>& irregularity = result->irregularity;
  if (irregularity && waits_for_repair &&
      (irregularity->kind != storage::Damage::Kind::kMissing || !local.GapsExpected()) &&
      damage.Add(*irregularity)) {
    local.PublishDamage();
    return retry_later();
  }
  // A broker that rebuilds its replica from this one must not receive a gap that is known damage, even if the
  // repair was abandoned. That broker may have the last copy of the missing records, and would delete it.
  if (fetch.for_rebuild && irregularity && irregularity->kind == storage::Damage::Kind::kMissing &&
      damage.FirstDamagedOffset(read.offset) < irregularity->end_offset)
    return retry_later();
  // A read that stops at known damage can be empty because lost records precede a corrupt batch. The reader
  // would then conclude that the log has nothing more, although intact batches may follow.
  const bool hides_batches = result->records.length == 0 && read.upper_bound < log.log_end_offset();
  // If another broker asks for records to repair its replica and this log has lost them too, the fetch must
  // fail. The other broker would attribute a gap to compaction, and would neither use the backup nor report a
  // loss.
  if (from_debugging_replica && (fetch.last_fetched_epoch == kNoLeaderEpoch || hides_batches) &&
      ReadOmitsLostRecords(log, read.offset, *result))
    return DataLossError("the records from offset {} in {} are missing", read.offset.value(),
                         log.directory());
  const auto now_ms = [&role] { return role.context().NowMs(); };
  if (result->records.length > 0 && !from_debugging_replica &&
      damage.RecordFetch(read.offset, result->records.length, now_ms))
    local.PublishDamage();
  return result;
}

void TakeReadResult(storage::ReadResult& result, FetchedPartition& fetched) {
  // If the first batch does not fit into the size limit, no records are returned, because a partial batch is
  // useless to the client. The partition then comes earlier in the next fetch.
  if (!result.first_batch_incomplete) fetched.records = std::move(result.records);
  fetched.has_more = result.has_more && fetched.records.length > 0;
  fetched.aborted = std::move(result.aborted);
  fetched.remote_read = std::move(result.remote);
}

}  // namespace

Status CheckLeaderEpoch(const LocalLog& local, const ReplicaRole& role, LeaderEpoch current,
                        bool only_from_leader) {
  if (!local.usable())
    return local.offline_cause().ok() ? Refusal(kafka::ErrorCode::kNotLeaderOrFollower)
                                      : local.offline_cause();
  const LeaderEpoch own = role.leadership().leader_epoch;
  if (current != kNoLeaderEpoch && current < own) return Refusal(kafka::ErrorCode::kFencedLeaderEpoch);
  if (current != kNoLeaderEpoch && current > own) return Refusal(kafka::ErrorCode::kUnknownLeaderEpoch);
  if (role.leadership().leader == kArchiveLeader) return Refusal(kafka::ErrorCode::kNotLeaderOrFollower);
  if (role.leads() || (!only_from_leader && own != kNoLeaderEpoch)) return OkStatus();
  return Refusal(kafka::ErrorCode::kNotLeaderOrFollower);
}

bool ReadForFetch(LocalLog& local, const ReplicaRole& role, const FetchOptions& options, bool may_block,
                  FetchedPartition& fetched) {
  DOHLE_CHECK(local.usable());
  const storage::Log& log = local.log();
  fetched.high_watermark = local.high_watermark();
  fetched.last_stable_offset = local.LastStableOffset();
  fetched.log_start_offset = log.log_start_offset();
  const bool for_broker = options.follower || options.from_debugging_replica || options.for_rebuild;
  if (for_broker && (local.GapsExpected() || local.damage().damaged())) fetched.compaction = log.compaction();
  if (options.last_fetched_epoch != kNoLeaderEpoch && DOHLE_RULE(find_divergence)) {
    const storage::EpochEnd end = log.EndOffsetForEpoch(options.last_fetched_epoch);
    const bool unknown = end.epoch == kNoLeaderEpoch || end.end_offset == kNoOffset;
    if (unknown || options.offset < log.log_start_offset()) {
      fetched.status = Refusal(kafka::ErrorCode::kOffsetOutOfRange);
      return true;
    }
    if (end.epoch < options.last_fetched_epoch || end.end_offset < options.offset) {
      fetched.diverging_epoch = end;
      return true;
    }
  }
  storage::ReadOptions read;
  read.offset = options.offset;
  read.max_bytes = options.max_bytes;
  const bool stable_only = options.read_committed && DOHLE_RULE(read_below_last_stable_offset);
  read.upper_bound = stable_only ? fetched.last_stable_offset : local.high_watermark();
  const bool repairs = options.from_debugging_replica && options.last_fetched_epoch != kNoLeaderEpoch;
  if (options.follower || repairs || !DOHLE_RULE(read_below_high_watermark))
    read.upper_bound = log.log_end_offset();
  DOHLE_CHECK(read.upper_bound <= log.log_end_offset());
  fetched.at_end = options.offset >= read.upper_bound;
  // Skip the read if the fetch is at the log end. This case is frequent, because a consumer without a fetch
  // session asks for all its partitions every time, and most have no new records.
  if (options.offset == log.log_end_offset() && !local.damage().damaged()) return true;
  read.min_one_batch = options.min_one_batch;
  read.may_block = may_block;
  read.check_newest_offsets = !for_broker;  // A broker checks the offsets of the batches that it copies.
  read.may_read_remote = !options.from_debugging_replica;
  read.aborted_transactions = options.read_committed && DOHLE_RULE(list_aborted_transactions);
  auto result = ReadUndamaged(local, role, read, options);
  if (result.ok() && result->remote != nullptr && options.follower) {
    // A follower copies only the local log (KIP-405).
    fetched.status = Refusal(kafka::ErrorCode::kOffsetMovedToTieredStorage);
  } else if (result.ok()) {
    TakeReadResult(*result, fetched);
  } else if (absl::IsOutOfRange(result.status())) {
    // OFFSET_OUT_OF_RANGE makes a consumer reset its position, so a consumer gets a retriable error if the
    // offset may be valid. That is the case on a follower or a deposed leader, which may lack committed
    // records. It is also the case beyond the end of a mirror topic, whose records may still arrive from the
    // source cluster. A broker that asks for a repair always gets OFFSET_OUT_OF_RANGE, because it must learn
    // that the records are not here.
    const bool may_arrive = log.config().mirrored() && !for_broker && options.offset > log.log_end_offset();
    const bool is_final = (role.leads() && !role.deposed() && !may_arrive) || options.from_debugging_replica;
    fetched.status =
        Refusal(is_final ? kafka::ErrorCode::kOffsetOutOfRange : kafka::ErrorCode::kNotLeaderOrFollower);
  } else if (!may_block && absl::IsUnavailable(result.status())) {
    return false;
  } else {
    fetched.status = result.status();
    if (!IsRefusal(fetched.status)) local.ReportFailure("fetch", result.status());
  }
  return true;
}

bool ReadRemote(FetchedPartition& fetched, uint64_t max_bytes,
                const std::shared_ptr<env::OneShot<bool>>& ready, std::string_view client) {
  storage::RemoteReadPlan plan = *fetched.remote_read;
  plan.client = client;
  plan.options.max_bytes = std::min(plan.options.max_bytes, max_bytes);
  StatusOr<std::optional<storage::ReadResult>> result =
      plan.source != nullptr ? plan.source->TryRead(plan, ready) : storage::NoRemoteLogError();
  if (result.ok() && !result->has_value()) return false;
  fetched.remote_read = nullptr;
  fetched.status = result.status();
  if (result.ok()) TakeReadResult(**result, fetched);
  return true;
}

void LoadIntoPageCache(const env::FileSlice& slice) {
  const auto buffer = std::make_unique_for_overwrite<char[]>(kChunkBytes);
  for (uint64_t done = 0; done < slice.length;) {
    const auto n = static_cast<size_t>(std::min<uint64_t>(kChunkBytes, slice.length - done));
    const auto got = slice.file->ReadAt(slice.position + done, buffer.get(), n);
    if (!got.ok() || *got == 0) return;
    done += *got;
  }
}

}  // namespace dohle::replica
