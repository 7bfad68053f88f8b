#include "broker/container/draft.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/java_text.h"

namespace dohle::container {

std::string Draft::Variable(std::string_view name) const {
  const auto found = variables.find(name);
  return found == variables.end() ? "" : found->second;
}

std::string Draft::Value(std::string_view key) const {
  const auto found = values.find(key);
  return found == values.end() ? "" : std::string(JavaTrim(found->second));
}

bool Draft::HasRole(std::string_view role) const {
  return !values.contains("process.roles") || kafka::ListContains(Value("process.roles"), role);
}

bool Draft::Mentions(std::string_view text) const {
  return std::ranges::any_of(values,
                             [&](const auto& entry) { return entry.second.find(text) != std::string::npos; });
}

std::string Draft::Read(const std::string& path, std::string_view origin) {
  const StatusOr<std::string> text = given.files.read(path);
  if (text.ok()) return text->substr(0, text->find_last_not_of("\r\n") + 1);
  Refuse(origin,
         fmt::format("{}. Mount a file there that the broker's user may read.", Message(text.status())));
  return "";
}

void Draft::Set(const std::string& key, const std::string& value, const std::string& origin) {
  for (const auto& option : given.overrides) {
    if (option.first == key) return;
  }
  for (const server::AddedSetting& earlier : result.sources.settings) {
    if (earlier.key != key || earlier.value == value) continue;
    Refuse(origin, fmt::format("The {} gives {} another value. Remove one of them.", earlier.origin, key));
  }
  values[key] = value;
  result.sources.settings.push_back({key, value, origin});
}

void Draft::SetDefault(const std::string& key, const std::string& value, const std::string& origin) {
  if (!value.empty() && !values.contains(key)) Set(key, value, origin);
}

void Draft::Refuse(std::string_view origin, std::string_view message) {
  const std::string text = fmt::format("{}: {}", origin, message);
  if (std::ranges::count(result.sources.errors, text) == 0) result.sources.errors.push_back(text);
}

void Draft::Warn(std::string_view origin, std::string_view message) {
  result.sources.warnings.push_back(fmt::format("{}: {}", origin, message));
}

std::string OriginOfVariable(std::string_view name) { return fmt::format("environment variable {}", name); }

}  // namespace dohle::container
