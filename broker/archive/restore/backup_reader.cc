#include "broker/archive/restore/backup_reader.h"

#include <algorithm>
#include <utility>

#include "broker/archive/chunk/object_check.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/storage/segment/batch_header.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/parse_number.h"
#include "lib/base/rule.h"

namespace dohle::archive {
namespace {

constexpr uint64_t kChunkPieceBytes = 4 << 20;
constexpr uint64_t kMaxDownloads = 64;
constexpr uint64_t kHeadroomDivisor = 32;
constexpr char kObjectKeyPayload[] = "dohle/object-key";
constexpr char kBeginOffsetPayload[] = "dohle/begin-offset";
constexpr char kEndOffsetPayload[] = "dohle/end-offset";
constexpr char kMissingObjectPayload[] = "dohle/missing-object";
// An object counts as missing only after this many attempts. BackupReader repeats a damaged download by
// itself, but it reports a missing object after the first attempt.
constexpr int kMissingAttempts = 2;

Status WithUnreadableOffsets(Status error, Offset begin, Offset end) {
  error.SetPayload(kBeginOffsetPayload, absl::Cord(absl::string_view(std::to_string(begin.value()))));
  error.SetPayload(kEndOffsetPayload, absl::Cord(absl::string_view(std::to_string(end.value()))));
  return error;
}

Status UnusableObjectError(std::string_view key, std::string_view problem) {
  Status error = DataLossError(
      "The object {} of the backup is {}. The restore continues when an intact copy is back, or when you "
      "allow a partial result.",
      key, problem);
  error.SetPayload(kObjectKeyPayload, absl::Cord(absl::string_view(key.data(), key.size())));
  return error;
}

// Downloads and verifies a byte range of an object, and repeats a damaged download to rule out a bad
// transfer. Every download in this file uses this struct, so an error that reports damage is always about the
// stored object.
struct VerifiedDownload {
  env::Task<Status> Run() {
    const auto attempt = [this] { return Attempt(); };
    const ObjectVerdict verdict = co_await ConfirmDamage(key, attempt);
    Status status = verdict.status;
    if (absl::IsNotFound(status)) {
      status = UnusableObjectError(key, "missing");
      status.SetPayload(kMissingObjectPayload, absl::Cord());
    } else if (absl::IsUnauthenticated(status)) {
      status.SetPayload(kObjectKeyPayload, absl::Cord(absl::string_view(key.data(), key.size())));
    } else if (absl::IsDataLoss(status)) {
      status = UnusableObjectError(key, "damaged");
    }
    co_return status;
  }

  env::Task<ObjectVerdict> Attempt() {
    StatusOr<std::string> downloaded = std::string();
    if (size > 0)
      downloaded = co_await store.GetInto(key, position, size, std::exchange(bytes, std::string()));
    if (!downloaded.ok()) co_return ObjectVerdict{downloaded.status()};
    bytes = *std::move(downloaded);
    absl::AnyInvocable<ObjectVerdict()> check = [this] {
      if (bytes.size() == size && is_intact()) return ObjectVerdict();
      return ObjectVerdict{DataLossError("The download is damaged."), Crc32c(bytes)};
    };
    if (pool == nullptr) co_return check();
    co_return co_await env::RunBlocking<ObjectVerdict>(*pool, std::move(check));
  }

