#include "lib/env/sim/sim_network.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/sim/sim_link.h"

namespace dohle::env {
namespace {
const absl::Duration kRetransmission = absl::Milliseconds(200);
const absl::Duration kInjectedConnectionLifetime = absl::Seconds(1);

struct Message {
  SimRoute* route;
  absl::AnyInvocable<void()> arrival;

  void operator()() {
    if (route->cut) {
      route->held.push_back(std::move(*this));
    } else {
      arrival();
    }
  }
};

}  // namespace

void SimNetwork::SetDelay(absl::Duration min_delay, absl::Duration max_delay) {
  DOHLE_CHECK(min_delay <= max_delay);
  min_network_delay_ = min_delay;
  max_network_delay_ = max_delay;
}

void SimNetwork::Cut(const std::string& from, const std::string& to) {
  if (from != to) FindSimRoute(from, to).cut = true;
  // With a port, `from` names the connecting side of a single connection.
  if (from.find(':') == std::string::npos) return;
  for (const auto& weak : links_) {
    const std::shared_ptr<SimLink> link = weak.lock();
    if (link != nullptr && ToString(link->endpoint(0)) == from && link->endpoint(1).host == to)
      link->SetOwnRoute(FindSimRoute(from, to));
  }
}

void SimNetwork::CutBothWays(const std::string& a, const std::string& b) {
  Cut(a, b);
  Cut(b, a);
}

void SimNetwork::Heal(const std::string& from, const std::string& to) { Heal(FindSimRoute(from, to)); }

void SimNetwork::Heal(SimRoute& route) {
  route.cut = false;
  for (auto& message : std::exchange(route.held, {})) Launch(std::move(message));
}

void SimNetwork::HealAll() {
  for (auto& [hosts, route] : routes_) Heal(route);
}

void SimNetwork::ResetConnections(const std::string& a, const std::string& b) {
  const auto links = links_;
  for (const auto& weak : links) {
    const std::shared_ptr<SimLink> link = weak.lock();
    if (link != nullptr && link->Joins(a, b)) link->Break();
  }
}

void SimNetwork::Transmit(const std::string& from, const std::string& to,
                          absl::AnyInvocable<void()> arrival) {
  Launch(Message{&FindSimRoute(from, to), std::move(arrival)}, RetransmissionTime(from, to, 0));
}

void SimNetwork::SetPacketLoss(const std::string& host, double share) {
  DOHLE_CHECK(share >= 0 && share < 1);
  packet_loss_.erase(host);
  if (share > 0) packet_loss_[host] = share;
}

absl::Duration SimNetwork::RetransmissionTime(const std::string& from, const std::string& to, size_t bytes) {
  constexpr size_t kPacketBytes = 1448;
  if (packet_loss_.empty() || from == to) return absl::ZeroDuration();
  double share = 0;
  for (const auto& [host, lost] : packet_loss_) {
    if (host == from || host == to) share = std::max(share, lost);
  }
  absl::Duration time;
  for (size_t packet = 0; share > 0 && packet <= bytes / kPacketBytes; ++packet) {
    for (absl::Duration wait = kRetransmission; random_.Chance(share);
         wait = std::min(2 * wait, absl::Minutes(2)))
      time += wait;
  }
  return time;
}

void SimNetwork::Launch(absl::AnyInvocable<void()>&& message, absl::Duration extra_delay) {
  absl::Duration delay = absl::Nanoseconds(random_.Between(absl::ToInt64Nanoseconds(min_network_delay_),
                                                           absl::ToInt64Nanoseconds(max_network_delay_)));
  if (loss_chance_ > 0 && random_.Chance(loss_chance_)) delay += kRetransmission;
  scheduler_.After(delay + extra_delay, std::move(message));
}

size_t SimNetwork::Piece(size_t n) {
  // Most transfers are complete, as on an idle network, which keeps simulation runs short.
  if (!pieces_ || n <= 1 || random_.Below(4) != 0) return n;
  return 1 + random_.Below(n);
}

void SimNetwork::SetHostUp(const std::string& host, bool up) {
  Host& entry = hosts_[host];
  entry.up = up;
  if (!up) entry.ports.clear();
}

bool SimNetwork::IsUp(const std::string& host) const {
  const auto it = hosts_.find(host);
  return it != hosts_.end() && it->second.up;
}

std::shared_ptr<SimPort> SimNetwork::FindPort(const Endpoint& endpoint) const {
  const auto host = hosts_.find(endpoint.host);
  if (host == hosts_.end()) return nullptr;
  const auto port = host->second.ports.find(endpoint.port);
  return port == host->second.ports.end() ? nullptr : port->second;
}

uint16_t SimNetwork::EphemeralPort(const std::string& host) {
  Host& entry = hosts_[host];
  if (entry.next_port < 32768) entry.next_port = 32768;
  return entry.next_port++;
}

bool SimNetwork::Bind(Endpoint& endpoint, std::shared_ptr<SimPort> port) {
  Host& host = hosts_[endpoint.host];
  while (endpoint.port == 0) {
    const uint16_t candidate = EphemeralPort(endpoint.host);
    if (!host.ports.contains(candidate)) endpoint.port = candidate;
  }
  return host.ports.emplace(endpoint.port, std::move(port)).second;
}

void SimNetwork::Unbind(const Endpoint& endpoint) { hosts_[endpoint.host].ports.erase(endpoint.port); }

uint64_t SimNetwork::AddLink(const std::shared_ptr<SimLink>& link) {
  std::erase_if(links_, [](const auto& weak) { return weak.expired(); });
  links_.push_back(link);
  return ++last_link_;
}

void SimNetwork::InjectBytes(const std::string& from, const Endpoint& to, std::string bytes) {
  auto link = std::make_shared<SimLink>(*this, Endpoint{from, EphemeralPort(from)}, to);
  Transmit(from, to.host, [this, link, bytes = std::move(bytes)] {
    const std::shared_ptr<SimPort> port =
        IsUp(link->endpoint(1).host) ? FindPort(link->endpoint(1)) : nullptr;
    if (port == nullptr || port->accept == nullptr) return;
    port->accept(link);
    link->SendWhole(0, bytes);
    scheduler_.After(kInjectedConnectionLifetime, [link] { link->Detach(0); });
  });
}

}  // namespace dohle::env
