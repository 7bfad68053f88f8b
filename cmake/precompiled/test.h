// The part of the precompiled header that tests add.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cmake/precompiled/common.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::precompiled {

// Nothing calls this function. See common.h for its purpose.
inline void UseAssertions(const std::string& text, std::string_view view, int number, int64_t offset,
                          size_t size, const absl::Status& status, const std::vector<int32_t>& numbers) {
  EXPECT_EQ(text, text) << text << number << offset << size << status;
  EXPECT_EQ(view, view);
  EXPECT_EQ(number, number);
  EXPECT_EQ(offset, number);
  EXPECT_EQ(offset, offset);
  EXPECT_EQ(size, 1u);
  EXPECT_EQ(size, size);
  EXPECT_EQ(status.code(), status.code());
  EXPECT_EQ(numbers, numbers);
  EXPECT_TRUE(status.ok());
  EXPECT_THAT(text, testing::HasSubstr("a"));
}

}  // namespace dohle::precompiled
