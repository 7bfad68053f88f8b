// Recognizes a follower's connection by its first bytes, before the connection is served. This lets a
// follower connect to a listener on which clients have used up max.connections.
#pragma once

#include <cstddef>
#include <string_view>

namespace dohle::server {

// StartsWithFollowerRequest() never needs more than this many bytes.
inline constexpr size_t kFollowerRequestPrefixBytes = 64;

// Returns whether `received` starts with a request whose client id has the form "broker-N-fetcher-M". The
// replica fetchers of both Dohle and Apache Kafka use that form. The claim is not authenticated, so a broker
// with an authorizer ignores it.
inline bool StartsWithFollowerRequest(std::string_view received) {
  // The frame size, the API key, the version, the correlation id and the id's length precede the client id.
  constexpr size_t kClientIdPosition = 14;
  constexpr std::string_view kPrefix = "broker-";
  if (received.size() < kClientIdPosition) return false;
  std::string_view id = received.substr(kClientIdPosition);
  if (!id.starts_with(kPrefix)) return false;
  id.remove_prefix(kPrefix.size());
  const size_t digits = id.find_first_not_of("0123456789");
  return digits != 0 && digits != std::string_view::npos && id.substr(digits).starts_with("-fetcher-");
}

}  // namespace dohle::server
