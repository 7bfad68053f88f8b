#include "operator/reconcile/decide/balancing/balance_steps.h"

#include <gtest/gtest.h>

#include "operator/reconcile/decide/balancing/replication_throttle.h"
#include "operator/reconcile/decide/balancing/testing/test_topology.h"
#include "operator/reconcile/decide/membership/testing/test_objects.h"

namespace dohle::reconcile {
namespace {

// All of a topic's 4 partitions of 1 GiB are on broker 0.
constexpr char kUneven[] = R"(broker 0
broker 1
topic orders
orders-0..3 over=0 bytes=1G in=2M
)";

class BalanceStepsTest : public testing::Test {
 protected:
  BalanceSteps Plan(const std::string& scenario, const std::string& balance = "{}",
                    const ThrottleState& throttle = {}) {
    api::BalanceStatus status = cluster_.status.balance;
    const api::StringPairs annotations = cluster_.meta.annotations;
    cluster_ = TestCluster(R"({"balance":)" + balance + "}");
    EXPECT_TRUE(cluster_.errors.empty());
    // Most tests are about moves, which would otherwise wait for the throttle.
    if (balance.find("throttle") == std::string::npos) cluster_.spec.balance.throttle = api::kNoThrottle;
    cluster_.meta.annotations = annotations;
    cluster_.status.balance = status;
    TopologyText text(scenario);
    text.topology.throttled_topics = throttled_topics_;
    text.goals.window_blocker = window_blocker_;
    BalanceSteps planned = PlanBalance(cluster_, text.topology, text.goals, throttle);
    cluster_.status.balance = planned.status;
    return planned;
  }
  std::string Text(const std::string& scenario, const std::string& balance = "{}") {
    return ToText(Plan(scenario, balance).steps);
  }
  ClusterResource cluster_ = TestCluster();
  using Topics = std::map<std::string, std::string>;
  std::optional<Topics> throttled_topics_;
  std::string window_blocker_;
};

TEST_F(BalanceStepsTest, NothingToDo) { EXPECT_EQ(Text("broker 0\ntopic a\na-0 0\n"), ""); }

TEST_F(BalanceStepsTest, StartsMovesAndShowsTheirEffect) {
  const BalanceSteps planned = Plan(kUneven);
  EXPECT_EQ(ToText(planned.steps),
            "ReassignPartitions Cluster/quickstart: the plan reassigns 2 partitions and copies 2.0 GiB to "
            "even out replicas; each broker will have 2 replicas (now 0 to 4), 2 leaders (now 0 to 4), 2.0 "
            "GiB of data (now 0 B to 4.0 GiB) and 4.0 MiB/s from producers (now 0 B/s to 8.0 MiB/s)\n");
  const auto& action = *planned.steps[0].request<ReassignPartitions>();
  ASSERT_EQ(action.moves.size(), 2U);
  EXPECT_EQ(action.moves[0].topic, "orders");
  EXPECT_EQ(action.moves[0].replicas, Replicas{NodeId(1)});
}

TEST_F(BalanceStepsTest, MovesForLoadWaitForTheWindow) {
  window_blocker_ = "the window is closed";
  const BalanceSteps planned = Plan(kUneven);
  ASSERT_EQ(planned.steps.size(), 1U);
  EXPECT_EQ(planned.steps[0].Published().blocked_by, window_blocker_);
  EXPECT_TRUE(planned.waits_for_window && planned.steps[0].long_wait());
  EXPECT_EQ(planned.remaining.partitions.total(), 0);
  EXPECT_FALSE(Plan("broker 0\ntopic a\na-0 0\n").waits_for_window);
}

TEST_F(BalanceStepsTest, IsBalancedOnlyIfNoMoveIsLeftForAnyReason) {
  EXPECT_EQ(Plan(kUneven).verdict.reason, "MovingReplicas");
  EXPECT_EQ(Plan(kUneven, R"({"mode":"Approve"})").verdict.reason, "WaitingForApproval");
  EXPECT_EQ(Plan(kUneven, R"({"mode":"Disabled"})").verdict.reason, "");
  EXPECT_EQ(Plan("broker 0\nbroker 1 fenced\ntopic a\na-0..3 over=0\n").verdict.reason, "Pending");
  EXPECT_EQ(Plan("broker 0\nbroker 1\ntopic a\na-0..3 over=0,1\n").verdict.reason, "UpToDate");
  window_blocker_ = "the window is closed";
  EXPECT_EQ(Plan(kUneven).verdict.reason, "WaitingForWindow");
}

TEST_F(BalanceStepsTest, RespectsMaxMovesInFlight) {
  const BalanceSteps planned = Plan(kUneven, R"({"maxMovesInFlight":1})");
  EXPECT_EQ(planned.steps[0].request<ReassignPartitions>()->moves.size(), 1U);
  const BalanceSteps next = Plan(
      "broker 0\nbroker 1\ntopic orders\norders-0 1,0 adding=1 removing=0 isr=0 leader=0 bytes=1G\n"
      "orders-1..3 over=0 bytes=1G\n",
      R"({"maxMovesInFlight":1})");
  ASSERT_EQ(next.steps.size(), 1U);
  EXPECT_EQ(next.steps[0].Published().blocked_by,
            "the operator is copying 1 partition and will start 1 more move afterwards");
  EXPECT_TRUE(next.steps[0].blocked() && !next.steps[0].needs_user());
}

TEST_F(BalanceStepsTest, WaitsForMovesInProgress) {
  EXPECT_EQ(Text("broker 0\nbroker 1\ntopic a\na-0 1,0 adding=1 removing=0 isr=0 leader=0 bytes=1G\na-1 0 "
                 "bytes=1G\n"),
            "ReassignPartitions Cluster/quickstart: all planned moves have started | blocked: the brokers "
            "are still copying 1 partition with a total size of 1.0 GiB\n");
}

TEST_F(BalanceStepsTest, OffModeMakesOnlyRequiredMoves) {
  constexpr char kOff[] = R"({"mode":"Disabled"})";
  EXPECT_EQ(Text(kUneven, kOff), "");
  EXPECT_EQ(Text(std::string(kUneven) + "broker 2\norders-4 2 bytes=1G\ndrain 2\n", kOff),
            "MoveReplicas Broker/2: the operator moves 1 of 1 replica to the remaining brokers\n");
}

TEST_F(BalanceStepsTest, EachPlanNeedsItsOwnApproval) {
  constexpr char kApprove[] = R"({"mode":"Approve"})";
  const BalanceSteps unapproved = Plan(kUneven, kApprove);
  ASSERT_EQ(unapproved.steps.size(), 1U);
  const std::string id = unapproved.status.plan;
  EXPECT_EQ(
      unapproved.steps[0].Published().blocked_by,
      "the plan has not started because it waits for approval; set the annotation dohle.dev/approve to " +
          id);
  EXPECT_NE(unapproved.steps[0].description.reason.find("plan " + id), std::string::npos);
  EXPECT_EQ(unapproved.steps[0].request<ReassignPartitions>(), nullptr);
  // The ID of another plan does not approve this one, and partition sizes do not affect the ID.
  cluster_.meta.annotations = {{"dohle.dev/approve", "another"}};
  EXPECT_TRUE(Plan(kUneven, kApprove).steps[0].blocked());
  cluster_.meta.annotations = {{"dohle.dev/approve", id}};
  const BalanceSteps gone = Plan("broker 0\nbroker 1\ntopic orders\norders-0..3 over=0 bytes=2G\n", kApprove);
  ASSERT_EQ(gone.steps.size(), 1U);
  EXPECT_NE(gone.steps[0].request<ReassignPartitions>(), nullptr);
  EXPECT_FALSE(gone.steps[0].blocked());
  // The plan does not count as finished while a broker is down.
  EXPECT_EQ(Plan("broker 0\nbroker 1 fenced\ntopic orders\norders-0..3 over=0,1\n", kApprove).status.plan,
            id);
  EXPECT_EQ(cluster_.status.balance.finished, "");
  // When the plan has finished, the next one needs approval again.
  EXPECT_EQ(Plan("broker 0\nbroker 1\ntopic orders\norders-0..3 over=0,1\n", kApprove).status.finished, id);
  const BalanceSteps next = Plan(kUneven, kApprove);
  EXPECT_NE(next.status.plan, id);
  EXPECT_TRUE(next.steps[0].blocked());
}

TEST_F(BalanceStepsTest, RequiredMovesNeedNoApproval) {
  const BalanceSteps planned =
      Plan(std::string(kUneven) + "broker 2\norders-4 2 bytes=1G\ndrain 2\n", R"({"mode":"Approve"})");
  ASSERT_EQ(planned.steps.size(), 2U);
  EXPECT_EQ(planned.steps[0].request<ReassignPartitions>()->moves.size(), 1U);
  EXPECT_TRUE(planned.steps[1].blocked());
}

TEST_F(BalanceStepsTest, ReportsBlockedGoals) {
  const BalanceSteps drain = Plan("broker 0\nbroker 1\nbroker 2\ntopic a\na-0 0,1,2\ndrain 2\n");
  EXPECT_EQ(
      ToText(drain.steps),
      "MoveReplicas Broker/2: 1 replica must still move to the remaining brokers | blocked: topic a needs 3 "
      "replicas, but only 2 brokers would remain; keep more brokers or lower the replication factor\n");
  EXPECT_TRUE(!drain.steps[0].background() && drain.steps[0].needs_user()) << "the user must intervene";
  const BalanceSteps racks = Plan("broker 0 rack=a\nbroker 1 rack=b fenced\ntopic a\na-0 0,2\n");
  ASSERT_FALSE(racks.steps.empty());
  for (const PlannedStep& step : racks.steps) EXPECT_TRUE(step.background());
}

TEST_F(BalanceStepsTest, DrainsBrokerInEveryMode) {
  constexpr char kDrain[] = "broker 0\nbroker 1\nbroker 2\ntopic a\na-0 2,0 bytes=1G\na-1 0,1\ndrain 2\n";
  for (const char* balance : {"{}", R"({"mode":"Disabled"})", R"({"mode":"Approve"})"}) {
    const BalanceSteps planned = Plan(kDrain, balance);
    EXPECT_EQ(ToText(planned.steps),
              "MoveReplicas Broker/2: the operator moves 1 of 1 replica to the remaining brokers\n");
    EXPECT_FALSE(planned.steps[0].background());
  }
  EXPECT_EQ(Text("broker 0\nbroker 1\nbroker 2\ntopic a\na-0 1,2,0 adding=1 removing=2 isr=2,0 leader=2\n"
                 "drain 2\n"),
            "MoveReplicas Broker/2: 1 replica must still move to the remaining brokers | blocked: the "
            "replicas are being copied\n");
  // In the first case the replica fits, although it exceeds the normal disk limit. In the second it does not
  // fit.
  const auto full = [](int free) {
    return fmt::format(
        "broker 0 disk=100G free={}G\nbroker 1 disk=100G free=90G\ntopic a\na-0 0 bytes=60G\na-1 1 "
        "bytes=5G\ndrain 1\n",
        free);
  };
  EXPECT_EQ(Text(full(7)),
            "MoveReplicas Broker/1: the operator moves 1 of 1 replica to the remaining brokers\n"
            "ReassignPartitions Cluster/quickstart: some replicas need to be moved or added | blocked: "
            "the disk of broker 0 is more than 85 % full, and no other broker has room for its replicas; add "
            "a broker or enlarge the volumes\n");
  const std::vector<PlannedStep> steps = Plan(full(5)).steps;
  EXPECT_EQ(
      ToText(std::vector<PlannedStep>{steps.at(0)}),
      "MoveReplicas Broker/1: 1 replica must still move to the remaining brokers | blocked: no available "
      "broker has room for a replica of partition a-1; add a broker or enlarge the volumes\n");
}

TEST_F(BalanceStepsTest, DrainOnSharedDiskWaitsForFreeSpace) {
  const auto scenario = [](int free) {
    return fmt::format(
        "broker 0 disk=100G free={0}G\nbroker 1 disk=100G free={0}G\ntopic a\na-0 0 bytes=1G\na-1 1 "
        "bytes=1G\ndrain 1\n",
        free);
  };
  EXPECT_EQ(Text(scenario(3)),
            "MoveReplicas Broker/1: the operator moves 1 of 1 replica to the remaining brokers\n");
  const BalanceSteps full = Plan(scenario(1));
  EXPECT_EQ(ToText(full.steps),
            "MoveReplicas Broker/1: 1 replica must still move to the remaining brokers | blocked: the disk "
            "of broker 0 does not yet have room for partition a-1 (1.0 GiB)\n");
  EXPECT_TRUE(full.steps[0].needs_user());
}

std::string ConfigsText(const BalanceSteps& planned) {
  std::string text = fmt::format("brokers {}\n", planned.throttle);
  for (const PlannedStep& step : planned.steps) {
    const auto* configs = step.request<AlterConfigs>();
    if (configs == nullptr) text += step.blocked() ? "wait: " + step.Published().blocked_by + "\n" : "move\n";
    if (configs == nullptr) continue;
    for (const auto& change : configs->changes)
      text += fmt::format("{} {}={}\n", change.name, change.key, change.value.value_or("unset"));
  }
  return text;
}

constexpr char kMoving[] =
    "broker 0\nbroker 1\ntopic orders\norders-0 1,0 adding=1 removing=0 isr=0 leader=0 bytes=1G\n"
    "orders-1 0 bytes=1G\n";
constexpr char kThrottled[] = R"({"throttle":"50M"})";

TEST_F(BalanceStepsTest, SetsThrottleBeforeMovesAndRemovesItAfterwards) {
  EXPECT_EQ(ConfigsText(Plan(kUneven, kThrottled)),
            "brokers 50000000\nwait: the replication throttle must be set first\n");
  const ThrottleState set = {.operator_rate = 50'000'000};
  EXPECT_EQ(ConfigsText(Plan(kUneven, kThrottled, set)),
            "brokers 50000000\nwait: the replication throttle must be set first\n")
      << "the topic configurations are not known yet";
  throttled_topics_.emplace();
  const std::string started = ConfigsText(Plan(kUneven, kThrottled, set));
  EXPECT_EQ(started,
            "brokers 50000000\norders leader.replication.throttled.replicas=*\n"
            "orders follower.replication.throttled.replicas=*\nmove\n");
  throttled_topics_ = Topics{{"orders", "*"}, {"late", "*"}, {"theirs", "0:1"}};
  EXPECT_EQ(ConfigsText(Plan(kMoving, kThrottled, set)),
            "brokers 50000000\nlate leader.replication.throttled.replicas=unset\n"
            "late follower.replication.throttled.replicas=unset\n"
            "wait: the brokers are still copying 1 partition with a total size of 1.0 GiB\n");
  constexpr char kDone[] = "broker 0\nbroker 1\ntopic orders\norders-0 1\norders-1 0\n";
  throttled_topics_ = Topics{{"orders", "*"}, {"theirs", "0:1"}};
  EXPECT_EQ(ConfigsText(Plan(kDone, kThrottled, set)),
            "brokers 50000000\norders leader.replication.throttled.replicas=unset\n"
            "orders follower.replication.throttled.replicas=unset\n");
  throttled_topics_->erase("orders");
  EXPECT_EQ(ConfigsText(Plan(kDone, kThrottled, set)), "brokers 0\n");
}

TEST_F(BalanceStepsTest, DoesNotRestoreRemovedThrottle) {
  const std::map<std::string, std::string> rates = {{kLeaderThrottle, "50000000"},
                                                    {kFollowerThrottle, "50000000"}};
  constexpr char kBalanced[] = "broker 0\nbroker 1\ntopic orders\norders-0 0\norders-1 1\n";
  throttled_topics_.emplace();
  const ThrottleState set = ObserveThrottle(rates, rates);
  EXPECT_EQ(set.operator_rate, 50'000'000);
  EXPECT_EQ(Plan(kBalanced, kThrottled, set).throttle, 0);
  // The operator's record lasts one more pass, while the topics' throttles are no longer fetched.
  throttled_topics_.reset();
  EXPECT_EQ(Plan(kBalanced, kThrottled, ObserveThrottle({}, rates)).throttle, 0);
  EXPECT_TRUE(ObserveThrottle(rates, {}).set_externally);
}

TEST_F(BalanceStepsTest, ThrottlesReassignmentsOfOtherTools) {
  EXPECT_EQ(Plan(kMoving, kThrottled).throttle, 50'000'000);
  EXPECT_EQ(Plan(kMoving, R"({"throttle":"Disabled"})").throttle, 0);
  EXPECT_EQ(Plan(kMoving, R"({"throttle":"Auto"})").throttle, 100'000'000)
      << "the throttle is four fifths of 125M";
  EXPECT_EQ(TestCluster("{}").spec.balance.throttle, api::kAutoThrottle)
      << "the throttle is automatic by default";
}

TEST_F(BalanceStepsTest, PermitsTopicCopiesOnceThrottleIsSet) {
  constexpr char kBalanced[] = "broker 0\nbroker 1\ntopic orders\norders-0 0\norders-1 1\n";
  using Names = std::set<std::string>;
  ThrottleState state = {.requested_topics = {"orders", "new"}};
  EXPECT_EQ(Plan(kBalanced, "{}", state).permitted, state.requested_topics) << "no throttle is configured";
  BalanceSteps planned = Plan(kBalanced, kThrottled, state);
  EXPECT_EQ(ConfigsText(planned), "brokers 50000000\n");
  EXPECT_EQ(planned.permitted, Names());
  state.operator_rate = 50'000'000;
  EXPECT_EQ(Plan(kBalanced, kThrottled, state).permitted, Names())
      << "the topic configurations are not known yet";
  throttled_topics_.emplace();
  planned = Plan(kBalanced, kThrottled, state);
  EXPECT_EQ(ConfigsText(planned),
            "brokers 50000000\norders leader.replication.throttled.replicas=*\n"
            "orders follower.replication.throttled.replicas=*\n");
  EXPECT_EQ(planned.permitted, Names());
  throttled_topics_ = Topics{{"orders", "*"}};
  planned = Plan(kBalanced, kThrottled, state);
  EXPECT_EQ(ConfigsText(planned), "brokers 50000000\n");
  EXPECT_EQ(planned.permitted, Names{"orders"}) << "the other topic has not been observed yet";
  state.set_externally = true;
  EXPECT_EQ(Plan(kBalanced, kThrottled, state).permitted, Names{"orders"});
  throttled_topics_ = Topics{{"orders", "2147483647:0,0:0,0:1"}};
  EXPECT_EQ(Plan(kBalanced, kThrottled, state).permitted, Names()) << "the list lacks a partition";
  throttled_topics_ = Topics{{"orders", "2147483647:0,0:0,0:1,1:0,1:1"}};
  EXPECT_EQ(Plan(kBalanced, kThrottled, state).permitted, Names{"orders"});
}

TEST_F(BalanceStepsTest, ThrottlesRecoveryOfLostDiskUntilInSync) {
  TopologyText text(
      "broker 0\nbroker 1\nbroker 2\ntopic a\na-0 0,1,2 isr=0,1 bytes=1G\na-1 1,0,2 isr=1,0 bytes=1G\ntopic "
      "b\n"
      "b-0 1,0,2 bytes=1G\n");
  using Names = std::set<std::string>;
  BrokerInfo& broker = text.topology.brokers[2];
  const auto refilled = [&](double gib) {
    broker.bytes = static_cast<int64_t>(gib * (1 << 30));
    return RefilledTopics(text.topology);
  };
  EXPECT_EQ(refilled(1), Names()) << "the broker does not report its replicas";
  for (BrokerInfo& each : text.topology.brokers) each.log_dirs.emplace_back();
  EXPECT_EQ(refilled(1), Names{"a"});
  EXPECT_EQ(refilled(2), Names()) << "the broker was only down for a while";
  text.topology.throttled_topics = Topics{{"a", "*"}};
  EXPECT_EQ(refilled(2), Names{"a"});
  broker.fenced = true;
  EXPECT_EQ(refilled(1), Names()) << "nothing is copied to the broker";
  broker.fenced = false;
  // The throttle is set in the same steps as for any other copy.
  broker.bytes = 0;
  text.topology.throttled_topics.reset();
  cluster_ = TestCluster(R"({"balance":{"throttle":"50M"}})");
  EXPECT_EQ(PlanBalance(cluster_, text.topology, std::nullopt).throttle, 50'000'000);
  text.topology.throttled_topics.emplace();
  EXPECT_EQ(ConfigsText(PlanBalance(cluster_, text.topology, std::nullopt, {.operator_rate = 50'000'000})),
            "brokers 50000000\na leader.replication.throttled.replicas=*\n"
            "a follower.replication.throttled.replicas=*\n");
  for (PartitionInfo& partition : text.topology.partitions) partition.in_sync = partition.replicas;
  EXPECT_EQ(PlanBalance(cluster_, text.topology, std::nullopt, {.operator_rate = 50'000'000}).throttle, 0);
}

TEST_F(BalanceStepsTest, AutoThrottleUsesSpareNetworkCapacity) {
  constexpr char kAuto[] = R"({"throttle":"Auto"})";
  const auto throttle = [&](double busiest, int64_t set = 0, double copied_produce_rate = 0) {
    return Plan(kMoving, kAuto,
                {.operator_rate = set, .busiest_broker = busiest, .copied_produce_rate = copied_produce_rate})
        .throttle;
  };
  EXPECT_EQ(throttle(0), 100'000'000) << "the throttle is four fifths of 125M";
  EXPECT_EQ(throttle(75e6), 40'000'000);
  EXPECT_EQ(throttle(200e6), 40'000'000) << "the traffic exceeds the configured bandwidth";
  EXPECT_EQ(throttle(120e6, 0, 30e6), 60'000'000)
      << "a copy that is slower than the producers would never finish";
  // Small fluctuations of the load do not change the throttle.
  EXPECT_EQ(throttle(68e6, 40'000'000), 40'000'000);
  EXPECT_EQ(throttle(82e6, 40'000'000), 40'000'000);
  EXPECT_EQ(throttle(25e6, 40'000'000), 80'000'000);
  EXPECT_EQ(throttle(100e6, 40'000'000), 20'000'000);
}

TEST_F(BalanceStepsTest, BusiestBrokerExcludesReplicasBeingAdded) {
  TopologyText text("broker 0\nbroker 1\nbroker 2\ntopic a\na-0 0,1,2 adding=2 in=9 out=3\na-1 1,0 in=4\n");
  EXPECT_EQ(MaxBrokerTraffic(text.topology), 13) << "Brokers 0 and 1 receive the writes to both partitions.";
  EXPECT_EQ(MaxCopiedProduceRate(text.topology), 9) << "Broker 2 receives the writes to the hot partition.";
  text.topology.partitions[0].recent_traffic.out_bytes_per_second = 60;
  EXPECT_EQ(MaxBrokerTraffic(text.topology), 69)
      << "Broker 0 sends to consumers and to one existing follower.";
}

TEST_F(BalanceStepsTest, KeepsThrottleOfOtherTools) {
  throttled_topics_ = Topics{{"orders", "*"}};
  EXPECT_EQ(ConfigsText(Plan(kUneven, kThrottled, {.set_externally = true})), "brokers 0\nmove\n");
}

TEST_F(BalanceStepsTest, ThrottlesItsCopiesWithTheRateOfAnAdministrator) {
  const ThrottleState theirs = {.set_externally = true};
  EXPECT_EQ(ConfigsText(Plan(kUneven, kThrottled, theirs)),
            "brokers 0\nwait: the replication throttle must be set first\n");
  throttled_topics_.emplace();
  const BalanceSteps started = Plan(kUneven, kThrottled, theirs);
  ASSERT_EQ(started.steps.size(), 2U);
  const std::string list = started.steps[0].request<AlterConfigs>()->changes.at(0).value.value();
  for (const auto& move : started.steps[1].request<ReassignPartitions>()->moves)
    EXPECT_NE(list.find(fmt::format(",{}:1", move.partition)), std::string::npos) << list;
  throttled_topics_ = Topics{{"orders", list}, {"theirs", "*"}};
  EXPECT_EQ(
      ConfigsText(Plan("broker 0\nbroker 1\ntopic orders\norders-0 1\norders-1 0\n", kThrottled, theirs)),
      "brokers 0\norders leader.replication.throttled.replicas=unset\n"
      "orders follower.replication.throttled.replicas=unset\n");
}

TEST_F(BalanceStepsTest, RemovesItsListsAfterTheRateHasGone) {
  constexpr char kDone[] = "broker 0\nbroker 1\ntopic orders\norders-0 1\norders-1 0\n";
  constexpr char kRemoval[] =
      "brokers 0\norders leader.replication.throttled.replicas=unset\n"
      "orders follower.replication.throttled.replicas=unset\n";
  throttled_topics_ = Topics{{"orders", "2147483647:0,0:1"}, {"theirs", "*"}};
  EXPECT_EQ(ConfigsText(Plan(kDone, kThrottled)), kRemoval);
  throttled_topics_ = Topics{{"orders", "*"}, {"theirs", "0:1"}};
  EXPECT_EQ(ConfigsText(Plan(kDone, kThrottled, ObserveThrottle({}, ThrottleConfigs(7)))), kRemoval);
}

TEST_F(BalanceStepsTest, NamesTheThrottlesOfOtherToolsThatAffectACopy) {
  Topology topology = TopologyText(kMoving).topology;
  const auto warns_of = [&](const char* text, bool foreign_default = false) {
    return FindForeignThrottles(topology, foreign_default).warning.find(text) != std::string::npos;
  };
  topology.broker_defaults = ThrottleConfigs(50'000'000);
  topology.throttled_topics = Topics{{"orders", "*"}};
  EXPECT_FALSE(warns_of("throttle"));
  EXPECT_TRUE(warns_of("cluster-wide", true));
  topology.broker_throttles = {{NodeId(0), 20'000}, {NodeId(1), 10'000}};
  EXPECT_TRUE(warns_of("on broker 1"));
  EXPECT_EQ(FindForeignThrottles(topology, false).lowest_rate, 10'000);
  topology.throttled_topics = Topics{{"orders", "5:1"}};
  EXPECT_TRUE(warns_of("Topic orders"));
  topology.throttled_topics->clear();
  EXPECT_FALSE(warns_of("throttle")) << "a rate has no effect on a topic that lists no replicas";
}

TEST_F(BalanceStepsTest, RemovesDisabledThrottleDuringMoves) {
  throttled_topics_ = Topics{{"orders", "*"}};
  EXPECT_EQ(ConfigsText(Plan(kMoving, "{}", {.operator_rate = 7})),
            "brokers 7\norders leader.replication.throttled.replicas=unset\n"
            "orders follower.replication.throttled.replicas=unset\n"
            "wait: the brokers are still copying 1 partition with a total size of 1.0 GiB\n");
}

}  // namespace
}  // namespace dohle::reconcile
