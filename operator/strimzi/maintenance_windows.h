// Converts Strimzi's maintenanceTimeWindows, which are Quartz cron expressions in UTC.
#pragma once

#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// Adds a window to `spec.maintenance` for each weekly period that an expression in `windows` matches. The
// windows apply only to restarts. An expression must match every second, day of the month, month and year
// with "*" or "?". Its minutes, hours and days of the week may also be lists of values and ranges, but may
// not use steps or other Quartz syntax. An expression that breaks these rules, or that would raise the total
// above 16 windows, is reported as kNotConverted. All others are reported as kChanged.
void ConvertMaintenanceWindows(const Field& windows, Json& spec);

}  // namespace dohle::strimzi
