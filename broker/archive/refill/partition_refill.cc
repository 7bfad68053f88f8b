#include "broker/archive/refill/partition_refill.h"

#include "absl/strings/numbers.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/refill/refill_plan.h"
#include "broker/archive/restore/partition_fill.h"
#include "broker/archive/tiering/chunk_comparison.h"
#include "broker/replica/partition/archive_leader.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/control_record.h"

namespace dohle::archive {
namespace {

using OpenTransactions = std::vector<storage::ProducerDescription>;

constexpr int kMaxRefillSteps = 8;
constexpr int kFailuresOfLostObject = 5;
constexpr int32_t kMaxRefillAppendBytes = 1 << 20;

std::string MarkerFor(const storage::ProducerDescription& producer, bool commit, Offset offset,
                      LeaderEpoch epoch, int64_t now_ms) {
  kafka::BatchOptions marker{.base_offset = offset, .partition_leader_epoch = epoch};
  marker.producer_id = producer.producer_id;
  marker.producer_epoch = producer.epoch;
  return kafka::EndTransactionBatch(marker, commit, std::max(producer.coordinator_epoch, 0), now_ms);
}

// One call of RefillPartition().
struct PartitionRefill {
  env::Task<Status> Run() {
    DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
    DOHLE_CO_RETURN_IF_ERROR(co_await FindUnfinishedRefill());
    DOHLE_CO_RETURN_IF_ERROR(co_await IgnoreEndedHistory());
    for (int steps = 0;; ++steps) {
      const RefillStep step = PlanRefill(observed, {*source.archived, *source.log, progress.copying});
      if (step.action == RefillStep::Action::kNone) break;
      if (steps == kMaxRefillSteps) co_return absl::AbortedError("The log keeps changing.");
      if (steps == 0) DOHLE_CO_RETURN_IF_ERROR(co_await Begin());
      // The marker file must precede any change of the log.
      DOHLE_CHECK(progress.own_end != kNoOffset);
      DOHLE_CO_RETURN_IF_ERROR(co_await Perform(step));
      DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
    }
    if (progress.own_end == kNoOffset) co_return OkStatus();
    if (progress.recovered_end == kNoOffset) {
      progress.recovered_end = observed.log_end;
      progress.recovered_epoch = tail.epoch;
    }
    if (options.on_recovered) DOHLE_CO_RETURN_IF_ERROR(co_await options.on_recovered());
    DOHLE_CO_RETURN_IF_ERROR(co_await EndTransactions());
    DOHLE_CO_RETURN_IF_ERROR(co_await partition.flusher().Flush(clock.WallTimeMs()));
    DOHLE_CO_RETURN_IF_ERROR(co_await RecordRemovedTombstones());
    const auto finish = [](const replica::ReplicaAccess& replica) {
      replica.log.EvictIdleProducers(0);
      return replica.log.file_system().Remove(env::JoinPath(replica.log.directory(), kRefillFile));
    };
    co_return co_await partition.Inspect(finish);
  }

  // After a rollback of the replica and the metadata, the bucket can hold other records than the log in the
  // same leader epoch. Its later records then do not continue this log, so the refill ignores the bucket.
  // Tiered storage and the backup replace those records later.
  env::Task<Status> IgnoreEndedHistory() {
    const RefillStep step = PlanRefill(observed, {*source.archived, *source.log, progress.copying});
    if (step.action == RefillStep::Action::kNone || progress.copying) co_return OkStatus();
    DOHLE_CO_ASSIGN_OR_RETURN(
        const ReusedObjects reused,
        co_await FindReusedObjects(downloads.store, partition, *source.archived, *source.log));
    if (reused.chunks || reused.extents) source = PartitionBackup(Catalog(), source.id);
    co_return OkStatus();
  }

