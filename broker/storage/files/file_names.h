// Defines the names of the files in a partition's directory, as Kafka's LogFileUtils does.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/ids.h"

namespace dohle::storage {

inline constexpr std::string_view kLogSuffix = ".log";
inline constexpr std::string_view kIndexSuffix = ".index";
inline constexpr std::string_view kTimeIndexSuffix = ".timeindex";
inline constexpr std::string_view kTransactionIndexSuffix = ".txnindex";
// The suffixes of all files of a segment. The log file comes first.
inline constexpr std::string_view kSegmentSuffixes[] = {kLogSuffix, kIndexSuffix, kTimeIndexSuffix,
                                                        kTransactionIndexSuffix};
inline constexpr std::string_view kSnapshotSuffix = ".snapshot";
inline constexpr std::string_view kDeletedSuffix = ".deleted";
inline constexpr std::string_view kCleanedSuffix = ".cleaned";
inline constexpr std::string_view kSwapSuffix = ".swap";
// Ends the names of the files of an unfinished repair. It differs from the suffix of the cleaner, which may be
// working on the same segment.
inline constexpr std::string_view kRepairSuffix = ".repair.cleaned";
inline constexpr std::string_view kLeaderEpochFile = "leader-epoch-checkpoint";
inline constexpr std::string_view kPartitionMetadataFile = "partition.metadata";
// An offset completes the name of this file. See PartitionDirectory::MarkFirstSegment().
inline constexpr std::string_view kFirstSegmentMarkerPrefix = "dohle-first-segment-";

// Returns a file name such as "00000000000000000042.log".
std::string SegmentFileName(Offset base_offset, std::string_view suffix);

struct SegmentFileParts {
  Offset base_offset;
  std::string_view suffix;  // The name from the first dot on, such as ".log" or ".index.swap".
};
// Splits a segment's file name. Returns nothing unless the name starts with 20 digits and a dot, and the
// number is a valid offset. The suffix in the result points into `name`.
std::optional<SegmentFileParts> ParseSegmentFileName(std::string_view name);

}  // namespace dohle::storage
