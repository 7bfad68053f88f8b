#include "broker/server/config/authorizer_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"

namespace dohle::server {
namespace {

constexpr char kAuthorizerClassKey[] = "authorizer.class.name";
constexpr char kSuperUsersKey[] = "super.users";
constexpr char kAllowEveryoneKey[] = "allow.everyone.if.no.acl.found";
constexpr char kEarlyStartKey[] = "early.start.listeners";

// The separator is a semicolon, because the name in a certificate contains commas.
std::set<std::string> SuperUsers(const EffectiveValues& values) {
  std::set<std::string> users;
  const std::string* list = values.Set(kSuperUsersKey);
  if (list == nullptr) return users;
  for (const std::string_view user : NonEmptyParts(*list, ';')) users.emplace(JavaTrim(user));
  users.erase("");
  return users;
}

std::string AllowEveryoneText(const EffectiveValues& values) {
  const std::string* text = values.Set(kAllowEveryoneKey);
  return text == nullptr ? "false" : absl::AsciiStrToLower(std::string(JavaTrim(*text)));
}

std::set<std::string> EarlyStartListeners(const EffectiveValues& values, const ListenersConfig& listeners) {
  const std::vector<std::string> names =
      values.Text(kEarlyStartKey) ? values.List(kEarlyStartKey) : listeners.controller_listener_names;
  std::set<std::string> normalized;
  for (const std::string& name : names) normalized.insert(absl::AsciiStrToUpper(name));
  return normalized;
}

void CheckEarlyStartListeners(const EffectiveValues& values, CheckedConfig& checked) {
  const ListenersConfig& listeners = checked.loaded.config.listeners;
  // Without any listener, the listener settings themselves are invalid, and that error has been reported.
  if (listeners.broker.empty() && listeners.controller.empty()) return;
  const std::set<std::string> early = EarlyStartListeners(values, listeners);
  for (const std::string& name : early) {
    if (std::ranges::count(listeners.controller_listener_names, name) > 0) continue;
    if (std::ranges::count(listeners.broker, name, &ListenerConfig::name) > 0) continue;
    checked.errors.push_back({{kEarlyStartKey},
                              fmt::format("early.start.listeners contains listener {}, but this is not "
                                          "contained in listeners or controller.listener.names",
                                          name)});
  }
}

}  // namespace

bool IsAuthorizerKey(std::string_view name) { return name == kSuperUsersKey || name == kAllowEveryoneKey; }

std::optional<AuthorizerConfig> ReadAuthorizerConfig(const LoadedConfig& config) {
  const EffectiveValues& values = config.values;
  if (values.String(kAuthorizerClassKey).empty()) return std::nullopt;
  return AuthorizerConfig{SuperUsers(values), AllowEveryoneText(values) == "true",
                          EarlyStartListeners(values, config.config.listeners),
                          values.String("dohle.authorizer.log.level")};
}

void CheckAuthorizerConfig(const EffectiveValues& values, CheckedConfig& checked) {
  const std::string name = values.String(kAuthorizerClassKey);
  if (name.empty()) {
    for (const char* key : {kSuperUsersKey, kAllowEveryoneKey}) {
      if (values.Set(key) == nullptr) continue;
      checked.warnings.push_back(
          {{key},
           fmt::format("{} is ignored, because authorizer.class.name is not set. Every client may do "
                       "everything.",
                       key)});
    }
    return;
  }
  if (name != kStandardAuthorizer) {
    checked.errors.push_back({{kAuthorizerClassKey},
                              fmt::format("{}={} cannot be honoured: Java classes cannot be loaded. Use {}.",
                                          kAuthorizerClassKey, name, kStandardAuthorizer)});
  }
  const std::set<std::string> super_users = SuperUsers(values);
  for (const std::string& user : super_users) {
    if (user.find(':') != std::string::npos) continue;
    checked.errors.push_back(
        {{kSuperUsersKey},
         fmt::format("super.users contains {}, which is not a principal. Write it as User:{}, and separate "
                     "the principals with semicolons.",
                     user, user)});
  }
  if (super_users.contains("User:ANONYMOUS")) {
    checked.warnings.push_back({{kSuperUsersKey},
                                "super.users contains User:ANONYMOUS, so every client of a listener without "
                                "authentication may do everything."});
  }
  if (const std::string text = AllowEveryoneText(values); text != "true" && text != "false") {
    checked.warnings.push_back(
        {{kAllowEveryoneKey}, fmt::format("{}={} is treated as false.", kAllowEveryoneKey, text)});
  }
  CheckEarlyStartListeners(values, checked);
}

}  // namespace dohle::server
