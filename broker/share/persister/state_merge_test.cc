#include "broker/share/persister/state_merge.h"

#include <gtest/gtest.h>
#include <limits>
#include <map>
#include <random>

namespace dohle::share {
namespace {

using enum DeliveryState;

TEST(StateMergeTest, TheDeliveryCountDecidesBeforeTheState) {
  const std::vector<StateBatch> merged = MergeBatches({{Offset(0), Offset(9), kAcknowledged, 1},
                                                       {Offset(4), Offset(5), kAvailable, 2},
                                                       {Offset(8), Offset(12), kAvailable, 1}},
                                                      Offset(2));
  const std::vector<StateBatch> expected = {{Offset(2), Offset(3), kAcknowledged, 1},
                                            {Offset(4), Offset(5), kAvailable, 2},
                                            {Offset(6), Offset(9), kAcknowledged, 1},
                                            {Offset(10), Offset(12), kAvailable, 1}};
  EXPECT_EQ(merged, expected);
}

TEST(StateMergeTest, ABatchMayEndAtTheLargestOffset) {
  const Offset largest(std::numeric_limits<int64_t>::max());
  const std::vector<StateBatch> expected = {{Offset(0), largest, kArchived, 1}};
  EXPECT_EQ(
      MergeBatches({{Offset(5), largest, kAvailable, 1}, {Offset(-7), largest, kArchived, 1}}, kNoOffset),
      expected);
}

TEST(StateMergeTest, AgreesWithAModelThatTracksEachOffset) {
  for (unsigned seed = 0; seed < 2000; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    std::minstd_rand random(seed + 1);
    const auto below = [&](int limit) {
      return static_cast<int>(random() / 16 % static_cast<unsigned>(limit));
    };
    const Offset start(below(10) - 1);
    std::vector<StateBatch> batches;
    std::map<Offset, std::pair<int16_t, DeliveryState>> model;
    for (int i = below(8); i > 0; --i) {
      const Offset first(below(30));
      const StateBatch batch{first, first + (below(12) - 1), DeliveryState(2 * below(3)),
                             static_cast<int16_t>(below(3))};
      batches.push_back(batch);
      for (Offset offset = std::max(first, start); offset <= batch.last_offset; ++offset)
        model[offset] = std::max(model[offset], {batch.delivery_count, batch.state});
    }
    std::vector<StateBatch> expected;
    for (const auto& [offset, value] : model) {
      const auto before = model.find(offset - 1);
      if (before == model.end() || before->second != value)
        expected.push_back({offset, offset, value.second, value.first});
      expected.back().last_offset = offset;
    }
    ASSERT_EQ(MergeBatches(batches, start), expected);
  }
}

TEST(CutStateTest, KeepsOnlyTheProgressBelowTheEnd) {
  const ShareState state{.start_offset = Offset(10),
                         .batches = {{Offset(12), Offset(15), DeliveryState::kAcknowledged, 1},
                                     {Offset(18), Offset(19), DeliveryState::kAvailable, 2}}};
  EXPECT_FALSE(CutState(state, Offset(20)));
  EXPECT_FALSE(CutState({.start_offset = Offset(10)}, Offset(10)));
  EXPECT_FALSE(CutState({}, Offset(0)));
  EXPECT_TRUE(CutState(state, Offset(14)) ==
              (ShareState{.start_offset = Offset(10),
                          .delivery_complete_count = 2,
                          .batches = {{Offset(12), Offset(13), DeliveryState::kAcknowledged, 1}}}));
  EXPECT_TRUE(CutState(state, Offset(4)) ==
              (ShareState{.start_offset = Offset(4), .delivery_complete_count = 0}));
}

}  // namespace
}  // namespace dohle::share
