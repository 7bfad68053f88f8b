#include "operator/api/crd.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "lib/base/check.h"
#include "operator/api/fields.h"
#include "operator/api/kinds.h"
#include "operator/api/kubernetes_types.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

constexpr char kPreserve[] = "x-kubernetes-preserve-unknown-fields";
constexpr char kIntOrString[] = "x-kubernetes-int-or-string";

// Returns `text` as a single-quoted CEL string. Quotes are not escaped, because patterns contain none.
std::string Literal(std::string_view text) {
  return "'" + absl::StrReplaceAll({text.data(), text.size()}, {{"\\", "\\\\"}}) + "'";
}

void AddRule(const CelRule& rule, Json& schema) {
  Json validation = {{"rule", rule.rule}, {"message", rule.message}};
  if (!rule.field.empty()) validation["fieldPath"] = "." + std::string(rule.field);
  schema["x-kubernetes-validations"].push_back(std::move(validation));
}

void AddRules(std::span<const CelRule> rules, Json& schema) {
  for (const CelRule& rule : rules) AddRule(rule, schema);
}

bool HasDefault(const Json& schema) {
  const auto properties = schema.find("properties");
  if (properties == schema.end()) return false;
  for (const auto& [name, property] : properties->items()) {
    if (property.contains("default")) return true;
  }
  return false;
}

// Returns the schema of a string field that also accepts integers. Each keyword applies only to values of its
// own type.
Json StringOrInteger(const StringFormat& form) {
  return {{kIntOrString, true}, {"pattern", form.pattern}, {"minimum", 1}, {"maximum", form.max_integer}};
}

// Returns the schema of a map whose values have any type. CEL cannot read such a map, so each forbidden key
// is declared as a property with a rule that always fails.
Json UntypedMap(const Field& field) {
  Json property = {{"type", "object"}, {kPreserve, true}};
  for (const ForbiddenKey& forbidden : field.forbidden_keys) {
    Json& key = property["properties"][std::string(forbidden.key)];
    key = {{kIntOrString, true}, {"description", "This key must not be set."}};
    AddRule({"false", forbidden.reason}, key);
  }
  return property;
}

// Adds the CEL rule that checks or explains `form`, if it has one.
void AddFormatRule(const StringFormat& form, Json& schema) {
  if (form.max_integer == 0)
    AddRule({fmt::format("self.matches({})", Literal(form.pattern)), form.message}, schema);
  if (!form.hint_rule.empty()) AddRule({form.hint_rule, form.message}, schema);
}

// Makes the rules and the required fields of a protection apply only while it is enabled, so that
// `enabled: false` alone is a valid value.
void ExemptIfDisabled(Json& schema) {
  for (const Json& required : schema.value("required", Json::array())) {
    const auto name = required.get<std::string>();
    AddRule({fmt::format("has(self.{})", name), name + " is required, unless enabled is false.", name},
            schema);
  }
  schema.erase("required");
  if (!schema.contains("x-kubernetes-validations")) return;
  for (Json& validation : schema["x-kubernetes-validations"]) {
    validation["rule"] =
        fmt::format("(has(self.enabled) && !self.enabled) || ({})", validation["rule"].get<std::string>());
  }
}

enum class SchemaPart {
  kSpec,  // The schema includes bounds, validation rules and, outside of lists, defaults.
  // The schema omits them, so that an operator that is newer than the CRD can still write the status.
  kStatus,
};

// Writes a structural schema (JSONSchemaProps of apiextensions.k8s.io/v1).
class SchemaWriter : public FieldVisitor {
 public:
  // Adds the visited fields to `schema`, which is the schema of an object and must outlive the writer.
  SchemaWriter(Json& schema, SchemaPart part, bool in_list = false)
      : schema_(schema), part_(part), in_list_(in_list) {}

  void Scalar(const Field& field, std::optional<bool>& value) override {
    Add(field, {{"type", "boolean"}}, value ? Json(*value) : Json());
  }

