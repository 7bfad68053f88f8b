#include "broker/server/handlers/delete_records.h"

#include <string_view>
#include <vector>

#include "broker/replica/partition_registry.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
#include "lib/env/env.h"
#include "lib/env/for_each_in_slices.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"

namespace dohle::server {
namespace {

using kafka::DeleteRecordsRequest;
using kafka::DeleteRecordsResponse;
using RequestedPartition = DeleteRecordsRequest::DeleteRecordsPartition;
using PartitionResult = DeleteRecordsResponse::DeleteRecordsPartitionResult;

constexpr int64_t kInvalidLowWatermark = -1;
constexpr size_t kMaxConcurrentPartitions =
    1000;  // The maximum number of partitions that are processed concurrently.

env::Task<void> HandlePartition(RequestContext& context, std::string_view topic,
                                const RequestedPartition& requested, absl::Duration timeout,
                                PartitionResult* into) {
  PartitionResult& result = *into;
  result.partition_index = requested.partition_index;
  result.low_watermark = kInvalidLowWatermark;
  const PartitionIndex index(requested.partition_index);
  if (IsInternalTopic(topic)) {
    result.error_code = Code(kafka::ErrorCode::kInvalidTopicException);
    co_return;
  }
  const auto partition = context.services.partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(MissingPartitionError(context.services, topic, index));
    co_return;
  }
  bool deletable = false;
  auto look = [&](storage::Log& log, Offset) {
    deletable = log.config().cleanup_delete;
    return OkStatus();
  };
  Status looked = co_await partition->WithLog(look);
  if (looked.ok() && !deletable) {
    result.error_code = Code(kafka::ErrorCode::kPolicyViolation);
    co_return;
  }
  const absl::Duration spent = context.services.env.clock.Now() - context.received_at;
  StatusOr<Offset> start = co_await partition->DeleteRecordsBefore(Offset(requested.offset), timeout - spent);
  if (start.ok()) {
    result.low_watermark = start->value();
  } else {
    result.error_code = Code(PartitionError(start.status()));
  }
}

}  // namespace

// The partitions are processed concurrently. Each one waits until its followers have reported the new log
// start offset, which can take as long as a follower's long poll.
env::Task<DeleteRecordsResponse> DeleteRecordsHandler::Handle(RequestContext& context,
                                                              const DeleteRecordsRequest& request) {
  struct Place {
    std::string_view topic;
    const RequestedPartition* requested;
    PartitionResult* result;
  };
  DeleteRecordsResponse response;
  using Topic = DeleteRecordsRequest::DeleteRecordsTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::name, &Topic::partitions)))
    co_return response;
  std::vector<Place> places;
  response.topics.reserve(request.topics.size());
  for (const auto& topic : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = topic.name;
    answered.partitions.resize(topic.partitions.size());
    for (size_t i = 0; i < topic.partitions.size(); ++i)
      places.push_back({topic.name.view(), &topic.partitions[i], &answered.partitions[i]});
  }
  const absl::Duration timeout = absl::Milliseconds(request.timeout_ms);
  co_await env::ForEachInSlices(places.size(), kMaxConcurrentPartitions, [&](size_t i) {
    return HandlePartition(context, places[i].topic, *places[i].requested, timeout, places[i].result);
  });
  co_return response;
}

}  // namespace dohle::server
