#include "broker/storage/repair/lost_batches.h"

#include <algorithm>

#include "broker/storage/old_messages.h"
#include "broker/storage/producers/producer_snapshot_format.h"
#include "lib/base/check.h"
#include "lib/kafka/control_record.h"

namespace dohle::storage {
namespace {

// These are positions in the header of a batch.
constexpr size_t kLengthPosition = 8;
constexpr size_t kProducerIdPosition = 43;
// Compaction can add a few bytes to a marker.
constexpr size_t kSmallestMarkerBytes = 78;
constexpr size_t kLargestMarkerBytes = 90;
// The type of a marker is the last byte of its key. Only the value and the number of headers follow.
constexpr size_t kMarkerTypeFromEnd = 9;
// The original boundaries of the batches are unknown, and another replica's log or an upload may end at any
// of them. Up to this number of offsets, each one therefore gets a batch of its own.
constexpr int64_t kMaxSplitOffsets = 1 << 16;

bool IsOneBatch(std::string_view bytes) {
  return bytes.size() >= kBatchHeaderBytes &&
         DecodeBatchHeader(bytes.data()).size() == static_cast<int64_t>(bytes.size());
}

// Returns how many of the five bytes around the type differ from those of a marker. `bytes` has the size of a
// marker.
int CountWrongKeyBytes(std::string_view bytes) {
  const std::string_view key = bytes.substr(bytes.size() - kMarkerTypeFromEnd - 4);
  return int{key[0] != 8} + int{key[1] != 0} + int{key[2] != 0} + int{key[3] != 0} + int{key[5] != 12};
}

// Any one field may be damaged, so two of three independent signs decide.
bool IsOneMarker(std::string_view bytes) {
  if (bytes.size() < kSmallestMarkerBytes || bytes.size() > kLargestMarkerBytes) return false;
  const BatchHeader header = DecodeBatchHeader(bytes.data());
  const bool has_no_sequence = header.has_producer() && header.base_sequence == kafka::kNoSequence;
  return int{header.control()} + int{has_no_sequence} + int{CountWrongKeyBytes(bytes) == 0} >= 2;
}

bool IsOneDataBatch(std::string_view bytes) { return IsOneBatch(bytes) && !IsOneMarker(bytes); }

bool IsCommitMarker(std::string marker) {
  char& type = marker[marker.size() - kMarkerTypeFromEnd];
  const char stored = type;
  for (const char candidate : {'\0', '\1'}) {
    type = candidate;
    if (BatchCrcMatches(marker)) return candidate == '\1';
  }
  // The damage is elsewhere. The type is believed unless its surroundings were destroyed too.
  return stored == '\1' && CountWrongKeyBytes(marker) <= 1;
}

bool IsMarkerOf(std::string marker, ProducerId producer_id) {
  if (DecodeBatchHeader(marker.data()).producer_id == producer_id) return true;
  kafka::StoreBigEndian<int64_t>(marker.data() + kProducerIdPosition, producer_id.value());
  return BatchCrcMatches(marker);
}

// The epochs have no entry for damaged batches at the start of the log if they were rebuilt after the damage.
LeaderEpoch EpochAt(const LeaderEpochCache& epochs, Offset offset) {
  if (epochs.entries().empty()) return LeaderEpoch(0);
  return std::max(epochs.EpochFor(offset), epochs.entries().front().epoch);
}

// Makes `options` continue the sequence of the producer whose last batch was the whole range, if there is
// one.
void AdoptProducer(const LostBatches& lost, const ProducerStates& producers, kafka::BatchOptions& options) {
  for (const auto& [id, entry] : producers.producers()) {
    const ProducerBatch* last = entry.last_batch();
    if (last == nullptr || last->first_offset() != lost.first_offset ||
        last->last_offset + 1 != lost.end_offset)
      continue;
    options.producer_id = id;
    options.producer_epoch = entry.epoch;
    options.base_sequence = last->first_sequence();
    options.log_append_time_ms = last->timestamp_ms;
    options.transactional = entry.current_transaction_first_offset == lost.first_offset ||
                            std::ranges::count(lost.open, id, &OpenTransaction::producer_id) > 0;
  }
}

// Returns the offset in [first, last] that differs from `damaged` in one byte, if there is exactly one.
std::optional<Offset> OnlyOffsetWithinOneByte(Offset damaged, Offset first, Offset last) {
  std::optional<Offset> found;
  for (int shift = 0; shift < 64; shift += 8) {
    for (uint64_t mask = 1; mask <= UINT8_MAX; ++mask) {
      const Offset candidate(damaged.value() ^ static_cast<int64_t>(mask << shift));
      if (candidate < first || candidate > last) continue;
      if (found) return std::nullopt;
      found = candidate;
    }
  }
  return found;
}

}  // namespace

void TransactionTracker::Apply(const BatchHeader& header) {
  if (!header.transactional() || !header.has_producer()) return;
  std::optional<OpenTransaction>& latest = latest_[header.producer_id];
  latest =
      OpenTransaction{header.producer_id, header.producer_epoch, header.last_offset(), header.max_timestamp};
  if (header.control()) latest.reset();
}

std::vector<OpenTransaction> TransactionTracker::Open(std::string_view snapshot) const {
  std::map<ProducerId, std::optional<OpenTransaction>> all = latest_;
  const auto add = [&all](ProducerId id, const ProducerEntry& entry) {
    if (!entry.in_transaction()) return;
    all.emplace(id, OpenTransaction{id, entry.epoch, entry.current_transaction_first_offset,
                                    entry.last_timestamp_ms});
  };
  DecodeProducerSnapshot(snapshot, add).IgnoreError();
  std::vector<OpenTransaction> open;
  for (const auto& [id, transaction] : all) {
    if (transaction) open.push_back(*transaction);
  }
  return open;
}

std::optional<std::string> RestoreBatchPrefix(std::string_view bytes, Offset first, Offset end,
                                              const BatchRules& rules) {
  if (bytes.size() < kBatchHeaderBytes) return std::nullopt;
  std::string batch(bytes);
  kafka::StoreBigEndian<int32_t>(batch.data() + kLengthPosition,
                                 static_cast<int32_t>(batch.size() - kBatchOverheadBytes));
  batch[kMagicPosition] = kafka::kBatchMagic;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  if (!BatchCrcMatches(batch) || header.last_offset_delta < 0) return std::nullopt;
  const Offset latest_base = end - 1 - header.last_offset_delta;
  if (latest_base < first) return std::nullopt;
  if (!rules.gaps_allowed && latest_base > std::max(first, rules.local_start_offset)) return std::nullopt;
  const bool base_fits =
      rules.gaps_allowed && header.base_offset >= first && header.base_offset <= latest_base;
  // Without evidence, the batch goes to the end of the gap. A consumer may then read it twice, but cannot skip it.
  const Offset base = base_fits
                          ? header.base_offset
                          : OnlyOffsetWithinOneByte(header.base_offset,
                                                    std::max(first, rules.local_start_offset), latest_base)
                                .value_or(latest_base);
  kafka::SetBaseOffset(batch.data(), base);
  kafka::SetPartitionLeaderEpoch(batch.data(), EpochAt(rules.epochs, base + header.last_offset_delta));
  return batch;
}

std::vector<LostMarker> MarkersFromIndex(const LostBatches& lost,
                                         std::span<const AbortedTransactionEntry> aborted,
                                         const ProducerStates& producers) {
  std::vector<LostMarker> markers;
  if (IsOneDataBatch(lost.bytes)) return markers;
  for (const OpenTransaction& open : lost.open) {
    const auto abort = std::ranges::find_if(aborted, [&open](const AbortedTransactionEntry& entry) {
      return entry.producer_id == open.producer_id && entry.first_offset <= open.offset &&
             open.offset < entry.last_offset;
    });
    const ProducerEntry* now = producers.FindTransactional(open.producer_id);
    const bool still_open =
        now != nullptr && now->in_transaction() && now->current_transaction_first_offset <= open.offset;
    if (abort != aborted.end()) {
      if (abort->last_offset < lost.end_offset) markers.insert(markers.begin(), {open, /*commit=*/false});
    } else if (!still_open) {
      // The transaction was committed here or later. A second, earlier commit marker would change nothing.
      markers.push_back({open, /*commit=*/true});
    }
  }
  return markers;
}

std::vector<LostMarker> MarkersFromBytes(const LostBatches& lost) {
  std::vector<LostMarker> markers;
  if (IsOneDataBatch(lost.bytes)) return markers;
  const bool is_marker = IsOneBatch(lost.bytes);
  for (const OpenTransaction& open : lost.open) {
    if (!is_marker) {
      markers.push_back({open, /*commit=*/false});
    } else if (IsMarkerOf(std::string(lost.bytes), open.producer_id)) {
      markers.push_back({open, IsCommitMarker(std::string(lost.bytes))});
    }
  }
  return markers;
}

std::string BuildReplacement(const LostBatches& lost, std::span<const LostMarker> markers,
                             const LeaderEpochCache& epochs, const ProducerStates* producers) {
  const Offset first_marker = lost.end_offset - std::ssize(markers);
  DOHLE_CHECK(lost.first_offset <= first_marker);
  const bool split = !IsOneBatch(lost.bytes) && lost.end_offset - lost.first_offset <= kMaxSplitOffsets;
  std::string batches;
  Offset next = lost.first_offset;
  while (next < first_marker) {
    Offset end = split ? next + 1 : first_marker;
    for (const EpochStart& epoch : epochs.entries()) {
      if (epoch.start_offset > next) end = std::min(end, epoch.start_offset);
    }
    kafka::BatchOptions options{.base_offset = next, .partition_leader_epoch = EpochAt(epochs, next)};
    if (lost.timestamp_ms >= 0) options.log_append_time_ms = lost.timestamp_ms;
    if (producers != nullptr && next == lost.first_offset && end == lost.end_offset)
      AdoptProducer(lost, *producers, options);
    kafka::RecordBatchBuilder builder(options);
    builder.ExtendTo(end - 1);
    const StatusOr<std::string> empty = builder.Build();
    DOHLE_CHECK(empty.ok());  // An uncompressed batch without records cannot fail to build.
    batches += *empty;
    next = end;
  }
  for (const auto& [transaction, commit] : markers) {
    const kafka::BatchOptions options{.base_offset = next,
                                      .partition_leader_epoch = EpochAt(epochs, next),
                                      .producer_id = transaction.producer_id,
                                      .producer_epoch = transaction.epoch};
    batches += kafka::EndTransactionBatch(options, commit, /*coordinator_epoch=*/0,
                                          std::max(transaction.timestamp_ms, lost.timestamp_ms));
    next = next + 1;
  }
  return batches;
}

}  // namespace dohle::storage
