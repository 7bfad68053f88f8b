// The fixture of simulations that follow a fixed sequence of steps. It has three nodes, which by default are all
// controllers, and a topic with one partition.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "lib/kafka/messages/produce_response.h"
#include "tests/sim/admin.h"
#include "tests/sim/cluster.h"
#include "tests/sim/consumer.h"

namespace dohle::sim {

struct DirectedRun {
  static constexpr absl::Duration kStepTimeout = absl::Seconds(90);

  // By default, no segment is rolled, because that would flush the logs.
  explicit DirectedRun(uint64_t seed, ClusterOptions options = {.nodes = 3, .roll_ms = 3'600'000})
      : world(seed), cluster(world, std::move(options)) {}
  ~DirectedRun() { node.Crash(env::SimNode::CrashKind::kPower); }

  Status Retry(const std::function<env::Task<Status>()>& attempt) {
    return cluster.Retry(client.executor(), attempt, kStepTimeout);
  }
  // Starts the nodes, and creates the topic. Its records are flushed before they are acknowledged.
  Status Start() {
    for (size_t i = 0; i < cluster.size(); ++i) cluster.Start(i);
    DOHLE_RETURN_IF_ERROR(AwaitInSync());
    return Retry([this] { return Create(); });
  }
  Status AwaitInSync() {
    const auto serving = [this] { return cluster.serving(0) && cluster.serving(1) && cluster.serving(2); };
    if (!cluster.RunUntil(serving, kStepTimeout)) return UnavailableError("A node does not start.");
    return Retry([this] { return CheckFullIsr(&client); });
  }

  env::Task<Status> Create() {
    NewTopic topic{.name = partition.topic, .replication_factor = 3};
    topic.configs["flush.messages"] = "1";
    DOHLE_CO_ASSIGN_OR_RETURN(topic_id, co_await CreateTopic(&client, topic));
    co_return OkStatus();
  }
  // Appends one record, and sets `last_offset`.
  env::Task<Status> Write() {
    const kafka::BatchOptions options;
    kafka::RecordBatchBuilder builder(options);
    builder.Append(client.wall_ms(), std::nullopt, "order");
    const RequestTarget leader = RequestTarget::LeaderOf(partition);
    kafka::ProduceRequest request = ProduceRequestOf(partition, builder);
    const auto response = co_await client.Call<kafka::ProduceResponse>(leader, std::move(request), 12);
    if (!response.ok()) co_return response.status();
    const auto& result = response->message.responses.at(0).partition_responses.at(0);
    client.Forget(leader);
    if (result.error_code != 0)
      co_return UnavailableError("Produce failed with the error {}.", result.error_code);
    last_offset = result.base_offset;
    co_return OkStatus();
  }

  env::SimWorld world;
  Cluster cluster;
  env::SimNode& node = world.AddNode("client");
  Client client{node.env(), cluster.endpoints(), "client"};
  const TopicPartition partition{"orders", PartitionIndex(0)};
  Uuid topic_id;
  int64_t last_offset = -1;
};

}  // namespace dohle::sim
