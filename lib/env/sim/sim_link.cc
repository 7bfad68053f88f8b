#include "lib/env/sim/sim_link.h"

#include <algorithm>
#include <utility>

namespace dohle::env {
namespace {

constexpr size_t kWindow = size_t{128} << 10;
constexpr size_t kAcknowledgedAtOnce = kWindow / 2;

constexpr IoResult kWouldBlock{IoResult::Kind::kWouldBlock, 0};
constexpr IoResult kEndOfStream{IoResult::Kind::kEndOfStream, 0};
constexpr IoResult kFailed{IoResult::Kind::kFailed, 0};

}  // namespace

SimLink::SimLink(SimNetwork& network, Endpoint client, Endpoint server)
    : network_(network),
      client_(std::move(client)),
      server_(std::move(server)),
      directions_{Direction{this, 0, &network.FindSimRoute(client_.host, server_.host)},
                  Direction{this, 1, &network.FindSimRoute(server_.host, client_.host)}} {}

bool SimLink::Joins(const std::string& a, const std::string& b) const {
  return (client_.host == a && server_.host == b) || (client_.host == b && server_.host == a);
}

void SimLink::NotifyPeer(int side) {
  if (SimEnd* listener = end(side).end) listener->OnChange();
}

void SimLink::Fail(int side) {
  end(side).failed = true;
  NotifyPeer(side);
}

void SimLink::Attach(int side, SimEnd* listener) { end(side).end = listener; }

void SimLink::Detach(int side) {
  if (std::exchange(end(side).gone, true)) return;
  end(side).end = nullptr;
  if (outgoing(side).route->cut) end(side).vanished_at = network_.scheduler().now();
  Send(side, {Kind::kEnd, {}});
  const bool noticed = end(0).failed || outgoing(1).ended;
  if (on_timeout && end(1).vanished_at && end(0).awaits_response && !noticed)
    on_timeout(end(1).vanished_at->since_origin());
}

void SimLink::Abort(int side) {
  if (std::exchange(end(side).gone, true)) return;
  end(side).end = nullptr;
  if (outgoing(side).route->cut) end(side).vanished_at = network_.scheduler().now();
  Send(side, {Kind::kReset, {}});
}

void SimLink::Vanish(int side) {
  end(side).vanished_at = network_.scheduler().now();
  end(side).gone = true;
  end(side).end = nullptr;
}

void SimLink::Break() {
  Fail(0);
  Fail(1);
}

void SimLink::Send(int side, Segment segment) {
  Direction& direction = outgoing(side);
  const MonotonicTime now = network_.scheduler().now();
  direction.stalled_until =
      std::max(direction.stalled_until, now) +
      network_.RetransmissionTime(endpoint(side).host, endpoint(1 - side).host, segment.data.size());
  direction.in_flight.push_back(std::move(segment));
  network_.Launch(Arrival{std::shared_ptr<Direction>(shared_from_this(), &direction)},
                  direction.stalled_until - now);
}

void SimLink::Arrival::operator()() const {
  if (direction->route->cut) {
    direction->route->held.push_back(*this);
  } else if (direction->own_route != nullptr && direction->own_route->cut) {
    direction->own_route->held.push_back(*this);
  } else {
    direction->link->Arrive(direction->from);
  }
}

void SimLink::SendWhole(int side, std::string data) { Send(side, {Kind::kData, std::move(data)}); }

// Arrival events may be reordered, but each one delivers the oldest segment, so the stream stays in order.
void SimLink::Arrive(int from) {
  Direction& direction = outgoing(from);
  if (direction.in_flight.empty()) return;
  Segment segment = std::move(direction.in_flight.front());
  direction.in_flight.pop_front();
  const int to = 1 - from;
  if (end(to).gone) {
    const bool resets = segment.kind == Kind::kData && network_.IsUp(endpoint(to).host);
    if (resets && !end(from).gone) Send(to, {Kind::kReset, {}});
    return;
  }
  switch (segment.kind) {
    case Kind::kData:
      end(to).awaits_response = false;
      if (direction.arrived.empty()) {
        direction.arrived = std::move(segment.data);
      } else {
        direction.arrived += segment.data;
      }
      break;
    case Kind::kEnd:
      direction.ended = true;
      break;
    case Kind::kReset:
      end(to).failed = true;
      break;
  }
  NotifyPeer(to);
}

bool SimLink::Readable(int side) const {
  const auto& direction = directions_[static_cast<size_t>(1 - side)];
  return ends_[static_cast<size_t>(side)].failed || !direction.arrived.empty() || direction.ended;
}

bool SimLink::Writable(int side) const {
  return ends_[static_cast<size_t>(side)].failed ||
         directions_[static_cast<size_t>(side)].unacknowledged < kWindow;
}

IoResult SimLink::Read(int side, char* buffer, size_t n) {
  if (end(side).failed) return kFailed;
  Direction& direction = incoming(side);
  if (direction.arrived.empty()) return direction.ended ? kEndOfStream : kWouldBlock;
  const size_t take = std::min(n, network_.Piece(std::min(n, direction.arrived.size())));
  direction.arrived.copy(buffer, take);
  direction.arrived.erase(0, take);
  direction.read += take;
  if (direction.read >= kAcknowledgedAtOnce) Acknowledge(side, std::exchange(direction.read, 0));
  return {IoResult::Kind::kDone, take};
}

void SimLink::Acknowledge(int side, size_t bytes) {
  network_.Transmit(endpoint(side).host, endpoint(1 - side).host, [self = shared_from_this(), side, bytes] {
    self->incoming(side).unacknowledged -= bytes;
    self->NotifyPeer(1 - side);
  });
}

IoResult SimLink::Write(int side, std::span<const std::string_view> parts) {
  if (end(side).failed) return kFailed;
  Direction& direction = outgoing(side);
  size_t size = 0;
  for (const std::string_view part : parts) size += part.size();
  if (size == 0) return {IoResult::Kind::kDone, 0};
  if (direction.unacknowledged >= kWindow) return kWouldBlock;
  const size_t take = network_.Piece(std::min(size, kWindow - direction.unacknowledged));
  std::string data;
  data.reserve(take);
  for (const std::string_view part : parts) data += part.substr(0, take - data.size());
  direction.unacknowledged += take;
  end(side).awaits_response = true;
  if (side == 0 && number_ != 0 && network_.tap()) network_.tap()(number_, client_, server_, data);
  Send(side, {Kind::kData, std::move(data)});
  return {IoResult::Kind::kDone, take};
}

}  // namespace dohle::env
