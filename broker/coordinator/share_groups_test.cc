// Runs the transcripts in testdata/share, and compares the records of share groups with Kafka's format.
#include <gtest/gtest.h>

#include "broker/coordinator/share/share_group.h"
#include "broker/coordinator/testing/shard_text.h"
#include "broker/coordinator/testing/share_harness.h"
#include "lib/kafka/messages/share_group_current_member_assignment_key.h"
#include "lib/kafka/messages/share_group_member_metadata_key.h"
#include "lib/kafka/messages/share_group_metadata_key.h"
#include "lib/kafka/messages/share_group_state_partition_metadata_key.h"
#include "lib/kafka/messages/share_group_target_assignment_member_key.h"
#include "lib/kafka/messages/share_group_target_assignment_metadata_key.h"
#include "lib/kafka/messages/share_group_target_assignment_metadata_value.h"
#include "tests/support/transcript.h"

namespace dohle::coordinator {
namespace {

class ShareScenario : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(ShareScenario, MatchesTranscript) {
  CheckTranscript(GetParam(), [](const std::string& line) {
    GroupConfig config;
    for (const std::string& word : Split(line, ' ')) {
      const std::string value = word.substr(word.find('=') + 1);
      if (word.starts_with("max-size=")) config.group_share_max_size = std::stoi(value);
      if (word.starts_with("retention-minutes=")) config.offsets_retention_minutes = std::stoi(value);
      if (word.starts_with("member-bytes=")) config.max_member_bytes_per_group = std::stoul(value);
    }
    return std::make_unique<ShareHarness>(config);
  });
}

INSTANTIATE_TEST_SUITE_P(Files, ShareScenario,
                         testing::ValuesIn(TranscriptFiles("broker/coordinator/testdata/share")),
                         [](const auto& file) { return file.param.stem().string(); });

TEST(ShareRecords, HaveTheKeysOfKafkasSchemasAndKeepAllFields) {
  ShareGroup group("g");
  const AssignedPartition partition{Uuid(1, 2), 3};
  const ShareMember& member = group.SetMetadata("m", {"rack", "client", "/host", {"a", "b"}});
  group.SetTarget("m", {partition});
  group.SetCurrent("m", {5, 4, ReconciliationState::kStable, {{partition, 5}}});
  group.SetAssignmentEpoch(5, 77);
  group.SetStateTopics({{Uuid(1, 2), {"a", {2}, {0, 1}}}, {Uuid(3, 4), {.name = "b", .deleting = true}}});
  const auto key = [](const auto& generated) { return *kafka::TryEncodeCoordinatorKey(generated); };
  EXPECT_EQ(group.EncodeMetadata(member).key, key(kafka::ShareGroupMemberMetadataKey{"g", "m"}));
  EXPECT_EQ(group.EncodeEpoch().key, key(kafka::ShareGroupMetadataKey{"g"}));
  EXPECT_EQ(group.EncodeTargetEpoch().key, key(kafka::ShareGroupTargetAssignmentMetadataKey{"g"}));
  EXPECT_EQ(group.EncodeTarget(member).key, key(kafka::ShareGroupTargetAssignmentMemberKey{"g", "m"}));
  EXPECT_EQ(group.EncodeCurrent(member).key, key(kafka::ShareGroupCurrentMemberAssignmentKey{"g", "m"}));
  EXPECT_EQ(group.EncodeStateTopics().key, key(kafka::ShareGroupStatePartitionMetadataKey{"g"}));
  EXPECT_EQ(group.EncodeTargetEpoch().value,
            kafka::EncodeVersionPrefixed(kafka::ShareGroupTargetAssignmentMetadataValue{5, 77}, 0));
  EXPECT_TRUE(*DecodeShareMemberRecord(*group.EncodeMetadata(member).value) == member.metadata);
  EXPECT_TRUE(*DecodeShareTargetRecord(*group.EncodeTarget(member).value) == member.target);
  EXPECT_TRUE(*DecodeShareAssignmentRecord(*group.EncodeCurrent(member).value) == member.current);
  EXPECT_TRUE(*DecodeShareTopicsRecord(*group.EncodeStateTopics().value) == group.state_topics());
}

}  // namespace
}  // namespace dohle::coordinator
