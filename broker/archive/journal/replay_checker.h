// A restore point can only be loaded by reading a base (a snapshot of the catalog) and replaying the commits
// after it. This class finds the bases and commits of the kept restore points that are missing, damaged or
// undecryptable in both copies. The next commit records the findings in Window::damage, which
// Window::CanReplay() evaluates. The checker also notices when such an object is intact again.
//
// The checker works on spans, each of which consists of one base and the commits up to the next base. A
// report of damage only makes a span suspect, and the damage is recorded after the checker has read that span
// itself. Damage is rarely isolated, so a newly found unreadable commit makes the checker read all spans. To
// limit the load on the store, it pauses after each step for at least as long as the step took.
//
// The object lives for one term of a controller, and belongs to the executor of its JournalWriter.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/journal/journal_writer.h"
#include "lib/env/clock.h"

namespace dohle::archive {

class ReplayChecker {
 public:
  // The references must outlive this object.
  ReplayChecker(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
                const env::Clock& clock)
      : options_(options), store_(store), writer_(writer), clock_(clock) {}

  // Requests a check of the commit `sequence`, together with the base and the other commits of its span. The
  // request is ignored unless the commit is newer than the first base that is kept.
  void Suspect(int64_t sequence);
  // Requests a check of all bases and commits that are kept for restores. If `full` is true, the checker
  // reads them all. Otherwise it lists them, and reads only the spans in which an object is missing.
  void SuspectAll(bool full);

  // Performs the next check if one is due, and returns when to call it again. `base_pending` states that the last base
  // is still being written. Calls must not overlap, and the writer must have taken the journal over.
  env::Task<env::MonotonicTime> Step(bool base_pending);

  bool has_findings() const { return !findings_.empty(); }
  std::vector<SpanDamage> TakeFindings();

 private:
  // The part of the journal that was durable when a step began.
  struct Scope {
    Window window;
    int64_t last = -1;
    int64_t pending_base = -1;
  };

  // These methods add suspects.
  env::Task<Status> FindMissing(const Scope& scope);
  env::Task<void> FindRestored(const Scope& scope);

  env::Task<StatusOr<SpanDamage>> ReadSpan(const Scope& scope, int64_t base);
  env::Task<Status> CheckSpan(const Scope& scope, int64_t base);

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  const env::Clock& clock_;
  std::set<int64_t> suspects_;  // The bases of the spans that must be read.
  // True while the checker is working through a request to read all kept bases and commits.
  bool reading_all_ = false;
  bool listing_requested_ = false;
  // The last value of JournalWriter::damaged_sequence() to which the checker has reacted. Any other value
  // means that the writer has found new damage.
  int64_t noticed_damage_ = -1;
  env::MonotonicTime list_at_;
  env::MonotonicTime recheck_at_;
  env::MonotonicTime resume_at_;
  std::map<int64_t, SpanDamage> findings_;  // The key is the base.
};

}  // namespace dohle::archive
