// Describes whether the active controller can use the archive. Brokers learn this with each catalog response.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace dohle::archive {

// The values are sent between nodes, so new ones must be appended.
enum class ArchiveProblem : int8_t {
  kNone,
  kUnknown,       // No controller has responded, or the controller is still loading the journal.
  kUnreachable,   // Requests to the store fail or time out.
  kAccessDenied,  // The credentials are missing, wrong or insufficient.
  // The bucket does not exist, or the endpoint, the region or the certificate authority is wrong.
  kBucketMissing,
  kForeignOwner,  // Another cluster, or a copy of this one, owns the archive.
  kWrongArchive,  // The bucket lacks the archive that the cluster's metadata names.
  kDamaged,       // A necessary object of the journal is missing or unreadable.
  kUnsafeStore,   // The store ignores conditional writes, so it cannot fence a stale writer.
};

// The names of the problems in metrics and conditions, in the order of their values.
inline constexpr std::string_view kArchiveProblemNames[] = {"None",         "Unknown",       "Unreachable",
                                                            "AccessDenied", "BucketMissing", "ForeignOwner",
                                                            "WrongArchive", "Damaged",       "UnsafeStore"};

inline std::string_view Name(ArchiveProblem problem) {
  return kArchiveProblemNames[static_cast<int>(problem)];
}

struct ArchiveHealth {
  bool ok() const { return problem == ArchiveProblem::kNone; }
  bool accepts_uploads() const { return ok() || only_maintenance; }

  ArchiveProblem problem = ArchiveProblem::kUnknown;
  std::string message;            // It states the cause and the remedy, and is empty for kNone.
  bool only_maintenance = false;  // True if commits succeed, and only checkpoints or garbage collection fail.

  friend bool operator==(const ArchiveHealth&, const ArchiveHealth&) = default;
};

}  // namespace dohle::archive
