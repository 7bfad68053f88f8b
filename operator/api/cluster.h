// The spec and the status of the Cluster resource, as plain data.
//
// cluster_fields.cc and cluster_status_fields.cc describe each field once. The CRD (crd.h), decoding with
// defaults (decode.h) and the reference in docs/ are derived from these descriptions. A default-constructed
// struct has the values of an empty spec. Decoding checks the CEL rules of the CRD again, because an object
// may have been stored under an older CRD.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/condition.h"
#include "operator/api/external_access.h"
#include "operator/api/link.h"
#include "operator/api/maintenance.h"
#include "operator/api/object_storage.h"
#include "operator/api/observed.h"
#include "operator/api/pod_template.h"
#include "operator/api/security.h"
#include "operator/api/value_types.h"

namespace dohle::api {

// Selects whether data (claims or a topic) is deleted or kept when its owner is removed.
enum class DeletionPolicy { kDelete, kRetain };

// Configures the automatic expansion of volumes that are getting full.
struct AutoGrow {
  std::string max_size;  // The largest size, as a Kubernetes quantity.
  // A volume grows when more than this percentage of it is used.
  int32_t when_used_percent = 80;
  // The smallest step by which a volume grows, in percent of its current size.
  int32_t step_percent = 25;
  bool operator==(const AutoGrow&) const = default;
};

// One volume of each broker. The volume holds one log directory (log.dirs).
struct StorageVolume {
  std::string name = "data";                      // The claim of broker N is called NAME-CLUSTER-N.
  std::string size = "10Gi";                      // A Kubernetes quantity.
  std::optional<std::string> storage_class_name;  // If unset, a new claim uses the default StorageClass.
  std::optional<AutoGrow> auto_grow;              // If unset, Storage::auto_grow applies.
  bool operator==(const StorageVolume&) const = default;
};

struct Storage {
  std::vector<StorageVolume> volumes = {StorageVolume{}};  // Contains at least one volume.
  // Applies to the volumes that have no auto_grow of their own.
  std::optional<AutoGrow> auto_grow;
  // Selects what happens to the claims when the Cluster is deleted.
  DeletionPolicy deletion_policy = DeletionPolicy::kRetain;
  // Selects what happens to the claims of a broker that is removed.
  DeletionPolicy scale_down_policy = DeletionPolicy::kRetain;
  bool operator==(const Storage&) const = default;
};

enum class ListenerType { kInternal, kNodePort, kLoadBalancer, kGateway };

struct Listener {
  std::string name = "internal";  // Kafka sees this name in upper case.
  int32_t port = 9092;            // The port of the container and of the bootstrap Service.
  ListenerType type = ListenerType::kInternal;
  // The address that brokers advertise to clients. It may contain placeholders (see kAdvertisedPlaceholders
  // in validate.h). If unset, brokers advertise the address of the Pod, the node, the load balancer or
  // the Gateway, depending on `type`.
  std::optional<std::string> advertised_host;
  std::optional<std::string> advertised_port;
  // The node port of the bootstrap Service. If unset, Kubernetes chooses one.
  std::optional<int32_t> node_port;
  ExternalAccess external;
  std::optional<ListenerTls> tls;                        // If unset, the listener does not encrypt.
  std::optional<ListenerAuthentication> authentication;  // If unset, every client is User:ANONYMOUS.
  // A list of networking.k8s.io/v1 NetworkPolicyPeer that may connect. If unset, all peers may.
  RawJson network_policy_peers;
  bool operator==(const Listener&) const = default;
};

// States whether a change by an autoscaler has had the effect that was predicted.
enum class ScalingOutcome { kPending, kHelped, kDidNotHelp };

// A change that an autoscaler has made. It is stored in the status, so that a restarted operator still checks its
// effect, and does not repeat a change that did not help.
struct ScalingChange {
  int32_t from = 0, to = 0;  // The numbers of brokers or partitions.
  int64_t time_ms = 0;       // The Unix time of the change.
  std::string reason;        // The reason of the decision.
  std::string group;         // The consumer group whose lag caused the change, or "".
  // The figure that the change was to improve, before the change and as predicted. `reason` determines the unit.
  double measured = 0, predicted = 0;
  ScalingOutcome outcome = ScalingOutcome::kPending;
  std::string message;  // States the measurement, the prediction, and later the outcome.
  bool operator==(const ScalingChange&) const = default;
};

// A peak of the load for which the autoscaler keeps brokers. The times are Unix times.
struct ExpectedPeak {
  double brokers = 0;  // The brokers that would have been exactly on target.
  int64_t seen_ms = 0, until_ms = 0;
  bool operator==(const ExpectedPeak&) const = default;
};

// The latest decision of the autoscaler of a Cluster or a Topic.
struct AutoscalingStatus {
  int32_t wanted = 0;    // The number of brokers or partitions that the load needs.
  std::string reason;    // One CamelCase word.
  std::string message;   // An explanation with the measurements at the time of the decision.
  int64_t since_ms = 0;  // The Unix time at which `wanted` and `reason` got their current values.
  std::optional<ScalingChange> last_change = {};
  std::optional<ExpectedPeak> recurring_peak = {};  // Only a Cluster has one.
};

inline constexpr int32_t kMaxBrokers = 100;
// The node id of the first dedicated controller. It is higher than the id of any broker.
inline constexpr int32_t kFirstControllerId = 1000;
inline constexpr int32_t kMaxControllers = 9;
inline constexpr int32_t kMetricsPort = 9404;     // Serves /metrics, /healthz and /readyz on every broker.
inline constexpr int32_t kControllerPort = 9093;  // Carries the traffic of the metadata quorum.

enum class BalanceMode { kAuto, kApprove, kDisabled };

inline constexpr const char* kAutoThrottle = "Auto";  // Uses the spare capacity of the network.
inline constexpr const char* kNoThrottle = "Disabled";

// Configures how the operator moves replicas between brokers.
struct Balance {
  // Applies only to moves that even out the load, not to moves that drain a broker, for example.
  BalanceMode mode = BalanceMode::kAuto;
  // The percentage by which the load of a broker may differ from the mean of all brokers.
  int32_t tolerance_percent = 10;
  // The largest number of partitions that are copied at the same time. If it is unset, it follows the number of brokers.
  std::optional<int32_t> max_moves_in_flight;
  // The limit for each broker's reassignment traffic. It is kAutoThrottle, kNoThrottle, or a Kubernetes
  // quantity of bytes per second.
  std::string throttle = kAutoThrottle;
  // The capacity of a broker's network in each direction, as a Kubernetes quantity.
  std::string network_bytes_per_second = "125M";
  bool operator==(const Balance&) const = default;
};

// Configures the autoscaling of brokers. The targets apply in addition to the saturation that the brokers report.
struct ClusterAutoscaling {
  int32_t min_brokers = 1;
  int32_t max_brokers = 0;
  // The target for the traffic of clients to and from each broker, as a Kubernetes quantity.
  std::optional<std::string> target_bytes_per_second;
  // The target for the average use of the brokers' CPU limit, or of their request if there is no limit.
  std::optional<int32_t> target_cpu_percent;
  int32_t target_disk_percent = 80;  // The target for the average use of the brokers' volumes.
  // The time for which the load must require more brokers (out) or fewer brokers (in) before the autoscaler
  // acts. If one is unset, it follows from the time that moving replicas takes.
  std::optional<int32_t> out_stabilization_seconds, in_stabilization_seconds;
  // If true, the autoscaler reports its decisions but does not change `brokers`.
  bool dry_run = false;
  bool operator==(const ClusterAutoscaling&) const = default;
};

// Configures the rolling restart that follows a change to the brokers' settings.
struct Roll {
  // The largest number of brokers that restart at the same time, as a number or as a percentage of all
  // brokers, which is rounded up.
  std::string max_unavailable = "33%";
  // If true, the operator sends test records during the restart, and halts if it cannot read them back.
  bool canary = true;
  // The rolling restart halts if a restarted broker takes longer than this to become ready.
  int32_t ready_timeout_seconds = 600;
  // The time that clients get to reconnect to a broker before another one is stopped.
  int32_t client_reconnect_seconds = 10;
  bool operator==(const Roll&) const = default;
};

// Selects whether the operator carries out repairs, or only describes them in the Cluster's status.
enum class HealingMode { kAuto, kReport };

// Configures how the operator repairs brokers that do not recover on their own.
struct Healing {
  HealingMode mode = HealingMode::kAuto;
  // The operator replaces a claim whose volume has been unusable for this long.
  int32_t replace_after_seconds = 300;
  bool operator==(const Healing&) const = default;
};

// The core/v1 ResourceRequirements of a node for which the spec has none.
inline constexpr const char* kDefaultResources = R"({"requests":{"cpu":"100m","memory":"128Mi"}})";

enum class ControllerMode {
  kCombined,   // Some of the brokers are the voters.
  kDedicated,  // Nodes that have only the controller role are the voters.
};

// Configures the voters of the metadata quorum.
struct Controllers {
  ControllerMode mode = ControllerMode::kCombined;
  std::optional<int32_t> replicas;  // The number of voters, which is odd.
  // The remaining fields apply only to dedicated controllers.
  std::string size = "10Gi";  // The size of each controller's volume, as a Kubernetes quantity.
  std::optional<std::string> storage_class_name;  // If unset, a new claim uses the default StorageClass.
  RawJson resources;                              // If unset, kDefaultResources applies.
  std::optional<PodTemplate> pod_template;        // If unset, the controllers use ClusterSpec::pod_template.

