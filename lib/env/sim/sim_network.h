// SimNetwork is the network of a simulation. Hosts are identified by name. Messages between them have a
// random delay, and are held back while the route is partitioned. SimLink builds TCP on top of this. A stream
// never loses or reorders data, but it can be slow, stall or be reset. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "lib/env/sim/sim_scheduler.h"
#include "lib/env/transport.h"

namespace dohle::env {

class SimLink;

// A listening port. `accept` is null once the listener has stopped.
struct SimPort {
  std::function<void(std::shared_ptr<SimLink>)> accept;
};

// The route from one host to another. Messages that arrive while it is cut are held until it is healed.
struct SimRoute {
  bool cut = false;
  std::vector<absl::AnyInvocable<void()>> held;
};

class SimNetwork {
 public:
  explicit SimNetwork(SimScheduler& scheduler) : scheduler_(scheduler), random_(scheduler.random().Next()) {}

  // --- Methods for tests. A host has the name of its node.
  // Sets the range of the one-way delay of all messages.
  void SetDelay(absl::Duration min_delay, absl::Duration max_delay);
  // Sets the probability that a message is lost once, which delays it by a 200 ms retransmission.
  void set_loss_chance(double chance) { loss_chance_ = chance; }
  // Makes `host` lose this share of the packets that it sends and receives, or none if `share` is 0. As in TCP, a lost
  // packet is sent again after a delay that starts at 200 ms and doubles, and it holds back the rest of its stream.
  void SetPacketLoss(const std::string& host, double share);
  // If true (the default), reads and writes sometimes transfer only a random part of the data. If false, they
  // transfer as much as possible.
  void set_partial_io(bool pieces) { pieces_ = pieces; }
  // Partitions the network in one direction. Messages are held and arrive after Heal().
  void Cut(const std::string& from, const std::string& to);
  void Heal(const std::string& from, const std::string& to);
  void CutBothWays(const std::string& a, const std::string& b);
  void HealAll();
  // A tap receives, in order, all bytes that the connecting side of each connection writes. `connection` is a
  // unique number.
  using Tap = std::function<void(uint64_t connection, const Endpoint& from, const Endpoint& to,
                                 std::string_view bytes)>;
  void SetTap(Tap tap) { tap_ = std::move(tap); }
  // Opens a new connection to `to` and sends `bytes` on it. The responses are never read. The connection is
  // closed after one second, and the tap does not see it. Does nothing if no process listens on `to`.
  void InjectBytes(const std::string& from, const Endpoint& to, std::string bytes);
  // Resets all connections between the two hosts, so that both ends fail.
  void ResetConnections(const std::string& a, const std::string& b);

  // --- Methods for SimTransport and SimLink
  // Runs `arrival` when a message from `from` reaches `to`. Messages between the same hosts may be reordered.
  void Transmit(const std::string& from, const std::string& to, absl::AnyInvocable<void()> arrival);
  // Runs `message` after a network delay. The message itself must check whether its route is cut, and add
  // itself to the route's held messages in that case.
  void Launch(absl::AnyInvocable<void()>&& message, absl::Duration extra_delay = absl::ZeroDuration());
  // Draws the time that the retransmissions of a message of `bytes` take (see SetPacketLoss()).
  absl::Duration RetransmissionTime(const std::string& from, const std::string& to, size_t bytes);
  // Returns the route between two hosts. The reference stays valid for the lifetime of the network.
  SimRoute& FindSimRoute(const std::string& from, const std::string& to) { return routes_[{from, to}]; }
  // Returns how many of `n` bytes one read or write transfers, between 1 and `n`.
  size_t Piece(size_t n);

  // Registers `host` if it is new, and sets its state. A host that goes down loses its bound ports, and does
  // not respond to connection attempts.
  void SetHostUp(const std::string& host, bool up);
  bool IsHost(const std::string& host) const { return hosts_.contains(host); }
  bool IsUp(const std::string& host) const;
  // Returns the port that is bound to `endpoint`, or null.
  std::shared_ptr<SimPort> FindPort(const Endpoint& endpoint) const;
  // Binds `port` to `endpoint`, and returns false if the port is in use. Port 0 is replaced with a free port.
  bool Bind(Endpoint& endpoint, std::shared_ptr<SimPort> port);
  void Unbind(const Endpoint& endpoint);
  uint16_t EphemeralPort(const std::string& host);
  // Registers a new connection and returns its number.
  uint64_t AddLink(const std::shared_ptr<SimLink>& link);
  const Tap& tap() const { return tap_; }
  SimScheduler& scheduler() { return scheduler_; }

 private:
  using RouteKey = std::pair<std::string, std::string>;
  struct Host {
    bool up = true;
    uint16_t next_port = 32768;
    std::map<uint16_t, std::shared_ptr<SimPort>> ports;
  };
  void Heal(SimRoute& route);

  SimScheduler& scheduler_;
  Xoshiro random_;
  absl::Duration min_network_delay_ = absl::Microseconds(20);
  absl::Duration max_network_delay_ = absl::Microseconds(500);
  double loss_chance_ = 0;
  std::map<std::string, double> packet_loss_;
  bool pieces_ = true;
  std::map<RouteKey, SimRoute> routes_;
  std::map<std::string, Host> hosts_;
  std::vector<std::weak_ptr<SimLink>> links_;
  uint64_t last_link_ = 0;
  Tap tap_;
};

}  // namespace dohle::env
