#include "tests/sim/groups/checkers.h"

#include <fmt/format.h>

#include <algorithm>

namespace dohle::sim::groups {
namespace {

using Kind = OffsetOperation::Kind;

double InSeconds(MonotonicTime time) { return absl::ToDoubleSeconds(time - MonotonicTime()); }

std::string FindDoubleOwnership(const PartitionHistory& history) {
  const Tenure* latest = nullptr;
  for (const Tenure& tenure : history.tenures) {
    if (tenure.until <= tenure.from) continue;
    if (latest != nullptr && tenure.from < latest->until) {
      return fmt::format("{} and {} both own it at {:.3f} s", latest->member, tenure.member,
                         InSeconds(tenure.from));
    }
    latest = &tenure;
  }
  return "";
}

std::string FindSkippedRecords(const PartitionHistory& history) {
  int64_t end = 0;
  for (const ProcessedRange& range : history.processed) {
    if (range.first > end)
      return fmt::format("{} skipped the records from {} to {}", range.member, end, range.first - 1);
    end = std::max(end, range.end);
  }
  return "";
}

// A request that timed out can arrive after its sender's next request. The coordinator cannot detect that,
// so it may replace `commit` by such a request. It must reject the late commits of earlier owners, however.
bool MayBeOvertaken(const PartitionHistory& history, const OffsetOperation& commit, int64_t lower_offset) {
  return std::ranges::any_of(history.offsets, [&](const OffsetOperation& late) {
    return late.kind == Kind::kUncertainCommit && late.member == commit.member &&
           late.sent_at < commit.sent_at && late.offset <= lower_offset;
  });
}

std::string FindOffsetRegression(const PartitionHistory& history) {
  std::vector<OffsetOperation> operations = history.offsets;
  std::erase_if(operations, [](const OffsetOperation& one) { return one.kind == Kind::kUncertainCommit; });
  std::vector<OffsetOperation> commits = operations;
  std::erase_if(commits, [](const OffsetOperation& one) { return one.kind == Kind::kFetch; });
  std::ranges::stable_sort(operations, {}, &OffsetOperation::sent_at);
  std::ranges::stable_sort(commits, {}, &OffsetOperation::ended_at);
  auto next = commits.begin();
  const OffsetOperation* highest = nullptr;
  for (const OffsetOperation& operation : operations) {
    for (; next != commits.end() && next->ended_at < operation.sent_at; ++next) {
      if (highest == nullptr || next->offset > highest->offset) highest = &*next;
    }
    if (highest == nullptr || operation.offset >= highest->offset) continue;
    if (MayBeOvertaken(history, *highest, operation.offset)) continue;
    return fmt::format("{} committed offset {} at {:.3f} s, but {} {} offset {} at {:.3f} s", highest->member,
                       highest->offset, InSeconds(highest->ended_at), operation.member,
                       operation.kind == Kind::kFetch ? "fetched" : "committed", operation.offset,
                       InSeconds(operation.ended_at));
  }
  return "";
}

}  // namespace

std::vector<std::string> CheckGroupHistory(const GroupHistory& history) {
  std::vector<std::string> violations;
  for (const auto find : {&FindDoubleOwnership, &FindSkippedRecords, &FindOffsetRegression}) {
    for (const auto& [partition, of_partition] : history.partitions) {
      const std::string violation = find(of_partition);
      if (!violation.empty()) violations.push_back(fmt::format("{}: {}", ToString(partition), violation));
    }
  }
  violations.insert(violations.end(), history.violations.begin(), history.violations.end());
  return violations;
}

std::string FindUnsettledAssignment(const std::vector<MemberSnapshot>& members,
                                    const std::map<std::string, int32_t>& partitions, bool balanced) {
  std::set<TopicPartition> unowned;
  for (const auto& [topic, count] : partitions) {
    const bool wanted = std::ranges::any_of(
        members, [&name = topic](const MemberSnapshot& member) { return member.topics.contains(name); });
    for (int32_t i = 0; wanted && i < count; ++i) unowned.insert({topic, PartitionIndex(i)});
  }
  for (const MemberSnapshot& member : members) {
    for (const TopicPartition& partition : member.owned) {
      if (!member.topics.contains(partition.topic) || unowned.erase(partition) == 0)
        return fmt::format("{} should not own {}", member.name, ToString(partition));
    }
  }
  if (!unowned.empty()) return fmt::format("{} has no owner", ToString(*unowned.begin()));
  if (!balanced || members.empty()) return "";
  const auto [fewest, most] = std::ranges::minmax_element(
      members, {}, [](const MemberSnapshot& member) { return member.owned.size(); });
  if (most->owned.size() <= fewest->owned.size() + 1) return "";
  return fmt::format("{} owns {} partitions, but {} owns {}", most->name, most->owned.size(), fewest->name,
                     fewest->owned.size());
}

std::string FindBacklog(const GroupHistory& history, const TopicPartition& partition, int64_t end) {
  int64_t processed = 0;
  int64_t committed = 0;
  if (const auto found = history.partitions.find(partition); found != history.partitions.end()) {
    for (const ProcessedRange& range : found->second.processed) processed = std::max(processed, range.end);
    for (const OffsetOperation& operation : found->second.offsets) {
      if (operation.kind == Kind::kAcknowledgedCommit) committed = std::max(committed, operation.offset);
    }
  }
  if (processed >= end && committed >= end) return "";
  return fmt::format("{} has {} records, of which {} are processed and {} are committed", ToString(partition),
                     end, processed, committed);
}

}  // namespace dohle::sim::groups
