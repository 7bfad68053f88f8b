#include "tests/sim/transactions/checkers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/transactions/log_checkers.h"

namespace dohle::sim {
namespace {

// One bug usually causes many violations of one kind, which must not hide the other kinds.
constexpr size_t kMaxViolationsOfCheck = 4;

// Returns the transaction that wrote `id`, or null if no producer has sent such a record.
const Transaction* WriterOf(const TransactionHistory& history, RecordId id) {
  if (!id.tracked() || static_cast<size_t>(id.transaction) >= history.transactions.size()) return nullptr;
  const Transaction& transaction = history.transactions[static_cast<size_t>(id.transaction)];
  return static_cast<size_t>(id.index) < transaction.records.size() ? &transaction : nullptr;
}

// Returns the ids of the committed records, by transaction. An id is repeated if its record is.
std::map<int, std::multiset<int>> CommittedIndexes(const TransactionHistory& history) {
  std::map<int, std::multiset<int>> committed;
  for (const auto& [name, partition] : history.final_state.partitions) {
    for (const LogEntry& entry : CommittedRecords(partition)) {
      if (WriterOf(history, entry.record)) committed[entry.record.transaction].insert(entry.record.index);
    }
  }
  return committed;
}

// Returns the transactions with a committed record, by number.
std::map<int, const Transaction*> CommittedTransactions(const TransactionHistory& history) {
  std::map<int, const Transaction*> committed;
  for (const auto& [number, indexes] : CommittedIndexes(history))
    committed[number] = &history.transactions[static_cast<size_t>(number)];
  return committed;
}

std::string Label(int number, const Transaction& transaction) {
  return fmt::format("transaction {} ({}, producer {}, epoch {}, begun at {:.3f} s)", number,
                     transaction.transactional_id, transaction.producer_id, transaction.epoch,
                     absl::ToDoubleSeconds(transaction.began_at - env::MonotonicTime()));
}

std::string Label(const CommittedRead& read) {
  return fmt::format("the fetch of {} from offset {} at {:.3f} s", ToString(read.partition), read.from,
                     absl::ToDoubleSeconds(read.received_at - env::MonotonicTime()));
}

// Returns the problem of a transaction whose committed records have `indexes`, or an empty string.
std::string AtomicityProblem(const Transaction& transaction, const std::multiset<int>& indexes) {
  if (indexes.empty())
    return transaction.commit == CommitState::kAcknowledged ? "was acknowledged, but is not committed" : "";
  if (transaction.commit == CommitState::kNotRequested)
    return "is committed, but its producer did not commit it";
  if (transaction.commit == CommitState::kRefused) return "is committed, but its commit was refused";
  for (size_t i = 0; i < transaction.records.size(); ++i) {
    const size_t count = indexes.count(static_cast<int>(i));
    if (count == 1) continue;
    return fmt::format("is torn: its record {} is committed {} times in {}", i, count,
                       ToString(transaction.records[i].partition));
  }
  return "";
}

// Compares a read with `committed`, the committed records of its partition.
std::string ReadProblem(const CommittedRead& read, const std::vector<LogEntry>& committed) {
  auto expected = std::ranges::lower_bound(committed, read.from, {}, &LogEntry::offset);
  const auto end = std::ranges::lower_bound(committed, read.to, {}, &LogEntry::offset);
  for (const LogEntry& record : read.records) {
    if (expected != end && expected->offset < record.offset) break;
    if (expected == end || expected->offset != record.offset || expected->record != record.record)
      return fmt::format("returned record {} at offset {}, which is not committed", ToValue(record.record),
                         record.offset);
    ++expected;
  }
  return expected == end ? "" : fmt::format("skipped the committed record at offset {}", expected->offset);
}

// Returns the first offset of the oldest transaction that is open at `high_watermark`, or `high_watermark`.
int64_t ExpectedLastStableOffset(const std::vector<TransactionSpan>& spans, int64_t high_watermark) {
  for (const TransactionSpan& span : spans) {
    if (span.marker_offset() >= high_watermark) return std::min(span.first_offset(), high_watermark);
  }
  return high_watermark;
}

}  // namespace

Violations CheckAtomicity(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [name, partition] : history.final_state.partitions) {
    if (name.topic == kOffsetsTopic) continue;
    for (const LogEntry& entry : partition.entries) {
      if (entry.kind != LogEntry::Kind::kRecord) continue;
      const Transaction* writer = WriterOf(history, entry.record);
      if (writer && writer->records[static_cast<size_t>(entry.record.index)].partition == name) continue;
      violations.push_back(
          fmt::format("no producer sent the record at offset {} to {}", entry.offset, ToString(name)));
    }
  }
  std::map<int, std::multiset<int>> committed = CommittedIndexes(history);
  int number = 0;
  for (const Transaction& transaction : history.transactions) {
    const std::string problem = AtomicityProblem(transaction, committed[number]);
    if (!problem.empty()) violations.push_back(Label(number, transaction) + " " + problem);
    ++number;
  }
  return violations;
}