  // If the copied backup was compacted, it may lack tombstones and transaction markers. This method records
  // that in the log's compaction state, so that a follower that is behind the compacted range rebuilds its
  // log. It records nothing if the refill has skipped lost objects, because the followers may then have the
  // last copies of those records.
  env::Task<Status> RecordRemovedTombstones() {
    const auto record = [this](const replica::ReplicaAccess& replica) {
      storage::CompactionState state = replica.log.compaction();
      for (const Extent& extent : source.log->extents) {
        if (extent.dense || extent.end_offset > observed.log_end || !progress.skipped.empty()) continue;
        state.compacted = true;
        state.removed_end = std::max(state.removed_end, extent.end_offset);
      }
      return state == replica.log.compaction() ? OkStatus() : replica.log.StoreCompaction(state);
    };
    co_return co_await partition.Inspect(record);
  }

  env::Task<Status> Observe() {
    DOHLE_CO_ASSIGN_OR_RETURN(observed, co_await replica::ObserveLog(partition));
    if (observed.leader || observed.leader_epoch != epoch)
      co_return absl::AbortedError("The leadership has changed.");
    tail = {observed.log_end, LastEpochOf({observed.log_start, observed.log_end, observed.epochs})};
    co_return OkStatus();
  }

  env::Task<Status> FindUnfinishedRefill() {
    const auto find = [this](const replica::ReplicaAccess& replica) -> Status {
      const std::string path = env::JoinPath(replica.log.directory(), kRefillFile);
      if (progress.own_end != kNoOffset || !replica.log.file_system().Exists(path)) return OkStatus();
      DOHLE_ASSIGN_OR_RETURN(const std::string text, replica.log.file_system().ReadFileToString(path));
      // The file holds the offset at which the interrupted refill would have ended. If the log has grown
      // beyond that offset, clients have used it since. Its open transactions are then live ones that must
      // not be ended, so the file is obsolete.
      int64_t end = 0;
      if (absl::SimpleAtoi(text, &end) && Offset(end) < observed.log_end)
        return replica.log.file_system().Remove(path);
      progress.own_end = observed.log_end;
      return OkStatus();
    };
    co_return co_await partition.Inspect(find);
  }

  env::Task<Status> Begin() {
    const Offset end = std::max(source.archived->end_offset(), source.log->end_offset);
    const auto mark = [end](const replica::ReplicaAccess& replica) -> Status {
      DOHLE_RETURN_IF_ERROR(replica.log.CreateFiles());
      return replica.log.file_system().WriteFileAtomically(
          env::JoinPath(replica.log.directory(), kRefillFile), std::to_string(end.value()));
    };
    DOHLE_CO_RETURN_IF_ERROR(co_await partition.Inspect(mark));
    if (progress.own_end == kNoOffset) progress.own_end = observed.log_end;
    co_return OkStatus();
  }

  env::Task<Status> Perform(RefillStep step) {
    DOHLE_CHECK(step.action != RefillStep::Action::kNone);
    if (step.action == RefillStep::Action::kTruncate) co_return co_await Truncate(step.offset);
    if (step.action == RefillStep::Action::kAdoptChunks)
      co_return co_await AdoptChunks(step.offset, step.end);
    if (step.action == RefillStep::Action::kRebuild) co_return co_await Rebuild();
    if (step.action == RefillStep::Action::kCopyBackup) co_return co_await CopyBackup();
    co_return co_await follower.RestartAt(epoch, Offset(0));
  }

  env::Task<Status> Truncate(Offset offset) {
    const storage::EpochEnd end{kNoLeaderEpoch, offset};
    co_return co_await follower.TruncateToDiverging(epoch, end);
  }

  // Writes the checkpoint files if the log was truncated since they were last written. That must happen
  // before the log grows again. After a crash, the outdated checkpoints could otherwise hide that records
  // were lost.
  env::Task<Status> WriteCheckpoints() {
    const uint64_t token = follower.pending_checkpoint_token();
    if (token == 0 || !options.write_checkpoints) co_return OkStatus();
    const bool written = co_await options.write_checkpoints();
    if (!written) co_return absl::ResourceExhaustedError("The checkpoints cannot be written.");
    follower.MarkCheckpointWritten(token);
    co_return OkStatus();
  }

