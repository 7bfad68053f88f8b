// Converts the listeners of a Kafka resource.
#pragma once

#include "operator/strimzi/import.h"
#include "operator/strimzi/source.h"
#include "operator/strimzi/templates.h"

namespace dohle::strimzi {

// Sets `spec.listeners`, and adds the listeners' connection limits to `spec.config`. `spec.brokers` must be set
// already. security.h decides which listeners may be converted.
void ConvertListeners(const Field& listeners, const Templates& templates, const ImportOptions& options,
                      Json& spec);

}  // namespace dohle::strimzi
