// Describes the fields of a Cluster's status that tell people how far the operator has come.
#pragma once

#include "operator/api/fields.h"

namespace dohle::api {

// Describes status.lastHeartbeatTime, status.progress and status.summary.
void DescribeProgress(FieldVisitor& visitor, ClusterStatus& status);

}  // namespace dohle::api
