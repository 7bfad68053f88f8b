#include "broker/server/handlers/produce.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/handlers/metadata_lookup.h"
#include "broker/server/handlers/produce_validator.h"
#include "broker/storage/batch_validator.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/record_batch.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;
using kafka::ProduceRequest;
using kafka::ProduceResponse;

using RequestedPartition = ProduceRequest::PartitionProduceData;
using PartitionResult = ProduceResponse::PartitionProduceResponse;

constexpr int16_t kFirstVersionWithTopicIds = 13;
constexpr int16_t kFirstVersionWithLeaderHints = 10;
constexpr int16_t kFirstProduceWithAbortable = 11;
constexpr int16_t kFirstProduceThatAddsPartitions = 12;
// The client id of Apache Kafka's own tools (AdminUtils.ADMIN_CLIENT_ID). Only this client may write to
// internal topics.
constexpr std::string_view kAdminClientId = "__admin_client";
constexpr int16_t kAcksAll = -1;
constexpr int16_t kNoAcks = 0;
// A response explains and logs only this many rejected batches. The others get only their error code, because
// an explanation can be 40 times as large as its batch.
constexpr int kMaxExplainedRejections = 100;
// A producer that chooses its partitions itself keeps sending late records after a disconnect. If it were disconnected
// more often than this, librdkafka's delay before it reconnects would grow to 10 seconds, and stall all its sends.
constexpr absl::Duration kMinTimeBetweenDisconnects = absl::Seconds(15);

// The state that the partitions of one request share.
struct ProduceProgress {
  ProduceProgress(RequestContext& context, RecordWorkers& workers) : validator(context, workers) {}
  bool MayExplainRejection() { return ++rejections <= kMaxExplainedRejections; }

  ProduceValidator validator;
  int rejections = 0;
};

// A partition whose records have been appended and wait to be committed.
struct Pending {
  std::shared_ptr<replica::Partition> partition;
  Offset end;
  LeaderEpoch leader_epoch;
  size_t topic;  // The indexes of the topic and the partition in the response.
  size_t index;
};

void Refuse(ErrorCode error, std::string message, PartitionResult* reply) {
  reply->error_code = Code(error);
  reply->base_offset = -1;
  if (!message.empty()) reply->error_message = kafka::Text(std::move(message));
}

void RefuseRecords(storage::ValidationResult& invalid, bool explain, PartitionResult* reply) {
  if (!explain) return Refuse(invalid.error, "", reply);
  for (storage::RecordError& record : invalid.record_errors) {
    ProduceResponse::BatchIndexAndErrorMessage error;
    error.batch_index = record.batch_index;
    error.batch_index_error_message = kafka::Text(std::move(record.message));
    reply->record_errors.push_back(std::move(error));
  }
  Refuse(invalid.error, invalid.include_message_in_response ? std::move(invalid.message) : "", reply);
}

// Refuses a batch with keys that have moved to another partition, and makes its producer refresh its metadata.
void RefuseLateRecords(RequestContext& context, const TopicPartition& partition, bool explain,
                       PartitionResult* reply) {
  // kMinTimeBetweenDisconnects does not apply here, because every send of a moved key fails until the producer has
  // refreshed its metadata. KafkaJS, which does not name its library, can lose records after a disconnect.
  if (!context.connection.client_software_name.empty()) context.connection.draining = true;
  if (!explain) return Refuse(ErrorCode::kInvalidRecord, "", reply);
  log::LimitedWarning("server",
                      "Refused late records for {} from client {} at {}, which has missed a growth.",
                      ToString(partition), log::Shorten(context.client_id), context.connection.client_host);
  Refuse(ErrorCode::kInvalidRecord,
         fmt::format(
             "The topic has grown, and a key of this batch has moved from {} to a new partition. Storing the "
             "batch would break the order of that key. Send its records again.",
             ToString(partition)),
         reply);
}

