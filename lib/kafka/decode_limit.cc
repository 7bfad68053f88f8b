#include "lib/kafka/decode_limit.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace dohle::kafka {
namespace {

constexpr size_t kAllocatorBytes = 24;  // An allocation has a header, and its size is rounded up.

thread_local DecodeLimit* t_decode_limit = nullptr;

}  // namespace

DecodeLimit::DecodeLimit(size_t max_bytes)
    : max_bytes_(max_bytes), outer_(std::exchange(t_decode_limit, this)) {}

DecodeLimit::~DecodeLimit() { t_decode_limit = outer_; }

bool DecodeLimit::ChargeArray(size_t length, size_t element_bytes) {
  DecodeLimit* limit = t_decode_limit;
  if (limit == nullptr) return true;
  const size_t minimum = element_bytes <= sizeof(int64_t) ? kMinBytesPerNumber : kMinBytesPerStruct;
  const size_t bytes = length * std::max(element_bytes, minimum);
  if (bytes > limit->max_bytes_ - limit->used_bytes_) {
    limit->exceeded_ = true;
    return false;
  }
  limit->used_bytes_ += bytes;
  limit->allocated_bytes_ += length * element_bytes + kAllocatorBytes;
  return true;
}

}  // namespace dohle::kafka
