// Names the settings in which the active controller stores the state of restores (see lib/backup/messages.h).
#pragma once

#include <string_view>

namespace dohle::kafka {

// A topic has the first setting during its restore, and the second one afterwards.
inline constexpr std::string_view kRestoreSourceProperty = "dohle.restore.source";
inline constexpr std::string_view kRestoreResultProperty = "dohle.restore.result";
// A topic has this setting shortly before a restore replaces it. The value is the metadata offset of that announcement.
inline constexpr std::string_view kRestorePendingProperty = "dohle.restore.pending";
inline constexpr std::string_view kRetentionHoldProperty = "dohle.retention.hold.until.ms";
// A cluster that began with dohle.restore.url has this setting among the defaults of its brokers.
inline constexpr std::string_view kRestoreStateProperty = "dohle.restore.state";
inline constexpr std::string_view kInitialRestoreState = "{}";

// Returns whether clients can neither set nor remove the setting `name`.
constexpr bool IsRestoreRecord(std::string_view name) {
  return name == kRestoreSourceProperty || name == kRestoreResultProperty || name == kRestoreStateProperty ||
         name == kRestorePendingProperty;
}

}  // namespace dohle::kafka
