#include "lib/env/posix/posix_transport.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "lib/base/check.h"
#include "lib/env/posix/errno_status.h"
#include "lib/env/posix/event_loop.h"
#include "lib/env/posix/posix_connection.h"
#include "lib/env/posix/posix_listener.h"
#include "lib/env/posix/socket.h"

namespace dohle::env {
namespace {

Status TookTooLong(const Endpoint& endpoint) {
  return MakeStatus(StatusCode::kDeadlineExceeded, "timed out connecting to {}", ToString(endpoint));
}

Task<StatusOr<std::unique_ptr<Connection>>> ConnectTo(EventLoop& loop, const SocketAddress& address,
                                                      const Endpoint& endpoint, MonotonicTime deadline) {
  const auto failed = [&](int error) {
    if (error == ECONNREFUSED) return Refused(endpoint);
    Status status = ErrnoStatus(error, "connect to", ToString(endpoint));
    if (status.code() != StatusCode::kInternal && status.code() != StatusCode::kInvalidArgument)
      return status;
    return Status(StatusCode::kUnavailable, status.message());
  };
  UniqueFd fd = OpenStream(address.family());
  if (!fd.valid()) co_return failed(errno);
  SetNoDelay(fd.get());
  if (::connect(fd.get(), address.get(), address.length) != 0 && errno != EINPROGRESS)
    co_return failed(errno);
  loop.connections.fetch_add(1, std::memory_order_relaxed);
  auto connection = std::make_unique<PosixConnection>(loop, std::move(fd), ToEndpoint(address));
  bool too_late = false;
  const TimerId timer = loop.RunAfter(deadline - loop.clock().Now(), [&] {
    too_late = true;
    connection->Close();
  });
  co_await Writable{connection.get()};
  loop.Cancel(timer);
  if (too_late) co_return TookTooLong(endpoint);
  if (const int error = connection->TakeError(); error != 0) co_return failed(error);
  co_return std::unique_ptr<Connection>(std::move(connection));
}

}  // namespace

StatusOr<std::unique_ptr<Listener>> PosixTransport::Listen(const Endpoint& endpoint,
                                                           std::span<Executor* const> executors,
                                                           AcceptHandler handler) {
  std::vector<EventLoop*> loops;
  for (Executor* executor : executors) loops.push_back(dynamic_cast<EventLoop*>(executor));
  DOHLE_CHECK(!loops.empty());
  for (const EventLoop* loop : loops) DOHLE_CHECK(loop != nullptr);
  DOHLE_ASSIGN_OR_RETURN(UniqueFd fd, OpenListener(endpoint, resolve_));
  Endpoint local{endpoint.host, LocalPort(fd.get())};
  return std::make_unique<PosixListener>(std::move(fd), std::move(local), std::move(loops),
                                         std::move(handler));
}

// The turns do not depend on the resolver's order. A name server may shuffle the addresses, and getaddrinfo() may
// always put the same one first (RFC 6724).
void PosixTransport::ChooseFirstAddress(const Endpoint& endpoint, std::vector<SocketAddress>& addresses) {
  std::map<std::string, std::vector<SocketAddress>::iterator> candidates;
  for (auto it = addresses.begin(); it != addresses.end(); ++it) {
    if (it->family() == addresses.front().family()) candidates.emplace(ToString(ToEndpoint(*it)), it);
  }
  if (candidates.size() < 2) return;
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto [last, is_first_call] =
      last_choices_.try_emplace(ToString(endpoint), ToString(ToEndpoint(addresses.front())));
  if (is_first_call) return;
  auto next = candidates.upper_bound(last->second);
  if (next == candidates.end()) next = candidates.begin();
  last->second = next->first;
  std::rotate(addresses.begin(), next->second, next->second + 1);
}

Task<StatusOr<std::unique_ptr<Connection>>> PosixTransport::Connect(Executor& executor, Endpoint endpoint,
                                                                    absl::Duration timeout) {
  DOHLE_CHECK(Executor::Current() == &executor);
  auto* loop = dynamic_cast<EventLoop*>(&executor);
  DOHLE_CHECK(loop != nullptr);
  const MonotonicTime deadline = loop->clock().Now() + timeout;
  NameLookups::Addresses addresses = ParseNumeric(endpoint);
  if (addresses->empty()) addresses = co_await lookups_.Find(endpoint, timeout);
  if (!addresses.ok()) co_return addresses.status();
  if (addresses->size() > 1) ChooseFirstAddress(endpoint, *addresses);
  Status last = UnavailableError("{} has no address", endpoint.host);
  for (size_t i = 0; i < addresses->size(); ++i) {
    // Split the remaining time, so that an unresponsive address leaves time for the addresses after it.
    const MonotonicTime now = loop->clock().Now();
    const MonotonicTime until = now + (deadline - now) / static_cast<int64_t>(addresses->size() - i);
    auto connection = co_await ConnectTo(*loop, (*addresses)[i], endpoint, until);
    if (connection.ok()) co_return connection;
    // A timeout takes precedence over a refusal, because the server may be alive at the unresponsive address.
    if (last.code() != StatusCode::kDeadlineExceeded) last = connection.status();
  }
  co_return last;
}

}  // namespace dohle::env
