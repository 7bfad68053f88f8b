// Describes a damaged range of a log, and stores such descriptions in the partition's directory.
//
// The file `dohle-damage-checkpoint` exists only while a log has known damage. Apache Kafka ignores it,
// because its name has none of the suffixes that Kafka's log loader knows.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

inline constexpr std::string_view kDamageCheckpointFile = "dohle-damage-checkpoint";

// A range of offsets whose records a log cannot provide.
struct Damage {
  // The values are stored in the damage checkpoint.
  enum class Kind : uint8_t {
    kUnreadable = 0,  // The bytes are not a valid batch, or they have impossible offsets.
    kMissing = 1,     // The log has no batch for offsets that it should contain.
    kWrongEpoch = 2,  // The batch's leader epoch contradicts the leader epoch checkpoint.
  };

  Kind kind = Kind::kUnreadable;
  Offset first_offset{0};
  // The exclusive end of the range. It is `first_offset + 1` if the extent of the damage is unknown.
  Offset end_offset{0};

  friend bool operator==(const Damage&, const Damage&) = default;
};

// The problems that Log::Open() noticed without reading the whole log.
struct LoadFindings {
  // Records that were present earlier and are missing now.
  std::vector<Damage> missing;
  // Offsets at which the log should be verified.
  std::vector<Offset> suspects;
  // True if flushed records have disappeared since the previous process has used the log. The log then ends
  // below its recovery point, or `missing` has a new entry.
  bool lost_flushed_records = false;
  // True if the index of a segment follows the last log file. That segment has disappeared, and it may have had records
  // that no checkpoint mentions yet.
  bool lost_last_segment = false;
  // True if the directory contains a damage checkpoint from an earlier run. Its entries are included in
  // `suspects` and may be out of date, so the file must be rewritten or removed after they have been
  // verified.
  bool has_damage_checkpoint = false;
  // The entries of that damage checkpoint.
  std::vector<Damage> checkpointed;

  friend bool operator==(const LoadFindings&, const LoadFindings&) = default;
};

// Returns a clause for log messages, such as "the offsets 10 to 19 are missing".
std::string Describe(const Damage& damage);

// Returns true if `status` means that stored bytes are invalid or absent although the device works.
bool IndicatesDamage(const Status& status);

// Replaces the damage checkpoint in `directory` durably, or removes it if `damage` is empty. Blocks.
Status WriteDamageCheckpoint(env::FileSystem& file_system, const std::string& directory,
                             std::span<const Damage> damage);

// Returns the entries of the damage checkpoint in `directory`. Malformed lines are skipped, and an unreadable
// file has no entries, because the scrubber finds the damage again. Blocks.
std::vector<Damage> ReadDamageCheckpoint(env::FileSystem& file_system, const std::string& directory);

}  // namespace dohle::storage
