// Generates logs with groups of both protocols and their conversions, removes records as the log cleaner may, and
// loads the result.
#include <gtest/gtest.h>

#include <random>
#include <set>

#include "broker/coordinator/testing/consumer_text.h"
#include "broker/coordinator/testing/shard_harness.h"
#include "broker/coordinator/testing/shard_text.h"
#include "lib/env/posix/testing/test_seed.h"
#include "lib/kafka/codec.h"
#include "tests/support/test_scale.h"

namespace dohle::coordinator {
namespace {

using GeneratedLog = std::vector<ShardHarness::Logged>;

struct LoadedLog {
  std::string state;
  std::vector<Record> repairs;
};

LoadedLog LoadGeneratedLog(const GeneratedLog& log) {
  const GroupConfig config;
  CountingRandom random;
  GroupShard shard(config, random);
  shard.StartLoading({});
  for (const ShardHarness::Logged& logged : log) {
    const std::optional<std::string_view> value = logged.record.value;
    EXPECT_TRUE(shard.Replay(Offset(logged.offset), kNoProducerId, logged.record.key, value).ok());
  }
  LoadedLog loaded;
  for (const Write& write : shard.OnLoaded({}).writes)
    loaded.repairs.insert(loaded.repairs.end(), write.records.begin(), write.records.end());
  // A group that has nothing but its ID is skipped. It exists only as long as the log has its deleted offsets.
  const std::vector<std::string> lines = Split(DumpDurable(shard), '\n');
  for (size_t i = 0; i < lines.size(); ++i) {
    const bool has_content = i + 1 < lines.size() && lines[i + 1].starts_with(" ");
    if (lines[i].starts_with(" ") || has_content) loaded.state += Shorten(lines[i]) + "\n";
  }
  return loaded;
}

class CompactionTest : public testing::Test {
 protected:
  size_t Below(size_t bound) { return chance_() % bound; }
  std::string OneOf(std::initializer_list<const char*> options) {
    return std::data(options)[Below(options.size())];
  }

  // Returns a log that ends after a complete write.
  GeneratedLog Generate();
  // Returns requests that the members of `group` could send now.
  std::vector<std::string> RequestsOfMembers(const Group& group);
  std::string RequestOfOutsider(const std::string& group_id);
  // Compacts the records from `begin` to `end - 1`, with the keys of all records before `horizon`.
  GeneratedLog Compact(const GeneratedLog& log, size_t begin, size_t end, size_t horizon);

