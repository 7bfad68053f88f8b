// Records what the users of a simulated Cluster have done and seen, and which accidents have happened. The clients and
// the observers write the history, and checker.h judges it. All times are Unix times in milliseconds.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/kafka/error_code.h"
#include "tests/sim/transactions/history.h"

namespace dohle::product::promises {

inline constexpr int64_t kNever = INT64_MAX;

struct TopicSettings {
  int64_t retention_ms = kNever;  // The shortest retention that the topic has ever had.
  bool compacted = false;
  bool tiered = false;       // True if the topic has ever been tiered.
  int32_t partitions = 0;    // The most partitions that a client has seen.
  int64_t seen_ms = kNever;  // The time at which a client first saw the topic.
  // True if its transactions have used the protocol from before KIP-890.
  bool has_old_transactions = false;
};

struct ServedRecord {
  int64_t offset = 0;
  sim::RecordId id;
};

// A read of a whole partition with read_committed.
struct Scan {
  TopicPartition partition;  // For a restored topic, this is the original partition.
  int64_t began_ms = 0;
  int64_t ended_ms = 0;
  int64_t start = 0;
  int64_t end = 0;
  // Whether the Cluster was healthy. Otherwise a deposed leader may have responded, which lacks the records from `end` on.
  bool settled = false;
  std::optional<int64_t> point_ms;  // The restore point, if a restored topic was read.
  std::vector<ServedRecord> records;
};

enum class ProducerKind {
  kBusy,
  kIdle,    // It rarely sends records, but notices its closed connections.
  kFrozen,  // It rarely sends records, and notices nothing in between.
  kTransactional,
};

// A record that an application has passed to a producer which hashes its key.
struct KeyedSend {
  std::string producer;
  ProducerKind kind = ProducerKind::kBusy;
  int64_t queued_ms = 0;
  sim::RecordId id;             // It is not tracked until the record is in a batch.
  int32_t partitions = 0;       // The number of partitions that the producer knew.
  bool stored_if_late = false;  // False if the topic refuses late records.
};

// A member's request to commit an offset. Even a request that has failed may have taken effect.
struct OffsetCommit {
  int64_t at_ms = 0;
  int64_t offset = 0;
};

// The partitions for which a group waits according to the Topic's status, from `at_ms` until the next sample.
struct WaitingSample {
  int64_t at_ms = 0;
  std::set<int32_t> partitions;
};

// A period in which a group has no members, because its owner has stopped them.
struct GroupStop {
  int64_t from_ms = 0;
  int64_t until_ms = kNever;
};

// A member has moved from an offset that was out of range to the end of the log, as auto.offset.reset=latest demands.
struct OffsetReset {
  TopicPartition partition;
  int64_t at_ms = 0;
  int64_t from = 0;
  int64_t to = 0;
};

// A record that a share group has given up, or the dead letter for such a record.
struct DeadLetter {
  TopicPartition partition;
  int64_t offset = 0;
  sim::RecordId id;   // It is not tracked in a letter that has only headers.
  int64_t at_ms = 0;  // The time at which the broker confirmed the acknowledgement, or wrote the letter.
};

// The name of a share group's dead-letter topic is this prefix and the name of the group.
inline constexpr std::string_view kDeadLetterPrefix = "dlq.";

// A group of consumers.
struct Group {
  std::string topic;
  bool is_share_group = false;
  // The group must receive the committed records that were sent and acknowledged within this period.
  int64_t from_ms = kNever;
  int64_t until_ms = kNever;
  std::map<sim::RecordId, int64_t> received_ms;  // The first delivery of each record.
  // The following lists are in chronological order. The keys of `commits` are partitions.
  std::map<int32_t, std::vector<OffsetCommit>> commits;
  std::vector<WaitingSample> waiting;
  std::vector<GroupStop> stops;
  std::vector<OffsetReset> resets;
  // It is set once the group has left for the standby. Here, it owes only the records below these offsets.
  std::optional<std::map<int32_t, int64_t>> left_at;
  // These members are set only for a share group with a dead-letter topic. The letters are read at the end.
  bool copies_records = false;
  std::vector<DeadLetter> given_up = {};
  std::optional<std::vector<DeadLetter>> dead_letters = std::nullopt;
};

// The time that a client needed for one operation, including its retries.
struct Wait {
  std::string what;  // A phrase such as "writing to orders-0".
  int64_t from_ms = 0;
  int64_t until_ms = kNever;
};

// An error that a client has passed on to its application.
struct Failure {
  std::string what;
  int64_t at_ms = 0;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;  // It is set only if the checker needs it.
};

// The period from a fault until the administrator found the Cluster healthy again.
struct Disturbance {
  int64_t from_ms = 0;
  int64_t until_ms = kNever;
  bool silences_operator = false;  // Whether the fault can keep the operator from writing the status.
};

// The status of the Cluster from `at_ms` until the next sample.
struct StatusSample {
  int64_t at_ms = 0;
  bool claims_health = false;  // The Cluster is Ready and not Degraded.
  bool fault_tolerant = false;
  bool records_lost = false;
  bool all_volumes_lost = false;
  bool busy = false;  // The Cluster has a plan, or is not Ready.
};

// The batches of which a fault has destroyed the last intact copy on any volume or in a chunk. This is the only part of the history
// that no user could see. Damage within the first tier of the fault model is not recorded, because it excuses nothing.
struct Destruction {
  int64_t at_ms = 0;
  bool power_cut = false;
  bool in_place = false;  // Whether the fault has left other files on the volume.
  // The last restore point that the status had named by then. It is 0 if there is none, or if the bucket is damaged.
  int64_t point_ms = 0;
  // The records outside of transactions that were acknowledged before this time were durable, so this fault excuses
  // none of them. It is 0 unless the fault is a power cut.
  int64_t durable_ms = 0;
  // The records that have lost their last copy, or the last copy of their transaction's marker.
  std::set<sim::RecordId> records;
  // The lowest affected offsets, also of the internal topics.
  std::map<TopicPartition, int64_t> first_offsets;
  // The partitions of which another volume has batches on both sides of that offset, because of an earlier fault.
  std::set<TopicPartition> holes;
  // The partitions in which the fault has corrupted only the last batch, which no checkpoint had marked as flushed. After
  // a crash, such a batch looks like a torn write.
  std::set<TopicPartition> torn_ends;
};

// The lag of a group in one partition, while nothing is produced or consumed.
struct LagReading {
  std::string group;
  TopicPartition partition;
  // The two bounds differ if markers, aborted records or gaps lie among the unread records.
  int64_t unread_records = 0;
  int64_t unread_offsets = 0;
  std::vector<double> published;  // The values that all brokers together publish.
};

struct History {
  // Returns whether a producer has sent `record` to the standby.
  bool IsSentToStandby(const sim::WrittenRecord& record) const {
    const auto moved = producers_moved_ms.find(record.partition.topic);
    return moved != producers_moved_ms.end() && record.times.sent_ms >= moved->second;
  }

