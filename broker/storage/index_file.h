// A file of fixed-size entries that only grows, with the newest ones still in memory: a broker with ten
// thousand partitions can neither map two indexes of 10 MiB each nor keep their files open.
//
// Owned by one log, no lock. Kafka preallocates the indexes of the active segment with zeros: a tail of zero
// entries isn't counted.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/storage/segment_place.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

class IndexFile {
 public:
  // `entry_size` <= kMaxEntrySize.
  static constexpr size_t kMaxEntrySize = 16;
  // `suffix` is a literal.
  IndexFile(size_t entry_size, std::string_view suffix)
      : suffix_(suffix), entry_size_(static_cast<uint8_t>(entry_size)) {}

  // Looks at the file once; later calls do nothing. kNotFound if there is none.
  Status Load(const SegmentPlace& place);
  bool loaded() const { return loaded_; }
  // Begins an empty one, over what is there.
  Status Create(const SegmentPlace& place);
  // The same without a file: Create comes before anything is written.
  void Begin();

  // The rest only after Load or Create. `place` is passed in each time, it may move.
  uint64_t count() const { return written_ + pending_.size() / entry_size_; }
  StatusOr<std::string_view> Entry(const SegmentPlace& place, uint64_t i, char* buffer) {
    return Entries(place, i, 1, buffer);
  }
  struct Prefix {
    uint64_t count = 0;
    std::array<char, kMaxEntrySize> last{};  // of them, if there is any
  };
  // The first entries, as far as they satisfy `belongs`.
  StatusOr<Prefix> FindPrefix(const SegmentPlace& place,
                              absl::FunctionRef<bool(std::string_view entry)> belongs);
  // Kept in memory until Write, which happens by itself when `pending_bytes` reaches kWriteBytes.
  void Append(std::string_view entry) { pending_.append(entry); }
  bool write_due() const { return pending_.size() >= kWriteBytes; }
  bool dirty() const { return !pending_.empty(); }
  // Writes the pending entries; on failure they stay pending.
  Status Write(const SegmentPlace& place);
  // Takes pending entries back: `count` of all entries stay, the written ones among them.
  void DropPending(uint64_t count);
  // Writes, cuts preallocated space off.
  Status Trim(const SegmentPlace& place);
  // Keeps the first `count` entries; the file is cut by the next Trim only, if it hasn't grown again by then.
  void Rewind(uint64_t count);
  // Keeps the first `count` entries.
  Status Truncate(const SegmentPlace& place, uint64_t count);
  // The open file, for Sync.
  StatusOr<std::shared_ptr<env::File>> Open(const SegmentPlace& place) {
    return file_.ToWrite(place, suffix_);
  }
  // These behave like the methods of SegmentFile.
  void CloseFile() { file_.Close(); }
  bool unsynced() const { return file_.unsynced(); }
  std::shared_ptr<env::File> TakeUnsynced() { return file_.TakeUnsynced(); }

 private:
  static constexpr size_t kWriteBytes = 512;
  // From `i` on `n` at most, at least one, in `buffer` or in memory.
  StatusOr<std::string_view> Entries(const SegmentPlace& place, uint64_t i, uint64_t n, char* buffer);
  Status TrimZeros(const env::File& file);

  SegmentFile file_;
  std::string pending_;
  uint64_t written_ = 0;  // entries in the file
  uint64_t file_size_ = 0;
  std::string_view suffix_;
  uint8_t entry_size_;
  bool loaded_ = false;
};

}  // namespace dohle::storage
