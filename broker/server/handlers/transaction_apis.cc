#include "broker/server/handlers/transaction_apis.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "lib/env/for_each_in_slices.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::WriteTxnMarkersRequest;
using kafka::WriteTxnMarkersResponse;

using Marker = WriteTxnMarkersRequest::WritableTxnMarker;
using MarkerResult = WriteTxnMarkersResponse::WritableTxnMarkerPartitionResult;

constexpr size_t kMaxConcurrentPartitions = 1000;
// From this transaction version on, a marker has a higher producer epoch than the transaction's records
// (KIP-1228).
constexpr int8_t kBumpsEpoch = 2;

env::Task<ErrorCode> Append(const BrokerConfig& config, const env::Clock& clock,
                            std::shared_ptr<replica::Partition> partition, const Marker& marker) {
  replica::AppendOptions options;
  options.origin = storage::AppendOrigin::kCoordinator;
  options.now_ms = clock.WallTimeMs();
  options.acks_all = true;
  kafka::BatchOptions producer;
  producer.producer_id = ProducerId(marker.producer_id);
  producer.producer_epoch = ProducerEpoch(marker.producer_epoch);
  std::string batch = kafka::EndTransactionBatch(producer, marker.transaction_result,
                                                 marker.coordinator_epoch, options.now_ms);
  const std::span<char> bytes(batch.data(), batch.size());
  const auto appended = co_await partition->Append(bytes, options);
  if (!appended.ok()) co_return PartitionError(appended.status());
  if (appended->rejection != kafka::ErrorCode::kNone) co_return appended->rejection;
  if (appended->committed) co_return ErrorCode::kNone;
  const absl::Duration timeout = absl::Milliseconds(config.network.request_timeout_ms);
  const Status committed =
      co_await partition->WaitUntilCommitted(appended->last_offset + 1, appended->leader_epoch, timeout);
  co_return PartitionError(committed);
}

env::Task<void> WriteMarker(const LocalPartitions& partitions, const BrokerConfig& config,
                            const env::Clock& clock, std::string_view topic, const Marker& marker,
                            MarkerResult* into) {
  const PartitionIndex index(into->partition_index);
  const auto partition = partitions.Find(topic, index);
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
    auto inspect = [&](storage::Log& log, Offset) {
      // An open transaction with the marker's epoch is the producer's next one. The marker is a late
      // duplicate, and it must not end that transaction.
      if (log.HasOngoingTransaction(ProducerId(marker.producer_id), ProducerEpoch(marker.producer_epoch)))
        error = ErrorCode::kInvalidProducerEpoch;
      return OkStatus();
    };
    const Status inspected = co_await partition->WithLog(inspect);
    if (!inspected.ok()) error = PartitionError(inspected);
  }
  if (error == ErrorCode::kNone) error = co_await Append(config, clock, partition, marker);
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

// An administrator may abort a hanging transaction (KIP-664). Otherwise only a coordinator writes markers.
ErrorCode CheckMarkerWriter(const RequestContext& context, const WriteTxnMarkersRequest&) {
  if (IsAllowedOnCluster(context, AclOperation::kAlter)) return ErrorCode::kNone;
  return Authorize(context, AclOperation::kClusterAction, AclResource::Cluster());
}

WriteTxnMarkersResponse RefuseMarkers(RequestContext& context, const WriteTxnMarkersRequest& request,
                                      ErrorCode refusal) {
  WriteTxnMarkersResponse response;
  if (!AdmitEntries(context, CountMarkerEntries(request))) return response;
  for (const Marker& marker : request.markers) {
    response.markers.emplace_back().producer_id = marker.producer_id;
    for (const auto& topic : marker.topics) {
      auto& refused = response.markers.back().topics.emplace_back();
      refused.name = topic.name;
      for (const int32_t index : topic.partition_indexes)
        refused.partitions.push_back({index, Code(refusal)});
    }
  }
  return response;
}

// Serves WriteTxnMarkers (key 27), which commits or aborts a producer's transaction in partitions that this
// broker leads (KIP-98).
//
// Dohle has no transaction coordinator. The request therefore comes from an Apache Kafka coordinator in the
// same cluster, or from `kafka-transactions.sh abort` for a transaction that such a coordinator left open
// (KIP-664).
env::Task<WriteTxnMarkersResponse> HandleWriteTxnMarkers(RequestContext& context,
                                                         const WriteTxnMarkersRequest& request,
                                                         LocalPartitions partitions,
                                                         const BrokerConfig& config,
                                                         const env::Clock& clock) {
  struct Place {
    std::string_view topic;
    const Marker* marker;
    MarkerResult* result;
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
      auto& topic_result = response.markers[known->second].topics.emplace_back();
      topic_result.name = topic.name;
      topic_result.partitions.resize(topic.partition_indexes.size());
      for (size_t i = 0; i < topic.partition_indexes.size(); ++i) {
        topic_result.partitions[i].partition_index = topic.partition_indexes[i];
        places.push_back({topic.name.view(), &marker, &topic_result.partitions[i]});
      }
    }
  }
  co_await env::ForEachInSlices(places.size(), kMaxConcurrentPartitions, [&](size_t i) {
    return WriteMarker(partitions, config, clock, places[i].topic, *places[i].marker, places[i].result);
  });
  co_return response;
}

// The state names of Apache Kafka's TransactionState.
constexpr std::array<std::string_view, 8> kStates = {"Ongoing",        "PrepareCommit",    "PrepareAbort",
                                                     "CompleteCommit", "CompleteAbort",    "Empty",
                                                     "Dead",           "PrepareEpochFence"};

// Serves ListTransactions (key 66, KIP-664). The list is always empty, because Dohle coordinates no
// transactions. From that, `kafka-transactions.sh find-hanging` concludes that an open transaction is
// hanging.
env::Task<kafka::ListTransactionsResponse> HandleListTransactions(
    RequestContext& context, const kafka::ListTransactionsRequest& request) {
  kafka::ListTransactionsResponse response;
  if (!AdmitEntries(context, request.state_filters.size())) co_return response;
  for (const kafka::Text& state : request.state_filters) {
    const bool known = std::find(kStates.begin(), kStates.end(), state.view()) != kStates.end();
    if (!known) response.unknown_state_filters.push_back(state);
  }
  co_return response;
}

}  // namespace

void AddTransactionApis(ApiTable& table, LocalPartitions partitions, const BrokerConfig& config,
                        const env::Clock& clock) {
  table.Add(Route::kLocal, {1, 2}, {&CheckMarkerWriter, &RefuseMarkers}, &HandleWriteTxnMarkers, partitions,
            config, clock);
  // A transaction would need DESCRIBE on its transactional id to be listed.
  table.Add(Route::kLocal, {0, 2}, Anyone(), &HandleListTransactions);
}

}  // namespace dohle::server
