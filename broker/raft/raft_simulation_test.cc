// Runs simulated quorums of 1 to 7 nodes under random faults. Messages are lost, delayed, duplicated and
// reordered, links fail in one direction, and processes crash and lose unflushed records. Voters are added
// and removed, and snapshots replace parts of the logs. The invariants of SimChecks must hold after every
// step. After the faults end, a leader must be elected and all nodes must receive all committed records.
//
// DOHLE_SIM_SEEDS=n runs n seeds instead of the small default number, starting at DOHLE_SIM_FIRST.
// DOHLE_SEED=s repeats a single run and prints its trace.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>

#include "broker/raft/testing/sim_cluster.h"
#include "lib/base/testing/without_rule.h"
#include "tests/support/test_scale.h"

namespace dohle::raft {
namespace {

constexpr uint64_t kSeedsUntilSeen = 20'000;
constexpr int64_t kRunMs = 40'000;
constexpr int64_t kHealWithinMs = 30'000;

struct Totals {
  uint64_t events = 0, leaders = 0, committed = 0, changes = 0, raised = 0, disks = 0, snapshots = 0,
           truncations = 0;
  int64_t simulated_ms = 0;
};

// One simulation run with randomly injected faults.
class Run {
 public:
  Run(SimOptions options, int64_t run_ms) : cluster_(Drawn(options)), run_ms_(run_ms) { DrawRates(); }

  // Runs the simulation and returns a description of the failure, if there was one.
  std::optional<std::string> Execute() {
    cluster_.StartAll();
    const int64_t end_ms = cluster_.now_ms() + run_ms_;
    while (cluster_.now_ms() < end_ms && !cluster_.violation().has_value()) {
      cluster_.RunFor(cluster_.Random(1, pause_ms_));
      InjectRandomEvent();
    }
    if (!cluster_.violation().has_value()) Heal();
    if (cluster_.violation().has_value()) return cluster_.violation();
    return stuck_;
  }

  void AddTo(Totals* totals) {
    totals->events += cluster_.events();
    totals->leaders += cluster_.checks().leaders();
    totals->committed += static_cast<uint64_t>(cluster_.checks().committed().value());
    totals->changes += cluster_.counts().voter_changes;
    totals->raised += cluster_.counts().version_raises;
    totals->disks += disks_;
    totals->snapshots += cluster_.counts().snapshots_fetched;
    totals->truncations += cluster_.counts().truncations;
    totals->simulated_ms += cluster_.now_ms();
  }
  const SimCluster& cluster() const { return cluster_; }

 private:
  static SimOptions Drawn(SimOptions options) {
    Xoshiro random(~options.seed);
    options.reports_peer_death = random.Below(4) != 0;
    if (options.nodes > 0) return options;
    options.nodes = 1 + static_cast<int>(random.Below(7));
    options.voters = static_cast<int>(random.Between(1, std::min(options.nodes, 5)));
    options.static_voters = random.Below(4) == 0;
    options.auto_join = random.Below(4) == 0;
    return options;
  }

  void DrawRates() {
    SimConditions& network = cluster_.conditions();
    pause_ms_ = cluster_.Random(20, 400);
    network.max_delay_ms = cluster_.Chance(0.5) ? 5 : cluster_.Random(10, 600);
    network.max_sync_ms = cluster_.Chance(0.5) ? 5 : cluster_.Random(10, 400);
    network.loss = cluster_.Chance(0.4) ? 0 : 0.001 * static_cast<double>(cluster_.Random(1, 200));
    network.duplicates = cluster_.Chance(0.5) ? 0 : 0.1;
    changes_voters_ = cluster_.Chance(0.7);
  }

  NodeId Any() {
    const std::vector<NodeId> ids = cluster_.ids();
    return ids[static_cast<size_t>(cluster_.Random(0, static_cast<int64_t>(ids.size()) - 1))];
  }

  // Returns a node that considers itself the leader, which may be a stale leader.
  std::optional<NodeId> AnyLeader() {
    const NodeId id = Any();
    if (cluster_.is_up(id) && cluster_.raft(id).is_leader()) return id;
    return cluster_.leader();
  }

