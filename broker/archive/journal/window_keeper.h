// Writes the bases of the window, and moves its start. It measures time with the monotonic clock, so a wrong wall
// clock cannot make a point expire.
//
// The object lives for one term of a controller, and belongs to the executor of its JournalWriter.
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
  // The last commit of `writer` must be its takeover. The references must outlive this object.
  WindowKeeper(const JournalOptions& options, object_store::ObjectStore& store, JournalWriter& writer,
               const env::Clock& clock);

  // Returns whether the store has a base from which a new point could be loaded.
  bool has_base() const { return has_base_; }
  // See BackupJournal::Hold().
  StatusOr<PointHold> Hold(int64_t point);

  // Adds the age and the changes of the window to `commit`, which must be staged without suspending. Returns
  // whether the window needs that commit.
  bool Prepare(const RestoreDemands& demands, JournalCommit& commit) const;
  // Must be called after each commit.
  void OnCommit();

  bool needs_base() const { return unwritten_base_.has_value(); }
  // Writes the newest base, if that is necessary.
  env::Task<Status> WriteBase();
  // Looks for a readable base to which the next commit can move the start.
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
