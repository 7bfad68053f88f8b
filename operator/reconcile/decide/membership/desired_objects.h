// Pure functions that compute the desired Kubernetes objects of a Cluster with operator/resources, and read
// the state of its existing Pods and Services.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "operator/reconcile/common/kafka/kafka_address.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/decide/membership/membership.h"
#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/objects.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// The defaults of the replication factor and of min.insync.replicas depend on the number of brokers. Returns
// the number to use for them. Brokers that are being removed still count, so the defaults fall only when a
// scale-in has finished. A broker that was added to replace another one does not raise the defaults.
int32_t BrokersForDefaults(const ClusterResource& cluster, const Membership& membership);

// Returns the templates of the objects that the Cluster should have, in the order in which they must be created.
// RenderObjects() completes them. `cache` may be null.
std::vector<resources::DesiredObject> DesiredObjects(const ClusterResource& cluster,
                                                     const Membership& membership, const LiveObjects& live,
                                                     const resources::Options& options,
                                                     resources::ObjectCache* cache = nullptr);

// Records in `decisions` which evictions the PodDisruptionBudgets must forbid, so that a Node drain cannot
// make a failure worse.
//
// `topology` is null if the cluster has no quorum or cannot be observed. No broker or controller can be evicted
// then, even if it is not ready, unless the Cluster is hibernated or has never had a quorum.
//
// While a partition is under-replicated, only brokers that are not ready can be evicted. Replicas that a
// reassignment is adding do not count as missing, and a budget whose minAvailable is 0 is not changed. The same
// applies while `clients_reconnect` is true (see rolling/client_reconnects.h).
void HoldEvictions(const ClusterResource& cluster, const Membership& membership, const Topology* topology,
                   NodeDecisions* decisions, bool clients_reconnect = false);

// Returns one entry for each member that has a Pod or should have one, sorted by ID. The name is empty if the
// Pod does not exist.
std::vector<PodState> NodePods(const Membership& membership);
// Returns the brokers among the result of LivePods().
std::vector<PodState> LiveBrokerPods(const ClusterResource& cluster, const LiveObjects& live);

// Returns the addresses at which clients reach each listener, as far as they are known.
std::vector<api::ListenerStatus> ListenerAddresses(const ClusterResource& cluster, const LiveObjects& live,
                                                   const resources::Options& options,
                                                   const InternalTlsPlan& internal_tls = {});

// Returns the address at which the operator itself connects to the broker in `pod`. `security` holds the
// operator's credentials. Returns kUnavailable if the broker requires them and `security` is null.
StatusOr<KafkaAddress> ProbeAddress(const ClusterResource& cluster, const InternalTlsState& internal_tls,
                                    const PodState& pod, resources::Addressing addressing,
                                    std::shared_ptr<const ClientSecurity> security);

}  // namespace dohle::reconcile
