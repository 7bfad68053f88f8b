// Where the files of a segment are. Cheap to keep in every index: paths are made when one is opened.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/storage/file_names.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

struct SegmentPlace {
  env::FileSystem* file_system = nullptr;
  const std::string* directory = nullptr;  // the log's, outlives the segment; it may be renamed
  Offset base_offset;
  std::string_view state;  // "", ".cleaned" or ".swap"; a literal
  // Unset: index reads answer kUnavailable in place of waiting for the device.
  bool may_block = true;

  std::string Path(std::string_view suffix) const {
    return env::JoinPath(*directory, SegmentFileName(base_offset, suffix).append(state));
  }
  // What a file of that name held is gone.
  Status CreateEmptyFile(std::string_view suffix) const;
};

// A file of a segment, opened when it is used. What can't be written any more can still be read: a file
// system may have become read-only since it was opened first.
class SegmentFile {
 public:
  // `place` and `suffix` are the same each time, but for a directory that was renamed.
  StatusOr<std::shared_ptr<env::File>> ToWrite(const SegmentPlace& place, std::string_view suffix);
  StatusOr<std::shared_ptr<env::File>> ToRead(const SegmentPlace& place, std::string_view suffix);

  // Closes the file unless it has unsynced writes. The kernel may forget a write-back error of a file that
  // no process has open, and a later sync would then succeed although the data is lost.
  void Close() {
    if (!unsynced_) file_.reset();
  }
  // Records that the caller writes to the file that ToWrite() returned.
  void MarkWritten() { unsynced_ = true; }
  bool unsynced() const { return unsynced_; }
  // Returns the descriptor if it has unsynced writes, and null otherwise. The caller becomes responsible for
  // syncing it.
  std::shared_ptr<env::File> TakeUnsynced() { return std::exchange(unsynced_, false) ? file_ : nullptr; }

 private:
  std::shared_ptr<env::File> file_;
  bool read_only_ = false;
  bool unsynced_ = false;
};

}  // namespace dohle::storage
