// Tests clusters in which a single node stops or fails. The random faults of sim_test rarely leave a cluster
// undisturbed for long enough to cover these cases.
#include "tests/sim/cluster.h"

#include <gtest/gtest.h>

#include "broker/raft/types.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/private_request.h"
#include "lib/kafka/record_batch.h"
#include "tests/sim/admin.h"
#include "tests/sim/damage/requests.h"
#include "tests/sim/directed_run.h"
#include "tests/sim/producer.h"
#include "tests/support/test_scale.h"

namespace dohle::sim {
namespace {

using CrashKind = env::SimNode::CrashKind;

constexpr int32_t kPartitions = 12;
constexpr size_t kObserver = 3;  // The node without the controller role.

// Runs three combined nodes and one broker-only node, with a client that writes to every partition and
// retries until it succeeds.
class ClusterTest : public ::testing::Test {
 protected:
  explicit ClusterTest(ClusterOptions options = {.nodes = 4, .controllers = 3}, uint64_t seed = 5)
      : world(seed), cluster(world, std::move(options)) {}
  ~ClusterTest() override { client_node.Crash(CrashKind::kPower); }

  bool RunUntil(const std::function<bool()>& done, absl::Duration limit = absl::Seconds(60)) {
    const env::MonotonicTime end = world.now() + limit;
    while (!done() && world.now() < end) {
      world.RunFor(absl::Milliseconds(200));
      cluster.Supervise();
    }
    return done();
  }
  void Spawn(env::Task<void> task) { env::Spawn(*client_node.env().executors.front(), std::move(task)); }
  env::Task<void> Create() {
    NewTopic topic;
    topic.name = "orders";
    topic.partitions = kPartitions;
    for (;;) {
      const auto created = co_await CreateTopic(&client, topic);
      if (created.ok() || absl::IsAlreadyExists(created.status())) break;
      co_await env::Sleep(absl::Milliseconds(100));
    }
  }
  env::Task<void> WriteTo(Client* writer, TopicPartition partition) {
    for (bool taken = false; !taken;) {
      SentBatch batch;
      batch.partition = partition;
      batch.count = 1;
      kafka::ProduceRequest request = ProduceRequestOf(batch, -1, -1, kafka::kNoSequence, client.wall_ms());
      const auto response = co_await writer->Call<kafka::ProduceResponse>(RequestTarget::LeaderOf(partition),
                                                                          std::move(request), 12);
      taken = response.ok() && response->message.responses.at(0).partition_responses.at(0).error_code == 0;
      if (taken) break;
      writer->Forget(RequestTarget::LeaderOf(partition));
      co_await env::Sleep(absl::Milliseconds(100));
    }
    ++written;
  }
  void WriteEverywhere() { WriteEverywhere(&client); }
  void WriteEverywhere(Client* writer) {
    written = 0;
    for (int32_t i = 0; i < kPartitions; ++i) Spawn(WriteTo(writer, {"orders", PartitionIndex(i)}));
  }
  // Waits until every partition has a leader other than node `id`.
  static env::Task<void> AwaitOtherLeaders(Client* requested, int32_t id, bool* led) {
    while (!*led) {
      kafka::MetadataRequest request;
      request.topics.reset();
      const auto response =
          co_await requested->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
      *led = response.ok();
      if (!response.ok()) continue;
      for (const auto& topic : response->message.topics) {
        for (const auto& partition : topic.partitions)
          *led = *led && partition.leader_id >= 0 && partition.leader_id != id;
      }
      co_await env::Sleep(absl::Milliseconds(100));
    }
  }
  // Returns the index of the metadata quorum's leader, according to the broker-only node.
  size_t ActiveController() {
    const auto state = raft::ParseQuorumState(*cluster.node(kObserver).env().file_system.ReadFileToString(
        "/data/__cluster_metadata-0/quorum-state"));
    return static_cast<size_t>(state->leader_id.value() - 1);
  }

