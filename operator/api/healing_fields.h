// Describes spec.healing of a Cluster. See fields.h for how descriptions work.
#pragma once

#include "operator/api/cluster.h"
#include "operator/api/fields.h"

namespace dohle::api {

void DescribeHealing(FieldVisitor& v, Healing& healing);

}  // namespace dohle::api
