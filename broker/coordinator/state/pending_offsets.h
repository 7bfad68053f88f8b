// PendingOffsets holds the offsets of open transactions, which take effect only when a marker commits them
// (KIP-98, KIP-447).
//
// An offset is added only when its record is committed in the log, so a running shard applies records and markers
// in the same order as a shard that replays the log. While the record is being written, its partition already
// counts as pending. This class is not thread-safe.
#pragma once

#include <map>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/state/committed_offset.h"
#include "lib/base/ids.h"
#include "lib/base/string_map.h"

namespace dohle::coordinator {

class PendingOffsets {
 public:
  using Offsets = std::map<OffsetKey, CommittedOffset>;

  // Returns the estimated memory of one pending offset.
  static size_t EntryBytes(std::string_view group, std::string_view topic, size_t metadata_size) {
    return 512 + 2 * (group.size() + topic.size()) + metadata_size;
  }

  // These methods enclose the write of an offset's record, whether it succeeds or not. Both must get the same
  // arguments.
  void BeginWrite(const OffsetKey& key, const CommittedOffset& offset);
  void EndWrite(const OffsetKey& key, const CommittedOffset& offset);

  // Stores an offset whose record is in the log. It replaces the producer's earlier offset for `key`.
  void Put(ProducerId producer, const OffsetKey& key, CommittedOffset offset);
  // Removes and returns the offsets of `producer`.
  Offsets Take(ProducerId producer);
  // Removes the offsets of all producers for `key`, because a tombstone follows them in the log.
  void Forget(const OffsetKey& key);

  // The following methods also consider the offsets that are being written.
  bool HasGroup(std::string_view group) const { return bytes_by_group_.contains(group); }
  bool Has(std::string_view group, std::string_view topic, int32_t partition) const;
  std::vector<OffsetKey> KeysOf(std::string_view group) const;
  // Returns every key with the topic ID of its latest offset.
  std::vector<std::pair<OffsetKey, Uuid>> AllKeys() const;
  // Returns the estimated memory of a group's pending offsets.
  size_t BytesOf(std::string_view group) const;

 private:
  struct Users {
    std::set<ProducerId> producers;  // The producers that have an offset for the key.
    size_t writes = 0;               // The number of writes in progress.
    Uuid topic_id;
  };

  void Charge(const OffsetKey& key, const CommittedOffset& offset);
  // Releases the memory of `offset`, and drops the entry of `key` if it has no users left.
  void Release(const OffsetKey& key, const CommittedOffset& offset);

  std::map<ProducerId, Offsets> by_producer_;
  std::map<OffsetKey, Users> by_key_;
  StringMap<size_t> bytes_by_group_;
};

}  // namespace dohle::coordinator
