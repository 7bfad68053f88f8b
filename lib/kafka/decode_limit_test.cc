#include "lib/kafka/decode_limit.h"

#include <gtest/gtest.h>

#include <string>

#include "lib/kafka/codec.h"
#include "lib/kafka/messages/delete_groups_request.h"

namespace dohle::kafka {
namespace {

TEST(DecodeLimitTest, ChargesArraysOnlyWhileItExists) {
  DeleteGroupsRequest request;
  request.groups_names.resize(1000);
  const std::string bytes = EncodeToBytes(request, 2);
  {
    DecodeLimit limit(1500 * DecodeLimit::kMinBytesPerStruct);
    EXPECT_TRUE(DecodeFromBytes(bytes, 2, &request).ok());
    EXPECT_EQ(limit.used_bytes(), 1000 * DecodeLimit::kMinBytesPerStruct);
    EXPECT_EQ(limit.allocated_bytes() / 1000, sizeof(Text));
    EXPECT_FALSE(limit.exceeded());
    EXPECT_FALSE(DecodeFromBytes(bytes, 2, &request).ok());
    EXPECT_TRUE(limit.exceeded());
  }
  EXPECT_TRUE(DecodeFromBytes(bytes, 2, &request).ok());
}

}  // namespace
}  // namespace dohle::kafka
