// Identifies cordoned log directories, which accept no new replicas (KIP-1066).
#pragma once

#include <algorithm>
#include <string>

#include "broker/server/config/broker_config.h"

namespace dohle::server {

// Returns whether cordoned.log.dirs covers `directory`, which is a path exactly as it appears in log.dirs.
inline bool IsCordoned(const BrokerConfig& config, const std::string& directory) {
  const std::vector<std::string>& cordoned = config.logs.cordoned_log_dirs;
  return std::any_of(cordoned.begin(), cordoned.end(),
                     [&](const std::string& entry) { return entry == "*" || entry == directory; });
}

}  // namespace dohle::server