  // Starts the cluster, and runs it until every voter has received pings from all nodes that send them.
  void StartAndWarmUp() {
    for (size_t i = 0; i < cluster.size(); ++i) cluster.Start(i);
    Spawn(Create());
    WriteEverywhere();
    ASSERT_TRUE(RunUntil([&] { return written == kPartitions; }));
    world.RunFor(absl::Milliseconds(world.random().Between(3000, 4000)));
  }
  void CutOff(size_t lost) {
    for (size_t i = 0; i < cluster.size(); ++i) {
      if (i != lost) world.network().CutBothWays(cluster.host(lost), cluster.host(i));
    }
  }
  // Cuts off the node `lost`, and returns the time until a client of another node has written to all partitions.
  absl::Duration FailoverTime(size_t lost) {
    const size_t other = lost == kObserver ? 0 : kObserver;
    // The address is listed twice, because a client with one address regards that broker as every leader.
    const std::vector<env::Endpoint> bootstrap(2, env::Endpoint{cluster.host(other), 9092});
    survivor.emplace(client_node.env(), bootstrap, "survivor");
    const env::MonotonicTime began = world.now();
    CutOff(lost);
    Spawn(AwaitOtherLeaders(&*survivor, static_cast<int32_t>(lost + 1), &led));
    EXPECT_TRUE(world.RunUntil([&] { return led; }, absl::Seconds(20)));
    WriteEverywhere(&*survivor);
    EXPECT_TRUE(world.RunUntil([&] { return written == kPartitions; }, absl::Seconds(20)));
    return world.now() - began;
  }
  static env::Task<void> AddUpLeaderEpochs(Client* requested, std::optional<int>* sum) {
    kafka::MetadataRequest request;
    request.topics.reset();
    const auto response =
        co_await requested->Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
    *sum = response.ok() ? 0 : -1;
    if (!response.ok()) co_return;
    for (const auto& partition : response->message.topics.at(0).partitions) **sum += partition.leader_epoch;
  }
  // Returns how often the partitions have changed their leaders, once the cluster has had time to settle.
  int LeaderChanges() {
    world.RunFor(absl::Seconds(10));
    std::optional<int> sum;
    Spawn(AddUpLeaderEpochs(&observer, &sum));
    world.RunUntil([&] { return sum.has_value(); });
    return *sum;
  }

