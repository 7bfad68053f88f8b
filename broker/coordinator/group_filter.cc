#include "broker/coordinator/group_filter.h"

#include <algorithm>
#include <cctype>
#include <initializer_list>
#include <string_view>
#include <vector>

namespace dohle::coordinator {
namespace {

std::string_view TrimSpace(std::string_view text) {
  while (!text.empty() && std::isspace(static_cast<unsigned char>(text.front()))) text.remove_prefix(1);
  while (!text.empty() && std::isspace(static_cast<unsigned char>(text.back()))) text.remove_suffix(1);
  return text;
}

bool EqualIgnoringCase(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](unsigned char x, unsigned char y) { return std::tolower(x) == std::tolower(y); });
}

template <typename Enum>
uint32_t BitOf(Enum value) {
  return uint32_t{1} << static_cast<uint32_t>(value);
}

template <typename Enum>
uint32_t MaskOf(const std::vector<kafka::Text>& names, std::initializer_list<Enum> values) {
  if (names.empty()) return UINT32_MAX;
  uint32_t mask = 0;
  for (const kafka::Text& name : names) {
    const std::string_view trimmed = TrimSpace(name);
    for (const Enum value : values) {
      if (EqualIgnoringCase(trimmed, ToString(value))) mask |= BitOf(value);
    }
  }
  return mask;
}

}  // namespace

GroupFilter::GroupFilter(const kafka::ListGroupsRequest& request)
    : state_mask_(MaskOf(request.states_filter,
                         {GroupState::kEmpty, GroupState::kPreparingRebalance,
                          GroupState::kCompletingRebalance, GroupState::kStable, GroupState::kDead})),
      type_mask_(MaskOf(request.types_filter, {GroupType::kClassic, GroupType::kConsumer, GroupType::kShare,
                                               GroupType::kStreams})) {}

bool GroupFilter::Matches(const Group& group) const {
  return (state_mask_ & BitOf(group.state())) != 0 && (type_mask_ & BitOf(group.type)) != 0;
}

}  // namespace dohle::coordinator
