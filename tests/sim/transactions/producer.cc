#include "tests/sim/transactions/producer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "lib/base/check.h"
#include "lib/kafka/messages/add_offsets_to_txn_request.h"
#include "lib/kafka/messages/add_offsets_to_txn_response.h"
#include "lib/kafka/messages/add_partitions_to_txn_request.h"
#include "lib/kafka/messages/add_partitions_to_txn_response.h"
#include "lib/kafka/messages/end_txn_request.h"
#include "lib/kafka/messages/end_txn_response.h"
#include "lib/kafka/messages/init_producer_id_request.h"
#include "lib/kafka/messages/init_producer_id_response.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/messages/txn_offset_commit_request.h"
#include "lib/kafka/messages/txn_offset_commit_response.h"
#include "lib/kafka/record_batch_builder.h"
#include "tests/sim/producer.h"

namespace dohle::sim {
namespace {

using kafka::ErrorCode;

// The request versions of the Java clients 3.9 and 4.3, except that Produce names its topics.
struct RequestVersions {
  int16_t produce;
  int16_t offset_commit;
  int16_t end;
};
RequestVersions VersionsOf(const TransactionalOptions& options) {
  return options.version2 ? RequestVersions{12, 5, 5} : RequestVersions{11, 4, 4};
}

// A default producer retries for about two minutes.
int MaxAttempts(ClientKind kind) { return kind == ClientKind::kDefault ? 240 : 12; }

// The errors after which a request is sent again.
constexpr std::array kRetriedErrors{
    ErrorCode::kNetworkException,        ErrorCode::kRequestTimedOut,
    ErrorCode::kConcurrentTransactions,  ErrorCode::kNotCoordinator,
    ErrorCode::kCoordinatorNotAvailable, ErrorCode::kCoordinatorLoadInProgress,
    ErrorCode::kNotLeaderOrFollower,     ErrorCode::kUnknownTopicOrPartition,
    ErrorCode::kNotEnoughReplicas,       ErrorCode::kNotEnoughReplicasAfterAppend,
    ErrorCode::kKafkaStorageError};
// The other results that a correct producer can get. Any further error is a violation.
constexpr std::array kFinalResults{ErrorCode::kNone,
                                   ErrorCode::kProducerFenced,
                                   ErrorCode::kInvalidProducerEpoch,
                                   ErrorCode::kInvalidTxnState,
                                   ErrorCode::kInvalidProducerIdMapping,
                                   ErrorCode::kTransactionAbortable,
                                   ErrorCode::kIllegalGeneration,
                                   ErrorCode::kUnknownMemberId};

int16_t ErrorOf(const auto& response) { return response.error_code; }
int16_t ErrorOf(const kafka::ProduceResponse& response) {
  return response.responses.at(0).partition_responses.at(0).error_code;
}
int16_t ErrorOf(const kafka::AddPartitionsToTxnResponse& response) {
  return response.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
}
int16_t ErrorOf(const kafka::TxnOffsetCommitResponse& response) {
  return response.topics.at(0).partitions.at(0).error_code;
}

// Returns a request that names the producer.
template <typename Request>
Request RequestOfProducer(const std::string& transactional_id, int64_t producer_id, int16_t epoch) {
  Request request;
  request.transactional_id = kafka::Text::Copy(transactional_id);
  request.producer_id = producer_id;
  request.producer_epoch = epoch;
  return request;
}

}  // namespace

kafka::ProduceRequest RecordBatch(const ClientContext& context, int number,
                                  const kafka::BatchOptions& options, std::vector<WrittenRecord> records) {
  std::vector<WrittenRecord>& recorded = context.history.transactions[static_cast<size_t>(number)].records;
  const size_t first = recorded.size();
  kafka::RecordBatchBuilder builder(options);
  for (WrittenRecord& record : records) {
    const std::string value = ToValue({number, static_cast<int>(recorded.size())});
    record.times.sent_ms = context.env.clock.WallTimeMs();
    if (record.partition.topic != kScratchTopic) recorded.push_back(record);
    if (record.tombstone) {
      builder.Append(record.times.sent_ms, record.key, std::nullopt, std::array{kafka::RecordHeader{value}});
    } else {
      builder.Append(record.times.sent_ms, record.key.empty() ? value : record.key, value);
    }
  }
  kafka::ProduceRequest request = ProduceRequestOf(records.front().partition, builder);
  const kafka::RecordBatchView batch(request.topic_data[0].partition_data[0].records->contiguous());
  for (size_t i = first; i < recorded.size(); ++i) recorded[i].batch_crc = batch.crc();
  return request;
}

void RecordAcknowledgement(Transaction& transaction, size_t count, int64_t base_offset, int64_t now_ms) {
  for (WrittenRecord& record : std::span(transaction.records).last(count)) {
    record.times.acknowledged_ms = now_ms;
    if (base_offset >= 0) record.offset = base_offset++;
  }
}

struct TransactionalProducer::Reply {
  ErrorCode error = ErrorCode::kNetworkException;
  int64_t producer_id = -1;
  int16_t epoch = -1;
  int64_t base_offset = -1;
  int requests = 0;  // The number of times that the request was sent, including duplicates.

