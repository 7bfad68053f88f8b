#include "tests/sim/damage/requests.h"

#include <fmt/format.h>

#include <utility>

#include "lib/kafka/messages/alter_partition_reassignments_request.h"
#include "lib/kafka/messages/alter_partition_reassignments_response.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"
#include "lib/kafka/messages/elect_leaders_request.h"
#include "lib/kafka/messages/elect_leaders_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/record_batch_builder.h"
#include "tests/sim/producer.h"
#include "tests/sim/transactions/workload.h"

namespace dohle::sim {
namespace {

// Returns the status for an error code, and makes the client look up the leader again.
Status Refused(Client* client, std::string_view request, const TopicPartition& partition, int16_t error) {
  client->Forget(RequestTarget::LeaderOf(partition));
  return MakeStatus(StatusCode::kUnavailable, "{} for {} failed with {}", request, ToString(partition),
                    kafka::Name(kafka::ErrorFromCode(error)));
}

// Adds `partition` to the topics of `request`, and returns its entry.
template <typename Request>
auto& AddPartitionTo(Request& request, const TopicPartition& partition) {
  if (request.topics.empty() || request.topics.back().name.view() != partition.topic)
    request.topics.emplace_back().name = kafka::Text::Copy(partition.topic);
  auto& entry = request.topics.back().partitions.emplace_back();
  entry.partition_index = partition.partition.value();
  return entry;
}

}  // namespace

std::vector<TopicPartition> DataPartitions() {
  std::vector<TopicPartition> partitions = PartitionsOf({kInputTopic});
  partitions.push_back({kCompactedTopic, PartitionIndex(0)});
  return partitions;
}

std::vector<TopicPartition> AuditedPartitions() {
  std::vector<TopicPartition> partitions = DataPartitions();
  for (const char* topic : {kOffsetsTopic, kStateTopic}) partitions.push_back({topic, PartitionIndex(0)});
  return partitions;
}

env::Task<StatusOr<StoredRecord>> WriteRecord(Client* client, TopicPartition partition, std::string key,
                                              int16_t acks) {
  StoredRecord record;
  record.timestamp_ms = client->wall_ms();
  record.key = std::move(key);
  record.value = fmt::format("{} at {}", client->id(), client->now().nanoseconds());
  const kafka::BatchOptions options;
  kafka::RecordBatchBuilder builder(options);
  builder.Append(record.timestamp_ms, record.key, record.value);
  kafka::ProduceRequest request = ProduceRequestOf(partition, builder);
  request.acks = acks;
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  auto response = co_await client->Call<kafka::ProduceResponse>(leader, std::move(request), 12);
  if (!response.ok()) co_return response.status();
  const auto& result = response->message.responses.at(0).partition_responses.at(0);
  if (result.error_code != 0) co_return Refused(client, "Produce", partition, result.error_code);
  record.offset = result.base_offset;
  co_return record;
}

env::Task<StatusOr<int64_t>> LookUpOffset(Client* client, TopicPartition partition, int64_t timestamp_ms) {
  kafka::ListOffsetsRequest request;
  request.replica_id = -1;
  AddPartitionTo(request, partition).timestamp = timestamp_ms;
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  auto response = co_await client->Call<kafka::ListOffsetsResponse>(leader, std::move(request), 7);
  if (!response.ok()) co_return response.status();
  const auto& result = response->message.topics.at(0).partitions.at(0);
  if (result.error_code != 0) co_return Refused(client, "ListOffsets", partition, result.error_code);
  co_return result.offset;
}

env::Task<Status> DeleteRecordsBelow(Client* client, TopicPartition partition, int64_t offset) {
  kafka::DeleteRecordsRequest request;
  request.timeout_ms = 4000;
  AddPartitionTo(request, partition).offset = offset;
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  auto response = co_await client->Call<kafka::DeleteRecordsResponse>(leader, std::move(request), 2);
  if (!response.ok()) co_return response.status();
  const int16_t error = response->message.topics.at(0).partitions.at(0).error_code;
  co_return error == 0 ? OkStatus() : Refused(client, "DeleteRecords", partition, error);
}

env::Task<Status> MoveLeaders(Client* client, std::vector<TopicPartition> partitions, size_t node) {
  std::vector<int32_t> replicas;
  for (size_t i = 0; i < kDamageNodes; ++i)
    replicas.push_back(static_cast<int32_t>((node + i) % kDamageNodes + 1));
  kafka::AlterPartitionReassignmentsRequest reorder;
  for (const TopicPartition& partition : partitions) AddPartitionTo(reorder, partition).replicas = replicas;
  kafka::ElectLeadersRequest elect;
  elect.topic_partitions.emplace();
  for (const auto& topic : reorder.topics) {
    auto& entry = elect.topic_partitions->emplace_back();
    entry.topic = kafka::Text::Copy(topic.name.view());
    for (const auto& partition : topic.partitions) entry.partitions.push_back(partition.partition_index);
  }
  const RequestTarget any = RequestTarget::Any();
  auto reordered =
      co_await client->Call<kafka::AlterPartitionReassignmentsResponse>(any, std::move(reorder), 0);
  if (!reordered.ok()) co_return reordered.status();
  if (const int16_t error = reordered->message.error_code; error != 0)
    co_return Refused(client, "AlterPartitionReassignments", partitions.front(), error);
  auto elected = co_await client->Call<kafka::ElectLeadersResponse>(any, std::move(elect), 2);
  if (!elected.ok()) co_return elected.status();
  if (const int16_t error = elected->message.error_code; error != 0)
    co_return Refused(client, "ElectLeaders", partitions.front(), error);
  for (const auto& topic : elected->message.replica_election_results) {
    for (const auto& result : topic.partition_result) {
      const TopicPartition partition{std::string(topic.topic.view()), PartitionIndex(result.partition_id)};
      if (result.error_code != 0 &&
          kafka::ErrorFromCode(result.error_code) != kafka::ErrorCode::kElectionNotNeeded)
        co_return Refused(client, "ElectLeaders", partition, result.error_code);
      client->Forget(RequestTarget::LeaderOf(partition));
    }
  }
  co_await env::Sleep(absl::Milliseconds(50));  // The brokers apply the election in this time.
  co_return OkStatus();
}

}  // namespace dohle::sim
