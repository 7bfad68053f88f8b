#include "broker/link/copy/source_lookup.h"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/parse_number.h"
#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/offset_for_leader_epoch_request.h"
#include "lib/kafka/messages/offset_for_leader_epoch_response.h"

namespace dohle::link {
namespace {

env::Task<StatusOr<Offset>> ListSourceOffset(kafka::client::ClusterClient& client, const TopicPartition& name,
                                             SourcePartition leader, int64_t timestamp) {
  kafka::ListOffsetsRequest request;
  request.replica_id = -1;
  request.timeout_ms = 10'000;
  request.topics.emplace_back().name = name.topic;
  request.topics.back().partitions.push_back({.partition_index = name.partition.value(),
                                              .current_leader_epoch = leader.leader_epoch,
                                              .timestamp = timestamp});
  const auto reply = co_await client.Call<kafka::ListOffsetsResponse>(
      kafka::client::Route::Broker(leader.leader), std::move(request));
  if (!reply.ok()) co_return reply.status();
  const auto& topics = reply->message.topics;
  if (topics.size() != 1 || topics[0].partitions.size() != 1)
    co_return absl::UnavailableError("it omits the partition");
  DOHLE_CO_RETURN_IF_ERROR(kafka::client::StatusFromKafka(topics[0].partitions[0].error_code));
  co_return Offset(topics[0].partitions[0].offset);
}

// Returns OK if no broker of the source knows a later leader. The log of an earlier one is short without any loss.
env::Task<Status> ConfirmLeader(const SourceLookup& lookup, const TopicPartition& name,
                                SourcePartition leader) {
  for (const kafka::client::BrokerAddress& broker : lookup.view->brokers) {
    leader.leader = broker.id;
    const StatusOr<Offset> end = co_await ListSourceOffset(*lookup.client, name, leader, /*timestamp=*/-1);
    const std::optional<kafka::ErrorCode> error = kafka::client::KafkaError(end.status());
    if (!end.ok() && (!error || error == kafka::ErrorCode::kFencedLeaderEpoch)) co_return end.status();
  }
  co_return OkStatus();
}

// Returns OK if `leader` still has the topic that the lookup has described. ListOffsets identifies a topic only by its
// name, so a short log may belong to a new topic with that name.
env::Task<Status> ConfirmTopic(const SourceLookup& lookup, const std::string& topic, NodeId leader) {
  std::vector<std::string> names = {topic};
  DOHLE_CO_ASSIGN_OR_RETURN(const SourceListing listing,
                            co_await ListSource(*lookup.client, std::move(names), leader));
  if (listing.topics.at(topic).id == lookup.listing->topics.at(topic).id) co_return OkStatus();
  co_return absl::UnavailableError("its brokers disagree about the id of the topic");
}

// Returns the first offset that a leader after `epoch` has written, or kNoOffset if it is unknown (KIP-320).
env::Task<StatusOr<Offset>> EndOfSourceEpoch(kafka::client::ClusterClient& client, const TopicPartition& name,
                                             SourcePartition leader, int32_t epoch) {
  kafka::OffsetForLeaderEpochRequest request;
  request.replica_id = -1;
  request.topics.emplace_back().topic = name.topic;
  request.topics.back().partitions.push_back({.partition = name.partition.value(),
                                              .current_leader_epoch = leader.leader_epoch,
                                              .leader_epoch = epoch});
  const auto reply = co_await client.Call<kafka::OffsetForLeaderEpochResponse>(
      kafka::client::Route::Broker(leader.leader), std::move(request));
  if (absl::IsUnimplemented(reply.status())) co_return kNoOffset;
  if (!reply.ok()) co_return reply.status();
  const auto& topics = reply->message.topics;
  if (topics.size() != 1 || topics[0].partitions.size() != 1) co_return kNoOffset;
  const auto& result = topics[0].partitions[0];
  if (kafka::IsRetriable(kafka::ErrorFromCode(result.error_code)))
    co_return kafka::client::StatusFromKafka(result.error_code);
  co_return result.error_code == 0 ? Offset(result.end_offset) : kNoOffset;
}

}  // namespace

SourcePartition LeaderIn(const SourceTopic& topic, const TopicPartition& name) {
  const auto index = static_cast<size_t>(name.partition.value());
  return index < topic.partitions.size() ? topic.partitions[index] : SourcePartition();
}

env::Task<StatusOr<SourceLog>> DescribeSourceLog(const SourceLookup& lookup, const TopicPartition& name,
                                                 SourcePartition leader, Offset copied_end,
                                                 int32_t compared_epoch) {
  SourceLog source;
  DOHLE_CO_ASSIGN_OR_RETURN(source.start,
                            co_await ListSourceOffset(*lookup.client, name, leader, /*timestamp=*/-2));
  DOHLE_CO_ASSIGN_OR_RETURN(source.end,
                            co_await ListSourceOffset(*lookup.client, name, leader, /*timestamp=*/-1));
  if (source.end < copied_end) {
    DOHLE_CO_RETURN_IF_ERROR(co_await ConfirmLeader(lookup, name, leader));
    DOHLE_CO_RETURN_IF_ERROR(co_await ConfirmTopic(lookup, name.topic, leader.leader));
  }
  if (compared_epoch < 0 || compared_epoch >= leader.leader_epoch) co_return source;
  DOHLE_CO_ASSIGN_OR_RETURN(const Offset later,
                            co_await EndOfSourceEpoch(*lookup.client, name, leader, compared_epoch));
  source.rewritten = later >= Offset(0) && later < copied_end;
  co_return source;
}

env::Task<std::map<std::string, bool>> TopicsThatNeedTwoReplicas(kafka::client::ClusterClient& client,
                                                                 NodeId broker,
                                                                 std::set<std::string> topics) {
  static constexpr std::string_view kMinimumKey = "min.insync.replicas";
  // Before 3.7, Apache Kafka advanced the high watermark below that minimum (KIP-966). This setting exists since 3.8.
  static constexpr std::string_view kRecentKey = "compression.gzip.level";
  const std::vector<std::string> names(topics.begin(), topics.end());
  kafka::client::ConfigQuery query{.route = kafka::client::Route::Broker(broker),
                                   .type = static_cast<int8_t>(kafka::ConfigResource::kTopic),
                                   .names = names,
                                   .keys = {std::string(kMinimumKey), std::string(kRecentKey)}};
  std::map<std::string, bool> result;
  kafka::client::ConfigVisitor visit = [&](size_t index, const kafka::client::DescribedConfigs& found) {
    int32_t minimum = 0;
    bool recent = false;
    for (const auto& config : found.configs) {
      if (config.name.view() == kRecentKey) recent = true;
      if (config.name.view() == kMinimumKey && config.value)
        minimum = ParseNumber<int32_t>(config.value->view()).value_or(0);
    }
    result[names[index]] = recent && minimum >= 2;
  };
  (void)co_await kafka::client::DescribeResourceConfigs(client, std::move(query), std::move(visit));
  co_return result;
}

}  // namespace dohle::link
