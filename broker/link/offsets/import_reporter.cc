#include "broker/link/offsets/import_reporter.h"

#include <algorithm>

#include "broker/link/source_access.h"
#include "lib/kafka/lag/cluster_lag.h"

namespace dohle::link {
namespace {

using GroupTopics = std::set<std::pair<std::string, std::string>>;

constexpr size_t kMaxImportProblems = 5, kMaxBlockersInAdvance = 1000;
constexpr absl::Duration kSourceLagTimeout = absl::Seconds(2);

void AddGroupStatus(const std::string& id, GroupStatus::State state, bool active, ImportReport* report) {
  if (static_cast<size_t>(++report->group_count) <= kMaxListedGroups)
    report->groups.push_back({id.substr(0, 1024), state, active});
}

// Returns whether `gap` is worth a report. Before a promotion, most gaps only show that a group is at work.
bool IsObstacle(const ImportGap& gap, const Mirror& mirror) {
  return mirror.phase != Phase::kCopying || (gap.lasting && gap.kind != ImportGap::Kind::kVanished);
}

// Collects the consequences that the groups of one round have for the mirrors.
struct GroupFindings {
  std::string common_blocker;  // It concerns all topics.
  std::map<std::string, std::string> blockers;
  bool complete = true;              // False if some group may lack offsets of any topic.
  std::set<std::string> incomplete;  // Some group lacks an offset of these topics.
};

// Also adds the groups and their problems to `report`.
GroupFindings ExamineGroups(const ImportRound& round, const std::map<std::string, Mirror>& mirrors,
                            const GroupTopics& caught_up, ImportReport* report) {
  GroupFindings found;
  const auto add_problem = [report](const Problem& problem) {
    if (report->problems.size() < kMaxImportProblems) report->problems.push_back(problem);
  };
  if (round.unlisted) {
    add_problem(*round.unlisted);
    found.common_blocker = round.unlisted->message;
    found.complete = false;
  }
  for (const std::shared_ptr<const GroupImport>& group : round.groups) {
    if (group->error && round.targets.ok()) add_problem(*group->error);
    const bool is_current = !group->error && group->finished >= round.ticket;
    if (!is_current && group->known) found.complete = false;
    if (!is_current && found.common_blocker.empty())
      found.common_blocker =
          group->error ? group->error->message : fmt::format("Group {:.256} is being imported.", group->id);
    for (const auto& [topic, gap] : group->gaps) {
      const bool has_no_lag =
          gap.kind == ImportGap::Kind::kConsuming && caught_up.contains({group->id, topic});
      if (!mirrors.contains(topic) || has_no_lag) continue;
      if (gap.lacks_offset) found.incomplete.insert(topic);
      if (gap.kind == ImportGap::Kind::kFailed)
        add_problem({Reason::kOffsetsNotCopied, topic, -1, ExplainGap(group->id, topic, gap)});
      if (IsObstacle(gap, mirrors.at(topic)) && !found.blockers.contains(topic))
        found.blockers[topic] = ExplainGap(group->id, topic, gap);
    }
    if (group->state) AddGroupStatus(group->id, *group->state, group->active, report);
  }
  return found;
}

}  // namespace

env::Task<GroupTopics> ImportReporter::FindCaughtUp(const ImportRound& round) {
  GroupTopics caught_up;
  if (!round.targets.ok()) co_return caught_up;
  std::vector<kafka::lag::ConsumerGroup> groups;
  std::vector<kafka::lag::TopicLeaders> topics;
  std::set<std::string> names;
  for (const std::shared_ptr<const GroupImport>& group : round.groups) {
    kafka::lag::ConsumerGroup consuming{.id = group->id, .members = 1, .topics = {}};
    if (group->share) consuming.type = kafka::lag::GroupType::kShare;
    for (const auto& [name, gap] : group->gaps) {
      const auto target = round.targets->find(name);
      if (gap.kind != ImportGap::Kind::kConsuming || target == round.targets->end() || target->second.gap ||
          !IsObstacle(gap, target->second.mirror))
        continue;
      if (names.insert(name).second)
        topics.push_back({name, target->second.id, target->second.source_leaders});
      std::map<int32_t, int64_t>& offsets = consuming.topics[name];
      for (size_t i = 0; i < gap.positions.size(); ++i) {
        if (gap.positions[i] >= 0) offsets[static_cast<int32_t>(i)] = gap.positions[i];
      }
    }
    if (!consuming.topics.empty()) groups.push_back(std::move(consuming));
  }
  if (groups.empty()) co_return caught_up;
  const kafka::lag::ClusterLag measured = co_await kafka::lag::MeasureAsClient(
      &lag_meter_, client_, std::move(topics), std::move(groups), kSourceLagTimeout);
  const auto has_no_lag = [](const kafka::lag::PartitionLag& lag) {
    return kafka::lag::CurrentRecords(lag) == 0;
  };
  for (const kafka::lag::TopicLag& lag : measured.snapshot->lags) {
    if (std::ranges::all_of(lag.partitions, has_no_lag)) caught_up.emplace(lag.group, lag.topic);
  }
  co_return caught_up;
}

env::Task<void> ImportReporter::ReportExcluded(const ImportRound& round, const std::set<std::string>& mirrors,
                                               ImportReport* report) {
  const auto described = co_await admin_.DescribeListedGroups(round.excluded);
  const auto is_mirror = [&mirrors](const std::string& topic) { return mirrors.contains(topic); };
  for (size_t i = 0; i < described.size(); ++i) {
    if (described[i].ok() && std::ranges::any_of(described[i]->topics, is_mirror))
      AddGroupStatus(round.excluded[i].id, GroupStatus::State::kExcluded, /*active=*/true, report);
  }
}

env::Task<ImportReport> ImportReporter::Report(const ImportRound& round, const metadata::MetadataImage& image,
                                               const std::set<std::string>& mirrors) {
  ImportReport report;
  co_await ReportExcluded(round, mirrors, &report);
  const GroupTopics caught_up = co_await FindCaughtUp(round);
  std::map<std::string, Mirror> records;
  for (const std::string& name : mirrors) records[name] = *MirrorOf(image, name);
  GroupFindings found = ExamineGroups(round, records, caught_up, &report);
  for (const auto& [name, mirror] : records) {
    TopicImport entry{image.topics.Find(name)->id, mirror.step, found.blockers[name]};
    // The source hides the offsets of a topic that the link may not describe, so no group has a gap for it.
    const bool is_hidden = round.targets.ok() && round.targets->contains(name) && round.targets->at(name).gap;
    if (found.complete && !is_hidden && !found.incomplete.contains(name))
      entry.imported_groups = round.selection_checksum;
    if (mirror.phase != Phase::kCopying) {
      if (is_hidden && entry.blocker.empty())
        entry.blocker = fmt::format("The offsets in topic {} cannot be imported. {}", name,
                                    round.targets->at(name).gap->cause);
      if (!found.common_blocker.empty()) entry.blocker = found.common_blocker;
    } else if (report.topics.size() >= kMaxBlockersInAdvance || !round.targets.ok()) {
      entry.blocker.clear();
    }
    const bool renews_record = entry.imported_groups >= 0 && entry.imported_groups != mirror.imported_groups;
    if (mirror.phase != Phase::kCopying || !entry.blocker.empty() || renews_record)
      report.topics.push_back(std::move(entry));
  }
  co_return report;
}

}  // namespace dohle::link
