#include "broker/storage/files/partition_directory.h"

#include <gtest/gtest.h>

#include "broker/storage/testing/test_segments.h"

namespace dohle::storage {
namespace {

using NewDirectoryTest = testing::SegmentsFixture;

TEST_F(NewDirectoryTest, FailedCreationLeavesNothingAndCanBeRepeated) {
  PartitionDirectory directory(file_system_, {"n", PartitionIndex(0)}, "/d/n-0", Uuid(1, 2));
  EXPECT_FALSE(directory.Create([] { return MakeStatus(StatusCode::kResourceExhausted, "full"); }).ok());
  EXPECT_FALSE(directory.exists() || file_system_.Exists("/d/n-0") || directory.needs_flush());
  ASSERT_TRUE(directory.Create([] { return OkStatus(); }).ok());
  EXPECT_EQ(ReadPartitionMetadata(file_system_, "/d/n-0").value(), Uuid(1, 2));
  FlushPlan plan;
  directory.AddTo(plan);
  EXPECT_EQ(plan.directories, (std::vector<std::string>{"/d/n-0", "/d"}));
  directory.MarkChanged();
  directory.MarkFlushed(plan);
  EXPECT_TRUE(directory.needs_flush()) << "the change came after the plan";
}

TEST_F(NewDirectoryTest, DoesNotOverwriteAForeignDirectory) {
  PartitionDirectory directory(file_system_, directory_.partition(), directory_.path(), Uuid(1, 2));
  EXPECT_EQ(directory.Create([] { return OkStatus(); }).code(), StatusCode::kDataLoss);
  EXPECT_TRUE(file_system_.Exists(directory_.path()));
}

}  // namespace
}  // namespace dohle::storage
