// Limits the memory that decoding a message from an untrusted sender may allocate.
//
//   DecodeLimit limit(32 << 20);
//   Status status = Decode(reader, version, &request);  // Fails if the arrays need more than 32 MiB.
//   size_t bytes = limit.used_bytes();
//
// While the object exists, every Reader on the same thread charges the arrays that it decodes to the limit,
// before they are allocated. A coroutine must therefore not keep the object across a suspension.
#pragma once

#include <cstddef>

namespace dohle::kafka {

class DecodeLimit {
 public:
  // Small elements are charged more than their size, because a handler builds a result for each of them.
  static constexpr size_t kMinBytesPerNumber = 32;
  static constexpr size_t kMinBytesPerStruct = 64;  // This minimum also applies to strings.

  explicit DecodeLimit(size_t max_bytes);
  DecodeLimit(const DecodeLimit&) = delete;
  DecodeLimit& operator=(const DecodeLimit&) = delete;
  ~DecodeLimit();

  size_t used_bytes() const { return used_bytes_; }
  // Returns the memory that the arrays really take, including the overhead of the allocator.
  size_t allocated_bytes() const { return allocated_bytes_; }
  // Returns true if an array did not fit.
  bool exceeded() const { return exceeded_; }

  // Charges an array to the innermost limit of this thread, if there is one. Returns false if the array does
  // not fit. `element_bytes` is the size of one decoded element.
  static bool ChargeArray(size_t length, size_t element_bytes);

 private:
  const size_t max_bytes_;
  size_t used_bytes_ = 0, allocated_bytes_ = 0;
  bool exceeded_ = false;
  DecodeLimit* const outer_;
};

}  // namespace dohle::kafka
