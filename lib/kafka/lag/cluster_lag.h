// Measures the lag of all groups of a cluster over the Kafka protocol, from Dohle or from Apache Kafka.
//
//   lag::ClusterLagMeter meter(client, clock);
//   const lag::ClusterLag measured = co_await meter.Measure(absl::Seconds(3));
//   for (const lag::GroupLag& group : lag::LagByGroup(*measured.snapshot)) ...
//
// Keep the meter between measurements, because it remembers the records that it has read and the groups whose
// coordinator does not respond. It must be used on the executor of its client, and its calls must not overlap.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/kafka/lag/group_collector.h"
#include "lib/kafka/lag/group_lag.h"
#include "lib/kafka/lag/lag_meter.h"

namespace dohle::kafka::lag {

struct ClusterLag {
  std::shared_ptr<const LagSnapshot> snapshot;  // It is never null. Its `topics` have the bounds of all logs.
  Status status;                                // It is an error if groups or topics may be missing.
  bool verdicts_reported = false;  // False if no coordinator has sent a verdict, as with Apache Kafka.
};

using ReportedVerdicts = std::map<std::string, GroupVerdict, std::less<>>;  // The key is the group's id.

// Returns the verdicts that the coordinators of `groups` publish in their metrics. A group has none if it is stale, or
// if its coordinator fails or is Apache Kafka. Unless `topics` is null, the function also sets `start_offsets` in the
// groups that lack a commit in one of these topics. The arguments must outlive the task.
env::Task<ReportedVerdicts> AskCoordinators(client::ClusterClient* client, std::vector<ConsumerGroup>* groups,
                                            const std::vector<TopicLeaders>* topics);

// Returns `snapshot` with the coordinators' verdicts instead of its own, so that all observers of a group agree. A
// group keeps its own verdict while its coordinator knows none. The function is pure, and may copy the snapshot.
std::shared_ptr<const LagSnapshot> WithVerdicts(std::shared_ptr<const LagSnapshot> snapshot,
                                                const ReportedVerdicts& verdicts);

// Calls LagMeter::Measure() for a client, which never guesses where a running member has started. Dohle's coordinators
// report the positions and the verdicts that their metrics use. With Apache Kafka, such a lag is unknown, and `meter`
// needs some history for a verdict. The status of the result is OK. `meter` must outlive the task.
env::Task<ClusterLag> MeasureAsClient(LagMeter* meter, std::shared_ptr<client::ClusterClient> client,
                                      std::vector<TopicLeaders> topics, std::vector<ConsumerGroup> groups,
                                      absl::Duration timeout);

class ClusterLagMeter {
 public:
  // `clock` must outlive all reads that the meter starts.
  ClusterLagMeter(std::shared_ptr<client::ClusterClient> client, const env::Clock& clock);

  // Reads the groups, then the topics, and then the logs. `timeout` limits the wait for the leaders, as in
  // LagMeter::Measure(). The client's request timeout limits the other requests.
  env::Task<ClusterLag> Measure(absl::Duration timeout);

 private:
  const std::shared_ptr<client::ClusterClient> client_;
  GroupCollector groups_;
  std::optional<std::vector<TopicLeaders>> topics_;
  LagMeter meter_;
};

}  // namespace dohle::kafka::lag
