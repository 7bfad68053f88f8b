#include "lib/kafka/lag/cluster_lag.h"

#include <algorithm>
#include <map>
#include <utility>

#include "lib/env/for_each_bounded.h"
#include "lib/kafka/lag/verdict_codec.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"

namespace dohle::kafka::lag {
namespace {

constexpr VersionRange kLagExtensionVersions{8, 9};
constexpr size_t kConcurrentCoordinators = 16;

using GroupsById = std::map<std::string_view, ConsumerGroup*>;

env::Task<void> AskCoordinator(client::ClusterClient* client, NodeId coordinator, OffsetFetchRequest request,
                               const GroupsById* groups, ReportedVerdicts* verdicts) {
  const auto response = co_await client->Call<OffsetFetchResponse>(client::Route::Broker(coordinator),
                                                                   std::move(request), kLagExtensionVersions);
  if (!response.ok()) co_return;
  for (const auto& group : response->message.groups) {
    const auto asked = groups->find(group.group_id.view());
    if (asked == groups->end() || asked->second->type == GroupType::kShare) continue;
    for (const auto& topic : group.topics) {
      auto& starts = asked->second->start_offsets[std::string(topic.name.view())];
      for (const auto& partition : topic.partitions) {
        if (partition.committed_offset >= 0) starts[partition.partition_index] = partition.committed_offset;
      }
    }
  }
  if (!response->message.lag_verdicts) co_return;
  for (const auto& reported : *response->message.lag_verdicts) {
    const std::string_view id = reported.group_id.view();
    if (groups->contains(id)) (*verdicts)[std::string(id)] = DecodeVerdict(reported);
  }
}

}  // namespace

env::Task<ReportedVerdicts> AskCoordinators(client::ClusterClient* client, std::vector<ConsumerGroup>* groups,
                                            const std::vector<TopicLeaders>* topics) {
  std::map<std::string_view, size_t> sizes;
  if (topics != nullptr) {
    for (const TopicLeaders& topic : *topics) sizes[topic.topic] = topic.leaders.size();
  }
  const auto lacks_commit = [&](const auto& topic) { return topic.second.size() < sizes[topic.first]; };
  GroupsById asking;
  std::vector<std::string> ids;
  for (ConsumerGroup& group : *groups) {
    if (group.stale) continue;
    asking[group.id] = &group;
    ids.push_back(group.id);
  }
  const std::vector<StatusOr<NodeId>> coordinators = co_await client->FindCoordinators(ids);
  std::map<NodeId, OffsetFetchRequest> requests;
  for (size_t i = 0; i < ids.size(); ++i) {
    if (!coordinators[i].ok()) continue;
    OffsetFetchRequest& request = requests[*coordinators[i]];
    request.lag_verdicts = true;
    auto& entry = request.groups.emplace_back();
    entry.group_id = Text::Copy(ids[i]);
    entry.topics.emplace();
    const ConsumerGroup& group = *asking[ids[i]];
    if (group.type == GroupType::kShare || std::ranges::none_of(group.topics, lacks_commit)) continue;
    request.lag_positions = true;
    entry.topics.reset();  // Null requests all topics.
  }
  ReportedVerdicts verdicts;
  auto next = requests.begin();
  const auto ask = [&](size_t) {
    auto& entry = *next++;
    return AskCoordinator(client, entry.first, std::move(entry.second), &asking, &verdicts);
  };
  co_await env::ForEachBounded(requests.size(), kConcurrentCoordinators, ask);
  co_return verdicts;
}

std::shared_ptr<const LagSnapshot> WithVerdicts(std::shared_ptr<const LagSnapshot> snapshot,
                                                const ReportedVerdicts& verdicts) {
  if (verdicts.empty()) return snapshot;
  const auto changed = std::make_shared<LagSnapshot>(*snapshot);
  for (GroupSize& group : changed->groups) {
    const auto reported = verdicts.find(group.group);
    if (reported == verdicts.end()) continue;
    if (reported->second.verdict != Verdict::kUnknown || group.verdict.verdict == Verdict::kUnknown)
      group.verdict = reported->second;
  }
  return changed;
}

env::Task<ClusterLag> MeasureAsClient(LagMeter* meter, std::shared_ptr<client::ClusterClient> client,
                                      std::vector<TopicLeaders> topics, std::vector<ConsumerGroup> groups,
                                      absl::Duration timeout) {
  for (ConsumerGroup& group : groups) group.estimate_start = false;
  const ReportedVerdicts verdicts = co_await AskCoordinators(client.get(), &groups, &topics);
  std::shared_ptr<LogReader> reader = std::make_shared<RemoteLogReader>(std::move(client));
  ClusterLag measured;
  measured.snapshot =
      co_await meter->Measure(std::move(reader), std::move(topics), std::move(groups), timeout);
  measured.snapshot = WithVerdicts(std::move(measured.snapshot), verdicts);
  measured.verdicts_reported = !verdicts.empty();
  co_return measured;
}

ClusterLagMeter::ClusterLagMeter(std::shared_ptr<client::ClusterClient> client, const env::Clock& clock)
    : client_(std::move(client)), meter_(clock) {}

env::Task<ClusterLag> ClusterLagMeter::Measure(absl::Duration timeout) {
  const Status status = co_await groups_.RefreshWithTopics(client_.get(), &topics_);
  std::vector<ConsumerGroup> groups = groups_.groups();
  std::vector<TopicLeaders> topics = topics_.value_or(std::vector<TopicLeaders>());
  ClusterLag measured =
      co_await MeasureAsClient(&meter_, client_, std::move(topics), std::move(groups), timeout);
  measured.status = status;
  co_return measured;
}

}  // namespace dohle::kafka::lag
