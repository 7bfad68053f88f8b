// Runs a leader, its followers and a controller in random order. The high watermark must never pass a replica
// that the controller could elect. Once the faults stop, all replicas must join the ISR.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <utility>

#include "broker/replica/isr/replication.h"
#include "lib/env/posix/testing/test_seed.h"

namespace dohle::replica {
namespace {

using kafka::ErrorCode;

constexpr int64_t kModelLagMs = 100;
constexpr int kModelReplicas = 4;

class World {
 public:
  explicit World(uint64_t seed) : random_(seed) {
    for (int id = 1; id <= kModelReplicas; ++id) {
      truth_.replicas.push_back(NodeId(id));
      truth_.in_sync_replicas.push_back(NodeId(id));
      brokers_[NodeId(id)] = {true, false, BrokerEpoch(id)};
    }
    truth_.leader = NodeId(1);
    truth_.leader_epoch = LeaderEpoch(0);
    seen_brokers_ = brokers_;
    machine_.ApplyMetadata(truth_, view_);
    machine_.UpdateDurableEnd(view_.log_end_offset);
  }

  void Step() {
    view_.now_ms += Below(20);
    switch (Below(9)) {
      case 0:
      case 1:
        view_.log_end_offset += 1 + Below(5);
        machine_.UpdateDurableEnd(view_.log_end_offset);
        break;
      case 2:
      case 3:
      case 4:
        Fetch(NodeId(2 + Below(kModelReplicas - 1)));
        break;
      case 5:
        Send(machine_.ProposeShrinking(view_));
        break;
      case 6:
        Decide();
        break;
      case 7:
        Below(2) == 0 ? DeliverIsrUpdateResult() : DeliverMetadata();
        break;
      case 8:
        if (Below(4) == 0) Disturb();
        break;
    }
    Advance();
  }

  // Stops the faults, delivers all messages, and lets every follower catch up.
  void Settle() {
    for (auto& [id, state] : brokers_) state.alive = true;
    Announce();
    for (int round = 0; round < 50; ++round) {
      view_.now_ms += 10;
      while (!proposals_.empty()) Decide();
      while (!metadata_.empty()) DeliverMetadata();
      while (!verdicts_.empty()) DeliverIsrUpdateResult();
      for (int id = 2; id <= kModelReplicas; ++id) {
        positions_[NodeId(id)] = view_.log_end_offset;
        Fetch(NodeId(id));
      }
      Advance();
    }
    EXPECT_EQ(machine_.in_sync_replicas().size(), size_t{kModelReplicas});
    EXPECT_EQ(view_.high_watermark, view_.log_end_offset);
  }

  int expansions() const { return expansions_; }

 private:
  struct Metadata {
    Leadership leadership;
    std::map<NodeId, BrokerState> brokers;
  };

  int Below(int bound) { return std::uniform_int_distribution<int>(0, bound - 1)(random_); }
  BrokerState StateOf(NodeId id) { return seen_brokers_[id]; }

  void Fetch(NodeId id) {
    const auto states = [this](NodeId broker) { return StateOf(broker); };
    // The follower has appended a random part of the available records.
    positions_[id] += Below(static_cast<int>(view_.log_end_offset - positions_[id]) + 1);
    const FollowerFetch fetch{id, brokers_[id].epoch, positions_[id], Offset(0)};
    if (machine_.OnFetch(fetch, view_, states) != FollowerFetchResult::kAccepted) return;
    Send(machine_.ProposeExpansion(id, view_, states));
  }

  void Send(std::optional<Replication::Proposal> proposal) {
    if (!proposal) return;
    EXPECT_TRUE(proposals_.empty() && verdicts_.empty()) << "only one proposal may be in flight";
    proposals_.push_back(*std::move(proposal));
  }

  // Lets the controller process the next proposal, as AlterPartition does.
  void Decide() {
    if (proposals_.empty()) return;
    const Replication::Proposal proposal = proposals_.front();
    proposals_.pop_front();
    IsrUpdateResult result;
    result.error = Judge(proposal.isr);
    if (result.error == ErrorCode::kNone) {
      truth_.in_sync_replicas.clear();
      for (const IsrMember& member : proposal.isr.in_sync_replicas)
        truth_.in_sync_replicas.push_back(member.id);
      Announce();
      result.leader = truth_.leader;
      result.leader_epoch = truth_.leader_epoch;
      result.partition_epoch = truth_.partition_epoch;
      result.in_sync_replicas = truth_.in_sync_replicas;
    }
    verdicts_.emplace_back(proposal.id, result);
  }

