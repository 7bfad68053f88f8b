#include "broker/storage/segment/batch_scanner.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::storage {

Status BatchScanner::Fill() {
  const bool inside = next_ >= window_start_ && next_ + kBatchHeaderBytes <= window_start_ + window_size_;
  if (inside) return OkStatus();
  const size_t wanted = static_cast<size_t>(std::min<uint64_t>(window_.size(), limit_ - next_));
  DOHLE_ASSIGN_OR_RETURN(window_size_, may_block_ ? file_.ReadAt(next_, window_.data(), wanted)
                                                  : file_.ReadAtIfCached(next_, window_.data(), wanted));
  window_start_ = next_;
  if (window_size_ >= kBatchHeaderBytes) return OkStatus();
  if (!may_block_) return UnavailableError("batch header is not in the page cache");
  return DataLossError("the segment ends within the batch header at position {}", next_);
}

StatusOr<bool> BatchScanner::Next() {
  if (next_ >= limit_) return false;
  position_ = next_;
  if (limit_ - next_ < kBatchHeaderBytes)
    return DataLossError("the {} bytes at position {} are too few for a batch", limit_ - next_, next_);
  DOHLE_RETURN_IF_ERROR(Fill());
  DOHLE_CHECK(window_start_ <= next_ && next_ + kBatchHeaderBytes <= window_start_ + window_size_);
  header_ = DecodeBatchHeader(window_.data() + (next_ - window_start_));
  if (!header_.plausible()) return DataLossError("there is no v2 record batch at position {}", next_);
  const auto size = static_cast<uint64_t>(header_.size());
  if (size > limit_ - next_)
    return DataLossError("the batch at position {} has a size of {} bytes, but only {} bytes remain", next_,
                         size, limit_ - next_);
  next_ += size;
  return true;
}

}  // namespace dohle::storage
