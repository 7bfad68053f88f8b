// The table of all APIs that a node serves, and of the listeners on which it serves them. An API that is not
// in the table is neither served nor reported by ApiVersions.
#pragma once

#include <vector>

#include "broker/server/network/dispatcher.h"

namespace dohle::server {

// Returns the APIs that are served on listeners of the given role.
std::vector<ServedApi> ServedApis(ListenerRole role);

}  // namespace dohle::server
