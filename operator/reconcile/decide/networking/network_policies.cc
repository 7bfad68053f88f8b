#include "operator/reconcile/decide/networking/network_policies.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <utility>

#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/resources/cluster_context.h"
#include "operator/resources/names.h"
#include "operator/resources/pod.h"
#include "operator/resources/pod_parts.h"

namespace dohle::reconcile {
namespace {

using k8s::Json;

constexpr int64_t kHighestPort = 65535;

// Returns the array or the object at `path`, or an empty array.
const Json& ElementsAt(const Json& object, std::string_view path) {
  static const Json* const kNoElements = new Json(Json::array());
  const Json* found = k8s::Find(object, path);
  return found != nullptr && found->is_structured() ? *found : *kNoElements;
}

bool HasElement(const Json& list, const Json& element) {
  return std::find(list.begin(), list.end(), element) != list.end();
}

// Evaluates a metav1.LabelSelector.
bool SelectsLabels(const Json& selector, const Json& labels) {
  for (const auto& [key, value] : ElementsAt(selector, "matchLabels").items()) {
    if (!labels.contains(key) || labels[key] != value) return false;
  }
  for (const Json& expression : ElementsAt(selector, "matchExpressions")) {
    const std::string key = k8s::FindString(expression, "key");
    const std::string test = k8s::FindString(expression, "operator");
    const bool by_value = test == "In" || test == "NotIn";
    const bool found =
        labels.contains(key) && (!by_value || HasElement(ElementsAt(expression, "values"), labels[key]));
    if (found != (test == "In" || test == "Exists")) return false;
  }
  return true;
}

bool IsolatesIngress(const Json& policy, const Json& pod) {
  const Json& types = ElementsAt(policy, "spec.policyTypes");
  return (types.empty() || HasElement(types, "Ingress")) &&
         SelectsLabels(ElementsAt(policy, "spec.podSelector"), ElementsAt(pod, "metadata.labels"));
}

Json TcpPort(int64_t port) { return {{"protocol", "TCP"}, {"port", port}}; }

class PolicyBuilder {
 public:
  PolicyBuilder(const ClusterResource& cluster, const LiveObjects& live, const resources::Options& options,
                std::string_view component)
      : cluster_(cluster),
        live_(live),
        subject_{cluster.meta, cluster.spec, options},
        component_(component),
        // The dot prevents a collision with the policy of another Cluster, whose name contains no dot.
        name_(fmt::format("{}.{}s", cluster.meta.name.name, component)) {}

  // If there are a desired and a running Pod of the same name, add the running one last. The later call wins,
  // and only the running Pod's labels decide which policies apply.
  void AddPod(const Json& pod) {
    const Json& labels = ElementsAt(pod, "metadata.labels");
    const std::string label(resources::kComponentLabel);
    if (!labels.contains(label) || labels[label] != Json(component_)) return;
    pods_[k8s::FindString(pod, "metadata.name")] = &pod;
    for (const Json& container : ElementsAt(pod, "spec.containers")) {
      if (k8s::FindString(container, "name") != resources::kBrokerContainer) continue;
      for (const Json& port : ElementsAt(container, "ports"))
        served_.insert(k8s::FindInt(port, "containerPort", api::kMetricsPort));
    }
  }
  bool has_pods() const { return !pods_.empty(); }

