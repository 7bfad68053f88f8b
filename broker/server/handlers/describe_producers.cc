#include "broker/server/handlers/describe_producers.h"

#include <utility>

#include "broker/metadata/topic_name.h"
#include "broker/replica/partition_registry.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/response_charge.h"
#include "broker/server/api/services.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
#include "broker/storage/producer_state.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/describe_producers_request.h"
#include "lib/kafka/messages/describe_producers_response.h"

namespace dohle::server {
namespace {

using ProducersResponse = kafka::DescribeProducersResponse;

// The message for an invalid topic name repeats the name, so only the first partitions of a request get one.
constexpr size_t kMaxErrorMessages = 1000;
// Once the producers in a response take this much memory, the remaining partitions get an error.
constexpr size_t kMaxProducerBytes = size_t{64} << 20;

ProducersResponse::ProducerState ToResponse(const storage::ProducerDescription& producer) {
  ProducersResponse::ProducerState state;
  state.producer_id = producer.producer_id.value();
  state.producer_epoch = producer.epoch.value();
  state.last_sequence = producer.last_sequence;
  state.last_timestamp = producer.last_timestamp_ms;
  state.coordinator_epoch = producer.coordinator_epoch;
  state.current_txn_start_offset = producer.current_transaction_first_offset.value();
  return state;
}

env::Task<ProducersResponse::PartitionResponse> HandlePartition(RequestContext& context,
                                                                std::string_view topic, PartitionIndex index,
                                                                bool with_message) {
  ProducersResponse::PartitionResponse result;
  result.partition_index = index.value();
  if (const auto problem = metadata::TopicNameProblem(topic)) {
    result.error_code = Code(kafka::ErrorCode::kInvalidTopicException);
    if (with_message) result.error_message = kafka::Text::Copy(*problem);
    co_return result;
  }
  const auto partition = context.services.partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(MissingPartitionError(context.services, topic, index));
    co_return result;
  }
  auto look = [&](storage::Log& log, Offset) {
    const auto producers = log.DescribeProducers();
    result.active_producers.reserve(producers.size());
    for (const auto& producer : producers) result.active_producers.push_back(ToResponse(producer));
    return OkStatus();
  };
  Status looked = co_await partition->WithLog(look);
  if (!looked.ok()) result.error_code = Code(PartitionError(looked));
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

}  // namespace

env::Task<ProducersResponse> DescribeProducersHandler::Handle(
    RequestContext& context, const kafka::DescribeProducersRequest& request) {
  ProducersResponse response;
  using Topic = kafka::DescribeProducersRequest::TopicRequest;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::name, &Topic::partition_indexes)))
    co_return response;
  PartitionNameMap<bool> described;
  env::TimeSlice slice;
  ResponseCharge charge(context);
  size_t producer_bytes = 0;
  for (const auto& topic : request.topics) {
    ProducersResponse::TopicResponse answered;
    answered.name = topic.name;
    for (const int32_t index : topic.partition_indexes) {
      // HandlePartition() may pause too, because it waits for the partition.
      if (!charge.GrowTo(producer_bytes)) co_return ProducersResponse();
      if (slice.IsOver()) co_await slice.Pause();
      // A partition can have thousands of producers, so repeating it must not repeat its description.
      if (!described.emplace(PartitionName(topic.name.view(), index), true).second) continue;
      const bool with_message = described.size() <= kMaxErrorMessages;
      if (producer_bytes >= kMaxProducerBytes) {
        answered.partitions.push_back(RefuseForSize(index, with_message));
        continue;
      }
      answered.partitions.push_back(
          co_await HandlePartition(context, topic.name.view(), PartitionIndex(index), with_message));
      producer_bytes +=
          answered.partitions.back().active_producers.capacity() * sizeof(ProducersResponse::ProducerState);
    }
    response.topics.push_back(std::move(answered));
  }
  co_return response;
}

}  // namespace dohle::server