  void InjectRandomEvent() {
    const int64_t what = cluster_.Random(0, 99);
    if (what < 34) {
      const int64_t records = cluster_.Random(1, 5);
      const std::optional<NodeId> leader = AnyLeader();
      for (int64_t i = 0; leader.has_value() && i < records; ++i) cluster_.Write(*leader);
    } else if (what < 42) {
      const std::optional<NodeId> leader = cluster_.leader();
      cluster_.Kill(leader.has_value() && cluster_.Chance(0.5) ? *leader : Any());
    } else if (what < 62) {
      cluster_.Start(Any());
    } else if (what < 64) {
      cluster_.Stop(Any());
    } else if (what < 70) {
      const NodeId from = Any();
      const NodeId to = Any();
      cluster_.Cut(from, to);
      if (cluster_.Chance(0.5)) cluster_.Cut(to, from);
    } else if (what < 78) {
      cluster_.Heal();
    } else if (what < 80) {
      cluster_.ReportPeerDeath(Any(), Any());
    } else if (what < 84) {
      cluster_.TakeSnapshot(Any());
    } else {
      ChangeVoters();
    }
  }

  void ChangeVoters() {
    const std::optional<NodeId> leader = AnyLeader();
    if (!changes_voters_ || !leader.has_value()) return;
    if (cluster_.options().static_voters && cluster_.Chance(0.3)) {
      (void)cluster_.RaiseKraftVersion(*leader);
      return;
    }
    const NodeId id = Any();
    if (cluster_.options().auto_join) {
      if (cluster_.Chance(0.5)) return ReplaceDisk(id);
      // While one voter has lost its disk, the quorum needs all other voters.
      if (!cluster_.AllVotersAgree()) return;
    }
    if (cluster_.raft(*leader).voters().Find(id) == nullptr) {
      (void)cluster_.AddVoter(*leader, id);
    } else {
      (void)cluster_.RemoveVoter(*leader, id);
    }
  }

  // Raft only survives the loss of one disk at a time, and only with at least three voters.
  void ReplaceDisk(NodeId id) {
    if (!cluster_.AllVotersAgree() || cluster_.raft(*cluster_.leader()).voters().voters.size() < 3) return;
    cluster_.ReplaceDisk(id);
    ++disks_;
  }

  void Heal() {
    cluster_.Heal();
    SimConditions& network = cluster_.conditions();
    network = SimConditions();
    cluster_.StartAll();
    if (!cluster_.RunUntil([this] { return LeaderOfAll(); }, kHealWithinMs)) {
      stuck_ = "liveness: the nodes did not agree on a leader in time";
      return;
    }
    cluster_.Write(*cluster_.leader());
    // This leader may still be replaced, in which case its successor's log is the reference.
    if (!cluster_.RunUntil([this] { return AllHaveAll(); }, kHealWithinMs)) {
      stuck_ = "liveness: not all nodes received the records in time";
    }
  }

  bool LeaderOfAll() {
    // Restart the nodes that were still shutting down when the faults ended.
    cluster_.StartAll();
    const std::optional<NodeId> leader = cluster_.leader();
    if (!leader.has_value() || !cluster_.raft(*leader).is_voter()) return false;
    for (const NodeId id : cluster_.ids()) {
      if (cluster_.raft(id).epoch() != cluster_.raft(*leader).epoch()) return false;
    }
    return true;
  }

  bool AllHaveAll() {
    if (!LeaderOfAll()) return false;
    const Offset end = cluster_.log(*cluster_.leader()).End().offset;
    for (const NodeId id : cluster_.ids()) {
      if (cluster_.raft(id).high_watermark() != end) return false;
    }
    return true;
  }