  // Returns true if this broker can read the journal's last commit. That is checked before an object is given
  // up, because a broker with the wrong bucket or without the encryption keys would find every object
  // unusable.
  env::Task<bool> CanReadJournal() {
    const StatusOr<JournalObject> commit =
        co_await ReadEitherCopy(downloads.store, kCommitPrefix, last_commit);
    co_return commit.ok();
  }

  // Counts a failed download. Returns true if `error` is about an object that has been unusable for so long
  // that the refill gives it up.
  env::Task<bool> IsLost(Status error) {
    const std::optional<std::string> key = UnusableObjectOf(error);
    if (!key || progress.lost_objects.contains(*key)) co_return key.has_value();
    if (*key != progress.failing_object) {
      // Restart the timer only if the previous failing object was not given up. If many objects are lost
      // together, the refill thus waits once, and not once for each object.
      if (!progress.lost_objects.contains(progress.failing_object)) progress.failing_since = clock.Now();
      progress.failing_object = *key;
      progress.failures = 0;
    }
    if (++progress.failures < kFailuresOfLostObject ||
        clock.Now() - progress.failing_since < kLostObjectPatience)
      co_return false;
    const bool has_access = co_await CanReadJournal();
    if (!has_access) co_return false;
    log::Warning("refill", "{} continues without the object {}, which is unusable.",
                 ToString(partition.name()), *key);
    progress.lost_objects.insert(*key);
    co_return true;
  }

  // Returns the footer of the chunk that holds `offset`, or nothing if there is no such chunk or it is lost.
  env::Task<StatusOr<std::optional<ChunkFooter>>> FooterAt(Offset offset, bool with_snapshot) {
    const Chunk* chunk = source.archived->Find(offset);
    if (chunk == nullptr) co_return std::optional<ChunkFooter>();
    StatusOr<ChunkFooter> footer = co_await DownloadFooter(downloads.store, source.id, *chunk, with_snapshot);
    if (footer.ok()) co_return std::optional<ChunkFooter>(*std::move(footer));
    const bool lost = co_await IsLost(footer.status());
    if (!lost) co_return footer.status();
    co_return std::optional<ChunkFooter>();
  }

  env::Task<Status> AdoptChunks(Offset start, Offset end) {
    DOHLE_CHECK(start <= end && observed.log_end < end);
    DOHLE_CO_ASSIGN_OR_RETURN(std::optional<ChunkFooter> footer,
                              co_await FooterAt(end - 1, /*with_snapshot=*/true));
    storage::RemotePrefix prefix{start, end};
    prefix.epochs = storage::EpochsBetween(source.archived->epochs, start, end);
    if (footer && footer->end_offset == end) prefix.producer_snapshot = std::move(footer->producer_snapshot);
    // The log is about to start after the chunks, which discards its local records. Verify the chunks that
    // cover those records first. If one of them is unusable, the local records may be the last copy, and are
    // set aside instead.
    bool keeps_local = options.archive_is_damaged || !footer;
    for (Offset next = std::max(start, observed.local_start); !keeps_local && next < observed.log_end;) {
      const Chunk* chunk = source.archived->Find(next);
      DOHLE_CHECK(chunk != nullptr);
      const StoredObject object{source.id, *chunk};
      const ObjectVerdict verdict = co_await ConfirmObject(downloads.store, object);
      if (!verdict.status.ok() && !verdict.unusable()) co_return verdict.status;
      keeps_local = verdict.unusable();
      next = chunk->end_offset;
    }
    DOHLE_CO_RETURN_IF_ERROR(co_await follower.StartAfter(epoch, prefix, /*diverged=*/keeps_local));
    co_return co_await WriteCheckpoints();
  }

  // Empties the log, so that the backup can be copied from its start. The local records are deleted only if
  // the whole backup can be read. If an object of the backup is lost, they are set aside.
  env::Task<Status> Rebuild() {
    BackupReader reader(downloads, source, source.log->chunks_end);
    StatusOr<std::string_view> batches = co_await reader.Next();
    while (batches.ok() && !batches->empty()) batches = co_await reader.Next();
    if (batches.ok()) {
      DOHLE_CO_RETURN_IF_ERROR(co_await follower.RestartAt(epoch, observed.log_end));
    } else {
      const bool lost = co_await IsLost(batches.status());
      if (!lost) co_return batches.status();
    }
    co_return co_await follower.RestartAt(epoch, Offset(0));
  }

