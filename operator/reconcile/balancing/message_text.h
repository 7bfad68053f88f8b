// A helper for the wording of the balance planner's messages.
#pragma once

#include <fmt/core.h>

#include <concepts>
#include <string>
#include <string_view>

namespace dohle::reconcile {

// Returns a number with its noun, such as "1 replica" or "3 replicas". The plural must be regular.
inline std::string CountText(std::integral auto count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

}  // namespace dohle::reconcile
