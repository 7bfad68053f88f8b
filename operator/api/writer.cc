#include "operator/api/writer.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/api/encode.h"
#include "operator/k8s/object.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

}  // namespace

void Writer::Set(const Field& field, Json value) {
  const std::string name(field.name);
  if (marked_ != nullptr && field.restart == Restart::kRolling) (*marked_)[prefix_ + name] = value;
  if (marked_ != nullptr && field.restart == Restart::kAfterTrial && !value.empty())
    (*marked_)[kTrialFieldsKey][name] = value;
  if (!value.is_null()) object_[name] = std::move(value);
}

void Writer::Scalar(const Field& field, std::optional<bool>& value) {
  Set(field, value ? Json(*value) : Json());
}

void Writer::Scalar(const Field& field, std::optional<int64_t>& value) {
  Set(field, value ? Json(*value) : Json());
}

void Writer::Scalar(const Field& field, std::optional<double>& value) {
  Set(field, value ? Json(*value) : Json());
}

void Writer::Scalar(const Field& field, std::optional<std::string>& value) {
  Set(field, value ? Json(*value) : Json());
}

void Writer::Time(const Field& field, int64_t& ms) {
  Set(field, ms != 0 ? Json(k8s::FormatTime(ms)) : Json());
}

void Writer::Choice(const Field& field, std::span<const std::string_view> names, size_t& index) {
  Set(field, index < names.size() ? Json(names[index]) : Json());
}

void Writer::Pairs(const Field& field, StringPairs& value) {
  Json map;
  for (const auto& [key, text] : value) map[key] = text;
  Set(field, std::move(map));
}

void Writer::Raw(const Field& field, RawJson& value) {
  Json raw = value.empty() ? Json() : Json::parse(value, nullptr, false);
  Set(field, raw.is_discarded() ? Json() : std::move(raw));
}

void Writer::Object(const Field& field, bool& present, absl::FunctionRef<void(FieldVisitor&)> describe) {
  if (!present) return Set(field, nullptr);
  Json value = Json::object();
  Writer writer(value, marked_, prefix_ + std::string(field.name) + ".");
  describe(writer);
  Set(field, std::move(value));
}

void Writer::List(const Field& field, const ListAccess& list) {
  Json items;
  for (size_t i = 0; i < list.size(); ++i) {
    Json marked;
    Writer writer(items.emplace_back(Json::object()), marked_ == nullptr ? nullptr : &marked);
    list.describe(i, writer);
    if (!marked.is_null()) (*marked_)[prefix_ + std::string(field.name)].push_back(std::move(marked));
  }
  Set(field, std::move(items));
}

}  // namespace dohle::api
