#include "lib/link/broker_messages.h"

#include <gtest/gtest.h>

namespace dohle::link {
namespace {

const TopicId kEncodedTopicId = *Uuid::Parse("bGlua2VkLWNsdXN0ZXItMQ");
const Problem kEncodedProblem{Reason::kTopicTruncated, "orders", 2, "The source has lost records."};

TEST(LinkBrokerMessagesTest, AMirrorKeepsEveryMemberAndShowsItsSource) {
  for (const std::optional<Problem>& stopped : {std::optional(kEncodedProblem), std::optional<Problem>()}) {
    const Mirror mirror{"a cluster", kEncodedTopicId, Phase::kFinishing, 1, 2, 3, stopped, 4, 5, 6};
    EXPECT_EQ(ParseMirror(EncodeMirror(mirror)), mirror);
    EXPECT_TRUE(EncodeMirror(mirror).starts_with("a cluster "));
  }
}

TEST(LinkBrokerMessagesTest, AReportKeepsEveryMember) {
  const CopyReport copy{kEncodedTopicId,  1, {{2, 3}}, 4, 5, true, 6, 7, 8, true, {{9, 10, 11}},
                        {kEncodedProblem}};
  const ImportReport imports{{{12, 13}},
                             {{kEncodedTopicId, 14, "A group is behind.", 15}},
                             {{"billing", GroupStatus::State::kMoved, true}},
                             16,
                             {kEncodedProblem}};
  const BrokerReport report{17, {copy}, imports};
  EXPECT_EQ(ParseReport(EncodeReport(report)), report);
}

TEST(LinkBrokerMessagesTest, RefusesEveryTruncatedMessage) {
  const std::string report = EncodeReport({1, {{.topic_id = kEncodedTopicId}}, {}}),
                    mirror = EncodeMirror({});
  for (size_t size = 0; size < report.size(); ++size)
    EXPECT_FALSE(ParseReport(report.substr(0, size))) << size;
  for (size_t size = 0; size < mirror.size(); ++size)
    EXPECT_FALSE(ParseMirror(mirror.substr(0, size))) << size;
}

}  // namespace
}  // namespace dohle::link
