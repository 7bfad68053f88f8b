// Decides which controller may write the journal, and which changes it accepts. The functions are pure.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "broker/archive/catalog/health.h"
#include "broker/archive/journal/archive_anchor.h"
#include "broker/archive/journal/backup_journal.h"
#include "broker/archive/journal/journal_format.h"
#include "broker/metadata/image.h"
#include "lib/base/error_cause.h"

namespace dohle::archive {

// The URL, the owners and the delay are the settings dohle.object.storage.*.
struct JournalOptions {
  std::string url;  // It only appears in messages and in the anchor.
  std::string cluster_id;
  std::string owner;  // It must not be empty.
  std::string previous_owner;
  absl::Duration delete_delay = absl::Hours(1);
  bool check_in_background = true;                 // Tests whose objects have no valid content turn it off.
  std::optional<absl::Duration> backup_retention;  // It is absent if the backup is disabled.
  std::function<RestoreDemands(const metadata::MetadataImage&)> restore_demands =
      [](const metadata::MetadataImage&) { return RestoreDemands(); };
};

// Classifies the result of an operation of the journal. Only the cause of an error can make it kForeignOwner,
// kWrongArchive or kUnsafeStore, because the store uses the same status codes for single objects.
ArchiveProblem ProblemOf(const Status& status);
// Describes the result of the journal's last operation.
ArchiveHealth HealthOf(const Status& status, std::string_view url);

// Returns the error for a bucket that lacks the archive with this id. If the cluster has written the archive at
// another URL, `previous_url` is that URL.
Status WrongArchiveError(std::string_view archive_id, std::string_view previous_url = {});

// Returns the records of the commit with which the controller of `term` takes over `state`, or the reason why
// it must not. That controller must have proved that it is still active after it has read `state`.
StatusOr<JournalCommit> PlanTakeover(const JournalState& state, const JournalOptions& options,
                                     ControllerTerm term, const metadata::MetadataImage& image);

// Returns kOutOfRange, and names the oldest complete point, unless `window` has `point`.
Status CheckInWindow(const Window& window, int64_t point);

// Fails with the cause kForeignOwner if the requested time has been used before or the point has expired, and with
// kTakeoverNeedsConsent if the request does not name the owner of `state`.
Status CheckReset(const JournalState& state, const ResetRequest& request);

// Returns the records of the takeover that resets the catalog to `source`, which is the state at the point.
StatusOr<JournalCommit> PlanReset(const JournalState& source, CatalogReset reset);

// Returns kUnavailable if a registered broker cannot read the archive.
Status CheckAllBrokersRead(const metadata::MetadataImage& image);

// Returns the topics in the catalog that are neither in `image` nor stray. They have been deleted, provided
// that `image` is at least as new as every commit in `state`.
std::vector<TopicId> DeletedTopics(const JournalState& state, const metadata::MetadataImage& image);

// Returns kAborted unless `broker` leads the partition in the leader epoch of `change`. It also refuses
// to truncate the log of a tiered topic without setting its chunks aside. The replacement of a chunk only needs
// `broker` to be a replica.
Status CheckProposer(const metadata::MetadataImage& image, NodeId broker, const LogChange& change);

}  // namespace dohle::archive
