// Describes spec.storage of a Cluster. See fields.h for how descriptions work.
#pragma once

#include "operator/api/cluster.h"
#include "operator/api/fields.h"

namespace dohle::api {

void DescribeStorage(FieldVisitor& v, Storage& storage);

}  // namespace dohle::api
