#include "tests/sim/replicas.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/parse_number.h"
#include "lib/kafka/record_batch.h"

namespace dohle::sim {
namespace {

std::optional<int64_t> FirstSegment(const std::vector<env::DirectoryEntry>& entries) {
  for (const env::DirectoryEntry& entry : entries) {
    if (entry.name.ends_with(".log")) return ParseNumber<int64_t>(entry.name.substr(0, entry.name.find('.')));
  }
  return std::nullopt;
}

}  // namespace

std::map<size_t, int64_t> LocalStarts(Cluster& cluster, const TopicPartition& partition) {
  std::map<size_t, int64_t> starts;
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.running(i)) continue;
    const auto entries = cluster.node(i).env().file_system.List("/data/" + ToString(partition));
    if (const auto start = entries.ok() ? FirstSegment(*entries) : std::nullopt) starts[i] = *start;
  }
  return starts;
}

int64_t ReplicaLog::end_offset() const {
  if (batches.empty()) return start_offset;
  return kafka::RecordBatchView(batches.rbegin()->second).next_offset().value();
}

std::vector<ReplicaLog> ReadReplicas(Cluster& cluster, const TopicPartition& partition) {
  std::vector<ReplicaLog> replicas;
  const std::string directory = "/data/" + ToString(partition);
  for (size_t i = 0; i < cluster.size(); ++i) {
    if (!cluster.running(i)) continue;
    env::FileSystem& file_system = cluster.node(i).env().file_system;
    const auto entries = file_system.List(directory);
    if (!entries.ok()) continue;
    ReplicaLog replica;
    replica.host = cluster.host(i);
    replica.start_offset = FirstSegment(*entries).value_or(0);
    for (const env::DirectoryEntry& entry : *entries) {
      if (!entry.name.ends_with(".log")) continue;
      const auto bytes = file_system.ReadFileToString(env::JoinPath(directory, entry.name));
      if (!bytes.ok()) continue;
      replica.segments[FirstSegment({entry}).value_or(0)] = bytes->size();
      kafka::BatchCursor cursor(*bytes);
      while (const auto batch = cursor.Next())
        replica.batches[batch->base_offset().value()] = std::string(batch->bytes());
    }
    replicas.push_back(std::move(replica));
  }
  return replicas;
}

bool AllReach(const std::vector<ReplicaLog>& replicas, int64_t offset) {
  return std::all_of(replicas.begin(), replicas.end(),
                     [offset](const ReplicaLog& replica) { return replica.end_offset() >= offset; });
}

namespace {

using Batch = std::pair<const int64_t, std::string>;

std::string HowDifferent(const Batch& one, const Batch& other) {
  if (one.first != other.first) return fmt::format(" (its next batch is at offset {})", other.first);
  const auto [a, b] =
      std::mismatch(one.second.begin(), one.second.end(), other.second.begin(), other.second.end());
  return fmt::format(" (its batch has {} bytes instead of {}, and byte {} differs)", other.second.size(),
                     one.second.size(), a - one.second.begin());
}

}  // namespace

std::string Difference(const std::vector<ReplicaLog>& replicas, int64_t high_watermark) {
  if (replicas.empty()) return "";
  const ReplicaLog& one = replicas.front();
  for (const ReplicaLog& other : replicas) {
    // Retention may have given the replicas different log start offsets.
    const int64_t from = std::max(one.batches.empty() ? one.start_offset : one.batches.begin()->first,
                                  other.batches.empty() ? other.start_offset : other.batches.begin()->first);
    auto a = one.batches.lower_bound(from);
    auto b = other.batches.lower_bound(from);
    for (;; ++a, ++b) {
      const bool a_ends = a == one.batches.end() || a->first >= high_watermark;
      const bool b_ends = b == other.batches.end() || b->first >= high_watermark;
      if (a_ends && b_ends) break;
      if (!a_ends && !b_ends && a->first == b->first && a->second == b->second) continue;
      return fmt::format("below the high watermark {}, {} has a batch at offset {} that {} does not have{}",
                         high_watermark, a_ends ? other.host : one.host, a_ends ? b->first : a->first,
                         a_ends ? one.host : other.host, !a_ends && !b_ends ? HowDifferent(*a, *b) : "");
    }
  }
  return "";
}

}  // namespace dohle::sim
