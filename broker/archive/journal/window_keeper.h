// Maintains the window, which is the range of journal commits whose restore points are kept. The window
// begins at a base, which is a stored snapshot of the catalog from which later points can be loaded. This
// class writes new bases, and moves the start of the window forward as points expire. It measures time with
// the monotonic clock, so a wrong wall clock cannot make a point expire.
//
// The object lives for one term of the active controller, and must be used on the executor of its
// JournalWriter.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/journal/journal_writer.h"
#include "lib/env/clock.h"

namespace dohle::archive {

class WindowKeeper {
 public:
  // The last commit of `writer` must be the takeover commit with which this controller began its term. The
  // references must outlive this object.
  WindowKeeper(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
               const env::Clock& clock);

  // Returns whether the store has a snapshot of the catalog (a base) from which a new restore point could be
  // loaded.
  bool has_base() const { return has_base_; }
  // See BackupJournal::Hold().
  StatusOr<PointHold> Hold(int64_t point);

  // Fills in the parts of `commit` that concern the window: the age of the archive, the age at which a
  // restore point of this commit expires, whether the commit is a new base, and any new start of the window.
  // Returns true if the commit should be written even if it has no other content. The caller must stage the
  // commit without suspending.
  bool Prepare(const RestoreDemands& demands, JournalCommit& commit) const;
  // Must be called after each commit.
  void OnCommit();

  bool needs_base() const { return unwritten_base_.has_value(); }
  // Writes the newest base to the object store if needs_base() is true, and otherwise does nothing.
  env::Task<Status> WriteBase();
  // Finds the newest readable base to which the start of the window may move. A later Prepare() adds that
  // move to its commit.
  env::Task<Status> FindNextStart(RestoreDemands demands);

 private:
  int64_t AgeMs() const { return absl::ToInt64Milliseconds(clock_.Now() - began_) + initial_age_ms_; }
  std::vector<int64_t> Starts(const RestoreDemands& demands) const;

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  JournalWriter& writer_;
  const env::Clock& clock_;
  const env::MonotonicTime began_;
  const int64_t initial_age_ms_;
  bool has_base_;
  std::optional<JournalState> unwritten_base_;
  int64_t next_start_ = -1;
  std::vector<std::weak_ptr<const int64_t>> holds_;
};

}  // namespace dohle::archive
