// Performs restores with the broker's own code, reads their results, and passes them to the checker.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/backup/points.h"
#include "tests/sim/backup/reader.h"
#include "tests/sim/scenario.h"

namespace dohle::sim::backups {

inline constexpr char kArchiveUrl[] = "s3://simulated/archive";

struct ExaminedPoint {
  archive::Catalog catalog;
  std::set<std::string> objects;
  uint64_t weight = 0;
};

// The bytes [first_byte, end_byte) of a pack, which the simulation has removed or changed for a while.
struct DamagedPack {
  archive::PackId id;
  uint64_t first_byte = 0;
  uint64_t end_byte = UINT64_MAX;
  std::optional<MonotonicTime> repaired_at;
};

// The state that the restores of one run share.
struct Audit {
  // Returns the history of the cluster that has committed `point`.
  const Timeline& TimelineOf(int64_t point) const { return std::prev(timelines.upper_bound(point))->second; }
  // Sets `restored.previous_time_ms`, and adds the findings of the checker to `violations`.
  void Check(int64_t point, Restored& restored);

  std::map<int64_t, Timeline> timelines;  // The key is the first commit of each owner of the archive.
  std::map<TopicId, backup::TopicRestore> copies;  // The topics that were restored, and thus backed up again.
  std::map<int64_t, int64_t> point_times;          // All points that have been seen, by sequence.
  std::map<int64_t, ExaminedPoint> examined;
  std::set<int64_t> used_points;
  std::optional<DamagedPack> last_damage;  // Nothing else allows a restore to leave out offsets.
  RestoreCounts counts;
  Violations violations;
};

// A cluster and the host of its clients.
struct Site {
  Site(env::SimWorld& in_world, const ClusterOptions& options);
  ~Site() { PowerOff(); }

  // Cuts the power of all nodes, including the clients' one.
  void PowerOff();
  void RunFor(int64_t min_ms, int64_t max_ms);
  // Repeats `attempt` until it succeeds or kStepLimit has passed. The error names `what`.
  Status Await(std::string_view what, const std::function<env::Task<Status>()>& attempt);

  env::SimWorld& world;
  Cluster cluster;
  env::SimNode& client_node;
  Client client;
};

// Returns `options` for a cluster of `nodes` nodes whose name and id derive from `number`.
ClusterOptions Resized(ClusterOptions options, int nodes, int number, Xoshiro& random);

enum class PointChoice { kAny, kComplete, kLastComplete };

// Draws a point of `bucket`, adds the settings that select it to `options`, and returns its sequence. It prefers
// points near a commit or a fault. Returns an error if a point has expired too early.
env::Task<StatusOr<int64_t>> ChoosePoint(object_store::SimBucket* bucket, PointChoice choice, Xoshiro* random,
                                         Audit* audit, ClusterOptions* options);

// Starts the new cluster of `site`, which must restore `point`, and checks the result. With `disturb`, its
// nodes crash and the store fails during the restore.
StatusOr<Restored> RestoreCluster(Site& site, int64_t point, bool disturb, Audit& audit);

// The content of the bucket at one moment, which is all that a disaster at that moment would have left.
struct BucketCopy {
  MonotonicTime time;
  std::map<std::string, std::string> objects;
};

// Restores a random point of `source` to a random number of nodes in a world of their own, and checks the
// result.
Status Clone(const BucketCopy& source, ClusterOptions options, uint64_t seed, Audit& audit);

// Returns a request to restore a random topic to a random time.
backup::Request DrawTopicRestore(Site& site);

// Restores the topic of `request` under a new name, checks it, and deletes it. It is counted in `*running` until it
// returns. `disturbed` only affects the counts.
env::Task<void> RestoreTopic(Site* site, backup::Request request, Audit* audit, bool disturbed, int* running);

}  // namespace dohle::sim::backups
