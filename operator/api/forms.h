// The formats of the string fields of Cluster and Topic. They are constant and may be used on any thread.
#pragma once

#include "operator/api/fields.h"

namespace dohle::api {

extern const TextForm kNameForm;          // A DNS label that begins with a letter (RFC 1035).
extern const TextForm kListenerNameForm;  // A DNS label without dashes.
extern const TextForm kSizeForm;          // A positive Kubernetes quantity of bytes.
extern const TextForm kThrottleForm;      // A size, "Auto" or "Disabled".
extern const TextForm kShareForm;         // A number such as "3", or a percentage such as "33%".
extern const TextForm kAdvertisedPortForm;
extern const TextForm kBootstrapServersForm;
extern const TextForm kTopicNameForm;  // Kafka's Topic.validate; its length is a matter of its own

}  // namespace dohle::api
