#include "broker/archive/chunk/object_check.h"

#include <algorithm>
#include <utility>

#include "broker/archive/chunk/chunk_footer.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"

namespace dohle::archive {
namespace {

constexpr uint64_t kBytesPerCheck = 4 << 20;
constexpr int kConfirmingAttempts = 3;

struct CheckedRange {
  uint64_t begin = 0;
  uint64_t end = 0;
  uint32_t crc = 0;
};

// One attempt to check an object.
struct ObjectCheck {
  env::Task<StatusOr<std::string>> ReadExactly(uint64_t position, uint64_t size) {
    StatusOr<std::string> bytes = co_await store.Get(key, position, std::max<uint64_t>(size, 1));
    if (absl::IsNotFound(bytes.status())) co_return DataLossError("The object {} is missing.", key);
    if (!bytes.ok()) co_return bytes;
    verdict.downloaded_bytes += bytes->size();
    if (bytes->size() >= size) co_return bytes;
    verdict.evidence = position + bytes->size();
    co_return DataLossError("The object {} is truncated.", key);
  }

  // Compares each of the sorted `ranges` with its checksum. Ranges that are close together share a download.
  env::Task<Status> CheckRanges(const std::vector<CheckedRange>& ranges) {
    DOHLE_CHECK(!ranges.empty());
    std::string piece;
    uint64_t piece_begin = 0;
    for (const CheckedRange& range : ranges) {
      uint32_t crc = 0;
      for (uint64_t position = range.begin; position < range.end;) {
        if (position < piece_begin || position >= piece_begin + piece.size()) {
          const uint64_t size = std::min(kBytesPerCheck, std::max(range.end, ranges.back().end) - position);
          DOHLE_CO_ASSIGN_OR_RETURN(piece, co_await ReadExactly(position, size));
          piece_begin = position;
        }
        const std::string_view part =
            std::string_view(piece).substr(position - piece_begin, range.end - position);
        DOHLE_CHECK(!part.empty());
        crc = Crc32cExtend(crc, part);
        position += part.size();
        if (visit != nullptr && &range == &ranges.front()) co_await (*visit)(part);
      }
      if (crc == range.crc) continue;
      verdict.evidence = crc;
      co_return DataLossError("The object {} does not match its checksum.", key);
    }
    co_return OkStatus();
  }

  env::Task<Status> Run(const StoredObject& object, bool full) {
    std::vector<CheckedRange> ranges;
    for (const PackRange& range : object.ranges)
      ranges.push_back({range.position, uint64_t{range.position} + range.bytes, range.crc});
    const uint64_t end = object.chunk ? NeededBytes(object) : ranges.back().end;
    if (!full) co_return (co_await ReadExactly(std::max<uint64_t>(end, 1) - 1, 1)).status();
    if (!object.chunk) co_return co_await CheckRanges(ranges);
    const Chunk& chunk = *object.chunk;
    DOHLE_CO_ASSIGN_OR_RETURN(const std::string bytes,
                              co_await ReadExactly(chunk.record_bytes, chunk.footer_bytes));
    const StatusOr<ChunkFooter> footer = DecodeFooter(bytes, object.partition, chunk);
    if (absl::IsDataLoss(footer.status())) {
      verdict.evidence = Crc32c(bytes);
      co_return DataLossError("The object {} has a damaged footer.", key);
    }
    if (!footer.ok()) co_return footer.status();
    ranges.push_back({0, chunk.record_bytes, footer->Before(footer->blocks.size()).crc});
    if (footer->snapshot_bytes > 0)
      ranges.push_back({end, end + footer->snapshot_bytes, footer->snapshot_crc});
    co_return co_await CheckRanges(ranges);
  }

  object_store::ObjectStore& store;
  const std::string key;
  ObjectVerdict verdict;
  const ChunkVisitor* visit = nullptr;
};

}  // namespace

uint64_t NeededBytes(const StoredObject& object) {
  uint64_t bytes = object.chunk ? uint64_t{object.chunk->record_bytes} + object.chunk->footer_bytes : 0;
  for (const PackRange& range : object.ranges) bytes += range.bytes;
  return bytes;
}

env::Task<ObjectVerdict> CheckObject(object_store::ObjectStore& store, const StoredObject& object, bool full,
                                     const ChunkVisitor* visit) {
  DOHLE_CHECK(object.chunk.has_value() == object.ranges.empty());
  DOHLE_CHECK(visit == nullptr || (full && object.ranges.size() <= 1));
  ObjectCheck check{store, object.key(), {}, visit};
  check.verdict.status = co_await check.Run(object, full);
  co_return check.verdict;
}

env::Task<ObjectVerdict> ConfirmDamage(std::string_view key,
                                       absl::FunctionRef<env::Task<ObjectVerdict>()> download) {
  ObjectVerdict verdict;
  bool differ = false;
  for (int attempt = 0; attempt < kConfirmingAttempts; ++attempt) {
    ObjectVerdict next = co_await download();
    next.downloaded_bytes += verdict.downloaded_bytes;
    if (!next.unusable() || absl::IsNotFound(next.status)) co_return next;
    if (attempt > 0 && (next.status != verdict.status || next.evidence != verdict.evidence)) differ = true;
    verdict = std::move(next);
  }
  if (differ) verdict.status = UnavailableError("The downloads of {} differ from each other.", key);
  co_return verdict;
}

env::Task<ObjectVerdict> ConfirmObject(object_store::ObjectStore& store, const StoredObject& object,
                                       bool full) {
  const std::string key = object.key();
  const auto download = [&] { return CheckObject(store, object, full); };
  co_return co_await ConfirmDamage(key, download);
}

}  // namespace dohle::archive
