// Limits on the listeners that a node reports in registrations and in the requests of the metadata quorum.
// Every node stores these listeners, and Metadata responses repeat them. The function is pure.
#pragma once

#include <cstddef>
#include <set>
#include <string_view>
#include <vector>

namespace dohle::metadata {

inline constexpr size_t kMaxListeners = 100;
// This limit applies to listener names and to hosts. A DNS name has at most 253 characters.
inline constexpr size_t kMaxEndpointNameBytes = 255;

// Returns whether `listeners` respects the limits above and has no name twice. `Listener` is a generated
// message type with the fields `name` and `host`.
template <typename Listener>
bool AreValidListeners(const std::vector<Listener>& listeners) {
  if (listeners.size() > kMaxListeners) return false;
  std::set<std::string_view> names;
  for (const Listener& listener : listeners) {
    if (listener.name.size() > kMaxEndpointNameBytes || listener.host.size() > kMaxEndpointNameBytes ||
        !names.insert(listener.name.view()).second) {
      return false;
    }
  }
  return true;
}

}  // namespace dohle::metadata