  void Scalar(const Field& field, std::optional<int64_t>& value) override {
    const bool fits =
        field.minimum && *field.minimum >= INT32_MIN && field.maximum && *field.maximum <= INT32_MAX;
    Json property = {{"type", "integer"}, {"format", fits ? "int32" : "int64"}};
    if (part_ == SchemaPart::kSpec) {
      if (field.minimum && *field.minimum != INT32_MIN) property["minimum"] = *field.minimum;
      if (field.maximum && *field.maximum != INT32_MAX) property["maximum"] = *field.maximum;
    }
    Add(field, std::move(property), value ? Json(*value) : Json());
  }

  void Scalar(const Field& field, std::optional<double>&) override {
    Add(field, {{"type", "number"}}, nullptr);
  }

  void Scalar(const Field& field, std::optional<std::string>& value) override {
    Json property = {{"type", "string"}};
    if (part_ == SchemaPart::kSpec) {
      if (field.form != nullptr && field.form->max_integer > 0) property = StringOrInteger(*field.form);
      if (field.off == "0") property["minimum"] = 0;
      if (field.min_length != 0) property["minLength"] = field.min_length;
      if (field.max_length != 0) property["maxLength"] = field.max_length;
    }
    Add(field, std::move(property), value ? Json(*value) : Json());
  }

  void Time(const Field& field, int64_t&) override {
    Add(field, {{"type", "string"}, {"format", "date-time"}}, nullptr);
  }

  void Choice(const Field& field, std::span<const std::string_view> names, size_t& index) override {
    Json property = {{"type", "string"}};
    if (part_ == SchemaPart::kSpec) property["enum"] = names;
    Add(field, std::move(property), index < names.size() ? Json(names[index]) : Json());
  }

  void Pairs(const Field& field, StringPairs&) override {
    Json values = field.accepts_any_scalar ? Json{{kIntOrString, true}} : Json{{"type", "string"}};
    Json property = {{"type", "object"}, {"additionalProperties", std::move(values)}};
    if (field.accepts_any_scalar && field.rules.empty()) property = UntypedMap(field);
    if (field.max_items != 0) property["maxProperties"] = field.max_items;
    Add(field, std::move(property), nullptr);
  }

  void Raw(const Field& field, RawJson& value) override {
    Json property = SchemaOfType(field.type);
    if (field.max_items != 0) property["maxItems"] = field.max_items;
    Add(field, std::move(property), value.empty() ? Json() : Json::parse(value, nullptr, false));
  }

  void Object(const Field& field, bool& present, absl::FunctionRef<void(FieldVisitor&)> describe) override {
    Json property = {{"type", "object"}};
    SchemaWriter writer(property, part_, in_list_);
    describe(writer);
    std::optional<bool> enabled;
    if (field.if_omitted == IfOmitted::kProtects) writer.Scalar(kEnabledField, enabled);
    // The API server applies the defaults of nested fields only if their parent exists, so the parent
    // defaults to an empty object. An optional object has no default and stays absent.
    const bool defaulted = present && HasDefault(property);
    Add(field, std::move(property), defaulted ? Json::object() : Json());
  }

  void List(const Field& field, const ListAccess& list) override {
    Json item = {{"type", "object"}};
    SchemaWriter writer(item, part_, /*in_list=*/true);
    list.describe_new(writer);
    if (part_ == SchemaPart::kSpec) AddRules(field.item_rules, item);
    Json property = {{"type", "array"}, {"items", std::move(item)}, {"x-kubernetes-list-type", "atomic"}};
    if (!field.list_key.empty()) {
      property["x-kubernetes-list-type"] = "map";
      property["x-kubernetes-list-map-keys"] = {field.list_key};
    }
    if (part_ == SchemaPart::kSpec) {
      if (field.min_items != 0) property["minItems"] = field.min_items;
      if (field.max_items != 0) property["maxItems"] = field.max_items;
    }
    // Server-side apply would add a user's items to the default of a keyed list instead of replacing it. The
    // default of a list therefore applies only when the operator decodes the spec.
    Add(field, std::move(property), nullptr);
  }

