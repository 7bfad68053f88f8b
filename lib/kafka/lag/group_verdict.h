// States why a consumer group lags, and how many consumers it needs. Every part of Dohle that judges a group uses
// this verdict, so that they all agree. These are plain values that any thread may read.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::kafka::lag {

enum class Verdict : uint8_t {
  kUnknown,      // The group has not been observed for long enough, or its lag is unknown.
  kKeepsUp,      // The group reads the records about as fast as they arrive, and has no backlog to speak of.
  kCatchesUp,    // The group has a backlog that shrinks.
  kFallsBehind,  // The group reads, but its backlog grows or does not shrink.
  kStuck,        // The group has members, but makes no progress in a partition that has unread records.
  kStopped,      // The group has no member, and commits nothing.
};

// What keeps a group that falls behind from reading faster.
enum class Bottleneck : uint8_t {
  kNone,          // The group does not fall behind.
  kConsumers,     // More consumers would help, and the partitions are enough for them.
  kPartitions,    // The group needs more consumers than it has partitions.
  kHotPartition,  // One partition gets more than a consumer can read, and far more than the others.
  kDownstream,  // More active consumers have not raised the group's rate, as with a database that they share.
};

struct GroupVerdict {
  Verdict verdict = Verdict::kUnknown;
  Bottleneck bottleneck = Bottleneck::kNone;
  // The records per second that arrive in the group's topics, and that the group reads. Both are 0 for kUnknown.
  double written_per_second = 0, read_per_second = 0;
  // The records per second that one consumer reads when it is busy. It is empty until the group has had a backlog.
  std::optional<double> consumer_records_per_second = {};
  // The time until the backlog is read. It is set only for kCatchesUp.
  std::optional<double> catch_up_seconds = {};
  // The number of consumers with which the group would keep up, on which a Deployment can be scaled. It exceeds the
  // partitions only while the group falls behind, and then at most twofold. It rises at once, falls after five minutes,
  // and is kept while the verdict is kUnknown. It is empty if the group has never had a verdict, or if it commits without
  // members.
  std::optional<int32_t> consumers_needed = {};
  // The partition that is stuck or hot. `topic` is empty otherwise.
  std::string topic = {};
  int32_t partition = 0;
  // The partition that gets the most records, with the records per second that it and its whole topic get. It is set
  // only for kFallsBehind.
  struct Busiest {
    std::string topic = {};
    int32_t partition = 0;
    double per_second = 0, topic_per_second = 0;
  };
  Busiest busiest = {};
  // True if records wait longer than the group's commits explain. It is known before `verdict` reflects that.
  bool has_backlog = false;
};

// Returns one CamelCase word, such as "KeepsUp". Statuses, labels and JSON use these names.
std::string_view VerdictName(Verdict verdict);
std::string_view BottleneckName(Bottleneck bottleneck);

// Returns text such as "2.5 records/s" or "1200 records/s".
std::string RecordRateText(double per_second);
// Returns a few words for a table's cell, such as "catches up in 3 min" or "stuck on orders-2".
std::string VerdictSummary(const GroupVerdict& verdict);
// Returns complete sentences that give the verdict on `group`, its figures, and what would help.
std::string VerdictText(std::string_view group, const GroupVerdict& verdict);

}  // namespace dohle::kafka::lag
