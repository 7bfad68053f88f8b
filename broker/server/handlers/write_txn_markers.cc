#include "broker/server/handlers/write_txn_markers.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/replica/partition_registry.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/api/services.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/network/request_context.h"
#include "lib/env/env.h"
#include "lib/env/for_each_in_slices.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::WriteTxnMarkersRequest;
using kafka::WriteTxnMarkersResponse;
using Marker = WriteTxnMarkersRequest::WritableTxnMarker;
using PartitionResult = WriteTxnMarkersResponse::WritableTxnMarkerPartitionResult;

constexpr size_t kMaxConcurrentPartitions =
    1000;  // The maximum number of partitions that are processed concurrently.
// From this transaction version on, a marker has a higher producer epoch than the transaction's records
// (KIP-1228).
constexpr int8_t kBumpsEpoch = 2;

env::Task<ErrorCode> Append(RequestContext& context, std::shared_ptr<replica::Partition> partition,
                            const Marker& marker) {
  replica::AppendOptions options;
  options.origin = storage::AppendOrigin::kCoordinator;
  options.now_ms = context.services.env.clock.WallTimeMs();
  options.acks_all = true;
  kafka::BatchOptions producer;
  producer.producer_id = ProducerId(marker.producer_id);
  producer.producer_epoch = ProducerEpoch(marker.producer_epoch);
  std::string batch = kafka::EndTransactionBatch(producer, marker.transaction_result,
                                                 marker.coordinator_epoch, options.now_ms);
  const std::span<char> bytes(batch.data(), batch.size());
  const auto appended = co_await partition->Append(bytes, options);
  if (!appended.ok()) co_return PartitionError(appended.status());
  if (appended->rejection != storage::AppendRejection::kNone) co_return RejectionError(appended->rejection);
  if (appended->committed) co_return ErrorCode::kNone;
  const absl::Duration timeout = absl::Milliseconds(context.services.config.network.request_timeout_ms);
  const Status committed =
      co_await partition->WaitUntilCommitted(appended->last_offset + 1, appended->leader_epoch, timeout);
  co_return PartitionError(committed);
}

env::Task<void> HandlePartition(RequestContext& context, std::string_view topic, const Marker& marker,
                                PartitionResult* into) {
  const PartitionIndex index(into->partition_index);
  const auto partition = context.services.partitions.Find(topic, index);
  ErrorCode error = ErrorCode::kNone;
  if (partition == nullptr) {
    error = ErrorCode::kUnknownTopicOrPartition;
  } else if (marker.producer_id < 0 || marker.producer_epoch < 0) {
    error = ErrorCode::kUnknownServerError;
  } else if (topic == kConsumerOffsetsTopic && marker.transaction_result) {
    // This coordinator discarded the transaction's pending offsets when it loaded the groups
    // (GroupShard::OnLoaded), so it cannot commit them. The sender retries until the leader is a broker that
    // has kept them.
    error = ErrorCode::kNotLeaderOrFollower;
  } else if (marker.transaction_version >= kBumpsEpoch &&
             marker.producer_epoch != std::numeric_limits<int16_t>::max()) {
    auto look = [&](storage::Log& log, Offset) {
      // An open transaction with the marker's epoch is the producer's next one. The marker is a late
      // duplicate, and it must not end that transaction.
      if (log.HasOngoingTransaction(ProducerId(marker.producer_id), ProducerEpoch(marker.producer_epoch)))
        error = ErrorCode::kInvalidProducerEpoch;
      return OkStatus();
    };
    const Status looked = co_await partition->WithLog(look);
    if (!looked.ok()) error = PartitionError(looked);
  }
  if (error == ErrorCode::kNone) error = co_await Append(context, partition, marker);
  into->error_code = Code(error);
}

size_t CountMarkerEntries(const WriteTxnMarkersRequest& request) {
  using Topic = WriteTxnMarkersRequest::WritableTxnMarkerTopic;
  size_t entries = 0;
  for (const Marker& marker : request.markers)
    entries +=
        std::max<size_t>(1, CountPartitionEntries(marker.topics, &Topic::name, &Topic::partition_indexes));
  return entries;
}

}  // namespace

env::Task<WriteTxnMarkersResponse> WriteTxnMarkersHandler::Handle(RequestContext& context,
                                                                  const WriteTxnMarkersRequest& request) {
  struct Place {
    std::string_view topic;
    const Marker* marker;
    PartitionResult* result;
  };
  // `places` points into the response. The pointers stay valid only if the outer vectors move their elements
  // when they grow.
  static_assert(std::is_nothrow_move_constructible_v<WriteTxnMarkersResponse::WritableTxnMarkerResult> &&
                std::is_nothrow_move_constructible_v<WriteTxnMarkersResponse::WritableTxnMarkerTopicResult>);
  WriteTxnMarkersResponse response;
  if (!AdmitEntries(context, CountMarkerEntries(request))) co_return response;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  std::vector<Place> places;
  absl::flat_hash_map<int64_t, size_t> of_producers;
  for (const Marker& marker : request.markers) {
    if (slice.IsOver()) co_await slice.Pause();
    // The response must have one result for each producer, because a coordinator would use only the last of
    // several.
    const auto [known, is_new] = of_producers.emplace(marker.producer_id, response.markers.size());
    if (is_new) response.markers.emplace_back().producer_id = marker.producer_id;
    for (const auto& topic : marker.topics) {
      if (slice.IsOver()) co_await slice.Pause();
      auto& answered = response.markers[known->second].topics.emplace_back();
      answered.name = topic.name;
      answered.partitions.resize(topic.partition_indexes.size());
      for (size_t i = 0; i < topic.partition_indexes.size(); ++i) {
        answered.partitions[i].partition_index = topic.partition_indexes[i];
        places.push_back({topic.name.view(), &marker, &answered.partitions[i]});
      }
    }
  }
  co_await env::ForEachInSlices(places.size(), kMaxConcurrentPartitions, [&](size_t i) {
    return HandlePartition(context, places[i].topic, *places[i].marker, places[i].result);
  });
  co_return response;
}

}  // namespace dohle::server
