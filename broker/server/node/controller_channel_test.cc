#include "broker/server/node/controller_channel.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/node/alter_partition_sender.h"
#include "broker/server/node/own_broker_epoch.h"
#include "broker/server/node/producer_id_allocator.h"
#include "lib/env/sim/sim_world.h"
#include "lib/kafka/client/testing/test_broker.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/allocate_producer_ids_request.h"
#include "lib/kafka/messages/allocate_producer_ids_response.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"
#include "lib/kafka/messages/envelope_request.h"
#include "lib/kafka/messages/envelope_response.h"

namespace dohle::server {
namespace {

using kafka::AlterPartitionRequest;
using kafka::AlterPartitionResponse;
using kafka::BrokerHeartbeatRequest;
using kafka::BrokerHeartbeatResponse;
using kafka::ErrorCode;
using replica::IsrProposal;
using replica::IsrUpdateResult;

constexpr uint16_t kPort = 9093;
constexpr int16_t kNobodySays = 999;  // A pseudo error code that makes a fake controller never respond.

// Simulates a broker-only node and two fake controllers.
class ControllerChannelTest : public testing::Test {
 protected:
  ControllerChannelTest() : world_(7), node_(world_.AddNode("broker")) {
    world_.network().set_partial_io(false);
    for (int i = 0; i < 2; ++i) {
      hosts_.push_back(&world_.AddNode(Host(i)));
      controllers_.push_back(std::make_unique<kafka::client::TestBroker>(*hosts_.back(), kPort));
      controllers_[i]->On<BrokerHeartbeatRequest, BrokerHeartbeatResponse>(
          [this, i](const BrokerHeartbeatRequest&, int16_t) -> std::optional<BrokerHeartbeatResponse> {
            ++asked_[i];
            if (says_[i] == kNobodySays) return std::nullopt;
            BrokerHeartbeatResponse response;
            response.error_code = says_[i];
            response.is_fenced = i == 0;
            return response;
          });
    }
    channel_ = std::make_unique<ControllerChannel>(ControllerChannelOptions{"2", {"CONTROLLER"}}, nullptr,
                                                   node_.env());
  }
  ~ControllerChannelTest() override {
    node_.Crash(env::SimNode::CrashKind::kProcess);
    for (env::SimNode* host : hosts_) {
      if (host->running()) host->Crash(env::SimNode::CrashKind::kProcess);
    }
  }

  static std::string Host(int i) { return i == 0 ? "controller-0" : "controller-1"; }
  env::Executor& executor() { return *node_.env().executors.front(); }

  static env::Task<void> TellOf(ControllerChannel* channel, metadata::QuorumLeader leader) {
    co_await channel->OnLeaderChange(std::move(leader));
  }
  void Elect(int i) {
    metadata::QuorumLeader leader;
    leader.id = NodeId(i);
    leader.epoch = LeaderEpoch(++epoch_);
    leader.endpoints = {{"OTHER", "nowhere", 1}, {"CONTROLLER", Host(i), kPort}};
    env::Spawn(executor(), TellOf(channel_.get(), std::move(leader)));
  }

  // Holds is_fenced from the response. Only controller 0 sets it, so it identifies the responding controller.
  using Result = std::optional<StatusOr<bool>>;
  static env::Task<void> Beat(ControllerChannel* channel, absl::Duration timeout,
                              absl::Duration attempt_timeout, Result* result) {
    BrokerHeartbeatRequest request;
    const auto reply = co_await channel->Call<BrokerHeartbeatResponse>(request, timeout, attempt_timeout);
    if (reply.ok()) {
      result->emplace(reply->message.is_fenced);
    } else {
      result->emplace(reply.status());
    }
  }
  void Start(Result* result, absl::Duration timeout = absl::Seconds(30),
             absl::Duration attempt_timeout = absl::InfiniteDuration()) {
    env::Spawn(executor(), Beat(channel_.get(), timeout, attempt_timeout, result));
  }

