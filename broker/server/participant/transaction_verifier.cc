#include "broker/server/participant/transaction_verifier.h"

#include <algorithm>
#include <optional>

#include "broker/server/metrics/catalogue.h"
#include "broker/server/participant/marker_writer.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"
#include "lib/env/time_slice.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

// Converts the coordinator's error as Apache Kafka's AddPartitionsToTxnManager does.
ErrorCode ToVerificationError(ErrorCode error, TransactionProtocol protocol) {
  switch (error) {
    case ErrorCode::kProducerFenced:
      return ErrorCode::kInvalidProducerEpoch;
    case ErrorCode::kTransactionAbortable:
      return protocol == TransactionProtocol::kOriginal ? ErrorCode::kInvalidTxnState : error;
    case ErrorCode::kClusterAuthorizationFailed:
      return ErrorCode::kInvalidTxnState;
    case ErrorCode::kOperationNotAttempted:
      // The coordinator does not know another partition of the request yet. Clients would not retry this code.
      return ErrorCode::kCoordinatorNotAvailable;
    default:
      return error;
  }
}

replica::ProducerSequence SequenceOfAppend(const TransactionalProducer& producer,
                                           const PendingAppend& append) {
  return {producer.id, producer.epoch, append.base_sequence};
}

}  // namespace

bool IsCoordinatorUnavailable(ErrorCode error) {
  return error == ErrorCode::kNetworkException || error == ErrorCode::kCoordinatorLoadInProgress ||
         error == ErrorCode::kCoordinatorNotAvailable || error == ErrorCode::kNotCoordinator ||
         error == ErrorCode::kConcurrentTransactions;
}

TransactionVerifier::TransactionVerifier(Options options, CoordinatorClient& coordinators,
                                         const env::Clock& clock, metrics::Registry& registry)
    : options_(std::move(options)),
      coordinators_(coordinators),
      clock_(clock),
      failures_(AddCounter(registry, "kafka_server_addpartitionstotxnmanager_verificationfailurerate_count")),
      time_us_(AddQuantiles(registry, "kafka_server_addpartitionstotxnmanager_verificationtimems", {},
                            /*scale=*/0.001)) {}

env::Task<void> TransactionVerifier::Verify(const TransactionalProducer& producer,
                                            std::span<PendingAppend> appends) {
  const bool adds = producer.protocol == TransactionProtocol::kVersion2;
  if (!adds && !options_.verifies_old_clients()) co_return;
  // Version 1 of WriteTxnMarkers does not show that a marker bumps the epoch. The previous transaction's marker
  // then revokes the guard of the batch that waits for it, and a second round obtains a new guard. Older clients
  // get no second round, because it could move a late batch into their next transaction.
  for (int round = 0; round < (adds ? 2 : 1); ++round) {
    std::vector<Unverified> unverified = co_await TakeGuards(producer, appends);
    if (unverified.empty()) break;
    co_await Confirm(producer, std::move(unverified));
  }
}

env::Task<std::vector<TransactionVerifier::Unverified>> TransactionVerifier::TakeGuards(
    const TransactionalProducer& producer, std::span<PendingAppend> appends) {
  std::vector<Unverified> unverified;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (PendingAppend& append : appends) {
    if (!append.transactional || append.error != ErrorCode::kNone) continue;
    if (slice.IsOver()) co_await slice.Pause();
    const replica::ProducerSequence batch = SequenceOfAppend(producer, append);
    auto begun = co_await append.partition->BeginVerification(batch);
    append.error = replica::ErrorCodeOf(begun.status());
    auto start = std::move(begun).value_or(replica::Partition::VerificationStart());
    if (start.guard != nullptr && start.guard != append.verification.guard)
      unverified.push_back({&append, start.coordinator_epoch, start.in_transaction});
    append.verification = {true, producer.protocol == TransactionProtocol::kVersion2, std::move(start.guard)};
  }
  co_return unverified;
}

