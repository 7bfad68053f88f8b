// Prepares the first commit of a controller's term. For a cluster restore on the same prefix, that commit resets the
// catalog to a point. The object belongs to one executor, and only reads the store.
#pragma once

#include <memory>
#include <optional>

#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/journal/journal_rules.h"
#include "lib/env/env.h"

namespace dohle::archive {

// Returns kDataLoss if the commit `last` is missing and newer chunks or packs exist. Further commits would take the
// keys of the lost ones, and make garbage of those objects. `last` is -1 if there is no journal.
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
  // Reads the journal, and the source of a reset if `image` demands one.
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
  // A reset may have to win a sequence against an owner that commits every few seconds, so a retry reads only the
  // commits after `known_`.
  JournalState known_;
  JournalState source_;
};

}  // namespace dohle::archive
