#include "tests/product/promises/link_checker.h"

#include <gtest/gtest.h>

#include <string>

namespace dohle::product::promises {
namespace {

// The source has written the offsets 0 to 2 of orders-0 at 10, 20 and 30 s, and the mirror has all of them at 200 s.
class LinkCheckerTest : public testing::Test {
 protected:
  LinkCheckerTest() {
    source_.topics["orders"] = {};
    h_.standby.ended_ms = 300'000;
    h_.comparisons.push_back({.partition = orders_, .settled = true, .last = true});
    mirror().read_ms = original().read_ms = 200'000;
    for (int64_t offset = 0; offset < 3; ++offset) {
      const sim::RecordId id = Write(offset, 10'000 * (offset + 1));
      Append(original(), id);
      Append(mirror(), id);
    }
  }

  sim::RecordId Write(int64_t offset, int64_t at_ms) {
    sim::Transaction& written = source_.writes.transactions.emplace_back();
    written.records.push_back({.partition = orders_, .times = {at_ms, at_ms}, .offset = offset});
    written.commit = sim::CommitState::kAcknowledged;
    written.commit_times = {at_ms, at_ms};
    return {static_cast<int>(source_.writes.transactions.size()) - 1, 0};
  }
  static void Append(PartitionLog& log, sim::RecordId id) {
    log.records[log.end] = {.key = sim::ToValue(id), .id = id};
    log.committed.insert(log.end);
    log.stable_end = ++log.end;
  }
  static void Remove(PartitionLog& log, int64_t offset) {
    log.records.erase(offset);
    log.committed.erase(offset);
  }
  void ShortenMirror() {
    Remove(mirror(), 2);
    mirror().stable_end = mirror().end = 2;
  }
  PartitionLog& mirror() { return h_.comparisons.back().mirror; }
  PartitionLog& original() { return h_.comparisons.back().source; }
  void Promote(bool failover) {
    h_.promotions["orders"] = {.time_ms = 100'000, .failover = failover};
    source_.producers_moved_ms["orders"] = 100'000;
  }
  // The group receives offset 0 on the source, and the others on the standby.
  void MoveGroup() {
    source_.groups["orders"] = {.topic = "orders", .from_ms = 0};
    source_.groups["orders"].received_ms[{0, 0}] = 11'000;
    h_.standby.groups["orders"].received_ms = {{{1, 0}, 51'000}, {{2, 0}, 51'000}};
    GroupMove& move = h_.moves["orders"] = {.stopped_ms = 50'000, .started_ms = 50'000};
    move.last_on_source[0] = 1;
    move.left_at = move.last_on_source;
  }
  link::TopicStatus& Sample(int64_t at_ms, int64_t end) {
    LinkSample& sample = h_.samples.emplace_back(LinkSample{.at_ms = at_ms});
    sample.ends[orders_] = end;
    return sample.status.topics.emplace_back(
        link::TopicStatus{.name = "orders", .phase = link::Phase::kCopying});
  }
  // Returns the violated rules.
  std::string Verdict() const {
    std::string text;
    for (const std::string& violation : JudgeLink(source_, h_))
      text += violation.substr(0, violation.find(':', std::string_view("On the standby:").size()));
    return text;
  }

  const TopicPartition orders_{"orders", PartitionIndex(0)};
  History source_;
  LinkHistory h_;
};

TEST_F(LinkCheckerTest, AcceptsAnEqualCopyAndAnExactMove) {
  MoveGroup();
  EXPECT_EQ(Verdict(), "");
}

TEST_F(LinkCheckerTest, FindsAnotherTimestampOrOutcome) {
  mirror().committed.erase(1);
  EXPECT_EQ(Verdict(), "A transaction has another outcome in a mirror");
  mirror().committed.insert(1);
  ++mirror().records[2].timestamp_ms;
  EXPECT_EQ(Verdict(), "A mirror differs from its source");
}

TEST_F(LinkCheckerTest, OnlyCompactionMayRemoveARecord) {
  Remove(mirror(), 0);
  EXPECT_EQ(Verdict(), "A mirror lacks a record");
  source_.topics["orders"].compacted = true;
  EXPECT_EQ(Verdict(), "A mirror lacks a record");
  original().records[0].key = original().records[1].key;
  EXPECT_EQ(Verdict(), "");
}

TEST_F(LinkCheckerTest, AMirrorMayStartAfterItsSourceOnlyWhileRetentionIsDue) {
  Remove(mirror(), 0);
  mirror().start = 1;
  for (const int64_t retention_ms : {100'000, 150'000, 200'000}) {
    source_.topics["orders"].retention_ms = retention_ms;
    original().records[0].timestamp_ms = 10'000;
    EXPECT_EQ(Verdict(), retention_ms == 150'000 ? "" : "A mirror lacks a record") << retention_ms;
  }
}

TEST_F(LinkCheckerTest, FindsAMissedTombstone) {
  source_.topics["orders"].compacted = true;
  Remove(original(), 0);
  EXPECT_EQ(Verdict(), "A mirror keeps a deleted record");
}

TEST_F(LinkCheckerTest, ALossOfTheSourceExcusesNoMixture) {
  source_.destructions.push_back({.at_ms = 25'000, .first_offsets = {{orders_, 1}}});
  h_.comparisons.back().settled = false;
  ++mirror().records[1].timestamp_ms;
  EXPECT_EQ(Verdict(), "A mirror mixes two versions of its source");
  ShortenMirror();
  EXPECT_EQ(Verdict(), "");
}

TEST_F(LinkCheckerTest, RecordsThatTheSourceHasSetAsideCountAsLostOnlyInTheSecondTier) {
  h_.comparisons.back().settled = false;
  ++mirror().records[2].timestamp_ms;
  source_.set_aside_losses.insert(orders_);
  EXPECT_EQ(Verdict(), "A mirror differs from its source");
  source_.first_tier_until_ms = 25'000;
  EXPECT_EQ(Verdict(), "");
  h_.comparisons.back().settled = true;
  EXPECT_EQ(Verdict(), "A mirror differs from its source");
}

TEST_F(LinkCheckerTest, TheSourceMayReplaceOnlyALostMarker) {
  mirror().records[1].marker = original().records[1].marker = true;
  ++original().records[1].timestamp_ms;
  EXPECT_EQ(Verdict(), "A mirror differs from its sourceA mirror mixes two versions of its source");
  source_.destructions.push_back({.at_ms = 50'000, .first_offsets = {{orders_, 1}}});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(LinkCheckerTest, FindsAMirrorThatHasShrunk) {
  h_.comparisons.push_back(h_.comparisons.front());
  h_.comparisons.back().last = false;
  ShortenMirror();
  EXPECT_EQ(Verdict(), "A mirror has changed");
}

TEST_F(LinkCheckerTest, OnlyAFailoverMayLeaveOutRecordsAndOnlyThoseThatTheStatusAllows) {
  ShortenMirror();
  EXPECT_EQ(Verdict(), "A mirror does not catch up");
  Promote(/*failover=*/false);
  EXPECT_EQ(Verdict(), "A promotion has not waited for a record");
  Promote(/*failover=*/true);
  EXPECT_EQ(Verdict(), "");
  Sample(50'000, 3).complete_ms = 40'000;
  EXPECT_EQ(Verdict(), "A failover has lost more than the status has shown");
}

TEST_F(LinkCheckerTest, FindsAnOpenTransactionAfterAFailover) {
  Promote(/*failover=*/true);
  mirror().stable_end = 2;
  EXPECT_EQ(Verdict(), "A transaction stays open after a promotion");
}

TEST_F(LinkCheckerTest, FindsALostWriteAfterAPromotion) {
  Promote(/*failover=*/false);
  Write(3, 110'000);
  h_.standby.scans.push_back(
      {.partition = orders_, .began_ms = 200'000, .ended_ms = 200'000, .settled = true});
  EXPECT_EQ(Verdict(), "On the standby: A record with an intact copy is lost");
}

TEST_F(LinkCheckerTest, AGroupRepeatsRecordsOnlyAfterAnOutageAndNeverSkipsOne) {
  MoveGroup();
  h_.standby.groups["orders"].received_ms[{0, 0}] = 51'000;
  EXPECT_EQ(Verdict(), "A group has repeated a record after its move");
  h_.outages.push_back({30'000, 60'000});
  EXPECT_EQ(Verdict(), "");
  h_.standby.groups["orders"].received_ms.erase({1, 0});
  EXPECT_EQ(Verdict(), "A group has skipped a record in its move");
}

TEST_F(LinkCheckerTest, FindsChangedOffsetsOnEitherSide) {
  MoveGroup();
  h_.moves["orders"].last_on_source[0] = 3;
  EXPECT_EQ(Verdict(), "The link has changed the source");
  MoveGroup();
  h_.samples.push_back({.at_ms = 60'000, .committed = {{orders_, 3}}});
  h_.samples.push_back({.at_ms = 63'000, .committed = {{orders_, 1}}});
  EXPECT_EQ(Verdict(), "A group has gone back after its move");
}

TEST_F(LinkCheckerTest, TheLagMayBeUnknownButNotTooLow) {
  link::TopicStatus& topic = Sample(60'000, 2);
  EXPECT_EQ(Verdict(), "");
  topic.lag_records = 0;
  EXPECT_EQ(Verdict(), "The published lag in records is too low");
  topic.lag_records = 1;
  topic.lag_ms = 20'000;
  EXPECT_EQ(Verdict(), "The published lag in seconds is too low");
}

TEST_F(LinkCheckerTest, AMirrorStopsOnlyIfItsSourceHasLostRecords) {
  Sample(60'000, 3);
  h_.samples.back().status.problems.push_back({link::Reason::kTopicTruncated, "orders", 0});
  EXPECT_EQ(Verdict(), "A problem has no cause");
  source_.destructions.push_back({.at_ms = 50'000, .first_offsets = {{orders_, 2}}});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(LinkCheckerTest, AStallNeedsAProblemAndAProblemNeedsACondition) {
  for (int64_t at_ms = 40'000; at_ms <= 120'000; at_ms += 10'000) Sample(at_ms, 2);
  EXPECT_EQ(Verdict(), "The status hides a stalled mirror");
  for (LinkSample& sample : h_.samples) sample.status.problems.emplace_back();
  EXPECT_EQ(Verdict(), "");
  for (LinkSample& sample : h_.samples) sample.claims_health = true;
  EXPECT_EQ(Verdict(), "The condition hides a problem of the link");
}

}  // namespace
}  // namespace dohle::product::promises
