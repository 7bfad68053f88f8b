#include "broker/archive/catalog/stored_objects.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/archive/catalog/backup_change.h"
#include "lib/base/check.h"

namespace dohle::archive {
namespace {

bool ChunkIsInUse(const Catalog& catalog, const PartitionId& partition, const Chunk& chunk) {
  const auto log = catalog.Find(partition);
  const Chunk* found = log == nullptr ? nullptr : log->Find(std::max(chunk.base_offset, log->start_offset));
  return found != nullptr && found->sequence == chunk.sequence && found->nonce == chunk.nonce;
}

void SetUnusable(Catalog& catalog, UnusableObjects objects) {
  catalog.unusable = objects.empty() ? nullptr : std::make_shared<const UnusableObjects>(std::move(objects));
}

}  // namespace

void ForEachChunkInUse(const Catalog& catalog, const std::set<TopicId>& stray_topics,
                       absl::FunctionRef<void(const PartitionId&, const Chunk&)> visit) {
  for (const auto& [id, partitions] : catalog.topics) {
    if (stray_topics.contains(id)) continue;
    for (const auto& [index, log] : partitions) {
      for (const Chunk& chunk : log->chunks) visit(PartitionId{id, index}, chunk);
    }
  }
}

void ForEachRangeInUse(const Catalog& catalog, absl::FunctionRef<void(const PackRange&)> visit) {
  if (catalog.point != nullptr && catalog.point->metadata.bytes > 0) visit(catalog.point->metadata);
  for (const auto& [id, partitions] : catalog.backups) {
    for (const auto& [index, log] : partitions) {
      for (const Extent& extent : log->extents) {
        if (extent.range.bytes > 0) visit(extent.range);
      }
    }
  }
}

std::vector<StoredObject> ObjectsInUse(const Catalog& catalog, const std::set<TopicId>& stray_topics,
                                       absl::FunctionRef<bool(const PackId&)> select, size_t limit) {
  DOHLE_CHECK(limit > 0);
  std::map<PackId, StoredObject> first;
  const auto add = [&](const PackId& id) -> StoredObject* {
    if ((first.size() == limit && first.rbegin()->first < id) || !select(id)) return nullptr;
    StoredObject* object = &first[id];
    if (first.size() > limit) first.erase(std::prev(first.end()));
    return object;
  };
  ForEachRangeInUse(catalog, [&](const PackRange& range) {
    if (StoredObject* object = add(range.pack)) object->ranges.push_back(range);
  });
  ForEachChunkInUse(catalog, stray_topics, [&](const PartitionId& partition, const Chunk& chunk) {
    if (StoredObject* object = add({chunk.sequence, chunk.nonce})) *object = StoredObject{partition, chunk};
  });
  std::vector<StoredObject> objects;
  for (auto& [id, object] : first) {
    DOHLE_CHECK(IsWellFormed(object) && object.id() == id);
    std::ranges::sort(object.ranges, {}, &PackRange::position);
    objects.push_back(std::move(object));
  }
  return objects;
}

bool IsWellFormed(const StoredObject& object) { return object.chunk.has_value() == object.ranges.empty(); }

void ApplyFindings(Catalog& catalog, const Findings& findings) {
  if (findings.empty()) return;
  UnusableObjects objects = catalog.unusable == nullptr ? UnusableObjects() : *catalog.unusable;
  for (const PackId& id : findings.intact) objects.erase(id);
  for (const UnusableObject& found : findings.unusable) {
    DOHLE_CHECK(IsWellFormed(found.object));
    UnusableObject& known = objects.try_emplace(found.object.id(), found).first->second;
    if (found.end > known.end) known = found;
  }
  SetUnusable(catalog, std::move(objects));
}

void RetireUnusableObjects(Catalog& catalog, const std::set<TopicId>& stray_topics, int64_t window_start,
                           bool is_reset) {
  if (catalog.unusable == nullptr) return;
  std::optional<std::set<PackId>> packs;
  const auto in_use = [&](const StoredObject& object) {
    if (object.chunk)
      return !stray_topics.contains(object.partition.topic_id) &&
             ChunkIsInUse(catalog, object.partition, *object.chunk);
    if (!packs) packs = PacksOf(catalog);
    return packs->contains(object.id());
  };
  std::optional<UnusableObjects> changed;
  for (const auto& [id, entry] : *catalog.unusable) {
    DOHLE_CHECK(id == entry.object.id());
    int64_t end = entry.end;
    if (entry.in_use() || is_reset) end = in_use(entry.object) ? INT64_MAX : std::min(end, catalog.sequence);
    const bool expired = end != INT64_MAX && end <= window_start;
    if (end == entry.end && !expired) continue;
    if (!changed) changed = *catalog.unusable;
    changed->at(id).end = end;
    if (expired) changed->erase(id);
  }
  if (changed) SetUnusable(catalog, *std::move(changed));
}

}  // namespace dohle::archive
