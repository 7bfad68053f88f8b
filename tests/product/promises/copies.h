// Finds the batches of which the volumes have an intact copy. A comparison of the copies before and after a fault shows
// which losses that fault excuses.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "tests/product/promises/history.h"

namespace dohle::product::promises {

struct Copies {
  // Adds the segments of one volume, by path. A segment counts up to its first damaged batch, and only in the
  // directory of a replica. The rest of the segment is added only to `behind_damage`.
  void AddVolume(const std::map<std::string, std::string_view>& files);

  // The base offsets of the batches that are not empty.
  std::set<std::pair<TopicPartition, int64_t>> batches;
  // The lowest and the highest of those offsets in each log.
  std::multimap<TopicPartition, std::pair<int64_t, int64_t>> ranges;
  std::set<sim::RecordId> records;
  // The transactional records whose marker follows them in the same log.
  std::set<sim::RecordId> ended_records;
  // The intact records behind the first damaged batch of a segment, with the base offsets of their batches. A
  // broker appends there until it notices the damage, so a later fault can destroy the only copy of a record.
  std::map<sim::RecordId, std::pair<TopicPartition, int64_t>> behind_damage;
};

// Returns the records of the intact batches in the segments `files`, even if they lie behind damage or are set aside.
std::set<sim::RecordId> FindAllRecords(const std::map<std::string, std::string_view>& files);

// Returns what only `before` has. The caller sets the fields that describe the fault.
Destruction Compare(const Copies& before, const Copies& after);

}  // namespace dohle::product::promises
