#include "lib/kafka/key_order.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/ascii.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/crc32.h"

namespace dohle::kafka {
namespace {

// This is the 32-bit MurmurHash2 with Kafka's seed. Like endian.h, it assumes a little-endian processor.
uint32_t KafkaMurmur2(std::string_view key) {
  constexpr uint32_t kSeed = 0x9747b28c, kMultiplier = 0x5bd1e995;
  uint32_t hash = kSeed ^ static_cast<uint32_t>(key.size());
  for (; key.size() >= 4; key.remove_prefix(4)) {
    uint32_t word = 0;
    std::memcpy(&word, key.data(), 4);
    word *= kMultiplier;
    hash = (hash * kMultiplier) ^ ((word ^ (word >> 24)) * kMultiplier);
  }
  if (!key.empty()) {
    for (size_t i = 0; i < key.size(); ++i) hash ^= uint32_t{static_cast<uint8_t>(key[i])} << (8 * i);
    hash *= kMultiplier;
  }
  hash = (hash ^ (hash >> 13)) * kMultiplier;
  return (hash ^ (hash >> 15)) & 0x7fffffffU;
}

uint32_t AbsoluteFnv1a(std::string_view key) {
  uint32_t hash = 0x811c9dc5;
  for (const char byte : key) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x01000193U;
  return (hash >> 31) != 0 ? 0U - hash : hash;
}

// Removes and returns the text before the first `separator`, or all of it.
std::string_view TakeGrowthField(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

// The metadata stores a value as the client has sent it.
std::string_view WithoutSpaces(std::string_view value) {
  const absl::string_view stripped = absl::StripAsciiWhitespace({value.data(), value.size()});
  return {stripped.data(), stripped.size()};
}

std::optional<KeyGrowth> ParseKeyGrowth(std::string_view text) {
  KeyGrowth growth;
  growth.from = ParseNumber<int32_t>(TakeGrowthField(text, '>')).value_or(0);
  growth.to = ParseNumber<int32_t>(TakeGrowthField(text, ':')).value_or(0);
  if (growth.from <= 0 || growth.to <= growth.from || growth.to % growth.from != 0) return std::nullopt;
  while (!text.empty()) {
    const std::string_view field = TakeGrowthField(text, ',');
    std::optional<Offset>& barrier = growth.barriers.emplace_back();
    if (field == "?") continue;
    const int64_t offset = ParseNumber<int64_t>(field).value_or(-1);
    if (offset < 0) return std::nullopt;
    barrier = Offset(offset);
  }
  if (!growth.barriers.empty() && std::ssize(growth.barriers) != growth.from) return std::nullopt;
  return growth;
}

}  // namespace

std::string_view Name(Partitioner partitioner) {
  if (partitioner == Partitioner::kMurmur2) return "murmur2";
  return partitioner == Partitioner::kCrc32 ? "crc32" : "fnv1a";
}

std::optional<Partitioner> ParsePartitioner(std::string_view name) {
  for (const Partitioner partitioner : kPartitioners) {
    if (name == Name(partitioner)) return partitioner;
  }
  return std::nullopt;
}

uint32_t KeyHash(Partitioner partitioner, std::string_view key) {
  if (partitioner == Partitioner::kMurmur2) return KafkaMurmur2(key);
  return partitioner == Partitioner::kCrc32 ? Crc32Extend(0, key) : AbsoluteFnv1a(key);
}

int32_t RequiredMatchingKeys(int32_t partitions) {
  if (partitions < 2) return INT32_MAX;
  int32_t keys = 0;
  for (int64_t odds = 1; odds < 1'000'000'000; odds *= partitions) ++keys;
  return keys;
}

PartitionerCheck::PartitionerCheck(std::optional<Partitioner> named, const MatchingKeys& keys,
                                   int32_t partitions) {
  const auto best = static_cast<size_t>(std::ranges::max_element(keys) - keys.begin());
  matching_keys = keys[named ? static_cast<size_t>(*named) : best];
  confirmed = matching_keys >= RequiredMatchingKeys(partitions);
  if (keys[best] >= RequiredMatchingKeys(partitions)) verified = kPartitioners[best];
}

KeyGrowth::Stage KeyGrowth::stage() const {
  if (barriers.empty()) return Stage::kPreparing;
  for (const std::optional<Offset>& barrier : barriers) {
    if (!barrier.has_value()) return Stage::kSwitching;
  }
  return Stage::kDone;
}

KeyGrowths KeyGrowths::Parse(std::string_view text, int32_t partition_count) {
  KeyGrowths growths;
  while (!text.empty()) {
    std::optional<KeyGrowth> growth = ParseKeyGrowth(TakeGrowthField(text, ';'));
    if (!growth.has_value() || growths.stage() != KeyGrowth::Stage::kDone) return {};
    if (!growths.list.empty() && growths.list.back().to != growth->from) return {};
    growths.list.push_back(*std::move(growth));
  }
  if (growths.list.empty()) return {};
  const KeyGrowth& last = growths.list.back();
  if ((last.barriers.empty() ? last.from : last.to) != partition_count) return {};
  return growths;
}

std::string KeyGrowths::Encode() const {
  std::string text;
  for (const KeyGrowth& growth : list) {
    if (!text.empty()) text += ';';
    text += std::to_string(growth.from) + '>' + std::to_string(growth.to);
    char separator = ':';
    for (const std::optional<Offset>& barrier : growth.barriers) {
      text += separator;
      text += barrier.has_value() ? std::to_string(barrier->value()) : std::string("?");
      separator = ',';
    }
  }
  return text;
}

KeyGrowth::Stage KeyGrowths::stage() const {
  return list.empty() ? KeyGrowth::Stage::kDone : list.back().stage();
}

std::optional<KeyParent> KeyGrowths::ParentOf(PartitionIndex partition) const {
  for (const KeyGrowth& growth : list) {
    if (partition.value() < growth.from || partition.value() >= growth.to || growth.barriers.empty())
      continue;
    const int32_t parent = partition.value() % growth.from;
    return KeyParent{PartitionIndex(parent), growth.barriers[static_cast<size_t>(parent)]};
  }
  return std::nullopt;
}

bool KeyGrowths::IsClosed(PartitionIndex partition) const {
  const std::optional<KeyParent> parent = ParentOf(partition);
  return parent.has_value() && !parent->barrier.has_value();
}

bool KeyOrder::IsEnabledBy(std::string_view value) {
  return WithoutSpaces(value) == kUnknownPartitioner || ParsePartitioner(WithoutSpaces(value)).has_value();
}

std::optional<KeyOrder> KeyOrder::Of(const Settings& settings, int32_t partition_count) {
  const auto named = settings.find(kPartitionerProperty);
  if (named == settings.end() || !IsEnabledBy(named->second) || partition_count <= 0) return std::nullopt;
  KeyOrder order;
  order.partitioner = ParsePartitioner(WithoutSpaces(named->second));
  order.partitions = partition_count;
  if (const auto late = settings.find(kLateRecordsProperty); late != settings.end())
    order.accepts_late_records = WithoutSpaces(late->second) != kRefuseLateRecords;
  if (const auto stored = settings.find(kGrowthsProperty); stored != settings.end())
    order.growths = KeyGrowths::Parse(stored->second, partition_count);
  return order;
}

}  // namespace dohle::kafka
