#include "broker/archive/restore/partition_fill.h"

#include <set>

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/replica/partition/restored_log.h"
#include "broker/storage/tiered/archived_range.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/kafka/control_record.h"

namespace dohle::archive {
namespace {

// The maximum size of one append. It is large because each append costs a round trip to an I/O thread, and
// wakes the thread that writes the log back to disk.
constexpr int32_t kMaxFillBytes = 4 << 20;
// After appending this many bytes, the leader waits for its followers. A follower stays in sync only if it
// regularly catches up with the log end.
constexpr size_t kMaxUnreplicatedBytes = 8 << 20;
constexpr absl::Duration kFollowerTimeout = absl::Seconds(15);
constexpr absl::Duration kFollowerPollInterval = absl::Milliseconds(50);

}  // namespace

std::string_view TakeAppend(std::string_view& batches, const BackupLog& backup, size_t max_bytes,
                            storage::LogTail& tail, std::string& buffer, Offset until) {
  return storage::TakeFilledAppend(batches, backup.epochs, std::min(until, backup.end_offset), max_bytes,
                                   tail, buffer);
}

namespace {

// Returns a copy of `batches` in which the next marker of each producer in `doubtful` is replaced with an
// abort marker. Each producer whose marker was replaced is removed from `doubtful`.
std::string AbortDoubtful(std::string_view batches, std::set<ProducerId>& doubtful) {
  std::string result;
  kafka::BatchCursor cursor(batches);
  while (const auto batch = cursor.Next()) {
    const storage::BatchHeader header = storage::DecodeBatchHeader(batch->bytes().data());
    const auto marker = storage::MarkerOf(header, batch->bytes());
    if (!marker || doubtful.erase(header.producer_id) == 0) {
      result += batch->bytes();
      continue;
    }
    result += kafka::EndTransactionBatch({.base_offset = header.base_offset,
                                          .partition_leader_epoch = header.leader_epoch,
                                          .producer_id = header.producer_id,
                                          .producer_epoch = header.producer_epoch},
                                         /*commit=*/false, marker->coordinator_epoch, marker->timestamp_ms);
  }
  return result;
}

// One call of FillPartition().
struct PartitionFill {
  env::Task<Status> Run() {
    DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
    if (!state.replicated) DOHLE_CO_RETURN_IF_ERROR(co_await FlushAndReplicate());
    if (options.adopts_chunks && std::max(start, tail.end) < backup.log->chunks_end)
      DOHLE_CO_RETURN_IF_ERROR(co_await AdoptChunks());
    if (options.has_unlisted_omissions)
      AddOmission({backup.id.index.value(), tail.end.value(), tail.end.value()});
    DOHLE_CO_RETURN_IF_ERROR(co_await CopyAroundOmissions());
    if (DOHLE_RULE(restore_ends_transactions)) DOHLE_CO_RETURN_IF_ERROR(co_await EndTransactions());
    // An empty append sets the log start offset again, and creates the files of a log that has no records. A
    // crash during an earlier attempt can have lost either.
    if (start > Offset(0))
      DOHLE_CO_RETURN_IF_ERROR(co_await Write(restored.Append("", start, clock.WallTimeMs())));
    co_return co_await FlushAndReplicate();
  }

  env::Task<Status> Observe() {
    StatusOr<replica::RestoredLog::State> observed = co_await restored.Observe();
    if (!observed.ok()) co_return observed.status();
    state = *std::move(observed);
    tail = {state.end_offset, state.last_epoch};
    log_end = tail.end;
    co_return OkStatus();
  }

  // Runs `write`. If it fails at the offset where earlier attempts have kept failing, the leader hands the
  // partition over, so that another replica continues the restore.
  env::Task<Status> Write(env::Task<Status> write) {
    const Status written = co_await std::move(write);
    if (!written.ok() && log_end == options.stalled_at)
      co_await partition.HandOverAfterFailedCopy(options.leader_epoch, written);
    co_return written;
  }

  env::Task<Status> AdoptChunks() {
    const Offset end = backup.log->chunks_end;
    DOHLE_CHECK(start < end);
    const Chunk* last = backup.archived->Find(end - 1);
    if (last == nullptr || backup.archived->Find(start) == nullptr)
      co_return DataLossError("The restore point lacks chunks below offset {}. Restore another point.",
                              end.value());
    StatusOr<ChunkFooter> footer =
        co_await DownloadFooter(downloads.store, backup.id, *last, /*with_snapshot=*/true);
    if (!footer.ok()) co_return footer.status();
    storage::RemotePrefix prefix{start, end};
    prefix.epochs = storage::EpochsBetween(backup.archived->epochs, start, end);
    if (footer->end_offset == end) prefix.producer_snapshot = std::move(footer->producer_snapshot);
    DOHLE_CO_RETURN_IF_ERROR(co_await Write(restored.Restart(prefix)));
    co_return co_await Observe();
  }