  DesiredObject Build() {
    if (component_ == resources::kBrokerComponent) AddListeners();
    // The Pod that prepares a restore lists all topics and Users on its metrics port, so only the operator
    // may connect to it.
    AddPort(api::kMetricsPort,
            component_ == resources::kRestoreComponent ? "[]" : cluster_.spec.network_policy.metrics_peers,
            /*for_operator=*/true);
    for (const int64_t port : served_) {
      if (!peers_.contains(port) && !open_.contains(port)) AddPortOutsideOfSpec(port);
    }
    // The nodes may use every port, which covers each stage of a change of their listeners.
    Json rules = Json::array({{{"from", Json::array({{{"podSelector", PodSelector()}}})}}});
    for (const auto& [port, peers] : peers_) {
      // To Kubernetes, an empty list of peers would mean all peers.
      if (!peers.empty()) rules.push_back({{"from", peers}, {"ports", Json::array({TcpPort(port)})}});
    }
    if (!unrestricted_.empty()) rules.push_back({{"ports", unrestricted_}});
    if (!IsIsolatedByOthers()) rules.push_back({{"ports", OpenPorts()}});
    Json selector = PodSelector();
    selector["matchLabels"][std::string(resources::kComponentLabel)] = component_;
    Json body = resources::NewClusterObject(subject_, k8s::kNetworkPolicies, name_,
                                            resources::Ownership::kOwned, component_);
    body["spec"] = {
        {"podSelector", std::move(selector)}, {"policyTypes", Json::array({"Ingress"})}, {"ingress", rules}};
    // The comparison with the stored policy ignores fields that only the stored policy has. The digest lets
    // the operator notice when a field must be removed.
    resources::AddDesiredStateDigest(&body);
    return {k8s::kNetworkPolicies, std::move(body)};
  }

 private:
  Json PodSelector() const {
    return {{"matchLabels",
             {{std::string(resources::kClusterLabel), subject_.name()},
              {std::string(resources::kManagedByLabel), resources::kManagedBy}}}};
  }

  void AddListeners() {
    // Until internal TLS is complete, the operator connects through an internal listener.
    const bool has_own_listener = cluster_.status.internal_tls == api::InternalTlsStage::kRequired &&
                                  cluster_.spec.internal_tls.value_or(true);
    const auto is_internal = [](const api::Listener& l) { return l.type == api::ListenerType::kInternal; };
    const bool any_internal = std::ranges::any_of(cluster_.spec.listeners, is_internal);
    for (const api::Listener& listener : cluster_.spec.listeners) {
      AddPort(listener.port, listener.network_policy_peers,
              !has_own_listener && (is_internal(listener) || !any_internal));
    }
  }

  // `peers` is the field of the spec, which is empty if it is omitted.
  void AddPort(int64_t port, const api::RawJson& peers, bool for_operator) {
    if (peers.empty()) {
      open_.insert(port);
    } else {
      peers_[port] = resources::ParsedOr(peers, Json::array());
    }
    if (for_operator && (!peers.empty() || IsIsolatedByOthers())) AdmitOperator(port);
  }

  // Handles a port that the spec does not mention. It is either an internal port, or it belongs to a removed
  // listener that old Pods still serve. In the second case, it keeps the rule that the stored policy has for
  // it.
  void AddPortOutsideOfSpec(int64_t port) {
    if (port == api::kReplicationPort || port == api::kControllerPort) return AdmitOperator(port);
    const OwnedObject* stored = FindLive(live_, k8s::kNetworkPolicies, {subject_.ns(), name_});
    if (stored == nullptr) return;
    Json peers = Json::array();
    for (const Json& rule : ElementsAt(*stored->body, "spec.ingress")) {
      const Json& ports = ElementsAt(rule, "ports");
      const bool covers = std::any_of(ports.begin(), ports.end(), [&](const Json& range) {
        const int64_t first = k8s::FindInt(range, "port", 0);
        return first <= port && port <= k8s::FindInt(range, "endPort", first);
      });
      if (!covers) continue;
      peers = ElementsAt(rule, "from");
      if (peers.empty()) return static_cast<void>(open_.insert(port));
    }
    peers_[port] = std::move(peers);
  }

