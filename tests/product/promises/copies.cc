#include "tests/product/promises/copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <iterator>
#include <optional>
#include <vector>

#include "lib/kafka/record.h"
#include "tests/product/promises/reader.h"

namespace dohle::product::promises {
namespace {

// Returns the partition of a path such as "/log/orders-0/00000000000000000000.log".
std::optional<TopicPartition> PartitionOfSegment(std::string_view path) {
  if (!path.ends_with(".log")) return std::nullopt;
  std::string_view directory = path.substr(0, path.rfind('/'));
  directory.remove_prefix(directory.rfind('/') + 1);
  const size_t dash = directory.rfind('-');
  int32_t index = 0;
  const char* end = directory.data() + directory.size();
  if (dash == std::string_view::npos || std::from_chars(directory.data() + dash + 1, end, index).ptr != end)
    return std::nullopt;
  return TopicPartition{std::string(directory.substr(0, dash)), PartitionIndex(index)};
}

std::vector<sim::RecordId> TrackedIdsInBatch(const TopicPartition& partition,
                                             const kafka::RecordBatchView& batch) {
  std::vector<sim::RecordId> ids;
  // A dead letter is no copy from which its record could be recovered.
  if (batch.is_control() || partition.topic.starts_with(kDeadLetterPrefix)) return ids;
  StatusOr<kafka::RecordReader> reader = kafka::RecordReader::Open(batch, 1 << 20);
  for (kafka::Record record; reader.ok() && reader->Next(&record);) {
    if (const sim::RecordId id = IdOf(record); id.tracked()) ids.push_back(id);
  }
  return ids;
}

// Searches `rest` for intact batches at every position, because the damage may have changed a length.
void AddCopiesBehindDamage(const TopicPartition& partition, std::string_view rest, Copies* copies) {
  while (!rest.empty()) {
    const std::optional<kafka::RecordBatchView> batch = kafka::BatchCursor(rest).Next();
    if (!batch || !batch->CrcMatches()) {
      rest.remove_prefix(1);
      continue;
    }
    for (const sim::RecordId& id : TrackedIdsInBatch(partition, *batch))
      copies->behind_damage.try_emplace(id, partition, batch->base_offset().value());
    rest.remove_prefix(batch->size());
  }
}

}  // namespace

void Copies::AddVolume(const std::map<std::string, std::string_view>& files) {
  std::map<std::pair<TopicPartition, int64_t>, std::vector<sim::RecordId>> open_transactions;
  std::map<TopicPartition, std::set<int64_t>> logs;
  for (const auto& [path, content] : files) {
    const std::optional<TopicPartition> partition = PartitionOfSegment(path);
    if (!partition || path.find("/__cluster_metadata-") != std::string::npos) continue;
    kafka::BatchCursor cursor(content);
    std::string_view rest = content;
    for (auto batch = cursor.Next(); batch && batch->CrcMatches(); batch = cursor.Next()) {
      rest = cursor.rest();
      if (batch->record_count() > 0) logs[*partition].insert(batch->base_offset().value());
      std::vector<sim::RecordId>& open = open_transactions[{*partition, batch->producer_id().value()}];
      if (batch->is_control()) {
        ended_records.insert(open.begin(), open.end());
        open.clear();
        continue;
      }
      for (const sim::RecordId& id : TrackedIdsInBatch(*partition, *batch)) {
        records.insert(id);
        if (batch->is_transactional()) open.push_back(id);
      }
    }
    AddCopiesBehindDamage(*partition, rest, this);
  }
  for (const auto& [partition, offsets] : logs) {
    for (const int64_t offset : offsets) batches.emplace(partition, offset);
    ranges.emplace(partition, std::pair(*offsets.begin(), *offsets.rbegin()));
  }
}

std::set<sim::RecordId> FindAllRecords(const std::map<std::string, std::string_view>& files) {
  Copies copies;
  for (const auto& [path, content] : files) {
    if (path.find("/__") == std::string::npos &&
        path.find(fmt::format("/{}", kDeadLetterPrefix)) == std::string::npos)
      AddCopiesBehindDamage({}, content, &copies);
  }
  std::set<sim::RecordId> records;
  for (const auto& [id, batch] : copies.behind_damage) records.insert(id);
  return records;
}

Destruction Compare(const Copies& before, const Copies& after) {
  Destruction destruction;
  const auto destroyed = std::inserter(destruction.records, destruction.records.end());
  std::ranges::set_difference(before.records, after.records, destroyed);
  std::ranges::set_difference(before.ended_records, after.ended_records, destroyed);
  for (const auto& batch : before.batches) {
    if (!after.batches.contains(batch)) destruction.first_offsets.insert(batch);
  }
  for (const auto& [id, batch] : before.behind_damage) {
    if (after.records.contains(id) || after.behind_damage.contains(id)) continue;
    destruction.records.insert(id);
    int64_t& lowest = destruction.first_offsets.insert(batch).first->second;
    lowest = std::min(lowest, batch.second);
  }
  for (const auto& [partition, range] : after.ranges) {
    const auto first = destruction.first_offsets.find(partition);
    if (first != destruction.first_offsets.end() && range.first < first->second &&
        first->second < range.second)
      destruction.holes.insert(partition);
  }
  return destruction;
}

}  // namespace dohle::product::promises