  object_store::ObjectStore& store;
  const std::string& key;
  uint64_t position;
  uint64_t size;
  std::string& bytes;               // It receives the download, which reuses its memory.
  std::function<bool()> is_intact;  // Checks `bytes`. It runs on `pool` unless that is null.
  env::BlockingPool* pool = nullptr;
};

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

// Removes and returns a buffer for a download of `size` bytes. The result has no memory if no buffer fits.
std::string TakeSpareBuffer(std::vector<std::string>& spares, uint64_t size) {
  // Reuse only a buffer that is at most twice as large as needed. The whole capacity counts towards the
  // memory budget, so a much larger buffer would keep other downloads from starting.
  const auto found = std::ranges::find_if(spares, [size](const std::string& spare) {
    return size <= spare.capacity() && spare.capacity() / 2 <= size;
  });
  if (found == spares.end()) return {};
  std::string buffer = std::move(*found);
  spares.erase(found);
  return buffer;
}

// Frees the oldest spare buffers, so that the remaining ones fit into the memory that the downloads leave
// unused in `budget`.
void TrimSpareBuffers(const DownloadBudget& budget) {
  const auto spares = budget.spare_buffers.lock();
  if (spares == nullptr) return;
  size_t kept = 0;
  for (uint64_t bytes = budget.used_bytes; kept < spares->size() && bytes < budget.limit_bytes; ++kept)
    bytes += std::max<uint64_t>((*spares)[kept].capacity(), budget.limit_bytes / kMaxDownloads);
  spares->resize(kept);
}

}  // namespace

std::optional<std::string> UnusableObjectOf(const Status& error) {
  const auto key = error.GetPayload(kObjectKeyPayload);
  return key ? std::optional(std::string(*key)) : std::nullopt;
}

std::optional<UnreadableOffsets> UnreadableOffsetsOf(const Status& error) {
  const auto begin = error.GetPayload(kBeginOffsetPayload), end = error.GetPayload(kEndOffsetPayload);
  if (!begin || !end) return std::nullopt;
  return UnreadableOffsets{Offset(*ParseNumber<int64_t>(std::string(*begin))),
                           Offset(*ParseNumber<int64_t>(std::string(*end)))};
}

env::Task<StatusOr<Offset>> FindEndOfDamage(const DownloadContext& context, const PartitionBackup& backup,
                                            Offset from, Offset until) {
  DownloadContext probing = context;
  probing.budget = std::make_shared<DownloadBudget>(DownloadBudget{1});  // The readers must not read ahead.
  Offset end = from;
  Offset candidate = until;  // The offsets [end, candidate) have been unreadable in all attempts.
  for (int failures = 0; end < until;) {
    BackupReader reader(probing, backup, end, until);
    const StatusOr<std::string_view> batches = co_await reader.Next();
    const std::optional<UnreadableOffsets> unreadable = UnreadableOffsetsOf(batches.status());
    if (!unreadable || unreadable->begin > end || unreadable->end <= end) break;
    candidate = std::min(candidate, unreadable->end);
    if (batches.status().GetPayload(kMissingObjectPayload) && ++failures < kMissingAttempts) continue;
    end = std::exchange(candidate, until);
    failures = 0;
  }
  if (end == from) co_return UnavailableError("The download of offset {} was damaged.", from.value());
  DOHLE_CHECK(end <= until);
  // Report the damage only if the store is accessible at all. While the store's volume or the encryption keys
  // are not mounted, every object looks lost.
  if (context.check_access) DOHLE_CO_RETURN_IF_ERROR(co_await context.check_access());
  co_return end;
}

PartitionBackup::PartitionBackup(const Catalog& catalog, const PartitionId& partition)
    : id(partition), log(catalog.FindBackup(id)), archived(FindOrEmpty(&catalog, id)), point(catalog.point) {
  if (log == nullptr) log = std::make_shared<const BackupLog>();
}

std::span<const ProducerId> PartitionBackup::Committing() const {
  DOHLE_CHECK(point != nullptr);
  // The list of committing producers applies only if the partition's backup reaches the offset that was
  // sampled for the restore point. In a shorter backup, a producer's open transaction could be an earlier
  // one, or could lack some of its records.
  const auto stale = std::ranges::find(point->stale, id, &StalePartition::partition);
  if (stale != point->stale.end() && stale->cause != StaleCause::kTransactionsUnknown &&
      stale->cause != StaleCause::kObjectUnusable)
    return {};
  return point->committing;
}

env::Task<StatusOr<ChunkFooter>> DownloadFooter(object_store::ObjectStore& store, PartitionId partition,
                                                Chunk chunk, bool with_snapshot) {
  const std::string key = ChunkKey(partition, chunk);
  std::string bytes;
  StatusOr<ChunkFooter> footer;
  const auto decodes = [&] {
    footer = DecodeFooter(bytes, partition, chunk);
    return !absl::IsDataLoss(footer.status());
  };
  VerifiedDownload download{store, key, chunk.record_bytes, chunk.footer_bytes, bytes, decodes};
  DOHLE_CO_RETURN_IF_ERROR(co_await download.Run());
  if (!footer.ok() || !with_snapshot || footer->snapshot_bytes == 0) co_return footer;
  const auto matches = [&] { return Crc32c(bytes) == footer->snapshot_crc; };
  const uint64_t position = uint64_t{chunk.record_bytes} + chunk.footer_bytes;
  VerifiedDownload snapshot{store, key, position, footer->snapshot_bytes, bytes, matches};
  DOHLE_CO_RETURN_IF_ERROR(co_await snapshot.Run());
  footer->producer_snapshot = std::move(bytes);
  co_return footer;
}

// A chunk is downloaded in several pieces, which all need its footer. The first piece downloads the footer
// into this struct, and the others wait for it.
struct BackupReader::SharedFooter {
  PartitionId partition;
  Chunk chunk;
  StatusOr<ChunkFooter> footer = ChunkFooter();
  env::StopSignal ready;
};

// One download. It is either a whole extent of the backup, or those blocks of a chunk that begin within a
// range of kChunkPieceBytes. The exact boundaries of the blocks are looked up only when the piece runs, so
// the reader can start all downloads without waiting for the chunk's footer.
struct BackupReader::Piece {
  Piece(const DownloadContext& downloads, uint64_t size, std::string buffer)
      : context(downloads),
        charge(std::max<uint64_t>({size, buffer.capacity(), context.budget->limit_bytes / kMaxDownloads})),
        bytes(std::move(buffer)) {
    context.budget->used_bytes += charge;
  }
  ~Piece() {
    DOHLE_CHECK(context.budget->used_bytes >= charge);
    context.budget->used_bytes -= charge;
    if (context.budget->released != nullptr) context.budget->released->Stop();
  }