  env::SimWorld world;
  Cluster cluster;
  env::SimNode& client_node = world.AddNode("client");
  Client client{client_node.env(), cluster.endpoints(), "client"};
  int written = 0;
  Client observer{client_node.env(), {{cluster.host(kObserver), 9092}}, "observer"};
  std::optional<Client> survivor;
  bool led = false;  // The result of AwaitOtherLeaders().
};

TEST_F(ClusterTest, AnInactiveControllerRefusesTheCarrierOfAPrivateRequest) {
  StartAndWarmUp();
  const std::vector<env::Endpoint> standby = {
      cluster.controller_endpoints().at((ActiveController() + 1) % 3)};
  survivor.emplace(client_node.env(), standby, "broker");
  kafka::AlterPartitionRequest carrier;
  carrier.private_request = kafka::FramePrivateRequest(kafka::PrivateApi::kRestoreReport, "{}");
  auto call = survivor->Call<kafka::AlterPartitionResponse>(RequestTarget::Any(), std::move(carrier), 3);
  const auto response = env::RunInWorld(world, survivor->executor(), std::move(call)).value();
  ASSERT_TRUE(response.ok()) << response.status();
  EXPECT_EQ(kafka::ErrorFromCode(response->message.error_code), kafka::ErrorCode::kNotController);
}

TEST_F(ClusterTest, ControlledShutdownDoesNotWaitForHeartbeatInterval) {
  for (size_t i = 0; i < cluster.size(); ++i) cluster.Start(i);
  Spawn(Create());
  WriteEverywhere();
  ASSERT_TRUE(RunUntil([&] { return written == kPartitions; }));
  for (size_t i = 0; i < cluster.size(); ++i) {
    cluster.RestartCleanly(i, absl::Milliseconds(100));
    ASSERT_TRUE(RunUntil([&] { return !cluster.running(i); }));
    ASSERT_TRUE(RunUntil([&] { return cluster.serving(i); }));
  }
  // The heartbeat interval is 2 s.
  EXPECT_LT(cluster.longest_stop(), absl::Seconds(1));
}

// Startup must wait only for responses, and never for a timer.
TEST_F(ClusterTest, RestartedBrokerServesImmediately) {
  for (size_t i = 0; i < cluster.size(); ++i) cluster.Start(i);
  Spawn(Create());
  WriteEverywhere();
  ASSERT_TRUE(RunUntil([&] { return written == kPartitions; }));
  cluster.RestartCleanly(kObserver, absl::Hours(1));
  ASSERT_TRUE(RunUntil([&] { return !cluster.running(kObserver); }));
  cluster.Start(kObserver);
  const env::MonotonicTime began = world.now();
  while (!cluster.serving(kObserver) && world.now() - began < absl::Seconds(1)) {
    world.RunFor(absl::Milliseconds(1));
    cluster.Supervise();
  }
  EXPECT_LT(world.now() - began, absl::Milliseconds(40));
}

// The parameter is the seed. Odd seeds have a dynamic quorum.
class SilentFailureTest : public ClusterTest, public ::testing::WithParamInterface<uint64_t> {
 protected:
  SilentFailureTest()
      : ClusterTest({.nodes = 4, .controllers = 3, .dynamic_quorum = GetParam() % 2 == 1}, GetParam()) {}
  void SetUp() override { StartAndWarmUp(); }
};
INSTANTIATE_TEST_SUITE_P(Seeds, SilentFailureTest, ::testing::Range<uint64_t>(1, 7));

TEST_P(SilentFailureTest, ReplacesActiveControllerWithinTwoSeconds) {
  EXPECT_LT(FailoverTime(ActiveController()), absl::Seconds(2));
}

TEST_P(SilentFailureTest, ReplacesOtherVoterWithinTwoSeconds) {
  EXPECT_LT(FailoverTime((ActiveController() + 1) % 3), absl::Seconds(2));
}

TEST_P(SilentFailureTest, ReplacesBrokerWithoutControllerRoleWithinTwoSeconds) {
  EXPECT_LT(FailoverTime(kObserver), absl::Seconds(2));
}

TEST_P(SilentFailureTest, SlowDisksAndShortCutsChangeNoLeader) {
  for (size_t i = 0; i < cluster.size(); ++i)
    cluster.node(i).SetBlockingDelay(absl::Milliseconds(1), absl::Milliseconds(1500));
  for (int round = 0; round < 20; ++round) {
    CutOff(world.random().Below(cluster.size()));
    world.RunFor(absl::Milliseconds(world.random().Between(100, 1000)));
    world.network().HealAll();
    world.RunFor(absl::Milliseconds(world.random().Between(500, 5000)));
  }
  EXPECT_EQ(LeaderChanges(), 0);
}

// The active controller stays the leader of the quorum, so it would commit any record that it had appended.
TEST_P(SilentFailureTest, OutageOfTheWholeNetworkChangesNoLeader) {
  for (size_t i = 0; i < cluster.size(); ++i) CutOff(i);
  world.RunFor(absl::Milliseconds(1800));
  world.network().HealAll();
  EXPECT_EQ(LeaderChanges(), 0);
}

class LossyNetworkTest : public SilentFailureTest {
 protected:
  static env::Task<bool> ListsBroker(Client* requested, int32_t id) {
    const auto response = co_await requested->Call<kafka::DescribeClusterResponse>(
        RequestTarget::Any(), kafka::DescribeClusterRequest(), 2);
    EXPECT_TRUE(response.ok()) << response.status();
    if (!response.ok()) co_return false;
    for (const auto& broker : response->message.brokers) {
      if (broker.broker_id == id) co_return true;
    }
    co_return false;
  }
  // Returns whether node `i` is an unfenced broker, according to the node that `survivor` asks.
  bool IsActive(size_t i) {
    return env::RunInWorld(world, *client_node.env().executors.front(),
                           ListsBroker(&*survivor, static_cast<int32_t>(i + 1)))
        .value();
  }
  void Ask(size_t i) {
    survivor.emplace(client_node.env(), std::vector<env::Endpoint>(2, {cluster.host(i), 9092}), "survivor");
  }
  void ExpectHandover(size_t lossy) {
    Ask((lossy + 1) % cluster.size());
    world.RunFor(absl::Seconds(10));
    world.network().SetPacketLoss(cluster.host(lossy), 0.3);
    world.RunFor(absl::Seconds(60));
    EXPECT_NE(ActiveController(), lossy);
    EXPECT_FALSE(RunUntil([&] { return IsActive(lossy); }, absl::Minutes(2)));
    WriteEverywhere(&*survivor);
    EXPECT_TRUE(RunUntil([&] { return written == kPartitions; }, absl::Seconds(1)));
    world.network().SetPacketLoss(cluster.host(lossy), 0);
    EXPECT_FALSE(RunUntil([&] { return IsActive(lossy); }, absl::Seconds(40)));
    EXPECT_TRUE(RunUntil([&] { return IsActive(lossy); }, absl::Seconds(40)));
  }
};
INSTANTIATE_TEST_SUITE_P(Seeds, LossyNetworkTest, ::testing::Range<uint64_t>(1, 1 + Scaled(2, 20)));

TEST_P(LossyNetworkTest, TheActiveControllerHandsOver) { ExpectHandover(ActiveController()); }
TEST_P(LossyNetworkTest, AnotherVoterHandsOver) { ExpectHandover((ActiveController() + 1) % 3); }
TEST_P(LossyNetworkTest, ABrokerWithoutControllerRoleHandsOver) { ExpectHandover(kObserver); }

// The timeouts can still fence a broker, but nothing keeps it fenced.
TEST_P(LossyNetworkTest, AUniformLossBlamesNoBroker) {
  Ask(kObserver);
  for (const double share : {0.1, 0.3}) {
    for (size_t i = 0; i < cluster.size(); ++i) world.network().SetPacketLoss(cluster.host(i), share);
    world.RunFor(absl::Minutes(2));
    for (size_t i = 0; i < cluster.size(); ++i) world.network().SetPacketLoss(cluster.host(i), 0);
    world.RunFor(absl::Seconds(20));
    for (size_t i = 0; i < cluster.size(); ++i) EXPECT_TRUE(IsActive(i)) << share;
  }
}

class BrokerWithoutPingsTest : public ClusterTest {
 protected:
  BrokerWithoutPingsTest() : ClusterTest({.nodes = 4, .controllers = 3, .without_pings = {kObserver}}) {}
};

TEST_F(BrokerWithoutPingsTest, KeepsItsSession) {
  StartAndWarmUp();
  EXPECT_GT(FailoverTime(kObserver), absl::Seconds(7));
}

class ControllersWithoutPingsTest : public ClusterTest {
 protected:
  ControllersWithoutPingsTest() : ClusterTest({.nodes = 4, .controllers = 3, .without_pings = {0, 1, 2}}) {}
};

TEST_F(ControllersWithoutPingsTest, KeepTheSessionOfABrokerThatPings) {
  StartAndWarmUp();
  EXPECT_GT(FailoverTime(kObserver), absl::Seconds(7));
}

// The session of the isolated node is counted from its last contact, not from the election of the new
// controller. It lasts 9 s, and the election adds 2 s if it needs a second round.
TEST_F(ControllersWithoutPingsTest, IsolatedControllerLosesLeadershipsWithinElevenSeconds) {
  StartAndWarmUp();
  const absl::Duration time = FailoverTime(ActiveController());
  EXPECT_GT(time, absl::Seconds(7));
  EXPECT_LT(time, absl::Seconds(11));
}

TEST_F(ClusterTest, NodeWithFailedMetadataLogDoesNotBlockPartitions) {
  for (size_t i = 0; i < cluster.size(); ++i) cluster.Start(i);
  Spawn(Create());
  WriteEverywhere();
  ASSERT_TRUE(RunUntil([&] { return written == kPartitions; }));

  // If the node stayed in the cluster, it would be elected for partitions of the crashed node without ever
  // learning of it.
  cluster.node(kObserver).disk().AddFault(
      {.pattern = "/data/__cluster_metadata-0/*.log", .op = env::DiskOp::kWrite, .times = 1});
  (void)RunUntil([] { return false; }, absl::Seconds(5));
  cluster.Crash((ActiveController() + 1) % 3, CrashKind::kProcess);
  WriteEverywhere();
  EXPECT_TRUE(RunUntil([&] { return written == kPartitions; })) << written << " partitions are served";
}

// Node 1 leads twice, and proposes both times to remove node 2 from the ISR. The first proposal reaches the controller
// only during the second leadership, and is refused with FENCED_LEADER_EPOCH.
TEST(StalledConnectionTest, LateRefusalDoesNotDeposeTheNextLeadership) {
  ClusterOptions options{.nodes = 3, .controllers = 1};
  options.properties["broker.session.timeout.ms"] =
      "60000";  // The heartbeats use the stalled connection too.
  bool stalled = false;
  DirectedRun run(1, std::move(options));
  env::SimNetwork& network = run.world.network();
  network.set_partial_io(false);
  ASSERT_EQ(run.Start(), OkStatus());
  const auto write = [&] { return run.Retry([&] { return run.Write(); }); };
  ASSERT_EQ(write(), OkStatus());

  network.SetTap([&](uint64_t, const env::Endpoint& from, const env::Endpoint& to, std::string_view frame) {
    // The API key follows the four bytes of the length.
    if (frame.size() < 6 || frame[5] != static_cast<char>(kafka::ApiKey::kAlterPartition)) return;
    network.Cut(env::ToString(from), to.host);
    stalled = true;
  });
  network.CutBothWays(run.cluster.host(1), run.cluster.host(2));
  for (const size_t leader : {0u, 1u, 0u, 1u}) {
    ASSERT_EQ(run.Retry([&] { return MoveLeaders(&run.client, {run.partition}, leader); }), OkStatus());
    run.world.RunFor(absl::Seconds(leader == 1 ? 9 : 1));  // A leader notices the lag within 7.5 s.
  }
  ASSERT_TRUE(stalled);
  ASSERT_EQ(run.AwaitInSync(), OkStatus()) << "A proposal has reached the controller too early.";

  network.SetTap(nullptr);
  network.HealAll();
  run.world.RunFor(absl::Seconds(1));
  EXPECT_EQ(write(), OkStatus());
}

}  // namespace
}  // namespace dohle::sim
