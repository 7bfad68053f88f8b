#include "tests/product/promises/bucket_damage.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "lib/base/text_list.h"
#include "operator/k8s/object.h"

namespace dohle::product::promises {
namespace {

// Returns the batches of a chunk, whose key ends with "chunks/TOPIC_ID/PARTITION/NAME". Returns nothing for another
// object, or for a topic without clients.
std::optional<Copies> CopiesInChunk(const History& history, std::string_view key, std::string_view content) {
  const size_t at = key.find("/chunks/");
  if (at == std::string_view::npos) return std::nullopt;
  const std::vector<std::string_view> parts = NonEmptyParts(key.substr(at), '/');
  const auto topic = history.topic_names.find(std::string(parts.at(1)));
  if (topic == history.topic_names.end()) return std::nullopt;
  // A chunk begins with the batches of its segment.
  std::map<std::string, std::string_view> files;
  files[fmt::format("/{}-{}/chunk.log", topic->second, parts.at(2))] = content;
  Copies copies;
  copies.AddVolume(files);
  return copies;
}

}  // namespace

bool DamagesObjects(FaultKind kind) {
  return kind == FaultKind::kRemoveObjects || kind == FaultKind::kTruncateObjects ||
         kind == FaultKind::kCorruptObjects;
}

bool EndangersVolumes(FaultKind kind) {
  using enum FaultKind;
  return kind == kDeleteClaim || kind == kEmptyDisk || kind == kRemoveFiles || kind == kCorruptFiles ||
         kind == kLoseNode || kind == kPowerCut || kind == kFullDisk || kind == kFailDisk;
}

void BucketDamage::AfterFault(const Copies& volumes, int64_t now_ms) {
  has_occurred_ = true;
  // A refill or a restore that is still to come may need one of the objects.
  for (Destruction& earlier : history_.destructions) earlier.point_ms = 0;
  // A replica may have verified a chunk just before the fault, and its slow disk then delays the deletion.
  const bool has_slow_disk = std::ranges::any_of(world_.faults(), [](const FaultRecord& record) {
    return record.fault.kind == FaultKind::kSlowDisk && !record.ended;
  });
  const std::map<std::string, std::string>& objects = world_.bucket().objects();
  for (const auto& [key, content] : before_fault_) {
    if (const auto now = objects.find(key); now != objects.end() && now->second == content) continue;
    has_hit_records_ |= key.find("/chunks/") != key.npos || key.find("/packs/") != key.npos;
    const std::optional<Copies> chunk =
        CopiesInChunk(history_, key, originals_.emplace(key, content).first->second);
    if (!chunk) continue;
    Destruction destruction = Compare(*chunk, volumes);
    if (destruction.first_offsets.empty()) {
      // Once a replica has verified the chunk and dropped its records, the others may drop theirs on that evidence.
      const auto has_dropped = [&](const auto& log) {
        const auto range = chunk->ranges.find(log.first);
        return range != chunk->ranges.end() && log.second.first > range->second.first;
      };
      if (!has_slow_disk && std::ranges::none_of(volumes.ranges, has_dropped)) replaceable_.insert(key);
      continue;
    }
    replaceable_.erase(key);
    world_.Note("The fault has destroyed the last copies of batches in " + key);
    destruction.at_ms = now_ms;
    history_.destructions.push_back(std::move(destruction));
  }
}

void BucketDamage::FollowAdvice(std::string_view advice) {
  const bool named = std::ranges::any_of(originals_, [&](const auto& entry) {
    return advice.find(entry.first.substr(entry.first.rfind('/'))) != std::string_view::npos;
  });
  if (!named && advice.find("Restore the journal") == std::string_view::npos) return;
  // Another fault may have taken the copy from which the cluster would have replaced a chunk.
  if (std::ranges::any_of(world_.faults(),
                          [](const FaultRecord& record) { return EndangersVolumes(record.fault.kind); }))
    replaceable_.clear();
  std::erase_if(originals_, [this](const auto& entry) {
    if (replaceable_.contains(entry.first)) return false;
    world_.Note("The administrator restores the object " + entry.first);
    world_.bucket().objects()[entry.first] = entry.second;
    return true;
  });
}

Status BucketDamage::KeepCompletePoints(std::vector<int64_t>& times_ms) {
  const CommandResult listed = world_.RunCommand({"dohle", "backup", "list", "-o", "json"});
  const k8s::Json list = k8s::Json::parse(listed.output, nullptr, /*allow_exceptions=*/false);
  if (listed.exit_code != 0 || !list.contains("periods"))
    return UnavailableError("The restore points cannot be listed: {}", listed.output);
  std::erase_if(times_ms, [&](int64_t ms) {
    for (const k8s::Json& period : k8s::FindList(list, "periods")) {
      if (k8s::FindInt(period, "from", 0) <= ms && ms <= k8s::FindInt(period, "to", 0))
        return !k8s::FindBool(period, "complete", false);
    }
    return true;
  });
  return OkStatus();
}

}  // namespace dohle::product::promises
