#include "broker/archive/tiering/transfers.h"

#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::archive {
namespace {

// After a failure, an upload waits for this backoff before it releases its transfer slot. While the store
// refuses all uploads, thousands of partitions would otherwise read their segments again and again.
constexpr Backoff kSlotBackoff{absl::Milliseconds(10), absl::Seconds(2)};

PartitionId IdOf(const replica::Partition& partition) {
  return {partition.topic_id(), partition.name().partition};
}

// Changes the code of a replica's error, so that it cannot be taken for an error of the store.
Status AsLocalError(const Status& error) {
  const bool outdated =
      absl::IsFailedPrecondition(error) || absl::IsOutOfRange(error) || absl::IsAborted(error);
  return Status(outdated ? StatusCode::kAborted : StatusCode::kInternal, error.message());
}

env::Task<StatusOr<PreparedChunk>> VerifyExport(replica::Partition& partition, storage::SegmentExport segment,
                                                Offset end) {
  auto prepare = [&]() -> StatusOr<PreparedChunk> {
    DOHLE_RETURN_IF_ERROR(CutExport(segment, end));
    return PrepareChunk(IdOf(partition), segment);
  };
  StatusOr<PreparedChunk> prepared = co_await replica::OnIoThread(partition.local_log().pool(), prepare);
  if (absl::IsDataLoss(prepared.status())) co_await replica::ReportDamagedExport(partition);
  if (!prepared.ok()) co_return AsLocalError(prepared.status());
  co_return prepared;
}

// Implements RecalledSegment::read, and advances `next`.
env::Task<StatusOr<std::string>> DownloadNext(ArchiveReader& reader, PartitionId id, const Transfer& transfer,
                                              Offset& next) {
  while (next < transfer.step.end) {
    StatusOr<DownloadedBatches> batches =
        co_await reader.Download(id, next, transfer.step.end, transfer.epochs);
    if (!batches.ok()) co_return batches.status();
    next = batches->end_offset;
    if (!batches->records.empty()) co_return std::move(batches->records);
  }
  co_return std::string();
}

}  // namespace

env::Task<Status> Transfers::Run(replica::Partition& partition, Transfer& transfer,
                                 const std::atomic<bool>& urgent) {
  DOHLE_CHECK(transfer.step.offset < transfer.step.end);
  if (transfer.step.action == TieringStep::Action::kRecall) return recalls_.Run(Recall(partition, transfer));
  return uploads_.Run(Upload(partition, transfer), &urgent);
}

void Transfers::Stop() {
  stop_.Stop();
  quota_.Stop();
}

env::Task<Status> Transfers::Upload(replica::Partition& partition, Transfer& transfer) {
  if (stop_.stopped() || !catalog_.Health().accepts_uploads())
    co_return absl::AbortedError("the upload could not be committed now");
  StatusOr<PreparedChunk> prepared = co_await Prepare(partition, transfer);
  if (!prepared.ok()) co_return prepared.status();
  DOHLE_CHECK(prepared->chunk.base_offset == transfer.step.offset);
  if (!transfer.chunk || transfer.chunk->footer_crc != prepared->chunk.footer_crc) {
    transfer.chunk = prepared->chunk;
    transfer.chunk->sequence = catalog_.Current()->sequence;
    transfer.chunk->nonce = env_.random.Next();
    transfer.chunk->upload_time_ms = env_.clock.WallTimeMs();
  }
  const std::string key = ChunkKey(IdOf(partition), *transfer.chunk);
  const Status created = co_await store_.Create(key, std::move(prepared->content));
  if (created.ok() || absl::IsAlreadyExists(created)) {
    store_failures_ = 0;
    co_return OkStatus();
  }
  co_await stop_.SleepFor(kSlotBackoff.Delay(store_failures_++));
  co_return absl::IsDataLoss(created) ? AsLocalError(created) : created;
}

env::Task<StatusOr<PreparedChunk>> Transfers::Prepare(replica::Partition& partition,
                                                      const Transfer& transfer) {
  const TieringStep& step = transfer.step;
  if (step.action == TieringStep::Action::kFill)
    co_return PrepareEmptyChunk(IdOf(partition), step.offset, step.end, transfer.epochs);
  const bool replaces = transfer.replaces.has_value();
  if (!replaces && !partition.config()->uploads())
    co_return absl::AbortedError("the topic has stopped uploading");
  StatusOr<storage::SegmentExport> segment =
      co_await replica::ExportSegment(partition, replaces ? kNoLeaderEpoch : transfer.leader_epoch,
                                      step.offset, !replaces && DOHLE_RULE(upload_only_stable));
  if (!segment.ok()) co_return AsLocalError(segment.status());
  if (replaces && segment->end_offset < step.end) co_return absl::AbortedError("the segment has changed");
  const Offset end = replaces ? step.end : segment->end_offset;
  const bool allowed = co_await ConsumeQuota(segment->records.length);
  if (!allowed) co_return absl::AbortedError("the broker is stopping");
  co_return co_await verifications_.Run(VerifyExport(partition, *std::move(segment), end));
}

env::Task<Status> Transfers::Recall(replica::Partition& partition, const Transfer& transfer) {
  const PartitionId id = IdOf(partition);
  Offset next = transfer.step.offset;
  const auto archived = catalog_.Current()->Find(id);
  const Chunk* chunk = archived == nullptr ? nullptr : archived->Find(next);
  if (stop_.stopped() || !partition.config()->dohle_remote_log_recall || chunk == nullptr ||
      chunk->end_offset < transfer.step.end)
    co_return absl::AbortedError("the records are no longer to be recalled");
  StatusOr<ChunkFooter> footer = co_await reader_.DownloadFooter(id, *chunk);
  if (!footer.ok()) co_return footer.status();
  replica::RecalledSegment recalled{.base_offset = next,
                                    .end_offset = transfer.step.end,
                                    .read = [&] { return DownloadNext(reader_, id, transfer, next); },
                                    .aborted = std::move(footer->aborted),
                                    .gaps_expected = footer->gaps_expected};
  if (const Chunk* previous = archived->Find(next - 1); previous != nullptr && previous != chunk) {
    footer = co_await reader_.DownloadFooter(id, *previous);
    if (!footer.ok()) co_return footer.status();
    // Use the producer snapshot of the previous chunk only if that object ends exactly where the recalled
    // records begin. If the chunk was truncated, its snapshot includes records that no longer exist.
    if (footer->end_offset == next) recalled.producer_snapshot = std::move(footer->producer_snapshot);
  }
  const Status prepended =
      co_await replica::PrependSegment(partition, std::move(recalled), env_.clock.WallTimeMs());
  if (prepended.ok() || absl::IsUnavailable(prepended) || absl::IsResourceExhausted(prepended))
    co_return prepended;
  co_return AsLocalError(prepended);
}

}  // namespace dohle::archive
