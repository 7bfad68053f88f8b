// A fixture for testing handlers on replicated partitions. This broker has id 1 and leads topic "t", whose
// replicas are on brokers 1, 2 and 3. The topic has one partition unless the test adds more.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/metadata/testing/fake_metadata_log.h"
#include "broker/replica/partition/partition_registry.h"
#include "broker/server/adapters/replication_context.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/handlers/fetch.h"
#include "broker/server/handlers/produce.h"
#include "broker/server/network/request_context.h"
#include "broker/server/participant/testing/fake_coordinator_client.h"
#include "broker/storage/testing/test_batches.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/kafka/messages/fetch_request.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/produce_request.h"
#include "lib/kafka/messages/produce_response.h"

namespace dohle::server {

// A request in progress. `response` is set when the handler has returned.
template <typename Request, typename Response>
struct Call {
  Request request;
  std::string frame;
  std::unique_ptr<RequestContext> context;
  std::optional<Response> response;
};

class ReplicationHandlersTest : public ::testing::Test {
 protected:
  static constexpr NodeId kNode{1};
  inline static const TopicId kTopic{1, 2};

  ReplicationHandlersTest()
      : world_(1),
        node_(world_.AddNode("node-1")),
        env_(node_.env()),
        live_config_(*LoadBrokerConfig(
            {{"broker.rack", "rack-1"},
             {"replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"}})),
        sessions_(2, env_.clock, env_.random),
        server_metrics_(registry_),
        topic_metrics_(server_metrics_),
        context_(MakeReplicationContext(env_, live_config_.startup_config().config, metadata_log_.cache(),
                                        server_metrics_)),
        leader_quota_(replica::ReplicationQuota::Side::kLeader, kNode),
        workers_(env_.blocking_pool, /*io_threads=*/0),
        local_partitions_(kNode, partitions_, metadata_log_.cache()),
        produce_{local_partitions_, metadata_log_.cache(),
                 workers_,          server_metrics_,
                 topic_metrics_,    waiting_,
                 env_.clock,        verifier_},
        fetch_{live_config_.startup_config().config,
               local_partitions_,
               metadata_log_.cache(),
               sessions_,
               leader_quota_,
               server_metrics_,
               topic_metrics_,
               waiting_,
               env_.clock,
               live_config_} {
    connection_.listener_name = "PLAINTEXT";
    for (const int32_t id : {1, 2, 3}) AddBroker(id);
    partition_ = AddPartition(0);
    Elect(kNode, {1, 2, 3}, 0, 0);
  }
  ~ReplicationHandlersTest() override {
    if (node_.running()) node_.Crash(env::SimNode::CrashKind::kProcess);
  }

  void AddBroker(int32_t id) {
    metadata::BrokerRegistration broker;
    broker.id = NodeId(id);
    broker.epoch = BrokerEpoch(100 + id);
    broker.fenced = false;
    broker.rack = "rack-" + std::to_string(id);
    broker.endpoints.push_back({"PLAINTEXT", "host-" + std::to_string(id), 9092, 0});
    image_.cluster.brokers.Set(broker.id, broker);
  }

  // Creates a partition. It has no leader until the test calls Elect().
  std::shared_ptr<replica::Partition> AddPartition(int32_t index) {
    storage::LogOpenOptions options;
    options.file_system = &env_.file_system;
    options.directory = "/data/t-" + std::to_string(index);
    options.partition = {"t", PartitionIndex(index)};
    options.config = std::make_shared<const storage::LogConfig>();
    EXPECT_TRUE(env_.file_system.CreateDirectories(options.directory).ok());
    storage::LoadedLog loaded;
    loaded.partition = options.partition;
    loaded.topic_id = kTopic;
    loaded.log = *storage::Log::Open(options);
    auto partition = std::make_shared<replica::Partition>(
        kNode, std::move(loaded), Offset(0), env_.blocking_pool, storage::FlushTimes{}, nullptr, &context_);
    partitions_.Add({partition});
    return partition;
  }

  // Simulates a decision of the controller, and applies it to the metadata and to all partitions.
  void Elect(NodeId leader, std::vector<int32_t> in_sync, int32_t leader_epoch, int32_t partition_epoch) {
    metadata::PartitionRegistration registration;
    replica::Leadership leadership;
    registration.leader = leadership.leader = leader;
    registration.leader_epoch = leadership.leader_epoch = LeaderEpoch(leader_epoch);
    registration.partition_epoch = leadership.partition_epoch = PartitionEpoch(partition_epoch);
    for (const int32_t id : {1, 2, 3}) registration.replicas.push_back(NodeId(id));
    for (const int32_t id : in_sync) registration.isr.push_back(NodeId(id));
    leadership.replicas.assign(registration.replicas.begin(), registration.replicas.end());
    leadership.in_sync_replicas.assign(registration.isr.begin(), registration.isr.end());
    metadata::TopicImage topic;
    topic.name = "t";
    topic.id = kTopic;
    const auto partitions = partitions_.All();
    for (const auto& partition : partitions) topic.partitions.Set(partition->name().partition, registration);
    image_.topics.ids.Set("t", kTopic);
    image_.topics.by_id.Set(kTopic, topic);
    metadata_log_.SetImage(std::make_shared<const metadata::MetadataImage>(image_));
    for (const auto& partition : partitions) {
      const auto taken =
          env::RunInWorld(world_, *env_.executors.front(), partition->SetLeadership(leadership));
      EXPECT_TRUE(taken.value().ok());
    }
  }

