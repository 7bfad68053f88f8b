// Decides what Dohle cannot take over from an Apache Kafka cluster. The function is pure.
#pragma once

#include <vector>

#include "broker/migrate/commands.h"
#include "broker/migrate/inventory.h"
#include "broker/migrate/report.h"

namespace dohle::migrate {

// Returns all findings. The commands of the problems can be run in the order of the result.
std::vector<Finding> CheckInventory(const Inventory& inventory, const Commands& commands);

}  // namespace dohle::migrate
