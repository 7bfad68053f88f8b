#include "operator/resources/services.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_replace.h"
#include "operator/api/fields.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/options.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/security_config.h"

namespace dohle::resources {
namespace {

using api::Listener;
using api::ListenerType;
using k8s::Json;

bool Local(const ClusterContext& subject) { return subject.options.addressing == Addressing::kPodIp; }

// Local mode needs no external Services, because every broker is reachable at its own address.
bool External(const ClusterContext& subject, const Listener& listener) {
  return !Local(subject) && listener.type != ListenerType::kInternal;
}

Json Port(const Listener& listener) {
  return {
      {"name", listener.name}, {"port", listener.port}, {"targetPort", listener.name}, {"protocol", "TCP"}};
}

// `own` is the metadata of this Service alone, which takes precedence over spec.serviceMetadata.
DesiredObject Service(const ClusterContext& subject, const std::string& name, Json spec,
                      std::string_view component = kBrokerComponent, const api::Metadata& own = {}) {
  Json body = NewClusterObject(subject, k8s::kServices, name, Ownership::kOwned, component);
  for (const api::Metadata* metadata : {&own, &subject.spec.service_metadata}) {
    AddPairs(metadata->labels, body["metadata"]["labels"]);
    if (!metadata->annotations.empty()) AddPairs(metadata->annotations, body["metadata"]["annotations"]);
  }
  body["spec"] = std::move(spec);
  AddDesiredStateDigest(&body);
  return {k8s::kServices, std::move(body)};
}

DesiredObject BootstrapService(const ClusterContext& subject) {
  Json ports = Json::array();
  for (const Listener& listener : subject.spec.listeners) {
    if (External(subject, listener)) continue;
    ports.push_back(Port(listener));
    // In local mode, the node port makes the bootstrap address available on localhost at the listener's port.
    if (Local(subject)) ports.back()["nodePort"] = listener.port;
  }
  return Service(subject, BootstrapServiceName(subject.name()),
                 {{"type", Local(subject) ? "NodePort" : "ClusterIP"},
                  {"selector", SelectorLabels(subject)},
                  {"ports", std::move(ports)}});
}

// Returns `metadata` with its placeholders replaced. `id` is the broker's id as text.
api::Metadata Expanded(const ClusterContext& subject, api::Metadata metadata, const std::string& id) {
  for (api::StringPairs* pairs : {&metadata.labels, &metadata.annotations}) {
    for (auto& [key, value] : *pairs)
      value = absl::StrReplaceAll(
          value, {{"{id}", id}, {"{cluster}", subject.name()}, {"{namespace}", subject.ns()}});
  }
  return metadata;
}

// Returns the spec of a Service of an external listener, without a selector.
Json ExternalServiceSpec(const Listener& listener, std::optional<int32_t> node_port,
                         api::TrafficPolicy default_policy) {
  Json spec = {{"type", "ClusterIP"}, {"ports", Json::array({Port(listener)})}};
  if (listener.type == ListenerType::kGateway) return spec;
  const api::ExternalAccess& access = listener.external;
  spec["type"] = api::Name(listener.type);
  spec["externalTrafficPolicy"] =
      access.traffic_policy.value_or(default_policy) == api::TrafficPolicy::kLocal ? "Local" : "Cluster";
  if (node_port) spec["ports"].front()["nodePort"] = *node_port;
  if (!access.source_ranges.empty())
    spec["loadBalancerSourceRanges"] = ParsedOr(access.source_ranges, Json::array());
  return spec;
}

void AddExternalServices(const ClusterContext& subject, const Listener& listener,
                         std::vector<DesiredObject>& out) {
  const api::ExternalAccess& access = listener.external;
  Json bootstrap = ExternalServiceSpec(listener, listener.node_port, api::TrafficPolicy::kCluster);
  bootstrap["selector"] = SelectorLabels(subject);
  out.push_back(Service(subject, ExternalBootstrapName(subject.name(), listener.name), std::move(bootstrap),
                        kBrokerComponent, Expanded(subject, access.bootstrap_service, "")));
  for (const Member& member : MembersOf(subject, Role::kBroker)) {
    const std::string id = fmt::format("{}", member.id);
    std::optional<int32_t> node_port = access.first_broker_node_port;
    if (node_port) *node_port += member.id;
    Json spec = ExternalServiceSpec(listener, node_port, api::TrafficPolicy::kLocal);
    spec["selector"] = SelectorLabels(subject);
    spec["selector"][std::string(kBrokerIdLabel)] = id;
    // Route to the broker even if it is not ready, because no other broker can serve the partitions that it
    // leads.
    spec["publishNotReadyAddresses"] = true;
    DesiredObject service =
        Service(subject, ExternalBrokerName(subject.name(), listener.name, member.id), std::move(spec),
                kBrokerComponent, Expanded(subject, access.broker_services, id));
    service.body["metadata"]["labels"][std::string(kBrokerIdLabel)] = id;
    out.push_back(std::move(service));
  }
}

// Encloses an IPv6 address in brackets. An address that the kubelet expands may be IPv6, so it always gets
// brackets, which are harmless around an IPv4 address.
std::string Bracketed(const std::string& host) {
  const bool filled_in = host == "$(NODE_IP)" || host == "$(POD_IP)";
  return (filled_in || host.find(':') != std::string::npos) && !host.starts_with('[') ? "[" + host + "]"
                                                                                      : host;
}

struct Address {
  std::string host, port;  // Empty if not known yet.
};

Address DefaultAddress(const ClusterContext& subject, const Listener& listener, int32_t id,
                       const ServiceAddresses& facts) {
  const std::string port = fmt::format("{}", listener.port);
  if (Local(subject)) return {"$(POD_IP)", port};
  switch (listener.type) {
    case ListenerType::kInternal:
      return {NodeHost(subject.name(), subject.ns(), id), port};
    case ListenerType::kNodePort:
      return {"$(NODE_IP)", facts.node_port == 0 ? "" : fmt::format("{}", facts.node_port)};
    case ListenerType::kLoadBalancer:
      return {facts.load_balancer, port};
    case ListenerType::kGateway: {
      const api::GatewayAccess gateway = listener.external.gateway.value_or(api::GatewayAccess{});
      return {gateway.BrokerHost(id), fmt::format("{}", gateway.BrokerPort(id))};
    }
  }
  return {};
}

Address AddressOf(const ClusterContext& subject, const Listener& listener, int32_t id,
                  const ServiceAddresses& facts) {
  Address address = DefaultAddress(subject, listener, id, facts);
  const std::string number = fmt::format("{}", id);
  if (listener.advertised_host) {
    address.host = absl::StrReplaceAll(*listener.advertised_host, {{"{id}", number},
                                                                   {"{podIP}", "$(POD_IP)"},
                                                                   {"{pod}", "$(POD_NAME)"},
                                                                   {"{nodeIP}", "$(NODE_IP)"},
                                                                   {"{cluster}", subject.name()},
                                                                   {"{namespace}", subject.ns()}});
  }
  if (listener.advertised_port) {
    const bool unknown =
        listener.advertised_port->find("{nodePort}") != std::string::npos && facts.node_port == 0;
    address.port =
        unknown ? ""
                : absl::StrReplaceAll(*listener.advertised_port,
                                      {{"{id}", number}, {"{nodePort}", fmt::format("{}", facts.node_port)}});
  }
  return address;
}

ServiceAddresses FactsOf(const ServiceAddressesByName& services, const std::string& name) {
  const auto found = services.find(name);
  return found == services.end() ? ServiceAddresses{} : found->second;
}

}  // namespace

ServiceAddresses ReadServiceAddresses(const Json& service) {
  ServiceAddresses facts;
  if (const Json& ports = k8s::FindList(service, "spec.ports"); !ports.empty()) {
    const int64_t port = k8s::FindInt(ports.front(), "nodePort", 0);
    facts.node_port = port > 0 && port <= 65535 ? static_cast<int32_t>(port) : 0;
  }
  if (const Json& ingress = k8s::FindList(service, "status.loadBalancer.ingress"); !ingress.empty()) {
    facts.load_balancer = k8s::FindString(ingress.front(), "hostname");
    if (facts.load_balancer.empty()) facts.load_balancer = k8s::FindString(ingress.front(), "ip");
    for (const Json& port : k8s::FindList(ingress.front(), "ports"))
      facts.load_balancer_ports.push_back(k8s::FindInt(port, "port", 0));
  }
  return facts;
}

DesiredObject BuildHeadlessService(const ClusterContext& subject, Role role) {
  const bool brokers = role == Role::kBroker;
  const std::string_view component = brokers ? kBrokerComponent : kControllerComponent;
  Json ports = Json::array();
  if (brokers) {
    for (const Listener& listener : subject.spec.listeners) ports.push_back(Port(listener));
  }
  if (brokers && subject.has_inter_broker_port())
    ports.push_back(Port({.name = std::string(kInterBrokerPortName), .port = api::kReplicationPort}));
  ports.push_back(Port({.name = "controller", .port = api::kControllerPort}));
  ports.push_back(Port({.name = "metrics", .port = api::kMetricsPort}));
  // A new node must find the quorum before any node is ready.
  return Service(subject,
                 brokers ? HeadlessServiceName(subject.name()) : ControllerServiceName(subject.name()),
                 {{"type", "ClusterIP"},
                  {"clusterIP", "None"},
                  {"publishNotReadyAddresses", true},
                  {"selector", SelectorLabels(subject, component)},
                  {"ports", std::move(ports)}},
                 component);
}

DesiredObject BuildNodeService(const ClusterContext& subject, int32_t id, const std::set<int64_t>& ports,
                               bool withdrawn) {
  const std::string id_text = fmt::format("{}", id);
  // The other nodes must reach a node before it is ready, and until it has handed over its partitions.
  Json spec = {{"type", "ClusterIP"},
               {"publishNotReadyAddresses", true},
               {"selector", SelectorLabels(subject, ComponentOf(id))}};
  spec["selector"][IdLabelOf(id)] = withdrawn ? "none" : id_text;
  // A listener can have two ports during a rolling restart, so its name would not be unique.
  for (const int64_t port : ports) {
    spec["ports"].push_back(
        {{"name", fmt::format("tcp-{}", port)}, {"port", port}, {"targetPort", port}, {"protocol", "TCP"}});
  }
  DesiredObject service = Service(subject, PodName(subject.name(), id), std::move(spec), ComponentOf(id));
  service.body["metadata"]["labels"][IdLabelOf(id)] = id_text;
  return service;
}

std::vector<DesiredObject> BuildServices(const ClusterContext& subject) {
  std::vector<DesiredObject> services;
  services.push_back(BuildHeadlessService(subject, Role::kBroker));
  DesiredObject bootstrap = BootstrapService(subject);
  if (!bootstrap.body["spec"]["ports"].empty()) services.push_back(std::move(bootstrap));
  for (const Listener& listener : subject.spec.listeners) {
    if (External(subject, listener)) AddExternalServices(subject, listener, services);
  }
  return services;
}

std::string AdvertisedListeners(const ClusterContext& subject, int32_t id,
                                const ServiceAddressesByName& services,
                                std::optional<std::string>* blocked_by) {
  std::vector<std::string> texts;
  for (const Listener& listener : subject.spec.listeners) {
    const std::string service = ExternalBrokerName(subject.name(), listener.name, id);
    const Address address = AddressOf(subject, listener, id, FactsOf(services, service));
    if (address.host.empty() || address.port.empty()) {
      *blocked_by = fmt::format("Service {} has no {} yet", service,
                                address.host.empty() ? "load balancer" : "node port");
    }
    texts.push_back(
        fmt::format("{}://{}:{}", KafkaListenerName(listener), Bracketed(address.host), address.port));
  }
  return fmt::format("{}", fmt::join(texts, ","));
}

std::string AdvertisedHost(const ClusterContext& subject, const Listener& listener, int32_t id,
                           const ServiceAddresses& service, const std::string& pod_ip,
                           const std::string& node_ip) {
  const std::string host = AddressOf(subject, listener, id, service).host;
  if (pod_ip.empty() && host.find("$(POD_IP)") != std::string::npos) return "";
  if (node_ip.empty() && host.find("$(NODE_IP)") != std::string::npos) return "";
  return absl::StrReplaceAll(
      host, {{"$(POD_NAME)", PodName(subject.name(), id)}, {"$(POD_IP)", pod_ip}, {"$(NODE_IP)", node_ip}});
}

std::vector<api::ListenerStatus> ListenerAddresses(const ClusterContext& subject,
                                                   const ServiceAddressesByName& services,
                                                   const std::string& node_address) {
  std::vector<api::ListenerStatus> addresses;
  for (const Listener& listener : subject.spec.listeners) {
    const ServiceAddresses facts = FactsOf(services, ExternalBootstrapName(subject.name(), listener.name));
    std::string host = fmt::format("{}.{}.svc", BootstrapServiceName(subject.name()), subject.ns());
    int32_t port = listener.port;
    if (listener.type == ListenerType::kNodePort) {
      host = node_address;
      port = facts.node_port;
    }
    if (listener.type == ListenerType::kLoadBalancer) host = facts.load_balancer;
    if (const auto& gateway = listener.external.gateway; gateway && listener.type == ListenerType::kGateway) {
      host = gateway->host;
      port = gateway->BootstrapPort();
    }
    if (Local(subject)) {
      // Another program or another Cluster may have the port.
      const ServiceAddresses proxied = FactsOf(services, BootstrapServiceName(subject.name()));
      host = std::ranges::count(proxied.load_balancer_ports, listener.port) > 0 ? "localhost" : "";
      port = listener.port;
    }
    const bool known = !host.empty() && port != 0;
    addresses.push_back({listener.name, known ? fmt::format("{}:{}", Bracketed(host), port) : "",
                         std::string(SecurityProtocolOf(listener))});
  }
  return addresses;
}

}  // namespace dohle::resources
