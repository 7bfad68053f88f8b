// Collects the mistakes in a broker's configuration, so that all of them can be reported at once.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <string>
#include <vector>

#include "broker/server/config/broker_config.h"

namespace dohle::server {

struct ConfigIssue {
  std::vector<std::string> keys;  // The keys whose values may have caused the mistake.
  std::string message;
};

struct CheckedConfig {
  LoadedConfig loaded;                // Usable only if there are no errors. Its own warnings are empty.
  std::vector<ConfigIssue> errors;    // The broker cannot start with these mistakes.
  std::vector<ConfigIssue> warnings;  // The broker can start, and ignores the settings in question.
};

// Checks each value and then the relations between the values. A relation is not reported if one of its
// values is invalid, because that error would only be a consequence of the first one.
CheckedConfig CheckBrokerConfig(ConfigMap properties);

}  // namespace dohle::server
