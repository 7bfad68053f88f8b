#include "broker/link/offsets/import_rules.h"

#include <algorithm>

#include "fmt/format.h"
#include "lib/base/check.h"

namespace dohle::link {

std::optional<ImportGap> JudgeImport(const GroupImport& group, const coordinator::MirrorOffsets& offsets,
                                     const coordinator::ImportResult& result) {
  using Kind = ImportGap::Kind;
  if (result.error == kafka::ErrorCode::kUnknownTopicId) return ImportGap{Kind::kNotCopied};
  if (result.error == kafka::ErrorCode::kGroupIdNotFound)
    return ImportGap{
        Kind::kFailed,
        "A group of another kind has that name here. Delete it, or exclude it from the link's groups."};
  if (result.error != kafka::ErrorCode::kNone) {
    return ImportGap{Kind::kFailed,
                     fmt::format("The coordinator reports {}. Check the internal topics and the "
                                 "memory limits of groups.",
                                 kafka::Name(result.error))};
  }
  if (result.behind) return ImportGap{Kind::kBehind};
  if (result.unknown) return ImportGap{Kind::kUnstable};
  const bool reads_topic =
      group.active && (group.subscribed.empty() || group.subscribed.contains(offsets.topic));
  const auto is_unfinished = [](const coordinator::MirrorOffsets::Partition& partition) {
    return partition.end < 0 || std::max<int64_t>(partition.offset, 0) < partition.end;
  };
  if (reads_topic && std::ranges::any_of(offsets.partitions, is_unfinished))
    return ImportGap{Kind::kConsuming};
  return std::nullopt;
}

std::string ExplainGap(const std::string& group, const std::string& topic, const ImportGap& gap) {
  static constexpr std::string_view kTexts[] = {
      "have not been imported yet.", "cannot be imported. ",
      "are beyond the records that have arrived. Wait, or reset them on the source if they are beyond its "
      "end too.",
      "are not stable on the source. Wait until the group's transaction has ended.",
      "have not reached the end, and the group has members on the source. Stop them, or let them catch up."};
  DOHLE_CHECK(gap.cause.empty() == (gap.kind != ImportGap::Kind::kFailed));
  return fmt::format("The offsets of group {:.256} in topic {} {}{}", group, topic,
                     kTexts[static_cast<size_t>(gap.kind)], gap.cause);
}

bool MustWait(const GroupImport& group, const coordinator::AwaitedMirror& mirror, bool importable, bool fresh,
              env::MonotonicTime now) {
  DOHLE_CHECK(group.error.has_value() == group.failing_since.has_value());
  const auto gap = group.gaps.find(mirror.topic);
  const bool has_gap = gap != group.gaps.end() && gap->second.kind != ImportGap::Kind::kConsuming;
  if (fresh && !group.error) return has_gap && (importable || mirror.lacks_offset);
  if (importable && (!group.failing_since || now - *group.failing_since < kMaxImportOutage)) return true;
  // An outdated offset repeats records, whereas a missing one makes the consumer reset its position.
  return mirror.lacks_offset && (has_gap || !group.complete);
}

}  // namespace dohle::link
