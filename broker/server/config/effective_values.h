// The parsed values of all broker keys. A key that is not set has its default value. Prefer the fields of
// BrokerConfig, and use this class for the keys that have no field or whose names are computed.
//
// The class is immutable, and may be used on any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/config_def.h"

namespace dohle::server {

class EffectiveValues {
 public:
  // Parses the settings in `set`. Unknown keys and keys with a listener prefix are kept unchanged, and only
  // Set() and set() return them. The value of a known key is validated even if the key has a listener prefix.
  // Returns kInvalidArgument for the first invalid value. A required key that is missing is treated as null.
  static StatusOr<EffectiveValues> Parse(const ConfigMap& set);

  // Returns the canonical text of the value, or nullopt if it is null. This function and the typed accessors
  // below abort if `name` is not a known broker key.
  std::optional<std::string_view> Text(std::string_view name) const;
  // These accessors also abort if the value is null. The integer accessors, including OptionalInt(), abort if
  // the value is not an integer.
  int64_t Int(std::string_view name) const;
  int32_t Int32(std::string_view name) const { return static_cast<int32_t>(Int(name)); }
  bool Bool(std::string_view name) const;
  std::string String(std::string_view name) const;
  // These accessors return nullopt or an empty list if the value is null.
  std::optional<int64_t> OptionalInt(std::string_view name) const;
  std::optional<std::string> OptionalString(std::string_view name) const;
  std::vector<std::string> List(std::string_view name) const;

  // Returns the value exactly as it was passed to Parse(), or null if the key was not set.
  const std::string* Set(std::string_view name) const;
  const ConfigMap& set() const { return set_; }
  // Returns the canonical form of the known keys in set().
  const ConfigMap& parsed() const { return parsed_; }

 private:
  ConfigMap set_;
  ConfigMap parsed_;
};

}  // namespace dohle::server
