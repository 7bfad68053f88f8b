// Decides which objects are unusable, which means missing, short, damaged or undecryptable. All evidence leads here,
// and counts only after the checker has downloaded the object itself. The next commit records the findings in
// Catalog::unusable, from which the repairs and the completeness of the restore points follow. The checker also
// notices when an unusable object has been restored.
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
#include "lib/env/env.h"

namespace dohle::archive {

class ObjectChecker {
 public:
  // The references must outlive this object.
  ObjectChecker(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
                env::Env& env)
      : options_(options), store_(store), writer_(writer), env_(env) {}

  // Requests a check of an object in use. It accepts any id, and ignores the request if the object has just been
  // checked or too many requests are waiting. The caller therefore repeats it while its suspicion lasts.
  void Suspect(const PackId& id);

  // Performs the next check if one is due, and returns when to call it again. Calls must not overlap, and the writer
  // must have taken the journal over.
  env::Task<env::MonotonicTime> Step();

  bool has_findings() const { return !findings_.empty(); }
  Findings TakeFindings() { return std::exchange(findings_, {}); }

 private:
  // A series of routine checks, which is repeated.
  struct Sweep {
    enum class Kind { kUnusable };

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
  env::Task<void> Refill(Sweep& sweep);

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  env::Env& env_;
  std::set<PackId> suspects_;
  std::deque<UnusableObject> urgent_;            // The suspects that have been looked up in the catalog.
  std::map<PackId, env::MonotonicTime> recent_;  // The suspects that are ignored until these times.
  env::MonotonicTime urgent_at_;
  std::vector<Sweep> sweeps_{{Sweep::Kind::kUnusable}};
  size_t turn_ = 0;
  env::MonotonicTime routine_at_;
  Findings findings_;
};

// Returns kDataLoss, with an example and the remedy, if `catalog` uses unusable objects. The function is pure.
Status DescribeUnusableObjects(const Catalog& catalog, const metadata::MetadataImage& image);

}  // namespace dohle::archive