  // A log that is too short to have seen all tombstones can be marked for a rebuild from another replica.
  // This method clears that mark, because the backup supplies the missing records. The rebuild would wait
  // forever, because this replica is the leader that the others copy.
  env::Task<Status> CancelRebuildOfShortLog() {
    const auto cancel = [](const replica::ReplicaAccess& replica) -> Status {
      storage::CompactionState state = replica.log.compaction();
      if (!state.Withholds(replica.log.log_end_offset())) return OkStatus();
      state.needs_rebuild = false;
      return replica.log.StoreCompaction(state);
    };
    co_return co_await partition.Inspect(cancel);
  }

  env::Task<Status> CopyBackup() {
    DOHLE_CO_RETURN_IF_ERROR(co_await CancelRebuildOfShortLog());
    progress.copying = true;
    // Truncating at the log end removes no records, but it removes a last leader epoch that has no records.
    // That epoch would hide the older epochs of the batches that are about to be copied.
    DOHLE_CO_RETURN_IF_ERROR(co_await Truncate(tail.end));
    while (tail.end < source.log->end_offset) {
      const Status copied = co_await CopyBatches();
      if (copied.ok()) break;
      const bool lost = co_await IsLost(copied);
      if (!lost) co_return copied;
      DOHLE_CO_RETURN_IF_ERROR(co_await SkipObject());
    }
    co_return OkStatus();
  }

  env::Task<Status> CopyBatches() {
    BackupReader reader(downloads, source, tail.end);
    for (;;) {
      const StatusOr<std::string_view> batches = co_await reader.Next();
      if (!batches.ok()) co_return batches.status();
      const Offset next =
          batches->empty() ? source.log->end_offset : kafka::RecordBatchView(*batches).base_offset();
      DOHLE_CO_RETURN_IF_ERROR(co_await AlignWith(next));
      if (batches->empty() && tail.end >= next) co_return OkStatus();
      DOHLE_CO_RETURN_IF_ERROR(co_await AppendWithGaps(*batches, *source.log));
    }
  }

  // Moves the log end, if necessary, so that the backup's batch at the offset `next` can be appended.
  env::Task<Status> AlignWith(Offset next) {
    // If the log has no records of the backup yet, make it start at the first batch. That batch can begin
    // below the backup's start offset.
    const Offset base = std::min(source.log->start_offset, next);
    if (tail.end <= source.log->start_offset && tail.end != base) {
      DOHLE_CO_RETURN_IF_ERROR(co_await follower.RestartAt(epoch, base));
      tail = {base};
    } else if (next < tail.end) {
      DOHLE_CO_RETURN_IF_ERROR(co_await Truncate(next));
      co_return absl::AbortedError("The log ended within a batch of the backup.");
    }
    co_return OkStatus();
  }

  // Skips the lost object that holds the next records to copy. Its offsets are filled with empty batches, so
  // that they are never assigned to other records.
  env::Task<Status> SkipObject() {
    const BackupLog& backup = *source.log;
    DOHLE_CO_RETURN_IF_ERROR(co_await AlignWith(std::max(tail.end, backup.start_offset)));
    DOHLE_CO_ASSIGN_OR_RETURN(const OpenTransactions open, co_await FindOpenTransactions());
    BackupLog gap{.end_offset = ObjectEnd(tail.end), .epochs = backup.epochs};
    // The lost object may have held abort markers. Without them, a later commit of the same producer would
    // expose the aborted records, so all open transactions are aborted here. Each marker needs an offset, so
    // the gap is extended over further objects until all markers fit.
    while (gap.end_offset - tail.end < std::ssize(open) && gap.end_offset < backup.end_offset)
      gap.end_offset = ObjectEnd(gap.end_offset);
    DOHLE_CHECK(tail.end < gap.end_offset);
    if (options.on_skip) DOHLE_CO_RETURN_IF_ERROR(co_await options.on_skip(tail.end, gap.end_offset));
    progress.skipped.emplace_back(tail.end, gap.end_offset);
    std::string markers;
    Offset offset = tail.end;
    for (const storage::ProducerDescription& producer : open) {
      if (offset == gap.end_offset) break;
      const LeaderEpoch own = LastEpochOf({offset, offset + 1, backup.epochs});
      markers += MarkerFor(producer, /*commit=*/false, offset, std::max(own, tail.epoch), clock.WallTimeMs());
      ++offset;
    }
    if (!markers.empty()) DOHLE_CO_RETURN_IF_ERROR(co_await AppendWithGaps(markers, gap));
    while (tail.end < gap.end_offset) DOHLE_CO_RETURN_IF_ERROR(co_await AppendWithGaps("", gap));
    co_return OkStatus();
  }