  SimCluster cluster_;
  int64_t run_ms_;
  int64_t pause_ms_ = 100;
  bool changes_voters_ = true;
  uint64_t disks_ = 0;
  std::optional<std::string> stuck_;
};

// Runs `seeds` seeds starting at `first`, and describes the first failure. If `safety_only` is true, liveness
// failures are ignored.
std::optional<std::string> RunSeeds(SimOptions options, uint64_t first, uint64_t seeds, Totals* totals,
                                    bool safety_only = false) {
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    options.seed = seed;
    Run run(options, kRunMs);
    const std::optional<std::string> failure = run.Execute();
    run.AddTo(totals);
    if (options.traced) fmt::print("{}", run.cluster().trace());
    if (!failure.has_value()) continue;
    if (safety_only && !run.cluster().violation().has_value()) continue;
    return fmt::format(
        "seed {}, at {} ms: {}\nrepeat with DOHLE_SEED={} tests/run InvariantsHoldUnderRandomFaults", seed,
        run.cluster().now_ms(), *failure, seed);
  }
  return std::nullopt;
}

TEST(RaftSimulation, InvariantsHoldUnderRandomFaults) {
  const auto only = NumberFromEnvironment("DOHLE_SEED");
  const uint64_t first = only.value_or(NumberFromEnvironment("DOHLE_SIM_FIRST").value_or(1));
  const uint64_t seeds = only ? 1 : NumberFromEnvironment("DOHLE_SIM_SEEDS").value_or(60);
  SimOptions options;
  options.nodes = 0;  // The cluster size is chosen at random.
  options.traced = only.has_value();
  Totals totals;
  const std::optional<std::string> failure = RunSeeds(options, first, seeds, &totals);
  fmt::print(
      "seeds {} to {}: {:.1f} simulated hours, {} events, {} leaders, {} records committed, {} changes "
      "of voters, {} raises of kraft.version, {} disks replaced, {} snapshots fetched, {} truncations\n",
      first, first + seeds - 1, static_cast<double>(totals.simulated_ms) / 3.6e6, totals.events,
      totals.leaders, totals.committed, totals.changes, totals.raised, totals.disks, totals.snapshots,
      totals.truncations);
  EXPECT_FALSE(failure.has_value()) << *failure;
  EXPECT_TRUE(only.has_value() || (totals.changes > 0 && totals.raised > 0 && totals.disks > 0));
}

// Disables one safety rule. The simulation must then find a violation, which shows that it can detect bugs.
struct DisabledRule {
  const char* of;
  int voters;                  // 0 selects a random cluster, which may include observers.
  std::optional<RuleId> rule;  // If it is absent, the simulated driver breaks its own rule instead.
};

// The round trip takes longer than the first pre-vote round of a quorum without a leader.
TEST(RaftSimulation, ElectsALeaderOverSlowLinks) {
  SimOptions options;
  options.nodes = options.voters = 3;
  SimCluster cluster(options);
  cluster.conditions().min_delay_ms = cluster.conditions().max_delay_ms = 200;
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.AllVotersAgree(); }, kHealWithinMs));
  const NodeId first = *cluster.leader();
  cluster.Kill(first);
  for (const NodeId id : cluster.ids()) {
    if (id != first) cluster.ReportPeerDeath(id, first);
  }
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.leader().value_or(first) != first; }, kHealWithinMs));
}

class RaftRulesAreNeeded : public testing::TestWithParam<DisabledRule> {};

TEST_P(RaftRulesAreNeeded, SimulationFindsViolationWithoutRule) {
  SimOptions options;
  options.nodes = options.voters = GetParam().voters;
  options.flush_before_ack = GetParam().rule.has_value();
  std::optional<WithoutRule> without;
  if (GetParam().rule) without.emplace(*GetParam().rule);
  Totals totals;
  const std::optional<std::string> failure = RunSeeds(options, 1, kSeedsUntilSeen, &totals, true);
  ASSERT_TRUE(failure.has_value()) << totals.events << " events without a failure";
  fmt::print("without {}: {}\n", GetParam().of, *failure);
}

INSTANTIATE_TEST_SUITE_P(Rules, RaftRulesAreNeeded,
                         testing::Values(DisabledRule{"PersistVotes", 3, RuleId::persist_votes},
                                         DisabledRule{"LogUpToDate", 3, RuleId::log_up_to_date},
                                         DisabledRule{"CommitOwnEpoch", 3, RuleId::commit_own_epoch},
                                         DisabledRule{"OneVoteAnEpoch", 3, RuleId::one_vote_per_epoch},
                                         DisabledRule{"Majority", 4, RuleId::majority},
                                         DisabledRule{"LeaveOlderEpoch", 3, RuleId::leave_older_epoch},
                                         DisabledRule{"OneChangeAtATime", 0, RuleId::one_change_at_a_time},
                                         DisabledRule{"CountOwnFlushedOnly", 3,
                                                      RuleId::count_own_flushed_only},
                                         DisabledRule{"FlushBeforeAck", 3, std::nullopt}),
                         [](const auto& rule) { return std::string(rule.param.of); });

}  // namespace
}  // namespace dohle::raft
