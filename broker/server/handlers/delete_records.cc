#include "broker/server/handlers/delete_records.h"

#include <string_view>
#include <vector>

#include "broker/replica/partition_registry.h"
#include "broker/server/error_mapping.h"
#include "broker/server/metadata_lookup.h"
#include "broker/server/request_context.h"
#include "broker/server/request_entries.h"
#include "broker/server/services.h"
#include "lib/env/env.h"
#include "lib/env/for_each_in_slices.h"
#include "lib/kafka/messages/delete_records_request.h"
#include "lib/kafka/messages/delete_records_response.h"

namespace dohle::server {
namespace {

using kafka::DeleteRecordsRequest;
using kafka::DeleteRecordsResponse;
using Asked = DeleteRecordsRequest::DeleteRecordsPartition;
using Answer = DeleteRecordsResponse::DeleteRecordsPartitionResult;

constexpr int64_t kInvalidLowWatermark = -1;
constexpr size_t kMostAtOnce = 1000;  // The maximum number of partitions that are processed concurrently.

env::Task<void> AnswerOne(RequestContext& context, std::string_view topic, const Asked& asked,
                          absl::Duration timeout, Answer* into) {
  Answer& answer = *into;
  answer.partition_index = asked.partition_index;
  answer.low_watermark = kInvalidLowWatermark;
  const PartitionIndex index(asked.partition_index);
  if (IsInternalTopic(topic)) {
    answer.error_code = Code(kafka::ErrorCode::kInvalidTopicException);
    co_return;
  }
  const auto partition = context.services.partitions.Find(topic, index);
  if (partition == nullptr) {
    answer.error_code = Code(MissingPartitionError(context.services, topic, index));
    co_return;
  }
  bool deletable = false;
  auto look = [&](storage::Log& log, Offset) {
    deletable = log.config().cleanup_delete;
    return OkStatus();
  };
  Status looked = co_await partition->WithLog(look);
  if (looked.ok() && !deletable) {
    answer.error_code = Code(kafka::ErrorCode::kPolicyViolation);
    co_return;
  }
  const absl::Duration spent = context.services.env.clock.Now() - context.received_at;
  StatusOr<Offset> start = co_await partition->DeleteRecordsBefore(Offset(asked.offset), timeout - spent);
  if (start.ok()) {
    answer.low_watermark = start->value();
  } else {
    answer.error_code = Code(PartitionError(start.status()));
  }
}

}  // namespace

// The partitions are processed concurrently. Each one waits until its followers have reported the new log
// start offset, which can take as long as a follower's long poll.
env::Task<DeleteRecordsResponse> DeleteRecordsHandler::Handle(RequestContext& context,
                                                              const DeleteRecordsRequest& request) {
  struct Place {
    std::string_view topic;
    const Asked* asked;
    Answer* answer;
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
  co_await env::ForEachInSlices(places.size(), kMostAtOnce, [&](size_t i) {
    return AnswerOne(context, places[i].topic, *places[i].asked, timeout, places[i].answer);
  });
  co_return response;
}

}  // namespace dohle::server