  // Returns the end of the backup's chunk or extent that holds `offset`.
  Offset ObjectEnd(Offset offset) const {
    const BackupLog& backup = *source.log;
    if (const Chunk* chunk = source.archived->Find(offset); chunk != nullptr && offset < backup.chunks_end)
      return std::min(chunk->end_offset, backup.end_offset);
    const auto extent = std::ranges::upper_bound(backup.extents, offset, {}, &Extent::end_offset);
    return extent == backup.extents.end() ? backup.end_offset
                                          : std::min(extent->end_offset, backup.end_offset);
  }

  // Appends `batches`, and fills the gaps between their offsets with empty batches. If `batches` is empty, it
  // fills the gap up to the end offset of `range` instead.
  env::Task<Status> AppendWithGaps(std::string_view batches, const BackupLog& range) {
    const int32_t max_bytes = std::min(
        {kMaxRefillAppendBytes, observed.config->segment_bytes, observed.config->tiered_segment_bytes});
    std::string buffer;
    do {
      const std::string_view taken = TakeAppend(batches, range, static_cast<size_t>(max_bytes), tail, buffer);
      DOHLE_CO_RETURN_IF_ERROR(co_await Append(taken, tail.end, tail.end, source.log->start_offset));
    } while (!batches.empty());
    co_return OkStatus();
  }

  // Appends `batches`, which end at the offset `end`. The last two arguments are those of ReplicaFollower::Append().
  env::Task<Status> Append(std::string_view batches, Offset end, Offset high_watermark, Offset log_start) {
    DOHLE_CO_RETURN_IF_ERROR(co_await WriteCheckpoints());
    const std::span<const char> bytes(batches.data(), batches.size());
    // One call may append only some of the batches, because a follower can stop where the leader epoch
    // changes. Repeating the call with the same bytes is safe, because it skips the batches that the log
    // already has.
    for (Offset reached = kNoOffset; reached < end;) {
      DOHLE_CO_RETURN_IF_ERROR(
          co_await follower.Append(epoch, bytes, high_watermark, log_start, clock.WallTimeMs()));
      const replica::FetchPosition position = co_await follower.Position();
      if (position.fetch_offset <= reached) co_return absl::AbortedError("The log accepts no further batch.");
      reached = position.fetch_offset;
      if (position.pause > absl::ZeroDuration()) co_await env::Sleep(position.pause);
    }
    ++progress.appends;
    co_return OkStatus();
  }

  env::Task<StatusOr<OpenTransactions>> FindOpenTransactions() {
    OpenTransactions open;
    const auto find = [&open](storage::Log& stored, Offset) {
      open = stored.DescribeProducers();
      return OkStatus();
    };
    DOHLE_CO_RETURN_IF_ERROR(co_await partition.WithLog(find, /*only_from_leader=*/false));
    std::erase_if(open, [](const auto& each) { return each.current_transaction_first_offset == kNoOffset; });
    co_return open;
  }

