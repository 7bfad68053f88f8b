#include "broker/link/offsets/import_rules.h"

#include <algorithm>

#include "fmt/format.h"
#include "lib/base/check.h"

namespace dohle::link {
namespace {

std::optional<ImportGap> FindGap(const GroupImport& group, const coordinator::MirrorOffsets& offsets,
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
  if (result.vanished) return ImportGap{Kind::kVanished};
  const bool reads_topic =
      group.active && (group.subscribed.empty() || group.subscribed.contains(offsets.topic));
  const auto is_unfinished = [](const coordinator::MirrorOffsets::Partition& partition) {
    return partition.end < 0 || std::max<int64_t>(partition.offset, 0) < partition.end;
  };
  if (reads_topic && std::ranges::any_of(offsets.partitions, is_unfinished))
    return ImportGap{Kind::kConsuming};
  return std::nullopt;
}

bool IsUnansweredFor(const GroupImport& group, absl::Duration duration, env::MonotonicTime now) {
  return group.unanswered_since && now - *group.unanswered_since >= duration;
}

}  // namespace

std::optional<ImportGap> JudgeImport(const GroupImport& group, const coordinator::MirrorOffsets& offsets,
                                     const coordinator::ImportResult& result) {
  std::optional<ImportGap> gap = FindGap(group, offsets, result);
  if (!gap) return gap;
  gap->lacks_offset = result.missing || result.error != kafka::ErrorCode::kNone;
  for (const coordinator::MirrorOffsets::Partition& partition : offsets.partitions)
    gap->positions.push_back(partition.offset);
  const auto previous = group.gaps.find(offsets.topic);
  gap->lasting = previous != group.gaps.end() && previous->second.kind == gap->kind &&
                 previous->second.positions == gap->positions;
  return gap;
}

bool MayRemove(const GroupImport& group, const std::string& topic, env::MonotonicTime read_at) {
  const auto since = group.vanished_since.find(topic);
  return since != group.vanished_since.end() && read_at - since->second >= kRemovalDelay;
}

std::string ExplainGap(const std::string& group, const std::string& topic, const ImportGap& gap) {
  if (gap.kind == ImportGap::Kind::kConsuming &&
      std::ranges::none_of(gap.positions, [](int64_t at) { return at >= 0; })) {
    return fmt::format(
        "Group {:.256} reads topic {} on the source, but has committed no offset there. Stop its members on "
        "the "
        "source. Here, they follow their auto.offset.reset.",
        group, topic);
  }
  static constexpr std::string_view kTexts[] = {
      "have not been imported yet.",
      "cannot be imported. ",
      "are beyond the records that have arrived. Wait, or reset them on the source if they are beyond its "
      "end too.",
      "are not stable on the source. Wait until the group's transaction has ended.",
      "have been removed on the source, and are about to be removed here.",
      "have not reached the end, and the group has members on the source. Stop them, or let them catch up."};
  DOHLE_CHECK(gap.cause.empty() == (gap.kind != ImportGap::Kind::kFailed));
  return fmt::format("The offsets of group {:.256} in topic {} {}{}", group, topic,
                     kTexts[static_cast<size_t>(gap.kind)], gap.cause);
}

bool IsLocalGroup(const GroupImport& group, const RequestedMirror& mirror, env::MonotonicTime now) {
  return mirror.is_own ||
         (!group.known && !group.gaps.contains(mirror.topic) && group.complete.value_or(mirror.imported) &&
          IsUnansweredFor(group, kMaxUnknownGroupOutage, now));
}

bool MustWait(const GroupImport& group, const RequestedMirror& mirror, bool fresh, env::MonotonicTime now) {
  if (IsLocalGroup(group, mirror, now)) return false;
  const auto gap = group.gaps.find(mirror.topic);
  const bool has_gap = gap != group.gaps.end() && gap->second.kind != ImportGap::Kind::kConsuming;
  if (fresh && !group.error) return has_gap && (mirror.importable || mirror.lacks_offset);
  if (mirror.importable && !IsUnansweredFor(group, kMaxImportOutage, now)) return true;
  // An outdated offset repeats records, whereas a missing one makes the consumer reset its position.
  return mirror.lacks_offset &&
         ((has_gap && gap->second.lacks_offset) || !group.complete.value_or(mirror.imported));
}

}  // namespace dohle::link
