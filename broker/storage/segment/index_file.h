// Implements an index file with fixed-size entries, of which the newest are buffered in memory. The file is
// opened on demand and is not memory-mapped, because a broker with ten thousand partitions can neither map
// two indexes of 10 MiB for each partition nor keep all their files open.
//
// Kafka preallocates the indexes of the active segment with zeros. Such trailing zeros do not count as
// entries.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/storage/files/segment_place.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// This class is not thread-safe. It belongs to one log. Each call takes the segment's `place`, because the
// log's directory can be renamed. SparseIndex adds the format of the entries.
class IndexFile {
 public:
  static constexpr size_t kMaxEntrySize = 16;
  // `entry_size` must not exceed kMaxEntrySize. `suffix` must outlive this object, and is normally a literal.
  IndexFile(size_t entry_size, std::string_view suffix)
      : suffix_(suffix), entry_size_(static_cast<uint8_t>(entry_size)) {}

  // Determines the number of entries in the file. After one success, further calls do nothing. Returns
  // kNotFound if the file does not exist.
  Status Load(const SegmentPlace& place);
  bool loaded() const { return loaded_; }
  // Creates an empty index file, replacing any existing content.
  Status Create(const SegmentPlace& place);
  // Makes the index empty without creating a file. Create() must be called before anything is written.
  void Begin();

  // The following methods require a previous call of Load(), Create() or Begin().
  //
  // Returns the number of entries, including the buffered ones.
  uint64_t count() const { return written_ + pending_.size() / entry_size_; }
  // Returns true if so many entries are buffered that the caller should call Write().
  bool write_due() const { return pending_.size() >= kWriteBytes; }
  // Returns true if Write() would be due after `entries` further entries, and would have to open the file.
  bool MustOpenAfter(uint64_t entries) const {
    return !file_.is_open() && pending_.size() + entries * entry_size_ >= kWriteBytes;
  }
  // Writes the buffered entries to the file. On failure, they remain buffered.
  Status Write(const SegmentPlace& place);
  // Discards buffered entries until the index has `count` entries. `count` must include all written entries.
  void DropPending(uint64_t count);
  // Writes the buffered entries, and truncates the file after the last entry.
  Status Trim(const SegmentPlace& place);
  // Keeps only the first `count` entries, but does not change the file. The next Trim() removes the bytes
  // that have not been overwritten by then.
  void Rewind(uint64_t count);
  // Opens the file if necessary and returns it, so that the caller can sync it.
  StatusOr<std::shared_ptr<env::File>> Open(const SegmentPlace& place) {
    return file_.OpenForWriting(place, suffix_);
  }
  // These behave like the methods of SegmentFile.
  void CloseFile() { file_.Close(); }
  bool unsynced() const { return file_.unsynced(); }
  std::shared_ptr<env::File> TakeUnsynced() { return file_.TakeUnsynced(); }

 protected:
  struct Prefix {
    uint64_t count = 0;
    std::array<char, kMaxEntrySize> last{};  // The last entry of the prefix, if `count` is positive.
  };
  // Finds the leading entries that satisfy `belongs` by binary search. All such entries must precede the
  // others. If the result lies shortly after that of the previous search, a single read finds it.
  StatusOr<Prefix> FindPrefix(const SegmentPlace& place,
                              absl::FunctionRef<bool(std::string_view entry)> belongs);
  // Returns between 1 and `n` entries, starting at entry `i`. The result points into this object or into
  // `buffer`, which must have room for `n` entries.
  StatusOr<std::string_view> Entries(const SegmentPlace& place, uint64_t i, uint64_t n, char* buffer);
  // Returns the first count() entries of the file, or fewer if the file is shorter.
  StatusOr<std::string> ReadFile(const SegmentPlace& place);
  // Adds `entry` to the buffer.
  void Append(std::string_view entry) { pending_.append(entry); }
  // Keeps only the first `count` entries, and truncates the file.
  Status Truncate(const SegmentPlace& place, uint64_t count);

 private:
  static constexpr size_t kWriteBytes = 512;
  Status TrimZeros(const env::File& file);

  SegmentFile file_;
  std::string pending_;
  uint64_t written_ = 0;  // The number of entries in the file.
  uint64_t file_size_ = 0;
  std::string_view suffix_;
  // The result of the previous search. It only selects the entries that the next search reads first.
  uint32_t previous_prefix_count_ = 0;
  uint8_t entry_size_;
  bool loaded_ = false;
};

}  // namespace dohle::storage
