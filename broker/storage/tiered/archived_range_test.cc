#include "broker/storage/tiered/archived_range.h"

#include <gtest/gtest.h>

namespace dohle::storage {
namespace {

TEST(AgreedEndTest, EndsAfterTheLastOffsetWithTheSameEpoch) {
  const auto at = [](int32_t epoch, int64_t offset) {
    return EpochStart{LeaderEpoch(epoch), Offset(offset)};
  };
  const ArchivedRange archived{Offset(10), Offset(50), {at(1, 10), at(3, 30)}};
  const auto agreed = [&](const std::vector<EpochStart>& epochs, int64_t start, int64_t end) {
    return AgreedEnd(archived, epochs, Offset(start), Offset(end)).value();
  };
  EXPECT_EQ(agreed({at(0, 0), at(1, 5), at(3, 30), at(4, 50)}, 0, 90), 50);
  EXPECT_EQ(agreed({at(3, 35)}, 35, 40), 40);
  EXPECT_EQ(agreed({at(1, 0)}, 0, 90), 30);
  EXPECT_EQ(agreed({at(1, 0), at(4, 20)}, 0, 90), 20);
  EXPECT_EQ(agreed({at(1, 0), at(3, 30), at(4, 45)}, 0, 90), 45);
  EXPECT_EQ(agreed({at(1, 12), at(3, 33)}, 0, 90), 50);
  EXPECT_EQ(agreed({at(2, 0)}, 0, 90), 10);
  EXPECT_EQ(agreed({at(9, 60)}, 60, 90), 50);
}

}  // namespace
}  // namespace dohle::storage
