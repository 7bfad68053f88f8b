// kSanitized is true in builds with AddressSanitizer or ThreadSanitizer. These builds are much slower, so
// tests use the constant to adjust their time limits.
#pragma once

namespace dohle {

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
inline constexpr bool kSanitized = true;
#elif defined(__has_feature)
inline constexpr bool kSanitized = __has_feature(address_sanitizer) || __has_feature(thread_sanitizer);
#else
inline constexpr bool kSanitized = false;
#endif

}  // namespace dohle
