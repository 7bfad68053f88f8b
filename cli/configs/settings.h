// Lists and changes the settings of topics, brokers, loggers, groups and subscriptions for client metrics. The
// functions that take a Session block, retry temporary errors until the session's timeout, and return errors that
// name the resource.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/core/session.h"

namespace dohle::cli {

struct ConfigResource {
  // The values are those of the protocol.
  enum class Kind : int8_t { kTopic = 2, kBroker = 4, kLogger = 8, kClientMetrics = 16, kGroup = 32 };

  Kind kind = Kind::kTopic;
  // For kBroker and kLogger, this is a broker's id. An empty kBroker name selects the default of all brokers.
  std::string name;
};

struct Setting {
  std::string name;
  std::optional<std::string> value;  // It is absent if the setting is sensitive or has no value.
  // The origin of the value is "topic", "group", "broker", "logger", "subscription", "cluster", "file",
  // "default" or "unknown".
  std::string_view source;
  bool sensitive = false;
  // The value at each source that has one, in the order of precedence and in the words of Apache Kafka's tools, such
  // as "DEFAULT_CONFIG:log.cleaner.threads=1".
  std::vector<std::string> synonyms = {};
};

struct SettingChange {
  std::string name;
  std::optional<std::string> value;  // An absent value removes the setting, so that its default applies.
};

// Returns the source of the values that are set on the resource itself.
std::string_view OwnSource(const ConfigResource& resource);

// Returns the settings, sorted by name. Unless `all` is true, it returns only those set on the resource itself.
StatusOr<std::vector<Setting>> ListSettings(Session& session, const ConfigResource& resource, bool all);

// Returns the resource's own settings as `broker` knows them. It does not retry.
StatusOr<std::vector<Setting>> ListSettingsOn(Session& session, NodeId broker,
                                              const ConfigResource& resource);

// Returns whether `settings` contains `name` with the value true.
bool IsEnabled(const std::vector<Setting>& settings, std::string_view name);

// Returns a table with the columns name, value and source.
Table SettingsTable(const std::vector<Setting>& settings);

// Applies all changes atomically, and waits briefly until the brokers report them. It prints and asks nothing.
Status AlterSettings(Session& session, const ConfigResource& resource,
                     const std::vector<SettingChange>& changes);

// Converts the arguments of a command, which have the form KEY=VALUE in `set` and KEY in `unset`.
StatusOr<std::vector<SettingChange>> ParseSettingChanges(const std::vector<std::string>& set,
                                                         const std::vector<std::string>& unset);

// Calls AlterSettings(), and prints the outcome as the command's result. It omits the values, which may be secret.
Status AlterSettingsAndReport(Session& session, const ConfigResource& resource,
                              const std::vector<SettingChange>& changes);

}  // namespace dohle::cli
