#include "operator/api/external_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "operator/api/cluster.h"
#include "operator/api/fields.h"

namespace dohle::api {
namespace {

constexpr std::array<std::string_view, 2> kTrafficPolicyNames = {"Cluster", "Local"};
// The highest first port that leaves room for the largest cluster.
constexpr int32_t kMaxFirstBrokerPort = 65535 - kMaxBrokers;

bool HasMetadata(const Metadata& metadata) {
  return !metadata.labels.empty() || !metadata.annotations.empty();
}

void DescribeTcpRoutes(FieldVisitor& v, TcpRoutes& routes) {
  v.Scalar({.name = "bootstrapPort",
            .doc = "The port of the Gateway that leads to any ready broker.",
            .required = true,
            .minimum = 1,
            .maximum = 65535},
           routes.bootstrap_port);
  v.Scalar({.name = "firstBrokerPort",
            .doc = "The port of the Gateway that leads to broker 0. Broker N uses this port plus N.",
            .required = true,
            .minimum = 1,
            .maximum = kMaxFirstBrokerPort},
           routes.first_broker_port);
}

void DescribeTlsRoutes(FieldVisitor& v, TlsRoutes& routes) {
  v.Scalar({.name = "port",
            .doc = "The port of the Gateway that all brokers share.",
            .minimum = 1,
            .maximum = 65535},
           routes.port);
  v.Scalar({.name = "brokerHost",
            .doc = "The DNS name of each broker, such as `broker-{id}.kafka.example.com`.",
            .required = true,
            .min_length = 1,
            .max_length = 253},
           routes.broker_host);
}

constexpr CelRule kGatewayRules[] = {
    {"has(self.tcpRoutes) != has(self.tlsRoutes)", "Set either tcpRoutes or tlsRoutes, but not both."}};

void DescribeGatewayAccess(FieldVisitor& v, GatewayAccess& gateway) {
  v.Scalar({.name = "name",
            .doc = "The name of the Gateway.",
            .required = true,
            .min_length = 1,
            .max_length = 253},
           gateway.name);
  v.Scalar({.name = "namespace",
            .doc = "The namespace of the Gateway. If omitted, it is the namespace of the Cluster.",
            .max_length = 63},
           gateway.ns);
  v.Scalar({.name = "host",
            .doc = "The DNS name or IP address at which clients reach the Gateway. With `tcpRoutes`, brokers "
                   "advertise it, so a change restarts them.",
            .required = true,
            .min_length = 1,
            .max_length = 253},
           gateway.host);
  v.OptionalObject(
      {.name = "tcpRoutes",
       .doc = "Creates one TCPRoute for the bootstrap address and one for each broker. The Gateway needs "
              "a TCP listener on each of their ports.",
       .if_omitted = IfOmitted::kDefault},
      gateway.tcp_routes, DescribeTcpRoutes);
  v.OptionalObject(
      {.name = "tlsRoutes",
       .doc = "Creates TLSRoutes instead, which differ by their host names. The Gateway needs one TLS "
              "listener in the mode `Passthrough`, and this listener needs `tls`.",
       .if_omitted = IfOmitted::kDefault},
      gateway.tls_routes, DescribeTlsRoutes);
}

bool AppliesTo(std::string_view field, ListenerType type) {
  if (field == "gateway") return type == ListenerType::kGateway;
  if (field == "firstBrokerNodePort") return type == ListenerType::kNodePort;
  if (field == "loadBalancerSourceRanges") return type == ListenerType::kLoadBalancer;
  if (field == "externalTrafficPolicy")
    return type == ListenerType::kNodePort || type == ListenerType::kLoadBalancer;
  return type != ListenerType::kInternal;
}

// Checks the whole range of possible broker ids, so that scaling can never make a valid spec invalid.
void CheckBootstrapPort(std::string path, int32_t port, int32_t first_broker_port,
                        std::vector<FieldError>& errors) {
  if (port < first_broker_port || port >= first_broker_port + kMaxBrokers) return;
  AddError(errors, std::move(path),
           "must not be between {} and {}, because these ports are reserved for the "
           "brokers. Choose a port below that range",
           first_broker_port, first_broker_port + kMaxBrokers - 1);
}

// Returns true if a TLSRoute can have `host`. Clients send no SNI for an IP address, whose last label is a number.
bool IsRouteHost(const std::string& host) {
  const std::vector<std::string> labels = absl::StrSplit(host, '.');
  for (const std::string& label : labels) {
    if (label.empty() || label.size() > 63 || label.front() == '-' || label.back() == '-') return false;
  }
  return host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == std::string::npos &&
         labels.back().find_first_not_of("0123456789") != std::string::npos;
}

// `path` is that of the listener.
void CheckTlsRoutes(const std::string& path, const Listener& listener, std::vector<FieldError>& errors) {
  const GatewayAccess& gateway = *listener.external.gateway;
  if (!listener.tls)
    AddError(errors, path + ".tls", "is required with gateway.tlsRoutes. Add `tls: {{}}` to the listener");
  if (listener.advertised_host) {
    AddError(errors, path + ".advertisedHost",
             "would not match the TLSRoutes. Use gateway.tlsRoutes.brokerHost instead");
  }
  if (!IsRouteHost(gateway.host))
    AddError(errors, path + ".gateway.host",
             "must be a DNS name in lower case, because a TLSRoute selects by name");
  if (gateway.BrokerHost(0) == gateway.BrokerHost(1) || !IsRouteHost(gateway.BrokerHost(kMaxBrokers - 1))) {
    AddError(
        errors, path + ".gateway.tlsRoutes.brokerHost",
        "must be a DNS name in lower case that contains {{id}}, such as broker-{{id}}.kafka.example.com");
    return;
  }
  for (int32_t id = 0; id < kMaxBrokers; ++id) {
    if (gateway.BrokerHost(id) == gateway.host)
      AddError(errors, path + ".gateway.host", "is also the name of broker {}. Choose another name", id);
  }
}

void CheckGatewayAccess(const std::string& path, const Listener& listener, std::vector<FieldError>& errors) {
  const GatewayAccess& gateway = *listener.external.gateway;
  const auto in_host = [](char c) { return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == ':'; };
  // An IPv6 address has several colons, so a single colon separates a port.
  if (!std::ranges::all_of(gateway.host, in_host) || std::ranges::count(gateway.host, ':') == 1)
    AddError(errors, path + ".gateway.host", "must be a host name or an IP address, without a port");
  if (gateway.tcp_routes.has_value() == gateway.tls_routes.has_value()) {
    AddError(errors, path + ".gateway", "must have either tcpRoutes or tlsRoutes");
  } else if (gateway.tls_routes) {
    CheckTlsRoutes(path, listener, errors);
  } else if (gateway.BrokerPort(0) != 0) {  // Otherwise, decoding has already reported the missing field.
    CheckBootstrapPort(path + ".gateway.tcpRoutes.bootstrapPort", gateway.BootstrapPort(),
                       gateway.BrokerPort(0), errors);
  }
}

}  // namespace

int32_t GatewayAccess::BootstrapPort() const {
  return tls_routes ? tls_routes->port : tcp_routes.value_or(TcpRoutes{}).bootstrap_port;
}

std::string GatewayAccess::BrokerHost(int32_t id) const {
  return tls_routes ? absl::StrReplaceAll(tls_routes->broker_host, {{"{id}", std::to_string(id)}}) : host;
}

int32_t GatewayAccess::BrokerPort(int32_t id) const {
  return tls_routes ? tls_routes->port : tcp_routes.value_or(TcpRoutes{}).first_broker_port + id;
}

std::vector<std::string> ExternalAccess::StatedFields() const {
  std::vector<std::string> fields;
  if (HasMetadata(bootstrap_service)) fields.emplace_back("bootstrapService");
  if (HasMetadata(broker_services)) fields.emplace_back("brokerServices");
  if (first_broker_node_port) fields.emplace_back("firstBrokerNodePort");
  if (traffic_policy) fields.emplace_back("externalTrafficPolicy");
  if (!source_ranges.empty()) fields.emplace_back("loadBalancerSourceRanges");
  if (gateway) fields.emplace_back("gateway");
  return fields;
}

void DescribeExternalAccess(FieldVisitor& v, ExternalAccess& access) {
  v.Scalar({.name = "firstBrokerNodePort",
            .doc = "The node port of broker 0 in a listener of type `NodePort`. Broker N uses this "
                   "port plus N. If omitted, Kubernetes chooses the ports.",
            .minimum = 1,
            .maximum = kMaxFirstBrokerPort},
           access.first_broker_node_port);
  v.OptionalEnumChoice({.name = "externalTrafficPolicy",
                        .doc = "The policy of all Services of a listener of type `NodePort` or "
                               "`LoadBalancer`. If omitted, the bootstrap Service has `Cluster`, and the "
                               "Services of the brokers have `Local`."},
                       kTrafficPolicyNames, access.traffic_policy);
  v.Raw({.name = "loadBalancerSourceRanges",
         .doc = "The networks, such as `192.0.2.0/24`, that may connect to a listener of type "
                "`LoadBalancer`. By default, all networks may connect.",
         .if_omitted = IfOmitted::kProtects,
         .off = "[]",
         .while_same = "type",
         .max_items = 64,
         .type = "[]string"},
        access.source_ranges);
  v.Group({.name = "bootstrapService",
           .doc = "Metadata for the bootstrap Service of an external listener. It takes precedence over "
                  "`serviceMetadata`. The values may contain `{cluster}` and `{namespace}`."},
          access.bootstrap_service, DescribeMetadata);
  v.Group({.name = "brokerServices",
           .doc = "Metadata for each broker's Service of an external listener. It takes precedence over "
                  "`serviceMetadata`. The values may contain `{id}`, `{cluster}` and `{namespace}`."},
          access.broker_services, DescribeMetadata);
  v.OptionalObject({.name = "gateway",
                    .doc = "The Gateway (Gateway API) through which clients reach the brokers. A listener of "
                           "type `Gateway` requires it.",
                    .if_omitted = IfOmitted::kDefault,
                    .rules = kGatewayRules},
                   access.gateway, DescribeGatewayAccess);
}

void CheckExternalAccess(const std::string& path, const Listener& listener, std::vector<FieldError>& errors) {
  const ExternalAccess& access = listener.external;
  for (const std::string& field : access.StatedFields()) {
    if (AppliesTo(field, listener.type)) continue;
    AddError(errors, fmt::format("{}.{}", path, field),
             "does not apply to a listener of type {}. Remove it, or change the type", Name(listener.type));
  }
  if (listener.type == ListenerType::kGateway && !access.gateway)
    AddError(errors, path + ".gateway", "is required for a listener of type Gateway");
  if (access.gateway) CheckGatewayAccess(path, listener, errors);
  if (listener.node_port && access.first_broker_node_port)
    CheckBootstrapPort(path + ".nodePort", *listener.node_port, *access.first_broker_node_port, errors);
  for (const StringPairs* pairs : {&access.bootstrap_service.labels, &access.bootstrap_service.annotations}) {
    for (const auto& [key, value] : *pairs) {
      if (value.find("{id}") == std::string::npos) continue;
      AddError(errors, path + ".bootstrapService",
               "contains {{id}} in the value of {}, but the bootstrap Service belongs to "
               "no single broker. Use brokerServices instead",
               key);
    }
  }
}

}  // namespace dohle::api
