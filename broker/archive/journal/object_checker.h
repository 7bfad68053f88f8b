// Decides which chunks and packs are unusable, which means missing, short, damaged or undecryptable. Other
// components only report suspicions to this class. An object counts as unusable only after the checker has
// tried to download it itself. The next commit records the findings in Catalog::unusable. That list triggers
// the repairs, and determines which restore points are complete. The checker also notices when an unusable
// object is intact again.
//
// In the background, the checker also verifies all other objects that the catalog or a kept restore point
// needs. This work is limited to four checks and about one MiB a second, whatever the size of the archive.
//
// The object lives for one term of a controller, and belongs to the executor of its JournalWriter.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/journal/journal_writer.h"
#include "broker/archive/journal/replay_checker.h"
#include "lib/env/env.h"

namespace dohle::archive {

class ObjectChecker {
 public:
  // The references must outlive this object.
  ObjectChecker(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
                ReplayChecker& replay_checker, env::Env& env)
      : options_(options), store_(store), writer_(writer), replay_checker_(replay_checker), env_(env) {}

  // Requests a check of the chunk or pack `id`. An id that the current catalog does not need is ignored. The
  // request is also dropped if the object has just been checked, or if too many requests are waiting. The
  // caller must therefore repeat it for as long as the object appears unusable.
  void Suspect(const PackId& id);
  // Requests a check of an object that has just failed a verification. `entry` describes the object fully, so
  // this overload also works for an object that only earlier restore points need.
  void Suspect(UnusableObject entry);

  // Performs the next check if one is due, and returns when to call it again. Calls must not overlap, and the writer
  // must have taken the journal over.
  env::Task<env::MonotonicTime> Step();

  bool has_findings() const { return !findings_.empty(); }
  Findings TakeFindings() { return std::exchange(findings_, {}); }

 private:
  // A series of routine checks, which is repeated.
  struct Sweep {
    enum class Kind {
      kUnusable,  // The objects in Catalog::unusable.
      kInUse,
      kRetired,  // The objects that only earlier points need.
    };

    Kind kind;
    std::deque<UnusableObject> queue;
    env::MonotonicTime refill_at;
  };

  // These methods return the number of bytes that they have downloaded.
  env::Task<uint64_t> CheckSuspects();
  env::Task<uint64_t> Advance(Sweep& sweep);
  env::Task<uint64_t> Examine(std::vector<UnusableObject> objects);

  // Returns those of `ids` that are in use.
  env::Task<std::vector<StoredObject>> LookUp(std::set<PackId> ids);
  // These methods fill the queue of a background check with the next objects to verify. If it has visited all
  // its objects, they set the time at which it starts again.
  void QueueUnusable(Sweep& sweep);
  env::Task<void> QueueInUse(Sweep& sweep);
  env::Task<void> QueueRetired(Sweep& sweep);
  env::MonotonicTime NextCycle() const;

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  ReplayChecker& replay_checker_;  // Is notified when a background check cannot read a commit or a base.
  env::Env& env_;
  std::set<PackId> suspects_;
  std::deque<UnusableObject> urgent_;            // The suspects that have been looked up in the catalog.
  std::map<PackId, env::MonotonicTime> recent_;  // The suspects that are ignored until these times.
  env::MonotonicTime urgent_at_;
  std::vector<Sweep> sweeps_{{Sweep::Kind::kUnusable}, {Sweep::Kind::kInUse}, {Sweep::Kind::kRetired}};
  // The progress of the background check of the objects in use (Sweep::Kind::kInUse), which visits them in
  // the order of their ids. It continues after the object `cursor_`, and ends with the objects whose sequence
  // is `cycle_end_`. If `cycle_end_` is negative, no cycle is in progress.
  PackId cursor_{-1, 0};
  int64_t cycle_end_ = -1;
  bool first_cycle_ = true;
  // To find the objects that only earlier restore points need, the sweep kRetired replays old commits. This
  // is the state that the replay has reached.
  JournalState replayed_;
  // All byte ranges of each pack that `replayed_` refers to, including the ranges that it no longer needs.
  std::map<PackId, std::vector<PackRange>> replayed_packs_;
  size_t turn_ = 0;
  env::MonotonicTime routine_at_;
  Findings findings_;
};

// Returns kDataLoss, with an example and the remedy, if `catalog` uses unusable objects. The function is pure.
Status DescribeUnusableObjects(const Catalog& catalog, const metadata::MetadataImage& image);

}  // namespace dohle::archive
