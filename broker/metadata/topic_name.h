// Validates topic names with the rules of org.apache.kafka.common.internals.Topic. The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace dohle::metadata {

// Returns Kafka's error message if `name` is not a valid topic name, or nullopt if it is valid.
std::optional<std::string> TopicNameProblem(std::string_view name);
// Returns whether `name` contains '.' or '_'. Metric names do not distinguish these characters, so topic
// names that differ only in them collide.
bool HasCollisionCharacters(std::string_view name);
// Returns `name` with every '.' replaced by '_'. Two names collide if their results are equal.
std::string UnifyCollisionCharacters(std::string_view name);

}  // namespace dohle::metadata
