#include "broker/archive/tiering/tiering_metrics.h"

#include <algorithm>
#include <span>

#include "broker/server/metrics/catalogue.h"
#include "lib/base/check.h"

namespace dohle::archive {
namespace {

using metrics::Exposition;
using server::BeginFamily;
using Reports = std::vector<std::shared_ptr<const PartitionReport>>;

// The archive's health is unknown during every start of the broker and every election of a controller. That
// is reported as a problem only after this time.
constexpr absl::Duration kUnknownHealthGrace = absl::Seconds(30);

// The values of one topic, or the totals of the broker if the name is empty.
struct TopicRow {
  std::string topic;
  TieringCounts counts;
  ReadCounts reads;
  Reports reports;
};

void WriteTopicFamily(std::span<const TopicRow> rows, std::string_view suffix,
                      absl::FunctionRef<int64_t(const TopicRow&)> value, Exposition& out) {
  BeginFamily(out, fmt::format("kafka_server_brokertopicmetrics_{}", suffix));
  for (const TopicRow& row : rows) {
    if (row.topic.empty()) {
      out.Sample(Exposition::LabelViews(), value(row));
    } else {
      out.Sample({{"topic", row.topic}}, value(row));
    }
  }
}

void WriteTopicCounters(std::span<const TopicRow> rows, Exposition& out) {
  using Row = const TopicRow&;
  WriteTopicFamily(rows, "remotecopyrequests_total", [](Row r) { return r.counts.copy_requests; }, out);
  WriteTopicFamily(rows, "remotecopybytes_total", [](Row r) { return r.counts.copy_bytes; }, out);
  WriteTopicFamily(rows, "remotecopyerrors_total", [](Row r) { return r.counts.copy_errors; }, out);
  WriteTopicFamily(rows, "remotedeleterequests_total", [](Row r) { return r.counts.delete_requests; }, out);
  WriteTopicFamily(rows, "remotedeleteerrors_total", [](Row r) { return r.counts.delete_errors; }, out);
  WriteTopicFamily(
      rows, "remotefetchrequests_total", [](Row r) { return r.reads.fetches + r.reads.errors; }, out);
  WriteTopicFamily(rows, "remotefetchbytes_total", [](Row r) { return r.reads.fetched_bytes; }, out);
  WriteTopicFamily(rows, "remotefetcherrors_total", [](Row r) { return r.reads.errors; }, out);
}

// All reports must have sizes.
void WriteTopicSizes(std::span<const TopicRow> rows, Exposition& out) {
  const auto write = [&](std::string_view suffix, int64_t TieredSizes::* size) {
    const auto sum_of_leaders = [size](const TopicRow& row) {
      int64_t sum = 0;
      for (const auto& report : row.reports) sum += report->leader ? (*report->sizes).*size : 0;
      return sum;
    };
    WriteTopicFamily(rows, suffix, sum_of_leaders, out);
  };
  write("remotelogsizebytes", &TieredSizes::remote_bytes);
  write("remotelogmetadatacount", &TieredSizes::remote_chunks);
  write("remotecopylagbytes", &TieredSizes::backlog_bytes);
  write("remotecopylagsegments", &TieredSizes::backlog_segments);
  write("remotedeletelagbytes", &TieredSizes::expired_bytes);
  write("remotedeletelagsegments", &TieredSizes::expired_chunks);
}

void WriteReplicas(const Reports& reports, Exposition& out) {
  const auto sample = [&](const TopicPartition& name, int64_t value) {
    out.Sample({{"topic", name.topic}, {"partition", ToString(name.partition)}}, value);
  };
  BeginFamily(out, "dohle_partition_remote_missing_records");
  for (const auto& report : reports) {
    if (report->missing_records > 0) sample(report->name, report->missing_records);
  }
  BeginFamily(out, "dohle_partition_remote_set_aside_bytes");
  for (const auto& report : reports) {
    if (report->leader && report->sizes && report->sizes->set_aside_bytes > 0)
      sample(report->name, report->sizes->set_aside_bytes);
  }
  BeginFamily(out, "dohle_partition_uploaded_local_bytes");
  std::map<std::string_view, int64_t> directories;
  for (const auto& report : reports) {
    if (!report->sizes) continue;
    sample(report->name, report->sizes->uploaded_local_bytes);
    directories[report->log_directory] += report->sizes->uploaded_local_bytes;
  }
  BeginFamily(out, "dohle_log_dir_uploaded_bytes");
  for (const auto& [path, bytes] : directories) out.Sample({{"logDirectory", path}}, bytes);
}

// Writes the first problem of each kind.
void WriteProblems(const std::vector<TieringProblem>& problems, bool health_known, Exposition& out) {
  if (health_known || !problems.empty())
    server::WriteMetric(out, "dohle_object_storage_healthy", problems.empty());
  std::map<ProblemKind, std::string> messages;
  for (const TieringProblem& problem : problems) messages.try_emplace(problem.kind, problem.message);
  BeginFamily(out, "dohle_object_storage_problem");
  for (const auto& [kind, message] : messages)
    out.Sample({{"kind", Name(kind)}, {"message", message}}, int64_t{1});
}

}  // namespace

void TieringMetrics::Set(const PartitionId& id, PartitionReport report) {
  const MutexLock lock(mutex_);
  auto& stored = topics_[id.topic_id].reports[id.index];
  partitions_missing_records_ +=
      (report.missing_records > 0) - (stored != nullptr && stored->missing_records > 0);
  stored = std::make_shared<const PartitionReport>(std::move(report));
}

void TieringMetrics::Remove(const PartitionId& id) {
  const MutexLock lock(mutex_);
  auto& reports = topics_[id.topic_id].reports;
  if (const auto removed = reports.extract(id.index))
    partitions_missing_records_ -= removed.mapped()->missing_records > 0;
  if (reports.empty()) topics_.erase(id.topic_id);
}

void TieringMetrics::SetRefillProblem(std::optional<TieringProblem> problem) {
  const MutexLock lock(mutex_);
  refill_problem_ = std::move(problem);
}

void TieringMetrics::Count(const TopicId& topic, int64_t TieringCounts::* counter, int64_t amount) {
  const MutexLock lock(mutex_);
  total_.*counter += amount;
  if (const auto found = topics_.find(topic); found != topics_.end()) found->second.counts.*counter += amount;
}

bool TieringMetrics::records_missing() const {
  const MutexLock lock(mutex_);
  DOHLE_CHECK(partitions_missing_records_ >= 0);
  return partitions_missing_records_ > 0;
}

void TieringMetrics::IncludeArchive(replica::PartitionSummary& summary) const {
  if (!summary.leader || summary.log_start_offset == summary.local_start_offset) return;
  const MutexLock lock(mutex_);
  const auto topic = topics_.find(summary.topic_id);
  if (topic == topics_.end()) return;
  const auto report = topic->second.reports.find(summary.partition.partition);
  if (report != topic->second.reports.end()) summary.retention = report->second->headroom;
}

void TieringMetrics::Write(const CatalogClient& catalog, const ReaderStats& reads, env::MonotonicTime now,
                           Exposition& out) {
  const ArchiveHealth health = catalog.Health();
  MutexLock lock(mutex_);
  health_unknown_since_ = health.problem == ArchiveProblem::kUnknown
                              ? std::optional(health_unknown_since_.value_or(now))
                              : std::nullopt;
  const bool health_known = !health_unknown_since_ || now - *health_unknown_since_ >= kUnknownHealthGrace;
  std::vector<TopicRow> rows = {TopicRow{"", total_, reads}};
  for (const auto& [id, topic] : topics_) {
    DOHLE_CHECK(!topic.reports.empty());
    rows.push_back({topic.reports.begin()->second->name.topic, topic.counts,
                    reads.topics.contains(id) ? reads.topics.at(id) : ReadCounts()});
    for (const auto& [index, report] : topic.reports) {
      rows.front().reports.push_back(report);
      rows.back().reports.push_back(report);
    }
  }
  // Only the first problem of each kind is exported. The problem of a leader that waits for the bucket comes
  // first, because its message names the unavailable partition in addition to the cause.
  std::vector<TieringProblem> problems;
  if (refill_problem_) problems.push_back(*refill_problem_);
  lock.Unlock();

  const Reports& reports = rows.front().reports;
  WriteTopicCounters(rows, out);
  const auto has_sizes = [](const auto& report) { return report->sizes.has_value(); };
  if (catalog.Current() != nullptr && std::ranges::all_of(reports, has_sizes)) WriteTopicSizes(rows, out);
  WriteReplicas(reports, out);
  server::WriteMetric(out, "dohle_object_storage_cache_bytes", reads.cache_bytes);

  if (health_known && !health.ok()) problems.push_back(JournalProblem(health, options_));
  for (const auto& report : reports) {
    if (report->problem) problems.push_back(*report->problem);
  }
  if (!reads.last_error.ok())
    problems.push_back(StoreProblem(reads.last_error.code(), "read from", options_));
  WriteProblems(problems, health_known, out);
}

void WriteThrottleTimes(std::string_view direction, metadata::RecentLatency waits, int64_t wall_time_ms,
                        Exposition& out) {
  const std::string name = fmt::format("kafka_server_remotelogmanager_remote_{}_throttle_time", direction);
  server::WriteMetric(out, name + "_avg", waits.average_ms(wall_time_ms));
  server::WriteMetric(out, name + "_max", waits.max_ms(wall_time_ms));
}

}  // namespace dohle::archive
