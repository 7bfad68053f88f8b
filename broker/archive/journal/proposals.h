// Turns the proposals of the leaders and of the backup into the records of one commit. The functions belong to the
// executor of the GarbageCollector.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/archive/journal/garbage_collector.h"

namespace dohle::archive {

// Either the changes of one broker's request, or a round.
struct Proposal {
  NodeId broker;
  std::vector<LogChange> changes;
  std::optional<RoundCommit> round;
  std::optional<PackId> probe;     // See CatalogClient::CheckUpload().
  std::vector<Status> results;     // There is one for each change, and then one for the probe.
  StatusOr<RestorePoint> point{};  // The result of the round.
  bool done = false;
};
using Proposals = std::vector<std::shared_ptr<Proposal>>;

struct UploadChecks {
  std::map<std::string, Status> failures;  // The keys are those of the objects.
  Status store_error;
};

// Finds the new chunks and packs that are not complete in this controller's bucket. A leader with another URL would
// otherwise make all replicas drop records that the archive does not have.
env::Task<UploadChecks> CheckUploads(object_store::ObjectStore& store, Catalog catalog, Proposals proposals);

// Returns whether one of `proposals` concerns a partition whose leader awaits a refill. Such a proposal comes from an
// earlier leader, but it may have been accepted before the election.
bool ChangesRefilledPartition(const Proposals& proposals, const metadata::MetadataImage& image);

// Adds the acceptable parts of `proposals` to `commit`, which follows `state`, and sets their results. At most one of
// them may be a round, which takes the findings of `commit` into account. `image` is the current metadata. The caller must stage the commit without suspending.
void AcceptProposals(const Proposals& proposals, const UploadChecks& checks, const JournalState& state,
                     const metadata::MetadataImage& image, GarbageCollector& collector,
                     JournalCommit& commit);

}  // namespace dohle::archive
