#include "broker/archive/restore/backup_reader.h"

#include <algorithm>

#include "broker/storage/segment/batch_header.h"
#include "lib/base/crc32c.h"

namespace dohle::archive {
namespace {

constexpr uint64_t kChunkPieceBytes = 4 << 20;
constexpr uint64_t kMaxDownloads = 64;
constexpr char kObjectKeyPayload[] = "dohle/object-key";

Status UnusableObjectError(std::string_view key, std::string_view problem) {
  Status error = DataLossError(
      "The object {} of the backup is {}. The restore continues when an intact copy is back.", key, problem);
  error.SetPayload(kObjectKeyPayload, absl::Cord(absl::string_view(key.data(), key.size())));
  return error;
}

env::Task<StatusOr<std::string>> GetExactly(object_store::ObjectStore& store, const std::string& key,
                                            uint64_t position, uint64_t size) {
  if (size == 0) co_return std::string();
  StatusOr<std::string> bytes = co_await store.Get(key, position, size);
  if (absl::IsNotFound(bytes.status())) co_return UnusableObjectError(key, "missing");
  if (bytes.ok() ? bytes->size() != size : absl::IsDataLoss(bytes.status()))
    co_return UnusableObjectError(key, "damaged");
  co_return bytes;
}

// Returns the batches that overlap [from, end), or nothing if `bytes` are malformed or a batch crosses `end`.
std::optional<std::string_view> BatchesBetween(std::string_view bytes, Offset from, Offset end) {
  std::string_view selected;
  Offset next(0);
  kafka::BatchCursor cursor(bytes);
  while (const auto batch = cursor.Next()) {
    const storage::BatchHeader header = storage::DecodeBatchHeader(batch->bytes().data());
    if (!header.plausible() || header.base_offset < next) return std::nullopt;
    if (header.base_offset >= end) return selected;
    next = header.next_offset();
    if (next > end) return std::nullopt;
    if (next > from)
      selected = {selected.empty() ? batch->bytes().data() : selected.data(),
                  selected.size() + batch->size()};
  }
  return cursor.rest().empty() ? std::optional(selected) : std::nullopt;
}

}  // namespace

std::optional<std::string> UnusableObjectOf(const Status& error) {
  const auto key = error.GetPayload(kObjectKeyPayload);
  return key ? std::optional(std::string(*key)) : std::nullopt;
}

PartitionBackup::PartitionBackup(const Catalog& catalog, const PartitionId& partition)
    : id(partition), log(catalog.FindBackup(id)), archived(FindOrEmpty(&catalog, id)), point(catalog.point) {
  if (log == nullptr) log = std::make_shared<const BackupLog>();
}

std::span<const ProducerId> PartitionBackup::Committing() const {
  // A backup that ends before the cut can hold an earlier transaction of the same producer, or a part of one.
  const auto stale = std::ranges::find(point->stale, id, &StalePartition::partition);
  if (stale != point->stale.end() && stale->cause != StaleCause::kTransactionsUnknown) return {};
  return point->committing;
}

env::Task<StatusOr<ChunkFooter>> DownloadFooter(object_store::ObjectStore& store, PartitionId partition,
                                                Chunk chunk, bool with_snapshot) {
  const std::string key = ChunkKey(partition, chunk);
  StatusOr<std::string> bytes = co_await GetExactly(store, key, chunk.record_bytes, chunk.footer_bytes);
  if (!bytes.ok()) co_return bytes.status();
  StatusOr<ChunkFooter> footer = DecodeFooter(*bytes, partition, chunk);
  if (absl::IsDataLoss(footer.status())) co_return UnusableObjectError(key, "damaged");
  if (!footer.ok() || !with_snapshot || footer->snapshot_bytes == 0) co_return footer;
  bytes = co_await GetExactly(store, key, uint64_t{chunk.record_bytes} + chunk.footer_bytes,
                              footer->snapshot_bytes);
  if (!bytes.ok()) co_return bytes.status();
  if (Crc32c(*bytes) != footer->snapshot_crc) co_return UnusableObjectError(key, "damaged");
  footer->producer_snapshot = *std::move(bytes);
  co_return footer;
}

// The first piece of a chunk downloads the footer, and the others wait for it.
struct BackupReader::SharedFooter {
  PartitionId partition;
  Chunk chunk;
  StatusOr<ChunkFooter> footer = ChunkFooter();
  env::StopSignal ready;
};

// One download, which is an extent, or the blocks of a chunk that begin within kChunkPieceBytes from a position. The
// reader can thus plan all downloads without waiting for a footer.
struct BackupReader::Piece {
  Piece(const DownloadContext& downloads, uint64_t size)
      : context(downloads), charge(std::max(size, context.budget->limit_bytes / kMaxDownloads)) {
    context.budget->used_bytes += charge;
  }
  ~Piece() {
    context.budget->used_bytes -= charge;
    if (context.budget->released != nullptr) context.budget->released->Stop();
  }

  static env::Task<void> Run(std::shared_ptr<Piece> self, env::RunningTasks::Hold) {
    if (self->shared != nullptr) self->status = co_await self->LocateBlocks();
    if (self->status.ok()) self->status = co_await self->Download();
    self->done.Stop();
  }

