#include "operator/reconcile/decide/certificates/listener_hosts.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/pki/certificate.h"
#include "operator/reconcile/observe/state/pod_state.h"
#include "operator/resources/names.h"
#include "operator/resources/services.h"

namespace dohle::reconcile {
namespace {

// Adds the names under which a Pod in the same Kubernetes cluster reaches `service`.
void AddServiceHosts(const std::string& service, const std::string& ns, std::vector<std::string>* hosts) {
  for (const char* suffix : {"", ".svc", ".svc.cluster.local"})
    hosts->push_back(fmt::format("{}.{}{}", service, ns, suffix));
  hosts->push_back(service);
}

resources::ServiceAddresses AddressesOfService(const LiveObjects& live, const k8s::ObjectName& name) {
  const OwnedObject* service = FindLive(live, k8s::kServices, name);
  return service == nullptr ? resources::ServiceAddresses() : resources::ReadServiceAddresses(*service->body);
}

// Returns the hosts through which clients may bootstrap on `listener`, apart from the internal Services.
std::vector<std::string> BootstrapHosts(const ClusterResource& cluster, const api::Listener& listener,
                                        const Membership& membership, const LiveObjects& live) {
  const k8s::ObjectName& name = cluster.meta.name;
  std::vector<std::string> hosts = listener.tls->alternative_names;
  if (listener.type == api::ListenerType::kInternal) return hosts;
  const std::string service = resources::ExternalBootstrapName(name.name, listener.name);
  AddServiceHosts(service, name.ns, &hosts);
  hosts.push_back(AddressesOfService(live, {name.ns, service}).load_balancer);
  if (listener.external.gateway) hosts.push_back(listener.external.gateway->host);
  if (listener.type != api::ListenerType::kNodePort) return hosts;
  for (const resources::Member& broker : membership.brokers())
    hosts.push_back(membership.nodes[broker.id].pod.host_ip);
  return hosts;
}

}  // namespace

bool PresentsIssuedCertificate(const api::ClusterSpec& spec) {
  return std::ranges::any_of(spec.listeners, [](const api::Listener& listener) {
    return listener.tls && !listener.tls->secret_name;
  });
}

ListenerHosts FindListenerHosts(const ClusterResource& cluster, const Membership& membership,
                                const LiveObjects& live, const resources::Options& options) {
  const k8s::ObjectName& name = cluster.meta.name;
  const resources::ClusterContext subject{cluster.meta, cluster.spec, options};
  std::vector<std::string> issued;
  AddServiceHosts(resources::BootstrapServiceName(name.name), name.ns, &issued);
  AddServiceHosts(resources::HeadlessServiceName(name.name), name.ns, &issued);
  if (options.addressing == resources::Addressing::kPodIp)
    issued.insert(issued.end(), {"localhost", "127.0.0.1"});

  ListenerHosts hosts;
  for (const api::Listener& listener : cluster.spec.listeners) {
    if (!listener.tls) continue;
    for (const resources::Member& broker : membership.brokers()) {
      const PodState& pod = membership.nodes[broker.id].pod;
      const resources::ServiceAddresses service = AddressesOfService(
          live, {name.ns, resources::ExternalBrokerName(name.name, listener.name, broker.id)});
      std::string host =
          resources::AdvertisedHost(subject, listener, broker.id, service, pod.pod_ip, pod.host_ip);
      if (!listener.tls->secret_name) {
        issued.push_back(std::move(host));
      } else if (std::string canonical = pki::CanonicalHost(host); !canonical.empty()) {
        hosts.named[listener.name].insert(std::move(canonical));
      }
    }
    if (listener.tls->secret_name) continue;
    for (std::string& host : BootstrapHosts(cluster, listener, membership, live))
      issued.push_back(std::move(host));
  }
  for (const std::string& host : issued) {
    if (host.empty()) continue;
    const std::string canonical = pki::CanonicalHost(host);
    if (canonical.empty()) hosts.invalid.insert(host);
    if (!canonical.empty()) hosts.issued.insert(canonical);
  }
  // Drop the hosts that a wildcard already covers. Otherwise each new broker would cause a new certificate.
  std::erase_if(hosts.issued, [wildcards = hosts.issued](const std::string& host) {
    const size_t dot = host.find('.');
    return !host.starts_with('*') && dot != std::string::npos && wildcards.contains("*" + host.substr(dot));
  });
  return hosts;
}

}  // namespace dohle::reconcile
