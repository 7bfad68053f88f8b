// Names the topic settings in which the active controller stores the state of the link (see lib/link/messages.h).
#pragma once

#include <string_view>

namespace dohle::kafka {

// A mirror has the first setting, which holds a link::Mirror. Its promotion replaces that with the second one, which
// holds a link::Promotion.
inline constexpr std::string_view kLinkSourceProperty = "dohle.link.source";
inline constexpr std::string_view kLinkResultProperty = "dohle.link.result";

// Returns whether clients can neither set nor remove the setting `name`.
constexpr bool IsLinkRecord(std::string_view name) {
  return name == kLinkSourceProperty || name == kLinkResultProperty;
}

}  // namespace dohle::kafka
