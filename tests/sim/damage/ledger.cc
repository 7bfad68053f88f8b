#include "tests/sim/damage/ledger.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch.h"

namespace dohle::sim {

std::string_view DescribeCopy(Copy copy) {
  switch (copy) {
    case Copy::kNone:
      return "without a copy";
    case Copy::kBehindLoss:
      return "behind a lost record";
    case Copy::kBehindGap:
      return "behind a gap";
    case Copy::kOnDamagedNode:
      return "of a damaged node";
    case Copy::kOnIntactNode:
      return "of an intact node";
    case Copy::kWrittenLater:
      return "written after the damage";
  }
  return "";
}

RecordSet DecodeRecords(std::string_view bytes) {
  RecordSet records;
  while (!bytes.empty()) {
    const auto batch = kafka::BatchCursor(bytes).Next();
    const bool valid = batch && kafka::CheckCrc(*batch).ok();
    // After damaged bytes, the next batch can start at any position.
    bytes.remove_prefix(valid ? batch->bytes().size() : 1);
    if (!valid) continue;
    auto reader = kafka::RecordReader::Open(*batch, 1 << 20);
    for (kafka::Record record; reader.ok() && reader->Next(&record);) {
      records.insert({record.offset.value(), record.timestamp_ms, batch->is_control(),
                      std::string(record.key.value_or("")), std::string(record.value.value_or(""))});
    }
  }
  return records;
}

RecordSet RecordsInLog(const DiskImage& disk, const TopicPartition& partition) {
  const std::string directory = env::JoinPath(kLogDirectory, ToString(partition));
  RecordSet records;
  for (const auto& [path, entry] : disk) {
    if (IsWithin(path, directory) && path.ends_with(".log")) records.merge(DecodeRecords(entry.content));
  }
  return records;
}

RecordSet RecordsOnDisk(const DiskImage& disk, const TopicPartition& partition) {
  const std::string name = ToString(partition);
  RecordSet records;
  for (const auto& [path, entry] : disk) {
    // A broker renames segments and directories shortly before it deletes them.
    if (absl::StrContains(path, name) && absl::StrContains(path, ".log") &&
        !absl::StrContains(path, "delete"))
      records.merge(DecodeRecords(entry.content));
  }
  return records;
}

Ledger LocateCopies(Ledger ledger, const DiskImages& before, const DiskImages& disks,
                    const std::set<size_t>& damaged) {
  for (auto& [partition, records] : ledger) {
    for (size_t node = 0; node < disks.size(); ++node) {
      const RecordSet stored = RecordsInLog(disks[node], partition);
      // A broker cannot know whether a lost record was obsolete, so such a record leaves a gap too.
      RecordSet expected = RecordsInLog(before[node], partition);
      for (const auto& [record, best] : records) expected.insert(record);
      Copy here = damaged.contains(node) ? Copy::kOnDamagedNode : Copy::kOnIntactNode;
      for (const StoredRecord& record : expected) {
        if (!stored.contains(record)) {
          here = Copy::kBehindGap;
        } else if (const auto found = records.find(record); found != records.end()) {
          found->second = std::max(found->second, here);
        }
      }
    }
    bool lost = false;
    for (auto& [record, best] : records) {
      lost = lost || best == Copy::kNone;
      if (lost && best != Copy::kNone) best = Copy::kBehindLoss;
    }
  }
  return ledger;
}

}  // namespace dohle::sim
