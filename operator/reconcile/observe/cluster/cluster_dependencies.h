// The services that the controller of Clusters and its parts use.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "operator/reconcile/common/kafka/kafka_control.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/decide/balancing/broker_traffic.h"
#include "operator/reconcile/decide/balancing/copy_permits.h"
#include "operator/reconcile/decide/certificates/load_monitor.h"
#include "operator/reconcile/decide/recovery/recovery_tracker.h"
#include "operator/reconcile/observe/cluster/broker_versions.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// The dependencies of the controller of Clusters and of its parts, besides the ControllerContext. The
// referenced objects must outlive the controller.
struct ClusterDependencies {
  KafkaControl& kafka;
  resources::Options options;
  VersionFetcher fetch_version;            // If it is not set, the brokers' versions stay unknown.
  CertificatesFetcher fetch_certificates;  // If it is not set, all nodes count as up to date.
  QuorumReportFetcher fetch_reports;       // If it is not set, no recovery is proposed.
  SampleSource samples;                    // If it is not set, all partitions count as idle.
  // Makes a Topic wait for the replication throttle before it copies replicas. If this is null, Topics do not
  // wait.
  CopyPermits* copies = nullptr;
  // Returns the names of the suspended Users of a Cluster. If it is not set, there are none.
  std::function<std::vector<std::string>(const k8s::ObjectName& cluster)> suspended_users;
};

// Returns the objects that carry the label of a Cluster.
using LiveLookup = std::function<LiveObjects(const k8s::ObjectName& cluster)>;

}  // namespace dohle::reconcile