// Returns whether `error` counts as a failed produce request in the metrics. Apache Kafka excludes these
// routine errors too.
bool CountsAsFailed(ErrorCode error) {
  return error != ErrorCode::kNone && error != ErrorCode::kNotLeaderOrFollower &&
         error != ErrorCode::kCorruptMessage && error != ErrorCode::kMessageTooLarge &&
         error != ErrorCode::kRecordListTooLarge && error != ErrorCode::kKafkaStorageError;
}

void CountRefusal(const ServerMetrics& metrics, const TopicMetrics& topic, const PartitionResult& reply,
                  std::string_view bytes) {
  const ErrorCode error = kafka::ErrorFromCode(reply.error_code);
  if (CountsAsFailed(error)) topic.FailedProduceRequest();
  if (error == ErrorCode::kMessageTooLarge || error == ErrorCode::kRecordListTooLarge) {
    topic.BytesRejected(bytes.size());
  }
  if (error == ErrorCode::kOutOfOrderSequenceNumber) {
    metrics.invalid_offset_or_sequence_records.Increment();
  }
}

void CountInvalidRecords(const ServerMetrics& metrics, const storage::ValidationResult& invalid) {
  if (invalid.unknown_magic) {
    metrics.invalid_magic_records.Increment();
  } else if (invalid.error == ErrorCode::kCorruptMessage) {
    metrics.invalid_crc_records.Increment();
  }
  metrics.no_key_compacted_records.Increment(static_cast<uint64_t>(invalid.records_without_key));
}

