#include "operator/local/schema_validator.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/crd.h"
#include "operator/api/nearest_name.h"
#include "operator/api/regular_expression.h"
#include "operator/k8s/object.h"
#include "operator/local/cel.h"

namespace dohle::local {

// An openAPIV3Schema, and the compiled forms of its rules and patterns by their text.
struct Schema {
  k8s::Json root;
  std::map<std::string, CelProgram> rules;
  std::map<std::string, api::RegularExpression> patterns;
};

namespace {

using k8s::Json;

constexpr size_t kMaxShownBytes = 100;
constexpr int kMaxSchemaDepth = 40;
constexpr std::string_view kRulesKeyword = "x-kubernetes-validations";

std::string Below(const std::string& path, const std::string& field) {
  return path.empty() ? field : path + "." + field;
}
std::string At(const std::string& path, size_t index) { return fmt::format("{}[{}]", path, index); }

// Formats a value for an error message. Like the API server, it shows only the type of an object or array.
std::string FormatValue(const Json& value) {
  if (value.is_object()) return "\"object\"";
  if (value.is_array()) return "\"array\"";
  std::string text = k8s::WriteJson(value);
  if (text.size() > kMaxShownBytes) text.replace(kMaxShownBytes, std::string::npos, "...");
  return text;
}

const Json::object_t& PropertiesOf(const Json& schema) {
  static const auto* const none = new Json::object_t();
  const Json* properties = k8s::Find(schema, "properties");
  return properties != nullptr && properties->is_object() ? properties->get_ref<const Json::object_t&>()
                                                          : *none;
}

// Returns the schema of the field `name` of an object, or null if the field is unknown.
const Json* SchemaOfField(const Json& schema, const std::string& name) {
  const Json::object_t& properties = PropertiesOf(schema);
  const auto found = properties.find(name);
  return found == properties.end() ? k8s::Find(schema, "additionalProperties") : &found->second;
}

// Adds the rules and patterns of `schema` and of all schemas within it to `compiled`.
Status Compile(const Json& schema, const std::string& path, int depth, Schema& compiled) {
  const auto invalid = [&](std::string_view reason) { return InvalidArgumentError("{}: {}", path, reason); };
  if (!schema.is_object()) return invalid("the schema must be an object");
  if (depth > kMaxSchemaDepth) return invalid("the schema is nested too deeply");
  for (const Json& rule : k8s::FindList(schema, kRulesKeyword)) {
    const std::string text = k8s::FindString(rule, "rule");
    const StatusOr<CelProgram> program = CelProgram::Parse(text);
    if (!program.ok()) return invalid(fmt::format("{}: {}", text, Message(program.status())));
    compiled.rules.emplace(text, *program);
  }
  if (const std::string pattern = k8s::FindString(schema, "pattern"); !pattern.empty()) {
    const StatusOr<api::RegularExpression> expression = api::RegularExpression::Parse(pattern);
    if (!expression.ok()) return invalid(Message(expression.status()));
    compiled.patterns.emplace(pattern, *expression);
  }
  for (const char* key : {"items", "additionalProperties"}) {
    if (schema.contains(key))
      DOHLE_RETURN_IF_ERROR(Compile(schema[key], Below(path, key), depth + 1, compiled));
  }
  for (const auto& [name, property] : PropertiesOf(schema))
    DOHLE_RETURN_IF_ERROR(Compile(property, path + ".properties." + name, depth + 1, compiled));
  return OkStatus();
}

std::string Nearest(const std::string& name, const Json& schema) {
  std::vector<std::string_view> known;
  for (const auto& [property, unused] : PropertiesOf(schema)) known.push_back(property);
  return std::string(api::NearestName(name, known));
}

const Json* FindChild(const Json* object, const std::string& name) {
  if (object == nullptr || !object->is_object()) return nullptr;
  const auto found = object->find(name);
  return found == object->end() ? nullptr : &*found;
}

// Returns the fields that identify `item` in a list with the schema `list`, or null if the list has no keys.
Json KeysOfItem(const Json& list, const Json& item) {
  const Json& names = k8s::FindList(list, "x-kubernetes-list-map-keys");
  Json keys = names.empty() ? Json() : Json::object();
  for (const Json& name : names) {
    const std::string key = name.is_string() ? name.get<std::string>() : "";
    if (item.contains(key)) keys[key] = item[key];
  }
  return keys;
}

// Returns the item of `before` that has the same keys as `item`. Returns null for an item without keys.
const Json* PreviousItem(const Json& list, const Json& item, const Json* before) {
  const Json keys = KeysOfItem(list, item);
  if (before == nullptr || !before->is_array() || keys.empty()) return nullptr;
  for (const Json& former : *before) {
    if (KeysOfItem(list, former) == keys) return &former;
  }
  return nullptr;
}

void SetDefaults(const Json& schema, Json& value) {
  if (value.is_object()) {
    for (const auto& [name, property] : PropertiesOf(schema)) {
      const auto found = value.find(name);
      if (found != value.end() && found->is_null()) value.erase(found);
      if (!value.contains(name) && property.contains("default")) value[name] = property["default"];
    }
    for (auto& [name, inner] : value.items()) {
      if (const Json* field = SchemaOfField(schema, name)) SetDefaults(*field, inner);
    }
  } else if (value.is_array() && schema.contains("items")) {
    for (Json& item : value) SetDefaults(schema["items"], item);
  }
}

bool HasType(const Json& value, const std::string& type) {
  if (type == "integer or string") return value.is_number_integer() || value.is_string();
  return type == "integer" ? value.is_number_integer() : type.empty() || type == value.type_name();
}

// A scalar is always checked, because the comparison takes 1.0 for 1.
bool IsUnchanged(const Json& value, const Json* before) {
  return before != nullptr && value.is_structured() && value == *before;
}

class Validation {
 public:
  explicit Validation(const Schema& compiled) : compiled_(compiled) {}