  env::Task<Status> CopyAroundOmissions() {
    for (Offset from(0);;) {
      from = std::max(from, tail.end);
      const auto next = std::ranges::find_if(
          omissions, [from](const backup::Omission& omission) { return omission.end_offset > from.value(); });
      const bool last = next == omissions.end();
      const Offset until = std::min(backup.log->end_offset, Offset(last ? INT64_MAX : next->first_offset));
      const Status copied = co_await CopyBatches(from, until);
      if (const auto unreadable = UnreadableOffsetsOf(copied); unreadable && options.omit) {
        DOHLE_CO_RETURN_IF_ERROR(co_await Omit(from, unreadable->begin, until));
        continue;
      }
      if (!copied.ok() || last) co_return copied;
      // Abort the open transactions at the start of the omitted range. The next call of CopyBatches() fills
      // the rest of that range with empty batches.
      from = Offset(next->end_offset);
      DOHLE_CO_RETURN_IF_ERROR(co_await EndTransactions(from));
    }
  }

  // Is called when the backup is unreadable at the offset `damaged`. Copies the intact batches in [from,
  // damaged), finds the end of the damage below `until`, and records that range as left out.
  env::Task<Status> Omit(Offset from, Offset damaged, Offset until) {
    DOHLE_CO_ASSIGN_OR_RETURN(const Offset end, co_await FindEndOfDamage(downloads, backup, damaged, until));
    DOHLE_CHECK(damaged < end && end <= until);
    DOHLE_CO_RETURN_IF_ERROR(co_await CopyBatches(std::max(from, tail.end), damaged));
    DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
    backup::Omission omission{backup.id.index.value(), damaged.value(), end.value()};
    for (const storage::ProducerDescription& producer : state.open_transactions) {
      const int64_t first = producer.current_transaction_first_offset.value();
      if (++omission.open_transactions == 1 || first < omission.first_open_offset)
        omission.first_open_offset = first;
    }
    DOHLE_CO_RETURN_IF_ERROR(co_await options.omit(omission));
    AddOmission(omission);
    co_return OkStatus();
  }

  void AddOmission(const backup::Omission& omission) {
    omissions.insert(std::ranges::upper_bound(omissions, omission), omission);
  }

  // Returns true if the producer's open transaction began before the end of an omitted range that the log has
  // already passed. That range may have held records or the marker of the transaction, so it must be aborted.
  bool IsDoubtful(const storage::ProducerDescription& producer) const {
    return std::ranges::any_of(omissions, [&](const backup::Omission& omission) {
      return producer.current_transaction_first_offset.value() < omission.end_offset &&
             omission.end_offset <= tail.end.value();
    });
  }

  // Extends the log to `until` with the archived batches from `from` on.
  env::Task<Status> CopyBatches(Offset from, Offset until) {
    DOHLE_CHECK(from >= tail.end);
    std::set<ProducerId> doubtful;
    if (!omissions.empty()) DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
    for (const storage::ProducerDescription& producer : state.open_transactions) {
      if (IsDoubtful(producer)) doubtful.insert(producer.producer_id);
    }
    BackupReader reader(downloads, backup, from, until);
    for (;;) {
      DOHLE_CO_ASSIGN_OR_RETURN(std::string_view batches, co_await reader.Next());
      // If the log has no records of the backup yet, make it start at the first batch. That batch can begin
      // below the backup's start offset.
      const Offset base =
          batches.empty() ? start : std::min(start, kafka::RecordBatchView(batches).base_offset());
      if (tail.end <= start && tail.end != base) {
        const storage::RemotePrefix nothing{base, base};
        DOHLE_CO_RETURN_IF_ERROR(co_await Write(restored.Restart(nothing)));
        tail = {base};
      }
      if (batches.empty() && tail.end >= until) co_return OkStatus();
      // Skip a batch that begins below the log end. This happens if an earlier leader has stopped in the
      // middle of an omitted range that the metadata does not list, and the object of that range is readable
      // again.
      if (options.has_unlisted_omissions && !batches.empty() &&
          kafka::RecordBatchView(batches).base_offset() < tail.end) {
        batches.remove_prefix(kafka::RecordBatchView(batches).size());
        if (batches.empty()) continue;
      }
      std::string rewritten;
      if (!doubtful.empty()) batches = rewritten = AbortDoubtful(batches, doubtful);
      DOHLE_CO_RETURN_IF_ERROR(co_await Append(batches, until));
    }
  }