  const uint64_t seed_ = env::TestSeed();
  std::mt19937_64 chance_{seed_};
};

std::vector<std::string> CompactionTest::RequestsOfMembers(const Group& group) {
  const std::string in = " group=" + group.id();
  if (group.member_count() == 0) return {};
  if (const auto* classic = GroupAs<const ClassicGroup>(&group)) {
    if (Below(3) == 0) return {"leave" + in + " members=" + Shorten(classic->members().back().id)};
    std::vector<std::string> requests;
    for (const Member& member : classic->members())
      requests.push_back("join" + in + " protocols=range:t1 member=" + Shorten(member.id));
    const std::string leader = Shorten(*classic->leader());
    const int32_t generation = classic->generation() + (group.Is(GroupState::kCompletingRebalance) ? 0 : 1);
    requests.push_back("advance ms=0");
    requests.push_back(
        fmt::format("sync{0} member={1} generation={2} assign={1}:t1-0+t1-1", in, leader, generation));
    return requests;
  }
  const ConsumerMember& member =
      *GroupAs<const ConsumerGroup>(&group)->SortedMembers()[Below(group.member_count())];
  const std::string from = in + " member=" + Shorten(member.id);
  const std::string owned = " owned=" + ShowPartitionSet(member.current.assigned);
  if (Below(3) == 0) return {"leave" + in + " members=" + Shorten(member.id)};
  if (Below(4) == 0)
    return {fmt::format("commit{} generation={} offsets=t1-{}:{}", from, member.current.epoch, Below(4),
                        Below(99))};
  if (member.is_classic())
    return {"join" + from + owned + " protocols=range:" + OneOf({"t1", "t1", "t1+t2"})};
  if (member.metadata.instance_id && Below(3) == 0)
    return {"consume" + from + " epoch=-2 instance=" + *member.metadata.instance_id};
  return {fmt::format("consume{}{} epoch={}", from, owned, std::max(member.current.epoch, 1))};
}

std::string CompactionTest::RequestOfOutsider(const std::string& group_id) {
  const std::string in = " group=" + group_id;
  switch (Below(9)) {
    case 0:
    case 1:
      return "join" + in + " version=3 protocols=range:t1" + OneOf({"", "", " instance=i"});
    case 2:
    case 3:
      return "consume" + in + " epoch=0 member=" + OneOf({"m", "n", "o"}) +
             OneOf({" topics=t1", " topics=t1+t2", " regex=t.*", " topics=t1 instance=i"});
    case 4:
      return "commit" + in + " offsets=t2-0:" + std::to_string(Below(99));
    case 5:
      return OneOf({"delete-groups groups=g,h", "delete-offsets group=g of=t2-0", "expire", "reload"});
    case 6:
      return "topic name=t1 partitions=" + OneOf({"4", "6"});
    default:
      return "advance ms=" + OneOf({"0", "0", "1000", "11000", "70000"});
  }
}

GeneratedLog CompactionTest::Generate() {
  GroupConfig config;
  config.group_initial_rebalance_delay_ms = 0;
  config.offsets_retention_minutes = 2;
  ShardHarness harness(config);
  std::string history;
  for (size_t step = 0, steps = 20 + Below(100); step < steps; ++step) {
    const std::string group_id = OneOf({"g", "g", "h"});
    std::vector<std::string> commands;
    if (Below(2) == 0)
      harness.shard().Visit(group_id,
                            [&](const GroupView& view) { commands = RequestsOfMembers(view.group); });
    if (commands.empty()) commands.push_back(RequestOfOutsider(group_id));
    if (Below(12) == 0) {
      commands.insert(commands.begin(), "hold");
      commands.push_back(RequestOfOutsider(group_id));
      commands.push_back("fail-writes");
    }
    for (const std::string& command : commands) history += command + "\n" + harness.Run(command);
  }
  // The members of a classic group may differ from its record after a failed write, as in Apache Kafka.
  const std::string running = Shorten(DumpDurable(harness.shard()));
  const std::string loaded = LoadGeneratedLog(harness.log()).state;
  for (const std::string& line : Split(running, '\n')) {
    if (!line.starts_with("  consumer ") && line.find(" target-epoch=") == std::string::npos) continue;
    EXPECT_NE(loaded.find(line + "\n"), std::string::npos) << line << "\n" << loaded << history;
  }
  GeneratedLog log = harness.log();
  // No conversion or failed write may leave a member without a timer.
  harness.Run("advance ms=1900000");
  EXPECT_EQ(harness.waiting(), 0u) << history;
  for (const char* group_id : {"g", "h"})
    harness.shard().Visit(
        group_id, [&](const GroupView& view) { EXPECT_EQ(view.group.member_count(), 0u) << history; });
  return log;
}

GeneratedLog CompactionTest::Compact(const GeneratedLog& log, size_t begin, size_t end, size_t horizon) {
  std::map<std::string_view, size_t> newest;
  for (size_t i = 0; i < horizon; ++i) newest[log[i].record.key] = i;
  const bool tombstones_have_expired = Below(2) == 0;
  GeneratedLog compacted;
  std::set<std::string_view> kept_keys;
  for (size_t i = 0; i < log.size(); ++i) {
    const Record& record = log[i].record;
    // The cleaner removes a tombstone only after the older records of its key.
    const bool has_expired = tombstones_have_expired && !record.value && !kept_keys.contains(record.key);
    if (i >= begin && i < end && (newest[record.key] > i || has_expired)) continue;
    kept_keys.insert(record.key);
    compacted.push_back(log[i]);
  }
  return compacted;
}

TEST_F(CompactionTest, AnyCompactedRangeLoadsTheSameState) {
  SCOPED_TRACE(testing::Message() << "DOHLE_SEED=" << seed_);
  std::set<std::pair<int16_t, bool>> kinds;
  size_t upgrades = 0;
  size_t downgrades = 0;
  for (int round = 0; round < Scaled(25, 400) && !HasFailure(); ++round) {
    const GeneratedLog log = Generate();
    for (const ShardHarness::Logged& logged : log) {
      const std::string text = ShowRecord(logged.record);
      kinds.emplace(kafka::CoordinatorRecordType(logged.record.key), logged.record.value.has_value());
      if (text.find(" classic=") != std::string::npos) ++upgrades;
      if (text.find("departed-member") != std::string::npos) ++downgrades;
    }
    const LoadedLog expected = LoadGeneratedLog(log);
    ASSERT_TRUE(expected.repairs.empty());
    GeneratedLog compacted;
    for (int pass = 0; pass < 20; ++pass) {
      if (pass % 2 == 0) compacted = log;  // Every second pass compacts the result of the previous one.
      const size_t end = Below(compacted.size() + 1);
      compacted = Compact(compacted, Below(end + 1), end, end + Below(compacted.size() - end + 1));
      const LoadedLog loaded = LoadGeneratedLog(compacted);
      ASSERT_EQ(loaded.state, expected.state) << "in round " << round << ", pass " << pass;
      ASSERT_TRUE(loaded.repairs.empty());
    }
  }
  EXPECT_EQ(kinds.size(), 17u)
      << "values and tombstones of the types 1 to 8 and 16 must occur, except values of type 4";
  EXPECT_GT(upgrades, 5u);
  EXPECT_GT(downgrades, 2u);
}

// A loader that the cleaner overtakes can read a record and miss its tombstone.
TEST_F(CompactionTest, ALogThatLacksAnyRecordsIsRepairedOnce) {
  SCOPED_TRACE(testing::Message() << "DOHLE_SEED=" << seed_);
  size_t repaired_logs = 0;
  for (int round = 0; round < Scaled(15, 200) && !HasFailure(); ++round) {
    const GeneratedLog log = Generate();
    for (int pass = 0; pass < 10; ++pass) {
      GeneratedLog damaged = log;
      std::erase_if(damaged, [this](const ShardHarness::Logged&) { return Below(4) == 0; });
      const LoadedLog loaded = LoadGeneratedLog(damaged);
      if (!loaded.repairs.empty()) ++repaired_logs;
      auto offset = static_cast<int64_t>(log.size());
      for (const Record& record : loaded.repairs) damaged.push_back({offset++, record});
      const LoadedLog again = LoadGeneratedLog(damaged);
      ASSERT_EQ(again.state, loaded.state) << "in round " << round << ", pass " << pass;
      ASSERT_TRUE(again.repairs.empty());
    }
  }
  EXPECT_GT(repaired_logs, 10u);
}

}  // namespace
}  // namespace dohle::coordinator
