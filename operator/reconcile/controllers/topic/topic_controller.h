// The controller for Topic resources. It has one informer for all Topics. For each Kafka cluster that the
// Topics refer to, it runs a TopicReconciler in a separate loop, which wakes up when something changes.
//
// TopicController is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "lib/env/one_shot.h"
#include "lib/env/running_tasks.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/controllers/topic/external_cluster.h"
#include "operator/reconcile/controllers/topic/ignored_topics.h"
#include "operator/reconcile/controllers/topic/topic_reconciler.h"
#include "operator/reconcile/controllers/topic/unread_partitions.h"
#include "operator/reconcile/decide/balancing/copy_permits.h"
#include "operator/reconcile/observe/scraping/cluster_sample.h"
#include "operator/runtime/controller.h"
#include "operator/runtime/informer.h"

namespace dohle::reconcile {

// The delay before each reconcile pass. Changes that arrive during this time are handled in the same pass.
inline constexpr absl::Duration kTopicBatchDelay = absl::Milliseconds(20);

class TopicController : public ResourceController {
 public:
  // The dependencies of the controller. In the callbacks, `key` is the KafkaKey() of a Kafka cluster.
  struct Dependencies {
    ClusterLookup locate;
    // Returns the measurements of a topic, or nullopt if there are none yet. This callback is optional.
    std::function<std::optional<api::TopicMetrics>(const std::string& key, const std::string& topic)> metrics;
    // Returns the autoscaler's decision for a topic, if there is one. This callback is optional.
    std::function<std::optional<TopicScaling>(const std::string& key, const std::string& topic)> scaling;
    SampleSource samples = nullptr;  // This callback is optional.
    CopyPermits* copies = nullptr;   // If it is null, copying replicas is always allowed.
    // The namespaces whose Topics may use spec.bootstrapServers.
    NamespaceAllowList bootstrap_servers_namespaces = {};
    // The namespace in which the pending deletions are stored. Tenants must not be able to write there.
    std::string own_ns = "dohle-system";
    // Is called when the pending deletions may have changed. This callback is optional.
    std::function<void()> on_deletions_changed = nullptr;
    LookupTurns* lookups = nullptr;  // If it is null, the lookups of names are not limited.
  };
  // The objects that `dependencies` refers to must outlive the controller.
  TopicController(ControllerContext context, Dependencies dependencies);

  void Watch(env::StopSignal& stop) override;
  bool synced() const override { return topics_.synced(); }
  void StartReconciling() override;
  env::Task<void> Stop() override;
  void ClusterChanged(const k8s::ObjectName& cluster) override;
  void Collect(runtime::MetricSink& sink) const override;

  // Notifies the controller that the autoscaler has new decisions for Topics of the Kafka cluster `key`.
  void ScalingChanged(const std::string& key) { Wake(key); }

  const runtime::Informer<TopicResource>& topics() const { return topics_; }
  runtime::Informer<TopicResource>& topics() { return topics_; }
  const DeletionStore& deletions() const { return deletions_; }
  // Returns the pending deletions of a Cluster's topics, for its status. The result includes those of Topics
  // that reached the Cluster through spec.bootstrapServers, and is sorted by the end of the grace period.
  std::vector<api::PendingTopicDeletion> PendingDeletionsOf(const k8s::ObjectName& cluster,
                                                            const std::string& cluster_id) const;

  // The state of the reconcile loop of one Kafka cluster.
  struct ClusterWorker {
    k8s::ObjectName cluster;  // An external cluster has only the namespace of its Topics.
    std::unique_ptr<TopicReconciler> reconciler;
    std::unique_ptr<ExternalCluster> external;  // Null for a Cluster resource.
    std::shared_ptr<env::OneShot<bool>> wake;
    bool changed = true;
    UnreadPartitions unread;
  };
  // Returns the workers by KafkaKey(). A worker is removed some time after its last Topic has been deleted.
  const std::map<std::string, ClusterWorker>& groups() const { return groups_; }
  // Returns the addresses of the external clusters that have Topics and that the operator may connect to,
  // by KafkaKey().
  std::map<std::string, KafkaAddress> ExternalAddresses() const;

 private:
  runtime::Reflector::Scope TopicScope();
  void Wake(const std::string& key);
  env::Task<void> Loop(std::string key, ClusterWorker* worker, env::RunningTasks::Hold);
  TopicInputs InputsOf(const std::string& key, ClusterWorker& worker);
  // Completes when the pending deletions have been read, or when the controller stops.
  env::Task<void> LoadDeletions();
  void OnDeletionsChanged();
  env::Task<Status> CheckQuota(std::string ns);
  // Returns `topic` if it may own a Kafka topic or become its next owner, and null otherwise.
  TopicRef IfCompeting(const TopicRef& topic) const;
  std::vector<std::string> NamespacesWithIgnoredTopics() const;
  // Returns true if a Topic in `other_ns` could reach the same Kafka cluster as a given Topic in a different
  // namespace. That is possible only if one of them uses spec.bootstrapServers. `names_cluster` is true if
  // the given Topic uses spec.cluster.
  bool MayShareCluster(bool names_cluster, const std::string& other_ns) const;

  const ControllerContext context_;
  const Dependencies dependencies_;
  IgnoredTopics ignored_;
  runtime::Informer<TopicResource> topics_;
  TopicOwners owners_;  // Shared by all workers, because several workers can lead to the same Kafka cluster.
  DeletionStore deletions_;
  std::map<std::string, std::vector<PendingDeletionRef>> pending_;  // The store's records by KafkaKey().
  bool load_failure_logged_ = false;
  std::map<std::string, ClusterWorker> groups_;
  bool reconciling_ = false;
  bool stopped_ = false;
  env::RunningTasks running_;
};

// Returns the key of the Kafka cluster that `topic` refers to. The key is "NAMESPACE/CLUSTER" for a Cluster
// resource, "NAMESPACE/=SERVERS" for explicit bootstrap servers, and "" if the spec names neither. If the
// Topic uses TLS or credentials, a space and their description are appended, so that Topics with different
// credentials never share a connection.
std::string KafkaKey(const TopicResource& topic);

}  // namespace dohle::reconcile
