// Runs the transcripts in testdata/consumer, and tests the properties that a transcript cannot show.
#include <gtest/gtest.h>

#include <random>

#include "broker/coordinator/testing/consumer_harness.h"
#include "broker/coordinator/testing/shard_text.h"
#include "lib/env/posix/testing/test_seed.h"
#include "tests/support/transcript.h"

namespace dohle::coordinator {
namespace {

class ConsumerScenario : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(ConsumerScenario, MatchesTranscript) {
  CheckTranscript(GetParam(), [](const std::string& line) {
    GroupConfig config;
    for (const std::string& word : Split(line, ' ')) {
      const std::string value = word.substr(word.find('=') + 1);
      if (word.starts_with("max-size=")) config.group_consumer_max_size = std::stoi(value);
      if (word.starts_with("member-bytes=")) config.max_member_bytes_per_group = std::stoul(value);
      if (word.starts_with("retention-minutes=")) config.offsets_retention_minutes = std::stoi(value);
    }
    return std::make_unique<ConsumerHarness>(config);
  });
}

INSTANTIATE_TEST_SUITE_P(Files, ConsumerScenario,
                         testing::ValuesIn(TranscriptFiles("broker/coordinator/testdata/consumer")),
                         [](const auto& file) { return file.param.stem().string(); });

// Returns the number after `key` in `text`.
int NumberAfter(const std::string& text, const std::string& key) {
  return std::stoi(text.substr(text.find(key) + key.size()));
}

int32_t CurrentEpochOf(const ConsumerHarness& harness, const std::string& member_id) {
  int32_t epoch = 1;
  harness.shard().Visit("g", [&](const GroupView& view) {
    const auto* group = GroupAs<const ConsumerGroup>(&view.group);
    const ConsumerMember* member = group == nullptr ? nullptr : group->FindMember(member_id);
    if (member != nullptr && member->current.epoch > 0) epoch = member->current.epoch;
  });
  return epoch;
}

std::string RandomConsumerCommand(std::mt19937_64& random, const ConsumerHarness& harness) {
  const auto pick = [&random](std::initializer_list<std::string_view> choices) {
    return std::string(choices.begin()[random() % choices.size()]);
  };
  const std::string member = pick({"a", "b", "c", "d", "e"});
  const std::string instance = pick({" instance=i", " instance=j"});
  const std::string subscription =
      pick({" topics=t", " topics=t,u", " topics=u regex=", " regex=t|u", " regex=u", " topics="});
  const std::string heartbeat = fmt::format("heartbeat {} epoch={}", member, CurrentEpochOf(harness, member));
  const std::string topic = "topic " + pick({"t", "u"});
  const std::vector<std::string> commands = {"join " + member + subscription,
                                             "join " + member + subscription + instance,
                                             heartbeat,
                                             heartbeat,
                                             heartbeat + " owned=",
                                             heartbeat + subscription,
                                             "heartbeat " + member + " epoch=-1",
                                             "heartbeat " + member + " epoch=-2" + instance,
                                             topic + " partitions=" + pick({"0", "3", "8"}),
                                             "advance ms=" + pick({"10", "1500", "20000"})};
  return commands[random() % commands.size()];
}

// The dump also checks that no partition has two owners.
TEST(ConsumerHeartbeatTest, FailedWritesRestoreTheStateAndCommittedWritesMatchTheReplay) {
  const uint64_t seed = env::TestSeed();
  SCOPED_TRACE(testing::Message() << "DOHLE_SEED=" << seed);
  std::mt19937_64 random(seed);
  ConsumerHarness harness;
  harness.Run("topic t partitions=4");
  for (int round = 0; round < 200; ++round) {
    const std::string before = harness.Dump();
    harness.Run("hold");
    for (uint64_t count = 1 + random() % 6; count > 0; --count)
      harness.Run(RandomConsumerCommand(random, harness));
    if (random() % 3 == 0) {
      harness.Run("fail-writes");
      ASSERT_EQ(harness.Dump(), before);
    }
    harness.Run("commit-writes");
    if (round % 10 == 9) {
      ASSERT_EQ(harness.CompareWithReplay(), "");
    }
  }
  // No reverted write has left a member without a session timer.
  harness.Run("advance ms=45000");
  EXPECT_EQ(harness.Run("list state=Assigning,Reconciling,Stable"), "groups:\n");
}

TEST(ConsumerHeartbeatTest, FailedWritesCancelTheTimersOfTheMembersThatTheyAdded) {
  const GroupConfig config;
  CountingRandom random;
  ShardCore core(config, random,
                 std::make_shared<GroupBudget>(config.max_bytes, config.max_bytes_per_address));
  ClassicMembership classic(core);
  const ChildGate children(core, nullptr);
  ConsumerMembership membership(core, classic, children, nullptr);
  ASSERT_EQ(core.TryCreateGroup(GroupType::kConsumer, "g", {.address = "host"}), ErrorCode::kNone);
  ConsumerGroup& group = *core.Find<ConsumerGroup>("g");
  const auto join = [&](std::string_view member_id) {
    ConsumerGroupWriter writer(core, group);
    const ConsumerMember& member = writer.SetMetadata(member_id, ConsumerMemberMetadata());
    writer.Append();
    membership.RenewSession(group, member);
    return member.session.session_timer;
  };
  const TimerId first = join("a");
  const TimerId second = join("b");
  EXPECT_EQ(core.TakeEffects().writes.size(), 2u);
  core.OnWritesFailed(core.committed() + 2, ErrorCode::kNotEnoughReplicas);
  EXPECT_TRUE(core.timers.IsArmed(first));
  EXPECT_FALSE(core.timers.IsArmed(second));
  // The first write has also created the group.
  core.OnWritesFailed(core.committed() + 1, ErrorCode::kNotEnoughReplicas);
  EXPECT_FALSE(core.timers.IsArmed(first));
}

TEST(ConsumerHeartbeatTest, WaitingForADeadOwnerCostsFewHeartbeatsAndEndsWithItsSession) {
  ConsumerHarness harness;
  harness.Run("topic t partitions=2");
  harness.Run("join a topics=t");
  std::string response = harness.Run("join b topics=t");
  int heartbeats = 0;
  int elapsed_ms = 0;
  for (; response.find("t-") == std::string::npos && heartbeats < 1000; ++heartbeats) {
    elapsed_ms += NumberAfter(response, "interval=");
    harness.Run(fmt::format("advance ms={}", NumberAfter(response, "interval=")));
    response = harness.Run("heartbeat b epoch=3");
  }
  EXPECT_LT(heartbeats, 80);
  EXPECT_GE(elapsed_ms, 45'000);
  EXPECT_LE(elapsed_ms, 45'100);
}

TEST(ConsumerHeartbeatTest, AStormOfJoinsSharesTargetsAndALargeTargetIsSplit) {
  ConsumerHarness harness;
  harness.Run("topic t partitions=3000");
  const std::string padding(200, 'x');
  int targets = 0;
  for (int i = 0; i < 1500; ++i)
    targets += harness.Run(fmt::format("join {}{} topics=t", padding, i)).find(" 6 ") != std::string::npos;
  EXPECT_EQ(targets, 1);
  harness.Run("advance ms=31");
  const std::string output = harness.Run("heartbeat " + padding + "1 epoch=2");
  EXPECT_TRUE(output.starts_with("write 7 7 "));
  EXPECT_NE(output.find(" 7\nwrite 7 "), std::string::npos);
  EXPECT_NE(output.find(" 7 6 8\n"), std::string::npos);
  EXPECT_EQ(harness.CompareWithReplay(), "");
}

}  // namespace
}  // namespace dohle::coordinator
