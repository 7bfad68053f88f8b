#include "broker/server/config/config_providers.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <utility>

#include "broker/server/config/properties.h"
#include "broker/server/config/sasl_config.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"

namespace dohle::server {
namespace {

constexpr std::string_view kPrefix = "config.providers.";
constexpr std::string_view kFileClass = "org.apache.kafka.common.config.provider.FileConfigProvider";
constexpr std::string_view kDirectoryClass =
    "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
constexpr std::string_view kEnvironmentClass = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";

// Returns an absolute path without "." and repeated slashes, and with a slash at its end. A path with ".." is
// refused, because its meaning depends on symbolic links.
std::optional<std::string> Normalize(std::string_view path) {
  if (!path.starts_with('/')) return std::nullopt;
  std::string normal = "/";
  for (const auto& part : NonEmptyParts(path, '/')) {
    if (part == "..") return std::nullopt;
    if (part != ".") normal.append(part).push_back('/');
  }
  return normal;
}

bool IsBelow(const std::vector<std::string>& allowed_paths, std::string_view path) {
  const std::optional<std::string> normal = Normalize(path);
  return normal && std::ranges::any_of(allowed_paths, [&](const std::string& allowed) {
           return normal->starts_with(allowed);
         });
}

StatusOr<std::string> ReadProperty(std::string_view text, const Placeholder& placeholder) {
  // The parser's message is dropped, because it can quote the file.
  const StatusOr<ConfigMap> properties = ParseProperties(text);
  if (!properties.ok()) return InvalidArgumentError("the file is not a valid properties file");
  const auto found = properties->find(placeholder.key);
  if (found == properties->end()) return InvalidArgumentError("the file does not have this key");
  return found->second;
}

const ConfigKey* FindPrefixedKey(std::string_view name) {
  return IsSaslKey(name) ? FindSaslKey(name) : FindBrokerKey(name);
}

Status Unresolved(const Placeholder& placeholder, const Status& reason) {
  return InvalidArgumentError("{} cannot be resolved: {}.", placeholder.text, Message(reason));
}

}  // namespace

std::vector<Placeholder> FindPlaceholders(std::string_view value) {
  std::vector<Placeholder> found;
  for (;;) {
    const size_t begin = value.find("${");
    const size_t end = value.find('}', begin);
    if (end == std::string_view::npos) return found;
    Placeholder placeholder;
    placeholder.text = value.substr(begin, end + 1 - begin);
    std::string_view rest = value.substr(begin + 2, end - begin - 2);
    value.remove_prefix(end + 1);
    size_t colon = rest.find(':');
    if (colon == std::string_view::npos) continue;
    placeholder.provider = rest.substr(0, colon);
    rest.remove_prefix(colon + 1);
    colon = rest.find(':');
    if (colon != std::string_view::npos) {
      placeholder.path = rest.substr(0, colon);
      rest.remove_prefix(colon + 1);
    }
    placeholder.key = rest;
    found.push_back(placeholder);
  }
}

bool IsProviderKey(std::string_view name) {
  return name.starts_with(kPrefix) &&
         (name.ends_with(".class") || name.find(".param.") != std::string_view::npos);
}

Status ConfigProviders::CheckSetting(const ConfigMap& settings, std::string_view name) {
  if (!IsProviderKey(name)) return OkStatus();
  name.remove_prefix(kPrefix.size());
  const std::string provider(name.substr(0, std::min(name.find(".param."), name.rfind('.'))));
  if (!settings.contains(fmt::format("{}{}.class", kPrefix, provider))) return OkStatus();
  return CreateProvider(settings, provider, {}).status();
}

StatusOr<ConfigProviders::Provider> ConfigProviders::CreateProvider(const ConfigMap& settings,
                                                                    const std::string& name,
                                                                    const Environment& environment) {
  const std::string prefix = fmt::format("{}{}.", kPrefix, name);
  const auto java_class = settings.find(prefix + "class");
  const std::string_view type =
      java_class == settings.end() ? std::string_view() : JavaTrim(java_class->second);
  if (type != kFileClass && type != kDirectoryClass && type != kEnvironmentClass) {
    return InvalidArgumentError("{}class must be {}, {} or {}, because Java classes cannot be loaded.",
                                prefix, kFileClass, kDirectoryClass, kEnvironmentClass);
  }
  Provider provider;
  provider.kind = type == kFileClass        ? Kind::kFile
                  : type == kDirectoryClass ? Kind::kDirectory
                                            : Kind::kEnvironment;
  const bool reads_files = provider.kind != Kind::kEnvironment;
  const std::string allowlist_key =
      prefix + (reads_files ? "param.allowed.paths" : "param.allowlist.pattern");
  // A misspelled allowlist would silently allow everything.
  const std::string parameters = prefix + "param.";
  for (auto it = settings.lower_bound(parameters); it != settings.end() && it->first.starts_with(parameters);
       ++it) {
    if (it->first != allowlist_key)
      return InvalidArgumentError("{} is unknown. The only parameter of this provider is {}.", it->first,
                                  allowlist_key);
  }
  const auto allowlist = settings.find(allowlist_key);
  provider.has_allowlist = allowlist != settings.end();
  if (!reads_files) {
    const RE2 pattern(provider.has_allowlist ? allowlist->second : std::string(".*"), RE2::Quiet);
    if (!pattern.ok())
      return InvalidArgumentError("{} is not a valid regular expression: {}.", allowlist_key,
                                  pattern.error());
    for (const auto& [variable, value] : environment) {
      if (RE2::FullMatch(variable, pattern)) provider.variables.emplace(variable, value);
    }
  } else if (provider.has_allowlist) {
    for (const std::string& path : SplitList(allowlist->second)) {
      std::optional<std::string> normal = Normalize(path);
      if (!normal)
        return InvalidArgumentError("{} must list absolute paths without \"..\", but has \"{}\".",
                                    allowlist_key, path);
      provider.allowed_paths.push_back(std::move(*normal));
    }
    // As in Apache Kafka, an empty list is the same as no list.
    provider.has_allowlist = !provider.allowed_paths.empty();
  }
  return provider;
}

StatusOr<ConfigProviders> ConfigProviders::Create(const ConfigMap& settings, const Environment& environment) {
  ConfigProviders result;
  const auto names = settings.find("config.providers");
  if (names == settings.end()) return result;
  for (const std::string& name : SplitList(names->second)) {
    DOHLE_ASSIGN_OR_RETURN(result.providers_[name], CreateProvider(settings, name, environment));
  }
  return result;
}

StatusOr<std::string> ConfigProviders::Read(env::FileSystem& file_system, const Provider& provider,
                                            const Placeholder& placeholder) {
  if (provider.kind == Kind::kEnvironment) {
    if (!placeholder.path.empty()) return InvalidArgumentError("a variable has no path");
    const auto found = provider.variables.find(placeholder.key);
    if (found == provider.variables.end())
      return InvalidArgumentError("the variable is not set, or allowlist.pattern does not match its name");
    return found->second;
  }
  // The system would ignore the rest of a path after a null character.
  if (placeholder.path.empty() || placeholder.text.find('\0') != std::string_view::npos)
    return InvalidArgumentError("it has no valid path");
  std::string path(placeholder.path);
  // This check precedes every access, so that the message does not reveal which other files exist.
  if (provider.has_allowlist && !IsBelow(provider.allowed_paths, path))
    return InvalidArgumentError("the path is not in allowed.paths");
  if (provider.kind == Kind::kDirectory) {
    if (placeholder.key.empty() || placeholder.key == ".." ||
        placeholder.key.find('/') != std::string_view::npos)
      return InvalidArgumentError("the key is not the name of a file");
    path = env::JoinPath(path, placeholder.key);
  }
  DOHLE_ASSIGN_OR_RETURN(std::string text, file_system.ReadFileToString(path, kMaxPropertiesBytes));
  if (provider.kind == Kind::kFile) return ReadProperty(text, placeholder);
  return text;
}

StatusOr<std::string> ConfigProviders::ResolveStatic(env::FileSystem& file_system, std::string_view value,
                                                     std::vector<std::string>* secrets) const {
  std::string resolved;
  const char* copied = value.data();
  for (const Placeholder& placeholder : FindPlaceholders(value)) {
    const auto provider = providers_.find(placeholder.provider);
    if (provider == providers_.end()) continue;
    StatusOr<std::string> secret = Read(file_system, provider->second, placeholder);
    if (!secret.ok()) return Unresolved(placeholder, secret.status());
    resolved.append(copied, placeholder.text.data()).append(*secret);
    copied = placeholder.text.data() + placeholder.text.size();
    secrets->push_back(std::move(*secret));
  }
  resolved.append(copied, value.data() + value.size());
  return resolved;
}

bool ConfigProviders::NeedsResolution(std::string_view name, std::string_view value) const {
  // Unknown keys have no effect, so nothing is read for them.
  const ConfigKey* key = FindPrefixedKey(name);
  if (key == nullptr) return false;
  return std::ranges::any_of(FindPlaceholders(value), [&](const Placeholder& placeholder) {
    return Has(placeholder.provider) || (key->sensitive() && placeholder.text == value);
  });
}

StatusOr<ConfigProviders::Provider> ConfigProviders::DeclaredProvider(const ConfigMap& settings,
                                                                      const Placeholder& placeholder) const {
  const auto names = settings.find("config.providers");
  if (names == settings.end() || std::ranges::count(SplitList(names->second), placeholder.provider) == 0) {
    return InvalidArgumentError(
        "The provider of the placeholder is not in config.providers of the dynamic or the static "
        "configuration.");
  }
  Environment allowed;
  for (const auto& [name, limit] : providers_) {
    if (limit.has_allowlist) allowed.insert(limit.variables.begin(), limit.variables.end());
  }
  DOHLE_ASSIGN_OR_RETURN(Provider declared,
                         CreateProvider(settings, std::string(placeholder.provider), allowed));
  for (const auto& [name, limit] : providers_) {
    if (limit.kind == declared.kind && limit.has_allowlist &&
        (limit.kind == Kind::kEnvironment || IsBelow(limit.allowed_paths, placeholder.path)))
      return declared;
  }
  return InvalidArgumentError(
      "The dynamic provider {} can read only what a provider of the same class allows with allowed.paths or "
      "allowlist.pattern in the static configuration.",
      placeholder.provider);
}

StatusOr<std::string> ConfigProviders::ResolveDynamic(env::FileSystem& file_system, std::string_view name,
                                                      std::string_view value,
                                                      const ConfigMap& settings) const {
  // The broker describes, logs or acts on every other type of value.
  const ConfigKey* key = FindPrefixedKey(name);
  if (key == nullptr || !key->sensitive())
    return InvalidArgumentError(
        "A dynamic setting can have a placeholder only if it is a password, a key or a certificate.");
  // A client could otherwise embed a secret in a certificate, which the broker sends during handshakes.
  const std::vector<Placeholder> placeholders = FindPlaceholders(value);
  if (placeholders.empty() || placeholders.front().text != value)
    return InvalidArgumentError("In a dynamic setting, a placeholder must be the whole value.");
  const Placeholder& placeholder = placeholders.front();
  const auto fixed = providers_.find(placeholder.provider);
  if (fixed != providers_.end() && !fixed->second.has_allowlist) {
    return InvalidArgumentError(
        "A dynamic setting can use the provider {} only if the static configuration limits it with "
        "allowed.paths or allowlist.pattern.",
        placeholder.provider);
  }
  const StatusOr<Provider> provider =
      fixed == providers_.end() ? DeclaredProvider(settings, placeholder) : StatusOr<Provider>(fixed->second);
  if (!provider.ok()) return provider.status();
  StatusOr<std::string> secret = Read(file_system, *provider, placeholder);
  if (!secret.ok()) return Unresolved(placeholder, secret.status());
  return secret;
}

}  // namespace dohle::server
