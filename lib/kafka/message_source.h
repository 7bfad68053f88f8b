// Helper functions for the generated sources. Other code must not include this header.
#pragma once

#include <cstdint>
#include <new>
#include <string_view>
#include <vector>

#include "lib/kafka/reader.h"
#include "lib/kafka/writer.h"

namespace dohle::kafka {

// Returns the error for a version that `message` does not have.
absl::Status UnsupportedVersion(std::string_view message, int16_t version);

// Gives every field its default value. An assignment would do the same, but the compiler would have to build
// the assignment operators of several hundred structures.
template <typename Message>
void Reset(Message* message) {
  message->~Message();
  ::new (message) Message();
}

// Replaces the contents of `array` with `length` default elements. This compiles faster than resize(), which
// must also be able to move existing elements. Reader::ArrayLength() must have checked `length`.
template <typename Element>
void Refill(std::vector<Element>& array, int64_t length) {
  std::vector<Element>(static_cast<size_t>(length)).swap(array);
}

}  // namespace dohle::kafka