  std::vector<AdmissionError> errors;

  // Checks the type, the bounds and the structure of a value.
  void Check(const Json& schema, const Json& value, const Json* before, const std::string& path) {
    if (Full() || IsUnchanged(value, before)) return;
    const bool int_or_string = k8s::FindBool(schema, "x-kubernetes-int-or-string", false);
    const std::string type = int_or_string ? "integer or string" : k8s::FindString(schema, "type");
    if (!HasType(value, type))
      return Invalid(path, value, fmt::format("must be of type {}: \"{}\"", type, value.type_name()));
    CheckChoices(schema, value, path);
    if (value.is_number()) CheckNumber(schema, value, path);
    if (value.is_string()) CheckString(schema, value, path);
    if (value.is_array()) CheckArray(schema, value, before, path);
    if (value.is_object()) CheckObject(schema, value, before, path);
  }

  // Evaluates the CEL rules for a value that has passed Check().
  void EvaluateRules(const Json& schema, const Json& value, const Json* before, const std::string& path) {
    if (Full() || value.is_null() || IsUnchanged(value, before)) return;
    for (const Json& rule : k8s::FindList(schema, kRulesKeyword)) EvaluateRule(rule, value, before, path);
    if (value.is_array() && schema.contains("items")) {
      for (size_t i = 0; i < value.size(); ++i)
        EvaluateRules(schema["items"], value[i], PreviousItem(schema, value[i], before), At(path, i));
    }
    if (!value.is_object()) return;
    for (const auto& [name, inner] : value.items()) {
      if (const Json* field = SchemaOfField(schema, name))
        EvaluateRules(*field, inner, FindChild(before, name), Below(path, name));
    }
  }

 private:
  bool Full() const { return errors.size() > kMaxAdmissionErrors; }
  void Invalid(const std::string& path, const Json& value, const std::string& reason) {
    errors.push_back({path, fmt::format("Invalid value: {}: {}", FormatValue(value), reason)});
  }

