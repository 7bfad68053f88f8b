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

// Returns the kind of problem that the result of a journal operation indicates. kForeignOwner, kWrongArchive
// and kUnsafeStore are recognized only by the ErrorCause of `status`. The status code would be ambiguous,
// because the store uses the same codes for errors of single objects.
ArchiveProblem ProblemOf(const Status& status);
// Describes the result of the journal's last operation.
ArchiveHealth HealthOf(const Status& status, std::string_view url);

// Returns the error for a bucket that lacks the archive with this id. If the cluster has written the archive at
// another URL, `previous_url` is that URL.
Status WrongArchiveError(std::string_view archive_id, std::string_view previous_url = {});

// Plans the first commit of a new controller, with which it takes the journal over. `state` is the journal as
// the controller has read it. Returns the content of that commit, or an error that explains why this cluster
// must not write to the archive. After reading `state` and before this call, the controller must have proved
// that it is still active.
StatusOr<JournalCommit> PlanTakeover(const JournalState& state, const JournalOptions& options,
                                     ControllerTerm term, const metadata::MetadataImage& image);

// Returns OK if the restore point `point` is still kept in `window`. Otherwise it returns kOutOfRange, with a
// message that names the oldest complete restore point.
Status CheckInWindow(const Window& window, int64_t point);

// Checks whether a cluster restore may reset the catalog of `state` as `request` asks. The error has the
// cause kForeignOwner if an earlier restore has used the same requested time, or if the restore point has
// expired. It has the cause kTakeoverNeedsConsent if the request does not name the current owner of the
// archive.
Status CheckReset(const JournalState& state, const ResetRequest& request);

// Plans the first commit of a restored cluster, which takes the archive over and resets its catalog. `source`
// is the state of the journal at the chosen restore point.
StatusOr<JournalCommit> PlanReset(const JournalState& source, CatalogReset reset);

// Returns kUnavailable if a registered broker cannot read the archive.
Status CheckAllBrokersRead(const metadata::MetadataImage& image);

// Returns the topics that the catalog has and `image` lacks, except for those in JournalState::stray_topics.
// The caller may treat them as deleted only if `image` is at least as new as every commit in `state`.
std::vector<TopicId> DeletedTopics(const JournalState& state, const metadata::MetadataImage& image);

// Checks whether `broker` may propose `change`, and returns kAborted if it may not. The broker must lead the
// partition in the leader epoch of `change`. If the change only replaces an unusable chunk, it suffices that
// the broker has a replica. While a topic is tiered, a truncation must set its chunks aside instead of
// discarding them.
Status CheckProposer(const metadata::MetadataImage& image, NodeId broker, const LogChange& change);

}  // namespace dohle::archive
