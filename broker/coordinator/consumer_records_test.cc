#include "broker/coordinator/consumer/consumer_records.h"

#include <gtest/gtest.h>

#include "broker/coordinator/consumer/embedded_protocol.h"
#include "broker/coordinator/consumer/testing/fake_consumer_metadata.h"
#include "broker/coordinator/testing/consumer_text.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_group_current_member_assignment_value.h"
#include "lib/kafka/messages/consumer_group_member_metadata_value.h"

namespace dohle::coordinator {
namespace {

TEST(ConsumerRecords, KeepAllFieldsOfAMember) {
  const AssignedPartitions partitions = ParsePartitionSet("t1-0+t1-3+t2-1");
  ConsumerMember member;
  member.id = "m";
  member.metadata = {"instance", "rack",     "client",
                     "/host",    {"a", "b"}, "t.*",
                     7,          "range",    ClassicMemberMetadata{9, {{"sticky", "x"}, {"range", "y"}}}};
  member.current = {5,
                    4,
                    ReconciliationState::kUnrevokedPartitions,
                    {{partitions[0], 2}, {partitions[2], 5}},
                    {{partitions[1], 3}}};
  EXPECT_TRUE(*DecodeMemberRecord(*MemberRecord("g", member).value) == member.metadata);
  EXPECT_TRUE(*DecodeCurrentAssignmentRecord(*CurrentAssignmentRecord("g", member).value) == member.current);
  EXPECT_TRUE(*DecodeTargetRecord(*TargetRecord("g", "m", partitions).value) == partitions);
  member.metadata = {};
  EXPECT_TRUE(*DecodeMemberRecord(*MemberRecord("g", member).value) == member.metadata);
  const ResolvedRegex resolved{{"a", "b"}, 11, 12};
  EXPECT_TRUE(*DecodeRegexRecord(*RegexRecord("g", "t.*", resolved).value) == resolved);
  EXPECT_TRUE(RegexRecord("g", std::string(32'768, 'x'), resolved).encoding_failed);
}

TEST(ConsumerRecords, AcceptWhatOtherVersionsOfKafkaWrite) {
  kafka::ConsumerGroupMemberMetadataValue without_tags;
  without_tags.subscribed_topic_names = {"b", "a", "b"};
  const StatusOr<ConsumerMemberMetadata> metadata =
      DecodeMemberRecord(kafka::EncodeVersionPrefixed(without_tags, 0));
  EXPECT_FALSE(metadata->classic.has_value());
  EXPECT_EQ(metadata->topics, (std::vector<std::string>{"a", "b"}));

  kafka::ConsumerGroupCurrentMemberAssignmentValue without_epochs;
  without_epochs.member_epoch = 6;
  without_epochs.state = 3;
  without_epochs.assigned_partitions.push_back({Uuid(7, 1), {2, 0, 2}});
  const auto current = DecodeCurrentAssignmentRecord(kafka::EncodeVersionPrefixed(without_epochs, 0));
  EXPECT_EQ(ShowPartitionSet(current->assigned), "t1-0+t1-2");
  EXPECT_EQ(current->assigned[0].epoch, 6);
  EXPECT_TRUE(current->state == ReconciliationState::kUnknown);
}

TEST(EmbeddedProtocol, ReadsNewerVersionsAndSkipsMissingPartitions) {
  FakeConsumerMetadata topics;
  topics.SetTopic("t1", 2);
  std::string bytes = CooperativeSubscription("t2+t1+t2", "t1-1+t1-2+t2-0") + "future field";
  bytes[1] = 9;
  const std::optional<EmbeddedSubscription> subscription = ReadEmbeddedSubscription(bytes, topics);
  ASSERT_TRUE(subscription.has_value());
  EXPECT_EQ(subscription->topics, (std::vector<std::string>{"t1", "t2"}));
  EXPECT_EQ(ShowPartitionSet(subscription->owned), "t1-1");
  EXPECT_FALSE(ReadEmbeddedSubscription(bytes.substr(0, 9), topics).has_value());
  EXPECT_FALSE(ReadEmbeddedSubscription("", topics).has_value());
}

TEST(EmbeddedProtocol, WritesTheAssignmentInTheVersionOfTheSubscription) {
  FakeConsumerMetadata topics;
  topics.SetTopic("t1", 2);
  ConsumerMember member;
  for (const AssignedPartition& partition : ParsePartitionSet("t1-1+t2-0"))
    member.current.assigned.push_back({partition, 1});
  for (const char version : {'\0', '\1', '\3', '\7'}) {
    member.metadata.classic = ClassicMemberMetadata{1, {{"range", std::string{'\0', version}}}};
    const std::string bytes = WriteEmbeddedAssignment(member, topics);
    EXPECT_EQ(bytes[1], std::min(version, '\3'));
    EXPECT_EQ(ShowClassicAssignment(bytes), "t1-1");
  }
}

TEST(EmbeddedSubscriptionLimit, RefusesAMillionTopics) {
  const FakeConsumerMetadata topics;
  // A subscription of version 0 has the number of topics, their names, and null as its user data.
  const auto subscription = [](char count_in_64k) {
    std::string bytes = {'\0', '\0', '\0', count_in_64k, '\0', '\0'};
    for (int i = 0; i < count_in_64k * 65'536; ++i) bytes.append("\0\6orders", 8);
    return bytes + std::string(4, '\xff');
  };
  EXPECT_TRUE(ReadEmbeddedSubscription(subscription(1), topics).has_value());
  EXPECT_FALSE(ReadEmbeddedSubscription(subscription(16), topics).has_value());
}

}  // namespace
}  // namespace dohle::coordinator
