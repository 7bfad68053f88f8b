#include "lib/kafka/decode_limit.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace dohle::kafka {
namespace {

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
  if (bytes > limit->max_bytes_ - limit->used_bytes_) return false;
  limit->used_bytes_ += bytes;
  return true;
}

}  // namespace dohle::kafka
