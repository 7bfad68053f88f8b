// Decides what the import of a group's offsets means for the group's consumers and for a promotion. The functions are
// pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/coordinator/state/offset_import.h"
#include "lib/env/clock.h"
#include "lib/link/messages.h"

namespace dohle::link {

// If a group's offsets could not be read for this long, its consumers get those of the last import.
inline constexpr absl::Duration kMaxImportOutage = absl::Seconds(15);
// This shorter limit applies to a group of which the source has shown no offsets. It may have been created there since.
inline constexpr absl::Duration kMaxUnknownGroupOutage = absl::Seconds(5);
// The source's coordinator hides the offsets of a deleted or forbidden topic, perhaps before its other brokers reveal
// that cause. An imported offset is therefore removed only if it is still missing after this time.
inline constexpr absl::Duration kRemovalDelay = absl::Seconds(1);

// The reason why a group's offsets of one topic are not final.
struct ImportGap {
  enum class Kind {
    kNotCopied,  // The source has offsets, but the topic is no mirror that accepts them.
    kFailed,     // The topic cannot be verified, or the offsets cannot be stored.
    kBehind,     // The records have not arrived.
    kUnstable,   // The source does not reveal an offset, usually because of an open transaction.
    kVanished,   // The source lacks an imported offset, which a later import will remove.
    // The offsets are current, but members on the source are not at the end. Only their lag can delay a promotion.
    kConsuming,
  };
  Kind kind = Kind::kNotCopied;
  std::string cause = {};    // For kFailed, these sentences state the cause and the remedy.
  bool lacks_offset = true;  // False if every partition for which the source has an offset has one here too.
  std::vector<int64_t> positions = {};  // The source's offset in each partition, or -1.
  bool lasting = false;                 // True if the previous read had the same kind and the same positions.
};

// The results of the imports for one group.
struct GroupImport {
  std::string id;
  bool active = false;  // True if the group has members on the source, or may have some.
  std::set<std::string, std::less<>> subscribed =
      {};              // The topics of those members. It is empty if they are unknown.
  bool known = false;  // True if the source lists the group, or it has imported offsets.
  // True if the source was seen to have no offsets beyond the imported ones and those of `gaps`. It is empty if this
  // broker has learned nothing about the group.
  std::optional<bool> complete = {};
  std::map<std::string, ImportGap, std::less<>> gaps = {};  // They are those of the last successful read.
  std::optional<GroupStatus::State> state = {};             // It is empty if the group concerns no mirror.
  // For each topic with ImportResult::vanished, the end of the first of the consecutive imports with that result.
  std::map<std::string, env::MonotonicTime, std::less<>> vanished_since = {};
  bool share = false;
  uint64_t finished = 0;              // The ticket of the newest read whose import has ended.
  std::optional<Problem> error = {};  // It is set while the reads fail.
  // The beginning of the first read after the last successful one. A silent source takes minutes to cause an error.
  std::optional<env::MonotonicTime> unanswered_since = {};
};

// Returns the gap that remains after `offsets` have been imported with `result`.
std::optional<ImportGap> JudgeImport(const GroupImport& group, const coordinator::MirrorOffsets& offsets,
                                     const coordinator::ImportResult& result);

// Returns MirrorOffsets::may_remove for a read that began at `read_at`.
bool MayRemove(const GroupImport& group, const std::string& topic, env::MonotonicTime read_at);

// Returns sentences that name the group, what it lacks and the remedy.
std::string ExplainGap(const std::string& group, const std::string& topic, const ImportGap& gap);

// A mirror whose offsets a consumer has requested.
struct RequestedMirror : coordinator::AwaitedMirror {
  bool importable = true;  // False if the mirror accepts no offsets any more.
  bool imported = false;   // True if the offsets of all groups have been imported at some time.
};

// Returns whether the group is taken to exist only here, so that its consumers do not even wait for an attempt to import.
bool IsLocalGroup(const GroupImport& group, const RequestedMirror& mirror, env::MonotonicTime now);

// Returns whether the group must not use its offsets of `mirror` yet. `fresh` is true if the group's last import
// started after the consumer's request.
bool MustWait(const GroupImport& group, const RequestedMirror& mirror, bool fresh, env::MonotonicTime now);

}  // namespace dohle::link
