#include "broker/storage/log_loader.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using LogLoaderTest = testing::SegmentsFixture;

TEST_F(LogLoaderTest, ReturnsThePartsOfARecoveredLog) {
  AddSegment({1000, 1000}, 1);
  AddSegment({1000}, 2);
  LogOpenOptions options{&file_system_, directory_.path(), directory_.partition(),
                         std::make_shared<LogConfig>()};
  options.log_start_offset = Offset(1);
  const LogState state = LoadLog(options).value();
  EXPECT_EQ(state.segments.size(), 2u);
  EXPECT_EQ(state.offsets.start(), Offset(1));
  EXPECT_EQ(state.offsets.end(), Offset(3));
  EXPECT_EQ(state.offsets.unflushed_bytes(), 3 * batch_bytes_);
  EXPECT_EQ(state.epochs.cache().latest(), LeaderEpoch(2));
  EXPECT_TRUE(state.findings == LoadFindings());
}

TEST_F(LogLoaderTest, ADamagedBaseOffsetCannotMakeTheLogEndBelowItsStart) {
  end_ = Offset(100);
  AddSegment({1000, 1000});
  Overwrite(PathOf(100, kLogSuffix), batch_bytes_, std::string(8, '\0'));
  LogOpenOptions options{&file_system_, directory_.path(), directory_.partition(),
                         std::make_shared<LogConfig>()};
  options.clean_shutdown = true;
  EXPECT_EQ(LoadLog(options)->offsets.end(), Offset(101));
}

}  // namespace
}  // namespace dohle::storage
