#include "broker/server/network/connection_quotas.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/env/address_bytes.h"

namespace dohle::server {
namespace {

int64_t LimitOf(std::string_view address, const ConnectionLimits& limits) {
  if (limits.per_address_overrides.empty()) return limits.per_address;
  const auto own = limits.per_address_overrides.find(env::AddressBytes(address));
  return own == limits.per_address_overrides.end() ? limits.per_address : own->second;
}

}  // namespace

void ConnectionQuotas::AddListener() {
  const MutexLock lock(mutex_);
  connections_by_listener_.push_back(0);
  rate_by_listener_.emplace_back();
}

env::MonotonicTime ConnectionQuotas::ReserveAdmissionTime(size_t listener, const ConnectionLimits& limits,
                                                          env::MonotonicTime now) {
  const auto& rates = limits.creation_rate_by_listener;
  const MutexLock lock(mutex_);
  env::MonotonicTime turn = now;
  if (listener < rates.size())
    turn = std::max(turn, rate_by_listener_[listener].Take(rates[listener], limits.windows, now));
  if (!IsExempt(listener)) turn = std::max(turn, rate_.Take(limits.creation_rate, limits.windows, now));
  return turn;
}

bool ConnectionQuotas::HasRoom(size_t listener, const ConnectionLimits& limits) const {
  if (listener < limits.by_listener.size() &&
      connections_by_listener_[listener] >= limits.by_listener[listener])
    return false;
  return IsExempt(listener) || all_ < limits.all;
}

ConnectionQuotas::Admission ConnectionQuotas::Admit(size_t listener, std::string_view address,
                                                    const ConnectionLimits& limits) {
  const int64_t address_limit = LimitOf(address, limits);
  const MutexLock lock(mutex_);
  if (!HasRoom(listener, limits)) return Admission::kMustWait;
  const auto known = connections_by_address_.find(address);
  const int64_t from_address = known == connections_by_address_.end() ? 0 : known->second;
  if (from_address >= address_limit) return Admission::kAddressLimitReached;
  if (known == connections_by_address_.end()) {
    connections_by_address_.emplace(address, 1);
  } else {
    ++known->second;
  }
  ++all_;
  ++connections_by_listener_[listener];
  return Admission::kAdmitted;
}

void ConnectionQuotas::CountOut(size_t listener, std::string_view address) {
  const auto known = connections_by_address_.find(address);
  DOHLE_CHECK(known != connections_by_address_.end());
  if (--known->second == 0) connections_by_address_.erase(known);
  DOHLE_CHECK(connections_by_listener_[listener] > 0 && connections_by_listener_[listener] <= all_);
  --all_;
  --connections_by_listener_[listener];
}

void ConnectionQuotas::Leave(size_t listener, std::string_view address) {
  const MutexLock lock(mutex_);
  CountOut(listener, address);
}

bool ConnectionQuotas::Exceeded(const ConnectionLimits& limits) const { return all() > limits.all; }

bool ConnectionQuotas::ReleaseIfExceeded(size_t listener, std::string_view address,
                                         const ConnectionLimits& limits) {
  const MutexLock lock(mutex_);
  if (all_ <= limits.all) return false;
  CountOut(listener, address);
  return true;
}

int64_t ConnectionQuotas::ConnectionsInListenerGroup(size_t listener) const {
  const MutexLock lock(mutex_);
  const int64_t of_exempt = exempt_ ? connections_by_listener_[*exempt_] : 0;
  return IsExempt(listener) ? of_exempt : all_ - of_exempt;
}

int64_t ConnectionQuotas::all() const {
  const MutexLock lock(mutex_);
  return all_;
}

}  // namespace dohle::server
