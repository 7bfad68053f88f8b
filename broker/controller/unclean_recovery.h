// Chooses the leader of a partition when no replica is known to have all committed records. That happens if all
// in-sync and eligible leader replicas have shut down uncleanly, for example in a power failure. The followers
// truncate their logs to match the new leader, so the controller first compares the logs (KIP-966).
//
// Each heartbeat of a broker describes its replicas of the partitions that have no leader. Such a log cannot
// change until a leader is elected or the broker restarts. The reports travel in heartbeats, because a controller
// may have neither a route to the brokers' listeners nor credentials for them.
//
// Unlike KIP-966, the controller has no timeout. After damage, any replica may hold the last intact copy of a record,
// even one that had left the ISR. The controller therefore waits for all replicas, unless those that were in sync last
// have only crashed.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/controller/decision.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"

namespace dohle::controller {

using LeaderlessLog = kafka::BrokerHeartbeatRequest::LeaderlessLog;

// Stores the logs that each broker described in its last heartbeat. This state is not in the metadata log, so a
// new active controller collects it again. This class is not thread-safe.
class LogReports {
 public:
  // Replaces the report of the broker that sent `heartbeat`. The caller must have checked its broker epoch.
  // Returns true if the heartbeat may allow an election.
  bool Update(const MetadataImage& image, const kafka::BrokerHeartbeatRequest& heartbeat);
  // Returns the log that the current process of `broker` reported in the current leader epoch of `partition`, or
  // null if there is no such report. The result is valid until the next Update().
  const LeaderlessLog* Find(const metadata::BrokerRegistration& broker, const PartitionView& partition) const;
  // Returns true if the current process of `broker` sends heartbeats without reports, as Apache Kafka does.
  bool CannotReport(const metadata::BrokerRegistration& broker) const;

 private:
  struct Report {
    BrokerEpoch broker_epoch{-1};
    bool supported = false;
    std::map<std::pair<TopicId, PartitionIndex>, LeaderlessLog> logs;
  };
  const Report* CurrentReport(const metadata::BrokerRegistration& broker) const;

  std::map<NodeId, Report> reports_;
};

// Returns true if the replica was in sync when its broker stopped, and nothing suggests that it has lost records since.
bool ProvesCompleteness(const LeaderlessLog& log);

// Returns true if `partition` has no leader and no replica that is known to be complete.
//
// If the feature eligible.leader.replicas.version is disabled, the ISR never becomes empty. If its last member
// then shuts down uncleanly, the controller records that in the leader recovery state instead.
bool NeedsUncleanRecovery(const PartitionRegistration& partition);

struct LogComparison {
  // The replicas with the most complete log so far. They are equally good, and are in order of preference.
  Replicas best;
  // The other replicas that have reported a log, starting with the most complete one.
  Replicas behind;
  // The replicas whose logs are still unknown. An election may lose committed records unless this is empty.
  Replicas awaited;
};

// Compares the reported logs of `partition`, which must have no leader. The most complete log has the newest
// epoch in its last batch, and then the highest end offset. The comparison awaits neither an unregistered broker
// nor a minority of logs that are too damaged to be loaded. Nor does it await a fenced broker that had provably left the
// ISR. That proof needs a min.insync.replicas of at least 2, and as many replicas that have only crashed since they were
// in sync. One of them must be the last leader.
//
// The logs of Apache Kafka brokers cannot be compared. Such a replica is the best one if it was the last leader,
// as in Apache Kafka, or if the reported logs have never held a record.
LogComparison CompareLogs(const DecisionContext& context, const PartitionView& partition);

// Returns sentences for the controller's log. They name the brokers for which the replicated partitions without a
// leader are waiting. Partitions that wait for the same brokers share one sentence.
std::vector<std::string> DescribeWaitingPartitions(const DecisionContext& context);

}  // namespace dohle::controller
