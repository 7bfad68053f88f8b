// GroupReplay applies the records of __consumer_offsets to the state of a shard. Any version of Apache Kafka may
// have written these records, and compaction may have removed any record that has a newer one with the same key.
//
// Offsets and classic groups have one record each, which takes effect at once. The state of the other groups is
// spread over many records, whose order is meaningless after compaction. The replay therefore collects the newest
// record of each key, and builds these groups at the end. The class is not thread-safe.
#pragma once

#include <map>
#include <vector>

#include "broker/coordinator/state/shard_core.h"
#include "lib/base/status.h"

namespace dohle::coordinator {

class GroupReplay {
 public:
  // `core` must outlive this object, and must be loading during all calls.
  explicit GroupReplay(ShardCore& core) : core_(core) {}

  // Applies the record at `offset`. A record without a value is a tombstone. `producer` is kNoProducerId unless
  // the record belongs to a transaction.
  //
  // Returns an error for a record that is malformed or has an unknown type or version. The state remains
  // consistent. After an unreadable offset record, the previous offset of that partition stays in effect.
  // Each GroupKind decides about its own records. A record of an unknown type keeps its group from expiring.
  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value);

  // Notes the Record::address of the record with `key`. The last address of a group counts.
  void ReplayAddress(std::string_view key, std::string_view address);
  // Charges the groups to those addresses. Their reservations must have been settled.
  void ChargeAddresses();

  // Builds the collected groups after the last record. If a group has records of several types,
  // the newest record decides. Returns the writes that the caller should append to repair damaged groups.
  std::vector<std::vector<Record>> Finish();

 private:
  struct CollectedGroup {
    NewestRecords records;
    // The offset of a classic group's record that has followed one of `records`.
    int64_t classic_offset = -1;
  };

  Status Collect(Offset offset, GroupType type, std::string_view key, std::optional<std::string_view> value);
  Status ReplayClassicGroup(Offset offset, std::string_view key, std::optional<std::string_view> value);
  std::vector<Record> Build(const std::string& group_id, CollectedGroup& collected);

  ShardCore& core_;
  std::map<std::string, CollectedGroup, std::less<>> collected_;
  std::map<std::string, std::string, std::less<>> addresses_;  // The key is the group id.
  StringSet groups_with_unknown_records_;
};

}  // namespace dohle::coordinator