  // Turns the nominal position in `range` into that of whole blocks.
  env::Task<Status> LocateBlocks() {
    if (range.position == 0) {
      shared->footer =
          co_await DownloadFooter(context.store, shared->partition, shared->chunk, /*with_snapshot=*/false);
      shared->ready.Stop();
    }
    co_await shared->ready.SleepFor(absl::InfiniteDuration());
    if (!shared->footer.ok()) co_return shared->footer.status();
    const ChunkFooter& footer = *shared->footer;
    const size_t limit = std::min(footer.BlockOf(end - 1) + 1, footer.blocks.size());
    size_t block = footer.BlockOf(from);
    const auto skip_to = [&](uint64_t position) {
      while (block < limit && footer.Before(block).end_position < position) ++block;
      return footer.Before(block);
    };
    const ChunkBlock before = skip_to(range.position);
    const ChunkBlock last = skip_to(range.position + kChunkPieceBytes);
    range = {{}, before.end_position, last.end_position - before.end_position, last.crc};
    initial_crc = before.crc;
    co_return OkStatus();
  }

  env::Task<Status> Download() {
    if (range.bytes == 0) co_return OkStatus();
    StatusOr<std::string> downloaded = co_await GetExactly(context.store, key, range.position, range.bytes);
    if (!downloaded.ok()) co_return downloaded.status();
    bytes = *std::move(downloaded);
    absl::AnyInvocable<bool()> verify = [this] {
      if (!context.verify || Crc32cExtend(initial_crc, bytes) == range.crc)
        batches = BatchesBetween(bytes, from, end);
      return batches.has_value();
    };
    const bool intact = co_await env::RunBlocking<bool>(context.pool, std::move(verify));
    co_return intact ? OkStatus() : UnusableObjectError(key, "damaged");
  }

  const DownloadContext context;
  const uint64_t charge;
  Offset from{0};
  Offset end{0};
  std::string key;
  PackRange range;
  uint32_t initial_crc = 0;
  std::shared_ptr<SharedFooter> shared;  // It is null for an extent.

  env::StopSignal done;
  Status status;
  std::string bytes;
  std::optional<std::string_view> batches;
};

BackupReader::BackupReader(DownloadContext context, PartitionBackup backup, Offset from)
    : context_(std::move(context)),
      backup_(std::move(backup)),
      planned_(std::max(from, backup_.log->start_offset)) {}

Status BackupReader::StartDownload() {
  const BackupLog& log = *backup_.log;
  const bool in_chunks = planned_ < log.chunks_end;
  const Chunk* chunk = backup_.archived->Find(planned_);
  const auto extent = std::ranges::upper_bound(log.extents, planned_, {}, &Extent::end_offset);
  if (in_chunks ? chunk == nullptr : extent == log.extents.end() || extent->base_offset > planned_)
    return DataLossError("The restore point names no object for offset {}. Restore another point.",
                         planned_.value());
  const auto piece = std::make_shared<Piece>(
      context_,
      in_chunks ? std::min(kChunkPieceBytes, chunk->record_bytes - chunk_position_) : extent->range.bytes);
  piece->from = planned_;
  piece->end =
      std::min(in_chunks ? std::min(chunk->end_offset, log.chunks_end) : extent->end_offset, log.end_offset);
  if (in_chunks) {
    if (footer_ == nullptr) footer_.reset(new SharedFooter{backup_.id, *chunk});
    piece->key = ChunkKey(backup_.id, *chunk);
    piece->shared = footer_;
    piece->range.position = static_cast<uint32_t>(chunk_position_);
    chunk_position_ += kChunkPieceBytes;
  } else {
    piece->key = PackKey(extent->range.pack);
    piece->range = extent->range;
  }
  if (!in_chunks || chunk_position_ >= chunk->record_bytes) {
    planned_ = piece->end;
    footer_ = nullptr;
    chunk_position_ = 0;
  }
  pieces_.push_back(piece);
  env::Spawn(context_.executor, Piece::Run(piece, context_.running.Take()));
  return OkStatus();
}

env::Task<StatusOr<std::string_view>> BackupReader::Next() {
  DownloadBudget& budget = *context_.budget;
  for (;;) {
    returned_ = nullptr;
    while (planned_ < backup_.log->end_offset && budget.used_bytes < budget.limit_bytes &&
           budget.released == nullptr)
      DOHLE_CO_RETURN_IF_ERROR(StartDownload());
    if (pieces_.empty()) {
      if (planned_ >= backup_.log->end_offset) co_return std::string_view();
      if (budget.released == nullptr) budget.released = std::make_shared<env::StopSignal>();
      const std::shared_ptr<env::StopSignal> released = budget.released;
      co_await released->SleepFor(absl::InfiniteDuration());
      if (budget.released == released) budget.released = nullptr;
      continue;
    }
    returned_ = std::move(pieces_.front());
    pieces_.pop_front();
    co_await returned_->done.SleepFor(absl::InfiniteDuration());
    if (!returned_->status.ok()) co_return returned_->status;
    if (returned_->batches && !returned_->batches->empty()) co_return *returned_->batches;
  }
}

}  // namespace dohle::archive
