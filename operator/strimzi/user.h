// Converts a KafkaUser. The new User gets new credentials, because the import never reads Secrets.
#pragma once

#include <string>

#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// Returns the manifest of a User of the Cluster `cluster`. The caller must validate it.
Json ConvertUser(Source& source, const std::string& cluster);

}  // namespace dohle::strimzi
