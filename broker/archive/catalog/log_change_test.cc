#include "broker/archive/catalog/log_change.h"

#include <gtest/gtest.h>

namespace dohle::archive {
namespace {

class LogChangeTest : public testing::Test {
 protected:
  using Epochs = std::vector<storage::EpochStart>;

  static storage::EpochStart Epoch(int epoch, int offset) { return {LeaderEpoch(epoch), Offset(offset)}; }
  static Chunk Range(int base, int end) {
    return {.base_offset = Offset(base), .end_offset = Offset(end), .record_bytes = 100};
  }

  void SetUp() override {
    ASSERT_TRUE(Apply({.append = Range(10, 20), .epochs = {Epoch(0, 0), Epoch(1, 5), Epoch(2, 15)}}).ok());
    ASSERT_TRUE(Apply({.append = Range(20, 30), .epochs = {Epoch(2, 20), Epoch(3, 25), Epoch(4, 30)}}).ok());
  }
  Status Apply(LogChange change) {
    if (catalog_.Find({}) != nullptr) change.expected_sequence = archived().sequence;
    ++catalog_.sequence;
    return ApplyChange(catalog_, change);
  }
  const ArchivedLog& archived() const { return *catalog_.Find({}); }
  bool HasObject(int base) const { return RefersTo(catalog_, {.base_offset = Offset(base)}); }

  Catalog catalog_;
};

TEST_F(LogChangeTest, AppendsKeepOnlyTheEpochsOfTheirRecords) {
  EXPECT_EQ(archived().epochs, (Epochs{Epoch(1, 10), Epoch(2, 15), Epoch(3, 25)}));
  EXPECT_EQ(archived().size_bytes, 200u);
  EXPECT_EQ(archived().Find(Offset(9)), nullptr);
  EXPECT_EQ(*archived().Find(Offset(20)), Range(20, 30));
  EXPECT_EQ(archived().Find(Offset(30)), nullptr);
}

TEST_F(LogChangeTest, ARefusedChangeHasNoEffect) {
  const ArchivedLog before = archived();
  EXPECT_TRUE(absl::IsAborted(Apply({.advance_start_to = Offset(20), .append = Range(31, 40)})));
  EXPECT_TRUE(absl::IsAborted(ApplyChange(catalog_, {.expected_sequence = 0, .truncate_to = Offset(0)})));
  EXPECT_FALSE(Apply({.append = Range(30, 30)}).ok());
  EXPECT_FALSE(Apply({.append = Range(30, 40), .epochs = {Epoch(1, 30)}}).ok());
  EXPECT_FALSE(Apply({.truncate_to = Offset(-1)}).ok());
  EXPECT_EQ(archived(), before);
}

TEST_F(LogChangeTest, APartlyRemovedChunkKeepsItsObject) {
  ASSERT_TRUE(Apply({.truncate_to = Offset(22), .advance_start_to = Offset(17)}).ok());
  EXPECT_TRUE(HasObject(10) && HasObject(20));
  EXPECT_EQ(archived().end_offset(), Offset(22));
  EXPECT_EQ(archived().highest_end_offset, Offset(30));
  EXPECT_EQ(archived().epochs, Epochs{Epoch(2, 17)});
  ASSERT_TRUE(Apply({.truncate_to = Offset(12)}).ok());
  EXPECT_FALSE(HasObject(10) || HasObject(20));
  EXPECT_EQ(archived().start_offset, Offset(12));
}

TEST_F(LogChangeTest, UploadsContinueAfterEverythingHasExpired) {
  ASSERT_TRUE(Apply({.advance_start_to = Offset(35)}).ok());
  EXPECT_EQ(archived().end_offset(), Offset(35));
  ASSERT_TRUE(Apply({.append = Range(50, 60)}).ok());
  EXPECT_EQ(archived().start_offset, Offset(50));
}

TEST_F(LogChangeTest, OnlyExactKeysAreParsed) {
  const std::string key = ChunkKey({}, Range(20, 30));
  EXPECT_TRUE(RefersTo(catalog_, ParseChunkKey(key).value()));
  EXPECT_FALSE(ParseChunkKey(key + "0"));
  EXPECT_FALSE(ParseChunkKey("old-" + key));
  EXPECT_FALSE(ParseChunkKey("chunks/notes.txt"));
}

}  // namespace
}  // namespace dohle::archive
