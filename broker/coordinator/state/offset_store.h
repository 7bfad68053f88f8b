// OffsetStore holds the committed offsets of a shard's groups, and separately the offsets of open
// transactions. Each offset keeps its older versions until the write of the newest one is committed (see
// runtime/versioned.h). This class is not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/runtime/versioned.h"
#include "broker/coordinator/state/pending_offsets.h"
#include "lib/base/ids.h"
#include "lib/base/string_map.h"

namespace dohle::coordinator {

class OffsetStore {
 public:
  using Partitions = absl::flat_hash_map<int32_t, Versioned<CommittedOffset>>;
  using Topics = StringMap<Partitions>;
  struct StoredGroup {
    Topics topics;
    size_t bytes = 0;  // The estimated memory of the topics and of the newest version of each offset.
  };

  // Stores `offset` as the newest version, which belongs to the write at `position`.
  void Put(std::string_view group, std::string_view topic, int32_t partition, CommittedOffset offset,
           WritePosition position);
  // Erases an offset in the write at `position`. The pending transactional offsets of the partition are
  // discarded too: immediately if `position` is kLoaded, and otherwise when Commit() is called.
  void Erase(std::string_view group, std::string_view topic, int32_t partition, WritePosition position);

  // Returns the offsets of `group`, or null if it has none. An entry may have no visible value, so the caller
  // must check each Versioned.
  const Topics* Find(std::string_view group) const;
  const CommittedOffset* Latest(std::string_view group, std::string_view topic, int32_t partition) const;
  // Returns the value of Latest(), unless it is negative or belongs to a deleted topic with the same name.
  std::optional<int64_t> PositionOf(std::string_view group, std::string_view topic, const Uuid& topic_id,
                                    int32_t partition) const;
  // Returns the versions of one offset in `topics`, which is a result of Find(). Returns null if there are
  // none.
  static const Versioned<CommittedOffset>* FindIn(const Topics* topics, std::string_view topic,
                                                  int32_t partition);
  bool HasAny(std::string_view group) const;  // Considers only the newest versions.
  const StringMap<StoredGroup>& groups() const { return groups_; }

  // Returns the estimated memory of a group's offsets, including the pending ones.
  size_t BytesOf(std::string_view group) const;
  // Returns how much BytesOf() grows, apart from the offsets themselves, if the group commits to `topic`.
  size_t TopicGrowthBytes(std::string_view group, std::string_view topic) const;
  // Returns how much BytesOf() grows if the group commits an offset with `metadata_size` bytes of metadata.
  // The result is 0 if the offset replaces one that is at least as large.
  size_t OffsetGrowthBytes(std::string_view group, std::string_view topic, int32_t partition,
                           size_t metadata_size) const;

  // Marks the versions of `key` up to the write `committed` as committed. `record_offset` is the log offset
  // of that write's record for `key`.
  void Commit(const OffsetKey& key, WritePosition committed, int64_t record_offset);
  // Discards the versions of `key` that are newer than the write `committed`.
  void Revert(const OffsetKey& key, WritePosition committed);

  // Returns the offsets of open transactions (KIP-98).
  PendingOffsets& pending() { return pending_; }
  const PendingOffsets& pending() const { return pending_; }
  // Commits or discards the offsets of `producer`, and returns the affected groups. Call it when the marker and
  // all earlier writes are committed. An offset is discarded in either case if its partition has an offset with a
  // later record in the log. Uncommitted changes follow the marker in the log, so they stay in effect.
  std::vector<std::string> EndTransaction(ProducerId producer, bool commit);

  // Returns the number of offsets whose newest version is not an erasure.
  size_t size() const { return size_; }

 private:
  Versioned<CommittedOffset>* FindSlot(const OffsetKey& key);
  void DropIfVacant(const OffsetKey& key);

  StringMap<StoredGroup> groups_;
  size_t size_ = 0;
  PendingOffsets pending_;
};

}  // namespace dohle::coordinator