  void EvaluateRule(const Json& rule, const Json& value, const Json* before, const std::string& path) {
    const CelProgram& program = compiled_.rules.at(k8s::FindString(rule, "rule"));
    if (program.uses_old_self() && before == nullptr) return;
    const StatusOr<bool> holds = program.Evaluate(value, before);
    if (holds.ok() && *holds) return;
    const std::string message = k8s::FindString(rule, "message", "failed rule");
    const std::string reason =
        holds.ok() ? message : fmt::format("{} ({})", message, Message(holds.status()));
    // The CRDs name only direct fields, in the form ".name".
    const std::string field_path = k8s::FindString(rule, "fieldPath");
    const Json* field = field_path.empty() ? nullptr : FindChild(&value, field_path.substr(1));
    Invalid(path + field_path, field != nullptr ? *field : value, reason);
  }

  void CheckChoices(const Json& schema, const Json& value, const std::string& path) {
    const Json& choices = k8s::FindList(schema, "enum");
    if (choices.empty() || std::find(choices.begin(), choices.end(), value) != choices.end()) return;
    std::string supported;
    for (const Json& choice : choices) supported += (supported.empty() ? "" : ", ") + FormatValue(choice);
    errors.push_back(
        {path, fmt::format("Unsupported value: {}: supported values: {}", FormatValue(value), supported)});
  }

  void CheckNumber(const Json& schema, const Json& value, const std::string& path) {
    const auto number = value.get<double>();
    if (const Json* min = k8s::Find(schema, "minimum");
        min && min->is_number() && number < min->get<double>())
      Invalid(path, value, "should be greater than or equal to " + FormatValue(*min));
    if (const Json* max = k8s::Find(schema, "maximum");
        max && max->is_number() && number > max->get<double>())
      Invalid(path, value, "should be less than or equal to " + FormatValue(*max));
    if (k8s::FindString(schema, "format") == "int32" && (number < INT32_MIN || number > INT32_MAX))
      Invalid(path, value, "should fit in 32 bits");
    const bool beyond = value.is_number_unsigned() && value.get<uint64_t>() > uint64_t{INT64_MAX};
    if (k8s::FindString(schema, "type") == "integer" && beyond) Invalid(path, value, "should fit in 64 bits");
  }

  void CheckString(const Json& schema, const Json& value, const std::string& path) {
    const auto& text = value.get_ref<const std::string&>();
    const auto characters = static_cast<int64_t>(std::count_if(
        text.begin(), text.end(), [](char c) { return (static_cast<uint8_t>(c) & 0xc0) != 0x80; }));
    if (const int64_t min = k8s::FindInt(schema, "minLength", 0); characters < min)
      Invalid(path, value, fmt::format("should be at least {} chars long", min));
    if (const int64_t max = k8s::FindInt(schema, "maxLength", INT64_MAX); characters > max)
      errors.push_back({path, fmt::format("Too long: may not be more than {} bytes", max)});
    const std::string pattern = k8s::FindString(schema, "pattern");
    if (!pattern.empty() && !compiled_.patterns.at(pattern).MatchesPartOf(text)) {
      // A rule of the same field explains the format better than the pattern does.
      const size_t before = errors.size();
      for (const Json& rule : k8s::FindList(schema, kRulesKeyword)) EvaluateRule(rule, value, nullptr, path);
      if (errors.size() == before) Invalid(path, value, fmt::format("should match '{}'", pattern));
    }
  }

  void CheckArray(const Json& schema, const Json& value, const Json* before, const std::string& path) {
    const auto size = static_cast<int64_t>(value.size());
    if (const int64_t min = k8s::FindInt(schema, "minItems", 0); size < min)
      Invalid(path, value, fmt::format("should have at least {} items", min));
    if (const int64_t max = k8s::FindInt(schema, "maxItems", INT64_MAX); size > max) {
      errors.push_back({path, fmt::format("Too many: {}: must have at most {} items", size, max)});
      return;
    }
    CheckDuplicates(schema, value, path);
    if (!schema.contains("items")) return;
    for (size_t i = 0; i < value.size() && !Full(); ++i)
      Check(schema["items"], value[i], PreviousItem(schema, value[i], before), At(path, i));
  }