  int64_t began_ms = 0;
  int64_t ended_ms = 0;
  // A batch of an idempotent producer counts as a transaction without an id, which its acknowledgement commits.
  sim::TransactionHistory writes;
  // `writes` covers both clusters of a link. From these times on, the writes to a topic go to the standby.
  std::map<std::string, int64_t> producers_moved_ms;
  bool is_standby = false;  // Whether the rest of the history describes the standby.
  std::map<std::string, TopicSettings> topics;
  std::map<std::string, std::string> topic_names;  // The keys are the ids that the clients have seen.
  std::deque<KeyedSend> keyed_sends;               // They are in the order of sending.
  std::map<std::string, Group> groups;
  // The groups that have read a restored topic from its start. Their `topic` is the original one.
  std::map<std::string, Group> restored_groups;
  std::vector<Scan> scans;
  std::deque<Wait> waits;  // A deque keeps the clients' references valid.
  std::vector<Failure> failures;
  std::vector<Disturbance> disturbances;
  // Each lasts from a mistake in spec.objectStorage.url until the next recovery.
  std::vector<Disturbance> wrong_buckets;
  std::vector<StatusSample> statuses;  // They are in chronological order.
  std::vector<Destruction> destructions;
  std::set<TopicPartition> reported_losses;   // The partitions that the cluster's list of losses has named.
  std::set<TopicPartition> set_aside_losses;  // Those of them whose loss names records that were set aside.
  // The records that some volume still had when the administrator acknowledged a loss, even if they were set aside.
  std::set<sim::RecordId> kept_records;
  // The records that were acknowledged before this time are in the first tier of the fault model.
  int64_t first_tier_until_ms = kNever;
  // True if the cluster may report a possible loss even in the first tier. See FaultModel::looks_like_power_cut().
  bool may_suspect_losses = false;
  int64_t first_corruption_ms = kNever;  // The time at which a fault has first corrupted a file.
  // The times at which a request has timed out on a connection that a fault had silently ended.
  std::vector<int64_t> timeouts_after_faults_ms;
  // The times at which the administrator replaced a Cluster that had lost all volumes and had no restore point.
  std::vector<int64_t> fresh_starts_ms;
  std::vector<LagReading> lags;
};

}  // namespace dohle::product::promises
