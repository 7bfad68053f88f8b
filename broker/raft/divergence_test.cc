#include "broker/raft/divergence.h"

#include <gtest/gtest.h>

#include <vector>

namespace dohle::raft {
namespace {

constexpr LeaderEpoch kOld{5}, kNew{6};

// A log whose start offset is 0 again, as after a restart. It only knows the epochs after its oldest
// snapshot.
class RestartedLog : public LogView {
 public:
  OffsetAndEpoch End() const override { return {Offset(40), kNew}; }
  Offset StartOffset() const override { return Offset(0); }
  std::optional<OffsetAndEpoch> LatestSnapshot() const override { return OffsetAndEpoch{Offset(30), kNew}; }
  std::optional<OffsetAndEpoch> EarliestSnapshot() const override { return OffsetAndEpoch{Offset(20), kNew}; }
  OffsetAndEpoch EndOffsetForEpoch(LeaderEpoch epoch) const override {
    return epoch >= kNew ? End() : OffsetAndEpoch{Offset(20), epoch};
  }
};

// A former leader returns after a long time with records that were never replicated.
TEST(DivergenceTest, DetectsDivergenceBeforeEarliestSnapshot) {
  const RestartedLog log;
  EXPECT_EQ(CheckFetchPosition(log, Offset(15), kOld).snapshot, log.LatestSnapshot());
  const FetchPosition same = CheckFetchPosition(log, Offset(25), kNew);
  EXPECT_FALSE(same.snapshot || same.diverging);
}

}  // namespace
}  // namespace dohle::raft