// The results of AppendOne() that are not part of the response.
struct AppendedTo {
  Offset end = kNoOffset;  // The offset that the high watermark must reach, or kNoOffset if there is no wait.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

// Appends the records of one partition.
env::Task<PartitionResult> AppendOne(RequestContext& context, const ProduceComponents& components,
                                     const PendingAppend& append, const RequestedPartition& requested,
                                     bool acks_all, ProduceProgress& progress, AppendedTo* to) {
  replica::Partition* const partition = append.partition.get();
  PartitionResult reply;
  reply.index = requested.index;
  reply.base_offset = -1;
  replica::AppendOptions options;
  options.now_ms = components.clock.WallTimeMs();
  options.acks_all = acks_all;
  if (append.transactional) options.verification = &append.verification;
  const TopicMetrics& topic = components.topic_metrics.Of(*partition);
  topic.ProduceRequest();
  const std::string_view bytes = requested.records ? requested.records->contiguous() : std::string_view();
  if (progress.validator.exhausted()) {
    // The producer retries, and its next request gets a new allowance.
    Refuse(ErrorCode::kRequestTimedOut, "", &reply);
    CountRefusal(components.metrics, topic, reply, bytes);
    co_return reply;
  }
  const std::shared_ptr<const storage::LogConfig> config = partition->config();
  const ProduceValidator::Batch batch{context.Writable(bytes), *config, partition->name(), options.now_ms,
                                      partition->key_samples()};
  std::optional<storage::ValidationResult> validation = progress.validator.TryValidateInline(batch);
  if (!validation) {
    validation = co_await progress.validator.ValidateOnWorker(batch);
    // Other batches may have been appended in the meantime. The clock is read again, so that LogAppendTime
    // does not go backwards.
    options.now_ms = components.clock.WallTimeMs();
  }
  storage::ValidationResult& valid = *validation;
  if (!valid.ok()) {
    log::Debug("server", "Rejected records from {} for partition {}: {}", context.connection.client_host,
               ToString(partition->name()), valid.message);
    if (valid.include_log_start_in_response) {
      reply.log_start_offset = (co_await partition->Summarize()).log_start_offset.value();
    }
    CountInvalidRecords(components.metrics, valid);
    RefuseRecords(valid, progress.MayExplainRejection(), &reply);
    CountRefusal(components.metrics, topic, reply, bytes);
    co_return reply;
  }
  options.has_keys = valid.has_keys;
  options.keys = &valid.keys;
  if (config->key_order.has_value()) [[unlikely]] {
    const ConnectionInfo& client = context.connection;
    options.producer = {context.client_id, client.client_host,
                        client.usage.FollowsKeyGrowth(client.client_software_name),
                        context.throttle_us / 1000};
  }
  const kafka::RecordBatchView header(std::string_view(valid.batch.data(), valid.batch.size()));
  context.connection.usage.OnProduce(partition->topic_id(), header.has_producer_id());
  auto appended = co_await partition->Append(valid.batch, options);
  if (!appended.ok()) {
    if (valid.keys.moved_at != 0 && replica::ErrorCodeOf(appended.status()) == ErrorCode::kInvalidRecord) {
      RefuseLateRecords(context, partition->name(), progress.MayExplainRejection(), &reply);
      CountRefusal(components.metrics, topic, reply, bytes);
      co_return reply;
    }
    if (replica::IsBatchRejected(appended.status())) {
      if (progress.MayExplainRejection()) {
        log::LimitedInfo("server", "Rejected records from {} for partition {}: {}",
                         context.connection.client_host, ToString(partition->name()),
                         Message(appended.status()));
      }
      // Like Apache Kafka, the response includes the log start offset but not the reason.
      const auto bounds = co_await partition->CheckEpochAndBounds(kNoLeaderEpoch, /*only_from_leader=*/false);
      if (bounds.ok()) reply.log_start_offset = bounds->log_start_offset.value();
    }
    Refuse(replica::ErrorCodeOf(appended.status()), "", &reply);
    CountRefusal(components.metrics, topic, reply, bytes);
    co_return reply;
  }
  const replica::Appended& result = *appended;
  const bool is_new = context.received_at - context.connection.opened_at < kMinTimeBetweenDisconnects;
  if (result.stale_producer && !(result.late && is_new)) context.connection.draining = true;
  if (result.late) {
    log::LimitedWarning(
        "server",
        "Stored late records for {} from client {} at {}, which has missed a growth. Their keys "
        "may be read out of order.",
        ToString(partition->name()), log::Shorten(context.client_id), context.connection.client_host);
  }
  reply.base_offset = result.first_offset.value();
  reply.log_append_time_ms = result.log_append_time_ms;
  reply.log_start_offset = result.log_start_offset.value();
  const Offset end = result.last_offset + 1;
  if (!result.committed) *to = {end, result.leader_epoch};
  if (!result.duplicate) {
    components.topic_metrics.CountWrite(*partition, result.bytes,
                                        static_cast<uint64_t>(end - result.first_offset));
  }
  co_return reply;
}

// Frees the request's records, which are already in the log, before the wait for replication. Otherwise a
// backlog of waiting Produce requests could use up the memory that the followers' fetches need.
void FreeRecords(RequestContext& context, const ProduceRequest& request, ProduceResponse* response) {
  size_t rest = context.frame().size();
  for (const auto& topic : request.topic_data) {
    for (const RequestedPartition& requested : topic.partition_data) {
      if (requested.records) rest -= requested.records->contiguous().size();
    }
  }
  for (auto& topic : response->responses) topic.name = kafka::Text::Copy(topic.name.view());
  context.FreeFrame(rest);
}

env::Task<void> WaitUntilCommitted(RequestContext& context, const ProduceComponents& components,
                                   absl::Duration timeout, const std::vector<Pending>& pending,
                                   ProduceResponse* response) {
  const env::Clock& clock = components.clock;
  const env::MonotonicTime began = clock.Now();
  ++components.waiting.produces;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const Pending& one : pending) {
    if (slice.IsOver()) co_await slice.Pause();
    const absl::Duration spent = clock.Now() - context.received_at;
    const absl::Duration left = timeout - spent;
    Status committed = co_await one.partition->WaitUntilCommitted(one.end, one.leader_epoch, left);
    if (committed.ok()) continue;
    if (absl::IsDeadlineExceeded(committed)) components.metrics.expired_produces.Increment();
    // The response keeps the base offset despite the error, as in Apache Kafka.
    PartitionResult& reply = response->responses[one.topic].partition_responses[one.index];
    reply.error_code = Code(replica::ErrorCodeOf(committed));
  }
  --components.waiting.produces;
  context.remote_us = absl::ToInt64Microseconds(clock.Now() - began);
}

