#include "broker/server/handlers/producer_apis.h"

#include <utility>

#include "broker/metadata/topic_name.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "broker/storage/producers/producer_state.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/describe_producers_request.h"
#include "lib/kafka/messages/describe_producers_response.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"

namespace dohle::server {
namespace {

// An idempotent producer needs IDEMPOTENT_WRITE, or else WRITE on any topic (KIP-679).
kafka::ErrorCode CheckProducer(const RequestContext& context, const kafka::InitProducerIdRequest& request) {
  if (request.transactional_id)
    return Authorize(context, AclOperation::kWrite, AclResource::TransactionalId(*request.transactional_id));
  if (IsAllowedOnCluster(context, AclOperation::kIdempotentWrite) || MayWriteSomeTopic(context))
    return kafka::ErrorCode::kNone;
  return kafka::ErrorCode::kClusterAuthorizationFailed;
}

kafka::InitProducerIdResponse RefuseProducer(RequestContext&, const kafka::InitProducerIdRequest&,
                                             kafka::ErrorCode refusal) {
  kafka::InitProducerIdResponse response;
  response.error_code = Code(refusal);
  response.producer_epoch = -1;
  return response;
}

// Serves InitProducerId (key 22), which assigns an id and an epoch to an idempotent or transactional producer
// (KIP-98, KIP-360). Version 6 is not served, because it is unstable in Kafka 4.4.
env::Task<kafka::InitProducerIdResponse> HandleInitProducerId(
    RequestContext& context, const kafka::InitProducerIdRequest& request, ProducerIdAllocator& producer_ids,
    coordinator::TransactionCoordinator& transactions) {
  if ((request.producer_id == -1) != (request.producer_epoch == -1))
    co_return RefuseProducer(context, request, kafka::ErrorCode::kInvalidRequest);
  if (request.transactional_id) {
    co_return co_await transactions.InitProducerId(request, context.api_version,
                                                   context.connection.client_address);
  }
  context.AllowNext();
  StatusOr<ProducerId> id = co_await producer_ids.Next();
  if (!id.ok()) co_return RefuseProducer(context, request, kafka::ErrorCode::kCoordinatorLoadInProgress);
  kafka::InitProducerIdResponse response;
  response.producer_id = id->value();
  response.producer_epoch = 0;
  co_return response;
}

using ProducersResponse = kafka::DescribeProducersResponse;

// The message for an invalid topic name repeats the name, so only the first partitions of a request get one.
constexpr size_t kMaxErrorMessages = 1000;
// Once the producers in a response take this much memory, the remaining partitions get an error.
constexpr size_t kMaxProducerBytes = size_t{64} << 20;

ProducersResponse::ProducerState ToProducerState(const storage::ProducerDescription& producer) {
  ProducersResponse::ProducerState state;
  state.producer_id = producer.producer_id.value();
  state.producer_epoch = producer.epoch.value();
  state.last_sequence = producer.last_sequence;
  state.last_timestamp = producer.last_timestamp_ms;
  state.coordinator_epoch = producer.coordinator_epoch;
  state.current_txn_start_offset = producer.current_transaction_first_offset.value();
  return state;
}

env::Task<ProducersResponse::PartitionResponse> DescribeProducersOf(const LocalPartitions& partitions,
                                                                    std::string_view topic,
                                                                    PartitionIndex index, bool with_message) {
  ProducersResponse::PartitionResponse result;
  result.partition_index = index.value();
  if (const auto problem = metadata::TopicNameProblem(topic)) {
    result.error_code = Code(kafka::ErrorCode::kInvalidTopicException);
    if (with_message) result.error_message = kafka::Text::Copy(*problem);
    co_return result;
  }
  const auto partition = partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(partitions.MissingError(topic, index));
    // Apache Kafka adds a message only if the whole topic is unknown.
    constexpr auto kUnknown = kafka::ErrorCode::kUnknownTopicOrPartition;
    if (with_message && partitions.MissingError(topic, PartitionIndex(0)) == kUnknown)
      result.error_message = "This server does not host this topic-partition.";
    co_return result;
  }
  auto inspect = [&](storage::Log& log, Offset) -> Status {
    DOHLE_RETURN_IF_ERROR(partition->local_log().CheckNotRestoring());
    // The producers of a mirror belong to another cluster. Tools would take their transactions for hanging ones.
    if (log.config().mirrored()) return OkStatus();
    const auto producers = log.DescribeProducers();
    result.active_producers.reserve(producers.size());
    for (const auto& producer : producers) result.active_producers.push_back(ToProducerState(producer));
    return OkStatus();
  };
  Status inspected = co_await partition->WithLog(inspect);
  // Followers respond too, so that `kafka-transactions.sh describe-producers --broker-id` can compare replicas.
  const auto inspect_follower = [&](const replica::ReplicaAccess& access) {
    return inspect(access.log, access.high_watermark);
  };
  if (!inspected.ok()) inspected = co_await partition->Inspect(inspect_follower);
  if (!inspected.ok()) result.error_code = Code(replica::ErrorCodeOf(inspected));
  co_return result;
}

ProducersResponse::PartitionResponse RefuseForSize(int32_t index, bool with_message) {
  ProducersResponse::PartitionResponse refused;
  refused.partition_index = index;
  refused.error_code = Code(kafka::ErrorCode::kInvalidRequest);
  if (with_message) {
    refused.error_message = "The response is too large. Describe fewer partitions in one request.";
  }
  return refused;
}

// Serves DescribeProducers (key 61), which returns the producer state of partitions (KIP-664).
env::Task<kafka::DescribeProducersResponse> HandleDescribeProducers(
    RequestContext& context, const kafka::DescribeProducersRequest& request, LocalPartitions partitions) {
  ProducersResponse response;
  using Topic = kafka::DescribeProducersRequest::TopicRequest;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::name, &Topic::partition_indexes)))
    co_return response;
  PartitionNameMap<bool> described;
  env::TimeSlice slice;
  ResponseCharge charge(context);
  size_t producer_bytes = 0;
  for (const auto& topic : request.topics) {
    ProducersResponse::TopicResponse topic_result;
    topic_result.name = topic.name;
    const kafka::ErrorCode refusal = Authorize(context, AclOperation::kRead, AclResource::Topic(topic.name));
    for (const int32_t index : topic.partition_indexes) {
      // DescribeProducersOf() may pause too, because it waits for the partition.
      if (!charge.GrowTo(producer_bytes)) co_return ProducersResponse();
      if (slice.IsOver()) co_await slice.Pause();
      // A partition can have thousands of producers, so repeating it must not repeat its description.
      if (!described.emplace(PartitionName(topic.name.view(), index), true).second) continue;
      if (refusal != kafka::ErrorCode::kNone) {
        topic_result.partitions.emplace_back().partition_index = index;
        SetRefusal(refusal, &topic_result.partitions.back());
        continue;
      }
      const bool with_message = described.size() <= kMaxErrorMessages;
      if (producer_bytes >= kMaxProducerBytes) {
        topic_result.partitions.push_back(RefuseForSize(index, with_message));
        continue;
      }
      topic_result.partitions.push_back(
          co_await DescribeProducersOf(partitions, topic.name.view(), PartitionIndex(index), with_message));
      producer_bytes += topic_result.partitions.back().active_producers.capacity() *
                        sizeof(ProducersResponse::ProducerState);
    }
    response.topics.push_back(std::move(topic_result));
  }
  co_return response;
}

}  // namespace

void AddProducerApis(ApiTable& table, ProducerIdAllocator& producer_ids,
                     coordinator::TransactionCoordinator& transactions, LocalPartitions partitions) {
  table.Add(Route::kLocal, {0, 5}, {&CheckProducer, &RefuseProducer}, &HandleInitProducerId, producer_ids,
            transactions);
  table.Add(Route::kLocal, {0, 0}, CheckedByHandler(), &HandleDescribeProducers, partitions);
}

}  // namespace dohle::server
