// Describes and parses the fields in maintenance.h. See fields.h for how descriptions work. The
// functions may be called on any thread.
#pragma once

#include <bitset>
#include <optional>
#include <string_view>

#include "operator/api/fields.h"
#include "operator/api/maintenance.h"

namespace dohle::api {

void DescribeMaintenance(FieldVisitor& v, std::optional<Maintenance>& maintenance);
void DescribeMaintenanceStatus(FieldVisitor& v, std::optional<MaintenanceStatus>& status);

// Returns the days that a text such as "Fri-Mon,Wed" names, with Monday as bit 0. The text must have passed
// decoding.
std::bitset<7> ParseDays(std::string_view text);
// Returns the minutes since midnight for a text such as "02:30". The text must have passed decoding.
int ParseTimeOfDay(std::string_view text);

}  // namespace dohle::api
