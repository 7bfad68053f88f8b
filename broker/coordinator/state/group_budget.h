// Accounts for the memory of all groups that a broker coordinates, in total and for each client address.
// docs/robustness.md, "Consumer groups", describes the limits from a user's point of view.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/client_budget.h"

namespace dohle::coordinator {

// Decides how much of a limit a request may fill. When memory runs short, large requests are refused first
// and new groups next, so that the rest is left for the ordinary requests of existing groups.
// The values are eighths of a limit.
enum class BudgetPriority : uint8_t {
  kLargeRequest = 6,
  kNewGroup = 7,
  kExistingGroup = 8,
};

// The budget in bytes that all shards of a broker share. Its clients are addresses. All methods are thread-safe.
class GroupBudget : public ClientBudget {
 public:
  GroupBudget(size_t max_bytes, size_t max_bytes_per_address)
      : ClientBudget(max_bytes, max_bytes_per_address) {}

  // Charges `bytes` to `address` and returns true, unless that would exceed one of the limits.
  bool TryCharge(std::string_view address, size_t bytes, BudgetPriority priority) {
    return ClientBudget::TryCharge(address, bytes, static_cast<size_t>(priority));
  }

  size_t used_bytes() const { return used(); }
  size_t max_bytes() const { return limit(); }

  // Counts a request that was refused because of a memory limit.
  void CountRefusal() { refusals_.fetch_add(1, std::memory_order_relaxed); }
  uint64_t refusals() const { return refusals_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> refusals_ = 0;
};

// The part of a GroupBudget that one group holds. It is larger than the memory that the group uses. With this
// headroom the group can replace members and commit offsets even if other clients have exhausted the budget.
//
// The class is not thread-safe. Every call must pass the same budget, which must outlive the reservation. The
// destructor releases all bytes.
class GroupReservation {
 public:
  GroupReservation() = default;
  GroupReservation(const GroupReservation&) = delete;
  GroupReservation& operator=(const GroupReservation&) = delete;
  ~GroupReservation() { ShrinkTo(0); }

  // Call this before the group grows. `needed_bytes` is the group's total size after the change, not the
  // increase. The function raises the reservation to that size plus a headroom of an eighth and 6 KiB, and
  // charges the increase to `address`. Returns true if the reservation is already that large. Returns false
  // and changes nothing if the budget refuses, even if `needed_bytes` alone would fit into the reservation.
  bool TryGrow(GroupBudget& budget, size_t needed_bytes, std::string_view address, BudgetPriority priority);

  // Call this after the group has changed. `used_bytes` is its actual total size. The function never fails.
  // A smaller reservation grows regardless of the limits, at the expense of the address that was charged
  // last. A reservation that exceeds `used_bytes` by more than a quarter plus 64 KiB releases the excess.
  void Settle(GroupBudget& budget, size_t used_bytes);

  // Charges the part that was loaded from the log to `address`, regardless of the limits. Does nothing if that part
  // already has an address.
  void Adopt(std::string_view address);

  // Exchanges the reserved bytes with `other`, so that a converted group can take over those of its predecessor.
  void Swap(GroupReservation& other);

  size_t bytes() const { return bytes_; }
  // Returns the first known address that holds a part of the reservation, or an empty string.
  std::string_view first_address() const {
    for (const Share& share : shares_) {
      if (!share.address.empty()) return share.address;
    }
    return {};
  }

 private:
  struct Share {
    std::string address;
    size_t bytes = 0;
  };

  void AddShare(std::string_view address, size_t bytes);
  void ShrinkTo(size_t bytes);

  GroupBudget* budget_ = nullptr;
  std::vector<Share> shares_;  // In the order in which they were charged. The last one is released first.
  size_t bytes_ = 0;           // The sum of all shares.
};

}  // namespace dohle::coordinator
