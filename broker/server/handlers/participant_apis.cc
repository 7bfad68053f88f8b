#include "broker/server/handlers/participant_apis.h"

#include <algorithm>

#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "lib/env/sleep.h"
#include "lib/kafka/messages/txn_offset_commit_request.h"
#include "lib/kafka/messages/txn_offset_commit_response.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::TxnOffsetCommitRequest;
using kafka::TxnOffsetCommitResponse;
using kafka::WriteTxnMarkersRequest;
using kafka::WriteTxnMarkersResponse;

size_t CountMarkerEntries(const WriteTxnMarkersRequest& request) {
  using Topic = WriteTxnMarkersRequest::WritableTxnMarkerTopic;
  size_t entries = 0;
  for (const auto& marker : request.markers)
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
  for (const auto& marker : request.markers) {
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

bool HasRetriableMarker(const WriteTxnMarkersResponse& response) {
  for (const auto& marker : response.markers) {
    for (const auto& topic : marker.topics) {
      for (const auto& partition : topic.partitions) {
        const ErrorCode error = kafka::ErrorFromCode(partition.error_code);
        if (error != ErrorCode::kNone && error != ErrorCode::kInvalidProducerEpoch &&
            error != ErrorCode::kTransactionCoordinatorFenced)
          return true;
      }
    }
  }
  return false;
}

// Serves WriteTxnMarkers (key 27), which commits or aborts a producer's transaction in partitions that this broker
// leads (KIP-98). The request comes from a transaction coordinator, or from `kafka-transactions.sh abort` (KIP-664).
env::Task<WriteTxnMarkersResponse> HandleWriteTxnMarkers(RequestContext& context,
                                                         const WriteTxnMarkersRequest& request,
                                                         const MarkerWriter& markers) {
  // Apache Kafka's coordinator retries without any pause, so an immediate error would keep both brokers busy.
  constexpr absl::Duration kRetriableErrorDelay = absl::Milliseconds(10);
  if (!AdmitEntries(context, CountMarkerEntries(request))) co_return WriteTxnMarkersResponse();
  // A producer's next marker is sent only after this one has been acknowledged, so the order does not matter.
  context.AllowNext();
  WriteTxnMarkersResponse response = co_await markers.WriteAll(request);
  if (HasRetriableMarker(response)) co_await env::Sleep(kRetriableErrorDelay);
  co_return response;
}

ErrorCode CheckTxnOffsetCommitter(const RequestContext& context, const TxnOffsetCommitRequest& request) {
  const ErrorCode refusal =
      Authorize(context, AclOperation::kWrite, AclResource::TransactionalId(request.transactional_id));
  if (refusal != ErrorCode::kNone) return refusal;
  return Authorize(context, AclOperation::kRead, AclResource::Group(request.group_id));
}

TxnOffsetCommitResponse RefuseTxnOffsetCommit(RequestContext&, const TxnOffsetCommitRequest& request,
                                              ErrorCode refusal) {
  TxnOffsetCommitResponse response;
  for (const auto& topic : request.topics) {
    auto& refused = response.topics.emplace_back();
    refused.name = topic.name;
    refused.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions)
      refused.partitions.push_back({partition.partition_index, Code(refusal)});
  }
  return response;
}

// Verifies the group's partition of __consumer_offsets, which is null if this broker has no replica of it.
env::Task<ErrorCode> VerifyOffsetsPartition(TransactionVerifier& verifier, TransactionalProducer producer,
                                            std::shared_ptr<replica::Partition> partition,
                                            kafka::AppendVerification* verification) {
  if (partition == nullptr) co_return ErrorCode::kNotCoordinator;
  PendingAppend append{.partition = std::move(partition), .transactional = true};
  const std::span<PendingAppend> appends(&append, 1);
  co_await verifier.Verify(producer, appends);
  *verification = std::move(append.verification);
  // Only disabled verification lets such a producer pass. No marker could ever end its pending offsets.
  if (append.error == ErrorCode::kNone && (producer.id.value() < 0 || producer.epoch.value() < 0))
    co_return ErrorCode::kInvalidProducerIdMapping;
  // This code makes the client retry without looking for another group coordinator.
  co_return append.error == ErrorCode::kNetworkException ? ErrorCode::kCoordinatorLoadInProgress
                                                         : append.error;
}

// Serves TxnOffsetCommit (key 28), which stores offsets that take effect when a transaction commits (KIP-447).
env::Task<TxnOffsetCommitResponse> HandleTxnOffsetCommit(RequestContext& context,
                                                         const TxnOffsetCommitRequest& request,
                                                         TransactionVerifier& verifier,
                                                         coordinator::GroupCoordinator& groups,
                                                         LocalPartitions partitions) {
  TransactionalProducer producer{request.transactional_id.view(), ProducerId(request.producer_id),
                                 ProducerEpoch(request.producer_epoch)};
  if (context.api_version >= 4) producer.protocol = TransactionProtocol::kAbortable;
  if (context.api_version >= 5) producer.protocol = TransactionProtocol::kVersion2;
  const coordinator::TransactionCheck check = [&](kafka::AppendVerification* verification) {
    return VerifyOffsetsPartition(
        verifier, producer, partitions.Find(kConsumerOffsetsTopic, groups.PartitionFor(request.group_id)),
        verification);
  };
  const coordinator::TopicFilter may_read = [&context](std::string_view topic) {
    return IsAllowed(context, AclOperation::kRead, AclResource::Topic(topic));
  };
  const coordinator::RequestOrigin origin{context.client_id, context.connection.client_address};
  co_return co_await groups.offsets().TxnCommit(request, context.api_version, may_read, check, origin);
}

}  // namespace

void AddParticipantApis(ApiTable& table, const MarkerWriter& markers, TransactionVerifier& verifier,
                        coordinator::GroupCoordinator& groups, LocalPartitions partitions) {
  table.Add(Route::kLocal, {1, 2}, {&CheckMarkerWriter, &RefuseMarkers}, &HandleWriteTxnMarkers, markers);
  table.Add(Route::kLocal, {0, 6}, {&CheckTxnOffsetCommitter, &RefuseTxnOffsetCommit}, &HandleTxnOffsetCommit,
            verifier, groups, partitions);
}

}  // namespace dohle::server
