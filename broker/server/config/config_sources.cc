#include "broker/server/config/config_sources.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "broker/server/config/config_issues.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/properties.h"
#include "broker/server/config/setting_effect.h"
#include "broker/server/config/setting_names.h"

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

// Messages may quote only one item of a list, and they may change its case.
bool Quotes(const std::string& message, const std::string& secret) {
  const std::string lower = absl::AsciiStrToLower(message);
  return std::ranges::any_of(SplitList(absl::AsciiStrToLower(secret)), [&](const std::string& item) {
    return !item.empty() && lower.find(item) != std::string::npos;
  });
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

  // Replaces the placeholders in all values. A setting that cannot be resolved is reported in `errors`.
  void Resolve(const ConfigProviders& providers, env::FileSystem& file_system,
               std::vector<PlacedText>& errors, std::vector<PlacedText>& warnings) {
    for (auto& [key, value] : values_) {
      const auto is_unknown = [&](const Placeholder& found) { return !providers.Has(found.provider); };
      if (std::ranges::any_of(FindPlaceholders(value), is_unknown)) {
        warnings.push_back(Locate(
            {{key},
             fmt::format(
                 "A placeholder in {} is not replaced, because its provider is not in config.providers.",
                 key)}));
      }
      std::vector<std::string> secrets;
      StatusOr<std::string> resolved = providers.ResolveStatic(file_system, value, &secrets);
      if (!resolved.ok()) {
        errors.push_back(Locate({{key}, std::string(Message(resolved.status()))}));
      } else if (!secrets.empty()) {
        value = std::move(*resolved);
        secrets_[key] = std::move(secrets);
      }
    }
  }

  // Returns `issue` with another message if its own message quotes a value that a provider has read.
  ConfigIssue WithoutSecrets(ConfigIssue issue) const {
    for (const std::string& key : issue.keys) {
      const auto secrets = secrets_.find(key);
      if (secrets == secrets_.end()) continue;
      if (std::ranges::none_of(secrets->second,
                               [&](const std::string& secret) { return Quotes(issue.message, secret); }))
        continue;
      issue.message = fmt::format(
          "There is a problem with the value that {} gets from a config provider. The details are hidden, "
          "because the value may be secret. Set the value directly to see them.",
          key);
      break;
    }
    return issue;
  }

  const ConfigMap& values() const { return values_; }

 private:
  ConfigMap values_;
  std::map<std::string, PlacedText> origins_;
  // Maps each key to the values that the providers have read for it.
  std::map<std::string, std::vector<std::string>> secrets_;
};

// Removes the entries that are not meant as settings, and adds a warning without their text for each run of them.
void RemoveStrayLines(const std::string& file_name, std::vector<PropertyLine>& lines,
                      std::vector<PlacedText>& warnings) {
  std::vector<PropertyLine> settings;
  std::vector<std::pair<int, int>> runs;
  bool in_run = false;
  for (PropertyLine& line : lines) {
    const bool is_stray = line.error.empty() && !LooksLikeSetting(line.key, line.value);
    if (is_stray && !in_run) runs.emplace_back(line.number, line.number);
    if (is_stray) runs.back().second = line.number;
    if (!is_stray) settings.push_back(std::move(line));
    in_run = is_stray;
  }
  lines = std::move(settings);
  for (const auto& [first, last] : runs) {
    const std::string place =
        first == last ? fmt::format("line {}", first) : fmt::format("lines {} to {}", first, last);
    warnings.push_back(
        {first, fmt::format("{}, {}: This text is ignored, because it is not a setting of a broker. It is "
                            "not shown, because it may be secret. If it continues a value, end each "
                            "line of that value except the last with a backslash.",
                            file_name, place)});
  }
}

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
  for (const std::string& text : sources.errors) errors.push_back({0, text});
  for (const std::string& text : sources.warnings) warnings.push_back({INT32_MAX, text});
  DOHLE_ASSIGN_OR_RETURN(std::vector<PropertyLine> lines, ParsePropertyLines(sources.file_text));
  RemoveStrayLines(sources.file_name, lines, warnings);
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
  for (const AddedSetting& setting : sources.settings)
    settings.Set(setting.key, setting.value, {INT32_MAX, setting.origin});
  for (const auto& [key, value] : sources.overrides)
    settings.Set(key, value, {INT32_MAX, "--override " + key});

  StatusOr<ConfigProviders> providers = ConfigProviders::Create(settings.values(), sources.environment);
  const size_t syntax_errors = errors.size();
  if (!providers.ok()) {
    errors.push_back(settings.Locate({{"config.providers"}, std::string(Message(providers.status()))}));
  } else if (sources.file_system != nullptr) {
    settings.Resolve(*providers, *sources.file_system, errors, warnings);
  }
  // Unresolved placeholders would cause further errors that are only consequences.
  CheckedConfig checked;
  if (errors.size() == syntax_errors) checked = CheckBrokerConfig(settings.values());
  for (const ConfigIssue& error : checked.errors)
    errors.push_back(settings.Locate(settings.WithoutSecrets(error)));
  for (const ConfigIssue& warning : checked.warnings)
    warnings.push_back(settings.Locate(settings.WithoutSecrets(warning)));
  if (!errors.empty()) {
    // A misspelled key is a mistake too, and it often explains one of the errors.
    errors.insert(errors.end(), warnings.begin(), warnings.end());
    if (errors.size() == 1) return InvalidArgumentError("{}", errors.front().text);
    const std::vector<std::string> texts = InOrderOfPlaces(std::move(errors));
    return InvalidArgumentError("The configuration has {} problems:\n  {}", texts.size(),
                                fmt::join(texts, "\n  "));
  }
  for (const auto& [key, value] : settings.values()) {
    if (auto reason = IgnoredStaticSettingReason(key))
      warnings.push_back(settings.Locate({{key}, std::move(*reason)}));
  }
  checked.loaded.warnings = InOrderOfPlaces(std::move(warnings));
  checked.loaded.providers = std::make_shared<const ConfigProviders>(std::move(*providers));
  return std::move(checked.loaded);
}

}  // namespace dohle::server