  env::SimWorld world_;
  env::SimNode& node_;
  std::vector<env::SimNode*> hosts_;
  std::vector<std::unique_ptr<kafka::client::TestBroker>> controllers_;
  std::map<int, int16_t> says_;  // The error code with which each controller responds.
  std::map<int, int> asked_;
  int epoch_ = 0;
  std::unique_ptr<ControllerChannel> channel_;
};

TEST_F(ControllerChannelTest, WaitsForALeader) {
  Result result;
  Start(&result);
  world_.RunFor(absl::Seconds(3));
  EXPECT_FALSE(result);
  Elect(0);
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(1)));
  ASSERT_TRUE(result->ok()) << result->status();
  EXPECT_TRUE(**result);
  // The second call reuses the connection.
  result.reset();
  Start(&result);
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(1)));
  EXPECT_EQ(controllers_[0]->connections, 1);
  EXPECT_EQ(asked_[0], 2);
}

env::Task<void> AllocateInto(ProducerIdAllocator* allocator, std::optional<StatusOr<ProducerId>>* result) {
  StatusOr<ProducerId> id = co_await allocator->Next();
  result->emplace(std::move(id));
}

TEST_F(ControllerChannelTest, RefusesInvalidBlockOfProducerIds) {
  kafka::AllocateProducerIdsResponse block;
  controllers_[0]->On<kafka::AllocateProducerIdsRequest, kafka::AllocateProducerIdsResponse>(
      [&block](const kafka::AllocateProducerIdsRequest&, int16_t) { return std::optional(block); });
  Elect(0);
  const OwnBrokerEpoch epoch;
  ProducerIdAllocator allocator(NodeId(2), epoch, *channel_);
  const auto allocate = [&](int64_t start, int32_t length) {
    block.producer_id_start = start;
    block.producer_id_len = length;
    std::optional<StatusOr<ProducerId>> result;
    env::Spawn(executor(), AllocateInto(&allocator, &result));
    world_.RunFor(absl::Seconds(1));
    return result.value();
  };
  EXPECT_TRUE(absl::IsUnavailable(allocate(-5, 10).status()));
  EXPECT_TRUE(absl::IsUnavailable(allocate(5, 0).status()));
  EXPECT_TRUE(absl::IsUnavailable(allocate(INT64_MAX - 5, 10).status()));
  EXPECT_EQ(allocate(5, 10).value_or(kNoProducerId), ProducerId(5));
}

TEST_F(ControllerChannelTest, FailsAfterRetryTimeout) {
  Result result;
  Start(&result, absl::Seconds(2));
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(4)));
  EXPECT_TRUE(absl::IsUnavailable(result->status())) << result->status();
}

// A process that hangs keeps its connections open.
TEST_F(ControllerChannelTest, TimesOutWhenControllerDoesNotRespond) {
  Elect(0);
  Result result;
  Start(&result);
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(1)));
  says_[0] = kNobodySays;
  result.reset();
  Start(&result, absl::Seconds(1), absl::Seconds(1));
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Milliseconds(1500)));
  EXPECT_TRUE(absl::IsDeadlineExceeded(result->status())) << result->status();
  says_[0] = 0;
  result.reset();
  Start(&result);
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(1)));
  EXPECT_TRUE(result->ok()) << "The connection should still be usable: " << result->status();
  EXPECT_EQ(controllers_[0]->connections, 1);
}

TEST_F(ControllerChannelTest, RetriesOnNotController) {
  says_[0] = static_cast<int16_t>(ErrorCode::kNotController);
  Elect(0);
  Result result;
  Start(&result);
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(result);
  EXPECT_GT(asked_[0], 2);
  says_[0] = 0;
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(2)));
  EXPECT_TRUE(result->ok()) << result->status();
}

// A request that is in flight to an unresponsive controller is sent to the new leader immediately.
TEST_F(ControllerChannelTest, SwitchesToNewLeaderImmediately) {
  says_[0] = kNobodySays;
  Elect(0);
  Result result;
  Start(&result);
  world_.RunFor(absl::Seconds(5));
  EXPECT_EQ(asked_[0], 1);
  Elect(1);
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Milliseconds(500)));
  ASSERT_TRUE(result->ok()) << result->status();
  EXPECT_FALSE(**result);
}

TEST_F(ControllerChannelTest, SurvivesALostConnection) {
  Elect(0);
  Result first;
  Start(&first);
  ASSERT_TRUE(world_.RunUntil([&] { return first.has_value(); }, absl::Seconds(1)));
  world_.network().ResetConnections("broker", Host(0));
  Result second;
  Start(&second);
  ASSERT_TRUE(world_.RunUntil([&] { return second.has_value(); }, absl::Seconds(2)));
  EXPECT_TRUE(second->ok()) << second->status();
  EXPECT_EQ(controllers_[0]->connections, 2);
}

