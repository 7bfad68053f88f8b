// Finds the limit that applies to a client (KIP-13, KIP-55) or to an address (KIP-612). The table is pure. Once
// it has been filled, any thread may read it.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "lib/kafka/quota_entity.h"

namespace dohle::server {

enum class QuotaKind : uint8_t {
  kProduce,      // producer_byte_rate
  kFetch,        // consumer_byte_rate
  kRequestTime,  // request_percentage
  kMutations,    // controller_mutation_rate
  kConnections,  // connection_creation_rate
};
inline constexpr size_t kQuotaKinds = 5;

struct QuotaLimit {
  double per_second = 0;  // Zero means that there is no limit.
  // These fields are true if the limit applies separately to each user or to each client id.
  bool by_user = false;
  bool by_client_id = false;

  bool exists() const { return per_second > 0; }
  bool operator==(const QuotaLimit&) const = default;
};

class QuotaTable {
 public:
  // Stores one quota. Unknown keys, invalid entities and values that are not positive are ignored.
  void Set(const kafka::QuotaEntity& entity, std::string_view key, double value);

  // Returns the first limit of `kind` that exists. The user's name comes before the default user, which comes
  // before no user. For each of these, the client id comes before the default client id and before none.
  QuotaLimit Find(QuotaKind kind, std::string_view user, std::string_view client_id) const;
  // Returns the connections per second that `host` may create, or zero if there is no limit.
  double FindConnectionRate(std::string_view host) const;
  bool Has(QuotaKind kind) const { return kinds_[static_cast<size_t>(kind)]; }

 private:
  // Holds a value for each name of an entity type, for its default, and for entities without that type.
  template <typename T>
  struct ByName {
    std::map<std::string, T, std::less<>> named;
    T by_default{};
    T absent{};

    T& Slot(const kafka::QuotaEntity& entity, std::string_view type);
    // Returns the values in order of precedence. The first is null if `name` has none.
    std::array<const T*, 3> Candidates(std::string_view name) const;
  };

  ByName<ByName<std::array<double, kQuotaKinds>>> users_;
  ByName<double> addresses_;
  std::array<bool, kQuotaKinds> kinds_{};
};

}  // namespace dohle::server
