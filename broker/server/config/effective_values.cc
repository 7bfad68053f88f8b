#include "broker/server/config/effective_values.h"

#include "lib/base/check.h"
#include "lib/base/java_text.h"

namespace dohle::server {

StatusOr<EffectiveValues> EffectiveValues::Parse(const ConfigMap& set) {
  EffectiveValues values;
  values.set_ = set;
  for (const auto& [name, value] : set) {
    const ConfigKey* key = FindKey(ConfigResource::kBroker, name);
    if (key == nullptr) continue;
    DOHLE_ASSIGN_OR_RETURN(std::string text, ParseConfigValue(*key, value));
    values.parsed_.emplace_hint(values.parsed_.end(), name, std::move(text));
  }
  for (const auto& [name, value] : set) {
    const auto base = ListenerOverrideOf(name);
    const ConfigKey* key = base ? FindKey(ConfigResource::kBroker, *base) : nullptr;
    if (key == nullptr) continue;
    auto text = ParseConfigValue(*key, value);
    if (!text.ok()) return InvalidArgumentError("{}: {}", name, Message(text.status()));
  }
  return values;
}

std::optional<std::string_view> EffectiveValues::Text(std::string_view name) const {
  if (const auto found = parsed_.find(name); found != parsed_.end()) return found->second;
  const ConfigKey* key = FindKey(ConfigResource::kBroker, name);
  DOHLE_CHECK(key != nullptr);
  if (key->default_value == nullptr) return std::nullopt;
  return key->default_value;
}

std::optional<int64_t> EffectiveValues::OptionalInt(std::string_view name) const {
  const auto text = Text(name);
  if (!text) return std::nullopt;
  const std::optional<int64_t> value = ParseJavaLong(*text);
  DOHLE_CHECK(value.has_value());
  return value;
}

int64_t EffectiveValues::Int(std::string_view name) const {
  const auto value = OptionalInt(name);
  DOHLE_CHECK(value.has_value());
  return *value;
}

bool EffectiveValues::Bool(std::string_view name) const { return String(name) == "true"; }

std::string EffectiveValues::String(std::string_view name) const {
  const auto text = Text(name);
  DOHLE_CHECK(text.has_value());
  return std::string(*text);
}

std::optional<std::string> EffectiveValues::OptionalString(std::string_view name) const {
  return std::optional<std::string>(Text(name));
}

std::vector<std::string> EffectiveValues::List(std::string_view name) const {
  const auto text = Text(name);
  return text ? SplitList(*text) : std::vector<std::string>();
}

const std::string* EffectiveValues::Set(std::string_view name) const {
  const auto found = set_.find(name);
  return found == set_.end() ? nullptr : &found->second;
}

}  // namespace dohle::server
