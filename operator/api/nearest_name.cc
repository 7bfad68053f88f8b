#include "operator/api/nearest_name.h"

#include <algorithm>
#include <numeric>
#include <vector>
#include "absl/strings/ascii.h"

namespace dohle::api {
namespace {

constexpr size_t kMaxNameBytes = 64;

// Returns the Levenshtein distance, ignoring case.
size_t Distance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 0; i < a.size(); ++i) {
    size_t diagonal = row[0];
    row[0] = i + 1;
    for (size_t j = 0; j < b.size(); ++j) {
      const size_t changed = diagonal + (absl::ascii_tolower(a[i]) == absl::ascii_tolower(b[j]) ? 0 : 1);
      diagonal = row[j + 1];
      row[j + 1] = std::min({row[j + 1] + 1, row[j] + 1, changed});
    }
  }
  return row.back();
}

}  // namespace

std::string_view NearestName(std::string_view name, std::span<const std::string_view> names) {
  if (name.size() > kMaxNameBytes) return {};
  std::string_view nearest;
  size_t best = std::max<size_t>(name.size() / 3, 1) + 1;
  for (const std::string_view candidate : names) {
    const size_t distance = Distance(name, candidate);
    if (distance >= best) continue;
    best = distance;
    nearest = candidate;
  }
  return nearest;
}

}  // namespace dohle::api
