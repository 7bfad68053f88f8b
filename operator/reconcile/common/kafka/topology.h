// A snapshot of a Kafka cluster: its brokers, its partitions with their replicas, and its metadata quorum.
// The snapshot is the common input of all planners. It is plain, compact data, and 100,000 partitions take
// about 20 MB.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "lib/base/ids.h"
#include "lib/base/uuid.h"

namespace dohle::reconcile {

// A list of brokers. Up to four fit without an allocation, which is enough for most partitions.
using Replicas = absl::InlinedVector<NodeId, 4>;
inline bool Has(absl::Span<const NodeId> nodes, NodeId id) {
  return std::find(nodes.begin(), nodes.end(), id) != nodes.end();
}

// One log directory of a broker.
struct LogDirInfo {
  std::string path;
  // False if the broker reported an error for this directory.
  bool online = true;
  int64_t bytes = 0;  // The total size of the replicas and the stray logs in this directory.
  // The size and the free space of the directory's file system (KIP-827), or -1 if unknown.
  int64_t total_bytes = -1, free_bytes = -1;
  struct Replica {
    uint32_t partition = 0;  // An index into Topology::partitions.
    int64_t bytes = 0;
  };
  std::vector<Replica> replicas;
  // The part of `bytes` that is also in the object store, and that the broker deletes when it needs the
  // space. `droppable_unknown` is true if that amount is not known. tiering/uploaded_bytes.h sets both
  // fields.
  int64_t droppable_bytes = 0;
  bool droppable_unknown = false;
};

// One registered broker. `cordoned` and the fields after it come from the broker's own description of its log
// directories. They keep their defaults if the broker did not respond.
struct BrokerInfo {
  NodeId id = kNoNode;
  std::string rack;                               // The value of broker.rack, or "" if it is not set.
  bool fenced = false;                            // True if the broker is registered but does not serve.
  bool cordoned = false;                          // True if the broker accepts no new replicas (KIP-1066).
  int64_t bytes = 0;                              // The total size of the broker's replicas.
  int64_t disk_bytes = -1, disk_free_bytes = -1;  // The sums over the online directories, or -1 if unknown.
  std::vector<LogDirInfo> log_dirs;               // The log directories that the broker reported.
  std::vector<std::string> failed_directories;    // The paths of the offline log directories (KIP-112).
  // True if the broker is not fenced, but did not describe its log directories.
  bool silent = false;
  int64_t droppable_bytes = 0;  // The sum over `log_dirs`.
  // True if the broker is cordoned and has not yet ruled out a loss of records. It may hold the last copy of
  // some records, or it suspects a loss that the cluster's metadata does not list yet.
  bool has_unreported_losses = false;
  // This set is filled only for a fenced broker. It contains the serving brokers that are in the ISR of one
  // of its partitions, and that have not confirmed flushing their logs since it was fenced.
  std::set<NodeId> unflushed_peers;

  // Returns the space that new records can use. It is meaningful only if `disk_free_bytes` is known.
  int64_t available_bytes() const { return disk_free_bytes + droppable_bytes; }
};

struct TopicInfo {
  std::string name;
  TopicId id;
  // The effective value, whether it is set on the topic or inherited. It may come from a cache. It stays 1 if
  // the topic was just deleted, if the operator may not describe it, or if the cluster has only one broker.
  int32_t min_in_sync_replicas = 1;
  int64_t droppable_bytes = 0;  // The local bytes of all replicas that are also in the object store.
};

// The rates at which producers write to a partition and consumers read from it. Replication is not included.
struct ClientTraffic {
  double in_bytes_per_second = 0, out_bytes_per_second = 0;
};

// One partition and its replicas.
struct PartitionInfo {
  uint32_t topic = 0;  // An index into Topology::topics.
  int32_t index = 0;
  NodeId leader = kNoNode;
  // The first replica is the preferred leader. During a reassignment, the list contains both the old and the
  // new replicas.
  Replicas replicas;
  Replicas in_sync;
  // The replicas that a reassignment is adding and removing. Both are empty if none is in progress.
  Replicas adding, removing;
  // The bytes that a new replica must copy, or 0 if no broker reported a size. Normally this is the size of
  // the largest replica. For a tiered topic, it is only the part that is not uploaded yet, so 0 does not mean
  // that the partition has no records.
  int64_t bytes = 0;
  int64_t copied_bytes = 0;  // The bytes that the replicas in `adding` have copied so far, added up.
  // TrafficHistory::Fill sets both. The steady traffic ignores spikes, and the recent traffic is the last
  // sample.
  ClientTraffic steady_traffic, recent_traffic;
  // For a tiered partition, this is the part of `bytes` that grows with new records and shrinks again with
  // each upload. The balancer does not count it as load.
  int64_t tail_bytes = 0;

