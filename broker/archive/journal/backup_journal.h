// The interface through which the backup and the restores use the journal of the active controller. The methods
// must run on the first executor. They return kUnavailable, with the cause, while this node does not write the
// journal.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "broker/archive/journal/window.h"
#include "broker/metadata/image.h"
#include "lib/env/task.h"

namespace dohle::archive {

struct ProposedBackup {
  NodeId broker = kNoNode;
  BackupChange change;
};

struct RoundCommit {
  int64_t catalog_sequence = -1;  // The sequence of SettledCatalog() before the round began.
  // The cluster's metadata at the restore point, which `point.metadata` holds in encoded form. The image must
  // have been taken after the call of SettledCatalog(). If the image lacks a topic, the commit ignores the
  // changes of that topic, and removes the topic from the catalog if it has been deleted.
  std::shared_ptr<const metadata::MetadataImage> image;
  std::vector<ProposedBackup> changes;
  RestorePoint point;  // The journal sets the sequence, and sorts the lists.
};

// During a cluster restore on the same prefix, this asks the journal to take over the archive of the old
// cluster, and to reset the catalog to its state at the restore point `point`.
struct ResetRequest {
  Uuid archive_id;
  int64_t point = -1;
  std::optional<int64_t> requested_time_ms;  // The setting dohle.restore.time, which may be used only once.
  std::string take_over_from;                // The owner that the user has agreed to replace.
};

// Describes how running restores constrain the journal. It is derived from the metadata, so it survives a
// failover.
struct RestoreDemands {
  // True while a cluster restore has not yet created all topics in the metadata. During that time, the
  // journal removes no topic from the catalog and commits no restore point. It does not take the archive over
  // either, unless `reset` is set.
  bool metadata_incomplete = false;
  // The reset of the catalog that a cluster restore needs. The journal ignores the request if it names
  // another archive, or if this cluster has already taken the archive over.
  std::optional<ResetRequest> reset;
  // The restore points that must not expire, because running restores are reading them from this archive.
  // While a loss of backed-up records is not acknowledged, the list holds 0, which keeps all restore points.
  std::vector<int64_t> held_points;
};

// Keeps a restore point from expiring until the last copy of this pointer is destroyed, or the controller's
// term ends.
using PointHold = std::shared_ptr<const int64_t>;

class BackupJournal {
 public:
  virtual ~BackupJournal() = default;

  // Returns a catalog that includes this controller's first commit and all earlier backup rounds. It fails
  // while it is unknown whether the previous round has been committed.
  virtual StatusOr<Catalog> SettledCatalog() const = 0;
  // Commits the result of a backup round, after proving that this controller is still active. Returns the
  // restore point as it was stored. Its list of stale partitions also has those whose change was refused, or
  // whose chunks are missing. Returns kAborted if another round or another controller has committed since
  // `round` began, or if the metadata must be uploaded again. After kUnavailable, the round may still be
  // committed later. The call takes at most a few seconds.
  virtual env::Task<StatusOr<RestorePoint>> CommitRound(RoundCommit round) = 0;
  // It also succeeds during an outage of the store.
  virtual StatusOr<RestorablePeriod> Restorable() const = 0;
  // Returns the value of backup::BackupStatus::problem, or an empty string if no problem is known.
  virtual std::string BackupProblem() const = 0;
  // Stores the reason why the last backup round has created no restore point, for BackupProblem(). An empty
  // string means that the round has succeeded.
  virtual void SetRoundProblem(std::string problem) = 0;
  // Returns the last committed restore point, or null. The result is valid whenever Restorable() succeeds.
  virtual std::shared_ptr<const RestorePoint> LastPoint() const = 0;
  // Keeps the restore point `point` from expiring while the result exists. A new restore uses this until it
  // is recorded in the metadata, from where RestoreDemands::held_points protects the restore point. Returns
  // kOutOfRange if the restore point has already expired.
  virtual StatusOr<PointHold> Hold(int64_t point) = 0;
  // Reports an object that has failed a verification. The journal checks it again, and then records the finding.
  virtual void Suspect(UnusableObject entry) = 0;
  // Reports that a reader could not replay the journal up to its last commit. The journal then writes a new
  // snapshot of the catalog (a base), so that future restore points do not depend on the damaged commits.
  virtual void OnDamage(const Status& damage) = 0;
  // Reports that a reader could not replay the journal up to the restore point `point`. The journal reads the
  // necessary commits itself, and records any damage that it finds.
  virtual void SuspectPoint(int64_t point) = 0;
  // Starts a check of the journal commits and the catalog snapshots (bases) that the kept restore points
  // need. If `full` is true, the check reads all these objects. Otherwise it only lists them to find the
  // missing ones.
  virtual void CheckWindow(bool full) = 0;
};

}  // namespace dohle::archive
