// OffsetStore holds the committed offsets of a shard's groups, and separately the offsets of open
// transactions. Each offset keeps its older versions until the write of the newest one is committed (see
// runtime/versioned.h). This class is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/coordinator/runtime/versioned.h"
#include "lib/base/ids.h"
#include "lib/base/string_map.h"
#include "lib/base/uuid.h"

namespace dohle::coordinator {

inline constexpr int64_t kNoExpiry = -1;
inline constexpr int64_t kNotWrittenYet = INT64_MAX;

struct CommittedOffset {
  int64_t offset = 0;
  int64_t commit_timestamp_ms = 0;
  // The expiry time that the client requested. Only versions 2 to 4 of OffsetCommit can set it.
  int64_t expire_timestamp_ms = kNoExpiry;
  int64_t record_offset = kNotWrittenYet;  // The position of this commit's record in the log.
  Uuid topic_id;                           // Zero if the topic ID is unknown.
  int32_t leader_epoch = -1;
  std::string metadata;
};

struct OffsetKey {
  std::string group;
  std::string topic;
  int32_t partition = 0;

  friend auto operator<=>(const OffsetKey&, const OffsetKey&) = default;
};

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
  // Returns the versions of one offset in `topics`, which is a result of Find(). Returns null if there are
  // none.
  static const Versioned<CommittedOffset>* FindIn(const Topics* topics, std::string_view topic,
                                                  int32_t partition);
  bool HasAny(std::string_view group) const;  // Considers only the newest versions.
  const StringMap<StoredGroup>& groups() const { return groups_; }

  // Returns the estimated memory of a group's offsets.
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

  // Stores an offset of an open transaction (KIP-98). It takes effect when EndTransaction() commits the
  // transaction.
  void PutTransactional(ProducerId producer, OffsetKey key, CommittedOffset offset);
  // Commits or discards the offsets of `producer`. An offset is discarded in either case if its partition has
  // an offset with a later record in the log, or an uncommitted change.
  void EndTransaction(ProducerId producer, bool commit);
  // Discards all open transactions, so that their offsets never take effect and stable reads do not wait for
  // them.
  void DiscardOpenTransactions();
  bool HasOpenTransactions(std::string_view group) const;
  bool HasOpenTransaction(std::string_view group, std::string_view topic, int32_t partition) const;
  // Returns the partitions for which `group` has offsets in open transactions.
  std::vector<OffsetKey> OpenPartitions(std::string_view group) const;
  // Returns the key and the topic ID of every offset in an open transaction.
  std::vector<std::pair<OffsetKey, Uuid>> OpenCommits() const;

  // Returns the number of offsets whose newest version is not an erasure.
  size_t size() const { return size_; }

 private:
  Versioned<CommittedOffset>* FindSlot(const OffsetKey& key);
  void DropIfVacant(const OffsetKey& key);
  void ForgetOpen(const OffsetKey& key);

  StringMap<StoredGroup> groups_;
  size_t size_ = 0;
  std::map<ProducerId, std::map<OffsetKey, CommittedOffset>> transactional_;
  std::map<OffsetKey, std::set<ProducerId>> open_;
};

}  // namespace dohle::coordinator
