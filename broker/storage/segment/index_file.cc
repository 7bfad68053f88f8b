#include "broker/storage/segment/index_file.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::storage {
namespace {

constexpr size_t kSearchedBytes = 4096;
// A fetch starts slightly before the entry at which the previous fetch ended.
constexpr uint64_t kEntriesBeforeHint = 8;

bool AllZero(std::string_view bytes) {
  return std::all_of(bytes.begin(), bytes.end(), [](char c) { return c == 0; });
}

}  // namespace

Status IndexFile::Load(const SegmentPlace& place) {
  if (loaded_) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, file_.OpenForReading(place, suffix_));
  DOHLE_ASSIGN_OR_RETURN(file_size_, file->Size());
  written_ = file_size_ / entry_size_;
  DOHLE_RETURN_IF_ERROR(TrimZeros(*file));
  loaded_ = true;
  file_.Close();
  return OkStatus();
}

// A real entry is never all zeros, because it contains a nonzero position or timestamp. The preallocated
// space therefore starts at the first zero entry.
Status IndexFile::TrimZeros(const env::File& file) {
  char buffer[kMaxEntrySize];
  uint64_t low = 0;
  uint64_t high = written_;
  bool first = true;
  while (low < high) {
    // The last entry is probed first, because most files have no preallocated space.
    const uint64_t middle = first ? high - 1 : low + (high - low) / 2;
    first = false;
    auto read = file.ReadAt(middle * entry_size_, buffer, entry_size_);
    if (!read.ok()) return read.status();
    if (*read == entry_size_ && !AllZero({buffer, entry_size_})) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  written_ = low;
  return OkStatus();
}

Status IndexFile::Create(const SegmentPlace& place) {
  Begin();
  loaded_ = false;
  DOHLE_RETURN_IF_ERROR(place.CreateEmptyFile(suffix_));
  loaded_ = true;
  return OkStatus();
}

void IndexFile::Begin() {
  file_ = SegmentFile();  // The old content is discarded, so it does not have to be synced.
  pending_.clear();
  written_ = 0;
  file_size_ = 0;
  loaded_ = true;
}

StatusOr<std::string_view> IndexFile::Entries(const SegmentPlace& place, uint64_t i, uint64_t n,
                                              char* buffer) {
  DOHLE_CHECK(n > 0 && i + n <= count());
  if (i >= written_) return std::string_view(pending_).substr((i - written_) * entry_size_, n * entry_size_);
  if (!place.may_block && !file_.is_open()) return UnavailableError("{} is not open", place.Path(suffix_));
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, file_.OpenForReading(place, suffix_));
  const uint64_t position = i * entry_size_;
  const size_t wanted = std::min(n, written_ - i) * entry_size_;
  DOHLE_ASSIGN_OR_RETURN(const size_t read, place.may_block ? file->ReadAt(position, buffer, wanted)
                                                            : file->ReadAtIfCached(position, buffer, wanted));
  if (read >= entry_size_) return std::string_view(buffer, read - read % entry_size_);
  if (!place.may_block) return UnavailableError("{} is not in the page cache", place.Path(suffix_));
  return DataLossError("the index file {} is too short for its number of entries", place.Path(suffix_));
}

StatusOr<IndexFile::Prefix> IndexFile::FindPrefix(const SegmentPlace& place,
                                                  absl::FunctionRef<bool(std::string_view entry)> belongs) {
  DOHLE_CHECK(loaded_);
  Prefix prefix;
  std::array<char, kSearchedBytes> buffer;
  const uint64_t at_once = buffer.size() / entry_size_;
  uint64_t low = 0;
  uint64_t high = count();
  // A consumer reads a segment from front to back, so the first read covers the entries after the previous result.
  bool use_hint = previous_prefix_count_ > 0 && previous_prefix_count_ <= high;
  while (low < high) {
    uint64_t first = low + (high - low) / 2;
    uint64_t wanted = 1;
    if (high - low <= at_once) {
      // A range of a few hundred entries is read at once, because a system call costs more than searching them.
      first = low;
      wanted = high - low;
    } else if (std::exchange(use_hint, false)) {
      first = previous_prefix_count_ - std::min<uint64_t>(previous_prefix_count_, kEntriesBeforeHint);
      wanted = std::min(at_once, high - first);
    }
    DOHLE_ASSIGN_OR_RETURN(const std::string_view entries, Entries(place, first, wanted, buffer.data()));
    const uint64_t read = entries.size() / entry_size_;
    DOHLE_CHECK(read > 0 && first + read <= high);  // Otherwise, the search would not terminate.
    uint64_t belonging = 0;
    for (uint64_t end = read; belonging < end;) {
      const uint64_t middle = belonging + (end - belonging) / 2;
      const std::string_view entry = entries.substr(middle * entry_size_, entry_size_);
      if (!belongs(entry)) {
        end = middle;
        continue;
      }
      belonging = middle + 1;
      prefix.count = first + belonging;
      entry.copy(prefix.last.data(), entry.size());
    }
    if (belonging < read) high = first + belonging;
    if (belonging > 0) low = first + belonging;
  }
  DOHLE_CHECK(prefix.count <= count());
  previous_prefix_count_ = static_cast<uint32_t>(prefix.count);
  return prefix;
}

StatusOr<std::string> IndexFile::ReadFile(const SegmentPlace& place) {
  std::string bytes(count() * entry_size_, '\0');
  if (bytes.empty()) return bytes;
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, Open(place));
  DOHLE_ASSIGN_OR_RETURN(const size_t read, file->ReadAt(0, bytes.data(), bytes.size()));
  bytes.resize(read);
  return bytes;
}

Status IndexFile::Write(const SegmentPlace& place) {
  if (pending_.empty()) return OkStatus();
  DOHLE_CHECK(pending_.size() % entry_size_ == 0);
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, Open(place));
  const uint64_t position = written_ * entry_size_;
  file_.MarkWritten();
  DOHLE_RETURN_IF_ERROR(file->WriteAt(position, std::string_view(pending_)));
  written_ += pending_.size() / entry_size_;
  file_size_ = std::max(file_size_, position + pending_.size());
  pending_.clear();
  pending_.shrink_to_fit();
  return OkStatus();
}

Status IndexFile::Trim(const SegmentPlace& place) {
  DOHLE_RETURN_IF_ERROR(Write(place));
  const uint64_t used = written_ * entry_size_;
  DOHLE_CHECK(used <= file_size_);  // The truncation must not append zeros, which end an index.
  if (file_size_ == used) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, Open(place));
  file_.MarkWritten();
  DOHLE_RETURN_IF_ERROR(file->Truncate(used));
  file_size_ = used;
  return OkStatus();
}

void IndexFile::DropPending(uint64_t count) {
  DOHLE_CHECK(count >= written_ && count <= this->count());
  pending_.resize((count - written_) * entry_size_);
}

void IndexFile::Rewind(uint64_t count) {
  DOHLE_CHECK(count <= this->count());
  if (count >= written_) return DropPending(count);
  pending_.clear();
  written_ = count;
}

Status IndexFile::Truncate(const SegmentPlace& place, uint64_t count) {
  const bool cut = count < written_;
  Rewind(count);
  return cut ? Trim(place) : OkStatus();
}

}  // namespace dohle::storage
