// The error codes of the Kafka protocol. They match org.apache.kafka.common.protocol.Errors in Kafka 4.4.0,
// which a conformance test verifies. error_codes.inc lists them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace dohle::kafka {

enum class ErrorCode : int16_t {
#define DOHLE_KAFKA_ERROR(enumerator, code, name, retriable) enumerator = (code),
#include "lib/kafka/error_codes.inc"
#undef DOHLE_KAFKA_ERROR
};

// Returns the value for an error_code field.
constexpr int16_t ToCode(ErrorCode error) { return static_cast<int16_t>(error); }
// Converts the value of an error_code field. An unknown code from a newer peer becomes kUnknownServerError.
ErrorCode ErrorFromCode(int16_t code);

// Returns Kafka's name for the error, such as "UNKNOWN_TOPIC_OR_PARTITION".
std::string_view Name(ErrorCode error);
// Returns whether Kafka clients automatically retry after this error.
bool IsRetriable(ErrorCode error);

struct ErrorInfo {
  ErrorCode code;
  std::string_view name;
  bool retriable;
};
// Returns all errors in ascending order of their codes.
std::span<const ErrorInfo> AllErrors();

}  // namespace dohle::kafka
