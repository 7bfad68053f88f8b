#include "tests/sim/tiering/reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/archive.h"
#include "tests/sim/replicas.h"

namespace dohle::sim::tiering {
namespace {

// Workload::latest_clock_ms is only sampled, so a broker's clock can be this far ahead of it.
constexpr int64_t kClockSlackMs = 1000;

int64_t StoredBytes(const SentBatch& batch) {
  kafka::RecordBatchBuilder builder{kafka::BatchOptions()};
  for (int32_t i = 0; i < batch.count; ++i) builder.Append(0, std::nullopt, RecordValue(batch, i));
  return static_cast<int64_t>(builder.Build()->size());
}

// Returns whether retention may have deleted the records below `start`. A batch whose offset is unknown counts as kept.
bool RetentionAllows(const Workload& workload, const std::string& topic, int64_t start) {
  int64_t kept_bytes = 0;
  int64_t newest_deleted_ms = 0;
  for (const SentBatch& batch : workload.history.batches()) {
    if (batch.partition.topic != topic) continue;
    if (batch.base_offset >= 0 && batch.base_offset < start) {
      newest_deleted_ms = batch.created_ms;
    } else if (topic == kSized) {
      kept_bytes += StoredBytes(batch);
    }
  }
  if (topic == kSized) return kept_bytes >= kRetentionBytes;
  return topic == kTimed && newest_deleted_ms + kRetentionMs <= workload.latest_clock_ms + kClockSlackMs;
}

std::vector<ReadRecord> SentBelow(const History& history, const TopicPartition& partition, int64_t end) {
  std::vector<ReadRecord> records;
  // The topic has a single idempotent producer, whose numbers are therefore the offsets.
  for (const SentBatch& batch : history.batches()) {
    for (int32_t i = 0; batch.partition == partition && i < batch.count && batch.first + i < end; ++i)
      records.push_back({batch.first + i, RecordValue(batch, i)});
  }
  return records;
}

// The previous leader's truncation of the archive can take effect after the last unclean election, so a record can be
// read and then disappear. This excuses such a read unless the record is guaranteed or another one has its offset.
void AddLostReads(const History& history, const TopicPartition& partition, FinalLog* log) {
  if (!history.reads().contains(partition)) return;
  int64_t guaranteed_from = INT64_MAX;
  for (const SentBatch& batch : history.batches()) {
    if (batch.partition == partition && batch.base_offset &&
        history.IsGuaranteed(partition.topic, batch.acknowledged_at))
      guaranteed_from = std::min(guaranteed_from, *batch.base_offset);
  }
  for (const ReadRecord& read : history.reads().at(partition)) {
    if (read.offset >= guaranteed_from || !history.IsGuaranteed(partition.topic, read.at)) continue;
    const auto next = std::ranges::lower_bound(log->records, read.offset, {}, &ReadRecord::offset);
    if (next == log->records.end() || next->offset != read.offset) log->records.insert(next, read);
  }
}

}  // namespace

Reader::Reader(Workload& workload)
    : workload_(workload), client_(workload.env, workload.cluster.endpoints(), "reader") {}

void Reader::Report(const std::string& topic, std::string_view what) {
  workload_.history.Violation(
      fmt::format("{} at {:.3f} s: {}", topic, absl::ToDoubleSeconds(client_.now().since_origin()), what));
}

void Reader::CheckStart(const std::string& topic, int64_t start, std::string_view evidence) {
  if (topic == kUnclean || start <= starts_[topic]) return;
  starts_[topic] = start;
  if (start > workload_.deletable[topic] && !RetentionAllows(workload_, topic, start))
    Report(topic,
           fmt::format("{} shows that offset {} is gone, which nothing justifies", evidence, start - 1));
}

env::Task<StatusOr<Fetched>> Reader::Read(TopicPartition partition, int64_t offset) {
  const StatusOr<Fetched> fetched = co_await FetchFrom(&client_, partition, offset, 500);
  if (absl::IsDataLoss(fetched.status())) Report(partition.topic, Message(fetched.status()));
  if (!fetched.ok()) co_return fetched;
  if (const kafka::ErrorCode error = kafka::ErrorFromCode(fetched->error); fetched->error != 0) {
    const Status failed =
        UnavailableError("reading {} at {} failed with {}", partition.topic, offset, kafka::Name(error));
    if (error == kafka::ErrorCode::kOffsetOutOfRange) {
      CheckStart(partition.topic, offset + 1, kafka::Name(error));
    } else if (!kafka::IsRetriable(error) || error == kafka::ErrorCode::kCorruptMessage) {
      Report(partition.topic, Message(failed));
    }
    co_return failed;
  }
  CheckStart(partition.topic, fetched->log_start_offset, "the log start offset");
  // Empty batches may only replace records that an unclean election has lost.
  if (fetched->gap ||
      (partition.topic != kUnclean && fetched->next_offset != offset + std::ssize(fetched->records)))
    Report(partition.topic, fmt::format("the records from offset {} on have a gap", offset));
  const std::map<size_t, int64_t> local = LocalStarts(workload_.cluster, partition);
  for (const ReadRecord& record : fetched->records) {
    workload_.history.Read(partition, record.offset, record.value, record.at);
    if (!local.empty() &&
        std::ranges::all_of(local, [&](const auto& node) { return node.second > record.offset; }))
      ++workload_.counts.remote_records;
  }
  co_return fetched;
}

env::Task<void> Reader::SearchByTime(SentBatch batch) {
  const StatusOr<int64_t> found = co_await ListOffset(&client_, batch.partition, batch.created_ms);
  // A former leader may not know the batch yet, and then finds nothing.
  if (found.ok() && *found > batch.base_offset) CheckStart(batch.partition.topic, *found, "a search by time");
}

env::Task<void> Reader::Run() {
  ++workload_.control.running;
  while (!workload_.control.stopping) {
    co_await Pause(workload_.control, absl::Milliseconds(workload_.UpTo(1000)));
    const int64_t last = std::ssize(workload_.history.batches()) - 1;
    if (last < 0) continue;
    const int64_t age = workload_.UpTo(std::min(last, int64_t{64} << workload_.UpTo(8)));
    const SentBatch batch = workload_.history.batches()[static_cast<size_t>(last - age)];
    if (batch.base_offset.value_or(-1) < 0) continue;
    if (workload_.UpTo(4) == 0) {
      co_await SearchByTime(batch);
    } else {
      (void)co_await Read(batch.partition, *batch.base_offset + workload_.UpTo(batch.count - 1));
    }
  }
  --workload_.control.running;
}

env::Task<Status> Reader::RecordFinalLog(std::string topic) {
  const TopicPartition partition = PartitionOf(topic);
  const StatusOr<int64_t> start = co_await ListOffset(&client_, partition, kLogStart);
  if (!start.ok()) co_return start.status();
  CheckStart(topic, *start, "ListOffsets");
  FinalLog log;
  if (topic != kUnclean) log.records = SentBelow(workload_.history, partition, *start);
  int64_t next = *start;
  do {
    const StatusOr<Fetched> fetched = co_await Read(partition, next);
    if (!fetched.ok()) co_return fetched.status();
    log.high_watermark = fetched->high_watermark;
    if (fetched->next_offset == next && next < log.high_watermark)
      co_return UnavailableError("{} returns nothing at offset {}", topic, next);
    log.records.insert(log.records.end(), fetched->records.begin(), fetched->records.end());
    next = fetched->next_offset;
  } while (next < log.high_watermark);
  const std::string difference = Difference(ReadReplicas(workload_.cluster, partition), next);
  if (!difference.empty()) co_return DataLossError("the replicas of {} differ: {}", topic, difference);
  if (topic == kUnclean) AddLostReads(workload_.history, partition, &log);
  workload_.history.Final(partition, std::move(log));
  co_return OkStatus();
}

}  // namespace dohle::sim::tiering