// Adds the current leader and its endpoint to each partition that failed with NOT_LEADER_OR_FOLLOWER
// (KIP-951).
void AddLeaderHints(const RequestContext& context, const metadata::MetadataCache& metadata,
                    ProduceResponse* response) {
  const bool by_id = context.api_version >= kFirstVersionWithTopicIds;
  metadata::ImagePtr image;
  for (auto& topic_result : response->responses) {
    const metadata::TopicImage* topic = nullptr;
    for (PartitionResult& reply : topic_result.partition_responses) {
      if (reply.error_code != Code(ErrorCode::kNotLeaderOrFollower)) continue;
      if (image == nullptr) image = metadata.Current();
      if (topic == nullptr) {
        topic =
            by_id ? image->topics.Find(topic_result.topic_id) : image->topics.Find(topic_result.name.view());
      }
      const auto* known = topic == nullptr ? nullptr : topic->Partition(PartitionIndex(reply.index));
      if (known == nullptr) continue;
      reply.current_leader.leader_id = known->leader.value();
      reply.current_leader.leader_epoch = known->leader_epoch.value();
      AddNodeEndpoint(*image, context.connection.listener_name, known->leader, &response->node_endpoints);
    }
  }
}

// Rejects every partition with the same error. The response borrows `message`, which must be a literal.
ProduceResponse RefuseAll(RequestContext& context, const ProduceRequest& request, ErrorCode error,
                          std::string_view message) {
  ProduceResponse response;
  for (const auto& topic : request.topic_data) {
    ProduceResponse::TopicProduceResponse refused;
    refused.name = topic.name;
    refused.topic_id = topic.topic_id;
    for (const RequestedPartition& requested : topic.partition_data) {
      PartitionResult reply;
      reply.index = requested.index;
      Refuse(error, "", &reply);
      if (!message.empty()) reply.error_message = kafka::Text(message);
      refused.partition_responses.push_back(std::move(reply));
    }
    response.responses.push_back(std::move(refused));
  }
  if (request.acks == kNoAcks) {
    context.SuppressResponse();
    context.CloseConnection();
  }
  return response;
}

// Returns the producer and the sequence number of the records if they are transactional.
std::optional<replica::ProducerSequence> TransactionalSequence(const RequestedPartition& requested) {
  if (!requested.records) return std::nullopt;
  const auto batch = kafka::RecordBatchView::Parse(requested.records->contiguous());
  if (!batch.ok() || !batch->is_transactional()) return std::nullopt;
  return replica::ProducerSequence{batch->producer_id(), batch->producer_epoch(), batch->base_sequence()};
}

// The producer of a request's transactional batches.
struct RequestTransaction {
  std::optional<replica::ProducerSequence> first;  // Empty if the request has no transactional batch.
  bool has_several_producers = false;
};

RequestTransaction FindTransaction(const ProduceRequest& request) {
  RequestTransaction found;
  for (const auto& topic : request.topic_data) {
    for (const RequestedPartition& requested : topic.partition_data) {
      const auto batch = TransactionalSequence(requested);
      if (!batch) continue;
      if (!found.first) found.first = batch;
      if (batch->producer != found.first->producer || batch->epoch != found.first->epoch)
        found.has_several_producers = true;
    }
  }
  return found;
}

// Returns the response if the whole request must be refused.
std::optional<ProduceResponse> RefuseRequest(RequestContext& context, const ProduceRequest& request,
                                             const RequestTransaction& transaction) {
  if (request.acks < kAcksAll || request.acks > 1)
    return RefuseAll(context, request, ErrorCode::kInvalidRequiredAcks, "");
  if (!transaction.first) return std::nullopt;
  const std::optional<kafka::Text>& id = request.transactional_id;
  if (!id || !IsAllowed(context, AclOperation::kWrite, AclResource::TransactionalId(*id)))
    return RefuseAll(context, request, ErrorCode::kTransactionalIdAuthorizationFailed, "");
  if (!transaction.has_several_producers) return std::nullopt;
  return RefuseAll(context, request, ErrorCode::kInvalidProducerIdMapping,
                   "Transactional records contained more than one producer ID");
}

