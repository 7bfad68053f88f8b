// DOHLE_CHECK(condition) prints the location and the condition and aborts if the condition is false. It is
// active in all builds. Use it only to detect programming errors, never to validate external input.
#pragma once

namespace dohle::internal {
[[noreturn]] void CheckFailed(const char* file, int line, const char* condition);
}  // namespace dohle::internal

#define DOHLE_CHECK(condition)                                        \
  do {                                                                \
    if (!(condition)) [[unlikely]]                                    \
      ::dohle::internal::CheckFailed(__FILE__, __LINE__, #condition); \
  } while (false)
