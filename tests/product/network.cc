#include "tests/product/network.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/text_list.h"
#include "lib/env/sim/sim_link.h"
#include "lib/env/sleep.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "tests/product/world.h"

namespace dohle::product {
namespace {

constexpr const char* kBucketHost = "bucket";

bool IsNamed(const Network::Host& host, const std::string& name) {
  return host.name == name || host.node == name || (!host.node.empty() && IsPartOf(host.name, name));
}

bool IsEndpointOf(const k8s::Json& service, const k8s::Json& pod) {
  const k8s::Json* selector = k8s::Find(service, "spec.selector");
  if (selector == nullptr || k8s::NameOf(pod).ns != k8s::NameOf(service).ns) return false;
  for (const auto& [key, value] : selector->items()) {
    if (local::MapEntry(pod, "metadata.labels", key) != value.get<std::string>()) return false;
  }
  if (k8s::FindString(pod, "status.podIP").empty()) return false;
  return k8s::FindBool(service, "spec.publishNotReadyAddresses", false) ||
         (k8s::ReadyStatus(pod) == "True" && !local::IsDeleting(pod));
}

class ResolvingTransport final : public env::Transport {
 public:
  ResolvingTransport(Network& network, env::Transport& inner) : network_(network), inner_(inner) {}

  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint& endpoint,
                                                  std::span<env::Executor* const> executors,
                                                  env::AcceptHandler handler) override {
    return inner_.Listen(endpoint, executors, std::move(handler));
  }
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override {
    const StatusOr<std::string> address = network_.Resolve(endpoint);
    if (!address.ok()) {
      co_await env::Sleep(absl::Milliseconds(1));
      co_return address.status();
    }
    const std::string peer = std::exchange(endpoint.host, *address);
    auto connection = co_await inner_.Connect(executor, std::move(endpoint), timeout);
    if (!connection.ok() || !env::SimLinkOf(**connection).endpoint(0).host.starts_with("client-"))
      co_return connection;
    env::SimLinkOf(**connection).on_timeout = [this, peer](absl::Duration cut) {
      network_.note(fmt::format("A request of {} to {} has timed out after the power cut at {:.1f}s.",
                                network_.CurrentHost(), peer, absl::ToDoubleSeconds(cut)));
    };
    co_return connection;
  }

 private:
  Network& network_;
  env::Transport& inner_;
};

}  // namespace

struct Network::Environment {
  Environment(Network& network, env::Env& base, std::unique_ptr<env::FileSystem> own_files)
      : files(std::move(own_files)),
        transport(network, base.transport),
        result{base.clock,
               base.random,
               files != nullptr ? *files : base.file_system,
               transport,
               base.blocking_pool,
               base.executors,
               base.background_executor} {}

  const std::unique_ptr<env::FileSystem> files;
  ResolvingTransport transport;
  env::Env result;
};

Network::Network(env::SimWorld& sim, const ApiServer& api, object_store::SimBucket& bucket)
    : sim_(sim), api_(api), bucket_(bucket), hosts_{Host{kBucketHost, kBucketHost}} {
  // tests/sim covers reads and writes that transfer only a part of a message, which cost many steps.
  sim.network().set_partial_io(false);
}

Network::~Network() = default;

void Network::AddHost(Host host) {
  hosts_.push_back(std::move(host));
  ApplyFaults();
}

void Network::RemoveHost(const std::string& address) {
  std::erase_if(hosts_, [&](const Host& host) { return host.address == address; });
  sim_.network().SetHostUp(address, false);
  // Its cut routes stay cut, because their packets have no sender or no receiver any more.
  std::erase_if(cut_routes_,
                [&](const auto& route) { return route.first == address || route.second == address; });
}

bool Network::Knows(const std::string& name) const {
  return api_.Get(k8s::kNodes, {"", name}) != nullptr ||
         std::ranges::any_of(hosts_, [&](const Host& host) { return IsNamed(host, name); });
}

env::Env& Network::NewEnv(env::SimNode& node, std::unique_ptr<env::FileSystem> files) {
  const auto host = std::ranges::find(hosts_, node.name(), &Host::address);
  for (const env::Executor* executor : node.env().executors)
    names_[executor] = host == hosts_.end() ? node.name() : host->name;
  environments_.push_back(std::make_unique<Environment>(*this, node.env(), std::move(files)));
  return environments_.back()->result;
}

std::string Network::CurrentHost() const {
  const auto found = names_.find(env::Executor::Current());
  return found == names_.end() ? "" : found->second;
}

void Network::SetCuts(std::vector<Cut> cuts) {
  cuts_ = std::move(cuts);
  ApplyFaults();
}

void Network::SetLosses(std::map<std::string, double> share_by_name) {
  losses_ = std::move(share_by_name);
  ApplyFaults();
}

bool Network::IsCut(const Host& from, const Host& to) const {
  return std::ranges::any_of(cuts_, [&](const Cut& cut) {
    if (cut.other.empty()) return IsNamed(from, cut.one) != IsNamed(to, cut.one);
    return (IsNamed(from, cut.one) && IsNamed(to, cut.other)) ||
           (IsNamed(from, cut.other) && IsNamed(to, cut.one));
  });
}

void Network::ApplyFaults() {
  std::set<std::pair<std::string, std::string>> routes;
  bucket_.faults().unreachable.clear();
  for (const Host& from : hosts_) {
    for (const Host& to : hosts_) {
      if (!IsCut(from, to)) continue;
      routes.emplace(from.address, to.address);
      if (to.address == kBucketHost) bucket_.faults().unreachable.insert(from.address);
    }
    double share = 0;
    for (const auto& [name, lost] : losses_) share = IsNamed(from, name) ? std::max(share, lost) : share;
    sim_.network().SetPacketLoss(from.address, share);
  }
  for (const auto& route : cut_routes_) {
    if (!routes.contains(route)) sim_.network().Heal(route.first, route.second);
  }
  for (const auto& [from, to] : routes) sim_.network().Cut(from, to);
  cut_routes_ = std::move(routes);
}

StatusOr<std::string> Network::Resolve(const env::Endpoint& endpoint) {
  const size_t domain = endpoint.host.find(".svc");
  if (domain == std::string::npos) return endpoint.host;
  const std::vector<std::string_view> labels =
      NonEmptyParts(std::string_view(endpoint.host).substr(0, domain), '.');
  const Status unknown = UnavailableError("cannot resolve {}", endpoint.host);
  if (labels.size() < 2) return unknown;
  const std::string ns(labels.back());
  const Object service = api_.Get(k8s::kServices, {ns, std::string(labels[labels.size() - 2])});
  if (service == nullptr) return unknown;
  if (labels.size() > 2) {
    const Object pod = api_.Get(k8s::kPods, {ns, std::string(labels.front())});
    if (pod == nullptr || !IsEndpointOf(*service, *pod)) return unknown;
    return k8s::FindString(*pod, "status.podIP");
  }
  std::vector<Object> pods = api_.List(k8s::kPods);
  std::erase_if(pods, [&](const Object& pod) { return !IsEndpointOf(*service, *pod); });
  // kube-proxy rejects a connection to a Service without endpoints.
  if (pods.empty()) return env::Refused(endpoint);
  return k8s::FindString(*pods[turn_++ % pods.size()], "status.podIP");
}

}  // namespace dohle::product
