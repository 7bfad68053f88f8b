// The type of a figure in a status that the operator may be unable to observe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace dohle::api {

// The text that stands for a value that was not observed. It is also the third status of a condition.
inline constexpr std::string_view kUnknown = "Unknown";

// Holds a value that was observed, or nothing. Unlike std::optional, it has no value_or(), no implicit
// conversions and no comparison with a plain value, so an unknown count cannot pass for zero. An unknown
// field is absent from the JSON form of a status.
template <typename T>
class Observed {
 public:
  Observed() = default;  // The value is unknown.
  explicit Observed(T value) : value_(std::move(value)) {}

  bool known() const { return value_.has_value(); }
  // Returns the value, or null if it is unknown.
  const T* get() const { return value_ ? &*value_ : nullptr; }
  // Returns format(value), or kUnknown.
  template <typename Format>
  std::string Text(Format format) const {
    return value_ ? format(*value_) : std::string(kUnknown);
  }

  // A sum is unknown if one of its terms is.
  Observed operator+(const Observed& other) const {
    return value_ && other.value_ ? Observed(*value_ + *other.value_) : Observed();
  }
  bool operator==(const Observed& other) const { return value_ == other.value_; }

 private:
  std::optional<T> value_;
};

}  // namespace dohle::api
