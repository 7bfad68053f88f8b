// Decides which objects are unusable, which means missing, short, damaged or undecryptable. All evidence leads here,
// and counts only after the checker has downloaded the object itself. The next commit records the findings in
// Catalog::unusable, from which the repairs and the completeness of the restore points follow. The checker also
// notices when an unusable object has been restored.
//
// Besides the suspects, it checks all objects of the catalog and of the window in the background. That takes at most
// four checks and about one MiB a second, whatever the size of the archive.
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

  // Requests a check of an object in use. It accepts any id, and ignores the request if the object has just been
  // checked or too many requests are waiting. The caller therefore repeats it while its suspicion lasts.
  void Suspect(const PackId& id);
  // Does the same for an object that has just failed a verification, and that only earlier points may need.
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
  // These methods queue the next objects of a sweep, or else set the time of its next cycle.
  void QueueUnusable(Sweep& sweep);
  env::Task<void> QueueInUse(Sweep& sweep);
  env::Task<void> QueueRetired(Sweep& sweep);
  env::MonotonicTime NextCycle() const;

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  ReplayChecker& replay_checker_;  // It learns of the commits and bases that the sweeps cannot read.
  env::Env& env_;
  std::set<PackId> suspects_;
  std::deque<UnusableObject> urgent_;            // The suspects that have been looked up in the catalog.
  std::map<PackId, env::MonotonicTime> recent_;  // The suspects that are ignored until these times.
  env::MonotonicTime urgent_at_;
  std::vector<Sweep> sweeps_{{Sweep::Kind::kUnusable}, {Sweep::Kind::kInUse}, {Sweep::Kind::kRetired}};
  // The sweep kInUse continues after the object `cursor_`, and ends with the sequence `cycle_end_`. A negative
  // sequence means that the sweep has not started.
  PackId cursor_{-1, 0};
  int64_t cycle_end_ = -1;
  bool first_cycle_ = true;
  JournalState replayed_;  // The state up to which kRetired has replayed the window.
  std::map<PackId, std::vector<PackRange>> replayed_packs_;  // All parts of the packs that `replayed_` uses.
  size_t turn_ = 0;
  env::MonotonicTime routine_at_;
  Findings findings_;
};

// Returns kDataLoss, with an example and the remedy, if `catalog` uses unusable objects. The function is pure.
Status DescribeUnusableObjects(const Catalog& catalog, const metadata::MetadataImage& image);

}  // namespace dohle::archive