  // Returns the sorted ids of the producers whose transaction is open at the end of the backup, although its
  // coordinator had already decided to commit it. They come from the restore point that last changed the
  // backup. The result is empty unless the log ends exactly where the backup does.
  env::Task<StatusOr<std::vector<ProducerId>>> FindCommitting() {
    std::vector<ProducerId> committing;
    if (source.log->sequence < 0 || source.log->end_offset != observed.log_end || !progress.skipped.empty())
      co_return committing;
    const StatusOr<JournalObject> commit =
        co_await ReadEitherCopy(downloads.store, kCommitPrefix, source.log->sequence);
    bool unusable = IndicatesUnusableObject(commit.status());
    if (absl::IsUnauthenticated(commit.status())) unusable = co_await CanReadJournal();
    if (!commit.ok() && !unusable) co_return commit.status();
    if (!commit.ok()) co_return committing;
    if (const StatusOr<RestorePoint> point = DecodePoint(commit->bytes); point.ok()) {
      source.point = std::make_shared<const RestorePoint>(*point);
      committing.assign(source.Committing().begin(), source.Committing().end());
    }
    co_return committing;
  }

  env::Task<Status> EndTransactions() {
    // A mirror topic gets no markers here. Its cluster link copies the real markers from the source cluster,
    // and needs the next offsets for them.
    if (observed.config->mirrored()) co_return OkStatus();
    DOHLE_CO_ASSIGN_OR_RETURN(const OpenTransactions open, co_await FindOpenTransactions());
    if (open.empty()) co_return OkStatus();
    DOHLE_CO_ASSIGN_OR_RETURN(const std::vector<ProducerId> committing, co_await FindCommitting());
    const storage::ArchivedRange chunks{source.archived->start_offset, source.archived->end_offset(),
                                        source.archived->epochs};
    const Offset chunks_end =
        storage::AgreedEnd(chunks, observed.epochs, observed.log_start, observed.log_end);
    std::string markers;
    Offset end = observed.log_end;
    for (const storage::ProducerDescription& producer : open) {
      bool commit = std::ranges::binary_search(committing, producer.producer_id);
      // If the transaction began in a chunk, the chunk's footer shows its outcome. A chunk is uploaded only
      // after all its transactions have ended, and the footer lists the aborted ones.
      const Offset first = producer.current_transaction_first_offset;
      if (chunks.start_offset <= first && first < chunks_end) {
        DOHLE_CO_ASSIGN_OR_RETURN(const std::optional<ChunkFooter> footer,
                                  co_await FooterAt(first, /*with_snapshot=*/false));
        const auto aborts = [&](const storage::AbortedTransactionEntry& entry) {
          return entry.producer_id == producer.producer_id && entry.first_offset <= first &&
                 first < entry.last_offset;
        };
        commit = footer && std::ranges::none_of(footer->aborted, aborts);
      }
      // The markers get the new leader epoch. A replica that returns later can have other records at these
      // offsets, and only a different epoch makes it truncate them.
      markers += MarkerFor(producer, commit, end, epoch, clock.WallTimeMs());
      ++end;
    }
    co_return co_await Append(markers, end, /*high_watermark=*/Offset(0), /*log_start=*/Offset(0));
  }

  replica::Partition& partition;
  PartitionBackup source;
  const DownloadContext& downloads;
  const RefillOptions& options;
  RefillProgress& progress;
  const int64_t last_commit;

  const env::Clock& clock = downloads.executor.clock();
  const LeaderEpoch epoch = options.leader_epoch;
  replica::ReplicaFollower& follower = partition.follower();
  replica::ObservedLog observed;
  storage::LogTail tail;
};

}  // namespace

env::Task<bool> FollowsArchive(replica::Partition& partition, LeaderEpoch leader_epoch) {
  const env::LaneGuard in_lane = co_await partition.local_log().EnterLane();
  co_return partition.role().follows(leader_epoch) &&
      partition.role().leadership().leader == replica::kArchiveLeader;
}

env::Task<Status> RefillPartition(replica::Partition& partition, const Catalog& catalog,
                                  const DownloadContext& downloads, const RefillOptions& options,
                                  RefillProgress& progress) {
  PartitionBackup source(catalog, {partition.topic_id(), partition.name().partition});
  if (!options.uses_backup) source.log = std::make_shared<const BackupLog>();
  PartitionRefill refill{partition, std::move(source), downloads, options, progress, catalog.sequence};
  co_return co_await refill.Run();
}

}  // namespace dohle::archive
