#include "broker/archive/tiering/problem.h"

#include "lib/base/check.h"

namespace dohle::archive {

std::string_view Name(ProblemKind kind) {
  constexpr std::string_view kNames[] = {"AccessDenied",   "WrongBucket",    "OwnedByAnotherCluster",
                                         "ArchiveDamaged", "RecordsMissing", "RefillPending",
                                         "Unavailable",    "UploadBlocked",  "RecallBlocked"};
  return kNames[static_cast<size_t>(kind)];
}

TieringProblem JournalProblem(const ArchiveHealth& health, const TieringOptions& options) {
  DOHLE_CHECK(!health.ok());
  switch (health.problem) {
    case ArchiveProblem::kAccessDenied:
      return {ProblemKind::kAccessDenied, health.message};
    case ArchiveProblem::kBucketMissing:
    case ArchiveProblem::kWrongArchive:
    case ArchiveProblem::kUnsafeStore:
      return {ProblemKind::kWrongBucket, health.message};
    case ArchiveProblem::kForeignOwner:
      return {ProblemKind::kOwnedByAnotherCluster, health.message};
    case ArchiveProblem::kDamaged:
      return {ProblemKind::kArchiveDamaged, health.message};
    case ArchiveProblem::kUnreachable:
      return {ProblemKind::kUnavailable, health.message};
    default:
      return {ProblemKind::kUnavailable,
              fmt::format("The state of the archive in {} is unknown. {}", options.url, health.message)};
  }
}

TieringProblem StoreProblem(StatusCode code, std::string_view action, const TieringOptions& options) {
  const auto problem = [&](ProblemKind kind, std::string_view reason) {
    return TieringProblem{kind,
                          fmt::format("The broker cannot {} {}, because {}.", action, options.url, reason)};
  };
  switch (code) {
    case StatusCode::kPermissionDenied:
      return problem(ProblemKind::kAccessDenied,
                     fmt::format("access is denied. Check the credentials from {}, and their permissions",
                                 options.credentials_dir.empty() ? "the environment or the workload identity"
                                                                 : options.credentials_dir));
    case StatusCode::kUnauthenticated:
      return problem(ProblemKind::kAccessDenied,
                     "an encryption key is missing, wrong or weak. The broker's log names it");
    case StatusCode::kFailedPrecondition:
      return problem(ProblemKind::kWrongBucket,
                     "the bucket is missing or is not the controller's. Check the URL, the endpoint, the "
                     "region and the authority");
    case StatusCode::kNotFound:
    case StatusCode::kDataLoss:
      return problem(ProblemKind::kArchiveDamaged,
                     "an object is missing or damaged. The broker's log names it");
    default:
      return problem(ProblemKind::kUnavailable, "its requests fail. The broker's log has the errors");
  }
}

}  // namespace dohle::archive
