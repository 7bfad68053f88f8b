// SimLink is a simulated TCP connection between two hosts. Each direction carries segments in order, and a
// window provides backpressure. The two ends close independently. If data reaches an end that has closed, and
// its host is up, the host responds with a reset.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "lib/env/sim/sim_network.h"
#include "lib/env/transport.h"

namespace dohle::env {

// Receives a notification when the state of one end of a link changes. SimConnection implements it.
class SimEnd {
 public:
  virtual void OnChange() = 0;

 protected:
  ~SimEnd() = default;
};

// Side 0 is the end that connects, and side 1 is the end that accepts. A link must be owned by a shared_ptr,
// and `network` must outlive it. The class is not thread-safe.
class SimLink : public std::enable_shared_from_this<SimLink> {
 public:
  SimLink(SimNetwork& network, Endpoint client, Endpoint server);

  const Endpoint& endpoint(int side) const { return side == 0 ? client_ : server_; }
  // Returns whether the link connects the hosts `a` and `b`, in either direction.
  bool Joins(const std::string& a, const std::string& b) const;

  // Registers the object that is notified about changes on `side`. The link does not own `end`, which must
  // stay alive until Detach(), Abort() or Vanish() is called for that side.
  void Attach(int side, SimEnd* end);
  // Sets the connection number that SimNetwork's tap receives. With the number 0, the link is not tapped.
  void set_number(uint64_t number) { number_ = number; }
  // Sends all of `data` as one segment, ignoring the window. Do not also call Write() for the same side,
  // because the peer's acknowledgements of these bytes would corrupt the count of unacknowledged bytes.
  void SendWhole(int side, std::string data);
  // Closes one end. The peer receives the data that was already written, and then the end of the stream.
  void Detach(int side);
  // Simulates the death of the process on `side`, whose kernel resets the connection. Once the reset arrives,
  // the peer's reads and writes fail, and data that the peer has not read yet is lost.
  void Abort(int side);
  // Simulates a power failure. The peer is not notified, but data that is in flight still arrives.
  void Vanish(int side);
  // Makes both ends fail immediately.
  void Break();
  // Also holds the data that side 0 sends while `route` is cut. SimNetwork::Cut() calls this if its argument `from` is
  // the "host:port" of that side, which stalls one connection while the others between the same hosts work.
  void SetOwnRoute(SimRoute& route) { outgoing(0).own_route = &route; }
  // Receives the time at which side 1 lost its power or closed behind a cut route. It is called if side 0 never learns of
  // that, and closes while it still awaits a response.
  std::function<void(absl::Duration since_origin)> on_timeout;

  // Implement Connection::TryRead() and Connection::TryWrite() for `side`.
  IoResult Read(int side, char* buffer, size_t n);
  IoResult Write(int side, std::span<const std::string_view> parts);
  // Return whether Read() or Write() would return anything other than kWouldBlock, including a failure.
  bool Readable(int side) const;
  bool Writable(int side) const;

 private:
  enum class Kind { kData, kEnd, kReset };
  struct Segment {
    Kind kind;
    std::string data;
  };
  struct Direction {
    SimLink* link;
    int from;
    SimRoute* route;
    SimRoute* own_route = nullptr;
    std::deque<Segment> in_flight = {};
    std::string arrived = {};
    size_t unacknowledged = 0;         // The bytes that were written and are not yet acknowledged.
    size_t read = 0;                   // The bytes that were read and are not yet acknowledged.
    bool ended = false;                // Whether the end of the stream has arrived.
    MonotonicTime stalled_until = {};  // The time at which the last retransmission ends.
  };
  // The event that delivers a segment. It is two words large, so an AnyInvocable stores it without an
  // allocation.
  struct Arrival {
    std::shared_ptr<Direction> direction;  // This pointer shares ownership of the whole link.
    void operator()() const;
  };
  struct End {
    SimEnd* end = nullptr;
    bool failed = false;
    bool gone = false;
    std::optional<MonotonicTime> vanished_at = {};
    bool awaits_response = false;  // Whether this end has written since data last arrived.
  };
  void Send(int side, Segment segment);
  void Arrive(int from);
  void Acknowledge(int side, size_t bytes);
  void Fail(int side);
  // Notifies the SimEnd that is attached to `side` itself, not the one on the opposite side.
  void NotifyPeer(int side);
  End& end(int side) { return ends_[static_cast<size_t>(side)]; }
  // Returns the direction in which `side` writes.
  Direction& outgoing(int side) { return directions_[static_cast<size_t>(side)]; }
  Direction& incoming(int side) { return directions_[static_cast<size_t>(1 - side)]; }

  SimNetwork& network_;
  const Endpoint client_;
  const Endpoint server_;
  std::array<Direction, 2> directions_;
  std::array<End, 2> ends_;
  uint64_t number_ = 0;
};

// Returns the link of `connection`, which a SimTransport must have created.
SimLink& SimLinkOf(Connection& connection);

}  // namespace dohle::env
