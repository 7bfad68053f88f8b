#include "operator/resources/routes.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "operator/resources/names.h"
#include "operator/resources/pod_parts.h"

namespace dohle::resources {
namespace {

using k8s::Json;

DesiredObject BuildRoute(const ClusterContext& subject, const k8s::Resource& resource,
                         const api::Listener& listener, const std::string& service, const std::string& host,
                         int32_t gateway_port) {
  const api::GatewayAccess& gateway = *listener.external.gateway;
  Json body = NewClusterObject(subject, resource, service);
  body["spec"]["parentRefs"][0] = {{"group", resource.group},
                                   {"kind", "Gateway"},
                                   {"name", gateway.name},
                                   {"namespace", gateway.ns.empty() ? subject.ns() : gateway.ns},
                                   {"port", gateway_port}};
  if (gateway.tls_routes) body["spec"]["hostnames"][0] = host;
  body["spec"]["rules"][0]["backendRefs"][0] = {{"name", service}, {"port", listener.port}};
  AddDesiredStateDigest(&body);
  return {resource, std::move(body)};
}

}  // namespace

std::vector<DesiredObject> BuildRoutes(const ClusterContext& subject, const k8s::Resource& resource) {
  std::vector<DesiredObject> routes;
  for (const api::Listener& listener : subject.spec.listeners) {
    if (!listener.external.gateway) continue;
    const api::GatewayAccess& gateway = *listener.external.gateway;
    if (gateway.tls_routes.has_value() != (resource.kind == k8s::kTlsRoutes.kind)) continue;
    routes.push_back(BuildRoute(subject, resource, listener,
                                ExternalBootstrapName(subject.name(), listener.name), gateway.host,
                                gateway.BootstrapPort()));
    for (const Member& member : MembersOf(subject, Role::kBroker)) {
      const std::string service = ExternalBrokerName(subject.name(), listener.name, member.id);
      routes.push_back(BuildRoute(subject, resource, listener, service, gateway.BrokerHost(member.id),
                                  gateway.BrokerPort(member.id)));
      routes.back().body["metadata"]["labels"][std::string(kBrokerIdLabel)] = fmt::format("{}", member.id);
    }
  }
  return routes;
}

}  // namespace dohle::resources
