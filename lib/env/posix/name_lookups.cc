#include "lib/env/posix/name_lookups.h"

#include <optional>

#include "lib/base/error_cause.h"

namespace dohle::env {

Task<NameLookups::Addresses> NameLookups::Find(Endpoint endpoint, absl::Duration timeout) {
  auto waiter = std::make_shared<OneShot<Addresses>>();
  const std::string name = ToString(endpoint);
  bool first = false;
  {
    const std::lock_guard<std::mutex> lock(pending_lookups_->mutex);
    Waiters& waiters = pending_lookups_->by_endpoint[name];
    first = waiters.empty();
    waiters.push_back(waiter);
  }
  if (first) {
    threads_.Submit([pending = pending_lookups_, resolve = resolve_, name, endpoint] {
      const Addresses addresses = resolve(endpoint);
      // Notify the waiters under the lock, so that Forget() cannot return during the notification.
      const std::lock_guard<std::mutex> lock(pending->mutex);
      const auto waiters = pending->by_endpoint.extract(name);
      if (waiters.empty()) return;
      for (const auto& one : waiters.mapped()) one->Set(addresses);
    });
  }
  std::optional<Addresses> addresses = co_await waiter->WaitFor(timeout);
  if (!addresses)
    co_return MakeStatus(StatusCode::kDeadlineExceeded, ErrorCause::kUnresolvedName, "timed out resolving {}",
                         endpoint.host);
  co_return *std::move(addresses);
}

void NameLookups::Forget() {
  const std::lock_guard<std::mutex> lock(pending_lookups_->mutex);
  pending_lookups_->by_endpoint.clear();
}

}  // namespace dohle::env
