#include "broker/server/fetch/fetch_session.h"

#include <gtest/gtest.h>

namespace dohle::server {
namespace {

FetchPartitionRequest Requested(const std::string& topic, int32_t partition, int64_t offset = 0) {
  FetchPartitionRequest request;
  request.key = {topic, TopicId(), PartitionIndex(partition)};
  request.fetch_offset = Offset(offset);
  return request;
}

std::string Order(const FetchSession& session) {
  std::string order;
  for (const auto& one : session.Partitions()) {
    order += one.key.topic + std::to_string(one.key.partition.value()) + "@" +
             std::to_string(one.fetch_offset.value()) + " ";
  }
  return order;
}

size_t Woken(FetchSession& session) {
  std::vector<FetchPartitionRequest> woken;
  session.WakeChanged(&woken);
  return woken.size();
}

FetchPartitionSummary Summary(int64_t high_watermark, bool records = false) {
  FetchPartitionSummary response;
  response.high_watermark = Offset(high_watermark);
  response.log_start_offset = Offset(0);
  response.has_records = records;
  return response;
}

TEST(FetchSessionTest, AddsUpdatesAndRemovesPartitions) {
  FetchSession session(1, false);
  session.Update({Requested("a", 0), Requested("b", 1)});
  EXPECT_EQ(Order(session), "a0@0 b1@0 ");
  session.Update({Requested("a", 0, 5), Requested("c", 2)});
  EXPECT_EQ(Order(session), "a0@5 b1@0 c2@0 ");
  session.Forget(Requested("b", 1).key);
  session.Forget(Requested("never", 1).key);
  EXPECT_EQ(Order(session), "a0@5 c2@0 ");
}

TEST(FetchSessionTest, RepeatsTheOffsetsOfAPartitionInANewLeaderEpoch) {
  FetchSession session(1, false);
  FetchPartitionRequest request = Requested("a", 0);
  for (const int32_t epoch : {1, 2}) {
    request.current_leader_epoch = LeaderEpoch(epoch);
    for (const bool is_first : {true, false}) {
      session.Update({request});
      EXPECT_EQ(session.RecordResponse(request.key, Summary(10)), is_first);
    }
  }
}

TEST(FetchSessionTest, ReportsOnlyChangedPartitions) {
  FetchSession session(1, false);
  session.Update({Requested("a", 0)});
  const FetchPartitionKey key = Requested("a", 0).key;
  EXPECT_TRUE(session.RecordResponse(key, Summary(10)));
  EXPECT_FALSE(session.RecordResponse(key, Summary(10)));
  EXPECT_TRUE(session.RecordResponse(key, Summary(11)));
  EXPECT_TRUE(session.RecordResponse(key, Summary(11, true)));
  FetchPartitionSummary error;
  error.has_error = true;
  EXPECT_TRUE(session.RecordResponse(key, error));
  EXPECT_TRUE(session.RecordResponse(key, Summary(11)));
}

TEST(FetchSessionTest, PartitionWithRecordsMovesToEnd) {
  FetchSession session(1, false);
  session.Update({Requested("a", 0), Requested("b", 0), Requested("c", 0)});
  session.RecordResponse(Requested("a", 0).key, Summary(1, true));
  EXPECT_EQ(Order(session), "b0@0 c0@0 a0@0 ");
}

TEST(FetchSessionTest, ReactivatesIdlePartitionAfterChange) {
  FetchSession session(1, false);
  session.Update({Requested("a", 0), Requested("b", 0), Requested("c", 0), Requested("d", 0)});
  std::vector<std::shared_ptr<std::atomic<uint64_t>>> changes;
  for (const char* topic : {"a", "b", "c"}) {
    changes.push_back(std::make_shared<std::atomic<uint64_t>>(5));
    session.MarkIdle(Requested(topic, 0).key, changes.back(), 5);
  }
  EXPECT_EQ(Order(session), "d0@0 ");
  EXPECT_EQ(session.size(), 4U);
  EXPECT_EQ(Woken(session), 0U);
  ++*changes[0];
  ++*changes[2];
  EXPECT_EQ(Woken(session), 2U);
  EXPECT_EQ(Order(session), "d0@0 a0@0 c0@0 ");
  session.Update({Requested("b", 0, 7)});
  EXPECT_EQ(Order(session), "d0@0 a0@0 c0@0 b0@7 ");
}

TEST(FetchSessionTest, DetectsChangeBeforePartitionBecameIdle) {
  FetchSession session(1, false);
  session.Update({Requested("a", 0)});
  session.MarkIdle(Requested("a", 0).key, std::make_shared<std::atomic<uint64_t>>(6), 5);
  EXPECT_EQ(Woken(session), 1U);
}

TEST(FetchSessionTest, IdlePartitionsCanBeRemovedAndReactivated) {
  FetchSession session(1, false);
  session.Update({Requested("a", 0), Requested("b", 0), Requested("c", 0)});
  const auto changes = std::make_shared<std::atomic<uint64_t>>(0);
  for (const char* topic : {"a", "b", "c"}) session.MarkIdle(Requested(topic, 0).key, changes, 0);
  session.Forget(Requested("a", 0).key);
  EXPECT_EQ(session.size(), 2U);
  session.SetListener(nullptr);
  EXPECT_EQ(session.Partitions().size(), 2U);
  EXPECT_EQ(Woken(session), 0U);
}

TEST(FetchSessionTest, IsReplacedBySameFetcherOrNewBrokerEpoch) {
  const FetchSession session(1, true, {NodeId(2), BrokerEpoch(7), "broker-2-fetcher-0"});
  EXPECT_TRUE(session.ReplacedBy({NodeId(2), BrokerEpoch(7), "broker-2-fetcher-0"}));
  EXPECT_FALSE(session.ReplacedBy({NodeId(2), BrokerEpoch(7), "broker-2-fetcher-1"}));
  EXPECT_TRUE(session.ReplacedBy({NodeId(2), BrokerEpoch(8), "broker-2-fetcher-1"}));
  EXPECT_FALSE(session.ReplacedBy({NodeId(3), BrokerEpoch(8), "broker-3-fetcher-0"}));
  EXPECT_FALSE(FetchSession(1, true).ReplacedBy({NodeId(2), BrokerEpoch(7), ""}))
      << "The session belongs to a consumer.";
}

TEST(FetchSessionTest, EpochStartsAtOneAndAdvances) {
  FetchSession session(1, false);
  EXPECT_EQ(session.epoch(), 1);
  session.AdvanceEpoch();
  EXPECT_EQ(session.epoch(), 2);
}

}  // namespace
}  // namespace dohle::server
