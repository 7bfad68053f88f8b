#include "broker/archive/history/loss_points.h"

#include <algorithm>
#include <optional>

#include "lib/base/check.h"

namespace dohle::archive {
namespace {

constexpr size_t kMaxCachedCatalogs = 32;
// The search examines this many consecutive points before its steps grow.
constexpr int64_t kConsecutiveCandidates = 8;

class LossPointSearch {
 public:
  explicit LossPointSearch(const History& history) : history_(history) {}

  env::Task<StatusOr<kafka::Loss::RestorePoint>> Find(kafka::Loss loss) {
    loss_ = std::move(loss);
    const std::vector<PointSummary>& points = history_.points();
    int64_t last = std::ssize(points) - 1;
    while (last >= 0 && points[static_cast<size_t>(last)].time_ms > loss_.time_ms) --last;
    DOHLE_CO_ASSIGN_OR_RETURN(const Candidate newest, co_await FindLast(last, Offset(0), /*covering=*/false));
    if (newest.index < 0) co_return kafka::Loss::RestorePoint();
    DOHLE_CO_ASSIGN_OR_RETURN(const Candidate covering,
                              co_await FindLast(newest.index, newest.end, /*covering=*/true));
    const Candidate& best = covering.index < 0 ? newest : covering;
    DOHLE_CHECK(best.index <= last && best.end >= newest.end);
    const PointSummary& point = points[static_cast<size_t>(best.index)];
    co_return kafka::Loss::RestorePoint{point.sequence, point.time_ms, best.end.value()};
  }

 private:
  struct Candidate {
    int64_t index = -1;  // The position in History::points().
    Offset end = kNoOffset;
  };

  // Returns EndOfLostRecords() for a point. With `covering`, a point that is stale for the partition has no records.
  env::Task<StatusOr<Offset>> EndAt(int64_t index, bool covering) {
    DOHLE_CHECK(index >= 0 && index < std::ssize(history_.points()));
    if (!catalogs_.contains(index)) {
      StatusOr<Catalog> loaded =
          co_await history_.Load(history_.points()[static_cast<size_t>(index)].sequence);
      if (!loaded.ok() && !absl::IsDataLoss(loaded.status())) co_return loaded.status();
      if (catalogs_.size() >= kMaxCachedCatalogs) catalogs_.clear();
      catalogs_[index] = std::move(loaded).value_or(Catalog());
    }
    const Catalog& catalog = catalogs_.at(index);
    const PartitionId partition{loss_.topic_id, PartitionIndex(loss_.partition)};
    const std::shared_ptr<const BackupLog> backup = catalog.FindBackup(partition);
    DOHLE_CHECK(backup == nullptr || catalog.point != nullptr);
    if (backup == nullptr ||
        (covering && std::ranges::count(catalog.point->stale, partition, &StalePartition::partition) > 0))
      co_return kNoOffset;
    co_return EndOfLostRecords(*backup, loss_);
  }

  // Returns the last point up to the index `last` that has the records up to at least `min_end`.
  env::Task<StatusOr<Candidate>> FindLast(int64_t last, Offset min_end, bool covering) {
    Candidate found;
    int64_t lacking = last + 1;
    for (int64_t step = 1; found.index < 0 && lacking > 0;) {
      const int64_t index = std::max<int64_t>(lacking - step, 0);
      DOHLE_CO_ASSIGN_OR_RETURN(const Offset end, co_await EndAt(index, covering));
      if (end >= min_end) found = {index, end};
      if (end < min_end) lacking = index;
      if (last - index >= kConsecutiveCandidates) step *= 2;
    }
    while (found.index >= 0 && lacking - found.index > 1) {
      const int64_t index = found.index + (lacking - found.index) / 2;
      DOHLE_CO_ASSIGN_OR_RETURN(const Offset end, co_await EndAt(index, covering));
      if (end >= min_end) found = {index, end};
      if (end < min_end) lacking = index;
    }
    co_return found;
  }

  const History& history_;
  kafka::Loss loss_;
  std::map<int64_t, Catalog> catalogs_;  // The losses of one failure need the same points.
};

}  // namespace

Offset EndOfLostRecords(const BackupLog& backup, const kafka::Loss& loss) {
  Offset end = backup.end_offset;
  if (loss.end_offset >= 0) end = std::min(end, Offset(loss.end_offset));
  for (const storage::EpochStart& epoch : backup.epochs) {
    if (loss.leader_epoch >= 0 && epoch.epoch.value() > loss.leader_epoch)
      end = std::min(end, epoch.start_offset);
  }
  return end > std::max(backup.start_offset, Offset(loss.first_offset)) ? end : kNoOffset;
}

env::Task<StatusOr<std::map<std::string, kafka::Loss::RestorePoint>>> FindRestorePoints(
    const History& history, std::vector<kafka::Loss> losses) {
  std::ranges::stable_sort(losses, {}, &kafka::Loss::time_ms);
  LossPointSearch search(history);
  std::map<std::string, kafka::Loss::RestorePoint> points;
  for (const kafka::Loss& loss : losses) {
    DOHLE_CO_ASSIGN_OR_RETURN(const kafka::Loss::RestorePoint point, co_await search.Find(loss));
    points[loss.id] = point;
  }
  co_return points;
}

}  // namespace dohle::archive
