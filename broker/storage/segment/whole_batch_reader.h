// Reads the complete batches of a segment file, including their records.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>

#include "broker/storage/segment/batch_header.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// Reads batches sequentially through a large buffer. It does not check CRCs. This class is not thread-safe.
class WholeBatchReader {
 public:
  // This size is large enough for efficient disk reads, and small enough to stay in the CPU cache.
  static constexpr size_t kReadBytes = 256 << 10;
  // Reads the bytes [position, limit) of `file`, which must outlive the reader.
  WholeBatchReader(const env::File& file, uint64_t position, uint64_t limit, size_t read_bytes = kReadBytes)
      : file_(file), position_(position), limit_(limit), read_bytes_(read_bytes) {
    DOHLE_CHECK(position <= limit);
  }

  uint64_t position() const { return position_; }

  // Makes the reader accept a large length only if another batch or the limit follows it. Otherwise, one
  // flipped bit in a length could make the reader allocate a gigabyte.
  void ConfirmLargeLengths() { confirm_large_lengths_ = true; }

  // Returns the next batch, which is valid until the next call. Returns an empty view at the limit, or if the
  // next bytes are not a complete and plausible batch. Blocks.
  StatusOr<std::string_view> Next() {
    DOHLE_ASSIGN_OR_RETURN(const bool has_header, EnsureBuffered(kBatchHeaderBytes));
    if (!has_header) return std::string_view();
    const BatchHeader header = DecodeBatchHeader(buffer_.get() + used_);
    if (!header.plausible() || static_cast<uint64_t>(header.size()) > kMaxBatchBytes)
      return std::string_view();
    const auto size = static_cast<size_t>(header.size());
    if (confirm_large_lengths_ && size > kLargeBatchBytes && position_ + size < limit_) {
      char following[kBatchHeaderBytes] = {};
      DOHLE_RETURN_IF_ERROR(file_.ReadAt(position_ + size, following, sizeof(following)).status());
      if (!DecodeBatchHeader(following).plausible()) return std::string_view();
    }
    DOHLE_ASSIGN_OR_RETURN(const bool has_batch, EnsureBuffered(size));
    if (!has_batch) return std::string_view();
    const std::string_view batch(buffer_.get() + used_, size);
    used_ += size;
    position_ += size;
    return batch;
  }

 private:
  // A larger length is treated as corruption. A stored batch cannot exceed the size of a Produce request
  // (socket.request.max.bytes).
  static constexpr uint64_t kMaxBatchBytes = uint64_t{1} << 30;
  static constexpr size_t kLargeBatchBytes = 8 << 20;
  StatusOr<bool> EnsureBuffered(size_t size) {
    DOHLE_CHECK(used_ <= filled_ && filled_ <= capacity_);
    if (filled_ - used_ >= size) return true;
    if (limit_ - position_ < size) return false;
    filled_ -= used_;
    const size_t target =
        static_cast<size_t>(std::min<uint64_t>(std::max(size, read_bytes_), limit_ - position_));
    if (target > capacity_) {
      // The buffer is not zeroed, because a recovery reads gigabytes through such buffers.
      auto larger = std::make_unique_for_overwrite<char[]>(target);
      if (filled_ > 0) std::memcpy(larger.get(), buffer_.get() + used_, filled_);
      buffer_ = std::move(larger);
      capacity_ = target;
    } else if (filled_ > 0) {
      std::memmove(buffer_.get(), buffer_.get() + used_, filled_);
    }
    used_ = 0;
    DOHLE_ASSIGN_OR_RETURN(const size_t read,
                           file_.ReadAt(position_ + filled_, buffer_.get() + filled_, target - filled_));
    filled_ += read;
    return filled_ >= size;
  }

  const env::File& file_;
  uint64_t position_;
  uint64_t limit_;
  size_t read_bytes_;
  std::unique_ptr<char[]> buffer_;
  size_t capacity_ = 0;
  size_t used_ = 0;
  size_t filled_ = 0;
  bool confirm_large_lengths_ = false;
};

}  // namespace dohle::storage
