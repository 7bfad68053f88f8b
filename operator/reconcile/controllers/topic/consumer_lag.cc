#include "operator/reconcile/controllers/topic/consumer_lag.h"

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
        std::tie(candidate->seconds, candidate->records) > std::tie(known->seconds, known->records)) {
      known = std::move(candidate);
    }
  }
  for (const kafka::lag::TopicLag& lag : snapshot.lags) {
    for (const kafka::lag::PartitionLag& partition : lag.partitions) {
      if (partition.beyond_end == 0) continue;
      std::optional<api::TopicLag>& known = largest[lag.topic];
      if (!known || -partition.beyond_end < known->records)
        known = api::TopicLag{lag.group, -partition.beyond_end};
    }
  }
  for (auto& [topic, lag] : largest) {
    if (!lag) continue;
    const kafka::lag::GroupSize* size = snapshot.FindGroup(lag->group);
    if (size == nullptr) continue;
    lag->members = size->members;
    lag->verdict = kafka::lag::VerdictName(size->verdict.verdict);
    if (size->verdict.bottleneck != kafka::lag::Bottleneck::kNone)
      lag->bottleneck = kafka::lag::BottleneckName(size->verdict.bottleneck);
    lag->consumers_needed = size->verdict.consumers_needed;
  }
  return largest;
}

}  // namespace dohle::reconcile
