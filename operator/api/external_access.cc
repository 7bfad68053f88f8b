#include "operator/api/external_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "absl/strings/ascii.h"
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
            .doc = "The DNS name or IP address at which clients reach the Gateway. Brokers advertise it, "
                   "so a change restarts them.",
            .required = true,
            .min_length = 1,
            .max_length = 253},
           gateway.host);
  v.Group({.name = "tcpRoutes",
           .doc = "Creates one TCPRoute for the bootstrap address and one for each broker. The Gateway needs "
                  "a TCP listener on each of their ports.",
           .required = true},
          gateway.tcp_routes, DescribeTcpRoutes);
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

void CheckGatewayAccess(const std::string& path, const GatewayAccess& gateway,
                        std::vector<FieldError>& errors) {
  const auto in_host = [](char c) { return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == ':'; };
  // An IPv6 address has several colons, so a single colon separates a port.
  if (!std::ranges::all_of(gateway.host, in_host) || std::ranges::count(gateway.host, ':') == 1)
    AddError(errors, path + ".host", "must be a host name or an IP address, without a port");
  const TcpRoutes& routes = gateway.tcp_routes;
  if (routes.first_broker_port == 0) return;  // Decoding has already reported the missing field.
  CheckBootstrapPort(path + ".tcpRoutes.bootstrapPort", routes.bootstrap_port, routes.first_broker_port,
                     errors);
}

}  // namespace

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
                "`LoadBalancer`. If omitted, all networks may connect.",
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
                           "type `Gateway` requires it."},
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
  if (access.gateway) CheckGatewayAccess(path + ".gateway", *access.gateway, errors);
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
