// Finds the broker settings that Dohle refuses or ignores. It asks the code that loads the configuration of a
// Dohle node, so the two cannot disagree. The function is pure.
#pragma once

#include <vector>

#include "broker/migrate/commands.h"
#include "broker/migrate/inventory.h"
#include "broker/migrate/report.h"

namespace dohle::migrate {

// Checks the static and the dynamic settings. Nodes with the same static setting share one finding. For the
// local node, the properties file replaces the static settings that the running broker has reported.
std::vector<Finding> CheckSettings(const Inventory& inventory, const Commands& commands);

}  // namespace dohle::migrate
