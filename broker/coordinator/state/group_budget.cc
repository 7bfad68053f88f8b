#include "broker/coordinator/state/group_budget.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// A reservation grows by at least this much, so that few requests need the budget's lock.
constexpr size_t kMinReservationStepBytes = 512;

size_t WithHeadroom(size_t bytes) { return bytes + bytes / 8 + 6 * 1024; }

// A group keeps part of its unused reservation, because members that have left often come back.
size_t LargestReservationFor(size_t bytes) { return bytes + bytes / 4 + 64 * 1024; }

}  // namespace

bool GroupReservation::TryGrow(GroupBudget& budget, size_t needed_bytes, std::string_view address,
                               BudgetPriority priority) {
  DOHLE_CHECK(budget_ == nullptr || budget_ == &budget);
  budget_ = &budget;
  const size_t wanted_bytes = WithHeadroom(needed_bytes);
  if (wanted_bytes <= bytes_) return true;
  const size_t step_bytes = std::max(wanted_bytes - bytes_, kMinReservationStepBytes);
  if (!budget.TryCharge(address, step_bytes, priority)) return false;
  AddShare(address, step_bytes);
  return true;
}

void GroupReservation::Settle(GroupBudget& budget, size_t used_bytes) {
  DOHLE_CHECK(budget_ == nullptr || budget_ == &budget);
  budget_ = &budget;
  if (used_bytes <= bytes_) {
    ShrinkTo(LargestReservationFor(used_bytes));
    return;
  }
  // Only a group that was loaded from the log has no share yet. Other groups get no new headroom here,
  // because a client could use that to grow past the limits step by step.
  const bool loaded = shares_.empty();
  const std::string address = loaded ? std::string() : shares_.back().address;
  const size_t step_bytes = (loaded ? WithHeadroom(used_bytes) : used_bytes) - bytes_;
  budget.Charge(address, step_bytes);
  AddShare(address, step_bytes);
  DOHLE_CHECK(bytes_ >= used_bytes);
}

void GroupReservation::Adopt(std::string_view address) {
  if (shares_.empty() || !shares_.front().address.empty() || address.empty()) return;
  Share& loaded = shares_.front();
  budget_->Charge(address, loaded.bytes);
  budget_->Release(loaded.address, loaded.bytes);
  loaded.address = address;
}

void GroupReservation::Swap(GroupReservation& other) {
  std::swap(budget_, other.budget_);
  std::swap(shares_, other.shares_);
  std::swap(bytes_, other.bytes_);
}

void GroupReservation::AddShare(std::string_view address, size_t bytes) {
  if (shares_.empty() || shares_.back().address != address) shares_.push_back({std::string(address), 0});
  shares_.back().bytes += bytes;
  bytes_ += bytes;
}

void GroupReservation::ShrinkTo(size_t bytes) {
  while (bytes_ > bytes) {
    DOHLE_CHECK(!shares_.empty());
    Share& last = shares_.back();
    const size_t released_bytes = std::min(last.bytes, bytes_ - bytes);
    budget_->Release(last.address, released_bytes);
    last.bytes -= released_bytes;
    bytes_ -= released_bytes;
    if (last.bytes == 0) shares_.pop_back();
  }
  DOHLE_CHECK(shares_.empty() == (bytes_ == 0));
}

}  // namespace dohle::coordinator