 private:
  // `default_value` is null if the field has no default.
  void Add(const Field& field, Json property, const Json& default_value) {
    property["description"] = DescriptionOf(field);
    if (part_ == SchemaPart::kSpec) {
      if (field.form != nullptr) AddFormatRule(*field.form, property);
      AddRules(field.rules, property);
      if (field.if_omitted == IfOmitted::kProtects && field.off.empty()) ExemptIfDisabled(property);
      // `kubectl apply` compares a list as a whole, and so does server-side apply unless the list has a key. A default
      // in a stored item would make the manifest differ from the object forever. Decoding supplies it instead.
      if (!default_value.is_null() && !field.required && field.if_omitted != IfOmitted::kKept && !in_list_)
        property["default"] = default_value;
    }
    if (field.required) schema_["required"].push_back(field.name);
    schema_["properties"][std::string(field.name)] = std::move(property);
  }

  Json& schema_;
  const SchemaPart part_;
  const bool in_list_;
};

Json Columns(std::span<const Column> columns) {
  Json list = Json::array();
  for (const Column& column : columns) {
    Json entry = {{"name", column.name}, {"type", column.type}, {"jsonPath", column.json_path}};
    if (column.wide) entry["priority"] = 1;
    list.push_back(std::move(entry));
  }
  return list;
}

Json RootSchema(const Kind& kind) {
  Json schema = {{"type", "object"},
                 {"description", kind.doc},
                 {"properties",
                  {{"apiVersion", {{"type", "string"}}},
                   {"kind", {{"type", "string"}}},
                   {"metadata", {{"type", "object"}}}}}};
  SchemaWriter spec_writer(schema, SchemaPart::kSpec);
  kind.describe_spec(spec_writer);
  SchemaWriter status_writer(schema, SchemaPart::kStatus);
  kind.describe_status(status_writer);
  // kstatus considers an object without a status to be up to date, even though no operator has seen it.
  schema["properties"]["status"]["default"]["observedGeneration"] = 0;
  AddRules(kind.rules, schema);
  return schema;
}

}  // namespace

Json CrdOf(const k8s::Resource& resource) {
  DOHLE_CHECK(FindKind(resource) != nullptr);
  const Kind& kind = *FindKind(resource);
  Json subresources = {{"status", Json::object()}};
  if (!kind.scale_field.empty()) {
    subresources["scale"] = {{"specReplicasPath", fmt::format(".spec.{}", kind.scale_field)},
                             {"statusReplicasPath", ".status.replicas"},
                             {"labelSelectorPath", ".status.selector"}};
  }
  Json names = {
      {"kind", resource.kind},           {"listKind", fmt::format("{}List", resource.kind)},
      {"plural", resource.plural},       {"singular", absl::AsciiStrToLower(std::string(resource.kind))},
      {"shortNames", {kind.short_name}}, {"categories", {"dohle-all"}}};
  Json version = {{"name", resource.version},
                  {"served", true},
                  {"storage", true},
                  {"additionalPrinterColumns", Columns(kind.columns)},
                  {"schema", {{"openAPIV3Schema", RootSchema(kind)}}},
                  {"subresources", std::move(subresources)}};
  return {{"apiVersion", "apiextensions.k8s.io/v1"},
          {"kind", "CustomResourceDefinition"},
          {"metadata",
           {{"name", fmt::format("{}.{}", resource.plural, resource.group)},
            {"labels", {{"app.kubernetes.io/name", "dohle"}, {"app.kubernetes.io/part-of", "dohle"}}},
            // Helm must not delete the CRD, because that would delete every object of this kind.
            {"annotations", {{"helm.sh/resource-policy", "keep"}}}}},
          {"spec",
           {{"group", resource.group},
            {"scope", "Namespaced"},
            {"names", std::move(names)},
            {"versions", {std::move(version)}}}}};
}

}  // namespace dohle::api
