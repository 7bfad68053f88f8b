// Compares the keys of a produced batch with the partitioners, for a topic that keeps the order of its keys (see
// lib/kafka/key_order.h). The validation of the batch does that before the partition's lane is entered.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/kafka/key_order.h"

namespace dohle::storage {

// Describes how some keys match one partitioner.
struct KeyMatches {
  // Each key that belongs into this partition sets one bit, so repeated keys count only once.
  uint64_t fingerprints = 0;
  bool mismatch = false;  // True if a key has never belonged into this partition.
};

struct ScannedKeys {
  int32_t samples = 0;  // The number of keys that `matches` describes.
  std::array<KeyMatches, kafka::kPartitioners.size()> matches = {};

  // If `checked_count` is not 0, all keys were compared with `partitioner` for the growths up to that count.
  std::optional<kafka::Partitioner> partitioner;
  int32_t checked_count = 0;
  int32_t moved_records = 0;  // The records whose keys have moved to a child.
  int32_t moved_at = 0;       // The lowest number of partitions at which one of those keys has moved, or 0.
};

class KeyScan {
 public:
  // Compares the first `samples` keys with all partitioners. `order` and `result` must outlive this object.
  KeyScan(const kafka::KeyOrder& order, PartitionIndex partition, int32_t samples, ScannedKeys& result);

  // Takes the key of the next record that has one. This is the cost of each record.
  void Add(std::string_view key) {
    if (result_.samples < samples_) [[unlikely]]
      Sample(key);
    if (result_.checked_count == 0) return;
    const uint32_t hash = kafka::KeyHash(*result_.partitioner, key);
    if (hash % static_cast<uint32_t>(result_.checked_count) != partition_) [[unlikely]]
      AddMisplaced(key, hash);
  }

 private:
  void Sample(std::string_view key);
  void AddMisplaced(std::string_view key, uint32_t hash);
  bool Belongs(uint32_t hash, int32_t count) const {
    return hash % static_cast<uint32_t>(count) == partition_;
  }

  const kafka::KeyOrder& order_;
  const uint32_t partition_;
  const int32_t samples_;
  int32_t first_count_;  // The lowest known number of partitions at which this partition existed.
  ScannedKeys& result_;
};

}  // namespace dohle::storage
