// Describes the fields of a Cluster that concern its controllers. See fields.h for how descriptions work.
#pragma once

#include <span>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/fields.h"

namespace dohle::api {

// Describes spec.controllers and spec.dedicatedControllers, which determine the voters of the quorum.
void DescribeControllers(FieldVisitor& v, ClusterSpec& spec);
// Returns the rules for `spec` that forbid setting both of these fields.
std::span<const CelRule> VotersRules();
// Describes status.controllers.
void DescribeControllerStatuses(FieldVisitor& v, std::vector<ControllerStatus>& controllers);

}  // namespace dohle::api
