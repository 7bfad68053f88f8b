#include "broker/storage/files/damage.h"

#include <fmt/format.h>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace dohle::storage {

std::string Describe(const Damage& damage) {
  const int64_t first = damage.first_offset.value();
  switch (damage.kind) {
    case Damage::Kind::kMissing:
      return fmt::format("the offsets {} to {} are missing", first, damage.end_offset.value() - 1);
    case Damage::Kind::kWrongEpoch:
      return fmt::format("the batch at offset {} has an unexpected leader epoch", first);
    case Damage::Kind::kUnreadable:
      break;
  }
  return fmt::format("the batch at offset {} is corrupt", first);
}

bool IndicatesDamage(const Status& status) {
  return absl::IsNotFound(status) || (absl::IsDataLoss(status) && !env::IsDeviceFailure(status));
}

Status WriteDamageCheckpoint(env::FileSystem& file_system, const std::string& directory,
                             std::span<const Damage> damage) {
  const std::string path = env::JoinPath(directory, kDamageCheckpointFile);
  if (damage.empty()) return file_system.Remove(path);
  // The layout is that of Kafka's checkpoints: a version, a count, and one line for each entry.
  std::string text = fmt::format("0\n{}\n", damage.size());
  for (const Damage& entry : damage) {
    text += fmt::format("{} {} {}\n", static_cast<int>(entry.kind), entry.first_offset.value(),
                        entry.end_offset.value());
  }
  return file_system.WriteFileAtomically(path, text);
}

std::vector<Damage> ReadDamageCheckpoint(env::FileSystem& file_system, const std::string& directory) {
  std::vector<Damage> damage;
  const StatusOr<std::string> text =
      file_system.ReadFileToString(env::JoinPath(directory, kDamageCheckpointFile));
  if (!text.ok()) return damage;
  for (const absl::string_view line : absl::StrSplit(*text, '\n')) {
    const std::vector<absl::string_view> words = absl::StrSplit(line, ' ');
    uint32_t kind = 0;
    int64_t first = 0;
    int64_t end = 0;
    const bool parsed = words.size() == 3 && absl::SimpleAtoi(words[0], &kind) &&
                        absl::SimpleAtoi(words[1], &first) && absl::SimpleAtoi(words[2], &end);
    if (!parsed || kind > static_cast<uint32_t>(Damage::Kind::kWrongEpoch) || first < 0 || end <= first)
      continue;
    damage.push_back({static_cast<Damage::Kind>(kind), Offset(first), Offset(end)});
  }
  return damage;
}

}  // namespace dohle::storage