  static env::Task<void> Run(std::shared_ptr<Piece> self, env::RunningTasks::Hold) {
    if (self->shared != nullptr) self->status = co_await self->LocateBlocks();
    if (self->status.ok()) self->status = co_await self->Download();
    if (IsUnreadable(self->status)) self->status = co_await self->LocateDamage();
    self->done.Stop();
  }

  // After a failed download, this returns `status` with the range of unreadable offsets attached. For a
  // chunk, it downloads the blocks one by one, and attaches only the offsets of the first damaged block.
  env::Task<Status> LocateDamage() {
    if (shared == nullptr || !shared->footer.ok()) co_return WithUnreadableOffsets(status, from, end);
    for (size_t index = first_block; index < end_block; ++index) {
      const ChunkBlock before = shared->footer->Before(index), block = shared->footer->blocks[index];
      std::string content;
      const auto verify = [&] { return BlockIsIntact(content, before, block); };
      const uint64_t size = block.end_position - before.end_position;
      VerifiedDownload download{context.store, key, before.end_position, size, content, verify};
      const Status verified = co_await download.Run();
      if (!verified.ok() && !IsUnreadable(verified)) break;
      if (!verified.ok())
        co_return WithUnreadableOffsets(status, std::max(from, before.end_offset),
                                        std::min(end, block.end_offset));
    }
    co_return status;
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
    first_block = block;
    const ChunkBlock last = skip_to(range.position + kChunkPieceBytes);
    end_block = block;
    DOHLE_CHECK(first_block <= end_block && before.end_position <= last.end_position);
    range = {{}, before.end_position, last.end_position - before.end_position, last.crc};
    initial_crc = before.crc;
    co_return OkStatus();
  }

  env::Task<Status> Download() {
    if (range.bytes == 0) co_return OkStatus();
    // Allocate slightly more than needed, so that the buffer can be reused for later pieces, whose sizes
    // differ a little. The additional memory is not touched until such a piece needs it.
    if (bytes.capacity() < range.bytes) {
      std::string().swap(bytes);
      bytes.reserve(range.bytes + range.bytes / kHeadroomDivisor);
    }
    const auto verify = [this] {
      if (!DOHLE_RULE(verify_downloads) || Crc32cExtend(initial_crc, bytes) == range.crc)
        batches = BatchesBetween(bytes, from, end);
      return batches.has_value();
    };
    VerifiedDownload download{context.store, key, range.position, range.bytes, bytes, verify, &context.pool};
    co_return co_await download.Run();
  }

  const DownloadContext context;
  const uint64_t charge;
  Offset from{0};
  Offset end{0};
  std::string key;
  PackRange range;
  uint32_t initial_crc = 0;
  std::shared_ptr<SharedFooter> shared;  // It is null for an extent.
  size_t first_block = 0;
  size_t end_block = 0;

  env::StopSignal done;
  Status status;
  std::string bytes;
  std::optional<std::string_view> batches;
};

BackupReader::BackupReader(DownloadContext context, PartitionBackup backup, Offset from, Offset until)
    : context_(std::move(context)),
      backup_(std::move(backup)),
      end_(std::min(until, backup_.log->end_offset)),
      planned_(std::max(from, backup_.log->start_offset)),
      spare_buffers_(context_.budget->spare_buffers.lock()) {
  if (spare_buffers_ == nullptr) spare_buffers_ = std::make_shared<std::vector<std::string>>();
  context_.budget->spare_buffers = spare_buffers_;
}

Status BackupReader::StartDownload() {
  DOHLE_CHECK(spare_buffers_ != nullptr);
  const BackupLog& log = *backup_.log;
  const bool in_chunks = planned_ < log.chunks_end;
  DOHLE_CHECK(planned_ < end_ && (in_chunks || footer_ == nullptr));
  const Chunk* chunk = backup_.archived->Find(planned_);
  const auto extent = std::ranges::upper_bound(log.extents, planned_, {}, &Extent::end_offset);
  if (in_chunks ? chunk == nullptr : extent == log.extents.end() || extent->base_offset > planned_)
    return DataLossError("The restore point names no object for offset {}. Restore another point.",
                         planned_.value());
  const uint64_t size =
      in_chunks ? std::min(kChunkPieceBytes, chunk->record_bytes - chunk_position_) : extent->range.bytes;
  const auto piece = std::make_shared<Piece>(context_, size, TakeSpareBuffer(*spare_buffers_, size));
  piece->from = planned_;
  piece->end = std::min(in_chunks ? std::min(chunk->end_offset, log.chunks_end) : extent->end_offset, end_);
  DOHLE_CHECK(piece->from < piece->end);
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
    if (const auto spares = budget.spare_buffers.lock(); spares != nullptr && returned_ != nullptr)
      spares->insert(spares->begin(), std::move(returned_->bytes));
    returned_ = nullptr;
    while (planned_ < end_ && budget.used_bytes < budget.limit_bytes && budget.released == nullptr)
      DOHLE_CO_RETURN_IF_ERROR(StartDownload());
    if (planned_ >= end_) spare_buffers_ = nullptr;
    TrimSpareBuffers(budget);
    if (pieces_.empty()) {
      if (planned_ >= end_) co_return std::string_view();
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
