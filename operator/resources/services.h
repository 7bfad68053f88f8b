// Builds the Services of a Cluster, and derives the addresses that clients use. The functions are pure and
// may be called on any thread.
//
// All internal listeners share one bootstrap Service. Clients and other nodes reach each node through a Service of its
// own, whose address stays the same when the Pod is replaced. The address of a Pod would not do, because the cluster's
// DNS and Java each cache it for 30 seconds. An external listener has its own bootstrap Service and one Service for each broker,
// because Kafka clients must reach every broker individually.
//
// For the type NodePort, a broker advertises the address of its node (status.hostIP) and the node port of its
// Service. That Service has externalTrafficPolicy Local by default, which preserves the clients' addresses and avoids
// forwarding between nodes. The bootstrap Service is reachable on every node. For the type LoadBalancer, a
// broker advertises the address of its Service's load balancer. For the type Gateway, the Services are
// the backends of routes (see routes.h), and a broker advertises its address on the Gateway.
//
// Kubernetes assigns node ports and load balancers only after the Services exist. Until then, the Pods cannot
// be created (see DesiredObject::blocked_by).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/resources/cluster_context.h"
#include "operator/resources/desired_object.h"
#include "operator/resources/member.h"

namespace dohle::resources {

// The addresses that Kubernetes has assigned to a Service of type NodePort or LoadBalancer.
struct ServiceAddresses {
  int32_t node_port = 0;      // The node port of the first port, or 0 if it is not assigned yet.
  std::string load_balancer;  // A host name or an IP address. Empty if it is not assigned yet.
  // The ports that the load balancer reports. In local mode, they are the ports of localhost that lead to the
  // Service.
  std::vector<int64_t> load_balancer_ports = {};
  bool operator==(const ServiceAddresses&) const = default;
};
using ServiceAddressesByName = std::map<std::string, ServiceAddresses>;

// Reads the assigned addresses from a stored Service. Missing or malformed fields are treated as unassigned.
ServiceAddresses ReadServiceAddresses(const k8s::Json& service);

// Builds the Service whose name resolves to all nodes with `role`. A new node finds the quorum through it.
DesiredObject BuildHeadlessService(const ClusterContext& subject, Role role);

// Builds the Service behind NodeHost(), which forwards `ports` to the Pod of node `id`. `ports` must not be empty.
// If `withdrawn` is true, the Service selects no Pod, so that new connections are refused.
DesiredObject BuildNodeService(const ClusterContext& subject, int32_t id, const std::set<int64_t>& ports,
                               bool withdrawn);

// Builds all Services of the brokers but those of BuildNodeService(), which depend on the running Pods.
std::vector<DesiredObject> BuildServices(const ClusterContext& subject);

// Returns advertised.listeners for the broker `id`. The result may contain $(POD_NAME), $(POD_IP) and
// $(NODE_IP), which the kubelet expands. Sets `*blocked_by` if an address is not known yet.
std::string AdvertisedListeners(const ClusterContext& subject, int32_t id,
                                const ServiceAddressesByName& services,
                                std::optional<std::string>* blocked_by);

// Returns the host that the broker `id` advertises on `listener`, or "" if it is not known yet. `service` belongs
// to the broker's own Service for that listener. The addresses of its Pod and its Node are empty if unknown.
std::string AdvertisedHost(const ClusterContext& subject, const api::Listener& listener, int32_t id,
                           const ServiceAddresses& service, const std::string& pod_ip,
                           const std::string& node_ip);

// Returns the bootstrap address of each listener, which is empty if it is not known yet. `node_address` is
// the address of any node that runs a broker, or empty if there is none.
std::vector<api::ListenerStatus> ListenerAddresses(const ClusterContext& subject,
                                                   const ServiceAddressesByName& services,
                                                   const std::string& node_address);

}  // namespace dohle::resources
