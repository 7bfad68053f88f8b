// Tests that the shared code can load, revert and delete a kind of group that it knows nothing about.
#include <gtest/gtest.h>

#include "broker/coordinator/testing/shard_harness.h"
#include "lib/kafka/codec.h"

namespace dohle::coordinator {
namespace {

constexpr int16_t kNoteRecordType = 100;

std::string NoteKey() {
  kafka::Writer key;
  key.Int16(kNoteRecordType);
  key.String("g", /*flexible=*/false);
  return key.Finish().bytes;
}

// The whole state of this group is one string.
struct NoteGroup final : Group {
  static constexpr GroupType kType = GroupType::kShare;
  using Group::Group;

  size_t member_bytes() const override { return note.size(); }
  std::vector<Record> Tombstones() const override { return {Record{NoteKey(), std::nullopt}}; }
  void Set(std::string next) {
    Remember([this, old = std::exchange(note, std::move(next))] { Set(old); });
  }

  std::string note;
};

class GroupKindTest : public testing::Test, public GroupKind {
 protected:
  GroupKindTest() {
    core_.AddKind(NoteGroup::kType, this, {kNoteRecordType});
    core_.set_loading(true);
    GroupReplay replay(core_);
    EXPECT_TRUE(replay.Replay(Offset(0), kNoProducerId, NoteKey(), "older").ok());
    EXPECT_TRUE(replay.Replay(Offset(1), kNoProducerId, NoteKey(), "loaded").ok());
    replay.Finish();
    core_.set_loading(false);
  }

  std::unique_ptr<Group> NewGroup(std::string id) const override {
    return std::make_unique<NoteGroup>(NoteGroup::kType, std::move(id));
  }
  std::vector<Record> Restore(Group& any, const NewestRecords& records) override {
    static_cast<NoteGroup&>(any).Set(records.at(NoteKey()).value);
    return {};
  }
  ErrorCode AcceptCommit(Group&, const Call&, const kafka::OffsetCommitRequest&, bool) override {
    return ErrorCode::kGroupIdNotFound;
  }

  NoteGroup& group() { return *core_.Find<NoteGroup>("g"); }
  WritePosition WriteNote(const std::string& note) {
    core_.BeginGroupWrite(group());
    group().Set(note);
    core_.AppendRecords({Record{NoteKey(), note}});
    return core_.TakeEffects().writes.at(0).position;
  }

  GroupConfig config_;
  CountingRandom random_;
  ShardCore core_{config_, random_, std::make_shared<GroupBudget>(1 << 20, 1 << 20)};
  GrowthAnnouncements growth_{core_, nullptr};
  GroupOffsets offsets_{core_, growth_};
};

TEST_F(GroupKindTest, OnlyTheFailedWritesAreReverted) {
  EXPECT_EQ(group().note, "loaded");
  const WritePosition kept = WriteNote("kept");
  const WritePosition failed = WriteNote("failed");
  WriteNote("later");
  core_.OnWritten(kept, 2);
  core_.OnWritesFailed(failed, ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(group().note, "kept");
  EXPECT_FALSE(group().HasUncommittedChanges());
}

TEST_F(GroupKindTest, ItsMemoryCountsTowardsTheLimit) {
  config_.max_member_bytes_per_group = group().note.size() + 1;
  EXPECT_EQ(core_.Reserve(group(), {.member_bytes = 1}), ErrorCode::kNone);
  EXPECT_EQ(core_.Reserve(group(), {.member_bytes = 2}), ErrorCode::kGroupMaxSizeReached);
}

TEST_F(GroupKindTest, TheKindDecidesAboutCommits) {
  kafka::OffsetCommitRequest request;
  request.group_id = "g";
  request.topics.emplace_back().partitions.emplace_back();
  offsets_.Commit({}, request);
  const auto response = std::get<kafka::OffsetCommitResponse>(core_.TakeEffects().replies.at(0).response);
  EXPECT_EQ(response.topics.at(0).partitions.at(0).error_code, Code(ErrorCode::kGroupIdNotFound));
}

TEST_F(GroupKindTest, AnEmptyGroupExpiresWithItsOwnTombstones) {
  offsets_.Expire();
  EXPECT_EQ(core_.TakeEffects().writes.at(0).records.at(0).key, NoteKey());
  EXPECT_EQ(core_.FindGroup("g"), nullptr);
}

}  // namespace
}  // namespace dohle::coordinator
