#include "broker/server/participant/marker_writer.h"

#include <algorithm>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/config/internal_topics.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::WriteTxnMarkersResponse;

constexpr size_t kMaxConcurrentMarkers = 1000;

// One marker for one partition, and its entry in the response.
struct MarkedPartition {
  std::string_view topic;
  kafka::TransactionMarker marker;
  WriteTxnMarkersResponse::WritableTxnMarkerPartitionResult* result;
};

env::Task<void> WriteToTarget(const MarkerWriter& writer, const MarkedPartition& target) {
  const ErrorCode error =
      co_await writer.Write(target.topic, PartitionIndex(target.result->partition_index), target.marker);
  target.result->error_code = Code(error);
}

// Apache Kafka's coordinator forgets a marker that fails with an unexpected code, and its transaction then hangs.
ErrorCode ToMarkerError(ErrorCode error) {
  switch (error) {
    case ErrorCode::kNone:
    case ErrorCode::kUnknownTopicOrPartition:
    case ErrorCode::kNotLeaderOrFollower:
    case ErrorCode::kNotEnoughReplicas:
    case ErrorCode::kNotEnoughReplicasAfterAppend:
    case ErrorCode::kRequestTimedOut:
    case ErrorCode::kUnsupportedForMessageFormat:
    case ErrorCode::kInvalidProducerEpoch:
    case ErrorCode::kTransactionCoordinatorFenced:
      return error;
    default:
      return ErrorCode::kKafkaStorageError;
  }
}

// Returns true if the producer's open transaction is older than the one that `marker` commits. A commit raises the
// epoch by at most one, so all replicas must have lost the marker of that transaction, which may have been an abort.
bool HasEarlierOpenTransaction(const storage::Log& log, const kafka::TransactionMarker& marker) {
  const auto& producers = log.producers().producers();
  const auto found = producers.find(marker.producer_id);
  return found != producers.end() && found->second.in_transaction() &&
         found->second.epoch.value() + 1 < marker.producer_epoch.value();
}

}  // namespace

kafka::Loss LossOfUnmarkedTransaction(const replica::Partition& partition,
                                      const storage::ProducerEntry& producer) {
  const Offset first = producer.current_transaction_first_offset;
  // The end identifies the loss, so it must be the same in each attempt to abort the transaction.
  Offset last = first;
  if (const storage::ProducerBatch* batch = producer.last_batch()) last = std::max(last, batch->last_offset);
  return {.topic = partition.name().topic,
          .topic_id = partition.topic_id(),
          .partition = partition.name().partition.value(),
          .cause = kafka::LossCause::kLostMarker,
          .first_offset = first.value(),
          .end_offset = last.value() + 1};
}

env::Task<ErrorCode> MarkerWriter::Write(std::string_view topic, PartitionIndex index,
                                         kafka::TransactionMarker marker) const {
  const auto partition = partitions_.Find(topic, index);
  if (partition == nullptr) co_return ErrorCode::kUnknownTopicOrPartition;
  if (marker.producer_id.value() < 0 || marker.producer_epoch.value() < 0)
    co_return ErrorCode::kUnknownServerError;
  std::optional<kafka::Loss> loss;
  auto abort_if_outcome_is_lost = [&](const storage::Log& stored, Offset) {
    if (!HasEarlierOpenTransaction(stored, marker)) return OkStatus();
    loss = LossOfUnmarkedTransaction(*partition,
                                     stored.producers().producers().find(marker.producer_id)->second);
    marker.commit = false;
    return OkStatus();
  };
  // If this broker is not the leader, the write below reports that.
  if (marker.commit) (void)co_await partition->WithLog(abort_if_outcome_is_lost);
  const ErrorCode error = co_await Append(*partition, marker);
  if (loss && error == ErrorCode::kNone) report_loss_(*std::move(loss));
  co_return error;
}

env::Task<ErrorCode> MarkerWriter::Append(replica::Partition& partition,
                                          kafka::TransactionMarker marker) const {
  if (partition.name().topic == kConsumerOffsetsTopic) {
    const ErrorCode error = co_await groups_.WriteMarker(partition.name().partition, marker);
    co_return ToMarkerError(error);
  }
  const auto appended = co_await partition.AppendMarker(marker, env_.clock.WallTimeMs());
  if (!appended.ok()) co_return ToMarkerError(replica::ErrorCodeOf(appended.status()));
  if (appended->committed) co_return ErrorCode::kNone;
  const Status committed =
      co_await partition.WaitUntilCommitted(appended->last_offset + 1, appended->leader_epoch, timeout_);
  co_return ToMarkerError(replica::ErrorCodeOf(committed));
}

env::Task<WriteTxnMarkersResponse> MarkerWriter::WriteAll(
    const kafka::WriteTxnMarkersRequest& request) const {
  // `targets` points into the response. The pointers stay valid only if the outer vectors move their elements
  // when they grow.
  static_assert(std::is_nothrow_move_constructible_v<WriteTxnMarkersResponse::WritableTxnMarkerResult> &&
                std::is_nothrow_move_constructible_v<WriteTxnMarkersResponse::WritableTxnMarkerTopicResult>);
  WriteTxnMarkersResponse response;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  std::vector<MarkedPartition> targets;
  absl::flat_hash_map<int64_t, size_t> entry_of_producer;
  for (const auto& requested : request.markers) {
    if (slice.IsOver()) co_await slice.Pause();
    const kafka::TransactionMarker marker{
        ProducerId(requested.producer_id), ProducerEpoch(requested.producer_epoch),
        requested.transaction_result, requested.coordinator_epoch, requested.transaction_version};
    // The response must have one result for each producer, because a coordinator would use only the last of
    // several.
    const auto [known, is_new] = entry_of_producer.emplace(requested.producer_id, response.markers.size());
    if (is_new) response.markers.emplace_back().producer_id = requested.producer_id;
    for (const auto& topic : requested.topics) {
      if (slice.IsOver()) co_await slice.Pause();
      auto& topic_result = response.markers[known->second].topics.emplace_back();
      topic_result.name = topic.name.view();
      topic_result.partitions.resize(topic.partition_indexes.size());
      for (size_t i = 0; i < topic.partition_indexes.size(); ++i) {
        topic_result.partitions[i].partition_index = topic.partition_indexes[i];
        targets.push_back({topic.name.view(), marker, &topic_result.partitions[i]});
      }
    }
  }
  const auto write = [this, &targets](size_t i) { return WriteToTarget(*this, targets[i]); };
  co_await env::ForEachBounded(targets.size(), kMaxConcurrentMarkers, write);
  co_return response;
}

}  // namespace dohle::server