env::Task<void> TransactionVerifier::Confirm(const TransactionalProducer& producer,
                                             std::vector<Unverified> unverified) {
  const auto name_of = [](const Unverified& one) {
    const TopicPartition& name = one.append->partition->name();
    return std::pair<std::string_view, int32_t>(name.topic, name.partition.value());
  };
  std::ranges::stable_sort(unverified, {}, name_of);
  TransactionPartitions transaction;
  transaction.transactional_id = producer.transactional_id;
  transaction.producer_id = producer.id.value();
  transaction.producer_epoch = producer.epoch.value();
  transaction.verify_only = producer.protocol != TransactionProtocol::kVersion2;
  const auto repeats = [&](size_t i) {
    return i > 0 && name_of(unverified[i]) == name_of(unverified[i - 1]);
  };
  for (size_t i = 0; i < unverified.size(); ++i) {
    const auto [topic, index] = name_of(unverified[i]);
    if (i == 0 || transaction.topics.back().name.view() != topic)
      transaction.topics.emplace_back().name = topic;
    if (!repeats(i)) transaction.topics.back().partitions.push_back(index);
  }

  const env::MonotonicTime began = clock_.Now();
  CoordinatorClient::Reply reply = co_await coordinators_.AddPartitions(transaction);
  // Dohle's coordinator waits for the previous transaction's markers itself, but Apache Kafka's does not.
  while (!transaction.verify_only && reply.errors.front() == ErrorCode::kConcurrentTransactions &&
         clock_.Now() - began < options_.max_retry_time) {
    co_await env::Sleep(options_.retry_backoff);
    reply = co_await coordinators_.AddPartitions(transaction);
  }
  time_us_.Record(absl::ToInt64Microseconds(clock_.Now() - began));

  for (size_t i = 0, position = 0; i < unverified.size(); ++i) {
    if (i > 0 && !repeats(i)) ++position;
    PendingAppend& append = *unverified[i].append;
    append.error = ToVerificationError(reply.errors[position], producer.protocol);
    // A newer coordinator has written a marker here, so the one that has responded may not know that the
    // transaction has ended. In version 2, the marker's epoch would already have fenced the batch.
    const bool outdated =
        transaction.verify_only && reply.coordinator_epoch < unverified[i].marker_coordinator_epoch;
    if (append.error == ErrorCode::kNone && outdated) append.error = ErrorCode::kCoordinatorNotAvailable;
    if (append.error == ErrorCode::kNone && unverified[i].follows_open_transaction &&
        DOHLE_RULE(abort_unmarked_transactions)) {
      const bool may_begin = co_await AbortEarlierTransaction(producer, *append.partition);
      if (!may_begin) append.error = ErrorCode::kCoordinatorNotAvailable;
    }
    if (append.error != ErrorCode::kNone) failures_.Increment();
    if (!IsCoordinatorUnavailable(append.error) || append.base_sequence < 0) continue;
    const replica::ProducerSequence batch = SequenceOfAppend(producer, append);
    co_await append.partition->OnVerificationPostponed(batch);
  }
}

env::Task<bool> TransactionVerifier::AbortEarlierTransaction(const TransactionalProducer& producer,
                                                             replica::Partition& partition) const {
  std::optional<kafka::TransactionMarker> marker;
  kafka::Loss loss;
  const auto find = [&](const storage::Log& stored, Offset) {
    const storage::ProducerEntry* known = stored.producers().FindTransactional(producer.id);
    // The marker has the earlier epoch, so the log rejects it if another request opens the new transaction first.
    if (known != nullptr && known->in_transaction() && known->epoch < producer.epoch) {
      marker = kafka::TransactionMarker{producer.id, known->epoch, /*commit=*/false,
                                        std::max(known->coordinator_epoch, 0)};
      loss = LossOfUnmarkedTransaction(partition, *known);
    }
    return OkStatus();
  };
  // If this broker has lost the leadership, the append rejects the batch's guard.
  (co_await partition.WithLog(find)).IgnoreError();
  if (!marker) co_return true;
  const TopicPartition& name = partition.name();
  const ErrorCode error = co_await options_.write_marker(name.topic, name.partition, *marker);
  if (error == ErrorCode::kNone) options_.report_loss(std::move(loss));
  co_return error == ErrorCode::kNone;
}

}  // namespace dohle::server
