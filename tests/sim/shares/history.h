// Records what the clients of the simulated share group (KIP-932) have sent and received. The clients write the
// history and the checkers read it. It contains only facts that a client can observe. Brokers are identified by
// their node ids, and every start of a consumer's process has its own name.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/env/clock.h"

namespace dohle::sim::shares {

using env::MonotonicTime;

// The numbers are those of the protocol.
enum class AcknowledgeType : int8_t { kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4 };

struct ProducedRecord {
  int64_t offset = -1;  // It is -1 if no broker has reported it.
  // Whether the group must consume the record. This is false if the producer got no acknowledgement, or if the
  // isolation level or compaction may hide the record.
  bool required = false;
  // No consumer may receive the record before this time. Under read_committed, it is the time at which the commit
  // was requested, or MonotonicTime::Max() if the transaction was aborted.
  MonotonicTime visible_from;
  MonotonicTime sent_at;  // The record was not sent before this time.
};

// A share session on one broker.
struct SessionHistory {
  std::string member;
  int32_t broker = 0;
  MonotonicTime alive_until;  // The time at which the last request that found the session was sent.
};

// A record that a ShareFetch response has listed as acquired.
struct Delivery {
  size_t session = 0;  // An index into ShareHistory::sessions.
  std::string value;
  int delivery_count = 0;
  int32_t leader_epoch = 0;  // The epoch that was in the consumer's metadata, which may have been outdated.
  MonotonicTime requested_at;
  MonotonicTime received_at;
  // The earliest time at which the lock can have expired, or at which the consumer sent its verdict.
  MonotonicTime locked_until;
};

// An attempt to accept or reject a record. The attempts that a broker has clearly refused are not recorded.
struct Verdict {
  int32_t broker = 0;
  std::optional<MonotonicTime> confirmed_at;  // If it is empty, the verdict may or may not have taken effect.
};

struct OffsetHistory {
  std::deque<Delivery> deliveries;  // They are in chronological order. A deque keeps the references valid.
  std::vector<Verdict> verdicts;
};

// A ShareFetch whose response never arrived. It may have used up one delivery of any record.
struct UnansweredFetch {
  MonotonicTime sent_at;
  MonotonicTime failed_at;
};

// One leader epoch of a partition.
struct Leadership {
  int32_t broker = 0;
  MonotonicTime first_seen_at;  // The time at which any broker first reported the epoch to a client.
  // The leader itself has confirmed the epoch for this period, which may be empty.
  MonotonicTime confirmed_from = MonotonicTime::Max();
  MonotonicTime confirmed_until;
};

// A result of DescribeShareGroupOffsets. Either number is -1 if the broker did not know it.
struct Progress {
  int64_t start_offset = -1;
  int64_t lag = -1;
  MonotonicTime received_at;
};

struct PartitionHistory {
  // Notes that a broker has named `broker` as the leader in `epoch`, and returns that leadership.
  Leadership& SawLeader(int32_t epoch, int32_t broker, MonotonicTime now) {
    return leaderships.try_emplace(epoch, Leadership{broker, now}).first->second;
  }

  std::map<std::string, ProducedRecord> produced;  // The key is the value of the record, which is unique.
  std::map<int64_t, OffsetHistory> offsets;
  std::vector<UnansweredFetch> unanswered_fetches;
  std::map<int32_t, Leadership> leaderships;  // The key is the leader epoch.
  std::vector<Progress> progress;             // It is in chronological order.
};

struct ShareHistory {
  int delivery_limit = 0;
  std::map<TopicPartition, PartitionHistory> partitions;
  std::vector<SessionHistory> sessions;
  // The violations that the workload has detected itself, such as an impossible response.
  std::vector<std::string> violations;
  // Counts the notable events for the summary of the run.
  std::map<std::string, int> events;
};

}  // namespace dohle::sim::shares
