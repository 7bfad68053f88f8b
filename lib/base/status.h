// Aliases, helper functions and error propagation macros for absl::Status.
//
// Functions that can fail return absl::Status or absl::StatusOr<T>. The request handlers convert a status to
// a Kafka error code when they build the response.
#pragma once

#include <fmt/core.h>

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace dohle {

using absl::Status;
using absl::StatusCode;
using absl::StatusOr;

inline Status OkStatus() { return absl::OkStatus(); }

// Returns a status with a formatted message, for example MakeStatus(StatusCode::kNotFound, "no topic {}",
// name).
template <typename... Args>
Status MakeStatus(StatusCode code, fmt::format_string<Args...> format, Args&&... args) {
  return Status(code, fmt::format(format, std::forward<Args>(args)...));
}

// These functions are MakeStatus() for the most frequent codes. Unlike Abseil's functions with the same
// names, they format the message.
template <typename... Args>
Status InvalidArgumentError(fmt::format_string<Args...> format, Args&&... args) {
  return Status(StatusCode::kInvalidArgument, fmt::format(format, std::forward<Args>(args)...));
}
template <typename... Args>
Status FailedPreconditionError(fmt::format_string<Args...> format, Args&&... args) {
  return Status(StatusCode::kFailedPrecondition, fmt::format(format, std::forward<Args>(args)...));
}
template <typename... Args>
Status DataLossError(fmt::format_string<Args...> format, Args&&... args) {
  return Status(StatusCode::kDataLoss, fmt::format(format, std::forward<Args>(args)...));
}
template <typename... Args>
Status UnavailableError(fmt::format_string<Args...> format, Args&&... args) {
  return Status(StatusCode::kUnavailable, fmt::format(format, std::forward<Args>(args)...));
}

// Returns the message of `status` as a std::string_view. In Debian's Abseil, absl::string_view is a distinct
// type.
inline std::string_view Message(const Status& status) {
  return std::string_view(status.message().data(), status.message().size());
}

}  // namespace dohle

#define DOHLE_CONCAT_INNER(a, b) a##b
#define DOHLE_CONCAT(a, b) DOHLE_CONCAT_INNER(a, b)

#define DOHLE_RETURN_IF_ERROR(expression)                                                    \
  do {                                                                                       \
    if (::absl::Status dohle_status = (expression); !dohle_status.ok()) return dohle_status; \
  } while (false)

#define DOHLE_ASSIGN_OR_RETURN(target, expression) \
  DOHLE_ASSIGN_OR_RETURN_INNER(DOHLE_CONCAT(dohle_result_, __LINE__), target, expression)
#define DOHLE_ASSIGN_OR_RETURN_INNER(result, target, expression) \
  auto result = (expression);                                    \
  if (!result.ok()) return result.status();                      \
  target = std::move(result).value()

// Use these versions of the two macros inside a coroutine.
#define DOHLE_CO_RETURN_IF_ERROR(expression)                                                    \
  do {                                                                                          \
    if (::absl::Status dohle_status = (expression); !dohle_status.ok()) co_return dohle_status; \
  } while (false)

#define DOHLE_CO_ASSIGN_OR_RETURN(target, expression) \
  DOHLE_CO_ASSIGN_OR_RETURN_INNER(DOHLE_CONCAT(dohle_result_, __LINE__), target, expression)
#define DOHLE_CO_ASSIGN_OR_RETURN_INNER(result, target, expression) \
  auto result = (expression);                                       \
  if (!result.ok()) co_return result.status();                      \
  target = std::move(result).value()
