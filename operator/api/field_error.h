// A validation error in one field of an object, worded for the user.
#pragma once

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

namespace dohle::api {

// The largest number of errors that are reported for one object. Further errors are dropped.
inline constexpr size_t kMaxFieldErrors = 20;

struct FieldError {
  std::string path;     // For example "spec.listeners[1].port".
  std::string message;  // The text that follows the path, such as "must be at least 1, not 0".
  bool operator==(const FieldError&) const = default;
};

// Appends an error with a formatted message, unless `errors` is full or already has an error for `path`.
template <typename... Args>
void AddError(std::vector<FieldError>& errors, std::string path, fmt::format_string<Args...> format,
              Args&&... args) {
  for (const FieldError& error : errors) {
    if (error.path == path) return;
  }
  if (errors.size() < kMaxFieldErrors)
    errors.push_back({std::move(path), fmt::format(format, std::forward<Args>(args)...)});
}

// Joins the errors into one text, such as "spec.brokers must be at least 1, not 0; spec.image ...". Returns
// an empty string if there are none.
std::string ToString(const std::vector<FieldError>& errors);

}  // namespace dohle::api
