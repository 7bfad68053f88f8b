// Records what the simulated clients sent and observed, and which faults affected durability. The workload
// writes the history and the checkers read it, so neither depends on the other.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/clock.h"

namespace dohle::sim {

using env::MonotonicTime;

// One record batch. An idempotent producer resends it until it is acknowledged, and others send it only once.
struct SentBatch {
  int producer = 0;
  // Incremented when the producer requests a new producer id. Ordering is only guaranteed within one
  // incarnation.
  int incarnation = 0;
  bool idempotent = false;
  TopicPartition partition;
  int64_t first = 0;  // The producer's running number of the batch's first record.
  int32_t count = 0;
  // Set when the batch is acknowledged. It is -1 if the broker did not report the offset.
  std::optional<int64_t> base_offset;
  // The time at which the acknowledged request was sent. The time of the response would be misleading,
  // because a response that is in flight can arrive after a power cut.
  MonotonicTime acknowledged_at;
  int64_t created_ms = 0;  // The timestamps of the records are at least this.
  MonotonicTime created_at;
};

// Returns the value of record `index` of `batch`. The value is unique and identifies the producer.
std::string RecordValue(const SentBatch& batch, int32_t index);

struct ReadRecord {
  int64_t offset = 0;
  std::string value;
  MonotonicTime at;
};

struct Commit {
  int64_t offset = 0;
  MonotonicTime sent_at;
  MonotonicTime acknowledged_at;
};
// The result of an OffsetFetch request.
struct CommittedSeen {
  int64_t offset = -1;  // -1 means that no offset was committed.
  MonotonicTime asked_at;
  MonotonicTime seen_at;
};

// The content of a partition at the end of a run, from the log start offset to the high watermark.
struct FinalLog {
  int64_t log_start_offset = 0;
  int64_t high_watermark = 0;
  std::vector<ReadRecord> records;
};

using GroupPartition = std::pair<std::string, TopicPartition>;

class History {
 public:
  // Records a batch before it is sent, and returns the index that Acknowledged() takes.
  size_t Sent(SentBatch batch) {
    batches_.push_back(std::move(batch));
    return batches_.size() - 1;
  }
  void Acknowledged(size_t batch, int64_t base_offset, MonotonicTime now) {
    batches_[batch].base_offset = base_offset;
    batches_[batch].acknowledged_at = now;
  }
  // The following three functions record the reads, the commits and the offset lookups of consumers.
  void Read(const TopicPartition& partition, int64_t offset, std::string_view value, MonotonicTime now) {
    reads_[partition].push_back({offset, std::string(value), now});
  }
  void Committed(const GroupPartition& where, int64_t offset, MonotonicTime sent_at, MonotonicTime now) {
    commits_[where].push_back({offset, sent_at, now});
  }
  void SawCommitted(const GroupPartition& where, int64_t offset, MonotonicTime asked_at, MonotonicTime now) {
    seen_[where].push_back({offset, asked_at, now});
  }
  // Records a power cut that may legitimately lose unflushed data.
  void PowerCut(MonotonicTime now) { power_cuts_.push_back(now); }
  // Records the final content of a partition.
  void Final(const TopicPartition& partition, FinalLog log) { final_[partition] = std::move(log); }
  // Records a violation that the workload has detected itself, such as an impossible response.
  void Violation(std::string what) { violations_.push_back(std::move(what)); }

  // Records that a disk has misdirected a write, which the broker may not have detected yet. Reads before
  // `until` may return corrupt data, so the consumers ignore them.
  void MarkDiskCorrupting(MonotonicTime until) { disk_lies_until_ = until; }
  bool DiskMayBeCorrupting(MonotonicTime now) const { return now < disk_lies_until_; }

  // Marks a topic as one that loses no acknowledged records in a power cut (flush.messages=1).
  void SetDurable(const std::string& topic, bool durable) { durable_[topic] = durable; }
  bool IsDurable(const std::string& topic) const {
    const auto found = durable_.find(topic);
    return found != durable_.end() && found->second;
  }
  // Returns whether the records that `topic` contained at `since` are guaranteed to still exist.
  bool IsGuaranteed(const std::string& topic, MonotonicTime since) const {
    return IsDurable(topic) || power_cuts_.empty() || power_cuts_.back() < since;
  }

  const std::vector<SentBatch>& batches() const { return batches_; }
  const std::map<TopicPartition, std::vector<ReadRecord>>& reads() const { return reads_; }
  const std::map<GroupPartition, std::vector<Commit>>& commits() const { return commits_; }
  const std::map<GroupPartition, std::vector<CommittedSeen>>& seen() const { return seen_; }
  const std::map<TopicPartition, FinalLog>& final_logs() const { return final_; }
  const std::vector<std::string>& violations() const { return violations_; }
  const std::vector<MonotonicTime>& power_cuts() const { return power_cuts_; }

 private:
  std::vector<SentBatch> batches_;
  std::map<TopicPartition, std::vector<ReadRecord>> reads_;
  std::map<GroupPartition, std::vector<Commit>> commits_;
  std::map<GroupPartition, std::vector<CommittedSeen>> seen_;
  std::map<TopicPartition, FinalLog> final_;
  std::map<std::string, bool> durable_;
  std::vector<MonotonicTime> power_cuts_;
  std::vector<std::string> violations_;
  MonotonicTime disk_lies_until_;
};

}  // namespace dohle::sim
