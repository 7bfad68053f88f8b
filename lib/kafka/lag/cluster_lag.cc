#include "lib/kafka/lag/cluster_lag.h"

#include <utility>

namespace dohle::kafka::lag {

ClusterLagMeter::ClusterLagMeter(std::shared_ptr<client::ClusterClient> client, const env::Clock& clock)
    : client_(std::move(client)), meter_(clock) {}

env::Task<ClusterLag> ClusterLagMeter::Measure(absl::Duration timeout) {
  ClusterLag measured;
  measured.status = co_await groups_.RefreshWithTopics(client_.get(), &topics_);
  std::vector<ConsumerGroup> groups = groups_.groups();
  for (ConsumerGroup& group : groups) group.estimate_start = false;
  std::vector<TopicLeaders> topics = topics_.value_or(std::vector<TopicLeaders>());
  std::shared_ptr<LogReader> reader = std::make_shared<RemoteLogReader>(client_);
  measured.snapshot =
      co_await meter_.Measure(std::move(reader), std::move(topics), std::move(groups), timeout);
  co_return measured;
}

}  // namespace dohle::kafka::lag
