// Lists, selects and loads the restore points of an archive. It only reads the store, so the owner of the
// archive may be running. The methods may run on any executor, and may overlap.
//
// Besides the errors of the store, the methods return kDataLoss for a missing or damaged object, and
// kUnauthenticated for a wrong encryption key. The error messages name the nearest usable restore point, if
// one is known.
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

// A series of consecutive restore points that are either all complete or all partial. A gap of more than two
// minutes between two restore points, or a cluster restore, begins a new period.
struct Period {
  PointSummary first;
  PointSummary last;
  int64_t points = 0;
};

// Determines how History::Select() treats the objects that the journal lists as missing or damaged.
enum class KnownDamage {
  kRecheck,  // Read them again, up to a limit, because an administrator may have recovered them.
  kAssume,   // Treat them as unusable without reading them.
  kIgnore,   // Treat them as intact without reading them. The caller must check them.
};

// Describes which restore point History::Select() should choose. If neither `point` nor `time_ms` is set, it
// chooses the latest restore point, or the last one that contains `topic`. If the cluster was once restored
// to an earlier time, the restore points from the abandoned period are skipped, unless only they contain the
// topic.
struct PointQuery {
  // Selects the restore point with exactly this sequence. It takes precedence over `time_ms`.
  std::optional<int64_t> point;
  std::optional<int64_t> time_ms;
  std::string topic;  // If it is empty, all topics are selected.
  // If true, the restore point must also cover __consumer_offsets and __share_group_state, and not only
  // `topic`.
  bool group_offsets = false;
  bool allow_partial = false;
  KnownDamage known_damage = KnownDamage::kRecheck;
  int64_t now_ms = 0;  // The caller's wall time.
};

struct SelectedPoint {
  RestorePoint point;
  TopicId topic_id;  // The id that PointQuery::topic had at the point.
  // The partitions of the selected topics that the restore point does not fully cover. The list can only have
  // entries if the query has set `allow_partial`.
  std::vector<StalePartition> stale;
};

class History {
 public:
  // Reads the newest state of the journal. The returned object does not see restore points that are committed
  // later. `store` and `pool` must outlive it. The journal is decoded in `pool`, unless that is null. Returns
  // kNotFound if the store has no archive.
  static env::Task<StatusOr<History>> Open(object_store::ObjectStore& store, env::BlockingPool* pool);

  object_store::ObjectStore& store() const { return *store_; }
  // The state names the archive, its owner and the earlier cluster restores.
  const JournalState& state() const { return state_; }
  // Returns an error if the end of the journal is unreadable. The restore points before the damage remain
  // usable.
  const Status& damage() const { return damage_; }
  // Checks whether the newest commits of the journal have been deleted. damage() does not notice that as long
  // as earlier commits remain, because the journal then simply appears to end sooner. The method lists all
  // chunks and packs, and returns kDataLoss if one of them is newer than the last commit.
  env::Task<Status> CheckNewestCommits() const;
  // These lists are in the order of the sequences, and need no request to the store.
  const std::vector<PointSummary>& points() const { return points_; }
  std::vector<Period> Periods() const;
  // Returns the topics of all restore points, including deleted topics. They are ordered by the last restore
  // point that contains them.
  std::vector<TopicLife> Topics() const;

  // Sets a callback for newly found damage. If Select() or Load() cannot read the journal up to a restore
  // point, and the journal has not recorded that damage yet, they call `report` with the sequence of that
  // restore point. The call runs on their executor.
  void ReportDamageTo(std::function<void(int64_t point)> report) { report_damage_ = std::move(report); }

  // Chooses the restore point for `query`. For a time, that is the last restore point at or before the time.
  // If that restore point does not fully cover a selected topic, or cannot be loaded, the method falls back
  // to a usable one from the preceding minute. It does not fall back if the only defect is unusable objects,
  // because those can be recovered (see KnownDamage).
  //
  // Returns kOutOfRange if no restore point matches the time or the sequence, and kNotFound if the restore
  // point lacks the topic. Returns kFailedPrecondition if the restore point is partial and the query does not
  // allow that.
  env::Task<StatusOr<SelectedPoint>> Select(PointQuery query) const;
  // Returns the catalog as it was at the restore point with the sequence `point`. Its field Catalog::point is
  // never null. Returns kOutOfRange if there is no such restore point.
  env::Task<StatusOr<Catalog>> Load(int64_t point) const;
  // Adds advice to `error`, which has occurred while the chunks and packs in `keys` were read for the restore
  // point `point`. The added sentence names a nearby restore point that needs none of these objects, and
  // whose newest packs pass a full check.
  env::Task<Status> ExplainDamage(Status error, int64_t point, std::set<std::string> keys) const;
  // `keys` names objects that the restore point `point` needs. Returns a sequence from which on no known
  // restore point needs any of them. The method makes a binary search, and loads one restore point in each
  // step.
  env::Task<int64_t> EndOfNeed(int64_t point, std::set<std::string> keys) const;

 private:
  History() = default;

  // Returns the restore point that `query` asks for, even if it does not cover all selected partitions.
  StatusOr<PointSummary> Locate(const PointQuery& query) const;
  // Tries to load a restore point for which the journal has recorded an unreadable commit or base. That
  // succeeds if those objects have been recovered since. The replay may begin at an ordinary checkpoint only
  // with `allow_partial`, because the checkpoint could be deleted during the restore.
  env::Task<Status> TryReplay(int64_t point, bool allow_partial) const;
  void ReportDamage(const Status& error, int64_t point) const;
  // Returns `error` with a further sentence, which names the complete restore point that is nearest to
  // `time_ms`. Unless `topic` is empty, only the restore points that contain that topic are considered.
  Status WithNearest(const Status& error, int64_t time_ms, const std::string& topic) const;
  // Returns complete restore points that could be used instead of the damaged `point`, the nearest one first.
  std::vector<PointSummary> Candidates(int64_t point, int64_t intact) const;
  // Implements ExplainDamage(). The restore points up to the sequence `intact` are older than the damaged
  // objects.
  env::Task<Status> WithUsable(Status error, int64_t point, int64_t intact, std::set<std::string> keys) const;

  object_store::ObjectStore* store_ = nullptr;
  env::BlockingPool* pool_ = nullptr;
  JournalState state_;
  Status damage_;
  std::vector<PointSummary> points_;
  std::function<void(int64_t)> report_damage_;
};

// Returns the chunks and packs that the last restore point of `catalog` needs for the cluster's metadata and
// for the records of `topic`. Without `topic`, it returns those for all topics.
std::vector<StoredObject> NeededObjects(const Catalog& catalog, std::optional<TopicId> topic);

// Returns the verified bytes of `range`, or kDataLoss if its pack is missing or damaged.
env::Task<StatusOr<std::string>> ReadPackRange(object_store::ObjectStore& store, PackRange range);

}  // namespace dohle::archive
