#include "broker/archive/history/verify.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/archive/chunk/chunk_footer.h"
#include "broker/archive/journal/journal_reader.h"
#include "lib/base/crc32c.h"
#include "lib/env/for_each_bounded.h"

namespace dohle::archive {
namespace {

constexpr size_t kParallelQuickChecks = 64;
constexpr size_t kParallelFullChecks = 8;
constexpr uint64_t kBytesPerCheck = 2 << 20;
constexpr int kCheckAttempts = 3;
constexpr size_t kMaxNamedObjects = 3;

struct CheckedRange {
  uint64_t begin = 0;
  uint64_t end = 0;
  uint32_t crc = 0;
};

struct NeededObject {
  std::string key;
  std::vector<CheckedRange> ranges;  // They are sorted. A chunk has one, whose checksums are in the footer.
  PartitionId partition;
  const Chunk* chunk = nullptr;  // It points into the catalog, and is null for a pack.
};

std::vector<NeededObject> NeededObjects(const Catalog& catalog, std::optional<TopicId> topic) {
  std::vector<NeededObject> objects;
  std::map<PackId, std::vector<CheckedRange>> packs;
  const auto add = [&](const PackRange& range) {
    if (range.bytes > 0)
      packs[range.pack].push_back({range.position, uint64_t{range.position} + range.bytes, range.crc});
  };
  add(catalog.point->metadata);
  for (const auto& [id, partitions] : catalog.backups) {
    if (topic && id != *topic) continue;
    for (const auto& [index, log] : partitions) {
      for (const Extent& extent : log->extents) add(extent.range);
      const auto archived = FindOrEmpty(&catalog, {id, index});
      for (const Chunk& chunk : archived->chunks) {
        if (std::max(chunk.base_offset, log->start_offset) >= std::min(chunk.end_offset, log->chunks_end))
          continue;
        const CheckedRange whole{0, uint64_t{chunk.record_bytes} + chunk.footer_bytes};
        objects.push_back({ChunkKey({id, index}, chunk), {whole}, {id, index}, &chunk});
      }
    }
  }
  for (auto& [pack, ranges] : packs) {
    std::ranges::sort(ranges, {}, &CheckedRange::begin);
    objects.push_back({PackKey(pack), std::move(ranges)});
  }
  return objects;
}

uint64_t NeededBytes(const NeededObject& object) {
  uint64_t bytes = 0;
  for (const CheckedRange& range : object.ranges) bytes += range.end - range.begin;
  return bytes;
}

env::Task<StatusOr<std::string>> ReadExactly(object_store::ObjectStore& store, const std::string& key,
                                             uint64_t position, uint64_t size) {
  StatusOr<std::string> bytes = co_await store.Get(key, position, std::max<uint64_t>(size, 1));
  if (absl::IsNotFound(bytes.status())) co_return DataLossError("The object {} is missing.", key);
  if (bytes.ok() && bytes->size() < size) co_return DataLossError("The object {} is truncated.", key);
  co_return bytes;
}

// Neighboring ranges share their requests.
env::Task<Status> CheckRanges(object_store::ObjectStore& store, const std::string& key,
                              const std::vector<CheckedRange>& ranges) {
  std::string piece;
  uint64_t piece_begin = 0;
  for (const CheckedRange& range : ranges) {
    uint32_t crc = 0;
    for (uint64_t position = range.begin; position < range.end;) {
      if (position < piece_begin || position >= piece_begin + piece.size()) {
        const uint64_t size = std::min(kBytesPerCheck, std::max(range.end, ranges.back().end) - position);
        DOHLE_CO_ASSIGN_OR_RETURN(piece, co_await ReadExactly(store, key, position, size));
        piece_begin = position;
      }
      const std::string_view part =
          std::string_view(piece).substr(position - piece_begin, range.end - position);
      crc = Crc32cExtend(crc, part);
      position += part.size();
    }
    if (crc != range.crc) co_return DataLossError("The object {} does not match its checksum.", key);
  }
  co_return OkStatus();
}

env::Task<Status> CheckObject(object_store::ObjectStore& store, const NeededObject& object, bool full) {
  const uint64_t end = object.ranges.back().end;
  if (!full) co_return (co_await ReadExactly(store, object.key, std::max<uint64_t>(end, 1) - 1, 1)).status();
  if (object.chunk == nullptr) co_return co_await CheckRanges(store, object.key, object.ranges);
  const Chunk& chunk = *object.chunk;
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string bytes,
                            co_await ReadExactly(store, object.key, chunk.record_bytes, chunk.footer_bytes));
  const StatusOr<ChunkFooter> footer = DecodeFooter(bytes, object.partition, chunk);
  if (absl::IsDataLoss(footer.status()))
    co_return DataLossError("The object {} has a damaged footer.", object.key);
  if (!footer.ok()) co_return footer.status();
  std::vector<CheckedRange> ranges;
  ranges.push_back({0, chunk.record_bytes, footer->Before(footer->blocks.size()).crc});
  if (footer->snapshot_bytes > 0) ranges.push_back({end, end + footer->snapshot_bytes, footer->snapshot_crc});
  co_return co_await CheckRanges(store, object.key, ranges);
}

struct PointCheck {
  env::Task<void> Check(const NeededObject& object) {
    if (!store_error.ok()) co_return;
    // A transfer can fail or be damaged although the object is intact.
    Status status = co_await CheckObject(store, object, options.full);
    for (int attempt = 1; attempt < kCheckAttempts && !status.ok(); ++attempt)
      status = co_await CheckObject(store, object, options.full);
    if (IsUnreadable(status)) {
      unusable.insert(object.key);
      if (unusable.size() <= kMaxNamedObjects)
        damage = MakeStatus(status.code(), "{} {}", Message(damage), Message(status));
    } else {
      store_error.Update(status);
    }
    ++progress.objects;
    progress.bytes += NeededBytes(object);
    if (options.progress) options.progress(progress);
  }

  object_store::ObjectStore& store;
  const VerifyOptions& options;
  VerifyProgress progress;
  Status store_error;
  std::set<std::string> unusable;
  Status damage;  // It has the messages for the first unusable objects.
};

}  // namespace

env::Task<StatusOr<VerifyProgress>> VerifyPoint(const History& history, Catalog catalog,
                                                VerifyOptions options) {
  const std::vector<NeededObject> objects = NeededObjects(catalog, options.topic);
  PointCheck check{history.store(), options, {.total_objects = std::ssize(objects)}};
  for (const NeededObject& object : objects) check.progress.total_bytes += NeededBytes(object);
  const auto run = [&](size_t i) { return check.Check(objects[i]); };
  co_await env::ForEachBounded(objects.size(), options.full ? kParallelFullChecks : kParallelQuickChecks,
                               run);
  DOHLE_CO_RETURN_IF_ERROR(check.store_error);
  if (options.unusable != nullptr) options.unusable->merge(check.unusable);
  if (check.unusable.empty() || options.unusable != nullptr) co_return check.progress;
  const Status error =
      MakeStatus(check.damage.code(), "The restore point {} cannot use {} of its {} objects.{}",
                 catalog.sequence, check.unusable.size(), objects.size(), Message(check.damage));
  co_return co_await history.ExplainDamage(error, catalog.sequence, std::move(check.unusable));
}

}  // namespace dohle::archive