TEST_F(ControllerChannelTest, StopCancelsWaitingCalls) {
  Result result;
  Start(&result);
  world_.RunFor(absl::Seconds(1));
  executor().Post([this] { channel_->Stop(); });
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(1)));
  EXPECT_TRUE(absl::IsCancelled(result->status())) << result->status();
}

env::Task<void> ForwardEmptyEnvelope(ControllerChannel* channel, int* refused, std::string address = "") {
  kafka::EnvelopeRequest request;
  request.client_host_address = kafka::Text(std::move(address));
  const auto reply = co_await channel->Call<kafka::EnvelopeResponse>(request, absl::Seconds(5));
  if (absl::IsResourceExhausted(reply.status())) ++*refused;
}

TEST_F(ControllerChannelTest, ForwardedRequestsHaveTheirOwnConnection) {
  controllers_[0]->On<kafka::EnvelopeRequest, kafka::EnvelopeResponse>(
      [](const kafka::EnvelopeRequest&, int16_t) { return std::optional<kafka::EnvelopeResponse>(); });
  Elect(0);
  int refused = 0;
  env::Spawn(executor(), ForwardEmptyEnvelope(channel_.get(), &refused));
  world_.RunFor(absl::Seconds(1));
  Result result;
  Start(&result);
  ASSERT_TRUE(world_.RunUntil([&] { return result.has_value(); }, absl::Seconds(1)));
  EXPECT_TRUE(result->ok()) << result->status();
  EXPECT_EQ(controllers_[0]->connections, 2);
}

TEST_F(ControllerChannelTest, BoundsTheNumberOfWaitingClientRequests) {
  int refused = 0;
  for (int round = 1; round <= 2; ++round) {
    for (int i = 0; i < kMaxWaitingClientRequests + 3; ++i) {
      env::Spawn(executor(), ForwardEmptyEnvelope(channel_.get(), &refused));
    }
    world_.RunFor(absl::Seconds(10));
    EXPECT_EQ(refused, 3 * round);
  }
}

TEST_F(ControllerChannelTest, OneAddressCannotTakeAllPlacesOfWaitingRequests) {
  int refused = 0, others_refused = 0;
  for (int i = 0; i < kMaxWaitingClientRequests; ++i)
    env::Spawn(executor(), ForwardEmptyEnvelope(channel_.get(), &refused, "aaaa"));
  env::Spawn(executor(), ForwardEmptyEnvelope(channel_.get(), &others_refused, "bbbb"));
  world_.RunFor(absl::Seconds(10));
  EXPECT_EQ(refused, kMaxWaitingClientRequests / 8);
  EXPECT_EQ(others_refused, 0);
}

class AlterPartitionSenderTest : public ControllerChannelTest {
 protected:
  AlterPartitionSenderTest() : sender_(NodeId(2), epoch_of_broker_, *channel_, node_.env()) {
    epoch_of_broker_.Set(BrokerEpoch(5));
    controllers_[0]->On<AlterPartitionRequest, AlterPartitionResponse>(
        [this](const AlterPartitionRequest& request, int16_t version) {
          EXPECT_EQ(version, 3);
          return std::optional(Answer(request));
        });
    Elect(0);
  }

  AlterPartitionResponse Answer(const AlterPartitionRequest& request) {
    AlterPartitionResponse response;
    size_t partitions = 0;
    response.error_code = request.broker_epoch == 5 ? 0 : static_cast<int16_t>(ErrorCode::kStaleBrokerEpoch);
    for (const auto& topic : request.topics) {
      auto& to = response.topics.emplace_back();
      to.topic_id = topic.topic_id;
      for (const auto& asked : topic.partitions) {
        ++partitions;
        auto& partition = to.partitions.emplace_back();
        partition.partition_index = asked.partition_index;
        partition.partition_epoch = asked.partition_epoch + 1;
        partition.leader_epoch = asked.leader_epoch;
        partition.leader_id = 2;
        for (const auto& member : asked.new_isr_with_epochs) partition.isr.push_back(member.broker_id);
      }
    }
    if (response.error_code != 0 || omits_partitions_) response.topics.clear();
    sizes_.push_back(partitions);
    return response;
  }

