// Describes the segments of a tiered log that a replica has set aside (see set_aside.h) because the object store
// should have their records. They may be the last copy, so their directory does not expire while it has the file
// kUnverifiedFile. That file holds the facts that another upload of the records needs.
//
// All functions block, so they must run on an I/O thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/log.h"
#include "broker/storage/segment_export.h"

namespace dohle::storage {

inline constexpr std::string_view kUnverifiedFile = "dohle-unverified";

struct UnverifiedCopy {
  struct Part {
    Offset base_offset{0};
    Offset end_offset{0};
    uint64_t bytes = 0;
  };

  std::string PathOf(const Part& segment) const;

  std::string directory;
  TopicId topic_id;  // It is zero if it is unknown, or if the description is damaged.
  PartitionIndex partition{0};
  Offset first_offset{0};
  Offset uploaded_end{0};  // The archive should have the records below this offset.
  Offset stable_end{0};  // Below this offset, no record is lost and the outcome of each transaction is known.
  bool gaps_expected = false;
  std::vector<Part> segments;  // The segments whose files still exist.
  std::vector<AbortedTransactionEntry> aborted;
};

// Durably describes the segments of `log` in `directory`, which has or will get their files. The caller must be in the
// lane of the log.
Status MarkUnverified(Log& log, const std::string& directory, Offset uploaded_end);

// Returns the copies in `log_directory` that have been set aside completely.
StatusOr<std::vector<UnverifiedCopy>> ListUnverifiedCopies(env::FileSystem& file_system,
                                                           const std::string& log_directory);

// Exports the records of `segment` in [from, end), which must lie within it. The caller sets the leader epochs. Returns
// kDataLoss if records are missing or the outcome of a transaction is unknown.
StatusOr<SegmentExport> ExportUnverified(env::FileSystem& file_system, const UnverifiedCopy& copy,
                                         const UnverifiedCopy::Part& segment, Offset from, Offset end);

}  // namespace dohle::storage
