// Decides what the import of a group's offsets means for the group's consumers and for a promotion. The functions are
// pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/coordinator/state/offset_import.h"
#include "lib/env/clock.h"
#include "lib/link/messages.h"

namespace dohle::link {

// If a group's offsets could not be read for this long, its consumers get those of the last import.
inline constexpr absl::Duration kMaxImportOutage = absl::Seconds(15);

// The reason why a group's offsets of one topic are not final.
struct ImportGap {
  enum class Kind {
    kNotCopied,  // The source has offsets, but the topic is no mirror that accepts them.
    kFailed,     // The topic cannot be verified, or the offsets cannot be stored.
    kBehind,     // The records have not arrived.
    kUnstable,   // The source does not reveal an offset, usually because of an open transaction.
    kConsuming,  // The offsets are current, but members on the source have not reached the end.
  };
  Kind kind = Kind::kNotCopied;
  std::string cause = {};  // For kFailed, these sentences state the cause and the remedy.
};

// The results of the imports for one group.
struct GroupImport {
  std::string id;
  bool active = false;  // True if the group has members on the source, or may have some.
  std::set<std::string, std::less<>> subscribed =
      {};  // The topics of those members. It is empty if they are unknown.
  // True if the source was seen to have no offsets beyond the imported ones and those of `gaps`.
  bool complete = false;
  std::map<std::string, ImportGap, std::less<>> gaps = {};  // They are those of the last successful read.
  std::optional<GroupStatus::State> state = {};             // It is empty if the group concerns no mirror.
  // These two are set while the reads fail. The time is the beginning of the first such read.
  std::optional<Problem> error = {};
  std::optional<env::MonotonicTime> failing_since = {};
};

// Returns the gap that remains after `offsets` have been imported with `result`.
std::optional<ImportGap> JudgeImport(const GroupImport& group, const coordinator::MirrorOffsets& offsets,
                                     const coordinator::ImportResult& result);

// Returns sentences that name the group, what it lacks and the remedy.
std::string ExplainGap(const std::string& group, const std::string& topic, const ImportGap& gap);

// Returns whether the group must not use its offsets of `mirror` yet. `importable` is false if the mirror accepts no
// offsets any more. `fresh` is true if the group's last import has begun after the consumer's request.
bool MustWait(const GroupImport& group, const coordinator::AwaitedMirror& mirror, bool importable, bool fresh,
              env::MonotonicTime now);

}  // namespace dohle::link
