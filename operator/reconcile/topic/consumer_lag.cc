#include "operator/reconcile/topic/consumer_lag.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace dohle::reconcile {

StringMap<std::optional<api::TopicLag>> LargestLags(const kafka::lag::LagSnapshot& snapshot) {
  StringMap<std::optional<api::TopicLag>> largest;
  for (const kafka::lag::TopicLag& lag : snapshot.lags) {
    std::optional<api::TopicLag> candidate;
    // A backlog of unknown age must not appear as a lag of 0 seconds.
    if (const std::optional<int64_t> records = lag.Records(); records && (*records == 0 || lag.Seconds() > 0))
      candidate = {lag.group, *records, lag.Seconds()};
    const auto [entry, first] = largest.try_emplace(lag.topic, candidate);
    std::optional<api::TopicLag>& known = entry->second;
    if (first || !known) continue;
    if (!candidate ||
        std::tie(candidate->records, candidate->seconds) > std::tie(known->records, known->seconds)) {
      known = std::move(candidate);
    }
  }
  for (auto& [topic, lag] : largest) {
    if (!lag) continue;
    const auto size =
        std::ranges::lower_bound(snapshot.groups, lag->group, {}, &kafka::lag::GroupSize::group);
    if (size == snapshot.groups.end() || size->group != lag->group) continue;
    lag->members = size->members;
    lag->idle_members = size->idle_members;
  }
  return largest;
}

}  // namespace dohle::reconcile
