#include "broker/storage/files/own_files.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include "broker/storage/partition_listing.h"
#include "broker/storage/testing/test_directory.h"

namespace dohle::storage {
namespace {

class OwnFilesTest : public ::testing::Test {
 protected:
  std::string PathOf(const std::string& name) const { return directory_.path() + "/" + name; }
  void Write(const std::string& name) {
    ASSERT_TRUE(files_.CreateDirectories(env::ParentPath(PathOf(name))).ok());
    ASSERT_TRUE(files_.WriteFileAtomically(PathOf(name), "").ok());
  }
  std::vector<std::string> List(const std::string& name) {
    std::vector<std::string> names;
    const auto entries = files_.List(PathOf(name));
    for (const env::DirectoryEntry& entry : entries.value()) names.push_back(entry.name);
    return names;
  }

  testing::TestDirectory directory_;
  env::FileSystem& files_ = directory_.file_system();
  const std::string segment_ = SegmentFileName(Offset(0), kLogSuffix);
};

TEST_F(OwnFilesTest, RemovesAllFilesOfALog) {
  for (const std::string& name : std::vector<std::string>{
           segment_, segment_ + ".repair.cleaned", "partition.metadata", "leader-epoch-checkpoint.tmp",
           "dohle-first-segment-7", "00000000000000000007-0000000001.checkpoint"})
    Write("t-0.x-delete/" + name);
  ASSERT_TRUE(RemoveOwnFiles(files_, PathOf("t-0.x-delete")).ok());
  EXPECT_TRUE(List("").empty());
  EXPECT_TRUE(RemoveOwnFiles(files_, PathOf("t-0.x-delete")).ok());
}

TEST_F(OwnFilesTest, KeepsForeignFiles) {
  for (const std::string& name : {segment_, segment_ + ".bak", "saved/" + segment_})
    Write("t-0.x-delete/" + name);
  ASSERT_TRUE(RemoveOwnFiles(files_, PathOf("t-0.x-delete")).ok());
  EXPECT_EQ(List("t-0.x-stray"), (std::vector<std::string>{segment_ + ".bak", "saved"}));
  EXPECT_EQ(List("t-0.x-stray/saved").size(), 1u);
  EXPECT_TRUE(IsForeignDirectory(files_, PathOf("t-0.x-stray")));
}

TEST_F(OwnFilesTest, KeepsALinkToALog) {
  Write("elsewhere/" + segment_);
  ASSERT_EQ(::symlink("elsewhere", PathOf("t-0.x-delete").c_str()), 0);
  ASSERT_TRUE(RemoveOwnFiles(files_, PathOf("t-0.x-delete")).ok());
  EXPECT_EQ(List(""), (std::vector<std::string>{"elsewhere", "t-0.x-stray"}));
}

TEST_F(OwnFilesTest, AFailedCreationKeepsADanglingLink) {
  ASSERT_EQ(::symlink("nowhere", PathOf("t-0").c_str()), 0);
  PartitionDirectory log(files_, {"t", PartitionIndex(0)}, PathOf("t-0"), Uuid(1, 2));
  EXPECT_TRUE(absl::IsDataLoss(log.Create([] { return OkStatus(); })));
  EXPECT_EQ(List(""), std::vector<std::string>{"t-0"});
}

TEST_F(OwnFilesTest, AStartKeepsACopyOfASegment) {
  Write("t-0/" + segment_ + ".mine.deleted");
  const PartitionDirectory log(files_, {"t", PartitionIndex(0)}, PathOf("t-0"));
  EXPECT_TRUE(CleanUpAndList(log).value().files.empty());
  EXPECT_EQ(List("t-0").size(), 1u);
}

}  // namespace
}  // namespace dohle::storage