Violations CheckFencing(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [number, transaction] : CommittedTransactions(history)) {
    for (const EpochGrant& grant : history.grants) {
      if (grant.producer_id != transaction->producer_id || grant.epoch <= transaction->epoch) continue;
      if (transaction->commit_requested_at <= grant.received_at) continue;
      violations.push_back(fmt::format("{} was committed by a zombie, after epoch {} had been granted",
                                       Label(number, *transaction), grant.epoch));
      break;
    }
  }
  return violations;
}

Violations CheckCommittedReads(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [name, partition] : history.final_state.partitions) {
    const std::vector<LogEntry> committed = CommittedRecords(partition);
    for (const CommittedRead& read : history.reads) {
      if (read.partition != name) continue;
      const std::string problem = ReadProblem(read, committed);
      if (!problem.empty()) violations.push_back(Label(read) + " " + problem);
    }
  }
  return violations;
}

Violations CheckNoEarlyReads(const TransactionHistory& history) {
  Violations violations;
  for (const CommittedRead& read : history.reads) {
    for (const LogEntry& entry : read.records) {
      const Transaction* writer = WriterOf(history, entry.record);
      if (writer == nullptr) continue;
      if (writer->commit != CommitState::kNotRequested && writer->commit_requested_at <= read.received_at)
        continue;
      violations.push_back(fmt::format("{} returned a record of {} before a commit was requested",
                                       Label(read), Label(entry.record.transaction, *writer)));
      break;
    }
  }
  return violations;
}

Violations CheckNoCircularReads(const TransactionHistory& history) {
  const std::map<int, const Transaction*> committed = CommittedTransactions(history);
  std::map<int, std::set<int>> readers;
  std::map<int, int> unordered_sources;
  for (const CommittedRead& read : history.reads) {
    if (!committed.contains(read.transaction)) continue;
    for (const LogEntry& entry : read.records) {
      const int source = entry.record.transaction;
      if (committed.contains(source) && readers[source].insert(read.transaction).second)
        ++unordered_sources[read.transaction];
    }
  }
  // A topological sort leaves exactly the transactions that are in a cycle or have read from one.
  std::vector<int> ready;
  for (const auto& [number, transaction] : committed) {
    if (!unordered_sources.contains(number)) ready.push_back(number);
  }
  for (size_t i = 0; i < ready.size(); ++i) {
    for (const int reader : readers[ready[i]]) {
      if (--unordered_sources[reader] == 0) ready.push_back(reader);
    }
  }
  Violations violations;
  for (const auto& [number, sources] : unordered_sources) {
    if (sources == 0) continue;
    violations.push_back(Label(number, *committed.at(number)) +
                         " depends on transactions that read each other in a cycle");
  }
  return violations;
}

