// Bounds the memory that all responses of the link's source take on one node, however many brokers the source has.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "lib/env/transport.h"

namespace dohle::link {

// The class is thread-safe. It must be owned by a shared_ptr, because its charges keep it alive.
class ResponseBudget : public std::enable_shared_from_this<ResponseBudget> {
 public:
  // The bytes return to the budget when the last copy of their charge is destroyed.
  using Charge = std::shared_ptr<const void>;
  // A response of up to this size is always read, so that large ones cannot keep the link from observing the source.
  static constexpr size_t kFreeResponseBytes = 16 << 10;

  explicit ResponseBudget(size_t limit_bytes) : limit_bytes_(limit_bytes) {}

  // Charges memory that exists already, even beyond the limit. The caller must release it without further responses.
  Charge Take(size_t bytes);
  // Returns null if `bytes` do not fit.
  Charge TryTake(size_t bytes);
  size_t free_bytes() const;

  // Returns a connection that reveals each Kafka response of `connection` only when its announced size fits into the
  // budget, and charges that size until the response has been read. The reader's timeout ends a long wait. A size
  // above the limit is revealed at once, and the reader must refuse it.
  std::unique_ptr<env::Connection> Limit(std::unique_ptr<env::Connection> connection);

 private:
  class LimitedConnection;
  Charge ChargeOf(size_t bytes);

  const size_t limit_bytes_;
  std::atomic<size_t> used_bytes_ = 0;
};

}  // namespace dohle::link
