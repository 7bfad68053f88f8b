#include "broker/server/config/config_sources.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "broker/server/config/config_issues.h"
#include "broker/server/config/properties.h"
#include "broker/server/config/setting_effect.h"

namespace dohle::server {
namespace {

// A text that belongs to a place in the sources. The order is the line number, or larger outside the file.
struct PlacedText {
  int order = INT32_MAX;
  std::string text;

  friend auto operator<=>(const PlacedText&, const PlacedText&) = default;
};

// Returns whether `message` contains `key` as a whole word, and not as a part of a longer key.
bool MentionsKey(std::string_view message, std::string_view key) {
  const auto is_letter = [&](size_t i) {
    return i < message.size() && absl::ascii_isalpha(static_cast<unsigned char>(message[i]));
  };
  for (size_t at = message.find(key); at != std::string_view::npos; at = message.find(key, at + 1)) {
    const size_t end = at + key.size();
    const bool starts = at == 0 || (!is_letter(at - 1) && message[at - 1] != '.');
    const bool ends = !is_letter(end) && !(is_letter(end + 1) && message[end] == '.');
    if (starts && ends) return true;
  }
  return false;
}

// The merged settings, and the place where each of them was set.
class MergedSettings {
 public:
  void Set(const std::string& key, std::string value, PlacedText origin) {
    values_[key] = std::move(value);
    origins_[key] = std::move(origin);
  }

  // Returns the message of `issue`, preceded by the places of the settings that it is about.
  PlacedText Locate(const ConfigIssue& issue) const {
    std::vector<PlacedText> involved;
    std::vector<PlacedText> mentioned;
    for (const std::string& key : issue.keys) {
      const auto origin = origins_.find(key);
      if (origin == origins_.end()) continue;
      involved.push_back(origin->second);
      if (MentionsKey(issue.message, key)) mentioned.push_back(origin->second);
    }
    std::vector<PlacedText>& places = mentioned.empty() ? involved : mentioned;
    if (places.empty()) return {INT32_MAX, issue.message};
    std::sort(places.begin(), places.end());
    std::string text;
    for (const PlacedText& place : places) text += (text.empty() ? "" : " and ") + place.text;
    return {places.front().order, fmt::format("{}: {}", text, issue.message)};
  }

  const ConfigMap& values() const { return values_; }

 private:
  ConfigMap values_;
  std::map<std::string, PlacedText> origins_;
};

std::vector<std::string> InOrderOfPlaces(std::vector<PlacedText> messages) {
  std::sort(messages.begin(), messages.end());
  std::vector<std::string> texts;
  for (PlacedText& message : messages) texts.push_back(std::move(message.text));
  return texts;
}

}  // namespace

StatusOr<LoadedConfig> LoadConfigSources(const ConfigSources& sources) {
  MergedSettings settings;
  std::vector<PlacedText> errors;
  std::vector<PlacedText> warnings;
  DOHLE_ASSIGN_OR_RETURN(std::vector<PropertyLine> lines, ParsePropertyLines(sources.file_text));
  for (PropertyLine& line : lines) {
    const std::string place = fmt::format("{}, line {}", sources.file_name, line.number);
    if (!line.error.empty()) {
      errors.push_back({line.number, fmt::format("{}: {}", place, line.error)});
      continue;
    }
    const auto earlier = settings.values().find(line.key);
    if (earlier != settings.values().end() && earlier->second != line.value) {
      warnings.push_back(
          settings.Locate({{line.key},
                           fmt::format("This value of {} is ignored, because line {} sets the key again.",
                                       line.key, line.number)}));
    }
    settings.Set(line.key, std::move(line.value), {line.number, place});
  }
  for (EnvironmentSetting& setting : SettingsFromEnvironment(sources.environment, settings.values())) {
    settings.Set(setting.key, std::move(setting.value),
                 {INT32_MAX, "environment variable " + setting.variable});
  }
  for (const auto& [key, value] : sources.overrides)
    settings.Set(key, value, {INT32_MAX, "--override " + key});

  CheckedConfig checked = CheckBrokerConfig(settings.values());
  for (const ConfigIssue& error : checked.errors) errors.push_back(settings.Locate(error));
  for (const ConfigIssue& warning : checked.warnings) warnings.push_back(settings.Locate(warning));
  if (!errors.empty()) {
    // A misspelled key is a mistake too, and it often explains one of the errors.
    errors.insert(errors.end(), warnings.begin(), warnings.end());
    if (errors.size() == 1) return MakeStatus(StatusCode::kInvalidArgument, "{}", errors.front().text);
    const std::vector<std::string> texts = InOrderOfPlaces(std::move(errors));
    return MakeStatus(StatusCode::kInvalidArgument, "The configuration has {} problems:\n  {}", texts.size(),
                      fmt::join(texts, "\n  "));
  }
  for (const auto& [key, value] : settings.values()) {
    if (auto reason = IgnoredStaticSettingReason(key))
      warnings.push_back(settings.Locate({{key}, std::move(*reason)}));
  }
  checked.loaded.warnings = InOrderOfPlaces(std::move(warnings));
  return std::move(checked.loaded);
}

}  // namespace dohle::server