  using Verdict = std::optional<StatusOr<IsrUpdateResult>>;
  static env::Task<void> Ask(AlterPartitionSender* sender, IsrProposal proposal, Verdict* verdict) {
    verdict->emplace(co_await sender->Propose(std::move(proposal)));
  }
  void Propose(int partition, Verdict* verdict) {
    IsrProposal proposal;
    proposal.partition = {"t", PartitionIndex(partition)};
    proposal.topic_id = TopicId(0, 9);
    proposal.leader_epoch = LeaderEpoch(3);
    proposal.partition_epoch = PartitionEpoch(partition);
    proposal.in_sync_replicas = {{NodeId(2), BrokerEpoch(5)}, {NodeId(3), BrokerEpoch(6)}};
    env::Spawn(executor(), Ask(&sender_, std::move(proposal), verdict));
  }

  OwnBrokerEpoch epoch_of_broker_;
  AlterPartitionSender sender_;
  std::vector<size_t> sizes_;  // The number of partitions in each request.
  bool omits_partitions_ = false;
};

TEST_F(AlterPartitionSenderTest, BatchesQueuedProposals) {
  controllers_[0]->delay = absl::Milliseconds(100);
  std::vector<Verdict> verdicts(4);
  for (int i = 0; i < 4; ++i) {
    Propose(i, &verdicts[i]);
    world_.RunFor(absl::Milliseconds(10));
  }
  ASSERT_TRUE(world_.RunUntil([&] { return verdicts[3].has_value(); }, absl::Seconds(2)));
  EXPECT_EQ(sizes_, (std::vector<size_t>{1, 3}));
  for (int i = 0; i < 4; ++i) {
    ASSERT_TRUE(verdicts[i]->ok());
    EXPECT_EQ((*verdicts[i])->partition_epoch, PartitionEpoch(i + 1));
    EXPECT_EQ((*verdicts[i])->in_sync_replicas, (std::vector<NodeId>{NodeId(2), NodeId(3)}));
  }
  EXPECT_EQ(controllers_[0]->peak_in_flight, 1);
}

TEST_F(AlterPartitionSenderTest, WaitsForANewRegistration) {
  epoch_of_broker_.Set(BrokerEpoch(4));
  Verdict verdict;
  Propose(0, &verdict);
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(verdict);
  EXPECT_GT(sizes_.size(), 2u);
  epoch_of_broker_.Set(BrokerEpoch(5));
  ASSERT_TRUE(world_.RunUntil([&] { return verdict.has_value(); }, absl::Seconds(1)));
  EXPECT_TRUE(verdict->ok()) << verdict->status();
}

TEST_F(AlterPartitionSenderTest, PausesBeforeResendingAProposalThatTheResponseOmits) {
  controllers_[0]->delay = absl::Milliseconds(1);
  omits_partitions_ = true;
  Verdict verdict;
  Propose(0, &verdict);
  world_.RunFor(absl::Seconds(1));
  EXPECT_FALSE(verdict);
  EXPECT_LE(sizes_.size(), 25u);
  omits_partitions_ = false;
  ASSERT_TRUE(world_.RunUntil([&] { return verdict.has_value(); }, absl::Seconds(1)));
  EXPECT_TRUE(verdict->ok()) << verdict->status();
}

TEST_F(AlterPartitionSenderTest, SendsOneProposalPerPartitionInEachRequest) {
  controllers_[0]->delay = absl::Milliseconds(100);
  std::vector<Verdict> verdicts(3);
  for (Verdict& verdict : verdicts) Propose(1, &verdict);
  ASSERT_TRUE(world_.RunUntil([&] { return verdicts[2].has_value(); }, absl::Seconds(2)));
  EXPECT_EQ(sizes_, (std::vector<size_t>{1, 1, 1}));
}

TEST_F(AlterPartitionSenderTest, ProposalsAreCancelledAfterStop) {
  Verdict verdict;
  executor().Post([this] { sender_.Stop(); });
  world_.RunFor(absl::Milliseconds(1));
  Propose(0, &verdict);
  ASSERT_TRUE(world_.RunUntil([&] { return verdict.has_value(); }, absl::Seconds(1)));
  EXPECT_TRUE(absl::IsCancelled(verdict->status()));
}

}  // namespace
}  // namespace dohle::server
