// Derives the IDs with which users approve plans.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace dohle::reconcile {

// Hashes `text` with FNV-1a. The ID only has to be short enough to type, and it is not a secret.
inline std::string PlanIdOf(std::string_view text) {
  uint64_t hash = 14695981039346656037U;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 1099511628211U;
  return fmt::format("{:08x}", static_cast<uint32_t>(hash ^ (hash >> 32)));
}

}  // namespace dohle::reconcile
