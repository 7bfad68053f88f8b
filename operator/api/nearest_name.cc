#include "operator/api/nearest_name.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::api {
namespace {

constexpr size_t kMaxNameBytes = 64;

}  // namespace

std::string_view NearestName(std::string_view name, std::span<const std::string_view> names) {
  if (name.size() > kMaxNameBytes) return {};
  const std::string lower = absl::AsciiStrToLower(std::string(name));
  std::string_view nearest;
  size_t best = std::max<size_t>(name.size() / 3, 1) + 1;
  for (const std::string_view candidate : names) {
    const size_t distance = kafka::EditDistance(lower, absl::AsciiStrToLower(std::string(candidate)));
    if (distance >= best) continue;
    best = distance;
    nearest = candidate;
  }
  return nearest;
}

}  // namespace dohle::api
