// Prepares the takeover, which is the first commit that a controller writes in its term. If the cluster is
// being restored from an archive on its own prefix, the takeover also resets the catalog to the chosen
// restore point. The object belongs to one executor, and only reads the store.
#pragma once

#include <memory>
#include <optional>

#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/journal/journal_rules.h"
#include "lib/env/env.h"

namespace dohle::archive {

// Detects that the journal has lost its newest commits. `last` is the sequence at which the journal appears
// to end, or -1 if there is no journal. Returns kDataLoss if the commit `last` is missing, and the bucket has
// chunks or packs that were uploaded after a later commit. A controller must not continue such a journal,
// because its commits would reuse the keys of the lost ones, and it would then delete those chunks and packs
// as garbage.
env::Task<Status> CheckNoNewerObjects(object_store::ObjectStore& store, int64_t last);
// Like CheckNoNewerObjects(), but it lists all chunks and packs even if the commit `last` exists.
env::Task<Status> SearchNewerObjects(object_store::ObjectStore& store, int64_t last);

class Takeover {
 public:
  // The references must outlive this object.
  Takeover(const JournalOptions& options, object_store::ObjectStore& store, env::Env& env)
      : options_(options), store_(store), env_(env) {}

  // Returns whether a cluster restore has yet to decide how the archive is taken over.
  bool MustWait(const metadata::MetadataImage& image) const;
  // Reads the journal. If `image` shows that a cluster restore must reset the catalog, it also loads the
  // state at the chosen restore point.
  env::Task<StatusOr<LoadedJournal>> Load(std::shared_ptr<const metadata::MetadataImage> image);
  // Like PlanTakeover(), for the state that Load() has returned.
  StatusOr<JournalCommit> Plan(const JournalState& state, ControllerTerm term,
                               const metadata::MetadataImage& image) const;
  // Frees the states that are kept between attempts.
  void Finish() { source_ = known_ = JournalState(); }

 private:
  std::optional<ResetRequest> DueReset(const JournalState& state, const metadata::MetadataImage& image) const;

  const JournalOptions& options_;
  object_store::ObjectStore& store_;
  env::Env& env_;
  // The state that the previous attempt has loaded. When a restored cluster takes the archive over, the old
  // owner may still be committing every few seconds, and the two race for the next sequence number. A retry
  // must be quick to win that race, so it reads only the commits after this state.
  JournalState known_;
  JournalState source_;
};

}  // namespace dohle::archive
