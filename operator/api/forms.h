// The formats of the string fields of Cluster and Topic. They are constant and may be used on any thread.
#pragma once

#include "operator/api/fields.h"

namespace dohle::api {

extern const TextForm kNameForm;          // A DNS label that begins with a letter (RFC 1035).
extern const TextForm kListenerNameForm;  // A DNS label without dashes.
extern const TextForm kSizeForm;          // A positive Kubernetes quantity of bytes.
extern const TextForm kThrottleForm;      // A size, "Auto" or "Disabled".
extern const TextForm kShareForm;         // A number such as "3", or a percentage such as "33%".
// Digits and the placeholders {id} and {nodePort}.
extern const TextForm kAdvertisedPortForm;
// A comma-separated list of host:port.
extern const TextForm kBootstrapServersForm;
// The characters that Kafka's Topic.validate() allows. The length is checked separately.
extern const TextForm kTopicNameForm;

}  // namespace dohle::api
