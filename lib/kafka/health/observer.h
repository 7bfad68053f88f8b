// Collects the Observation of a cluster over the Kafka protocol, from Dohle or from Apache Kafka.
//
//   health::Observer observer(client);
//   const health::Observation observation = co_await observer.Observe(absl::Seconds(3));
//   const health::Assessment assessment = health::Assess(observation, deployment);
//
// An observation costs about seven requests for the cluster and three for each broker. An observer must be used and destroyed
// on the executor of its client, and its calls must not overlap.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "lib/env/task.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/health/observation.h"

namespace dohle::kafka::health {

class Observer {
 public:
  // The observer opens its own connections, to the addresses and with the credentials of `client`.
  explicit Observer(std::shared_ptr<client::ClusterClient> client);

  // Observes the cluster and all of its topics, or only `topics` if that is not empty. The topics must be distinct.
  // `patience` limits each request, so a broker that has not responded by then is silent. The call takes a few
  // times `patience` if the quorum is lost or a broker is frozen.
  env::Task<Observation> Observe(absl::Duration patience, std::vector<std::string> topics = {});

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

// Makes one observation, and closes the connections.
env::Task<Observation> ObserveCluster(std::shared_ptr<client::ClusterClient> client, absl::Duration patience,
                                      std::vector<std::string> topics = {});

// Returns the hanging transactions in `partitions`. It sends two requests to each leader, and more only if a transaction
// is open. It skips the partitions whose offsets cannot be read. `cluster` must outlive the task.
env::Task<StatusOr<std::vector<HangingTransaction>>> FindHangingTransactions(
    client::ClusterClient& cluster, std::vector<client::PartitionWithLeader> partitions);

// Converts a voter or an observer of `quorum`. The function is pure.
Voter VoterOf(const client::QuorumDescription& quorum, const client::QuorumReplica& replica);

}  // namespace dohle::kafka::health
