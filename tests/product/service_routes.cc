#include "tests/product/service_routes.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "lib/base/text_list.h"
#include "lib/env/sim/sim_link.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::product {
namespace {

constexpr absl::Duration kDnsTimeToLive = absl::Seconds(30);
constexpr absl::Duration kJavaNegativeTimeToLive = absl::Seconds(10);
constexpr absl::Duration kProxyDelay = absl::Milliseconds(500);

bool IsEndpointOf(const k8s::Json& service, const k8s::Json& pod) {
  const k8s::Json* selector = k8s::Find(service, "spec.selector");
  if (selector == nullptr) return false;
  for (const auto& [key, value] : selector->items()) {
    if (local::MapEntry(pod, "metadata.labels", key) != value.get<std::string>()) return false;
  }
  if (k8s::FindString(pod, "status.podIP").empty()) return false;
  return k8s::FindBool(service, "spec.publishNotReadyAddresses", false) ||
         (k8s::ReadyStatus(pod) == "True" && !local::IsDeleting(pod));
}

bool HasPort(const k8s::Json& service, int64_t number) {
  return std::ranges::any_of(k8s::FindList(service, "spec.ports"),
                             [&](const k8s::Json& port) { return k8s::FindInt(port, "port", 0) == number; });
}

}  // namespace

ServiceRoutes::ServiceRoutes(env::SimWorld& sim, ApiServer& api) : sim_(sim) {
  api.OnChange([this](const Object& before, const Object& after) {
    const k8s::Json& object = after != nullptr ? *after : *before;
    const std::string kind = k8s::FindString(object, "kind");
    if (kind != k8s::kPods.kind && kind != k8s::kServices.kind) return;
    const auto update = [is_pod = kind == k8s::kPods.kind, name = k8s::NameOf(object),
                         after](Objects& objects) {
      auto& of_kind = is_pod ? objects.pods : objects.services;
      of_kind.erase(name);
      if (after != nullptr) of_kind.emplace(name, after);
    };
    update(current_);
    sim_.After(kProxyDelay, [this, update] { update(routes_); });
  });
}

std::optional<std::string> ServiceRoutes::ChooseEndpoint(const Objects& objects, const k8s::Json& service) {
  const std::string ns = k8s::NameOf(service).ns;
  std::vector<std::string> addresses;
  for (const auto& [name, pod] : objects.pods) {
    if (name.ns == ns && IsEndpointOf(service, *pod))
      addresses.push_back(k8s::FindString(*pod, "status.podIP"));
  }
  if (addresses.empty()) return std::nullopt;
  return addresses[turn_++ % addresses.size()];
}

ServiceRoutes::DnsAnswer ServiceRoutes::LookUp(const k8s::ObjectName& service) {
  DnsAnswer& cached = cache_[{"", service}];
  if (sim_.now() < cached.expires) return cached;
  cached = {.expires = sim_.now() + kDnsTimeToLive};
  const auto found = current_.services.find(service);
  if (found == current_.services.end()) return cached;
  if (k8s::FindString(*found->second, "spec.clusterIP") == "None") {
    cached.pod_address = ChooseEndpoint(current_, *found->second).value_or("");
  } else {
    cached.service_address = local::UidOf(*found->second);
  }
  return cached;
}

StatusOr<std::string> ServiceRoutes::Resolve(const std::string& from, bool is_client,
                                             const env::Endpoint& endpoint) {
  const size_t domain = endpoint.host.find(".svc");
  if (domain == std::string::npos) return endpoint.host;
  const std::vector<std::string_view> labels =
      NonEmptyParts(std::string_view(endpoint.host).substr(0, domain), '.');
  const Status unknown = UnavailableError("cannot resolve {}", endpoint.host);
  if (labels.size() != 2) return unknown;
  const k8s::ObjectName name{std::string(labels[1]), std::string(labels[0])};
  DnsAnswer answer = is_client ? cache_[{from, name}] : DnsAnswer{};
  if (sim_.now() >= answer.expires) {
    answer = LookUp(name);
    const bool known = !answer.pod_address.empty() || !answer.service_address.empty();
    answer.expires = sim_.now() + (known ? kDnsTimeToLive : kJavaNegativeTimeToLive);
    if (is_client) cache_[{from, name}] = answer;
  }
  if (!answer.pod_address.empty()) return answer.pod_address;
  if (answer.service_address.empty()) return unknown;

  const Objects& routes = frozen_.contains(from) ? frozen_.at(from) : routes_;
  const auto service = routes.services.find(name);
  if (service == routes.services.end() || local::UidOf(*service->second) != answer.service_address ||
      !HasPort(*service->second, endpoint.port))
    return std::string(kSilentAddress);
  const std::optional<std::string> address = ChooseEndpoint(routes, *service->second);
  // kube-proxy rejects a connection to a Service without endpoints.
  if (!address) return env::Refused(endpoint);
  return *address;
}

}  // namespace dohle::product
