// Iterates over the batch headers of a segment file without reading the records between them. One read covers
// the headers of several small batches, whereas each large batch costs a read of its own.
#pragma once

#include <array>
#include <cstdint>

#include "broker/storage/segment/batch_header.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// This class is not thread-safe.
class BatchScanner {
 public:
  // Scans the bytes [position, limit) of `file`, which must outlive the scanner. If `may_block` is false,
  // Next() returns kUnavailable when a header is not in the page cache.
  BatchScanner(const env::File& file, uint64_t position, uint64_t limit, bool may_block = true)
      : file_(file), next_(position), limit_(limit), may_block_(may_block) {}

  // Advances to the next batch, which header() and position() then describe. Returns false at the limit.
  // Returns kDataLoss if the bytes at position() are not a plausible batch that ends within the limit. It
  // does not check CRCs.
  StatusOr<bool> Next();
  const BatchHeader& header() const { return header_; }
  uint64_t position() const { return position_; }

 private:
  Status Fill();

  const env::File& file_;
  BatchHeader header_;
  uint64_t position_ = 0;
  uint64_t next_;
  uint64_t limit_;
  uint64_t window_start_ = 0;
  size_t window_size_ = 0;
  bool may_block_;
  std::array<char, 2048> window_;
};

}  // namespace dohle::storage
