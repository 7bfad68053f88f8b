// Describes how a topic grows without breaking the order of its keys. See docs/architecture.md, "Keeping the order
// of keys". The functions are pure.
//
// The standard partitioners compute hash(key) % count. If the count grows to a multiple, each new partition, a
// "child", gets all of its keys from one old partition, its "parent". A child is "closed" until its parent has a
// "barrier", which is an offset below which the parent has all of its records of the keys that have moved.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/kafka/error_code.h"

namespace dohle::kafka {

// ---- The user's topic settings

// The value is the name of a partitioner, kNoPartitioner or kUnknownPartitioner.
inline constexpr std::string_view kPartitionerProperty = "dohle.key.order.partitioner";
// This is the default, with which the topic behaves as in Apache Kafka. Returning to it forgets all growths.
inline constexpr std::string_view kNoPartitioner = "none";
// The brokers count the matches of all partitioners, and refuse to grow the topic.
inline constexpr std::string_view kUnknownPartitioner = "unknown";

// The value selects how a parent treats a record of a key that has moved to an open child.
inline constexpr std::string_view kLateRecordsProperty = "dohle.key.order.late.records";
inline constexpr std::string_view kAcceptLateRecords = "accept";  // This is the default.
inline constexpr std::string_view kRefuseLateRecords = "refuse";

enum class Partitioner : uint8_t {
  kMurmur2,  // The default of the Java client, franz-go and KafkaJS.
  kCrc32,    // The default of librdkafka.
  kFnv1a,    // The default of Sarama, which takes the absolute value of the signed hash.
};
inline constexpr std::array kPartitioners = {Partitioner::kMurmur2, Partitioner::kCrc32, Partitioner::kFnv1a};

// Returns "murmur2", "crc32" or "fnv1a".
std::string_view Name(Partitioner partitioner);
// Returns nothing for any other text, including kNoPartitioner and kUnknownPartitioner.
std::optional<Partitioner> ParsePartitioner(std::string_view name);

// Returns the number whose remainder by the number of partitions is the partition of `key`. The caller must treat
// a null key as none. It should do the same for an empty key unless HashesEmptyKey() holds.
uint32_t KeyHash(Partitioner partitioner, std::string_view key);
constexpr bool HashesEmptyKey(Partitioner partitioner) { return partitioner != Partitioner::kCrc32; }

// ---- Verification

// A gauge of each leader, with the labels topic, partition and partitioner. It is a lower bound of the number of
// different keys that the partitioner would have put there, or kKeysMismatch after a recent key that it would have
// put elsewhere. It exists for all partitioners, unless the topic has kNoPartitioner.
inline constexpr std::string_view kMatchingKeysMetric = "dohle_partition_matching_keys";
inline constexpr int32_t kKeysMismatch = -1;
// A counter of each leader, with the labels topic and partition. It counts refused and accepted late records.
inline constexpr std::string_view kLateRecordsMetric = "dohle_partition_late_records_total";
// A gauge with the labels topic, partition and client_id. It names the producers of recent late records.
inline constexpr std::string_view kLateProducerMetric = "dohle_partition_late_producer";
// A gauge with the same labels. It names the recent producers that cannot follow the pause of a growth.
inline constexpr std::string_view kProducerAtRiskMetric = "dohle_partition_producer_at_risk";
// If a ListOffsets request names this format, the field `history` lists those producers, one on each line.
inline constexpr std::string_view kProducersAtRiskFormat = "producers-at-risk";

// Combines the values of kMatchingKeysMetric of several partitions.
constexpr int32_t AddMatchingKeys(int32_t a, int32_t b) { return a < 0 || b < 0 ? kKeysMismatch : a + b; }
// The values of kMatchingKeysMetric, in the order of kPartitioners.
using MatchingKeys = std::array<int32_t, kPartitioners.size()>;
constexpr void AddMatchingKeys(const MatchingKeys& keys, MatchingKeys* sum) {
  for (size_t i = 0; i < keys.size(); ++i) (*sum)[i] = AddMatchingKeys((*sum)[i], keys[i]);
}
// Returns the number of matching keys that verifies a partitioner. Another partitioner matches as many with a
// probability below one in a billion. Nothing can be verified with a single partition, which needs INT32_MAX.
int32_t RequiredMatchingKeys(int32_t partitions);

// Describes what the keys of all partitions show about the partitioner that a topic names, or else about the best one.
struct PartitionerCheck {
  PartitionerCheck(std::optional<Partitioner> named, const MatchingKeys& keys, int32_t partitions);

