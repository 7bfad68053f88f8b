// The broker properties that the operator sets itself or cannot work with, and that spec.config therefore must
// not contain. The functions are pure and may be called on any thread.
#pragma once

#include <span>
#include <string_view>
#include <vector>

namespace dohle::api {

// A group of related properties.
struct OwnedConfig {
  std::vector<std::string_view> keys;
  std::string_view advice;  // A sentence that tells the user what to use instead of these keys.
  // False if only the operator refuses the keys, because the CRD must accept whatever a released CRD
  // accepted.
  bool in_crd = true;
};

std::span<const OwnedConfig> OwnedBrokerConfig();
// Returns the group that contains `key`, or null if the user may set `key`.
const OwnedConfig* FindOwnedBrokerConfig(std::string_view key);

}  // namespace dohle::api
