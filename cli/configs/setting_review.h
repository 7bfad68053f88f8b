// Checks the changes of settings that a user has typed, before they are sent.
#pragma once

#include <vector>

#include "cli/configs/settings.h"

namespace dohle::cli {

// Shows the changes that may make the brokers delete records, and asks as Session::Confirm() does. If the old or
// the new value is an unknown default, it assumes the worst. It also warns of probable typing errors that the
// brokers would accept. `resource` must be a topic or brokers. The function blocks.
Status ReviewSettingChanges(Session& session, const ConfigResource& resource,
                            const std::vector<SettingChange>& changes);

}  // namespace dohle::cli
