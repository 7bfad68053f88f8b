#include "tests/sim/transactions/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace dohle::sim {

std::string ToValue(RecordId id) { return fmt::format("{}/{}", id.transaction, id.index); }

RecordId ParseValue(std::string_view value) {
  const size_t slash = value.find('/');
  if (slash == std::string_view::npos) return {};
  RecordId id;
  std::from_chars(value.data(), value.data() + slash, id.transaction);
  std::from_chars(value.data() + slash + 1, value.data() + value.size(), id.index);
  return ToValue(id) == value ? id : RecordId();
}

std::vector<TransactionSpan> SpansOf(const FinalPartition& partition) {
  std::vector<TransactionSpan> spans;
  std::map<int64_t, size_t> open;
  for (const LogEntry& entry : partition.entries) {
    if (entry.kind == LogEntry::Kind::kRecord) {
      const auto [span, added] = open.try_emplace(entry.producer_id, spans.size());
      if (added) spans.emplace_back();
      spans[span->second].records.push_back(entry);
    } else if (const auto span = open.extract(entry.producer_id)) {
      spans[span.mapped()].marker = entry;
    }
  }
  return spans;
}

std::vector<LogEntry> CommittedRecords(const FinalPartition& partition) {
  std::vector<LogEntry> records;
  for (const TransactionSpan& span : SpansOf(partition)) {
    if (span.committed()) records.insert(records.end(), span.records.begin(), span.records.end());
  }
  std::ranges::sort(records, {}, &LogEntry::offset);
  return records;
}

}  // namespace dohle::sim
