// The committed records that a cluster must keep, and pure functions that look for them on disk images. The
// functions do not use the broker's storage code, which is under test.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "lib/base/ids.h"
#include "tests/sim/damage/disk_image.h"

namespace dohle::sim {

// A record or a transaction marker.
struct StoredRecord {
  int64_t offset = 0;
  int64_t timestamp_ms = 0;
  bool marker = false;
  std::string key;
  std::string value;

  friend auto operator<=>(const StoredRecord&, const StoredRecord&) = default;
};
using RecordSet = std::set<StoredRecord>;

// The best copy of a record that is left after the damage, from the worst case to the best.
enum class Copy {
  kNone,
  kBehindLoss,     // Every copy of an earlier record is destroyed.
  kBehindGap,      // Every log that has the record lacks an earlier one, which another log has.
  kOnDamagedNode,  // A damaged node has the record and all earlier ones.
  kOnIntactNode,   // An undamaged node has the record and all earlier ones.
  kWrittenLater,   // The record was acknowledged after the damage.
};
std::string_view DescribeCopy(Copy copy);

// The records that neither DeleteRecords nor compaction may have removed.
using Ledger = std::map<TopicPartition, std::map<StoredRecord, Copy>>;

// Returns the records of the batches in `bytes` that have a valid checksum.
RecordSet DecodeRecords(std::string_view bytes);
// Returns the records in the log of `partition`.
RecordSet RecordsInLog(const DiskImage& disk, const TopicPartition& partition);
// Returns the records of `partition`, including those that a broker has moved aside.
RecordSet RecordsOnDisk(const DiskImage& disk, const TopicPartition& partition);
// Returns `ledger` with the best copy of each record in `disks`. `damaged` holds indexes into `disks`.
// `before` has the disks before the damage and before any power loss.
Ledger LocateCopies(Ledger ledger, const DiskImages& before, const DiskImages& disks,
                    const std::set<size_t>& damaged);

}  // namespace dohle::sim