  // Returns the number of replicas without those that a reassignment is still adding.
  int32_t replication_factor() const {
    return static_cast<int32_t>(
        std::count_if(replicas.begin(), replicas.end(), [this](NodeId id) { return !Has(adding, id); }));
  }
  // Returns true while a reassignment is in progress.
  bool reassigned() const { return !adding.empty() || !removing.empty(); }
};

// Returns the brokers in `replicas` that are not in `excluded`, in their original order.
inline Replicas ReplicasExcept(const Replicas& replicas, const Replicas& excluded) {
  Replicas rest;
  for (const NodeId id : replicas) {
    if (!Has(excluded, id)) rest.push_back(id);
  }
  return rest;
}

// A voter or an observer of the metadata quorum.
struct QuorumVoter {
  NodeId id = kNoNode;
  DirectoryId directory;        // Zero in a static quorum (kraft.version 0).
  int64_t log_end_offset = -1;  // -1 if unknown.
  // The time since this node last had the leader's entire log. It is 0 for the leader and -1 if unknown.
  int64_t ms_since_caught_up = -1;
};

// Returns true if `voter` is known to have had the leader's entire log within the last `limit_ms`.
inline bool CaughtUpWithin(const QuorumVoter& voter, int64_t limit_ms) {
  return voter.ms_since_caught_up >= 0 && voter.ms_since_caught_up <= limit_ms;
}

struct QuorumInfo {
  NodeId leader = kNoNode;  // The active controller.
  int32_t leader_epoch = -1;
  int64_t high_watermark = -1;
  std::vector<QuorumVoter> voters, observers;
};

// The dynamic broker and topic configurations that throttle replication (KIP-73).
inline constexpr const char* kLeaderThrottle = "leader.replication.throttled.rate";
inline constexpr const char* kFollowerThrottle = "follower.replication.throttled.rate";
inline constexpr const char* kThrottledReplicas = "follower.replication.throttled.replicas";

// The operator starts its lists of throttled replicas with this entry, so that it can recognize them later.
// The entry matches no replica, because no topic has that many partitions.
inline constexpr std::string_view kOperatorListMarker = "2147483647:0";

// Returns true if the operator has written this value of kThrottledReplicas as an explicit list.
inline bool IsOperatorList(std::string_view replicas) { return replicas.starts_with(kOperatorListMarker); }

struct Topology {
  std::string cluster_id;
  std::vector<BrokerInfo> brokers;  // All registered brokers, including fenced ones, sorted by ID.
  std::vector<TopicInfo> topics;
  std::vector<PartitionInfo> partitions;  // Sorted by topic and then by partition index.
  // True while the steady traffic of some partition is still being measured. The steady traffic of such a
  // partition is 0.
  bool traffic_pending = false;
  QuorumInfo quorum;
  // The cluster-wide dynamic broker configuration, or nullopt if unknown.
  std::optional<std::map<std::string, std::string>> broker_defaults;
  // The value of kThrottledReplicas for each topic that sets it, keyed by topic name, or nullopt if unknown.
  // The values are fetched only while a throttle rate is set, or while some topic may still have a list that
  // the operator wrote.
  std::optional<std::map<std::string, std::string>> throttled_topics;
  // The brokers that override the cluster-wide throttle. The value is the lower of the broker's leader and
  // follower rates, in bytes per second. The overrides are fetched only during reassignments and while a
  // cluster-wide throttle is set.
  std::map<NodeId, int64_t> broker_throttles;
  // True if LogDirInfo::droppable_unknown is set for some log directory. The sizes in this snapshot may then
  // include bytes that are already in the object store.
  bool droppable_unknown = false;
  // True if the Cluster sets spec.zones. In that case, no reassignment may reduce the number of racks that a
  // partition spans, not even temporarily.
  bool keeps_racks = false;
  // True if a loss of records is unacknowledged, or nullopt if the list of losses could not be read.
  std::optional<bool> has_losses = false;
};

// Returns the name of a partition, such as "orders-7".
inline std::string NameOf(const Topology& topology, const PartitionInfo& partition) {
  return absl::StrCat(topology.topics[partition.topic].name, "-", partition.index);
}

}  // namespace dohle::reconcile
