#include "tests/sim/backup/points.h"

#include <algorithm>

#include "broker/archive/catalog/backup_change.h"

namespace dohle::sim::backups {
namespace {

bool IsNearCommit(const Timeline& timeline, int64_t time_ms) {
  return std::ranges::any_of(timeline.writes.transactions, [time_ms](const Transaction& transaction) {
    const RequestTimes& times = transaction.commit_times;
    return !transaction.transactional_id.empty() && times.sent_ms <= time_ms &&
           time_ms - 1000 < times.sent_ms && time_ms - 60 < times.acknowledged_ms;
  });
}

bool IsStale(const archive::Catalog& catalog, const archive::PartitionId& id) {
  return std::ranges::count(catalog.point->stale, id, &archive::StalePartition::partition) > 0;
}

bool LacksRecords(const archive::Catalog& catalog, const Timeline& timeline, int64_t acknowledged_before_ms) {
  for (const Transaction& transaction : timeline.writes.transactions) {
    for (const WrittenRecord& record : transaction.records) {
      if (record.times.acknowledged_ms >= acknowledged_before_ms) continue;
      const archive::PartitionId id{timeline.topics.at(record.partition.topic).id,
                                    record.partition.partition};
      const auto log = catalog.FindBackup(id);
      if (log != nullptr && log->end_offset.value() <= record.offset && !IsStale(catalog, id)) return true;
    }
  }
  return false;
}

}  // namespace

std::set<std::string> NamedObjects(const archive::Catalog& catalog) {
  std::set<std::string> keys;
  if (catalog.point) keys.insert(archive::PackKey(catalog.point->metadata.pack));
  for (const auto& [id, logs] : catalog.topics) {
    for (const auto& [index, log] : logs) {
      for (const archive::Chunk& chunk : log->chunks) keys.insert(archive::ChunkKey({id, index}, chunk));
    }
  }
  for (const auto& [id, logs] : catalog.backups) {
    for (const auto& [index, log] : logs) {
      for (const archive::Extent& extent : log->extents) {
        if (extent.range.bytes > 0) keys.insert(archive::PackKey(extent.range.pack));
      }
    }
  }
  return keys;
}

uint64_t WeightOf(const archive::Catalog& catalog, const archive::Catalog& previous,
                  const Timeline& timeline) {
  const archive::RestorePoint& point = *catalog.point;
  uint64_t weight = IsNearCommit(timeline, point.time_ms) ? 300 : 10;
  if (!point.committing.empty()) weight += 2000;
  if (previous.point) {
    if (LacksRecords(catalog, timeline, previous.point->time_ms)) return kSuspiciousWeight;
    const bool after_fault =
        point.stale.size() < previous.point->stale.size() || point.time_ms > previous.point->time_ms + 2000;
    if (after_fault) weight += 50;
  }
  for (const auto& [id, logs] : catalog.backups) {
    for (const auto& [index, log] : logs) {
      if (!archive::ChunksCover(catalog, {id, index}, *log)) return kSuspiciousWeight;
      // A restore must leave out the chunks with later records.
      if (archive::FindOrEmpty(&catalog, {id, index})->end_offset() > log->end_offset) weight += 1000;
      // A new snapshot of a compacted log can depend on records that a stale backup lacks.
      const auto before = previous.FindBackup({id, index});
      if (before != nullptr && before->extents != log->extents && !log->extents.empty() &&
          !log->extents[0].dense && IsStale(catalog, {id, index}))
        weight += 1000;
    }
  }
  return point.stale.empty() ? 3 * weight : weight;
}

}  // namespace dohle::sim::backups
