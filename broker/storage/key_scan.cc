#include "broker/storage/key_scan.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::storage {

KeyScan::KeyScan(const kafka::KeyOrder& order, PartitionIndex partition, int32_t samples, ScannedKeys& result)
    : order_(order),
      partition_(static_cast<uint32_t>(partition.value())),
      samples_(samples),
      first_count_(order.partitions),
      result_(result) {
  DOHLE_CHECK(order.partitions > 0);
  result_.partitioner = order.partitioner;
  for (const kafka::KeyGrowth& growth : order.growths.list) {
    if (partition.value() >= growth.from) continue;
    first_count_ = std::min(first_count_, growth.from);
    // A prepared growth counts too, so that the result is still valid if the switch begins before the append.
    if (order.partitioner.has_value()) result_.checked_count = growth.to;
  }
}

void KeyScan::Sample(std::string_view key) {
  // The clients disagree about empty keys, which therefore prove nothing.
  if (key.empty()) return;
  ++result_.samples;
  uint64_t fingerprint = 0;
  for (size_t i = 0; i < kafka::kPartitioners.size(); ++i) {
    const uint32_t hash = kafka::KeyHash(kafka::kPartitioners[i], key);
    if (i == 0) fingerprint = uint64_t{1} << (hash >> 25 & 63);
    if (Belongs(hash, order_.partitions)) {
      result_.matches[i].fingerprints |= fingerprint;
    } else if (!Belongs(hash, first_count_)) {
      result_.matches[i].mismatch = true;
    }
  }
}

void KeyScan::AddMisplaced(std::string_view key, uint32_t hash) {
  if (key.empty() && !kafka::HashesEmptyKey(*result_.partitioner)) return;
  // A record that the partitioner would never have put here is no concern of a growth.
  for (const kafka::KeyGrowth& growth : order_.growths.list) {
    if (!Belongs(hash, growth.from) || Belongs(hash, growth.to)) continue;
    ++result_.moved_records;
    if (result_.moved_at == 0 || growth.to < result_.moved_at) result_.moved_at = growth.to;
    return;
  }
}

}  // namespace dohle::storage
