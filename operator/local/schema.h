// A parsed openAPIV3Schema. schema.cc parses it, and schema_validator.cc applies it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/regular_expression.h"
#include "operator/local/cel.h"

namespace dohle::local {

inline constexpr int kMaxSchemaDepth = 40;

struct SchemaRule {
  CelProgram program;
  std::string message;
};

struct Schema {
  std::string type;  // Empty if the schema specifies no type.
  std::map<std::string, Schema, std::less<>> properties;
  std::unique_ptr<Schema> additional;  // The schema of the values of a map.
  std::unique_ptr<Schema> items;
  std::vector<std::string> required;
  std::vector<nlohmann::json> choices;  // The values that `enum` lists.
  std::optional<double> minimum, maximum;
  std::optional<int64_t> min_length, max_length, min_items, max_items, max_properties;
  std::string pattern;
  std::optional<api::RegularExpression> expression;
  std::string format;
  bool int_or_string = false;
  bool preserve_unknown = false;
  std::optional<nlohmann::json> default_value;
  std::vector<std::string> list_keys;
  std::vector<SchemaRule> rules;
};

// Parses the schema `json`, which is located at `path` and is nested `depth` levels deep. Returns
// kInvalidArgument with the path of the invalid part.
StatusOr<Schema> ReadSchema(const nlohmann::json& json, const std::string& path, int depth);

}  // namespace dohle::local
