// A validation error in one field of an object, worded for the user.
#pragma once

#include <string>
#include <vector>

namespace dohle::api {

// The largest number of errors that are reported for one object. Further errors are dropped.
inline constexpr size_t kMaxFaults = 20;

struct Fault {
  std::string path;      // For example "spec.listeners[1].port".
  std::string sentence;  // The text that follows the path, such as "must be at least 1, not 0".
  bool operator==(const Fault&) const = default;
};

// Joins the errors into one text, such as "spec.brokers must be at least 1, not 0; spec.image ...". Returns
// an empty string if there are none.
std::string ToString(const std::vector<Fault>& faults);

}  // namespace dohle::api
