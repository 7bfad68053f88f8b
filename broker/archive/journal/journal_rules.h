// Decides which controller may write the journal, and which changes it accepts. The functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "broker/archive/catalog/health.h"
#include "broker/archive/catalog/rules.h"
#include "broker/archive/journal/journal_format.h"
#include "broker/metadata/image.h"

namespace dohle::archive {

inline constexpr std::string_view kArchiveIdProperty = "dohle.object.storage.archive.id";

// The journal's errors have these codes, kDataLoss, or a code of the store.
inline constexpr StatusCode kForeignOwnerCode = StatusCode::kAlreadyExists;
inline constexpr StatusCode kWrongArchiveCode = StatusCode::kNotFound;
inline constexpr StatusCode kUnsafeStoreCode = StatusCode::kOutOfRange;

// Except for `cluster_id` and `rules`, the fields are the settings dohle.object.storage.*.
struct JournalOptions {
  std::string url;  // It only appears in messages.
  std::string cluster_id;
  std::string owner;  // It must not be empty.
  std::string previous_owner;
  absl::Duration delete_delay = absl::Hours(1);
  ArchiveRules rules;
};

// The period in which one node is the active controller.
struct ControllerTerm {
  LeaderEpoch epoch{0};
  Offset start_offset{0};  // The end of the committed metadata when the term began.
};

// Describes the result of the journal's last operation.
ArchiveHealth HealthOf(const Status& status, std::string_view url);

// Returns the value of kArchiveIdProperty, which is empty until the cluster has an archive.
std::string AnchoredArchiveId(const metadata::MetadataImage& image);

// Returns the error for a bucket that lacks the archive with this id.
Status WrongArchiveError(std::string_view archive_id);

// Returns the records of the commit with which the controller of `term` takes over `state`, or the reason why
// it must not. That controller must have proved that it is still active after it has read `state`.
StatusOr<JournalCommit> PlanTakeover(const JournalState& state, const JournalOptions& options,
                                     ControllerTerm term, const metadata::MetadataImage& image);

// Returns the topics in the catalog that are neither in `image` nor stray. They have been deleted, provided
// that `image` is at least as new as every commit in `state`.
std::vector<TopicId> DeletedTopics(const JournalState& state, const metadata::MetadataImage& image);

// Returns kAborted unless `broker` leads the partition in the leader epoch of `change`. It also refuses
// to truncate the log of a tiered topic without setting its chunks aside.
Status CheckProposer(const metadata::MetadataImage& image, NodeId broker, const LogChange& change);

}  // namespace dohle::archive
