// Lists, selects and loads the restore points of an archive. It only reads the store, so the owner of the
// archive may be running. The methods may run on any executor, and may overlap.
//
// Besides the errors of the store, the methods return kDataLoss for a missing or damaged object, and
// kUnauthenticated for a wrong key. The messages name the nearest usable point, if one is known.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/archive/journal/journal_format.h"
#include "lib/env/blocking_pool.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// Consecutive points that are all complete or all partial, with no gap of two minutes and no cluster restore
// between them.
struct Period {
  PointSummary first;
  PointSummary last;
  int64_t points = 0;
};

// Determines how the selection of a point treats the objects that the journal lists as unusable.
enum class KnownDamage {
  kRecheck,  // A limited amount of them is read again, since they may have been restored.
  kAssume,   // They count as unusable, and are not read.
  kIgnore,   // They count as intact, and are not read. The caller must check them.
};

// Without `point` and `time_ms`, a query selects the latest point, or the last one that had `topic`. It skips
// the points that a cluster restore to an earlier time has undone, unless only they have the topic.
struct PointQuery {
  std::optional<int64_t> point;  // The sequence of exactly one point. It takes precedence over the time.
  std::optional<int64_t> time_ms;
  std::string topic;           // If it is empty, all topics are selected.
  bool group_offsets = false;  // If it is true, the topics of the groups are selected together with `topic`.
  bool allow_partial = false;
  KnownDamage known_damage = KnownDamage::kRecheck;
  int64_t now_ms = 0;  // The caller's wall time.
};

struct SelectedPoint {
  RestorePoint point;
  TopicId topic_id;  // The id that PointQuery::topic had at the point.
  // The stale partitions of the selected topics. The list is empty without `allow_partial`.
  std::vector<StalePartition> stale;
};

class History {
 public:
  // Reads the newest state of the journal. The object does not see later points. `store` and `pool` must
  // outlive it. Objects are decoded in `pool` unless that is null. Returns kNotFound if there is no archive.
  static env::Task<StatusOr<History>> Open(object_store::ObjectStore& store, env::BlockingPool* pool);

  object_store::ObjectStore& store() const { return *store_; }
  // The state names the archive, its owner and the earlier cluster restores.
  const JournalState& state() const { return state_; }
  // It is an error if the end of the journal is unreadable. The points before the damage remain usable.
  const Status& damage() const { return damage_; }
  // Returns kDataLoss if a chunk or a pack proves that the newest commits are lost, which damage() misses as long as
  // earlier ones remain. It lists all chunks and packs.
  env::Task<Status> CheckNewestCommits() const;
  // These lists are in the order of the sequences, and need no request to the store.
  const std::vector<PointSummary>& points() const { return points_; }
  std::vector<Period> Periods() const;
  // Returns the topics of all points, including deleted topics, in the order of their last points.
  std::vector<TopicLife> Topics() const;

  // Makes Select() and Load() call `report`, on their executor, with each point that they cannot replay although the
  // window does not know that.
  void ReportDamageTo(std::function<void(int64_t point)> report) { report_damage_ = std::move(report); }

  // Takes the last point at or before the time. If that is stale for a selected topic or cannot be replayed, it takes
  // one from the preceding minute that is usable. Returns kOutOfRange if no point matches the time or the sequence, kNotFound
  // if the point lacks the topic, and kFailedPrecondition if the point needs `allow_partial`.
  // It never falls back behind a point that lacks only unusable objects (see KnownDamage).
  env::Task<StatusOr<SelectedPoint>> Select(PointQuery query) const;
  // Returns the catalog at a point, whose `point` is never null, or kOutOfRange if there is no such point.
  env::Task<StatusOr<Catalog>> Load(int64_t point) const;
  // `error` has occurred while the chunks and packs in `keys` were read for `point`. Returns it with a further
  // sentence, which names a nearby point that needs none of these objects and whose newest packs pass a full check.
  env::Task<Status> ExplainDamage(Status error, int64_t point, std::set<std::string> keys) const;
  // Returns a sequence from which on no known point needs any of `keys`, all of which `point` needs. It loads a
  // logarithmic number of points.
  env::Task<int64_t> EndOfNeed(int64_t point, std::set<std::string> keys) const;

 private:
  History() = default;

  // Returns the point that `query` asks for, whether or not it is stale.
  StatusOr<PointSummary> Locate(const PointQuery& query) const;
  // Succeeds if a point that the window calls unreplayable can be loaded nevertheless, because its objects have been
  // restored. A checkpoint may be deleted during the restore, so it counts only with `allow_partial`.
  env::Task<Status> TryReplay(int64_t point, bool allow_partial) const;
  void ReportDamage(const Status& error, int64_t point) const;
  // Adds the complete point that is nearest to `time_ms`, and that has `topic` unless that is empty.
  Status WithNearest(const Status& error, int64_t time_ms, const std::string& topic) const;
  // Returns the complete points that may replace `point`, the nearest one first.
  std::vector<PointSummary> Candidates(int64_t point, int64_t intact) const;
  // Implements ExplainDamage(). The points up to the sequence `intact` predate the damaged objects.
  env::Task<Status> WithUsable(Status error, int64_t point, int64_t intact, std::set<std::string> keys) const;

  object_store::ObjectStore* store_ = nullptr;
  env::BlockingPool* pool_ = nullptr;
  JournalState state_;
  Status damage_;
  std::vector<PointSummary> points_;
  std::function<void(int64_t)> report_damage_;
};

// Returns the chunks and packs that the point of `catalog` needs for its metadata and for `topic`, or for all topics.
std::vector<StoredObject> NeededObjects(const Catalog& catalog, std::optional<TopicId> topic);

// Returns the verified bytes of `range`, or kDataLoss if its pack is missing or damaged.
env::Task<StatusOr<std::string>> ReadPackRange(object_store::ObjectStore& store, PackRange range);

}  // namespace dohle::archive
