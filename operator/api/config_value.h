// Handles the different spellings that one configuration value can have in YAML and in the responses of a
// broker. The functions are pure and may be called on any thread.
#pragma once

#include <string>
#include <string_view>

#include "lib/kafka/settings/config_def.h"

namespace dohle::api {

// Returns the shortest text that Kafka parses as `number`. A whole number has no fraction and no exponent, so
// it is also valid for a property of an integer type.
std::string FormatConfigNumber(double number);

// Returns a spelling that is the same for all spellings of one boolean or one number. For example, "False"
// becomes "false", "0.50" becomes "0.5", and "1.0" and "+01" become "1". Any other value is returned
// unchanged.
std::string CanonicalConfigValue(std::string_view value);

// Returns a spelling that is the same for all values that mean the same for the property `key` of a topic or a
// broker. It parses the value as the brokers do, so "compact, compact" becomes "compact". Use this function for
// every comparison of two values of a property.
std::string CanonicalSetting(kafka::ConfigResource resource, std::string_view key, std::string_view value);

// Returns true if the property `key` holds a secret, in which "007" and "7" are different values.
bool IsSecretConfigKey(std::string_view key);

// Returns `value` as an integer if it is a whole number with an exponent, and otherwise returns it unchanged.
// Helm's `quote` turns 604800000 into "6.048e+08", which brokers do not accept as an integer.
std::string WithoutExponent(std::string_view value);

}  // namespace dohle::api
