// Divides a limit among clients, so that no client can take all of it. ClientBudget admits requests as they arrive.
// FairShare() and GrantFairly() are pure, and divide a limit among demands that are all known.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/string_map.h"

namespace dohle {

// Counts an amount, such as bytes, in total and for each client. The name of a client is usually its address. An empty
// name means that the client is unknown, and such amounts count only towards the total. All methods are thread-safe.
class ClientBudget {
 public:
  explicit ClientBudget(size_t limit = SIZE_MAX, size_t limit_per_client = SIZE_MAX)
      : limit_(limit), limit_per_client_(limit_per_client) {}

  // Charges `amount` to `client` and returns true, unless that would fill more than `eighths` of one of the limits.
  bool TryCharge(std::string_view client, size_t amount, size_t eighths = 8);
  // Charges `amount` to `client` regardless of the limits.
  void Charge(std::string_view client, size_t amount);
  // Gives back an amount that was charged to `client`. It must be positive.
  void Release(std::string_view client, size_t amount);

  size_t limit() const { return limit_; }
  size_t used() const;
  size_t used_by(std::string_view client) const;
  // Returns the number of known clients that hold a part of the budget.
  size_t clients() const;

 private:
  void ChargeLocked(std::string_view client, size_t amount);
  size_t UsedByLocked(std::string_view client) const;

  const size_t limit_;
  const size_t limit_per_client_;

  mutable std::mutex mutex_;  // Guards the following members.
  size_t used_ = 0;
  StringMap<size_t> by_client_;
};

// The part of a ClientBudget that one object holds for one client. The destructor releases it. Every call must pass the
// same budget, which must outlive the charge. The class is not thread-safe.
class ClientCharge {
 public:
  ClientCharge() = default;
  ClientCharge(const ClientCharge&) = delete;
  ClientCharge& operator=(const ClientCharge&) = delete;
  ~ClientCharge() { ShrinkTo(0); }

  // Replaces the present charge with `amount` for `client`. Returns false and changes nothing if
  // ClientBudget::TryCharge() refuses the amount that `client` does not hold yet.
  bool TrySet(ClientBudget& budget, std::string_view client, size_t amount, size_t eighths = 8);
  // Does the same regardless of the limits.
  void Set(ClientBudget& budget, std::string_view client, size_t amount);
  // Releases the part that exceeds `amount`.
  void ShrinkTo(size_t amount);

  const std::string& client() const { return client_; }
  size_t amount() const { return amount_; }

 private:
  ClientBudget* budget_ = nullptr;
  std::string client_;
  size_t amount_ = 0;
};

// Returns the greatest limit for each of `counts` with which their sum is at most `total`. Returns SIZE_MAX if
// no limit is needed.
size_t FairShare(std::vector<size_t> counts, size_t total);

// An amount that a client needs completely or not at all.
struct ClientDemand {
  uint64_t client = 0;
  size_t amount = 0;
};

// Returns which of `demands` are granted, so that their sum is at most `total`. Each client first gets its FairShare(),
// and the remainder goes to any demand that fits. In both steps, earlier demands come first.
std::vector<bool> GrantFairly(const std::vector<ClientDemand>& demands, size_t total);

}  // namespace dohle
