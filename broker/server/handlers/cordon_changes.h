// Validates and awaits dynamic changes of cordoned.log.dirs (KIP-1066). The functions may run on any executor.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/config_alter.h"
#include "broker/server/dynamic_config/live_config.h"
#include "lib/env/task.h"

namespace dohle::server {

inline constexpr std::string_view kCordonedLogDirsKey = "cordoned.log.dirs";

// Calls Registration::ReportCordonedDirectories().
using CordonReporter = std::function<bool()>;

// Checks `changes` to the `stored` settings of a broker, which a client has sent directly to a controller. A
// controller does not know the broker's paths, so it only lets the client remove directories from the list.
ConfigError CheckCordonAtController(const ConfigMap& stored, std::span<const ConfigChange> changes);

// Waits until this broker has applied the value `directories` and the controller has recorded it, so that the
// client's next request places no replica there. It gives up after about five seconds, for example because another
// change has replaced the value. The arguments must outlive the task.
env::Task<void> AwaitCordon(const std::vector<std::string>& directories, const LiveConfig& live_config,
                            const CordonReporter& report);

}  // namespace dohle::server
