// Tests clusters in which a single node stops or fails. The random faults of sim_test rarely leave a cluster
// undisturbed for long enough to cover these cases.
#include "tests/sim/cluster.h"

#include <gtest/gtest.h>

#include "broker/raft/types.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/record_batch.h"
#include "tests/sim/admin.h"
#include "tests/sim/producer.h"

namespace dohle::sim {
namespace {

using CrashKind = env::SimNode::CrashKind;

constexpr int32_t kPartitions = 12;
constexpr size_t kObserver = 3;  // The node without the controller role.

// Runs three combined nodes and one broker-only node, with a client that writes to every partition and
// retries until it succeeds.
class ClusterTest : public ::testing::Test {
 protected:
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
  env::Task<void> WriteTo(TopicPartition partition) {
    for (bool taken = false; !taken;) {
      SentBatch batch;
      batch.partition = partition;
      batch.count = 1;
      kafka::ProduceRequest request = ProduceRequestOf(batch, -1, -1, kafka::kNoSequence, client.wall_ms());
      const auto response = co_await client.Call<kafka::ProduceResponse>(RequestTarget::LeaderOf(partition),
                                                                         std::move(request), 12);
      taken = response.ok() && response->message.responses.at(0).partition_responses.at(0).error_code == 0;
      if (taken) break;
      client.Forget(RequestTarget::LeaderOf(partition));
      co_await env::Sleep(absl::Milliseconds(100));
    }
    ++written;
  }
  void WriteEverywhere() {
    written = 0;
    for (int32_t i = 0; i < kPartitions; ++i) Spawn(WriteTo({"orders", PartitionIndex(i)}));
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

  env::SimWorld world{5};
  Cluster cluster{world, {.nodes = 4, .controllers = 3}};
  env::SimNode& client_node = world.AddNode("client");
  Client client{client_node.env(), cluster.endpoints(), "client"};
  int written = 0;
  Client observer{client_node.env(), {{cluster.host(kObserver), 9092}}, "observer"};
  bool led = false;  // The result of AwaitOtherLeaders().
};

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

// The session of the isolated node is counted from its last contact, not from the election of the new
// controller. It lasts 9 s, and the election adds 2 s if it needs a second round.
TEST_F(ClusterTest, IsolatedControllerLosesLeadershipsWithinElevenSeconds) {
  for (size_t i = 0; i < cluster.size(); ++i) cluster.Start(i);
  Spawn(Create());
  WriteEverywhere();
  ASSERT_TRUE(RunUntil([&] { return written == kPartitions; }));

  const size_t lost = ActiveController();
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (i != lost) world.network().CutBothWays(cluster.host(lost), cluster.host(i));
  }
  Spawn(AwaitOtherLeaders(&observer, static_cast<int32_t>(lost + 1), &led));
  EXPECT_FALSE(RunUntil([&] { return led; }, absl::Seconds(7)))
      << "The controller should have waited for the broker's heartbeats.";
  EXPECT_TRUE(RunUntil([&] { return led; }, absl::Seconds(4)));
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

}  // namespace
}  // namespace dohle::sim
