#include "operator/api/decode.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "operator/api/config_value.h"
#include "operator/api/field_error.h"
#include "operator/api/fields.h"
#include "operator/api/nearest_name.h"
#include "operator/api/validate.h"
#include "operator/k8s/object.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

// The limit for one value of a map. It is generous, because annotations can be long.
constexpr size_t kMaxPairBytes = size_t{64} << 10;
constexpr size_t kMaxRawBytes = size_t{64} << 10;
constexpr int kMaxRawDepth = 32;
constexpr size_t kMaxListItems = 10'000;  // Applies to fields that declare no maximum.
constexpr size_t kMaxShownBytes = 60;

std::string_view KindOf(const Json& value) {
  if (value.is_object()) return "an object";
  if (value.is_array()) return "a list";
  if (value.is_string()) return "a string";
  if (value.is_boolean()) return "a boolean";
  if (value.is_number()) return value.is_number_integer() ? "an integer" : "a number";
  return "null";
}

std::string Abbreviate(std::string_view text) {
  if (text.size() <= kMaxShownBytes) return std::string(text);
  return std::string(text.substr(0, kMaxShownBytes)) + "...";
}

bool DepthAtMost(const Json& value, int depth) {
  if (!value.is_structured()) return true;
  if (depth == 0) return false;
  return std::all_of(value.begin(), value.end(),
                     [&](const Json& item) { return DepthAtMost(item, depth - 1); });
}

bool FitsInt64(const Json& value) {
  if (value.is_number_unsigned()) return value.get<uint64_t>() <= static_cast<uint64_t>(INT64_MAX);
  return value.is_number_integer();
}

// Converts a string, number or boolean to a string, so that 3 and "3" mean the same.
std::string ScalarText(const Json& value) {
  if (value.is_string()) return value.get<std::string>();
  return value.is_number() && !FitsInt64(value) ? FormatConfigNumber(value.get<double>())
                                                : k8s::WriteJson(value);
}

// Reads JSON into the values that it visits.
class Reader : public FieldVisitor {
 public:
  // Reads the fields of `object`, which is located at `path` ("" for the root), and appends errors to
  // `errors`. `object` and `errors` must outlive the reader.
  Reader(const Json& object, std::string path, UnknownFields unknown, std::vector<FieldError>& errors)
      : object_(object), path_(std::move(path)), unknown_(unknown), errors_(errors) {}

