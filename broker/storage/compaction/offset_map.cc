#include "broker/storage/compaction/offset_map.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "lib/base/check.h"

namespace dohle::storage {
namespace {

constexpr size_t kFirstSlots = 64;

class SipState {
 public:
  explicit SipState(const HashKey& key)
      : v0_(key.first ^ 0x736f6d6570736575u),
        v1_(key.second ^ 0x646f72616e646f6du ^ 0xee),
        v2_(key.first ^ 0x6c7967656e657261u),
        v3_(key.second ^ 0x7465646279746573u) {}

  void Word(uint64_t word) {
    v3_ ^= word;
    Rounds(2);
    v0_ ^= word;
  }
  KeyHash Finish() {
    KeyHash hash;
    v2_ ^= 0xee;
    Rounds(4);
    hash.low = v0_ ^ v1_ ^ v2_ ^ v3_;
    v1_ ^= 0xdd;
    Rounds(4);
    hash.high = v0_ ^ v1_ ^ v2_ ^ v3_;
    return hash;
  }

 private:
  void Rounds(int count) {
    for (; count > 0; --count) {
      v0_ += v1_;
      v1_ = std::rotl(v1_, 13) ^ v0_;
      v0_ = std::rotl(v0_, 32);
      v2_ += v3_;
      v3_ = std::rotl(v3_, 16) ^ v2_;
      v0_ += v3_;
      v3_ = std::rotl(v3_, 21) ^ v0_;
      v2_ += v1_;
      v1_ = std::rotl(v1_, 17) ^ v2_;
      v2_ = std::rotl(v2_, 32);
    }
  }

  uint64_t v0_, v1_, v2_, v3_;
};

}  // namespace

KeyHash HashOf(std::string_view bytes, const HashKey& key) {
  SipState state(key);
  const uint64_t length = bytes.size();
  while (bytes.size() >= sizeof(uint64_t)) {
    uint64_t word;
    std::memcpy(&word, bytes.data(), sizeof(word));
    state.Word(word);
    bytes.remove_prefix(sizeof(word));
  }
  uint64_t last = length << 56;
  for (size_t i = 0; i < bytes.size(); ++i)
    last |= static_cast<uint64_t>(static_cast<uint8_t>(bytes[i])) << (8 * i);
  state.Word(last);
  return state.Finish();
}

OffsetMap::OffsetMap(uint64_t max_bytes, const HashKey& key)
    : max_slots_(static_cast<size_t>(std::max<uint64_t>(max_bytes / kSlotBytes, 2))),
      key_(key),
      slots_(std::min(kFirstSlots, max_slots_)) {}

size_t OffsetMap::FindSlot(const KeyHash& hash) const {
  DOHLE_CHECK(used_ < slots_.size());  // Otherwise, the probe would not terminate.
  size_t i = hash.low % slots_.size();
  while (slots_[i].offset >= Offset(0) && slots_[i].hash != hash) i = i + 1 == slots_.size() ? 0 : i + 1;
  return i;
}

bool OffsetMap::Grow() {
  // The old and the new table exist at the same time, so both count towards the limit.
  if (slots_.size() >= max_slots_) return false;
  const size_t slots = std::min(slots_.size() * 2, max_slots_ - slots_.size());
  if (slots <= slots_.size()) return false;
  for (const Slot& slot : std::exchange(slots_, std::vector<Slot>(slots))) {
    if (slot.offset >= Offset(0)) slots_[FindSlot(slot.hash)] = slot;
  }
  return true;
}

bool OffsetMap::Put(std::string_view key, Offset offset) {
  const KeyHash hash = HashOf(key, key_);
  Slot* slot = &slots_[FindSlot(hash)];
  if (slot->offset < Offset(0)) {
    const auto over = [&](size_t tenths) { return (used_ + 1) * 10 > slots_.size() * tenths; };
    // The table grows at a load of 70%, which keeps the probe sequences short. When it cannot grow any more,
    // it is filled to 90%, like Kafka's default log.cleaner.io.buffer.load.factor.
    if (over(7) && Grow()) slot = &slots_[FindSlot(hash)];
    if (over(9)) return false;
    slot->hash = hash;
    ++used_;
  }
  slot->offset = std::max(slot->offset, offset);
  return true;
}

Offset OffsetMap::Get(std::string_view key) const { return slots_[FindSlot(HashOf(key, key_))].offset; }

}  // namespace dohle::storage
