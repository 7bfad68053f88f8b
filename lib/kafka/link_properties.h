// Names the topic settings in which the active controller stores the state of the link (see lib/link/messages.h).
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace dohle::kafka {

// A mirror has the first setting, which holds a link::Mirror. Its promotion replaces that with the second one, which
// holds a link::Promotion.
inline constexpr std::string_view kLinkSourceProperty = "dohle.link.source";
inline constexpr std::string_view kLinkResultProperty = "dohle.link.result";

// This resource has the type of the user registry. It maps each promoted topic to the id of its source cluster.
inline constexpr std::string_view kPromotionsResourceName = "promotions";

// Returns whether clients can neither set nor remove the setting `name`.
constexpr bool IsLinkRecord(std::string_view name) {
  return name == kLinkSourceProperty || name == kLinkResultProperty;
}

// A mirror follows the source in these settings, which decide which records are accepted and kept. Clients cannot
// change them until the promotion. Replication, tiering and segments follow the rules of the local cluster.
inline constexpr std::array<std::string_view, 12> kCopiedSettings = {"cleanup.policy",
                                                                     "delete.retention.ms",
                                                                     "errors.deadletterqueue.group.enable",
                                                                     "max.compaction.lag.ms",
                                                                     "max.message.bytes",
                                                                     "message.timestamp.after.max.ms",
                                                                     "message.timestamp.before.max.ms",
                                                                     "message.timestamp.type",
                                                                     "min.cleanable.dirty.ratio",
                                                                     "min.compaction.lag.ms",
                                                                     "retention.bytes",
                                                                     "retention.ms"};

inline bool IsCopiedSetting(std::string_view name) { return std::ranges::count(kCopiedSettings, name) > 0; }

}  // namespace dohle::kafka
