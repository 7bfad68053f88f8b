// Describes why tiered storage does not work. A message becomes the label of a metric and the text of a condition, so
// it must not change while its cause persists. The functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/archive/catalog/health.h"
#include "broker/archive/tiering/tiering_options.h"
#include "lib/base/status.h"

namespace dohle::archive {

// The most severe kind comes first.
enum class ProblemKind : uint8_t {
  kAccessDenied,
  kWrongBucket,
  kOwnedByAnotherCluster,
  kArchiveDamaged,
  kRecordsMissing,
  kRefillPending,  // A leader serves no clients until it has copied records from the bucket.
  kUnavailable,
  kUploadBlocked,  // The state of a replica prevents it from uploading or dropping segments.
  kRecallBlocked,
};

// Returns a name such as "AccessDenied".
std::string_view Name(ProblemKind kind);

struct TieringProblem {
  ProblemKind kind = ProblemKind::kUnavailable;
  std::string message;
};

// `health` must not be OK.
TieringProblem JournalProblem(const ArchiveHealth& health, const TieringOptions& options);

// Returns the problem to report for an error of the ObjectStore or of the ArchiveReader. The message begins
// with "The broker cannot ACTION URL", so `action` is a phrase such as "upload to".
TieringProblem StoreProblem(StatusCode code, std::string_view action, const TieringOptions& options);

}  // namespace dohle::archive
