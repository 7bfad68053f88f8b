#include "tests/sim/transactions/log_checkers.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

namespace dohle::sim {
namespace {

bool IsDecision(StoredState state) {
  return state == StoredState::kPrepareCommit || state == StoredState::kPrepareAbort;
}

// The producer id, the epoch, the type and the partition of a marker.
using MarkerKey = std::tuple<int64_t, int, LogEntry::Kind, TopicPartition>;

// Returns the markers that the stored decisions allow.
std::set<MarkerKey> DecidedMarkers(const FinalState& state) {
  std::set<MarkerKey> markers;
  for (const StateRecord& record : state.state_log) {
    if (!IsDecision(record.state)) continue;
    const auto kind =
        record.state == StoredState::kPrepareCommit ? LogEntry::Kind::kCommit : LogEntry::Kind::kAbort;
    for (const TopicPartition& partition : record.partitions)
      markers.emplace(record.producer_id, record.epoch, kind, partition);
  }
  return markers;
}

bool MayFollow(StoredState before, StoredState after) {
  if (before == StoredState::kPrepareCommit) return after == before || after == StoredState::kCompleteCommit;
  if (before == StoredState::kPrepareAbort) return after == before || after == StoredState::kCompleteAbort;
  return before != StoredState::kOngoing || after == before || IsDecision(after);
}

std::string Locate(const TopicPartition& partition, const LogEntry& entry) {
  return fmt::format("the {} at offset {} of {} (producer {}, epoch {})",
                     entry.kind == LogEntry::Kind::kRecord ? "record" : "marker", entry.offset,
                     ToString(partition), entry.producer_id, entry.epoch);
}

std::vector<IndexEntry> RebuildIndex(const std::vector<TransactionSpan>& spans) {
  std::vector<IndexEntry> index;
  for (const TransactionSpan& span : spans) {
    if (!span.marker || span.committed()) continue;
    const int64_t marker = span.marker_offset();
    const auto oldest =
        std::ranges::find_if(spans, [marker](const auto& other) { return other.marker_offset() > marker; });
    const int64_t stable = oldest == spans.end() ? marker + 1 : std::min(oldest->first_offset(), marker + 1);
    index.push_back({span.marker->producer_id, span.first_offset(), marker, stable});
  }
  std::ranges::sort(index, {}, &IndexEntry::marker_offset);
  return index;
}

std::map<int64_t, ReplicaState::ProducerState> RebuildProducers(const FinalPartition& partition) {
  std::map<int64_t, ReplicaState::ProducerState> producers;
  for (const LogEntry& entry : partition.entries) {
    ReplicaState::ProducerState& producer = producers[entry.producer_id];
    producer.epoch = entry.epoch;
    if (entry.kind != LogEntry::Kind::kRecord) {
      producer.open_since = -1;
    } else if (producer.open_since < 0) {
      producer.open_since = entry.offset;
    }
  }
  return producers;
}

std::string DescribeEntry(const std::vector<IndexEntry>& index, size_t i) {
  if (i >= index.size()) return "nothing";
  return fmt::format("producer {} from {} to {} with the last stable offset {}", index[i].producer_id,
                     index[i].first_offset, index[i].marker_offset, index[i].last_stable_offset);
}

}  // namespace

Violations CheckMarkersMatchDecisions(const TransactionHistory& history) {
  Violations violations;
  const FinalState& state = history.final_state;
  if (state.state_log_compacted) return violations;
  std::map<std::string, StoredState> latest;
  for (const StateRecord& record : state.state_log) {
    const auto [before, first] = latest.try_emplace(record.transactional_id, record.state);
    if (!MayFollow(before->second, record.state)) {
      violations.push_back(fmt::format("{} went from state {} to state {} at epoch {}",
                                       record.transactional_id, static_cast<int>(before->second),
                                       static_cast<int>(record.state), record.epoch));
    }
    before->second = record.state;
  }
  const std::set<MarkerKey> decided = DecidedMarkers(state);
  for (const auto& [name, partition] : state.partitions) {
    for (const LogEntry& entry : partition.entries) {
      if (entry.kind == LogEntry::Kind::kRecord ||
          decided.contains({entry.producer_id, entry.epoch, entry.kind, name}))
        continue;
      violations.push_back(Locate(name, entry) + " matches no stored decision");
    }
  }
  return violations;
}

Violations CheckPartitionsAreRegistered(const TransactionHistory& history) {
  Violations violations;
  if (history.final_state.state_log_compacted) return violations;
  const std::set<MarkerKey> decided = DecidedMarkers(history.final_state);
  for (const auto& [name, partition] : history.final_state.partitions) {
    for (const LogEntry& entry : partition.entries) {
      bool registered = entry.kind != LogEntry::Kind::kRecord;
      // The decision has the epoch of the records, or the next one if it fences the producer.
      for (const int epoch : {int{entry.epoch}, entry.epoch + 1}) {
        for (const auto kind : {LogEntry::Kind::kCommit, LogEntry::Kind::kAbort})
          registered = registered || decided.contains({entry.producer_id, epoch, kind, name});
      }
      if (!registered)
        violations.push_back(Locate(name, entry) + " is in a partition that its coordinator did not store");
    }
  }
  return violations;
}

Violations CheckNoLateRecords(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [name, partition] : history.final_state.partitions) {
    std::map<int64_t, int16_t> epochs;
    for (const LogEntry& entry : partition.entries) {
      int16_t& epoch = epochs[entry.producer_id];
      if (entry.epoch < epoch)
        violations.push_back(fmt::format("{} follows epoch {}", Locate(name, entry), epoch));
      epoch = std::max(epoch, entry.epoch);
    }
    for (const TransactionSpan& span : SpansOf(partition)) {
      const LogEntry& first = span.records.front();
      const LogEntry& last = span.records.back();
      const auto number = static_cast<size_t>(first.record.transaction);
      const bool mixed =
          first.epoch != last.epoch || std::ranges::any_of(span.records, [&first](const LogEntry& entry) {
            return entry.record.transaction != first.record.transaction;
          });
      if (mixed)
        violations.push_back(Locate(name, first) + " has no marker before the producer's next transaction");
      const bool version2 = number < history.transactions.size() && history.transactions[number].version2;
      if (version2 && span.marker && span.marker->epoch <= last.epoch)
        violations.push_back(Locate(name, *span.marker) + " does not raise the epoch");
    }
  }
  return violations;
}

