#include "broker/storage/partition_listing.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using PartitionListingTest = testing::SegmentsFixture;

TEST_F(PartitionListingTest, InstallsSwapFilesAndRemovesTemporaryFiles) {
  AddSegment({1000, 1000});
  ASSERT_TRUE(directory_.PlaceOf(Offset(0)).RenameFiles(kSwapSuffix).ok());
  for (const std::string& path :
       {PathOf(1, ".log"), PathOf(2, ".log"), PathOf(0, ".log.deleted"), PathOf(2, ".log.cleaned")})
    ASSERT_TRUE(file_system_.WriteFileAtomically(path, "").ok());
  const PartitionListing listing = CleanUpAndList(directory_).value();
  EXPECT_TRUE(listing.compaction_completed);
  EXPECT_EQ(listing.OffsetsOf(kLogSuffix), (std::set<Offset>{Offset(0), Offset(2)}));
  EXPECT_EQ(listing.files.size(), 4u);
}

TEST_F(PartitionListingTest, AnInterruptedRepairIsNotARemoval) {
  ASSERT_TRUE(Segment::Create(directory_.PlaceOf(Offset(0), kRepairSuffix), 0).ok());
  const PartitionListing listing = CleanUpAndList(directory_).value();
  EXPECT_FALSE(listing.compaction_completed);
  EXPECT_TRUE(listing.files.empty());
}

}  // namespace
}  // namespace dohle::storage
