#include "tests/sim/damage/auditor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "tests/sim/consumer.h"
#include "tests/sim/damage/requests.h"

namespace dohle::sim {

Auditor::Auditor(const ClientContext& context, Ledger ledger, int64_t group_offset)
    : context_(context),
      ledger_(std::move(ledger)),
      group_offset_(group_offset),
      client_(context.env, context.brokers, "auditor"),
      producer_(context, {.transactional_id = "auditor", .duplicates = false}) {
  for (auto& [partition, records] : ledger_) {
    for (const auto& [record, copy] : records) complete_ = complete_ && copy > Copy::kBehindGap;
    // If a marker is lost, its transaction may be aborted, and compaction then removes the records.
    bool marker_lost = true;
    for (auto entry = records.rbegin(); partition.topic == kCompactedTopic && entry != records.rend();
         ++entry) {
      if (entry->first.marker) marker_lost = entry->second <= Copy::kBehindGap;
      if (marker_lost && !complete_ && ParseValue(entry->first.value).tracked()) entry->second = Copy::kNone;
    }
    std::erase_if(records, [](const auto& entry) { return entry.second == Copy::kNone; });
  }
}

void Auditor::CheckRange(const TopicPartition& partition, int64_t from, int64_t to, const RecordSet& served,
                         std::string_view request) {
  for (const auto& [record, copy] : ledger_[partition]) {
    if (record.offset < from || record.offset >= to || served.contains(record)) continue;
    std::string& details = omissions_[{copy, partition}];
    if (!details.empty()) continue;
    details = fmt::format("{} of {} covers the offsets [{}, {}) without the record at {}", request,
                          ToString(partition), from, to, record.offset);
    log::Info("sim", "{}", details);
  }
}

void Auditor::CheckIsolation(const TopicPartition& partition, const FetchedEntries& fetched) {
  const std::vector<LogEntry> delivered = WithoutAborted(fetched);
  for (const LogEntry& entry : fetched.entries) {
    if (!entry.record.tracked()) continue;
    const Transaction& transaction =
        context_.history.transactions.at(static_cast<size_t>(entry.record.transaction));
    const CommitState commit = transaction.commit;
    const bool visible = std::ranges::count(delivered, entry.record, &LogEntry::record) > 0;
    const auto report = [&](const char* kind) {
      if (isolation_.emplace(kind, fmt::format("offset {} of {}", entry.offset, ToString(partition))).second)
        log::Info("sim", "{}", kind);
    };
    if (visible && commit == CommitState::kNotRequested) report("read_committed returns an aborted record");
    // A transaction is rightly aborted if every copy of its commit was destroyed.
    if (!visible && commit == CommitState::kAcknowledged && complete_)
      report("read_committed hides a committed record");
  }
}

env::Task<Status> Auditor::ReadToEnd(FetchOptions options) {
  for (;;) {
    const StatusOr<FetchedEntries> fetched = co_await FetchEntries(&client_, options);
    if (!fetched.ok()) co_return fetched.status();
    CheckRange(options.partition, options.offset, fetched->next_offset, DecodeRecords(fetched->batches),
               "Fetch");
    if (options.read_committed) CheckIsolation(options.partition, *fetched);
    const bool advanced = std::exchange(options.offset, fetched->next_offset) < fetched->next_offset;
    if (options.offset >= fetched->high_watermark) break;
    if (advanced) continue;
    // A transaction stays open if every copy of its marker or of its state was destroyed.
    if (complete_ || !options.read_committed) break;
    options.read_committed = false;
  }
  for (const auto& [record, copy] : ledger_[options.partition]) {
    if (record.offset < options.offset || copy <= Copy::kBehindGap) continue;
    co_return MakeStatus(StatusCode::kUnavailable, "{} is readable only below offset {}",
                         ToString(options.partition), options.offset);
  }
  co_return OkStatus();
}

// Looks for a random record by its timestamp and by its offset, which uses the indexes.
env::Task<Status> Auditor::Seek(TopicPartition partition) {
  const auto& records = ledger_[partition];
  if (records.empty()) co_return OkStatus();
  const auto chosen =
      std::next(records.begin(), static_cast<int64_t>(context_.env.random.Below(records.size())));
  const StoredRecord& record = chosen->first;
  if (record.marker || chosen->second <= Copy::kBehindGap) co_return OkStatus();
  const StatusOr<int64_t> found = co_await LookUpOffset(&client_, partition, record.timestamp_ms);
  if (!found.ok()) co_return found.status();
  if (*found < 0)
    co_return MakeStatus(StatusCode::kUnavailable, "a timestamp is not found in {}", ToString(partition));
  CheckRange(partition, record.offset, *found, {}, "The search for a timestamp");
  const FetchOptions options{.partition = partition, .offset = record.offset};
  co_return co_await ReadToEnd(options);
}

env::Task<Status> Auditor::AuditPartition(TopicPartition partition, bool write) {
  const StatusOr<int64_t> start = co_await LookUpOffset(&client_, partition, kEarliestTimestamp);
  if (!start.ok()) co_return start.status();
  CheckRange(partition, 0, *start, {}, "The deleted prefix");
  const bool internal = partition.topic.starts_with("__");
  Status status;
  if (write && !internal) {
    const std::string key = fmt::format("audit {}", ++writes_);
    const StatusOr<StoredRecord> written = co_await WriteRecord(&client_, partition, key);
    status = written.status();
    if (written.ok()) {
      CheckRange(partition, written->offset, INT64_MAX, {}, "Produce");
      ledger_[partition][*written] = Copy::kWrittenLater;
    }
  }
  const FetchOptions options{.partition = partition, .offset = *start};
  const Status read = co_await ReadToEnd(options);
  status.Update(read);
  if (status.ok() && !internal) status = co_await Seek(partition);
  co_return status;
}

env::Task<Status> Auditor::AuditGroupOffset() {
  const std::string group = kCopierGroup;
  const TopicPartition partition = DataPartitions().front();
  const StatusOr<int64_t> offset = co_await FetchCommitted(&client_, group, partition, complete_);
  if (offset.ok() && complete_ && *offset != group_offset_)
    isolation_.emplace("the group has a wrong offset",
                       fmt::format("{} instead of {}", *offset, group_offset_));
  co_return offset.status();
}

env::Task<Status> Auditor::Audit(bool write) {
  const std::vector<TopicPartition> partitions = AuditedPartitions();
  Status status;
  for (const TopicPartition& partition : partitions) {
    const Status audited = co_await AuditPartition(partition, write);
    status.Update(audited);
  }
  const Status audited = co_await AuditGroupOffset();
  status.Update(audited);
  co_return status;
}

env::Task<Status> Auditor::CommitTransaction() {
  const TopicPartition partition = context_.Pick(DataPartitions());
  const std::vector<int64_t> no_source(1, -1);
  bool succeeded = co_await producer_.Begin();
  if (succeeded) succeeded = co_await producer_.Send(partition, no_source);
  if (succeeded) succeeded = co_await producer_.Commit();
  if (succeeded) co_return OkStatus();
  producer_.Abandon();
  co_return MakeStatus(StatusCode::kUnavailable, "a transaction failed with {}",
                       kafka::Name(producer_.last_error()));
}

}  // namespace dohle::sim
