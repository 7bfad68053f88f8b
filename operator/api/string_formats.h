// The formats of the string fields of Cluster and Topic. They are constant and may be used on any thread.
#pragma once

#include "operator/api/fields.h"

namespace dohle::api {

extern const StringFormat kNameFormat;          // A DNS label that begins with a letter (RFC 1035).
extern const StringFormat kListenerNameFormat;  // A DNS label without dashes.
extern const StringFormat kLabelValueFormat;    // The value of a label, which must not be empty.
extern const StringFormat kSizeFormat;          // A positive Kubernetes quantity of bytes.
extern const StringFormat kThrottleFormat;      // A size, "Auto" or "Disabled".
extern const StringFormat kIntOrPercentFormat;  // A number such as "3", or a percentage such as "33%".
// Digits and the placeholders {id} and {nodePort}.
extern const StringFormat kAdvertisedPortFormat;
// A comma-separated list of host:port.
extern const StringFormat kBootstrapServersFormat;
// The characters that Kafka's Topic.validate() allows. The length is checked separately.
extern const StringFormat kTopicNameFormat;
// Days of the week and ranges of them, such as "Mon-Wed,Sat".
extern const StringFormat kDaysFormat;
// A time from "00:00" to "23:59".
extern const StringFormat kTimeOfDayFormat;
extern const StringFormat kSecretReferenceFormat;  // The name of a Secret, which is a DNS subdomain.
extern const StringFormat kHttpUrlFormat;          // A URL with the scheme http or https.

}  // namespace dohle::api
