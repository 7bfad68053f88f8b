#include "broker/archive/tiering/testing/tiering_fixture.h"
#include "broker/storage/set_aside.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "broker/storage/unverified_copy.h"

namespace dohle::archive {
namespace {

using storage::testing::SimpleBatch;

class UnverifiedCopyTest : public TieringTest {
 protected:
  UnverifiedCopyTest() {
    const std::string metadata = fmt::format("version: 0\ntopic_id: {}\n", ToString(topic_id_));
    EXPECT_EQ(files_.WriteFileAtomically("/data-0/t-0/partition.metadata", metadata), OkStatus());
  }
  // Makes the replica a follower that finds its leader's first local record at the offset `end`.
  void SkipTo(int64_t end) {
    Lead(partition(), {2}, 2, 1);
    Publish(1);
    const storage::RemotePrefix prefix{Offset(0), Offset(end), 0, {{LeaderEpoch(0), Offset(0)}}};
    ASSERT_EQ(Run(partition().follower().StartAfter(LeaderEpoch(1), prefix, /*diverged=*/false)), OkStatus());
  }
  // Uploads all `records` and one more, which the replica then lacks.
  void UploadAndFallBehind(int records) {
    UploadAndKeep(records + 2);
    ASSERT_EQ(log().TruncateTo(Offset(records)), OkStatus());
    partition().local_log().OnTruncation();
  }
  // Sets a copy of the whole log aside, as a reassignment does, and returns its directory.
  std::string CopyAsFormerReplica(char digit) {
    const std::string path = fmt::format("/data-0/t-0.{}-stray", std::string(32, digit));
    EXPECT_EQ(files_.CreateDirectories(path), OkStatus());
    const auto entries = files_.List("/data-0/t-0");
    for (const env::DirectoryEntry& entry : *entries) {
      const auto content = files_.ReadFileToString("/data-0/t-0/" + entry.name);
      EXPECT_EQ(files_.WriteFileAtomically(env::JoinPath(path, entry.name), *content), OkStatus());
    }
    EXPECT_EQ(storage::MarkUnverified(log(), path, log().archived_end()), OkStatus());
    EXPECT_EQ(storage::SettleSetAside(files_, path), OkStatus());
    return path;
  }
  // Returns the base offsets of the segments that are still set aside, after a full disk has tried to remove them.
  std::vector<int64_t> KeptSegments() {
    const auto no_retention = [](const TopicPartition&) { return int64_t{0}; };
    EXPECT_EQ(storage::RemoveExpiredSetAside(files_, "/data-0", INT64_MAX / 2, true, no_retention),
              OkStatus());
    std::vector<int64_t> bases;
    const auto copies = storage::ListUnverifiedCopies(files_, "/data-0");
    for (const storage::UnverifiedCopy& copy : *copies) {
      for (const auto& segment : copy.segments) bases.push_back(segment.base_offset.value());
    }
    return bases;
  }

  env::FileSystem& files_ = node_.env().file_system;
};

TEST_F(UnverifiedCopyTest, StaysUntilItHasReplacedADamagedChunk) {
  UploadAndFallBehind(3);
  bucket_.objects().at(KeyAt(1))[70] ^= 1;
  SkipTo(4);
  Wait(20);
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{1});
  EXPECT_EQ(catalog_.suspects.size(), 1u);
  Lose(1);
  Wait(60);
  EXPECT_TRUE(IsIntact(1));
  EXPECT_EQ(files_.List("/data-0")->size(), 1u);
}

TEST_F(UnverifiedCopyTest, KeepsRecordsThatAreNotUploadedOnlyIfTheReplicasMayHaveLostThem) {
  UploadAndKeep(3);
  Publish(0, NodeId(1));
  const std::string redundant = CopyAsFormerReplica('1');
  Wait(20);
  EXPECT_FALSE(files_.Exists(redundant));
  Publish(0, kNoNode);
  const std::string last = CopyAsFormerReplica('2');
  Wait(20);
  EXPECT_FALSE(files_.Exists(last + "/00000000000000000001.log"));
  EXPECT_TRUE(files_.Exists(last + "/00000000000000000002.log"));
  EXPECT_TRUE(storage::ListUnverifiedCopies(files_, "/data-0")->empty());
}

TEST_F(UnverifiedCopyTest, KeepsRecordsThatAreNotUploadedWhileTheMetadataMayBeOutdated) {
  UploadAndKeep(3);
  Publish(0, NodeId(1));
  outdated_ = true;
  const std::string path = CopyAsFormerReplica('1');
  Wait(20);
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{2});
  outdated_ = false;
  Wait(60);
  EXPECT_FALSE(files_.Exists(path));
}

TEST_F(UnverifiedCopyTest, KeepsTheOutcomeOfTransactions) {
  config_.local_retention_bytes = -1;
  Publish();
  std::string batch = storage::testing::ProducerBatchOf(7, 0, 0, 1, /*transactional=*/true);
  std::string marker = storage::testing::MarkerBatch(7, 0, /*abort=*/true);
  ASSERT_TRUE(Run(partition().Append(batch, {})).ok());
  ASSERT_TRUE(Run(partition().Append(marker, {.origin = storage::AppendOrigin::kCoordinator})).ok());
  UploadAndFallBehind(2);
  SkipTo(4);
  Lose(0);
  Wait(20);
  const Chunk chunk = ChunkAt(0);
  const auto footer = Run(reader_.DownloadFooter(id_, chunk));
  ASSERT_EQ(footer.status(), OkStatus());
  EXPECT_EQ(footer->aborted.size(), 1u);
}

TEST_F(UnverifiedCopyTest, ADamagedSegmentIsNeverUploadedAndNeverRemoved) {
  UploadAndFallBehind(3);
  ASSERT_TRUE(node_.disk().Corrupt("/data-0/t-0/00000000000000000001.log", 70));
  SkipTo(4);
  Lose(1);
  Wait(60);
  EXPECT_FALSE(IsIntact(1));
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{1});
}

TEST_F(UnverifiedCopyTest, StaysIfTheChunkHasOtherRecords) {
  UploadAndFallBehind(3);
  std::string other = SimpleBatch(1, 1000, 10, 'x');
  kafka::SetPartitionLeaderEpoch(other.data(), LeaderEpoch(0));
  ASSERT_EQ(files_.WriteFileAtomically("/data-0/t-0/00000000000000000000.log", other), OkStatus());
  SkipTo(4);
  Wait(60);
  EXPECT_EQ(KeptSegments(), std::vector<int64_t>{0});
}

TEST_F(UnverifiedCopyTest, ExpiresOnlyOnceTheArchiveIsKnownToBeCleared) {
  UploadAndFallBehind(3);
  catalog_.health = {ArchiveProblem::kWrongArchive};
  catalog_.catalog = {.sequence = 9};
  SkipTo(4);
  Wait(20);
  EXPECT_FALSE(KeptSegments().empty());
  catalog_.health = {ArchiveProblem::kNone};
  Wait(20);
  EXPECT_EQ(files_.List("/data-0")->size(), 2u);
  EXPECT_TRUE(KeptSegments().empty());
  EXPECT_EQ(files_.List("/data-0")->size(), 1u);
}

}  // namespace
}  // namespace dohle::archive
