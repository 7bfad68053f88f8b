#include "lib/kafka/lag/group_type.h"

#include <iterator>
#include <string>

#include "absl/strings/ascii.h"

namespace dohle::kafka::lag {
namespace {

constexpr std::string_view kGroupTypeNames[] = {"classic", "consumer", "share", "streams"};

}  // namespace

std::string_view GroupTypeName(GroupType type) { return kGroupTypeNames[static_cast<size_t>(type)]; }

GroupType GroupTypeFromName(std::string_view name) {
  const std::string lower = absl::AsciiStrToLower(std::string(name));
  for (size_t i = 0; i < std::size(kGroupTypeNames); ++i) {
    if (lower == kGroupTypeNames[i]) return static_cast<GroupType>(i);
  }
  return GroupType::kClassic;
}

}  // namespace dohle::kafka::lag
