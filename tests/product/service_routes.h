// The cluster's DNS and kube-proxy in the simulated Kubernetes.
//
// The DNS caches each answer for 30 seconds, also if the name is unknown, as CoreDNS does in Kubernetes' own example. A
// client caches it for another 30 seconds, as Java does. The name of a headless Service resolves to the address of a
// Pod, and any other Service has an address of its own for as long as it exists. kube-proxy learns of each change half a
// second after the API server.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "tests/product/api_server.h"

namespace dohle::product {

// No host has this address, so a connection to it times out.
inline constexpr const char* kSilentAddress = "10.96.0.0";

class ServiceRoutes {
 public:
  // The arguments must outlive this object.
  ServiceRoutes(env::SimWorld& sim, ApiServer& api);

  // Returns the address of the Pod that a connection from the host `from` reaches, or kSilentAddress. It fails if the
  // name is unknown, or if the Service has no endpoints. A name outside of the domain "svc" is returned as it is.
  StatusOr<std::string> Resolve(const std::string& from, bool is_client, const env::Endpoint& endpoint);

  // Makes the host with the name `host` keep its present routes, as if its kube-proxy had hung.
  void Freeze(const std::string& host) { frozen_.emplace(host, routes_); }
  void UnfreezeAll() { frozen_.clear(); }

 private:
  struct Objects {
    std::map<k8s::ObjectName, Object> services, pods;
  };
  // Both addresses are empty if the name is unknown.
  struct DnsAnswer {
    std::string pod_address;
    std::string service_address;  // The UID of the Service stands for its cluster IP.
    env::MonotonicTime expires;
  };

  DnsAnswer LookUp(const k8s::ObjectName& service);
  // Returns one of the Service's endpoints in turn, or nothing if it has none.
  std::optional<std::string> ChooseEndpoint(const Objects& objects, const k8s::Json& service);

  env::SimWorld& sim_;
  Objects current_, routes_;
  std::map<std::string, Objects> frozen_;
  // The first part of the key is the name of a client, or "" for the cluster's DNS.
  std::map<std::pair<std::string, k8s::ObjectName>, DnsAnswer> cache_;
  size_t turn_ = 0;
};

}  // namespace dohle::product
