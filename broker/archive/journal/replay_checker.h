// Finds the commits and bases in the window that are missing, damaged or undecryptable in both copies. The next commit
// records the findings in Window::damage, from which Window::CanReplay() follows. The checker also notices when such an
// object has been restored.
//
// All evidence only makes it suspect a span, and counts after it has read that span itself. Damage is rarely isolated,
// so a new finding makes it read all spans. It reads for at most half of the time.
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

  // Requests a check of the span that has the commit `sequence`. It ignores a commit outside the window.
  void Suspect(int64_t sequence);
  // Requests a check of all spans. Unless it is `full`, only a missing object makes the checker read its span.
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
  bool reading_all_ = false;    // True from the request to read all spans until no suspect is left.
  bool listing_requested_ = false;
  int64_t noticed_damage_ =
      -1;  // The last value of JournalWriter::damaged_sequence() that has caused a check.
  env::MonotonicTime list_at_;
  env::MonotonicTime recheck_at_;
  env::MonotonicTime resume_at_;
  std::map<int64_t, SpanDamage> findings_;  // The key is the base.
};

}  // namespace dohle::archive
