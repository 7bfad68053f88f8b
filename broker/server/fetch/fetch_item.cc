#include "broker/server/fetch/fetch_item.h"

#include <utility>

#include "broker/server/api/error_mapping.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::FetchResponse;
using replica::FetchedPartition;

constexpr size_t kReservedPartitions = 16;

FetchResponse::PartitionData ToResponse(FetchItem& item, bool read_committed) {
  FetchResponse::PartitionData data;
  data.partition_index = item.request.key.partition.value();
  data.error_code = Code(item.error);
  data.records.emplace();
  FetchedPartition& fetched = item.fetched;
  if (item.partition != nullptr) data.aborted_transactions.reset();
  if (item.error != ErrorCode::kNone) {
    data.high_watermark = -1;
    if (item.error == ErrorCode::kNotLeaderOrFollower || item.error == ErrorCode::kFencedLeaderEpoch) {
      data.current_leader.leader_id = fetched.leader.value();
      data.current_leader.leader_epoch = fetched.leader_epoch.value();
    }
    return data;
  }
  data.high_watermark = fetched.high_watermark.value();
  data.last_stable_offset = fetched.last_stable_offset.value();
  data.log_start_offset = fetched.log_start_offset.value();
  data.preferred_read_replica = item.read_from.value();
  if (fetched.compaction)
    data.compaction_state = kafka::Text::Copy(storage::EncodeCompactionState(*fetched.compaction));
  if (fetched.diverging_epoch) {
    data.diverging_epoch.epoch = fetched.diverging_epoch->epoch.value();
    data.diverging_epoch.end_offset = fetched.diverging_epoch->end_offset.value();
  }
  if (read_committed) {
    data.aborted_transactions.emplace();
    for (const storage::AbortedTransaction& aborted : fetched.aborted)
      data.aborted_transactions->push_back({aborted.producer_id.value(), aborted.first_offset.value()});
  }
  if (fetched.records.length > 0) data.records->Append(std::move(fetched.records));
  return data;
}

// Such a follower updates its position only after a response, and could otherwise never report the end of its rebuild
// in an idle partition. See ReplicaFollower::Position().
bool FollowerAwaitsRebuild(const FetchItem& item) { return item.request.log_start_offset < kNoOffset; }

}  // namespace

bool MayHaveChanged(const FetchItem& item) {
  return item.fetched.withheld_by_quota || item.fetched.remote_read != nullptr ||
         item.fetched.changes != item.partition->changes();
}

bool MayBecomeIdle(const FetchItem& item, const FetchReader& reader) {
  const FetchedPartition& fetched = item.fetched;
  return reader.rack.empty() && item.partition != nullptr && item.error == ErrorCode::kNone &&
         fetched.at_end && !fetched.diverging_epoch && !fetched.catching_up && !FollowerAwaitsRebuild(item) &&
         fetched.high_watermark <= item.request.high_watermark;
}

FetchPartitionSummary Summarize(const FetchItem& item) {
  FetchPartitionSummary result;
  result.has_error = item.error != ErrorCode::kNone;
  if (!result.has_error) {
    result.high_watermark = item.fetched.high_watermark;
    result.log_start_offset = item.fetched.log_start_offset;
  }
  // A redirect counts as records, because an incremental response must always include both.
  result.has_records =
      item.fetched.records.length > 0 || item.read_from != kNoNode || FollowerAwaitsRebuild(item);
  result.diverging = item.fetched.diverging_epoch.has_value();
  return result;
}

void AddToResponse(FetchItem& item, bool read_committed, FetchResponse* response) {
  const FetchPartitionKey& key = item.request.key;
  const bool same = !response->responses.empty() && response->responses.back().topic.view() == key.topic &&
                    response->responses.back().topic_id == key.topic_id;
  if (!same) {
    FetchResponse::FetchableTopicResponse topic;
    topic.topic = kafka::Text::Copy(key.topic);
    topic.topic_id = key.topic_id;
    // Most responses have one topic. With many topics, reserving for each of them would waste memory.
    if (response->responses.empty()) topic.partitions.reserve(kReservedPartitions);
    response->responses.push_back(std::move(topic));
  }
  response->responses.back().partitions.push_back(ToResponse(item, read_committed));
}

}  // namespace dohle::server
