#include "broker/server/quotas/quota_table.h"

#include <algorithm>

#include "lib/env/address_bytes.h"

namespace dohle::server {
namespace {

// The keys, in the order of QuotaKind.
constexpr std::array<std::string_view, kQuotaKinds> kKeys = {"producer_byte_rate", "consumer_byte_rate",
                                                             "request_percentage", "controller_mutation_rate",
                                                             "connection_creation_rate"};

// A stored limit may be infinite, which would turn the arithmetic into NaN.
constexpr double kMaxLimit = 1e18;

}  // namespace

template <typename T>
T& QuotaTable::ByName<T>::Slot(const kafka::QuotaEntity& entity, std::string_view type) {
  const auto part = entity.find(type);
  if (part == entity.end()) return absent;
  return part->second ? named[std::string(*part->second)] : by_default;
}

template <typename T>
std::array<const T*, 3> QuotaTable::ByName<T>::Candidates(std::string_view name) const {
  const auto found = named.find(name);
  return {found == named.end() ? nullptr : &found->second, &by_default, &absent};
}

void QuotaTable::Set(const kafka::QuotaEntity& entity, std::string_view key, double value) {
  const auto kind = static_cast<size_t>(std::ranges::find(kKeys, key) - kKeys.begin());
  if (kind == kQuotaKinds || !(value > 0)) return;
  value = std::min(value, kMaxLimit);
  if (static_cast<QuotaKind>(kind) != QuotaKind::kConnections) {
    if (!entity.contains("user") && !entity.contains("client-id")) return;
    users_.Slot(entity, "user").Slot(entity, "client-id")[kind] = value;
  } else if (const auto address = entity.find("ip"); address == entity.end()) {
    return;
  } else if (address->second) {
    // An IPv6 address has many spellings, so the table holds its bytes.
    const std::string bytes = env::AddressBytes(*address->second);
    addresses_.named[bytes] = value;
  } else {
    addresses_.by_default = value;
  }
  kinds_[kind] = true;
}

QuotaLimit QuotaTable::Find(QuotaKind kind, std::string_view user, std::string_view client_id) const {
  if (!Has(kind)) return {};
  for (const auto* clients : users_.Candidates(user)) {
    if (clients == nullptr) continue;
    for (const auto* limits : clients->Candidates(client_id)) {
      const double limit = limits == nullptr ? 0 : (*limits)[static_cast<size_t>(kind)];
      if (limit > 0) return {limit, clients != &users_.absent, limits != &clients->absent};
    }
  }
  return {};
}

double QuotaTable::FindConnectionRate(std::string_view host) const {
  const double* own = addresses_.Candidates(env::AddressBytes(host)).front();
  return own != nullptr ? *own : addresses_.by_default;
}

}  // namespace dohle::server
