#include "lib/recovery/proposal.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/time/time.h"

namespace dohle::recovery {
namespace {

bool CanVote(const Report& node, const Report& best) {
  const auto voter = best.voters.find(node.node);
  return voter != best.voters.end() && node.controller && !node.abstains &&
         (voter->second.empty() || voter->second == node.directory);
}

// Returns a heading and one line for each topic of `partitions`. The size is limited, because a status holds the text.
std::string ListPartitions(const std::vector<const Placement*>& partitions, std::string_view problem) {
  constexpr size_t kMaxTopics = 50, kMaxIndexes = 50, kMaxTopicBytes = 249;
  if (partitions.empty()) return "";
  // The internal topics are last.
  std::map<std::pair<bool, std::string_view>, std::vector<int32_t>> by_topic;
  for (const Placement* each : partitions)
    by_topic[{each->topic.starts_with("__"), each->topic}].push_back(each->partition);
  std::string text = fmt::format("{} {} {}:\n", partitions.size(),
                                 partitions.size() == 1 ? "partition has" : "partitions have", problem);
  size_t topics = 0;
  for (auto& [key, indexes] : by_topic) {
    if (++topics > kMaxTopics)
      return text + fmt::format("  {} more topics are affected.\n", by_topic.size() - kMaxTopics);
    std::ranges::sort(indexes);
    const size_t others = indexes.size() - std::min(indexes.size(), kMaxIndexes);
    indexes.resize(indexes.size() - others);
    text += fmt::format("  {}: {}{}\n", key.second.substr(0, kMaxTopicBytes), fmt::join(indexes, ", "),
                        others == 0 ? "" : fmt::format(" and {} more", others));
  }
  return text;
}

std::string DescribePartitions(const Report& best, const std::set<int32_t>& intact) {
  if (!best.placements)
    return fmt::format("Node {} has not listed its partitions, so it is unknown which have survived.\n",
                       best.node);
  const auto survives = [&](int32_t node) { return intact.contains(node); };
  std::vector<const Placement*> lost, outdated;
  for (const Placement& placement : *best.placements) {
    if (std::ranges::none_of(placement.replicas, survives)) {
      lost.push_back(&placement);
    } else if (std::ranges::none_of(placement.complete, survives)) {
      outdated.push_back(&placement);
    }
  }
  if (lost.empty() && outdated.empty()) return "Every partition has a surviving replica that was in sync.\n";
  return ListPartitions(lost, "no surviving replica") +
         ListPartitions(outdated, "only surviving replicas that may lack records");
}

std::string DescribeProposal(const Proposal& proposal, const std::vector<Report>& reports, const Report& best,
                             size_t voting) {
  std::string text = fmt::format("The metadata quorum has lost its majority: {} of {} voters can vote.\n",
                                 voting, best.voters.size());
  for (const Report& node : reports) {
    text += node.end_offset == 0 ? fmt::format("  Node {} has no metadata.\n", node.node)
                                 : fmt::format("  Node {} has the metadata up to offset {} in epoch {}.\n",
                                               node.node, node.end_offset, node.last_epoch);
  }
  for (const int32_t id : proposal.silent) text += fmt::format("  Node {} does not respond.\n", id);
  const std::string since =
      best.last_record_ms <= 0
          ? fmt::format("offset {}", best.end_offset)
          : absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(best.last_record_ms),
                             absl::UTCTimeZone());
  text += fmt::format(
      "The recovery makes node {} the only voter, and all nodes restart. The following may be lost:\n"
      "  Changes to topics, settings, users and ACLs after {}.\n"
      "  Records that only the lost nodes had.\n",
      best.node, since);
  text += DescribePartitions(best, proposal.request.intact);
  if (proposal.may_return) {
    text +=
        "The nodes that do not respond may still have a majority. If you can start them, do that instead.\n"
        "Otherwise, make sure that they are off, because the cluster splits if they are only unreachable.\n";
  } else if (!proposal.silent.empty()) {
    text += "The nodes that do not respond may have newer data. If you can start them, do that first.\n";
  }
  return text;
}

}  // namespace

StatusOr<Proposal> Propose(const std::vector<Report>& reports, std::set<int32_t> expected,
                           int64_t used_generation) {
  if (const auto leader = std::ranges::find(reports, true, &Report::leads); leader != reports.end()) {
    return FailedPreconditionError("The metadata quorum needs no recovery, because node {} leads it.",
                                   leader->node);
  }
  const auto best = std::ranges::max_element(reports, {}, [](const Report& node) {
    return std::tuple(node.generation(), node.last_epoch, node.end_offset, node.controller, -node.node);
  });
  if (best == reports.end() || best->end_offset == 0) {
    return FailedPreconditionError(
        "No node that responds has the metadata. Start a node whose volume has survived. If no volume has "
        "survived, restore a backup as docs/how-to/disaster-recovery.md describes.");
  }
  Proposal proposal{.request = {.generation = std::max(used_generation, best->generation()) + 1,
                                .survivor = best->node,
                                .directory = best->directory,
                                .end_offset = best->end_offset},
                    .silent = std::move(expected)};
  for (const auto& [id, directory] : best->voters) proposal.silent.insert(id);
  std::set<int32_t> voting;
  for (const Report& node : reports) {
    proposal.silent.erase(node.node);
    (node.end_offset > 0 ? proposal.request.intact : proposal.request.emptied).insert(node.node);
    if (CanVote(node, *best)) voting.insert(node.node);
  }
  const size_t majority = best->voters.size() / 2 + 1;
  if (voting.size() >= majority) {
    return FailedPreconditionError(
        "The metadata quorum needs no recovery, because {} of {} voters can elect a leader. If "
        "they do not, check their logs and the network between them.",
        voting.size(), best->voters.size());
  }
  size_t possible = voting.size();
  for (const int32_t id : proposal.silent) possible += best->voters.count(id);
  proposal.may_return = possible >= majority;
  proposal.description = DescribeProposal(proposal, reports, *best, voting.size());
  return proposal;
}

}  // namespace dohle::recovery
