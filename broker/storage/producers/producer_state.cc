#include "broker/storage/producers/producer_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/storage/producers/producer_eviction.h"
#include "lib/base/check.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record.h"

namespace dohle::storage {
namespace {

using kafka::ErrorCode;

constexpr size_t kMaxMarkerBytes = 4096;

bool InSequence(int32_t last, int32_t next) {
  return int64_t{next} == int64_t{last} + 1 || (next == 0 && last == INT32_MAX);
}

void AddBatch(ProducerEntry& entry, const ProducerBatch& batch) {
  if (entry.batch_count == ProducerEntry::kRetainedBatches) {
    std::move(entry.batches.begin() + 1, entry.batches.end(), entry.batches.begin());
    --entry.batch_count;
    // The entry now holds as many batches as a producer may have in flight, so no retry can refer to a batch
    // that the snapshot omitted.
    entry.batches_forgotten = false;
  }
  DOHLE_CHECK(entry.batch_count < ProducerEntry::kRetainedBatches);
  entry.batches[entry.batch_count++] = batch;
  entry.sequence_after_gap = -1;
}

// Stops accepting retries of the batches before the retained ones.
void ForgetEarlierBatches(ProducerEntry& entry) {
  entry.batches_forgotten = false;
  entry.first_inherited_sequence = entry.last_inherited_sequence = -1;
}

void SetEpoch(ProducerEntry& entry, ProducerEpoch epoch) {
  if (entry.epoch == epoch) return;
  entry.epoch = epoch;
  entry.batch_count = 0;
  ForgetEarlierBatches(entry);
}

// Returns the retained batches that the producer may still retry. No client retries a batch after the end of its
// transaction, but librdkafka reuses the sequence numbers of an aborted batch for other records.
std::span<const ProducerBatch> RetriableBatches(const ProducerEntry& entry) {
  if (entry.transactional && !entry.in_transaction()) return {};
  std::span<const ProducerBatch> batches = std::span(entry.batches).first(entry.batch_count);
  while (!batches.empty() && batches.front().last_offset < entry.current_transaction_first_offset)
    batches = batches.subspan(1);
  return batches;
}

// Returns whether a transaction may have ended in the producer's current epoch.
bool MayHaveEndedTransaction(const ProducerEntry& entry, AppendOrigin origin) {
  return entry.coordinator_epoch >= 0 && origin != AppendOrigin::kClientWithEpochPerTransaction;
}

void UpdateLeaderEpoch(ProducerEntry& entry, LeaderEpoch leader_epoch) {
  const LeaderEpoch previous = std::exchange(entry.leader_epoch, leader_epoch);
  if (previous == leader_epoch || previous.value() < 0) return;
  const std::span<const ProducerBatch> retriable = RetriableBatches(entry);
  if (retriable.empty()) return;
  entry.first_inherited_sequence = retriable.front().first_sequence();
  entry.last_inherited_sequence = entry.last_sequence();
}

// Returns whether the batch repeats records that the previous leader appended.
bool IsInherited(const ProducerEntry& entry, const BatchHeader& batch) {
  if (entry.first_inherited_sequence < 0) return false;
  const auto position = [&entry](int32_t sequence) {
    return (static_cast<uint32_t>(sequence) - static_cast<uint32_t>(entry.first_inherited_sequence)) &
           INT32_MAX;
  };
  return position(batch.base_sequence) <= position(batch.last_sequence()) &&
         position(batch.last_sequence()) <= position(entry.last_inherited_sequence);
}

template <typename... Args>
AppendResult Rejection(ErrorCode error, fmt::format_string<Args...> format, Args&&... args) {
  return {.rejection = error, .rejection_reason = fmt::format(format, std::forward<Args>(args)...)};
}

// Returns the result for `batch` if it is a retry of a batch that is already in the log.
std::optional<AppendResult> FindDuplicate(const ProducerEntry& entry, const BatchHeader& batch,
                                          AppendOrigin origin) {
  if (batch.producer_epoch != entry.epoch) return std::nullopt;
  const std::span<const ProducerBatch> retriable = RetriableBatches(entry);
  for (const ProducerBatch& old : retriable) {
    if (old.first_sequence() != batch.base_sequence || old.last_sequence != batch.last_sequence()) continue;
    // Kafka returns the timestamp for a duplicate, regardless of the topic's timestamp type.
    return AppendResult{{.duplicate = true,
                         .first_offset = old.first_offset(),
                         .last_offset = old.last_offset,
                         .log_append_time_ms = old.timestamp_ms}};
  }
  // The batches of one producer epoch are only appended in order. A batch that precedes the oldest retained
  // one must therefore have been appended earlier. A snapshot does not show in which transaction that happened.
  const bool forgotten = entry.batches_forgotten && !MayHaveEndedTransaction(entry, origin);
  if ((forgotten || IsInherited(entry, batch)) && !retriable.empty() &&
      entry.batches[0].first_offset() > entry.current_transaction_first_offset && batch.base_sequence >= 0 &&
      SequencePrecedes(batch.last_sequence(), entry.batches[0].first_sequence())) {
    return AppendResult{{.duplicate = true, .last_offset = entry.batches[0].first_offset() - 1}};
  }
  return std::nullopt;
}

std::optional<AppendResult> CheckSequence(const ProducerEntry& entry, const BatchHeader& batch,
                                          AppendOrigin origin) {
  if (entry.epoch.value() < 0) return std::nullopt;
  if (batch.producer_epoch != entry.epoch) {
    if (batch.base_sequence == 0) return std::nullopt;
    return Rejection(
        ErrorCode::kOutOfOrderSequenceNumber,
        "Invalid sequence number for new epoch of producer {}: {} (request epoch), {} (seq. number), "
        "{} (current producer epoch)",
        batch.producer_id.value(), batch.producer_epoch.value(), batch.base_sequence, entry.epoch.value());
  }
  if (InSequence(entry.last_sequence(), batch.base_sequence)) return std::nullopt;
  if (entry.sequence_after_gap >= 0 && batch.base_sequence == entry.sequence_after_gap) return std::nullopt;
  // If the log starts between a batch and its marker, a replay learns the epoch but no sequence number.
  if (MayHaveEndedTransaction(entry, origin) && entry.batch_count == 0) return std::nullopt;
  if (MayHaveEndedTransaction(entry, origin) &&
      !SequencePrecedes(entry.last_sequence(), batch.base_sequence)) {
    // After this error, librdkafka aborts and continues with a new epoch. OUT_OF_ORDER_SEQUENCE_NUMBER is fatal.
    return Rejection(
        ErrorCode::kUnknownProducerId,
        "Producer {} may have used the sequence number {} in an earlier transaction. It must abort "
        "its transaction and get a new epoch",
        batch.producer_id.value(), batch.base_sequence);
  }
  return Rejection(ErrorCode::kOutOfOrderSequenceNumber,
                   "Out of order sequence number for producer {}: {} (incoming seq. number), {} (current end "
                   "sequence number)",
                   batch.producer_id.value(), batch.base_sequence, entry.last_sequence());
}

}  // namespace

bool SequencePrecedes(int32_t one, int32_t other) {
  constexpr uint32_t kHalf = uint32_t{1} << 30;
  const uint32_t distance = (static_cast<uint32_t>(other) - static_cast<uint32_t>(one)) & INT32_MAX;
  return distance > 0 && distance < kHalf;
}

std::optional<EndTransactionMarker> ParseEndTransactionMarker(std::string_view batch) {
  if (batch.size() < kBatchHeaderBytes) return std::nullopt;
  const kafka::RecordBatchView view(batch);
  if (!view.is_control() || view.size() > batch.size()) return std::nullopt;
  auto reader = kafka::RecordReader::Open(view, kMaxMarkerBytes);
  kafka::Record record;
  if (!reader.ok() || !reader->Next(&record) || !record.key || !record.value) return std::nullopt;
  const auto type = kafka::ParseControlRecordKey(*record.key);
  if (!type.ok()) return std::nullopt;
  const bool abort = *type == kafka::ControlRecordType::kAbort;
  if (!abort && *type != kafka::ControlRecordType::kCommit) return std::nullopt;
  const auto coordinator_epoch = kafka::ParseEndTransactionValue(*record.value);
  if (!coordinator_epoch.ok()) return std::nullopt;
  return EndTransactionMarker{abort, *coordinator_epoch, record.timestamp_ms};
}

int32_t ProducerBatch::first_sequence() const {
  const int64_t first = int64_t{last_sequence} - offset_delta;
  return static_cast<int32_t>(first < 0 ? first + int64_t{INT32_MAX} + 1 : first);
}

std::optional<AppendResult> ProducerStates::Check(const BatchHeader& batch,
                                                  const std::optional<EndTransactionMarker>& marker,
                                                  AppendOrigin origin) const {
  if (!batch.has_producer() || origin == AppendOrigin::kRaftLeader) return std::nullopt;
  const auto found = producers_.find(batch.producer_id);
  // Any sequence number is accepted from an unknown producer, because its state may have expired or its
  // records may have been deleted.
  if (found == producers_.end()) return std::nullopt;
  const ProducerEntry& entry = found->second;
  const int64_t id = batch.producer_id.value();
  const bool transactional = batch.transactional() || batch.control();
  if (transactional && !entry.transactional) return std::nullopt;
  if (!transactional && entry.transactional)
    return Rejection(ErrorCode::kInvalidTxnState, "Expected transactional write from producer {}", id);
  const bool from_client = origin != AppendOrigin::kCoordinator;
  if (from_client) {
    if (std::optional<AppendResult> duplicate = FindDuplicate(entry, batch, origin)) return duplicate;
  }
  if (batch.producer_epoch < entry.epoch) {
    return Rejection(ErrorCode::kInvalidProducerEpoch,
                     "Epoch of producer {} is {}, which is smaller than the last seen epoch {}", id,
                     batch.producer_epoch.value(), entry.epoch.value());
  }
  if (batch.control()) {
    if (!marker || entry.coordinator_epoch <= marker->coordinator_epoch) return std::nullopt;
    // A replaced coordinator cannot know a newer producer epoch than its successor. The stored coordinator epoch
    // is therefore wrong, for example because an administrator has chosen it to abort a transaction.
    if (batch.producer_epoch > entry.epoch) return std::nullopt;
    return Rejection(ErrorCode::kTransactionCoordinatorFenced,
                     "Invalid coordinator epoch for producerId {}: {} (zombie), {} (current)", id,
                     marker->coordinator_epoch, entry.coordinator_epoch);
  }
  return from_client ? CheckSequence(entry, batch, origin) : std::nullopt;
}

const ProducerEntry* ProducerStates::FindTransactional(ProducerId producer_id) const {
  const auto found = producers_.find(producer_id);
  return found != producers_.end() && found->second.transactional ? &found->second : nullptr;
}

ProducerEntry& ProducerStates::EntryFor(ProducerId producer_id, bool transactional) {
  if (producers_.size() >= kMaxProducers + ongoing_->size() && !producers_.contains(producer_id))
    EvictIdleProducers(kMaxProducers - kEvictedProducers);
  const auto [place, is_new] = producers_.try_emplace(producer_id);
  ProducerEntry& entry = place->second;
  if (entry.transactional != transactional && !entry.in_transaction()) {
    entry = ProducerEntry();
    entry.transactional = transactional;
    entry.known_since = end_offset_;
  }
  if (is_new) entry.known_since = end_offset_;
  return entry;
}

void ProducerStates::AllowGap(ProducerId producer_id, int32_t sequence) {
  DOHLE_CHECK(producers_.contains(producer_id) && sequence >= 0);
  int32_t& allowed = producers_[producer_id].sequence_after_gap;
  if (allowed < 0 || SequencePrecedes(sequence, allowed)) allowed = sequence;
}

void ProducerStates::EvictIdleProducers(size_t keep) {
  for (const ProducerId id : ProducersToForget(*this, keep)) producers_.erase(id);
  producers_.rehash(0);  // The table does not shrink on its own.
}

std::optional<AbortedTransactionEntry> ProducerStates::Apply(
    const BatchHeader& batch, const std::optional<EndTransactionMarker>& marker) {
  DOHLE_CHECK(batch.plausible() && (!marker || batch.control()));
  end_offset_ = batch.next_offset();
  if (IsRestoreBoundary(last_leader_epoch_, batch.leader_epoch)) EvictIdleProducers(0);
  last_leader_epoch_ = batch.leader_epoch;
  if (!batch.has_producer()) return std::nullopt;
  if (!batch.control()) {
    ProducerEntry& entry = EntryFor(batch.producer_id, batch.transactional());
    SetEpoch(entry, batch.producer_epoch);
    UpdateLeaderEpoch(entry, batch.leader_epoch);
    AddBatch(entry,
             {batch.last_sequence(), batch.last_offset(), batch.last_offset_delta, batch.max_timestamp});
    entry.last_timestamp_ms = batch.max_timestamp;
    if (batch.transactional() && !entry.in_transaction()) {
      entry.current_transaction_first_offset = batch.base_offset;
      ongoing_.Mutable().emplace(batch.base_offset, Transaction{batch.producer_id});
    }
    return std::nullopt;
  }
  // A control batch has no marker if compaction has emptied it or if it does not belong to a transaction.
  if (!marker) return std::nullopt;
  // The transaction may have written to the deleted topic that this restored log replaces. An entry would demand
  // the sequence number 0 from its producer, which is fatal for librdkafka. An abort must still fence late batches.
  if (!marker->abort && batch.leader_epoch.value() >= kRestoreEpochGap &&
      !producers_.contains(batch.producer_id))
    return std::nullopt;
  ProducerEntry& entry = EntryFor(batch.producer_id, /*transactional=*/true);
  const Offset first = entry.current_transaction_first_offset;
  SetEpoch(entry, batch.producer_epoch);
  ForgetEarlierBatches(entry);
  entry.coordinator_epoch = marker->coordinator_epoch;
  entry.last_timestamp_ms = marker->timestamp_ms;
  entry.current_transaction_first_offset = kNoOffset;
  // A transaction without records does not affect the last stable offset.
  if (first.value() < 0) return std::nullopt;
  const AbortedTransactionEntry completed = Complete(batch.producer_id, first, batch.base_offset);
  return marker->abort ? std::optional(completed) : std::nullopt;
}

AbortedTransactionEntry ProducerStates::Complete(ProducerId producer_id, Offset first_offset,
                                                 Offset last_offset) {
  AbortedTransactionEntry completed{producer_id, first_offset, last_offset, last_offset + 1};
  for (const auto& [first, transaction] : *ongoing_) {
    if (transaction.producer_id == producer_id) continue;
    completed.last_stable_offset = first;
    break;
  }
  ongoing_.Mutable().erase(first_offset);
  MarkUnreplicated(completed);
  return completed;
}

void ProducerStates::MarkUnreplicated(const AbortedTransactionEntry& completed) {
  unreplicated_.Mutable()[completed.first_offset] = Transaction{completed.producer_id, completed.last_offset};
}

std::optional<Offset> ProducerStates::first_unstable_offset() const {
  std::optional<Offset> first;
  if (!ongoing_->empty()) first = ongoing_->begin()->first;
  if (!unreplicated_->empty() && (!first || unreplicated_->begin()->first < *first))
    first = unreplicated_->begin()->first;
  return first;
}

std::optional<int64_t> ProducerStates::oldest_transaction_timestamp_ms() const {
  if (ongoing_->empty()) return std::nullopt;
  const auto producer = producers_.find(ongoing_->begin()->second.producer_id);
  if (producer == producers_.end()) return std::nullopt;
  return producer->second.last_timestamp_ms;
}

void ProducerStates::OnHighWatermark(Offset high_watermark) {
  if (unreplicated_->empty()) return;
  std::erase_if(unreplicated_.Mutable(),
                [&](const auto& entry) { return entry.second.last_offset < high_watermark; });
}

bool ProducerStates::HasOngoingTransaction(ProducerId producer_id, ProducerEpoch epoch) const {
  const auto found = producers_.find(producer_id);
  return found != producers_.end() && found->second.in_transaction() && found->second.epoch == epoch;
}

std::vector<ProducerDescription> ProducerStates::Describe() const {
  std::vector<ProducerDescription> descriptions;
  descriptions.reserve(producers_.size());
  for (const auto& [id, entry] : producers_) {
    descriptions.push_back({id, entry.epoch, entry.last_sequence(), entry.last_timestamp_ms,
                            entry.coordinator_epoch, entry.current_transaction_first_offset});
  }
  std::sort(descriptions.begin(), descriptions.end(),
            [](const auto& a, const auto& b) { return a.producer_id < b.producer_id; });
  return descriptions;
}

void ProducerStates::RemoveExpired(int64_t now_ms, int64_t expiration_ms) {
  absl::erase_if(producers_, [&](const auto& entry) {
    return !entry.second.in_transaction() && now_ms - entry.second.last_timestamp_ms >= expiration_ms;
  });
  // The broker's limit counts producers, so a table must not keep the memory of expired ones.
  if (producers_.size() < producers_.capacity() / 4) producers_.rehash(0);
}

void ProducerStates::Insert(ProducerId producer_id, const ProducerEntry& entry) {
  ProducerEntry& inserted = producers_[producer_id] = entry;
  inserted.batches_forgotten = true;
  inserted.transactional = entry.in_transaction() || entry.coordinator_epoch >= 0;
  if (entry.in_transaction())
    ongoing_.Mutable().emplace(entry.current_transaction_first_offset, Transaction{producer_id});
}

void ProducerStates::Clear() {
  producers_.clear();
  ongoing_.Reset();
  unreplicated_.Reset();
  last_leader_epoch_ = kNoLeaderEpoch;
}

}  // namespace dohle::storage
