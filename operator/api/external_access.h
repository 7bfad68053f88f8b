// The settings with which a listener is exposed outside Kubernetes: its Services and its Gateway API routes.
// The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/field_error.h"
#include "operator/api/value_types.h"

namespace dohle::api {

class FieldVisitor;
struct Listener;

enum class TrafficPolicy { kCluster, kLocal };

// The ports of a Gateway to which the TCPRoutes of a listener attach. Plain TCP carries no host name, so
// every broker needs a port of its own.
struct TcpRoutes {
  int32_t bootstrap_port = 0;
  int32_t first_broker_port = 0;  // Broker N uses this port plus N.
  bool operator==(const TcpRoutes&) const = default;
};

// The port of a Gateway that all TLSRoutes of a listener share. The Gateway passes TLS through, and selects the
// broker by the host name that the client sends (SNI).
struct TlsRoutes {
  int32_t port = 443;
  std::string broker_host;  // It contains {id}.
  bool operator==(const TlsRoutes&) const = default;
};

// The Gateway through which clients reach a listener.
struct GatewayAccess {
  std::string name;
  std::string ns;    // If empty, the Gateway is in the Cluster's namespace.
  std::string host;  // The name or address at which clients bootstrap.
  // In a valid spec, exactly one of these is set.
  std::optional<TcpRoutes> tcp_routes;
  std::optional<TlsRoutes> tls_routes;

  // Return the parts of the addresses at which clients reach any broker, and the broker `id`.
  int32_t BootstrapPort() const;
  std::string BrokerHost(int32_t id) const;
  int32_t BrokerPort(int32_t id) const;
  bool operator==(const GatewayAccess&) const = default;
};

// All of these fields are unset for a listener of type Internal.
struct ExternalAccess {
  // The values may contain {cluster} and {namespace}, and those for the brokers may also contain {id}.
  Metadata bootstrap_service, broker_services;
  // The Service of broker N has this node port plus N. If unset, Kubernetes chooses the ports.
  std::optional<int32_t> first_broker_node_port;
  // If unset, the bootstrap Service has the policy Cluster, and the Services of the brokers have Local.
  std::optional<TrafficPolicy> traffic_policy;
  RawJson source_ranges;                 // A list of CIDRs that may connect to the load balancers.
  std::optional<GatewayAccess> gateway;  // In a valid spec, it is set exactly for the type Gateway.

  // Returns the names of the fields that are set, as a manifest spells them.
  std::vector<std::string> StatedFields() const;
  bool operator==(const ExternalAccess&) const = default;
};

// Describes the fields of `access` (see fields.h). In a manifest, they are direct fields of the listener.
void DescribeExternalAccess(FieldVisitor& v, ExternalAccess& access);

// Appends the errors in `listener.external`. `path` is the listener's own path, such as "spec.listeners[1]".
void CheckExternalAccess(const std::string& path, const Listener& listener, std::vector<FieldError>& errors);

}  // namespace dohle::api
