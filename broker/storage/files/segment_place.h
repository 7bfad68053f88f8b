// Names, locates and opens the files of a segment. The names are those of Kafka's LogFileUtils.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <optional>
#include "lib/base/check.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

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
// An offset and possibly the suffix complete the name of this file. See PartitionDirectory::MarkFirstSegment().
inline constexpr std::string_view kFirstSegmentMarkerPrefix = "dohle-first-segment-";
inline constexpr std::string_view kTieredMarkerSuffix = "-tiered";

// Returns a file name such as "00000000000000000042.log".
std::string SegmentFileName(Offset base_offset, std::string_view suffix);

struct SegmentFileParts {
  Offset base_offset;
  std::string_view suffix;  // The name from the first dot on, such as ".log" or ".index.swap".
};
// Splits a segment's file name. Returns nothing unless the name starts with 20 digits and a dot, and the
// number is a valid offset. The suffix in the result points into `name`.
std::optional<SegmentFileParts> ParseSegmentFileName(std::string_view name);

// The location of a segment's files. It is cheap to copy, because a path is built only when it is needed.
struct SegmentPlace {
  env::FileSystem* file_system = nullptr;
  // The log's directory. The string must outlive the segment, and it changes if the directory is renamed.
  const std::string* directory = nullptr;
  Offset base_offset;
  // An additional suffix of all file names, such as "", ".cleaned" or ".swap". It must refer to a literal.
  std::string_view state;
  // If this is false, index reads return kUnavailable instead of waiting for the disk.
  bool may_block = true;

  std::string Path(std::string_view suffix) const {
    return env::JoinPath(*directory, SegmentFileName(base_offset, suffix).append(state));
  }
  // Returns a copy of this place in which `may_block` has the value `allowed`.
  SegmentPlace WithBlocking(bool allowed) const {
    return {file_system, directory, base_offset, state, allowed};
  }
  // Returns true if `offset` fits into a 32-bit offset relative to the base offset.
  bool CanHold(Offset offset) const { return offset >= base_offset && offset - base_offset <= INT32_MAX; }
  // Creates the file with `suffix`, or truncates it if it exists.
  Status CreateEmptyFile(std::string_view suffix) const;
  // Renames the files of the segment that exist, so that their names end with `new_state` instead of `state`.
  Status RenameFiles(std::string_view new_state) const;
  // Removes all files of the segment, and ignores errors.
  void RemoveFiles() const {
    for (const std::string_view suffix : kSegmentSuffixes) (void)file_system->Remove(Path(suffix));
  }
};

// One file of a segment, which is opened on demand. It can still be read after the file system has become
// read-only. This class is not thread-safe.
class SegmentFile {
 public:
  // These methods open the file if necessary and return it. `place` and `suffix` must be the same in every
  // call, except that the directory may have been renamed.
  StatusOr<std::shared_ptr<env::File>> OpenForWriting(const SegmentPlace& place, std::string_view suffix);
  StatusOr<std::shared_ptr<env::File>> OpenForReading(const SegmentPlace& place, std::string_view suffix);

  // Closes the file unless it has unsynced writes. The kernel may forget a write-back error of a file that
  // no process has open, and a later sync would then succeed although the data is lost.
  void Close() {
    if (!unsynced_) file_.reset();
  }
  // Records that the caller writes to the file that OpenForWriting() returned.
  void MarkWritten() {
    DOHLE_CHECK(file_ != nullptr && !read_only_);
    unsynced_ = true;
  }
  bool is_open() const { return file_ != nullptr; }
  bool unsynced() const { return unsynced_; }
  // Returns the descriptor if it has unsynced writes, and null otherwise. The caller becomes responsible for
  // syncing it.
  std::shared_ptr<env::File> TakeUnsynced() { return std::exchange(unsynced_, false) ? file_ : nullptr; }

 private:
  std::shared_ptr<env::File> file_;
  bool read_only_ = false;
  bool unsynced_ = false;
};

// Copies `slice` into memory. The result is shorter if the file has been truncated. An empty slice needs no file.
// Blocks.
StatusOr<std::string> ReadIntoMemory(const env::FileSlice& slice);

}  // namespace dohle::storage
