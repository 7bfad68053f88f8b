// Pure functions that convert between Kafka error codes and statuses. The status code classifies the error,
// and the message consists of Kafka's error name and text, for example "INVALID_PARTITIONS: Topic already has
// 3 partitions." The original error code is attached to the status.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/base/status.h"
#include "lib/kafka/error_code.h"

namespace dohle::kafka::client {

// Returns OK for the code 0. Retriable errors without a more specific status code become kUnavailable. Other
// errors without one become kFailedPrecondition. Some retriable errors have a specific code, such as
// kNotFound for UNKNOWN_TOPIC_OR_PARTITION, so use KafkaError() to decide whether to retry.
Status StatusFromKafka(int16_t code, std::string_view message = {});

// Returns the Kafka error that `status` was created from, or nullopt if it has another origin.
std::optional<ErrorCode> KafkaError(const Status& status);

}  // namespace dohle::kafka::client