Violations CheckNothingHangs(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [name, partition] : history.final_state.partitions) {
    for (const TransactionSpan& span : SpansOf(partition)) {
      if (!span.marker) violations.push_back(Locate(name, span.records.front()) + " never got a marker");
    }
  }
  std::map<std::string, StoredState> latest;
  for (const StateRecord& record : history.final_state.state_log)
    latest[record.transactional_id] = record.state;
  for (const auto& [id, state] : latest) {
    if (state == StoredState::kOngoing || IsDecision(state))
      violations.push_back(fmt::format("{} is stuck in state {}", id, static_cast<int>(state)));
  }
  return violations;
}

Violations CheckReplicaStates(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [name, partition] : history.final_state.partitions) {
    if (partition.compacted) continue;
    const auto producers = RebuildProducers(partition);
    for (const ReplicaState& replica : partition.replicas) {
      std::vector<IndexEntry> index = RebuildIndex(SpansOf(partition));
      std::erase_if(index,
                    [&](const IndexEntry& entry) { return entry.marker_offset < replica.local_start; });
      const auto differs = std::ranges::mismatch(index, replica.index);
      if (index != replica.index) {
        const auto i = static_cast<size_t>(differs.in1 - index.begin());
        violations.push_back(fmt::format("the transaction index of {} on {} has {} instead of {}",
                                         ToString(name), replica.host, DescribeEntry(replica.index, i),
                                         DescribeEntry(index, i)));
      }
      if (producers != replica.producers)
        violations.push_back(
            fmt::format("the producer state of {} on {} differs from its log", ToString(name), replica.host));
    }
  }
  return violations;
}

}  // namespace dohle::sim
