// Decides where the dead letters of a share group go, and builds their batches (KIP-1191). A dead letter is a record whose
// headers identify a record that the group has rejected or given up. The functions are pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/share/delivery/share_partition.h"
#include "lib/base/status.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/settings/config_def.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::server {

// Returns the dead-letter topic that the stored settings of a group name, or an empty string. It borrows from `group`.
std::string_view DeadLetterTopicName(const kafka::ConfigMap& group);

// Returns why the topic `name` must not receive dead letters, or an empty string. The result is static. `topic` holds
// the settings of that topic, and is null if the topic does not exist.
std::string_view DeadLetterRefusal(std::string_view name, const kafka::TopicSettings* topic,
                                   const kafka::BrokerSettings& broker);

// Describes a dead-letter topic that exists.
struct DeadLetterTopic {
  int32_t partitions = 1;  // It must be positive.
  size_t max_batch_bytes = 0;
  bool compacted = false;
  // It is set if the topic keeps the order of its keys. A letter with a key then goes to the partition of that key.
  std::optional<kafka::Partitioner> partitioner = std::nullopt;
};

// Holds the records for which letters are due.
struct DeadLetterSource {
  std::string_view group_id;
  TopicPartition partition;
  std::span<const share::DeadLetterRange> ranges;  // They are disjoint and in ascending order.
  // The letters for the offsets below this one have only headers.
  Offset copy_from = Offset(0);
  // The result of a read of the log from the first of `ranges` on. The last batch may be cut off.
  std::string_view batches = {};
};

struct DeadLetterBatch {
  PartitionIndex partition;
  bool is_hashed = false;  // True if the partitioner has chosen the partition.
  std::string bytes;
  std::vector<share::DeadLetterRange> ranges;  // The source records whose letters are in the batch.
};

// Builds the letters for a prefix of `source.ranges`. The prefix ends with `source.batches`, or when the letters take
// about half a MiB. A letter has only headers if its record is missing, cannot be decoded, or is too large for the topic.
// Returns kDataLoss if a damaged batch prevents all letters. The function may decompress up to `max_decompressed_bytes`
// for each batch.
StatusOr<std::vector<DeadLetterBatch>> BuildDeadLetters(const DeadLetterSource& source,
                                                        const DeadLetterTopic& topic,
                                                        size_t max_decompressed_bytes, int64_t now_ms);

}  // namespace dohle::server
