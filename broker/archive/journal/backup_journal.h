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
  // The image that `point.metadata` holds. It must have been taken after that call. The commit removes the
  // topics that the image lacks from the catalog, and ignores their changes.
  std::shared_ptr<const metadata::MetadataImage> image;
  std::vector<ProposedBackup> changes;
  RestorePoint point;  // The journal sets the sequence, and sorts the lists.
};

// Asks the journal to take over another cluster's archive, and to reset its catalog to a point.
struct ResetRequest {
  Uuid archive_id;
  int64_t point = -1;
  std::optional<int64_t> requested_time_ms;  // The setting dohle.restore.time, which may be used only once.
  std::string take_over_from;                // The owner that the user has agreed to replace.
};

// Describes how running restores constrain the journal. It is derived from the metadata, so it survives a
// failover.
struct RestoreDemands {
  // True until a cluster restore has written all topics. The journal then removes no topic and commits no
  // round. Without `reset`, it does not take the archive over either.
  bool metadata_incomplete = false;
  // It has no effect on another archive, or once this cluster has taken the archive over.
  std::optional<ResetRequest> reset;
  // The sources of the running restores from this archive. It holds 0 while a loss needs all points.
  std::vector<int64_t> held_points;
};

// Keeps a point in the window until the last copy is destroyed, or the controller's term ends.
using PointHold = std::shared_ptr<const int64_t>;

class BackupJournal {
 public:
  virtual ~BackupJournal() = default;

  // Returns a catalog that includes the takeover and all earlier rounds. It fails while a round is in doubt.
  virtual StatusOr<Catalog> SettledCatalog() const = 0;
  // Proves that this controller is still active, commits the round, and returns the point as it was stored.
  // That point also lists the partitions whose change was refused, or whose chunks are missing. Returns kAborted
  // if another round or term has intervened, or if the metadata must be uploaded again. The call takes at most a
  // few seconds. After kUnavailable, the round may still be committed.
  virtual env::Task<StatusOr<RestorePoint>> CommitRound(RoundCommit round) = 0;
  // It also succeeds during an outage of the store.
  virtual StatusOr<RestorablePeriod> Restorable() const = 0;
  // Returns the value of backup::BackupStatus::problem, or an empty string if no problem is known.
  virtual std::string BackupProblem() const = 0;
  // Reports why the last round has made no point, or an empty string if it has succeeded.
  virtual void SetRoundProblem(std::string problem) = 0;
  // Returns the last committed point, or null. It is valid whenever Restorable() succeeds.
  virtual std::shared_ptr<const RestorePoint> LastPoint() const = 0;
  // Protects a point until RestoreDemands::held_points has it. Returns kOutOfRange if it has expired.
  virtual StatusOr<PointHold> Hold(int64_t point) = 0;
  // Reports an object that has failed a verification. The journal checks it again, and then records the finding.
  virtual void Suspect(UnusableObject entry) = 0;
  // Reports that a reader cannot reach the end of the journal. A new base then makes the later points restorable.
  virtual void OnDamage(const Status& damage) = 0;
  // Reports that a reader cannot replay the journal up to `point`. The journal checks that, and records the finding.
  virtual void SuspectPoint(int64_t point) = 0;
  // Starts a check of the commits and bases of all points. Unless it is `full`, it only finds missing objects.
  virtual void CheckWindow(bool full) = 0;
};

}  // namespace dohle::archive
