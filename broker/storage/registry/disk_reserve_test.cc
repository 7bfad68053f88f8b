#include "broker/storage/registry/disk_reserve.h"

#include <gtest/gtest.h>

#include "lib/env/sim/sim_world.h"
#include "lib/kafka/volume_reserve.h"

namespace dohle::storage {
namespace {

class DiskReserveTest : public ::testing::Test {
 protected:
  DiskReserveTest() {
    node_.disk().set_capacity(64'000);
    EXPECT_TRUE(file_system_.CreateDirectories("/data").ok());
  }
  // Writes as much as `use` may, and returns the free space.
  uint64_t Fill(SpaceUse use) {
    const auto file = file_system_.Open("/data/records", env::OpenMode::kCreate).value();
    while (reserve_.Claim(use, 100).ok() && file->WriteAt(*file->Size(), std::string(100, 'x')).ok())
      continue;
    return node_.disk().Space().free_bytes;
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("node");
  env::FileSystem& file_system_ = node_.env().file_system;
  DiskReserve reserve_{file_system_, "/data"};
};

TEST_F(DiskReserveTest, SizeDependsOnTheVolume) {
  EXPECT_EQ(kafka::VolumeReserveBytes(64 << 20), 16 << 20);
  EXPECT_EQ(kafka::VolumeReserveBytes(256 << 20), 32 << 20);
  EXPECT_EQ(kafka::VolumeReserveBytes(uint64_t{10} << 30), 512 << 20);
  EXPECT_EQ(kafka::VolumeReserveBytes(uint64_t{1} << 40), 1 << 30);
}

TEST_F(DiskReserveTest, EachUseLeavesSpaceForTheNext) {
  EXPECT_EQ(Fill(SpaceUse::kNewRecords), 16'000U);
  EXPECT_TRUE(reserve_.low());
  EXPECT_EQ(Fill(SpaceUse::kReplication), 12'000U);
  EXPECT_EQ(Fill(SpaceUse::kCoordination), 8'000U);
  EXPECT_EQ(Fill(SpaceUse::kReplicatedCoordination), 6'000U);
  EXPECT_EQ(Fill(SpaceUse::kCompaction), 4'000U);
  ASSERT_TRUE(file_system_.Remove("/data/records").ok());
  reserve_.Measure();
  EXPECT_FALSE(reserve_.low());
  EXPECT_TRUE(reserve_.Claim(SpaceUse::kNewRecords, 100).ok());
}

TEST_F(DiskReserveTest, MeasuresOnlyAfterAnEighthOfTheSpaceIsClaimed) {
  reserve_.Measure();
  node_.disk().set_capacity(100);
  int claims = 0;
  while (reserve_.Claim(SpaceUse::kNewRecords, 100).ok()) ++claims;
  EXPECT_EQ(claims, 48'000 / 8 / 100);
}

}  // namespace
}  // namespace dohle::storage