  void CheckDuplicates(const Json& schema, const Json& value, const std::string& path) {
    if (!schema.contains("x-kubernetes-list-map-keys")) return;
    std::vector<std::string> seen;
    for (size_t i = 0; i < value.size(); ++i) {
      std::string text = k8s::WriteJson(KeysOfItem(schema, value[i]));
      if (std::find(seen.begin(), seen.end(), text) != seen.end())
        errors.push_back({At(path, i), "Duplicate value: " + text});
      seen.push_back(std::move(text));
    }
  }

  void CheckObject(const Json& schema, const Json& value, const Json* before, const std::string& path) {
    const auto size = static_cast<int64_t>(value.size());
    if (const int64_t max = k8s::FindInt(schema, "maxProperties", INT64_MAX); size > max)
      errors.push_back({path, fmt::format("Too many: {}: must have at most {} items", size, max)});
    for (const Json& required : k8s::FindList(schema, "required")) {
      const std::string name = required.is_string() ? required.get<std::string>() : "";
      if (!value.contains(name)) errors.push_back({Below(path, name), "Required value"});
    }
    for (const auto& [name, inner] : value.items()) {
      if (Full()) return;
      if (const Json* field = SchemaOfField(schema, name)) {
        Check(*field, inner, FindChild(before, name), Below(path, name));
      } else if (!k8s::FindBool(schema, "x-kubernetes-preserve-unknown-fields", false) &&
                 FindChild(before, name) == nullptr) {
        const std::string nearest = Nearest(name, schema);
        errors.push_back({Below(path, name), nearest.empty()
                                                 ? "unknown field"
                                                 : fmt::format("unknown field, did you mean {}?", nearest)});
      }
    }
  }

  const Schema& compiled_;
};

}  // namespace

SchemaValidator SchemaValidator::For(const k8s::Resource& resource) {
  return FromDefinition(api::CrdOf(resource), resource.version).value();
}

StatusOr<SchemaValidator> SchemaValidator::FromDefinition(const Json& definition, std::string_view version) {
  for (const Json& candidate : k8s::FindList(definition, "spec.versions")) {
    const Json* schema = k8s::Find(candidate, "schema.openAPIV3Schema");
    if (k8s::FindString(candidate, "name") != version || schema == nullptr) continue;
    Schema read{.root = *schema};
    DOHLE_RETURN_IF_ERROR(Compile(read.root, "openAPIV3Schema", 0, read));
    // Every object has these fields, and ApiStore validates them.
    Json& properties = read.root["properties"] = PropertiesOf(*schema);
    for (const char* field : {"apiVersion", "kind", "metadata"})
      properties[field] = {{"x-kubernetes-preserve-unknown-fields", true}};
    SchemaValidator validator;
    validator.schema_ = std::make_shared<const Schema>(std::move(read));
    return validator;
  }
  return InvalidArgumentError("the CustomResourceDefinition {} has no schema of version {}",
                              k8s::FindString(definition, "metadata.name"), version);
}

std::vector<AdmissionError> SchemaValidator::Admit(Json& object, const Json* before) const {
  SetDefaults(schema_->root, object);
  Validation validation(*schema_);
  validation.Check(schema_->root, object, before, "");
  if (validation.errors.empty()) validation.EvaluateRules(schema_->root, object, before, "");
  return std::move(validation.errors);
}

AdmissionRule SchemaValidator::Rule() const {
  return [validator = *this](Json& object, const Json* before) {
    return StatusOf(validator.Admit(object, before));
  };
}

}  // namespace dohle::local