  bool dedicated() const { return mode == ControllerMode::kDedicated; }
  // Returns the number of dedicated controllers, which is 0 in the combined mode.
  int32_t dedicated_replicas() const { return dedicated() ? replicas.value_or(3) : 0; }
  // Returns the number of brokers that vote, if the spec states it.
  std::optional<int32_t> combined_replicas() const { return dedicated() ? std::nullopt : replicas; }
  bool operator==(const Controllers&) const = default;
};

// Selects whether a Cluster without `image` keeps its image or follows the default of an upgraded operator.
enum class DefaultImage { kKeep, kFollow };

// Selects whether feature levels are raised automatically or on approval after an upgrade of the brokers.
enum class FeatureMode { kAuto, kApprove };

struct Upgrade {
  // The time for which all brokers must run a new version before the operator raises the feature levels.
  int32_t soak_seconds = 86'400;
  FeatureMode features = FeatureMode::kAuto;
  DefaultImage default_image = DefaultImage::kKeep;
  bool operator==(const Upgrade&) const = default;
};

struct ClusterSpec {
  int32_t brokers = 1;
  Controllers controllers;
  // If empty, reconcile/decide/upgrading/broker_image.h chooses the image.
  std::string image;
  std::string image_pull_policy = "IfNotPresent";
  Storage storage;
  std::optional<ObjectStorage> object_storage;  // If unset, no topic can be tiered.
  std::optional<ClusterRestore> restore;        // It applies only while the Cluster has no volumes.
  std::optional<Link> link;
  std::vector<Listener> listeners = {Listener{}};
  std::optional<Authorization> authorization;  // If unset, every client may do everything.
  // If unset, a new cluster uses internal TLS, and an existing cluster keeps what it has.
  std::optional<bool> internal_tls;
  Certificates certificates;
  NetworkPolicy network_policy;
  StringPairs config;  // Kafka's broker properties.
  // The core/v1 ResourceRequirements of each broker.
  RawJson resources = kDefaultResources;
  std::optional<std::string> rack_topology_key;  // The node label whose value becomes broker.rack.
  // The values of that label over which the operator spreads the nodes. If empty, the scheduler chooses.
  std::vector<std::string> zones;
  RawJson image_pull_secrets;  // A list of core/v1 LocalObjectReference.
  PodTemplate pod_template;
  Metadata service_metadata;
  Balance balance;
  std::optional<ClusterAutoscaling> autoscaling;
  Roll roll;
  Healing healing;
  Upgrade upgrade;
  std::optional<Maintenance> maintenance;
  // If true, the operator only reports the status and does not change the cluster.
  bool paused = false;
  // If true, the operator stops all brokers and keeps their volumes.
  bool hibernated = false;
  bool operator==(const ClusterSpec&) const = default;
};

struct BrokerStatus {
  int32_t id = 0;
  std::string pod, node, version;
  Observed<bool> ready;
  // The number of partitions that the broker leads, the number of its replicas, and their total size.
  Observed<int64_t> leaders, replicas, bytes;
  std::string rack = {};  // It is empty if the broker has no rack, or if the rack is unknown.
};

// The status of a dedicated controller.
struct ControllerStatus {
  int32_t id = 0;
  std::string pod, node, version;
  Observed<bool> ready;
  // True if the controller is a voter in the metadata quorum.
  Observed<bool> votes;
  Observed<bool> active;  // True if the controller is the leader of the quorum.
  std::string rack = {};  // The controller's zone. It is empty if it is unknown.
};

struct ListenerStatus {
  std::string name;
  std::string bootstrap;  // The bootstrap address, as "host:port".
  std::string protocol;   // The value of security.protocol for clients, such as "SASL_SSL".
};

// One step that the operator plans to take. The status shows it before it is carried out.
struct PlanStep {
  std::string action;      // The kind of step, such as "CreatePod".
  std::string object;      // The object that the step changes, such as "Pod/quickstart-broker-0".
  std::string reason;      // A sentence that explains why the step is needed.
  std::string blocked_by;  // A sentence that explains why the step must wait. Empty if it can run.
};

// The ids of balancing plans. An empty string means that there is no such plan.
struct BalanceStatus {
  std::string plan;      // The plan that waits for approval or is being carried out.
  std::string finished;  // The last plan that was approved and carried out.
};

// An image that all brokers have run.
struct ImageRecord {
  std::string image, version;
  StringPairs levels;  // The highest level that the image supports for each feature. Empty if unknown.
};
inline constexpr size_t kMaxImageRecords = 8;

struct UpgradeStatus {
  std::string image;  // The most recent image with which all brokers were ready. Empty if there is none yet.
  std::string version;   // The broker version in that image. Empty if unknown.
  int64_t since_ms = 0;  // The Unix time since which all brokers have run that image, or 0 if unknown.
  // The operator's default image, if the brokers run another image and the spec names none.
  std::string available;
  // The image that all brokers have run while the spec named none. Empty if there is none.
  std::string image_if_omitted;
  StringPairs levels;  // The level that is in force for each feature.
  // The most recent broker version for which no feature level remained to be raised. It holds the image
  // instead if the version is unknown. While it matches the running brokers, the operator plans no raise.
  std::string finalized_version;
  // The id of a pending raise of the feature levels, which waits for the end of the soak or for approval.
  std::string plan;
  // The most recent kMaxImageRecords images. The current image comes last.
  std::vector<ImageRecord> images;
};

// A topic that the failure of one broker would make unavailable.
struct TopicAtRisk {
  std::string name;
  std::string message;  // A sentence that explains the risk.
};
inline constexpr size_t kMaxListedTopicsAtRisk = 50;

// Describes one zone, and the effects of its loss.
struct ZoneStatus {
  std::string name;
  // The ids of its brokers and controllers. They keep a broker in its zone while it has no claim.
  std::vector<int32_t> nodes;
  int32_t brokers = 0;
  Observed<int64_t> ready_brokers;
  // True if all partitions would accept writes with acks=all, and if the metadata quorum would keep a majority.
  Observed<bool> partitions_survive, quorum_survives;
  Observed<bool> survives_loss;  // It is false if either of the two is false, and true if both are true.
  std::string message;           // Explains why `survives_loss` is false or unknown.
};

struct FaultToleranceStatus {
  Observed<int64_t> topics_at_risk;
  std::vector<TopicAtRisk> topics;     // Lists at most kMaxListedTopicsAtRisk of them, sorted by name.
  std::vector<ZoneStatus> zones = {};  // Sorted by name. It is empty if the Cluster has no racks.
};

// A topic whose Topic was deleted, and which is kept until its grace period ends.
struct PendingTopicDeletion {
  std::string topic_name, topic_id;
  std::string resource;         // The deleted Topic, as "namespace/name".
  int64_t delete_after_ms = 0;  // The Unix time at which the grace period ends.
};
inline constexpr size_t kMaxListedTopicDeletions = 50;

// The progress of a long operation, such as a rolling restart.
struct ProgressStatus {
  std::string operation;  // The kind of operation in CamelCase.
  std::string unit;       // The thing that is counted, in the singular, such as "replica".
  int64_t total = 0, remaining = 0;
  int64_t total_bytes = 0, remaining_bytes = 0;
};

// See reconcile/decide/recovery/recovery_tracker.h.
struct QuorumRecoveryStatus {
  std::string phase;  // Observing, Proposed, Recovering or empty.
  std::string plan;   // The id of the proposal that waits for approval.
  std::string message;
  std::string request;     // The approved recovery::Request, until it has been carried out.
  int64_t generation = 0;  // The generation that the last recovery began, or 0.
};

// The operator writes an unchanged status of a Cluster again after this time, to show that it is running.
inline constexpr int64_t kHeartbeatIntervalMs = 60'000;

// Summarises the conditions of a Cluster. It is kUnset until the operator has written a status.
enum class ClusterPhase {
  kPending,
  kCreating,
  kReady,
  kUpdating,
  kDegraded,
  kPaused,
  kHibernated,
  kDeleting,
  kInvalid,
  kUnset
};
// Returns the value of status.phase, such as "Ready". It is empty for kUnset.
std::string PhaseName(ClusterPhase phase);

struct ClusterStatus {
  int64_t observed_generation = 0;
  ClusterPhase phase = ClusterPhase::kUnset;
  std::vector<Condition> conditions;
  int32_t replicas = 0;              // The number of brokers that had a Pod when they were last observed.
  Observed<int64_t> ready_replicas;  // The number of brokers that serve clients.
  std::string brokers_summary;       // The ready and the desired brokers, such as "2/3".
  int64_t heartbeat_ms = 0;          // The Unix time at which the status was written, or 0 if unknown.
  std::optional<ProgressStatus> progress;
  std::string selector;  // The label selector of the broker Pods, for the scale subresource.
  std::string cluster_id;
  std::vector<BrokerStatus> brokers;
  std::vector<ControllerStatus> controllers;
  std::vector<ListenerStatus> listeners;
  // The lowest stage that a node is in. It is unset until the operator has planned the Cluster once.
  std::optional<InternalTlsStage> internal_tls;
  std::vector<CertificateStatus> certificates;
  Observed<int64_t> offline_partitions, under_replicated_partitions, hanging_transactions;
  // The voters of the metadata quorum when it last had a leader, sorted by id.
  std::vector<int32_t> last_known_voters;
  FaultToleranceStatus fault_tolerance;
  std::optional<ObjectStorageStatus> object_storage;
  std::optional<BackupStatus> backup;
  std::optional<RestoreStatus> restore;
  std::optional<LinkStatus> link;
  std::vector<PlanStep> plan;  // The next steps in order. EncodeStatus() writes at most kMaxPlanSteps.
  BalanceStatus balance;
  UpgradeStatus upgrade;
  std::optional<QuorumRecoveryStatus> quorum_recovery;
  std::vector<PendingTopicDeletion> pending_topic_deletions;
  std::optional<MaintenanceStatus> maintenance;
  std::optional<AutoscalingStatus> autoscaling;
  std::string volume_plan;  // See reconcile/decide/volumes/volume_approval.h.
  // Records the settings in effect, in the shape of a spec, so that omitting a field from the spec later does
  // not shrink the cluster. It covers brokers, controllers, storage.volumes, objectStorage, rack.zones,
  // autoscaling.minBrokers, the keys of config that control retention or replication, and the protections. See
  // reconcile/observe/state/omitted_fields.h.
  RawJson effective;
};
inline constexpr size_t kMaxPlanSteps = 50;

}  // namespace dohle::api
