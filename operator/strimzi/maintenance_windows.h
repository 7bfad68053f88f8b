// Converts Strimzi's maintenanceTimeWindows, which are Quartz cron expressions in UTC.
#pragma once

#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// Adds a window to `spec.maintenance` for each weekly period that an expression in `windows` matches. Reports
// the expressions that do not repeat every week, or that match only single seconds.
void ConvertMaintenanceWindows(const Field& windows, Json& spec);

}  // namespace dohle::strimzi