  // Starts `handler` for the request of `call`. `arguments` are the components that the handler takes.
  template <typename Request, typename Response, typename... Components, typename... Arguments>
  std::shared_ptr<Call<Request, Response>> Begin(std::shared_ptr<Call<Request, Response>> call,
                                                 int16_t version,
                                                 Handler<Request, Response, Components...> handler,
                                                 Arguments&... arguments) {
    const std::span<char> frame(call->frame.data(), call->frame.size());
    call->context = std::make_unique<RequestContext>(connection_, frame, env_.clock.Now());
    call->context->api_version = version;
    env::Spawn(*env_.executors.front(),
               StoreResponse(call, handler(*call->context, call->request, arguments...)));
    return call;
  }
  template <typename Request, typename Response>
  static env::Task<void> StoreResponse(std::shared_ptr<Call<Request, Response>> call,
                                       env::Task<Response> handling) {
    call->response.emplace(co_await std::move(handling));
  }

  using ProduceCall = Call<kafka::ProduceRequest, kafka::ProduceResponse>;
  std::shared_ptr<ProduceCall> Produce(int records, int16_t acks = -1, int32_t timeout_ms = 30'000,
                                       int16_t version = 12, int32_t index = 0) {
    auto call = std::make_shared<ProduceCall>();
    call->frame = storage::testing::SimpleBatch(records, env_.clock.WallTimeMs());
    call->request.acks = acks;
    call->request.timeout_ms = timeout_ms;
    auto& topic = call->request.topic_data.emplace_back();
    topic.name = kafka::Text::Copy("t");
    topic.topic_id = kTopic;
    auto& partition = topic.partition_data.emplace_back();
    partition.index = index;
    partition.records.emplace(std::string_view(call->frame));
    return Begin(std::move(call), version, &HandleProduce, produce_);
  }
  static const auto& Only(const ProduceCall& call) {
    return call.response->responses.front().partition_responses.front();
  }

  using FetchCall = Call<kafka::FetchRequest, kafka::FetchResponse>;
  std::shared_ptr<FetchCall> NewFetch(int64_t offset, int32_t max_wait_ms = 0) {
    auto call = std::make_shared<FetchCall>();
    call->request.max_wait_ms = max_wait_ms;
    call->request.min_bytes = 1;
    call->request.max_bytes = 1 << 20;
    auto& topic = call->request.topics.emplace_back();
    topic.topic_id = kTopic;
    auto& partition = topic.partitions.emplace_back();
    partition.fetch_offset = offset;
    partition.log_start_offset = 0;
    partition.partition_max_bytes = 1 << 20;
    return call;
  }
  std::shared_ptr<FetchCall> NewFollowerFetch(int32_t follower, int64_t offset, int32_t max_wait_ms = 0) {
    auto call = NewFetch(offset, max_wait_ms);
    call->request.replica_state.replica_id = follower;
    call->request.replica_state.replica_epoch = 100 + follower;
    call->request.topics.front().partitions.front().current_leader_epoch = 0;
    return call;
  }
  std::shared_ptr<FetchCall> Fetch(std::shared_ptr<FetchCall> call, int16_t version = 17) {
    Begin(call, version, &HandleFetch, fetch_);
    Settle();
    return call;
  }
  static const auto& Only(const FetchCall& call) {
    return call.response->responses.front().partitions.front();
  }

  // Advances the virtual time, so that all work that is not blocked can finish.
  void Settle() { world_.RunFor(absl::Milliseconds(50)); }

  // Replaces MarkerWriter, and does not wait for the followers.
  env::Task<kafka::ErrorCode> AppendVerifierMarker(kafka::TransactionMarker marker) {
    EXPECT_FALSE(marker.commit);
    if (marker_error_ != kafka::ErrorCode::kNone) co_return marker_error_;
    const auto appended = co_await partition_->AppendMarker(marker, 1);
    co_return replica::ErrorCodeOf(appended.status());
  }

  env::SimWorld world_;
  env::SimNode& node_;
  env::Env& env_;
  LiveConfig live_config_;
  metadata::FakeMetadataLog metadata_log_;
  metadata::MetadataImage image_;
  replica::PartitionRegistry partitions_;
  FetchSessionCache sessions_;
  metrics::Registry registry_;
  ServerMetrics server_metrics_;
  TopicMetricsTable topic_metrics_;
  replica::ReplicationContext context_;
  replica::ReplicationQuota leader_quota_;
  RecordWorkers workers_;
  WaitingRequests waiting_;
  const LocalPartitions local_partitions_;
  FakeCoordinatorClient coordinator_;
  kafka::ErrorCode marker_error_ = kafka::ErrorCode::kNone;
  std::vector<std::string> lost_offsets_;
  TransactionVerifier verifier_{
      {[] { return true; }, absl::Milliseconds(20), absl::Milliseconds(100),
       [this](std::string_view, PartitionIndex, kafka::TransactionMarker marker) {
         return AppendVerifierMarker(marker);
       },
       [this](const kafka::Loss& loss) { lost_offsets_.push_back(kafka::LostOffsetsText(loss)); }},
      coordinator_,
      env_.clock,
      registry_};
  const ProduceComponents produce_;
  const FetchComponents fetch_;
  ConnectionInfo connection_;
  std::shared_ptr<replica::Partition> partition_;
};

}  // namespace dohle::server