  ErrorCode Judge(const IsrProposal& isr) {
    if (Below(10) == 0) return ErrorCode::kUnknownServerError;
    if (isr.leader_epoch < truth_.leader_epoch) return ErrorCode::kFencedLeaderEpoch;
    if (isr.partition_epoch != truth_.partition_epoch) return ErrorCode::kInvalidUpdateVersion;
    for (const IsrMember& member : isr.in_sync_replicas) {
      const BrokerState& state = brokers_[member.id];
      if (!state.alive) return ErrorCode::kIneligibleReplica;
      if (member.epoch != BrokerEpoch(-1) && member.epoch != state.epoch)
        return ErrorCode::kIneligibleReplica;
    }
    return ErrorCode::kNone;
  }

  void DeliverIsrUpdateResult() {
    if (verdicts_.empty()) return;
    const auto [id, result] = verdicts_.front();
    verdicts_.pop_front();
    const Replication::Outcome outcome = machine_.OnIsrUpdateResult(id, result);
    expansions_ += outcome == Replication::Outcome::kExpanded;
    if (outcome == Replication::Outcome::kRetry) {
      if (auto again = machine_.ProposalToRetry(id)) proposals_.push_back(*std::move(again));
    }
  }

  void Announce() {
    truth_.partition_epoch = PartitionEpoch(truth_.partition_epoch.value() + 1);
    metadata_.push_back({truth_, brokers_});
  }

  void DeliverMetadata() {
    if (metadata_.empty()) return;
    const Metadata next = metadata_.front();
    metadata_.pop_front();
    seen_brokers_ = next.brokers;
    const auto age = [](const auto& of) { return std::pair(of.leader_epoch, of.partition_epoch); };
    const std::pair known(leader_epoch_, machine_.partition_epoch());
    if (age(next.leadership) <= known) return;
    leader_epoch_ = next.leadership.leader_epoch;
    expansions_ += machine_.ApplyMetadata(next.leadership, view_) == Replication::Outcome::kExpanded;
  }

  // Fences or restarts a follower, or gives the leader a new epoch.
  void Disturb() {
    const NodeId id(2 + Below(kModelReplicas - 1));
    BrokerState& state = brokers_[id];
    if (Below(5) == 0) {
      truth_.leader_epoch = LeaderEpoch(truth_.leader_epoch.value() + 1);
    } else if (state.alive) {
      state.alive = false;
      std::erase(truth_.in_sync_replicas, id);
    } else {
      state.alive = true;
      state.epoch = BrokerEpoch(state.epoch.value() + kModelReplicas);
    }
    Announce();
  }

  void Advance() {
    const auto states = [this](NodeId broker) { return StateOf(broker); };
    const Offset committed = machine_.ComputeHighWatermark(view_, states);
    ASSERT_GE(committed, view_.high_watermark);
    ASSERT_LE(committed, view_.log_end_offset);
    view_.high_watermark = committed;
    for (const NodeId id : truth_.in_sync_replicas) {
      if (id == truth_.leader) continue;
      ASSERT_GE(positions_[id], committed) << "replica " << id.value() << " may become the leader";
    }
  }

  std::mt19937_64 random_;
  LeaderView view_{.log_end_offset = Offset(0), .high_watermark = Offset(0), .now_ms = 1000};
  Replication machine_{NodeId(1), kModelLagMs};
  LeaderEpoch leader_epoch_{0};            // The epoch that the leader knows.
  Leadership truth_;                       // The partition's state on the controller.
  std::map<NodeId, BrokerState> brokers_;  // The brokers' states on the controller.
  std::map<NodeId, BrokerState> seen_brokers_;
  std::map<NodeId, Offset> positions_;
  std::deque<Replication::Proposal> proposals_;
  std::deque<std::pair<uint64_t, IsrUpdateResult>> verdicts_;
  std::deque<Metadata> metadata_;
  int expansions_ = 0;
};

TEST(ReplicationPropertyTest, CommittedRecordsAreOnEveryElectableReplica) {
  const uint64_t seed = env::TestSeed();
  SCOPED_TRACE(::testing::Message() << "DOHLE_SEED=" << seed);
  int expansions = 0;
  for (uint64_t run = 0; run < 300 && !::testing::Test::HasFailure(); ++run) {
    World world(seed + run);
    for (int i = 0; i < 1000 && !::testing::Test::HasFailure(); ++i) world.Step();
    world.Settle();
    expansions += world.expansions();
  }
  EXPECT_GT(expansions, 300) << "the test exercises too few ISR expansions";
}

}  // namespace
}  // namespace dohle::replica
