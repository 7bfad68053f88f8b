// The configuration keys that the brokers of this release know, and suggestions for keys that they do not
// know. All functions are pure and may be called on any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace dohle::api {

// Returns whether `key` has a meaning for a broker with the given listeners, whose names are in lower case.
// That is true for a broker property, and for `listener.name.LISTENER.[MECHANISM.]PROPERTY` if the listener
// and the property exist. The controller listener always exists.
bool IsKnownBrokerKey(std::string_view key, std::span<const std::string> listeners);

// Returns sentences for the user which state that `key` is unknown and name the key that was probably meant.
// Requires that IsKnownBrokerKey() is false for the same arguments.
std::string ExplainUnknownBrokerKey(std::string_view key, std::span<const std::string> listeners);

// Returns a broker's error `message`. If the message rejects an unknown topic property, the result also names
// the property that was probably meant. The broker decides what is unknown, because it may be newer than the
// operator or may be Apache Kafka.
std::string ExplainTopicConfigError(std::string_view message);

}  // namespace dohle::api
