#include "tests/product/network.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/env/sim/sim_link.h"
#include "lib/env/sleep.h"
#include "tests/product/world.h"

namespace dohle::product {
namespace {

constexpr const char* kBucketHost = "bucket";

bool IsNamed(const Network::Host& host, const std::string& name) {
  return host.name == name || host.node == name || (!host.node.empty() && IsPartOf(host.name, name));
}

class ResolvingTransport final : public env::Transport {
 public:
  ResolvingTransport(Network& network, Network::Host host, env::Transport& inner)
      : network_(network), host_(std::move(host)), inner_(inner) {}

  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint& endpoint,
                                                  std::span<env::Executor* const> executors,
                                                  env::AcceptHandler handler) override {
    return inner_.Listen(endpoint, executors, std::move(handler));
  }
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override {
    const bool is_client = host_.address.starts_with("client-");
    const StatusOr<std::string> address = network_.routes().Resolve(host_.name, is_client, endpoint);
    if (!address.ok()) {
      co_await env::Sleep(absl::Milliseconds(1));
      co_return address.status();
    }
    const std::string peer = std::exchange(endpoint.host, *address);
    auto connection = co_await inner_.Connect(executor, std::move(endpoint), timeout);
    if (!connection.ok() || !is_client) co_return connection;
    env::SimLinkOf(**connection).on_timeout = [this, peer](absl::Duration cut) {
      network_.note(
          fmt::format("A request of {} to {} has timed out, because a fault ended its connection at {:.1f}s.",
                      network_.CurrentHost(), peer, absl::ToDoubleSeconds(cut)));
    };
    co_return connection;
  }

 private:
  Network& network_;
  const Network::Host host_;
  env::Transport& inner_;
};

}  // namespace

struct Network::Environment {
  Environment(Network& network, const Host& host, env::Env& base, std::unique_ptr<env::FileSystem> own_files)
      : files(std::move(own_files)),
        transport(network, host, base.transport),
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

Network::Network(env::SimWorld& sim, ApiServer& api, object_store::SimBucket& bucket)
    : sim_(sim), api_(api), bucket_(bucket), routes_(sim, api), hosts_{Host{kBucketHost, kBucketHost}} {
  // tests/sim covers reads and writes that transfer only a part of a message, which cost many steps.
  sim.network().set_partial_io(false);
  sim.network().SetHostUp(kSilentAddress, false);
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
  const auto known = std::ranges::find(hosts_, node.name(), &Host::address);
  const Host host = known == hosts_.end() ? Host{node.name(), node.name()} : *known;
  for (const env::Executor* executor : node.env().executors) names_[executor] = host.name;
  environments_.push_back(std::make_unique<Environment>(*this, host, node.env(), std::move(files)));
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

}  // namespace dohle::product
