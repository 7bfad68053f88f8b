// Maps each record key to the last offset at which it was written, for the log cleaner. It corresponds to
// Kafka's SkimpyOffsetMap, but grows on demand instead of allocating its whole budget at once.
//
// The map stores a 128-bit hash of each key, in slots of 24 bytes. A collision would lose a record, so the
// hash is SipHash with a secret key, which prevents clients from constructing collisions.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::storage {

struct KeyHash {
  uint64_t low = 0;
  uint64_t high = 0;

  friend bool operator==(const KeyHash&, const KeyHash&) = default;
};

// The secret key of the hash function. It should be chosen at random.
struct HashKey {
  uint64_t first = 0;
  uint64_t second = 0;
};

// Returns the 128-bit SipHash-2-4 of `bytes`.
KeyHash HashOf(std::string_view bytes, const HashKey& key);

// A hash table with open addressing, from which entries are never removed. This class is not thread-safe.
class OffsetMap {
 public:
  static constexpr size_t kSlotBytes = 24;

  // The map never uses more than `max_bytes`, even while it grows.
  OffsetMap(uint64_t max_bytes, const HashKey& key);

  // Stores `offset` for `key`, unless the key already has a higher offset. Returns false if the key is new
  // and the map is full.
  bool Put(std::string_view key, Offset offset);
  // Returns the offset of `key`, or kNoOffset if the key is not in the map.
  Offset Get(std::string_view key) const;
  size_t size() const { return used_; }
  uint64_t bytes() const { return slots_.size() * kSlotBytes; }

 private:
  struct Slot {
    KeyHash hash;
    Offset offset{-1};  // It is -1 if the slot is free.
  };
  static_assert(sizeof(Slot) == kSlotBytes);
  // Returns the index of the slot that contains `hash`, or of the free slot in which it belongs.
  size_t FindSlot(const KeyHash& hash) const;
  bool Grow();

  const size_t max_slots_;
  const HashKey key_;
  std::vector<Slot> slots_;
  size_t used_ = 0;
};

}  // namespace dohle::storage
