#include "broker/link/control/link_status.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/link/source_access.h"
#include "lib/base/check.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/link_properties.h"

namespace dohle::link {
namespace {

constexpr size_t kMaxListedProblems = 1000;

void DescribeMirror(const metadata::MetadataImage& image, const LinkState& state, const Mirror& mirror,
                    int64_t now_ms, TopicStatus* status, std::vector<Problem>* problems) {
  const metadata::TopicImage* topic = image.topics.Find(status->name);
  DOHLE_CHECK(topic != nullptr);
  Progress progress = ProgressOf(image, state, *topic, mirror, now_ms);
  const CopyReport& total = progress.total;
  status->phase = mirror.phase;
  if (total.current && !mirror.stopped && mirror.phase != Phase::kFailingOver &&
      !LacksPartitions(*topic, *state.source)) {
    status->lag_records = total.lag_records;
    status->lag_ms = total.behind_ms < 0 ? -1 : AddCount(total.behind_ms, progress.age_ms);
  }
  if (const auto memory = state.memory.find(topic->id); memory != state.memory.end()) {
    status->last_known_lag_records = memory->second.last_known_lag_records;
    status->complete_ms = memory->second.complete_ms;
  }
  if (total.lag_records >= 0) status->last_known_lag_records = total.lag_records;
  status->open_transactions = total.open_transactions;
  status->missed_offsets = mirror.missed_offsets;
  status->blockers = std::move(progress.blockers);
  if (mirror.phase < Phase::kFinishing && !mirror.stopped) {
    // The promotion will meet these obstacles in its last phase, when the producers have been stopped.
    for (std::string& blocker : ImportProgressOf(image, state, topic->id, mirror.step, now_ms).blockers) {
      if (std::ranges::count(status->blockers, blocker) == 0) status->blockers.push_back(std::move(blocker));
    }
  }
  status->warnings = TopicWarnings(status->name, image.configs.Topic(status->name));
  if (mirror.phase == Phase::kFinishing && status->blockers.empty())
    status->blockers.push_back("The controller is comparing the end offsets with the source's again.");
  if (mirror.stopped) problems->push_back(*mirror.stopped);
  problems->insert(problems->end(), progress.problems.begin(), progress.problems.end());
}

// Returns the problem that the source's `listed` topic shows for the local topic that `status` describes.
std::optional<Problem> ProblemOfListing(const metadata::MetadataImage& image, const LinkState& state,
                                        const ListedTopic& listed, const TopicStatus& status) {
  const std::string& name = status.name;
  if (status.phase > Phase::kFailingOver && !state.source->Selects(name)) return std::nullopt;
  if (WasPromoted(image, name, state.source->cluster_id)) {
    const std::optional<Promotion>& promotion = status.promotion;
    if (!promotion || listed.end_offsets <= promotion->end_offsets) return std::nullopt;
    return Problem{
        Reason::kSourceWritten, name, -1,
        fmt::format("The source's topic {} has records that were not copied before its {}. Move its "
                    "remaining producers, and recover the records, which `dohle link verify --source "
                    "ADDRESS` locates. Then "
                    "exclude the topic from the link.",
                    name, promotion->failover ? "failover" : "promotion")};
  }
  if (status.phase > Phase::kFailingOver && image.topics.ids.Contains(name)) {
    return Problem{
        Reason::kNameExists, name, -1,
        fmt::format("The topic {0} is not copied, because a local topic has that name. Exclude it from the "
                    "link, or discard the local records with `dohle topic delete {0} --ignore-operator`.",
                    name)};
  }
  const auto failure = state.failures.find(name);
  return failure == state.failures.end() ? listed.problem : failure->second;
}

void DescribeGroups(const metadata::MetadataImage& image, const LinkState& state, int64_t now_ms,
                    LinkStatus* status) {
  const metadata::TopicImage* shards = image.topics.Find(kafka::kConsumerOffsetsTopic);
  for (const auto& [broker, received] : state.reports) {
    const ImportReport& report = received.offsets;
    if (!IsFromLeader(shards, broker, received, report.shards, now_ms)) continue;
    status->groups.insert(status->groups.end(), report.groups.begin(), report.groups.end());
    status->group_count += std::clamp(report.group_count, 0, INT32_MAX - status->group_count);
    status->problems.insert(status->problems.end(), report.problems.begin(), report.problems.end());
  }
  std::ranges::sort(status->groups, {}, &GroupStatus::name);
  status->groups.resize(std::min(status->groups.size(), kMaxListedGroups));
}

// Several nodes usually notice the same problem, and a problem of the whole link explains those of the topics.
std::vector<Problem> DistinctProblems(std::vector<Problem> all) {
  const auto of_link = [](const Problem& each) {
    return each.topic.empty() && each.reason <= Reason::kOtherCluster;
  };
  std::stable_partition(all.begin(), all.end(), of_link);
  std::vector<Problem> distinct;
  std::set<std::pair<Reason, std::string>> seen;
  for (Problem& problem : all) {
    // Only the message of a problem names its group.
    const std::string& subject = problem.topic.empty() && !of_link(problem) ? problem.message : problem.topic;
    if (distinct.size() < kMaxListedProblems && !seen.contains({problem.reason, ""}) &&
        seen.emplace(problem.reason, subject).second)
      distinct.push_back(std::move(problem));
  }
  return distinct;
}

}  // namespace

LinkStatus StatusOfLink(const metadata::MetadataImage& image, const LinkState& state, int64_t now_ms) {
  const SourceView& source = *state.source;
  LinkStatus status;
  status.bootstrap_servers = state.bootstrap_servers;
  status.source_cluster_id = source.cluster_id;
  status.topics_pattern = source.topics_pattern;
  status.exclude_pattern = source.exclude_pattern;
  status.source_listed = source.IsCurrent(now_ms) && source.awaited_until_ms == 0 && source.selection.ok();
  const std::vector<std::string> mirrors = MirrorNames(image);
  const auto report = [&status](Reason reason, std::string_view message) {
    status.problems.push_back({reason, "", -1, std::string(message)});
  };
  if (state.bootstrap_servers.empty()) {
    if (!mirrors.empty()) report(Reason::kNotConfigured, kLinkNotConfigured);
  } else if (source.problem) {
    status.problems.push_back(*source.problem);
  } else if (!source.IsCurrent(now_ms) && now_ms >= source.awaited_until_ms) {
    report(Reason::kSourceUnreachable,
           "The source has not listed its topics in time. Check it and the network.");
  }
  if (!source.selection.ok()) report(Reason::kInvalidSettings, Message(source.selection.status()));

  std::set<std::string> names(mirrors.begin(), mirrors.end());
  for (const auto& [name, cluster_id] : PromotedTopics(image)) names.insert(name);
  for (const auto& [name, listed] : source.topics) {
    if (source.Selects(name) && !(listed.problem && listed.problem->reason == Reason::kTopicDeleted))
      names.insert(name);
  }
  for (const std::string& name : names) {
    TopicStatus& topic = status.topics.emplace_back();
    topic.name = name;
    const metadata::TopicImage* local = image.topics.Find(name);
    const std::optional<Mirror> mirror = local == nullptr ? std::nullopt : MirrorOf(image, name);
    const auto listed = source.topics.find(name);
    topic.partitions = local == nullptr ? 0 : local->partition_count();
    if (mirror) {
      DescribeMirror(image, state, *mirror, now_ms, &topic, &status.problems);
      if (status.source_cluster_id.empty()) status.source_cluster_id = mirror->cluster_id;
    } else if (WasPromoted(image, name,
                           local == nullptr && listed != source.topics.end() ? source.cluster_id : "")) {
      // A promotion from an earlier source does not keep the link from copying a missing topic.
      topic.phase = Phase::kPromoted;
      const metadata::ConfigMap& settings = image.configs.Topic(name);
      if (const auto result = settings.find(kafka::kLinkResultProperty); result != settings.end())
        topic.promotion = Parse<Promotion>(result->second);
      if (topic.promotion) topic.missed_offsets = topic.promotion->missed_offsets;
    } else {
      topic.partitions = listed->second.partitions;
    }
    if (listed == source.topics.end() || (mirror && mirror->stopped)) continue;
    if (auto problem = ProblemOfListing(image, state, listed->second, topic))
      status.problems.push_back(*problem);
  }
  if (!mirrors.empty()) DescribeGroups(image, state, now_ms, &status);
  status.problems = DistinctProblems(std::move(status.problems));
  return status;
}

}  // namespace dohle::link
