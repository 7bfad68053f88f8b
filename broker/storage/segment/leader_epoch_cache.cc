#include "broker/storage/segment/leader_epoch_cache.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/endian.h"

namespace dohle::storage {

bool LeaderEpochCache::Assign(LeaderEpoch epoch, Offset start_offset) {
  if (epoch.value() < 0 || start_offset.value() < 0) return false;
  const EpochStart entry{epoch, start_offset};
  if (!entries_.empty() && entries_.back().epoch == epoch && entries_.back().start_offset <= start_offset)
    return false;
  const auto contradicted = std::find_if(entries_.begin(), entries_.end(), [&](const EpochStart& old) {
    return old.epoch >= epoch || old.start_offset >= start_offset;
  });
  entries_.erase(contradicted, entries_.end());
  DOHLE_CHECK(entries_.empty() || (latest() < epoch && entries_.back().start_offset < start_offset));
  entries_.push_back(entry);
  return true;
}

bool LeaderEpochCache::TruncateFromEnd(Offset end_offset) {
  const size_t before = entries_.size();
  while (!entries_.empty() && entries_.back().start_offset >= end_offset) entries_.pop_back();
  return entries_.size() != before;
}

bool LeaderEpochCache::TruncateFromStart(Offset start_offset) {
  const auto above = std::find_if(entries_.begin(), entries_.end(),
                                  [&](const EpochStart& entry) { return entry.start_offset > start_offset; });
  if (above == entries_.begin()) return false;
  const auto holder = above - 1;
  if (holder == entries_.begin() && holder->start_offset == start_offset) return false;
  holder->start_offset = start_offset;
  entries_.erase(entries_.begin(), holder);
  DOHLE_CHECK(entries_.size() == 1 || entries_[0].start_offset < entries_[1].start_offset);
  return true;
}

LeaderEpoch LeaderEpochCache::EpochFor(Offset offset) const {
  const auto above = std::find_if(entries_.begin(), entries_.end(),
                                  [&](const EpochStart& entry) { return entry.start_offset > offset; });
  return above == entries_.begin() ? kNoLeaderEpoch : (above - 1)->epoch;
}

EpochEnd LeaderEpochCache::EndOffsetFor(LeaderEpoch epoch, Offset log_end_offset) const {
  if (epoch.value() < 0 || entries_.empty()) return {kNoLeaderEpoch, kNoOffset};
  // The latest epoch ends at the log end. An even newer epoch is unknown here, so it has no end offset.
  if (epoch == latest()) return {epoch, log_end_offset};
  const auto higher = std::find_if(entries_.begin(), entries_.end(),
                                   [&](const EpochStart& entry) { return entry.epoch > epoch; });
  if (higher == entries_.end()) return {kNoLeaderEpoch, kNoOffset};
  // An epoch that precedes all entries ended where the first known epoch starts.
  if (higher == entries_.begin()) return {epoch, higher->start_offset};
  DOHLE_CHECK((higher - 1)->start_offset < higher->start_offset);
  return {(higher - 1)->epoch, higher->start_offset};
}

uint32_t LeaderEpochCache::CrcBelow(Offset end_offset) const {
  uint32_t crc = 0;
  for (const EpochStart& entry : entries_) {
    if (entry.start_offset >= end_offset) break;
    char bytes[sizeof(int32_t) + sizeof(int64_t)];
    kafka::StoreBigEndian<int32_t>(bytes, entry.epoch.value());
    kafka::StoreBigEndian<int64_t>(bytes + sizeof(int32_t), entry.start_offset.value());
    crc = Crc32cExtend(crc, {bytes, sizeof(bytes)});
  }
  return crc;
}

}  // namespace dohle::storage
