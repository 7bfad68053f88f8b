#include "lib/base/client_budget.h"

#include <algorithm>
#include <map>
#include <utility>

#include "lib/base/check.h"

namespace dohle {

bool ClientBudget::TryCharge(std::string_view client, size_t amount, size_t eighths) {
  DOHLE_CHECK(eighths <= 8);
  const auto usable = [eighths](size_t whole) { return eighths == 8 ? whole : whole / 8 * eighths; };
  const std::lock_guard lock(mutex_);
  if (used_ + amount > usable(limit_)) return false;
  if (!client.empty() && UsedByLocked(client) + amount > usable(limit_per_client_)) return false;
  ChargeLocked(client, amount);
  return true;
}

void ClientBudget::Charge(std::string_view client, size_t amount) {
  const std::lock_guard lock(mutex_);
  ChargeLocked(client, amount);
}

void ClientBudget::ChargeLocked(std::string_view client, size_t amount) {
  used_ += amount;
  if (!client.empty() && amount > 0) by_client_[std::string(client)] += amount;
}

void ClientBudget::Release(std::string_view client, size_t amount) {
  const std::lock_guard lock(mutex_);
  DOHLE_CHECK(amount > 0 && amount <= used_);
  used_ -= amount;
  if (client.empty()) return;
  const auto found = by_client_.find(client);
  DOHLE_CHECK(found != by_client_.end() && amount <= found->second);
  found->second -= amount;
  if (found->second == 0) by_client_.erase(found);
  DOHLE_CHECK(used_ > 0 || by_client_.empty());
}

size_t ClientBudget::used() const {
  const std::lock_guard lock(mutex_);
  return used_;
}

size_t ClientBudget::used_by(std::string_view client) const {
  const std::lock_guard lock(mutex_);
  return UsedByLocked(client);
}

size_t ClientBudget::UsedByLocked(std::string_view client) const {
  const auto found = by_client_.find(client);
  return found == by_client_.end() ? 0 : found->second;
}

size_t ClientBudget::clients() const {
  const std::lock_guard lock(mutex_);
  return by_client_.size();
}

bool ClientCharge::TrySet(ClientBudget& budget, std::string_view client, size_t amount, size_t eighths) {
  DOHLE_CHECK(budget_ == nullptr || budget_ == &budget);
  budget_ = &budget;
  const size_t kept = client == client_ ? std::min(amount, amount_) : 0;
  if (amount > kept && !budget.TryCharge(client, amount - kept, eighths)) return false;
  ShrinkTo(kept);
  client_ = client;
  amount_ = amount;
  return true;
}

void ClientCharge::Set(ClientBudget& budget, std::string_view client, size_t amount) {
  DOHLE_CHECK(budget_ == nullptr || budget_ == &budget);
  budget_ = &budget;
  ShrinkTo(0);
  budget.Charge(client, amount);
  client_ = client;
  amount_ = amount;
}

void ClientCharge::ShrinkTo(size_t amount) {
  if (amount_ > amount) budget_->Release(client_, std::exchange(amount_, amount) - amount);
}

size_t FairShare(std::vector<size_t> counts, size_t total) {
  std::ranges::sort(counts);
  for (size_t i = 0; i < counts.size(); ++i) {
    const size_t share = total / (counts.size() - i);
    if (counts[i] > share) return share;
    total -= counts[i];
  }
  return SIZE_MAX;
}

std::vector<bool> GrantFairly(const std::vector<ClientDemand>& demands, size_t total) {
  size_t sum = 0;
  for (const ClientDemand& demand : demands) sum += demand.amount;
  std::vector<bool> granted(demands.size(), sum <= total);
  if (sum <= total) return granted;
  std::map<uint64_t, size_t> by_client;
  for (const ClientDemand& demand : demands) by_client[demand.client] += demand.amount;
  std::vector<size_t> counts;
  for (auto& entry : by_client) counts.push_back(std::exchange(entry.second, size_t{0}));
  for (const size_t share : {FairShare(std::move(counts), total), size_t{SIZE_MAX}}) {
    for (size_t i = 0; i < demands.size(); ++i) {
      const size_t amount = demands[i].amount;
      size_t& held = by_client[demands[i].client];
      if (granted[i] || amount > total || held + amount > share) continue;
      granted[i] = true;
      held += amount;
      total -= amount;
    }
  }
  return granted;
}

}  // namespace dohle