  int32_t matching_keys = 0;            // It can be kKeysMismatch.
  bool confirmed = false;               // True if that number verifies the partitioner.
  std::optional<Partitioner> verified;  // The best partitioner, if it has enough keys.
};

// ---- Growths

// Only the controller writes this topic setting. Its value is an encoded KeyGrowths.
inline constexpr std::string_view kGrowthsProperty = "dohle.key.order.growths";
// CreatePartitions returns this error, with the reason and the remedy, if it cannot keep the order.
inline constexpr ErrorCode kGrowthRefused = ErrorCode::kPolicyViolation;
// The barriers of more partitions might not fit into a setting.
inline constexpr int32_t kMaxOrderedPartitions = 1536;

struct KeyGrowth {
  enum class Stage : uint8_t {
    kPreparing,  // The topic still has `from` partitions, and the controller may cancel the growth.
    kSwitching,  // The topic has `to` partitions, of which some are closed.
    kDone,
  };

  int32_t from = 0;
  int32_t to = 0;  // It is a multiple of `from`.
  // It is empty in kPreparing, and afterwards has an entry for each parent. A barrier only changes if its parent
  // loses records, and then it falls.
  std::vector<std::optional<Offset>> barriers;

  Stage stage() const;
  bool operator==(const KeyGrowth&) const = default;
};

// The origin of a child. A group may read the child when it may read the parent and has reached the barrier.
struct KeyParent {
  PartitionIndex partition;
  std::optional<Offset> barrier;  // It is absent while the child is closed.

  bool operator==(const KeyParent&) const = default;
};

// All growths of a topic since it has a partitioner. They are never dropped, because a barrier below the start of
// its log delays no group.
struct KeyGrowths {
  // The oldest is first. Each starts with the count of its predecessor, and all but the last are done.
  std::vector<KeyGrowth> list;

  // Parses a value such as "2>4:17,0;4>8:90,?,3,?". Returns no growths if `text` is malformed or does not end at
  // `partition_count`, which can happen if Apache Kafka has added partitions.
  static KeyGrowths Parse(std::string_view text, int32_t partition_count);
  std::string Encode() const;

  // Returns the stage of the last growth, or kDone if there is none.
  KeyGrowth::Stage stage() const;
  // Returns nothing if no growth has added `partition`.
  std::optional<KeyParent> ParentOf(PartitionIndex partition) const;
  bool IsClosed(PartitionIndex partition) const;

  bool operator==(const KeyGrowths&) const = default;
};

// The decoded settings of a topic that keeps the order of its keys.
struct KeyOrder {
  std::optional<Partitioner> partitioner;  // It is absent for kUnknownPartitioner.
  bool accepts_late_records = true;
  int32_t partitions = 0;  // The topic's current count.
  KeyGrowths growths;

  using Settings = std::map<std::string, std::string, std::less<>>;
  // Returns nothing unless a topic with these stored `settings` keeps the order of its keys.
  static std::optional<KeyOrder> Of(const Settings& settings, int32_t partition_count);
  // Returns whether this value of kPartitionerProperty asks for the order of keys.
  static bool IsEnabledBy(std::string_view value);

  bool operator==(const KeyOrder&) const = default;
};

}  // namespace dohle::kafka
