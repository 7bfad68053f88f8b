#include "lib/kafka/lag/cluster_lag.h"

#include <algorithm>
#include <map>
#include <utility>

#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"

namespace dohle::kafka::lag {
namespace {

constexpr VersionRange kLagPositionVersions{8, 9};

// Sets `start_offsets` in the groups that lack a commit. After a failure, their lag merely stays unknown.
env::Task<void> AskForLagPositions(client::ClusterClient* client, const std::vector<TopicLeaders>* topics,
                                   std::vector<ConsumerGroup>* groups) {
  std::map<std::string_view, size_t> sizes;
  for (const TopicLeaders& topic : *topics) sizes[topic.topic] = topic.leaders.size();
  const auto lacks_commit = [&](const auto& topic) { return topic.second.size() < sizes[topic.first]; };
  std::map<std::string_view, ConsumerGroup*> asking;
  std::vector<std::string> ids;
  for (ConsumerGroup& group : *groups) {
    if (group.stale || group.type == GroupType::kShare || std::ranges::none_of(group.topics, lacks_commit))
      continue;
    asking[group.id] = &group;
    ids.push_back(group.id);
  }
  if (ids.empty()) co_return;
  const std::vector<StatusOr<NodeId>> coordinators = co_await client->FindCoordinators(ids);
  std::map<NodeId, OffsetFetchRequest> requests;
  for (size_t i = 0; i < ids.size(); ++i) {
    if (!coordinators[i].ok()) continue;
    auto& group = requests[*coordinators[i]].groups.emplace_back();
    group.group_id = Text::Copy(ids[i]);
    group.topics.reset();  // Null requests all topics.
  }
  for (auto& entry : requests) {
    entry.second.lag_positions = true;
    const auto response = co_await client->Call<OffsetFetchResponse>(
        client::Route::Broker(entry.first), std::move(entry.second), kLagPositionVersions);
    if (!response.ok()) continue;
    for (const auto& group : response->message.groups) {
      const auto asked = asking.find(group.group_id.view());
      if (asked == asking.end()) continue;
      for (const auto& topic : group.topics) {
        auto& starts = asked->second->start_offsets[std::string(topic.name.view())];
        for (const auto& partition : topic.partitions) {
          if (partition.committed_offset >= 0) starts[partition.partition_index] = partition.committed_offset;
        }
      }
    }
  }
}

}  // namespace

env::Task<std::shared_ptr<const LagSnapshot>> MeasureAsClient(LagMeter* meter,
                                                              std::shared_ptr<client::ClusterClient> client,
                                                              std::vector<TopicLeaders> topics,
                                                              std::vector<ConsumerGroup> groups,
                                                              absl::Duration timeout) {
  for (ConsumerGroup& group : groups) group.estimate_start = false;
  co_await AskForLagPositions(client.get(), &topics, &groups);
  std::shared_ptr<LogReader> reader = std::make_shared<RemoteLogReader>(std::move(client));
  co_return co_await meter->Measure(std::move(reader), std::move(topics), std::move(groups), timeout);
}

ClusterLagMeter::ClusterLagMeter(std::shared_ptr<client::ClusterClient> client, const env::Clock& clock)
    : client_(std::move(client)), meter_(clock) {}

env::Task<ClusterLag> ClusterLagMeter::Measure(absl::Duration timeout) {
  ClusterLag measured;
  measured.status = co_await groups_.RefreshWithTopics(client_.get(), &topics_);
  std::vector<ConsumerGroup> groups = groups_.groups();
  std::vector<TopicLeaders> topics = topics_.value_or(std::vector<TopicLeaders>());
  measured.snapshot =
      co_await MeasureAsClient(&meter_, client_, std::move(topics), std::move(groups), timeout);
  co_return measured;
}

}  // namespace dohle::kafka::lag
