#include "broker/server/handlers/offset_for_leader_epoch.h"

#include <utility>

#include "broker/replica/partition_registry.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/offset_for_leader_epoch_request.h"
#include "lib/kafka/messages/offset_for_leader_epoch_response.h"

namespace dohle::server {
namespace {

using kafka::OffsetForLeaderEpochRequest;
using kafka::OffsetForLeaderEpochResponse;
using RequestedEpoch = OffsetForLeaderEpochRequest::OffsetForLeaderPartition;
using EpochResult = OffsetForLeaderEpochResponse::EpochEndOffset;

env::Task<EpochResult> FindEpochEnd(RequestContext& context, std::string_view topic,
                                    const RequestedEpoch& requested) {
  EpochResult result;
  result.partition = requested.partition;
  const PartitionIndex index(requested.partition);
  const auto partition = context.services.partitions.Find(topic, index);
  if (partition == nullptr) {
    result.error_code = Code(MissingPartitionError(context.services, topic, index));
    co_return result;
  }
  const LeaderEpoch current(requested.current_leader_epoch);
  const replica::EpochCheck check = co_await partition->CheckEpochAndBounds(current);
  if (check.problem != replica::FetchError::kNone) {
    result.error_code = Code(EpochError(check.problem));
    co_return result;
  }
  auto look = [&](storage::Log& log, Offset) {
    const storage::EpochEnd end = log.EndOffsetForEpoch(LeaderEpoch(requested.leader_epoch));
    result.leader_epoch = end.epoch.value();
    result.end_offset = end.end_offset.value();
    return OkStatus();
  };
  Status looked = co_await partition->WithLog(look);
  if (!looked.ok()) result.error_code = Code(PartitionError(looked));
  co_return result;
}

}  // namespace

env::Task<OffsetForLeaderEpochResponse> OffsetForLeaderEpochHandler::Handle(
    RequestContext& context, const OffsetForLeaderEpochRequest& request) {
  OffsetForLeaderEpochResponse response;
  using Topic = OffsetForLeaderEpochRequest::OffsetForLeaderTopic;
  if (!AdmitEntries(context, CountPartitionEntries(request.topics, &Topic::topic, &Topic::partitions)))
    co_return response;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& topic : request.topics) {
    OffsetForLeaderEpochResponse::OffsetForLeaderTopicResult answered;
    answered.topic = topic.topic;
    for (const RequestedEpoch& requested : topic.partitions) {
      if (slice.IsOver()) co_await slice.Pause();
      EpochResult result = co_await FindEpochEnd(context, topic.topic.view(), requested);
      answered.partitions.push_back(result);
    }
    response.topics.push_back(std::move(answered));
  }
  co_return response;
}

}  // namespace dohle::server