  bool ok() const { return error == ErrorCode::kNone; }
  bool retriable() const { return std::ranges::count(kRetriedErrors, error) > 0; }
};

TransactionalProducer::TransactionalProducer(ClientContext context, TransactionalOptions options)
    : context_(std::move(context)),
      options_(std::move(options)),
      coordinator_(RequestTarget::TransactionCoordinatorOf(options_.transactional_id)),
      client_(context_.env, context_.brokers, options_.transactional_id, context_.kind),
      delayed_client_(context_.env, context_.brokers, options_.transactional_id + "-delayed") {
  client_.set_software_name(options_.software_name);
}

template <typename Response, typename Request>
env::Task<void> TransactionalProducer::SendDelayed(RequestTarget target, Request request, int16_t version) {
  ++context_.control.running;
  // Short delays race with the producer's next request, and long ones arrive during later transactions.
  const absl::Duration limit = absl::Microseconds(int64_t{500} << context_.env.random.Below(14));
  co_await env::Sleep(context_.Below(limit));
  auto response = co_await delayed_client_.Call<Response>(target, std::move(request), version);
  if (response.ok() && ErrorOf(response->message) != 0) delayed_client_.Forget(target);
  --context_.control.running;
}

template <typename Response, typename Request>
env::Task<TransactionalProducer::Reply> TransactionalProducer::Exchange(RequestTarget target, Request request,
                                                                        int16_t version) {
  Reply reply;
  // In the first version, several duplicates together could repeat a whole transaction.
  if (options_.duplicates && (options_.version2 || !has_delayed_request_) && context_.OneIn(12)) {
    has_delayed_request_ = true;
    ++reply.requests;
    env::Spawn(client_.executor(), SendDelayed<Response>(target, request, version));
  }
  for (int attempt = 0; attempt < MaxAttempts(context_.kind) && reply.retriable(); ++attempt) {
    if (attempt > 0) co_await env::Sleep(absl::Milliseconds(std::min(5 << std::min(attempt, 7), 500)));
    ++reply.requests;
    auto response = co_await client_.Call<Response>(target, request, version);
    reply.error =
        response.ok() ? kafka::ErrorFromCode(ErrorOf(response->message)) : ErrorCode::kNetworkException;
    if constexpr (requires { response->message.producer_epoch; }) {
      if (reply.ok()) {
        reply.producer_id = response->message.producer_id;
        reply.epoch = response->message.producer_epoch;
      }
    }
    if constexpr (std::is_same_v<Response, kafka::ProduceResponse>) {
      if (reply.ok()) reply.base_offset = response->message.responses[0].partition_responses[0].base_offset;
    }
    if (!reply.retriable() || reply.error == ErrorCode::kConcurrentTransactions) continue;
    has_delayed_request_ = true;
    client_.Forget(target);
  }
  last_error_ = reply.error;
  // A recreated topic has forgotten the producer's sequence numbers.
  const bool scratch = target.partition && target.partition->topic == kScratchTopic;
  if (!scratch && !reply.retriable() && std::ranges::count(kFinalResults, reply.error) == 0) {
    context_.history.violations.push_back(
        fmt::format("{} (producer {}, epoch {}) got {} for a valid {} at {:.3f} s", options_.transactional_id,
                    producer_id_, epoch_, kafka::Name(reply.error), Request::kName,
                    absl::ToDoubleSeconds(client_.now() - MonotonicTime())));
  }
  co_return reply;
}

void TransactionalProducer::AdoptEpoch(const Reply& reply) {
  producer_id_ = reply.producer_id;
  epoch_ = reply.epoch;
  needs_epoch_ = false;
  has_delayed_request_ = false;
  sequences_.clear();
}

env::Task<bool> TransactionalProducer::InitProducerId() {
  auto request =
      RequestOfProducer<kafka::InitProducerIdRequest>(options_.transactional_id, producer_id_, epoch_);
  request.transaction_timeout_ms = context_.kind == ClientKind::kDefault ? 60'000 : kTransactionTimeoutMs;
  const Reply reply = co_await Exchange<kafka::InitProducerIdResponse>(coordinator_, std::move(request), 5);
  if (!reply.ok()) {
    Abandon();
    co_return false;
  }
  AdoptEpoch(reply);
  context_.history.grants.push_back({producer_id_, epoch_, client_.now()});
  co_return true;
}

env::Task<bool> TransactionalProducer::Begin() {
  if (needs_epoch_) {
    const bool initialized = co_await InitProducerId();
    if (!initialized) co_return false;
  }
  number_ = static_cast<int>(context_.history.transactions.size());
  Transaction& begun = context_.history.transactions.emplace_back();
  begun.transactional_id = options_.transactional_id;
  begun.producer_id = producer_id_;
  begun.epoch = epoch_;
  begun.version2 = options_.version2;
  begun.began_at = client_.now();
  co_return true;
}

env::Task<bool> TransactionalProducer::AddPartition(TopicPartition partition) {
  if (options_.version2) co_return true;
  kafka::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = kafka::Text::Copy(options_.transactional_id);
  request.v3_and_below_producer_id = producer_id_;
  request.v3_and_below_producer_epoch = epoch_;
  auto& topic = request.v3_and_below_topics.emplace_back();
  topic.name = kafka::Text::Copy(partition.topic);
  topic.partitions.push_back(partition.partition.value());
  const Reply reply =
      co_await Exchange<kafka::AddPartitionsToTxnResponse>(coordinator_, std::move(request), 3);
  co_return reply.ok();
}

kafka::ProduceRequest TransactionalProducer::NextBatch(std::vector<WrittenRecord> records) {
  const TopicPartition partition = records.front().partition;
  kafka::BatchOptions options;
  options.producer_id = ProducerId(producer_id_);
  options.producer_epoch = ProducerEpoch(epoch_);
  options.base_sequence = sequences_[partition];
  options.transactional = true;
  sequences_[partition] += static_cast<int32_t>(records.size());
  kafka::ProduceRequest request = RecordBatch(context_, number_, options, std::move(records));
  request.transactional_id = kafka::Text::Copy(options_.transactional_id);
  return request;
}

env::Task<bool> TransactionalProducer::Send(TopicPartition partition, std::vector<int64_t> source_offsets) {
  std::vector<WrittenRecord> records;
  for (const int64_t source_offset : source_offsets) records.push_back({partition, source_offset});
  return SendRecords(std::move(records));
}

env::Task<bool> TransactionalProducer::SendRecords(std::vector<WrittenRecord> records) {
  const TopicPartition partition = records.front().partition;
  const bool added = co_await AddPartition(partition);
  if (!added) co_return false;
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  kafka::ProduceRequest request = NextBatch(records);
  const Reply reply =
      co_await Exchange<kafka::ProduceResponse>(leader, std::move(request), VersionsOf(options_).produce);
  // After a failure, the leader's next sequence number is unknown.
  if (!reply.ok()) needs_epoch_ = true;
  if (reply.ok() && partition.topic != kScratchTopic)
    RecordAcknowledgement(transaction(), records.size(), reply.base_offset, client_.wall_ms());
  co_return reply.ok();
}

env::Task<void> TransactionalProducer::SendLate(TopicPartition partition) {
  const bool added = co_await AddPartition(partition);
  if (!added) co_return;
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  has_delayed_request_ = true;
  env::Spawn(client_.executor(),
             SendDelayed<kafka::ProduceResponse>(leader, NextBatch({WrittenRecord{partition}}),
                                                 VersionsOf(options_).produce));
  // After the longer pause, the batch has usually been verified, but a retransmission can still delay the result.
  const absl::Duration limit = absl::Milliseconds(context_.OneIn(3) ? 20 : 180);
  co_await env::Sleep(context_.Below(limit));
}

env::Task<bool> TransactionalProducer::SendOffset(std::string member_id, GroupPosition position) {
  transaction().consumed = position;
  if (position.group.empty()) position.group = kCopierGroup;
  const std::string& id = options_.transactional_id;
  if (!options_.version2) {
    auto add = RequestOfProducer<kafka::AddOffsetsToTxnRequest>(id, producer_id_, epoch_);
    add.group_id = kafka::Text::Copy(position.group);
    const Reply added = co_await Exchange<kafka::AddOffsetsToTxnResponse>(coordinator_, std::move(add), 4);
    if (!added.ok()) co_return false;
  }
  auto request = RequestOfProducer<kafka::TxnOffsetCommitRequest>(id, producer_id_, epoch_);
  request.group_id = kafka::Text::Copy(position.group);
  request.generation_id_or_member_epoch = position.generation;
  request.member_id = kafka::Text::Copy(member_id);
  auto& topic = request.topics.emplace_back();
  topic.name = kafka::Text::Copy(position.partition.topic);
  auto& partition = topic.partitions.emplace_back();
  partition.partition_index = position.partition.partition.value();
  partition.committed_offset = position.offset;
  partition.committed_metadata = kafka::Text::Copy(std::to_string(number_));
  const RequestTarget group = RequestTarget::CoordinatorOf(position.group);
  const Reply reply = co_await Exchange<kafka::TxnOffsetCommitResponse>(group, std::move(request),
                                                                        VersionsOf(options_).offset_commit);
  co_return reply.ok();
}

env::Task<TransactionalProducer::Reply> TransactionalProducer::End(bool commit) {
  auto request = RequestOfProducer<kafka::EndTxnRequest>(options_.transactional_id, producer_id_, epoch_);
  request.committed = commit;
  const Reply reply =
      co_await Exchange<kafka::EndTxnResponse>(coordinator_, std::move(request), VersionsOf(options_).end);
  if (reply.ok() && options_.version2) {
    AdoptEpoch(reply);
  } else if (!reply.ok() || has_delayed_request_ || !options_.reuse_epoch) {
    needs_epoch_ = true;
  }
  co_return reply;
}

env::Task<bool> TransactionalProducer::Commit() {
  DOHLE_CHECK(!transaction().records.empty());
  transaction().commit = CommitState::kUnknown;
  transaction().commit_requested_at = client_.now();
  transaction().commit_times.sent_ms = client_.wall_ms();
  const Reply reply = co_await End(true);
  if (reply.ok()) {
    transaction().commit = CommitState::kAcknowledged;
    transaction().commit_times.acknowledged_ms = client_.wall_ms();
  } else if (reply.requests == 1 && !reply.retriable()) {
    transaction().commit = CommitState::kRefused;
  }
  co_return reply.ok();
}

env::Task<bool> TransactionalProducer::Abort() {
  const Reply reply = co_await End(false);
  co_return reply.ok();
}

void TransactionalProducer::Abandon() {
  producer_id_ = -1;
  epoch_ = -1;
  needs_epoch_ = true;
}

}  // namespace dohle::sim
