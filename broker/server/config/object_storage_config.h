// Validates the static settings of the object store, without contacting the store or reading a file.
#pragma once

#include <vector>

#include "broker/server/config/config_issues.h"

namespace dohle::server {

// Appends an error for each mistake. The messages never repeat a URL that could contain a password. The
// function is pure.
void CheckObjectStorage(const BrokerConfig& config, std::vector<ConfigIssue>& errors);

}  // namespace dohle::server