  // Appends a marker for each open transaction. At the end of the backup, it commits the transactions that
  // the restore point lists as committing, and aborts the others. If `omission_end` is set, the log end is in
  // an omitted range. The method then only aborts, and writes as many markers as fit below that offset.
  env::Task<Status> EndTransactions(std::optional<Offset> omission_end = std::nullopt) {
    DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
    kafka::BatchOptions marker{.base_offset = tail.end, .partition_leader_epoch = tail.epoch};
    std::string markers;
    for (const storage::ProducerDescription& producer : state.open_transactions) {
      if (omission_end && marker.base_offset >= *omission_end) break;
      marker.producer_id = producer.producer_id;
      marker.producer_epoch = producer.epoch;
      const bool commit = options.commits_decided && DOHLE_RULE(restore_commits_decided) && !omission_end &&
                          !IsDoubtful(producer) &&
                          std::ranges::binary_search(backup.Committing(), producer.producer_id);
      markers += kafka::EndTransactionBatch(marker, commit, /*coordinator_epoch=*/0, backup.point->time_ms);
      ++marker.base_offset;
    }
    if (markers.empty()) co_return OkStatus();
    co_return co_await Append(markers, marker.base_offset);
  }

  // Appends `batches`, or fills the gap below `end` if there are none.
  env::Task<Status> Append(std::string_view batches, Offset end) {
    DOHLE_CHECK(!batches.empty() || tail.end < end);
    const auto config = partition.config();
    const int32_t max_bytes = std::min({kMaxFillBytes, config->segment_bytes, config->tiered_segment_bytes});
    std::string buffer;
    do {
      if (stop.stopped()) co_return absl::CancelledError("The restore was stopped.");
      const std::string_view taken =
          TakeAppend(batches, *backup.log, static_cast<size_t>(max_bytes), tail, buffer, end);
      DOHLE_CO_RETURN_IF_ERROR(co_await Write(restored.Append(taken, start, clock.WallTimeMs())));
      log_end = tail.end;
      unreplicated_bytes += taken.size();
      if (unreplicated_bytes >= kMaxUnreplicatedBytes) DOHLE_CO_RETURN_IF_ERROR(co_await Replicate());
    } while (!batches.empty());
    co_return OkStatus();
  }

  env::Task<Status> FlushAndReplicate() {
    DOHLE_CO_RETURN_IF_ERROR(co_await partition.flusher().Flush(clock.WallTimeMs()));
    co_return co_await Replicate();
  }

  env::Task<Status> Replicate() {
    unreplicated_bytes = 0;
    for (const env::MonotonicTime began = clock.Now();
         clock.Now() - began < kFollowerTimeout && !stop.stopped();) {
      (co_await partition.WaitUntilCommitted(tail.end, options.leader_epoch, absl::Seconds(1))).IgnoreError();
      DOHLE_CO_RETURN_IF_ERROR(co_await Observe());
      if (state.replicated) co_return OkStatus();
      co_await stop.SleepFor(kFollowerPollInterval);
    }
    co_return UnavailableError(
        "Too few replicas are copying the restored records. Check that their brokers are "
        "running and have free disk space.");
  }

  replica::Partition& partition;
  const PartitionBackup& backup;
  const DownloadContext& downloads;
  const FillOptions options;
  env::StopSignal& stop;
  Offset& log_end;

  const env::Clock& clock = downloads.executor.clock();
  const Offset start = backup.log->start_offset;
  replica::RestoredLog restored{partition, options.leader_epoch};
  replica::RestoredLog::State state;
  storage::LogTail tail;
  std::vector<backup::Omission> omissions = options.omissions;
  size_t unreplicated_bytes = 0;
};

}  // namespace

FillProgress MeasureFill(const PartitionBackup& backup, bool adopts_chunks, Offset log_end) {
  FillProgress progress;
  const auto add = [&](Offset end, int64_t bytes) {
    progress.total_bytes += bytes;
    if (std::min(end, backup.log->end_offset) <= log_end) progress.done_bytes += bytes;
  };
  for (const Chunk& chunk : backup.archived->chunks) {
    if (adopts_chunks || chunk.base_offset >= backup.log->chunks_end) break;
    if (chunk.end_offset > backup.log->start_offset) add(chunk.end_offset, chunk.record_bytes);
  }
  for (const Extent& extent : backup.log->extents) add(extent.end_offset, extent.range.bytes);
  DOHLE_CHECK(progress.done_bytes <= progress.total_bytes);
  return progress;
}

env::Task<Status> FillPartition(replica::Partition& partition, const PartitionBackup& backup,
                                const DownloadContext& downloads, FillOptions options, env::StopSignal& stop,
                                Offset& log_end) {
  PartitionFill fill{partition, backup, downloads, options, stop, log_end};
  co_return co_await fill.Run();
}

}  // namespace dohle::archive
