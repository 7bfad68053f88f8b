#include "operator/reconcile/cluster/roll_lookout.h"

#include <algorithm>
#include <utility>

namespace dohle::reconcile {
namespace {

// The minimum time between probes. During a rolling restart, the Cluster is reconciled more often than this.
constexpr int64_t kBetweenSongsMs = 500;

}  // namespace

env::Task<void> RollLookout::Listen(std::shared_ptr<const ClusterResource> cluster, std::string bootstrap) {
  const k8s::ObjectName name = cluster->meta.name;
  const bool wanted = cluster->spec.roll.canary && cluster->spec.brokers > 1 && !cluster->spec.paused;
  if (!wanted || !rolls_[name].under_way) {
    rolls_[name].failing_since_ms = -1;
    co_return;
  }
  if (NowMs() < rolls_[name].next_song_ms) co_return;
  CanarySong song = co_await kafka_.Sing(std::move(bootstrap), cluster->spec.brokers);
  Roll& roll = rolls_[name];
  const int64_t now_ms = NowMs();
  roll.next_song_ms = now_ms + kBetweenSongsMs;
  if (song.status.ok()) {
    roll.failing_since_ms = -1;
  } else if (roll.failing_since_ms < 0) {
    roll.failing_since_ms = now_ms;
  }
  roll.longest_song = std::max(roll.longest_song, song.longest);
  roll.song = std::move(song);
}

std::string RollLookout::WhyHold(const ClusterSighting& seen, const std::vector<RollBroker>& brokers) {
  Roll& roll = rolls_[seen.cluster->meta.name];
  RollSight sight;
  sight.now_ms = NowMs();
  sight.under_way = std::any_of(seen.steps.begin(), seen.steps.end(),
                                [](const PlannedStep& step) { return step.restarts != kNoNode; });
  sight.all_ready = std::all_of(brokers.begin(), brokers.end(), [](const auto& b) { return b.ready; });
  if (seen.facts_status.ok()) {
    sight.leaderless = seen.facts.offline_partitions;
    sight.behind = PartitionsBehind(seen.topology);
  }
  if (sight.under_way && !roll.under_way) roll.longest_song = absl::ZeroDuration();
  roll.under_way = sight.under_way;
  if (roll.failing_since_ms >= 0) sight.canary_failing_ms = sight.now_ms - roll.failing_since_ms;
  sight.canary_trouble = Message(roll.song.status);
  return roll.watch.Look(sight);
}

bool RollLookout::Rolls(const k8s::ObjectName& cluster) const {
  const auto roll = rolls_.find(cluster);
  return roll != rolls_.end() && roll->second.under_way;
}

std::map<k8s::ObjectName, absl::Duration> RollLookout::Canaries() const {
  std::map<k8s::ObjectName, absl::Duration> canaries;
  for (const auto& [name, roll] : rolls_) {
    if (roll.longest_song > absl::ZeroDuration()) canaries[name] = roll.longest_song;
  }
  return canaries;
}

}  // namespace dohle::reconcile
