#include "lib/base/atomic_shared_ptr.h"

#include <gtest/gtest.h>

#include <thread>

namespace dohle {
namespace {

// The thread sanitizer also runs this test.
TEST(AtomicSharedPtrTest, AReaderOwnsTheValuesThatAnotherThreadReplaces) {
  constexpr int kLast = 10'000;
  AtomicSharedPtr<const int> shared;
  std::thread writer([&shared] {
    for (int i = 1; i <= kLast; ++i) shared.store(i % 2 == 0 ? std::make_shared<const int>(i) : nullptr);
  });
  for (int seen = 0; seen != kLast;) {
    const std::shared_ptr<const int> value = shared.load();
    if (value == nullptr) continue;
    EXPECT_GT(value.use_count(), 0);
    EXPECT_GE(*value, seen);
    seen = *value;
  }
  writer.join();
  EXPECT_EQ(shared.exchange(nullptr).use_count(), 1);
}

}  // namespace
}  // namespace dohle