// Returns kNone if the client may write to `topic`. `replica` is one of its partitions, or null.
ErrorCode AuthorizeProducer(const RequestContext& context, const LocalPartitions& partitions,
                            const ProduceRequest::TopicProduceData& topic,
                            const replica::Partition* replica) {
  if (context.api_version >= kFirstVersionWithTopicIds)
    return partitions.AuthorizeTopicId(context, AclOperation::kWrite, topic.topic_id, replica);
  return Authorize(context, AclOperation::kWrite, AclResource::Topic(topic.name));
}

// Finds and authorizes a partition of `topic`. `refusal` caches the authorization of the topic, and must be empty
// for its first partition.
PendingAppend ResolvePartition(const RequestContext& context, const LocalPartitions& partitions,
                               const ProduceRequest::TopicProduceData& topic, PartitionIndex index,
                               std::optional<ErrorCode>& refusal) {
  const bool by_id = context.api_version >= kFirstVersionWithTopicIds;
  PendingAppend append{by_id ? partitions.Find(topic.topic_id, index)
                             : partitions.Find(topic.name.view(), index)};
  if (context.authorizer != nullptr && !refusal)
    refusal = AuthorizeProducer(context, partitions, topic, append.partition.get());
  append.error = refusal.value_or(ErrorCode::kNone);
  if (append.error != ErrorCode::kNone) return append;
  if (append.partition == nullptr) {
    append.error = by_id ? partitions.MissingError(topic.topic_id, index)
                         : partitions.MissingError(topic.name.view(), index);
  } else if (IsInternalTopic(append.partition->name().topic) && context.client_id != kAdminClientId) {
    append.error = ErrorCode::kInvalidTopicException;
  }
  return append;
}

// Resolves all partitions of a transactional request, and verifies them together. The result is in the order of
// the request.
env::Task<std::vector<PendingAppend>> VerifyPartitions(const RequestContext& context,
                                                       const ProduceRequest& request,
                                                       const ProduceComponents& components,
                                                       replica::ProducerSequence first) {
  std::vector<PendingAppend> appends;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const auto& topic : request.topic_data) {
    std::optional<ErrorCode> refusal;
    for (const RequestedPartition& requested : topic.partition_data) {
      if (slice.IsOver()) co_await slice.Pause();
      appends.push_back(
          ResolvePartition(context, components.partitions, topic, PartitionIndex(requested.index), refusal));
      const auto batch = TransactionalSequence(requested);
      appends.back().transactional = batch.has_value();
      if (batch) appends.back().base_sequence = batch->base_sequence;
    }
  }
  TransactionalProducer producer{request.transactional_id->view(), first.producer, first.epoch};
  if (context.api_version >= kFirstProduceWithAbortable) producer.protocol = TransactionProtocol::kAbortable;
  if (context.api_version >= kFirstProduceThatAddsPartitions)
    producer.protocol = TransactionProtocol::kVersion2;
  co_await components.verifier.Verify(producer, appends);
  co_return appends;
}

// Reports an error that was found before the append, with Apache Kafka's codes and messages.
void RefuseBeforeAppend(ErrorCode error, int16_t version, bool explain, PartitionResult* reply) {
  const bool client_retries =
      error == ErrorCode::kConcurrentTransactions && version >= kFirstProduceThatAddsPartitions;
  if (IsCoordinatorUnavailable(error) && !client_retries) {
    // Producers do not expect the errors of a coordinator here, but all of them retry this one.
    constexpr std::string_view kText =
        "Unable to verify the partition has been added to the transaction. Underlying error: ";
    return Refuse(ErrorCode::kNotEnoughReplicas,
                  explain ? fmt::format("{}{}", kText, kafka::Name(error)) : "", reply);
  }
  const bool not_added = error == ErrorCode::kInvalidTxnState && explain;
  Refuse(error, not_added ? "Partition was not added to the transaction" : "", reply);
}

