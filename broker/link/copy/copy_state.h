// Decides what the leader of one partition of a mirror does with the responses of the source, so that its log stays a
// prefix of the source's. The source is not trusted. The code performs no I/O, and is not thread-safe. Times are
// monotonic milliseconds, unless they are named otherwise.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/replica/partition/restored_log.h"
#include "lib/link/messages.h"
#include "lib/link/source.h"

namespace dohle::link {

// The offsets must come from ListOffsets, which fails while the high watermark of a new leader lags (KIP-207).
struct SourceLog {
  Offset start{0};
  Offset end{0};
  // True if a later leader of the source has written offsets that were already copied.
  bool rewritten = false;
};

// The part of a successful Fetch response that concerns one partition.
struct FetchedRecords {
  Offset start{0};  // The source's log start offset.
  Offset end{0};    // The source's high watermark.
  std::string_view batches = {};
  int64_t sent_ms = 0;  // The time of the request.
  bool alone = false;   // True if the request had no other partition, and was not throttled.
};

struct CompactionPolicy {
  bool compacted = false;
  int64_t delete_retention_ms = 0;
  int64_t complete_ms = INT64_MIN;  // Mirror::complete_ms on the monotonic clock.
};

// The caller performs the steps in order. After an error or a problem, it must call CopyState::Begin() again.
struct CopyStep {
  Status error = {};  // The source has failed, or contradicts its earlier responses.
  std::optional<Problem> problem = {};
  bool writes = false;    // If it is false, the remaining fields mean nothing.
  bool restarts = false;  // True if the log must first become empty at `from`.
  std::optional<Skip> skip = {};
  // The log must grow from `from` to `end` by these batches, and by empty ones for their gaps.
  std::string_view batches = {};
  Offset from{0};
  Offset end{0};
  Offset start{0};  // The new log start offset.
};

class CopyState {
 public:
  explicit CopyState(TopicPartition name) : name_(std::move(name)) {}

  // Returns a problem unless `topic` in the cluster `cluster_id` is the one that `mirror` copies. An unknown id passes.
  std::optional<Problem> CheckIdentity(const Mirror& mirror, std::string_view cluster_id,
                                       TopicId topic) const;
  // Starts a comparison with a log that is committed up to its end. `last_header` is the header of its last batch, or
  // is empty. Returns a problem if the source is shorter than the log.
  std::optional<Problem> Begin(const replica::RestoredLog::State& local, std::string last_header,
                               const SourceLog& source, int64_t now_ms);
  // Records that the source's responses no longer arrive, so that the logs may differ from now on.
  void Interrupt() { compared_ = false; }

  // Names the source's leader whose responses follow. A deposed leader responds as if nothing were written, so a
  // report trusts it only up to the time at which none of its in-sync followers knew a later one.
  void SetLeader(SourcePartition leader, int64_t now_ms);
  const SourcePartition& leader() const { return leader_; }
  // Handles the metadata that the source's `broker` has returned for a request at `sent_ms`. With kNoNode, it only
  // takes note of a later leader.
  void OnDescribed(NodeId broker, const SourcePartition& described, int64_t sent_ms);
  // Returns true if a follower has not confirmed the leader since `since_ms`, and OnCommitsNeedTwo() could help.
  bool AwaitsFollower(int64_t since_ms) const;
  // Records that at `sent_ms`, the source needed at least two replicas to commit a record. Up to that time, one
  // follower may stay silent: even as a successor, it could commit nothing without a replica that knows its epoch.
  void OnCommitsNeedTwo(int64_t sent_ms);

  Offset fetch_offset() const {
    return std::max(source_start_, compared_ || last_.empty() ? end_ : end_ - 1);
  }
  bool at_end() const { return compared_ && end_ == source_end_; }
  // Returns true if the partition should be fetched alone, because shared requests have brought no progress.
  bool Stalled(int64_t now_ms) const;
  // Returns the last time at which the leader has responded, and no successor can have committed a record.
  int64_t ConfirmedMs() const;

  // Handles the response to a request at fetch_offset(). The step points into it, and needs PrepareBatches().
  CopyStep OnResponse(const FetchedRecords& fetched, const CompactionPolicy& policy, int64_t now_ms);
  // Records that the fetch session has shown no further change up to `time_ms`.
  void OnUnchanged(int64_t time_ms);
  void OnCommitted(Offset high_watermark, int64_t now_ms);
  // Adds the partition to the figures of `report`, but not to its list of partitions, which shows whether it is the first.
  void AddTo(CopyReport& report, const replica::RestoredLog::State& local, int64_t now_ms);

  // Returns the problem of a batch that cannot be copied.
  Problem Corrupt(Offset offset, const Status& cause) const;

 private:
  static constexpr int64_t kNever = INT64_MIN / 2;

  void SetSourceEnd(Offset end, int64_t now_ms);
  // Returns true if the source has proved to have no batch between the fetch offset and its end.
  bool EndsWithGap(const FetchedRecords& fetched, const CompactionPolicy& policy, int64_t now_ms) const;
  CopyStep Accept(CopyStep step, const FetchedRecords& fetched, int64_t now_ms);
  // `first` has the sentences of the remedy that precede a new copy.
  Problem Diverged(Reason reason, std::string_view what, std::string_view first = "") const;

  const TopicPartition name_;
  std::string last_;
  bool rewritten_ = false;
  bool compared_ = false;
  Offset start_{0};  // These two include the steps that the caller has yet to perform.
  Offset end_{0};
  Offset source_start_{0};
  Offset source_end_ = kNoOffset;
  int64_t heard_ms_ = kNever;
  int64_t progress_ms_ = 0;       // The time since which neither end has moved.
  int probes_ = 0;                // The responses since then that had only this partition.
  int64_t empty_ms_ = kNever;     // The last time at which the log had no records that the source has.
  int64_t complete_ms_ = kNever;  // Every record that the source had at this time is committed.
  // An earlier end of the source, and its time. It lets `complete_ms_` advance in a log that never reaches the end.
  std::pair<Offset, int64_t> target_{Offset(0), kNever};
  std::optional<int64_t> equal_since_ms_;  // The time since which both high watermarks are equal.
  SourcePartition leader_;
  int64_t leader_since_ms_ = kNever;
  std::map<NodeId, int64_t> confirmations_;  // The last time at which each follower knew no later leader.
  int64_t excused_ms_ = kNever;              // Up to this time, one confirmation may be missing.
  bool deposed_ = false;                     // True if a broker has named a later leader.
  int64_t proven_ms_ = kNever;  // It is `complete_ms_` without the responses of unconfirmed leaders.
};

struct PreparedBatches {
  size_t bytes = 0;    // The size of the leading batches that are valid.
  size_t records = 0;  // The number of records in those batches.
  // The fault of the next batch. It is kResourceExhausted if the batches decompress to more than the limit.
  Status status = {};
};
// Checks the CRCs and the records of a step's batches, and writes `epoch` into them.
PreparedBatches PrepareBatches(std::span<char> batches, LeaderEpoch epoch, size_t max_decompressed_bytes);

// Returns the coordinator epoch of the markers of a failover, by which a later leader distinguishes them from copied ones.
int32_t FailoverCoordinatorEpoch(const TopicId& mirror);
// Returns an abort marker for each open transaction of `local`.
std::string FailoverMarkers(const replica::RestoredLog::State& local, const TopicId& mirror,
                            LeaderEpoch epoch, int64_t wall_time_ms);

}  // namespace dohle::link
