// The implementation of KafkaControl that uses the Kafka protocol. It is not thread-safe and must be used on
// one executor.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/base/string_map.h"
#include "lib/env/clock.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/cluster_admin.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/common/kafka/recent_moves.h"

namespace dohle::reconcile {

// The time for which the min.insync.replicas of a topic is cached. Fetching it is expensive with many topics.
//
// With a stale value, a planner may wrongly conclude that a partition can spare a broker. The restart permit
// guards against that: before the active controller grants a permit, it checks the broker's partitions
// against their current min.insync.replicas (see plan/safety.h). A step that
// requests no permit relies on the cached value.
inline constexpr absl::Duration kTopicConfigCacheTtl = absl::Seconds(30);

class KafkaAdminControl : public KafkaControl {
 public:
  // `clusters` and `clock` must outlive this object.
  KafkaAdminControl(KafkaClients& clusters, const env::Clock& clock) : clusters_(clusters), clock_(clock) {}
  env::Task<StatusOr<Topology>> Observe(KafkaAddress bootstrap) override;
  env::Task<StatusOr<std::vector<NodeId>>> ServingBrokers(KafkaAddress bootstrap) override;
  env::Task<Status> ConfirmQuorum(KafkaAddress broker) override;
  env::Task<Status> Execute(KafkaAddress bootstrap, KafkaAction action) override;
  env::Task<Features> DescribeFeatures(KafkaAddress bootstrap) override;
  env::Task<StatusOr<std::vector<std::string>>> SelectTieredTopics(KafkaAddress bootstrap,
                                                                   std::vector<std::string> topics) override;
  env::Task<StatusOr<backup::BackupStatus>> DescribeBackup(KafkaAddress bootstrap) override;
  env::Task<StatusOr<std::vector<kafka::Loss>>> DescribeLosses(KafkaAddress bootstrap) override;
  env::Task<StatusOr<std::vector<kafka::health::HangingTransaction>>> FindHangingTransactions(
      KafkaAddress bootstrap, std::vector<kafka::client::PartitionWithLeader> partitions) override;
  env::Task<CanaryResult> RunCanaryProbe(KafkaAddress bootstrap, int32_t brokers) override;

 private:
  struct Cache {
    std::string cluster_id;
    env::MonotonicTime used_at, fetched_at;
    StringMap<int32_t> min_in_sync_replicas;
    // Until this time, Observe() fetches each topic's list of throttled replicas even if no throttle rate is
    // set, so that leftover lists are found. It is unset before the first fetch.
    std::optional<env::MonotonicTime> lists_due_until;
    RecentMoves moves;
  };
  // Returns the cache for the cluster at `address`. If `cluster_id` differs from the id that the cluster
  // reported before, the cache is first replaced with an empty one.
  std::shared_ptr<Cache> CacheOf(const KafkaAddress& address, const std::string& cluster_id);
  // Sets min_in_sync_replicas for each topic in `topology`. Only values that are missing from the cache or
  // too old are fetched.
  env::Task<Status> AddTopicConfigs(kafka::client::ClusterAdmin& admin, Cache* cache, Topology* topology);

  KafkaClients& clusters_;
  const env::Clock& clock_;
  // The key is KafkaAddress::owner. The cluster id would be an unsafe key, because a tenant could run a fake
  // broker that reports the id of another cluster.
  std::map<std::string, std::shared_ptr<Cache>> caches_;
};

// Combines the responses of a cluster into one Topology. Entries of `reassignments` and `dirs` whose
// partition is not in `topics` are ignored.
//
// The caller must fetch `reassignments` before `topics`. In the opposite order, the temporary replicas of a
// reassignment that completes between the two requests would look permanent. In this order, such a
// reassignment is recognized as complete if it removed a replica, and is otherwise reported as still in
// progress. If a reassignment starts between the two requests, its temporary replicas still look permanent
// for one observation.
Topology TopologyOf(const kafka::client::ClusterDescription& cluster,
                    const std::vector<kafka::client::TopicDescription>& topics,
                    const std::vector<kafka::client::OngoingReassignment>& reassignments,
                    const kafka::client::QuorumDescription& quorum, const kafka::client::LogDirs& dirs);

// Stores the fetched min.insync.replicas of `topics` in `cache`. `values` has one element for each topic.
// Returns an error if a value could not be fetched and is not cached, because a guess could let a rolling
// restart stop too many replicas. Deleted topics and topics that the operator may not describe are skipped.
Status CacheMinInSyncReplicas(const std::vector<std::string>& topics,
                              const std::vector<StatusOr<std::string>>& values, StringMap<int32_t>* cache);

// Converts `action` to the types of the Kafka client.
std::vector<kafka::client::ConfigChange> ToConfigChanges(const AlterConfigs& action);

// Returns true if a cluster-wide replication throttle is set.
bool HasThrottle(const Topology& topology);

// Sets Topology::throttled_topics, or leaves it unset if the configuration of some topic cannot be fetched.
// A topic that no longer exists, or that the operator may not describe, counts as not throttled. `admin` and
// `topology` must outlive the returned task.
env::Task<void> AddThrottledTopics(kafka::client::ClusterAdmin& admin, Topology* topology);

// Returns true if planners need the topic configurations. With a single broker they do not, because there is
// no choice of which broker to stop.
bool WantsTopicConfigs(const Topology& topology);

}  // namespace dohle::reconcile
