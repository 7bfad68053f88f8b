#include "broker/coordinator/group_filter.h"

#include <type_traits>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace dohle::coordinator {
namespace {

template <typename Enum>
uint32_t BitOf(Enum value) {
  return uint32_t{1} << static_cast<uint32_t>(value);
}

template <typename Enum>
uint32_t MaskOf(const std::vector<kafka::Text>& names, Enum last) {
  if (names.empty()) return UINT32_MAX;
  uint32_t mask = 0;
  for (const kafka::Text& name : names) {
    const absl::string_view trimmed = absl::StripAsciiWhitespace({name.data(), name.size()});
    if constexpr (std::is_same_v<Enum, GroupState>) {
      // Apache Kafka matches only this spelling, although its admin client sends "NotReady".
      if (absl::EqualsIgnoreCase(trimmed, "not_ready")) mask |= BitOf(GroupState::kNotReady);
    }
    for (int i = 0; i <= static_cast<int>(last); ++i) {
      const auto value = static_cast<Enum>(i);
      if (absl::EqualsIgnoreCase(trimmed, {ToString(value).data(), ToString(value).size()}))
        mask |= BitOf(value);
    }
  }
  return mask;
}

}  // namespace

GroupFilter::GroupFilter(const kafka::ListGroupsRequest& request)
    : state_mask_(MaskOf(request.states_filter, GroupState::kLast)),
      type_mask_(MaskOf(request.types_filter, GroupType::kLast)) {}

bool GroupFilter::Matches(const Group& group) const {
  return (state_mask_ & BitOf(group.state())) != 0 && (type_mask_ & BitOf(group.type())) != 0;
}

}  // namespace dohle::coordinator
