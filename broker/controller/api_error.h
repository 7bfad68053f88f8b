// ApiError is the error type of all decisions: a Kafka error code and an optional message for the client.
// SetError() turns it into the fields of a response.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "fmt/core.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/text.h"

namespace dohle::controller {

using kafka::ErrorCode;

struct ApiError {
  ErrorCode code = ErrorCode::kNone;
  std::optional<std::string> message;

  ApiError() = default;
  // Uses Kafka's standard message for `error` if api_error.cc lists one. Otherwise there is no message.
  explicit ApiError(ErrorCode error);
  ApiError(ErrorCode error, std::optional<std::string> text) : code(error), message(std::move(text)) {}

  bool ok() const { return code == ErrorCode::kNone; }
  friend bool operator==(const ApiError&, const ApiError&) = default;
};

// Returns an error whose message is formatted by fmt.
template <typename... Args>
ApiError MakeApiError(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
  return ApiError(code, fmt::format(format, std::forward<Args>(args)...));
}

// Returns as much of `message` as fits into a string of the protocol. A message can exceed that size when it
// quotes a name or a value from the request.
std::string FitErrorMessage(std::string_view message);

// Sets the field `error_code` of `result`, which is a response or an entry in one. It also sets the field
// `error_message` if there is one.
template <typename Result>
void SetError(const ApiError& error, Result* result) {
  result->error_code = kafka::ToCode(error.code);
  if constexpr (requires { result->error_message; }) {
    result->error_message.reset();
    if (error.message.has_value()) result->error_message = kafka::Text(FitErrorMessage(*error.message));
  }
}

// Evaluates `expression`, which yields an ApiError, and returns from the enclosing function if it is not OK.
#define DOHLE_RETURN_IF_API_ERROR(expression)                                                      \
  do {                                                                                             \
    if (::dohle::controller::ApiError api_error = (expression); !api_error.ok()) return api_error; \
  } while (false)

}  // namespace dohle::controller
