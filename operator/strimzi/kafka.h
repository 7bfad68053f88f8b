// Converts a Kafka resource and its node pools into the spec of a Cluster.
#pragma once

#include <string>
#include <vector>

#include "operator/strimzi/import.h"
#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// Returns the spec of the Cluster `name`. The spec has not been validated, and the sources hold the findings.
Json ConvertKafka(Source& kafka, const std::vector<Source*>& pools, const std::string& name,
                  const ImportOptions& options);

}  // namespace dohle::strimzi