  void AdmitOperator(int64_t port) {
    Json& peers = peers_.try_emplace(port, Json::array()).first->second;
    const auto& pods = subject_.options.operator_pods;
    // If the operator runs outside of Kubernetes, no selector can match it. Open the port to all peers, so
    // that the operator does not lock itself out.
    if (!pods) return unrestricted_.push_back(TcpPort(port));
    peers.push_back({{"namespaceSelector", {{"matchLabels", {{"kubernetes.io/metadata.name", pods->ns}}}}},
                     {"podSelector", {{"matchLabels", {{pods->label, pods->value}}}}}});
  }

  // Returns true if each Pod is selected by an ingress policy that does not belong to this Cluster.
  bool IsIsolatedByOthers() const {
    const OwnedObjects& policies = ObjectsOfKind(live_, k8s::kNetworkPolicies);
    return has_pods() && std::ranges::all_of(pods_, [&](const auto& pod) {
             return std::ranges::any_of(policies, [&](const auto& policy) {
               return policy.first.name != name_ && IsolatesIngress(*policy.second->body, *pod.second);
             });
           });
  }

  // Returns all ports for which no peers are specified. Port ranges cover the unknown ports of sidecars and
  // service meshes. The known ports are listed individually, because some network plugins ignore endPort.
  Json OpenPorts() const {
    std::set<int64_t> gaps = open_;
    for (const auto& [port, peers] : peers_) gaps.insert(port);
    gaps.insert(kHighestPort + 1);
    Json ports = Json::array();
    int64_t first = 1;
    for (const int64_t gap : gaps) {
      if (first < gap) {
        ports.push_back(TcpPort(first));
        ports.back()["endPort"] = gap - 1;
      }
      if (open_.contains(gap)) ports.push_back(TcpPort(gap));
      first = gap + 1;
    }
    ports.push_back({{"protocol", "UDP"}});
    return ports;
  }

  const ClusterResource& cluster_;
  const LiveObjects& live_;
  const resources::ClusterContext subject_;
  const std::string_view component_;
  const std::string name_;
  std::map<std::string, const Json*> pods_;
  std::set<int64_t> served_;           // The ports of the brokers' containers in desired and running Pods.
  std::map<int64_t, Json> peers_;      // The restricted ports, each with the peers that may connect.
  std::set<int64_t> open_;             // The known ports for which the spec names no peers.
  Json unrestricted_ = Json::array();  // The ports that are open because the operator cannot be selected.
};

}  // namespace

void AddNetworkPolicies(const ClusterResource& cluster, const LiveObjects& live,
                        const resources::Options& options, std::vector<DesiredObject>* desired) {
  if (!cluster.spec.network_policy.enabled) return;
  std::vector<DesiredObject> policies;
  for (const std::string_view component :
       {resources::kBrokerComponent, resources::kControllerComponent, resources::kRestoreComponent}) {
    PolicyBuilder builder(cluster, live, options, component);
    for (const DesiredObject& object : *desired) {
      if (object.resource == k8s::kPods) builder.AddPod(object.body);
    }
    for (const auto& [name, pod] : ObjectsOfKind(live, k8s::kPods)) {
      // A Pod that merely carries the Cluster's labels must not influence the policy.
      if (BelongsToCluster(pod->meta, cluster.meta)) builder.AddPod(*pod->body);
    }
    if (builder.has_pods()) policies.push_back(builder.Build());
  }
  desired->insert(desired->begin(), policies.begin(), policies.end());
}

StatusOr<OwnedObject> ReadNetworkPolicy(const Json& object) {
  DOHLE_ASSIGN_OR_RETURN(OwnedObject policy, ReadOwnedObject(object));
  if (policy.meta.Label(resources::kManagedByLabel) == resources::kManagedBy) return policy;
  Json body = Json::object();
  body["spec"]["podSelector"] = ElementsAt(object, "spec.podSelector");
  body["spec"]["policyTypes"] = ElementsAt(object, "spec.policyTypes");
  policy.body = std::make_shared<const Json>(std::move(body));
  policy.meta.labels = {};
  policy.meta.annotations = {};
  return policy;
}

}  // namespace dohle::reconcile
