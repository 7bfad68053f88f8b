// ClusterAdmin provides the admin operations for the cluster itself: brokers, the metadata quorum, partition
// reassignments, dynamic configuration and feature levels. admin.h has the operations for topics and groups.
//
// It works with Kafka 3.0 and later. An operation that the broker is too old to support returns
// kUnimplemented. Kafka errors are converted to statuses as kafka_status.h describes. The class is not
// thread-safe, and must be used on the executor of its ClusterClient.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/base/uuid.h"
#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::kafka::client {

struct BrokerDescription {
  NodeId id = kNoNode;
  std::string rack;     // Empty if the broker has no rack.
  bool fenced = false;  // Always false before Kafka 4.0, which does not list fenced brokers.
  env::Endpoint endpoint = {};
};
struct ClusterDescription {
  std::string cluster_id;
  std::vector<BrokerDescription> brokers;  // Sorted by id.
};

struct QuorumReplica {
  NodeId id = kNoNode;
  DirectoryId directory;  // Zero in a static quorum and before Kafka 3.9.
  int64_t log_end_offset = -1;
  int64_t last_caught_up_ms = -1;  // A time on the leader's wall clock.
};
struct QuorumDescription {
  NodeId leader = kNoNode;
  int32_t leader_epoch = -1;
  int64_t high_watermark = -1;
  std::vector<QuorumReplica> voters, observers;
};

struct OngoingReassignment {
  std::string topic;
  int32_t partition = 0;
  std::vector<NodeId> adding, removing;
};
struct Reassignment {
  std::string topic;
  int32_t partition = 0;
  std::vector<NodeId> replicas;  // The target replicas. An empty list cancels the reassignment in progress.
};

struct ConfigChange {
  enum class Kind : int8_t { kTopic = 2, kBroker = 4 };  // ConfigResource.Type
  Kind kind = Kind::kBroker;
  // A topic name, a broker id, or an empty string for the cluster-wide broker default.
  std::string name;
  std::string key;
  std::optional<std::string> value;  // nullopt resets the key to its default.
  // If true, a change for one node takes the controller route instead of being sent to that node, which
  // clients may be unable to reach. Only Dohle accepts this, and only for restart permits.
  bool forward_to_controller = false;
};

struct VoterEndpoint {
  NodeId id = kNoNode;
  DirectoryId directory;
  std::string listener;  // The name of the controller listener at `endpoint`.
  env::Endpoint endpoint;
};

struct FeatureDescription {
  std::string name;           // For example, "metadata.version".
  int16_t finalized = 0;      // The level that is in effect in the cluster, or 0 if it is disabled.
  int16_t max_supported = 0;  // The highest level that the responding broker supports.
  int16_t min_supported = 0;
  int64_t epoch = -1;  // It grows when a level changes, and is the same for all features.
};

struct SupportedApi {
  int16_t key = 0;
  VersionRange versions;
};
struct BrokerVersions {
  std::vector<SupportedApi> apis;
  std::vector<FeatureDescription> features;  // They are sorted by name.
};

// Maps a topic and the index of a partition to the result of its election.
using ElectionResults = std::map<std::pair<std::string, int32_t>, Status>;

class ClusterAdmin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  // `source` serves DescribeCluster(), DescribeVersions() and DescribeFeatures().
  explicit ClusterAdmin(ClusterClient& client, Route source = {})
      : client_(client), source_(std::move(source)) {}

  env::Task<StatusOr<ClusterDescription>> DescribeCluster();
  env::Task<StatusOr<QuorumDescription>> DescribeQuorum();
  env::Task<StatusOr<std::vector<OngoingReassignment>>> ListReassignments();
  // Returns the effective value of `key` for each topic, including defaults, in the order of `topics`. The
  // topics must be distinct. A null value is returned as an empty string, and a key that the broker does not
  // report yields kUnavailable.
  env::Task<std::vector<StatusOr<std::string>>> DescribeTopicConfig(std::vector<std::string> topics,
                                                                    std::string key);

  env::Task<StatusOr<BrokerVersions>> DescribeVersions();
  // Returns the features (KIP-584), sorted by name.
  env::Task<StatusOr<std::vector<FeatureDescription>>> DescribeFeatures();

  // Returns the dynamic cluster-wide broker defaults by key. Sensitive values are omitted.
  env::Task<StatusOr<std::map<std::string, std::string>>> DescribeBrokerDefaults();
  // Returns the values of `keys` that are in effect on `broker`, wherever they are set. Keys without a value
  // are omitted. The request goes to that broker, so its advertised address must be reachable. With `only_own`,
  // the result has only the values that are set dynamically for this broker.
  env::Task<StatusOr<std::map<std::string, std::string>>> DescribeBrokerValues(NodeId broker,
                                                                               std::vector<std::string> keys,
                                                                               bool only_own = false);

  // Starts or cancels reassignments, and returns the first Kafka error. The other reassignments may have been
  // applied anyway. A long list takes several requests. If one of them gets no valid response, its error is
  // returned instead, and the remaining requests are not sent. Cancelling a reassignment that is not in
  // progress is not an error.
  env::Task<Status> AlterReassignments(std::vector<Reassignment> reassignments);
  // Requests preferred or unclean elections for `partitions`, or for all partitions if the list is empty. Returns the
  // first error of a whole request, and stores the results that the controller has sent in `*results`, which must
  // outlive the task. An election that is not needed succeeds.
  env::Task<Status> ElectLeaders(std::vector<std::pair<std::string, int32_t>> partitions, bool unclean,
                                 ElectionResults* results);
  // Moves the leadership of `partitions` to their preferred replicas. An empty list means all partitions. It
  // is not an error if the preferred replica is already the leader, or is unavailable so that the current
  // leader stays.
  env::Task<Status> ElectPreferredLeaders(std::vector<std::pair<std::string, int32_t>> partitions);
  // Applies the changes and returns the first error. The changes to each topic or broker are atomic.
  env::Task<Status> AlterConfigs(std::vector<ConfigChange> changes);
  // Adds a voter to the metadata quorum (KIP-853). Succeeds if a voter with this node id already exists.
  env::Task<Status> AddVoter(VoterEndpoint voter);
  // Removes a voter from the metadata quorum. Succeeds without a change if no voter has both this node id and
  // this directory id.
  env::Task<Status> RemoveVoter(NodeId id, DirectoryId directory);
  // Removes a broker's registration. Unless `must_exist` is true, it succeeds if the broker is not registered.
  env::Task<Status> UnregisterBroker(NodeId id, bool must_exist = false);
  // Upgrades a feature to `level`, or downgrades it if that loses no metadata. The change is validated first.
  // If it is valid in neither direction, the error for the upgrade is returned.
  env::Task<Status> UpdateFeature(std::string feature, int16_t level);

 private:
  env::Task<Status> SendFeatures(UpdateFeaturesRequest request);

  ClusterClient& client_;
  Route source_;
};

}  // namespace dohle::kafka::client