  void Scalar(const Field& field, std::optional<bool>& value) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_boolean()) return ReportWrongType(field, "true or false", *json);
    value = json->get<bool>();
  }

  void Scalar(const Field& field, std::optional<int64_t>& value) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!FitsInt64(*json)) return ReportWrongType(field, "an integer", *json);
    const auto read = json->get<int64_t>();
    if (field.minimum && read < *field.minimum) {
      return ReportError(field, "must be at least {}, not {}", *field.minimum, read);
    }
    if (field.maximum && read > *field.maximum) {
      return ReportError(field, "must be at most {}, not {}", *field.maximum, read);
    }
    value = read;
  }

  void Scalar(const Field& field, std::optional<double>& value) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_number()) return ReportWrongType(field, "a number", *json);
    value = json->get<double>();
  }

  void Scalar(const Field& field, std::optional<std::string>& value) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    const bool accepts_integers = field.form != nullptr && field.form->max_integer > 0;
    if (!json->is_string() && !(accepts_integers && json->is_number()))
      return ReportWrongType(field, accepts_integers ? "a string or an integer" : "a string", *json);
    std::string text = ScalarText(*json);
    if (text.size() < field.min_length) return ReportError(field, "must not be empty");
    if (field.max_length != 0 && text.size() > field.max_length) {
      return ReportError(field, "must have at most {} characters, not {}", field.max_length, text.size());
    }
    if (field.form != nullptr && !field.form->matches(text)) {
      return ReportError(field, "{}, not \"{}\"", field.form->message, Abbreviate(text));
    }
    value = std::move(text);
  }

  void Time(const Field& field, int64_t& ms) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_string()) return ReportWrongType(field, "a time", *json);
    const auto read = k8s::ParseTime(json->get_ref<const std::string&>());
    if (!read.ok()) return ReportError(field, "must be a time such as 2026-11-21T12:00:00Z");
    ms = *read;
  }

  void Choice(const Field& field, std::span<const std::string_view> names, size_t& index) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_string()) return ReportWrongType(field, "a string", *json);
    const std::string_view text = json->get_ref<const std::string&>();
    const auto found = std::find(names.begin(), names.end(), text);
    if (found == names.end()) {
      return ReportError(field, "must be one of {}, not \"{}\"", fmt::join(names, ", "), Abbreviate(text));
    }
    index = static_cast<size_t>(found - names.begin());
  }

  void Pairs(const Field& field, StringPairs& value) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_object()) return ReportWrongType(field, "an object", *json);
    if (!WithinItems(field, json->size(), "keys")) return;
    StringPairs pairs;
    for (const auto& [key, item] : json->items()) {
      // The API server drops a null from a map of strings, but it stores a null in a map of untyped values.
      if (item.is_null()) continue;
      const std::string path = PathOf(fmt::format("{}[\"{}\"]", field.name, Abbreviate(key)));
      if (field.accepts_any_scalar ? !item.is_primitive() : !item.is_string()) {
        AddError(errors_, path, "must be {}, not {}",
                 field.accepts_any_scalar ? "a string, a number or a boolean" : "a string", KindOf(item));
        continue;
      }
      std::string text = ScalarText(item);
      if (text.size() > kMaxPairBytes) {
        AddError(errors_, path, "must have at most {} characters, not {}", kMaxPairBytes, text.size());
        continue;
      }
      pairs.emplace_back(key, std::move(text));
    }
    // The pairs are already sorted, because nlohmann::json iterates over an object in key order.
    value = std::move(pairs);
  }

  void Raw(const Field& field, RawJson& value) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    const bool list = field.type.starts_with("[]");
    if (list ? !json->is_array() : !json->is_object()) {
      return ReportWrongType(field, list ? "a list" : "an object", *json);
    }
    if (list && !WithinItems(field, json->size(), "items")) return;
    if (!DepthAtMost(*json, kMaxRawDepth)) return ReportError(field, "is nested too deeply");
    std::string text = k8s::WriteJson(*json);
    if (text.size() > kMaxRawBytes) {
      return ReportError(field, "is longer than {} characters", kMaxRawBytes);
    }
    value = std::move(text);
  }

  void Object(const Field& field, bool& present, absl::FunctionRef<void(FieldVisitor&)> describe) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_object()) return ReportWrongType(field, "an object", *json);
    present = true;
    Reader reader(*json, PathOf(field.name), unknown_, errors_);
    std::optional<bool> enabled;
    if (field.if_omitted == IfOmitted::kProtects) reader.Scalar(kEnabledField, enabled);
    describe(reader);
    reader.ReportUnknownFields();
  }

  void List(const Field& field, const ListAccess& list) override {
    const Json* json = FindField(field);
    if (json == nullptr) return;
    if (!json->is_array()) return ReportWrongType(field, "a list", *json);
    if (!WithinItems(field, json->size(), "items")) return;
    list.resize(json->size());
    for (size_t i = 0; i < json->size(); ++i) {
      const std::string path = PathOf(fmt::format("{}[{}]", field.name, i));
      const Json& item = (*json)[i];
      if (!item.is_object()) {
        AddError(errors_, path, "must be an object, not {}", KindOf(item));
        continue;
      }
      Reader reader(item, path, unknown_, errors_);
      list.describe(i, reader);
      reader.ReportUnknownFields();
    }
    if (field.max_items != 0 && !field.list_key.empty()) CheckKeys(field, *json);
  }

  // Reports the keys of the object that matched no visited field, unless unknown fields are ignored. Call it
  // after all fields have been visited.
  void ReportUnknownFields() {
    if (unknown_ == UnknownFields::kIgnored) return;
    for (const auto& [key, value] : object_.items()) {
      if (std::find(visited_.begin(), visited_.end(), key) != visited_.end()) continue;
      const std::string_view nearest = NearestName(key, visited_);
      AddError(errors_, PathOf(Abbreviate(key)), "is not a known field{}",
               nearest.empty() ? "" : fmt::format(". Did you mean {}?", nearest));
    }
  }

 private:
  // Returns the field's value, or null if the field is missing, is JSON null or ends a protection. Reports an
  // error if such a field is required.
  const Json* FindField(const Field& field) {
    if (unknown_ == UnknownFields::kRejected) visited_.push_back(field.name);
    const auto found = object_.find(field.name);
    if (found != object_.end() && !found->is_null() && !EndsProtection(field, *found)) return &*found;
    if (field.required) ReportError(field, "is required");
    return nullptr;
  }

  std::string PathOf(std::string_view field) const {
    return path_.empty() ? std::string(field) : fmt::format("{}.{}", path_, field);
  }

  template <typename... Args>
  void ReportError(const Field& field, fmt::format_string<Args...> format, Args&&... args) {
    AddError(errors_, PathOf(field.name), format, std::forward<Args>(args)...);
  }

  void ReportWrongType(const Field& field, std::string_view wanted, const Json& got) {
    ReportError(field, "must be {}, not {}", wanted, KindOf(got));
  }

  bool WithinItems(const Field& field, size_t size, std::string_view item_noun) {
    const size_t max_count = field.max_items == 0 ? kMaxListItems : field.max_items;
    if (size < field.min_items) ReportError(field, "must have at least {} {}", field.min_items, item_noun);
    if (size > max_count) ReportError(field, "must have at most {} {}, not {}", max_count, item_noun, size);
    return size >= field.min_items && size <= max_count;
  }

  void CheckKeys(const Field& field, const Json& items) {
    std::vector<Json> seen;
    for (size_t i = 0; i < items.size(); ++i) {
      if (!items[i].is_object()) continue;
      const auto key = items[i].find(field.list_key);
      if (key == items[i].end() || key->is_structured()) continue;
      if (std::find(seen.begin(), seen.end(), *key) != seen.end()) {
        AddError(errors_, PathOf(fmt::format("{}[{}].{}", field.name, i, field.list_key)),
                 "is already used by another item, but must be unique");
      }
      seen.push_back(*key);
    }
  }

  const Json& object_;
  const std::string path_;
  const UnknownFields unknown_;
  std::vector<FieldError>& errors_;
  std::vector<std::string_view> visited_;
};