bool AnyFailed(const ProduceResponse& response) {
  for (const auto& topic : response.responses) {
    for (const PartitionResult& reply : topic.partition_responses) {
      if (reply.error_code != 0) return true;
    }
  }
  return false;
}

}  // namespace

env::Task<ProduceResponse> HandleProduce(RequestContext& context, const ProduceRequest& request,
                                         ProduceComponents components) {
  if (context.quota != nullptr) ThrottleProduce(context, request.acks != kNoAcks);
  ProduceResponse response;
  using Topic = ProduceRequest::TopicProduceData;
  if (!AdmitEntries(context, CountPartitionEntries(request.topic_data, &Topic::name, &Topic::partition_data)))
    co_return response;
  const RequestTransaction transaction = FindTransaction(request);
  if (auto refused = RefuseRequest(context, request, transaction)) co_return *std::move(refused);
  // AllowNext() must not be called before the appends. Otherwise the connection's next request, which needs no
  // verification or gets a faster one, could overtake this request.
  std::vector<PendingAppend> verified;
  if (transaction.first)
    verified = co_await VerifyPartitions(context, request, components, *transaction.first);
  auto next_verified = verified.begin();
  ProduceProgress progress(context, components.workers);
  env::TimeSlice slice;
  std::vector<Pending> pending;
  for (const auto& topic : request.topic_data) {
    ProduceResponse::TopicProduceResponse topic_result;
    topic_result.name = topic.name;
    topic_result.topic_id = topic.topic_id;
    topic_result.partition_responses.reserve(topic.partition_data.size());
    std::optional<ErrorCode> refusal;
    for (const RequestedPartition& requested : topic.partition_data) {
      if (slice.IsOver()) co_await slice.Pause();
      const PartitionIndex index(requested.index);
      PendingAppend append = transaction.first
                                 ? std::move(*next_verified++)
                                 : ResolvePartition(context, components.partitions, topic, index, refusal);
      PartitionResult reply;
      reply.index = requested.index;
      AppendedTo to;
      if (append.error != ErrorCode::kNone) {
        RefuseBeforeAppend(append.error, context.api_version,
                           append.transactional && progress.MayExplainRejection(), &reply);
      } else {
        reply = co_await AppendOne(context, components, append, requested, request.acks == kAcksAll, progress,
                                   &to);
      }
      if (reply.error_code == Code(ErrorCode::kNotEnoughReplicas) && append.partition->config()->mirrored())
        reply.error_message = "The topic is a read-only mirror of another cluster. See `dohle link status`.";
      if (to.end != kNoOffset && request.acks == kAcksAll) {
        pending.push_back({std::move(append.partition), to.end, to.leader_epoch, response.responses.size(),
                           topic_result.partition_responses.size()});
      }
      topic_result.partition_responses.push_back(std::move(reply));
    }
    response.responses.push_back(std::move(topic_result));
  }
  context.AllowNext();
  if (request.acks == kNoAcks) {
    context.connection.usage.OnProduceWithoutAcks();
    context.SuppressResponse();
    // Closing the connection is the only way to report a failure to a producer with acks=0.
    if (AnyFailed(response)) context.CloseConnection();
    co_return response;
  }
  if (!pending.empty()) {
    FreeRecords(context, request, &response);
    co_await WaitUntilCommitted(context, components, absl::Milliseconds(request.timeout_ms), pending,
                                &response);
  }
  if (context.api_version >= kFirstVersionWithLeaderHints)
    AddLeaderHints(context, components.metadata, &response);
  co_return response;
}

void AddProduceApi(ApiTable& table, ProduceComponents components) {
  // librdkafka assumes that a broker lacks compression support unless it reports Produce version 0
  // (KAFKA-18659). Like Apache Kafka, Dohle therefore reports versions that it does not serve.
  table.Add(Route::kLocal, {3, 13}, CheckedByHandler(), &HandleProduce, components)
      .api.announced_versions.min = 0;
}

}  // namespace dohle::server