Violations CheckLastStableOffsets(const TransactionHistory& history) {
  Violations violations;
  for (const auto& [name, partition] : history.final_state.partitions) {
    const std::vector<TransactionSpan> spans = SpansOf(partition);
    for (const CommittedRead& read : history.reads) {
      if (read.partition != name) continue;
      const int64_t stable = read.last_stable_offset;
      // Compaction may have removed the aborted transaction that held the offset back.
      const int64_t lowest = partition.compacted ? 0 : ExpectedLastStableOffset(spans, read.high_watermark);
      if (stable < lowest || stable > read.high_watermark) {
        violations.push_back(
            fmt::format("{} reported the last stable offset {}, which is not between {} and {}", Label(read),
                        stable, lowest, read.high_watermark));
      } else if (read.to > std::max(read.from, stable)) {
        violations.push_back(fmt::format("{} read up to offset {}, beyond the last stable offset {}",
                                         Label(read), read.to, stable));
      }
    }
  }
  return violations;
}

Violations CheckStableOffsets(const TransactionHistory& history) {
  Violations violations;
  const std::map<int, const Transaction*> committed = CommittedTransactions(history);
  for (const auto& [position, received_at] : history.stable_offsets) {
    bool was_committed = position.offset == -1;
    int64_t lowest = -1;
    for (const auto& [number, transaction] : committed) {
      const std::optional<GroupPosition>& consumed = transaction->consumed;
      // The time matters too, because the generations start again if an empty group expires.
      if (!consumed || consumed->partition != position.partition || transaction->began_at > received_at)
        continue;
      was_committed = was_committed || consumed->offset == position.offset;
      if (consumed->generation < position.generation) lowest = std::max(lowest, consumed->offset);
    }
    if (was_committed && position.offset >= lowest) continue;
    violations.push_back(fmt::format("generation {} got the stable offset {} for {}, but {}",
                                     position.generation, position.offset, ToString(position.partition),
                                     was_committed ? fmt::format("an earlier generation committed {}", lowest)
                                                   : "no transaction committed it"));
  }
  return violations;
}

Violations CheckExactlyOnce(const TransactionHistory& history) {
  std::map<TopicPartition, std::map<int64_t, int>> copies;
  for (const auto& [number, indexes] : CommittedIndexes(history)) {
    const Transaction& transaction = history.transactions[static_cast<size_t>(number)];
    if (!transaction.consumed) continue;
    for (const int index : indexes)
      ++copies[transaction.consumed->partition]
              [transaction.records[static_cast<size_t>(index)].source_offset];
  }
  Violations violations;
  for (const auto& [input, group_offset] : history.final_state.group_offsets) {
    std::map<int64_t, int>& counts = copies[input];
    std::set<int64_t> expected;
    for (const LogEntry& entry : CommittedRecords(history.final_state.partitions.at(input))) {
      if (entry.offset >= group_offset) break;
      expected.insert(entry.offset);
      counts.try_emplace(entry.offset, 0);
    }
    for (const auto& [offset, count] : counts) {
      if (count == 1 && expected.contains(offset)) continue;
      violations.push_back(fmt::format("offset {} of {} was copied {} times, and the group's offset is {}",
                                       offset, ToString(input), count, group_offset));
    }
  }
  return violations;
}

Violations CheckTransactions(const TransactionHistory& history) {
  Violations violations;
  const auto add = [&violations](Violations found) {
    found.resize(std::min(found.size(), kMaxViolationsOfCheck));
    violations.insert(violations.end(), found.begin(), found.end());
  };
  add(history.violations);
  // Without the final logs, every acknowledged transaction would appear to be lost.
  if (history.final_state.partitions.empty()) return violations;
  for (const auto check :
       {&CheckAtomicity, &CheckFencing, &CheckCommittedReads, &CheckNoEarlyReads, &CheckNoCircularReads,
        &CheckLastStableOffsets, &CheckStableOffsets, &CheckExactlyOnce, &CheckMarkersMatchDecisions,
        &CheckPartitionsAreRegistered, &CheckNoLateRecords, &CheckNothingHangs, &CheckReplicaStates}) {
    add(check(history));
  }
  return violations;
}

}  // namespace dohle::sim