template <typename T>
Decoded<T> DecodeSpec(const Json& object, UnknownFields unknown) {
  Decoded<T> decoded;
  decoded.errors = DecodeFields(object, FieldsOf(decoded.value), unknown);
  for (auto& [key, value] : decoded.value.config) {
    if (!IsSecretConfigKey(key)) value = WithoutExponent(value);
  }
  Validate(k8s::NameOf(object).name, decoded.value, decoded.errors);
  return decoded;
}

template <typename T>
T DecodeStatus(const Json& object) {
  T status;
  DecodeFields(object, FieldsOf(status));
  return status;
}

}  // namespace

std::string ToString(const std::vector<FieldError>& errors) {
  std::string text;
  for (const FieldError& error : errors) {
    text += fmt::format("{}{}{}{}", text.empty() ? "" : "; ", error.path, error.path.empty() ? "" : " ",
                        error.message);
  }
  return text;
}

std::vector<FieldError> DecodeFields(const Json& object, const BoundFields& fields, UnknownFields unknown) {
  if (!object.is_object()) return {FieldError{"", "the resource must be a JSON object"}};
  std::vector<FieldError> errors;
  Reader reader(object, "", unknown, errors);
  fields(reader);
  return errors;
}

Decoded<ClusterSpec> DecodeClusterSpec(const Json& object, UnknownFields unknown) {
  return DecodeSpec<ClusterSpec>(object, unknown);
}
Decoded<TopicSpec> DecodeTopicSpec(const Json& object, UnknownFields unknown) {
  return DecodeSpec<TopicSpec>(object, unknown);
}
ClusterStatus DecodeClusterStatus(const Json& object) { return DecodeStatus<ClusterStatus>(object); }
TopicStatus DecodeTopicStatus(const Json& object) { return DecodeStatus<TopicStatus>(object); }

}  // namespace dohle::api
