#include "cli/cluster/broker_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "cli/cluster/cluster_state.h"
#include "cli/configs/admin_calls.h"
#include "cli/configs/propagation.h"
#include "cli/configs/setting_review.h"
#include "cli/configs/settings.h"
#include "cli/managed/managed_changes.h"
#include "lib/base/java_text.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterAdmin;
using kafka::client::ClusterClient;

Status RunConfigList(const Invocation& invocation, Session& session) {
  Table table{{"broker", "name", "value", "source"}};
  const auto add = [&](NodeId broker) -> Status {
    const ConfigResource resource{ConfigResource::Kind::kBroker, broker == kNoNode ? "" : ToString(broker)};
    DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettings(session, resource, invocation.Has("--all")));
    Cell owner(broker);
    if (broker == kNoNode) owner.text = "all";
    for (const std::vector<Cell>& row : SettingsTable(settings).rows)
      table.rows.push_back({owner, row[0], row[1], row[2]});
    return OkStatus();
  };
  if (!invocation.Has("--all")) DOHLE_RETURN_IF_ERROR(add(kNoNode));
  Status completeness;
  if (invocation.Has("--broker") || invocation.Has("--all")) {
    DOHLE_ASSIGN_OR_RETURN(const NodeId id, OnlineBrokerOf(invocation, session));
    DOHLE_RETURN_IF_ERROR(add(id));
  } else {
    DOHLE_ASSIGN_OR_RETURN(const BrokerRegistry registry, ReadBrokerRegistry(session));
    for (const auto& [id, broker] : registry.brokers) {
      completeness.Update(
          broker.fenced
              ? UnavailableError("The list is incomplete, because broker {} is offline.", id.value())
              : add(id));
    }
  }
  DOHLE_RETURN_IF_ERROR(session.Print(table));
  return completeness;
}

// Changes the broker of --broker, or the default of all brokers.
Status ChangeBrokerSettings(const Invocation& invocation, Session& session,
                            const std::vector<SettingChange>& changes) {
  ConfigResource resource{ConfigResource::Kind::kBroker, ""};
  if (invocation.Has("--broker")) {
    DOHLE_ASSIGN_OR_RETURN(const NodeId id, OnlineBrokerOf(invocation, session));
    resource.name = ToString(id);
  }
  DOHLE_RETURN_IF_ERROR(CheckSettingChanges(session, resource, changes));
  DOHLE_RETURN_IF_ERROR(ReviewSettingChanges(session, resource, changes));
  return AlterSettingsAndReport(session, resource, changes);
}

Status RunConfigSet(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(auto changes, ParseSettingChanges(invocation.arguments, {}));
  if (changes.empty() && !invocation.Has("--secret"))
    return absl::InvalidArgumentError("Give at least one setting, as KEY=VALUE or with --secret.");
  for (const std::string& name : invocation.Values("--secret")) {
    if (name.find('=') != std::string::npos)
      return absl::InvalidArgumentError(
          "--secret takes only a key, and reads the value from standard input.");
    DOHLE_ASSIGN_OR_RETURN(std::string value, session.terminal().ReadSecret(name + ": "));
    if (value.empty()) return InvalidArgumentError("Standard input has no value for {}.", name);
    changes.push_back({name, std::move(value)});
  }
  return ChangeBrokerSettings(invocation, session, changes);
}

// Removes settings of a broker without that broker, whose start they may prevent.
Status UnsetAtController(const Invocation& invocation, Session& session,
                         const std::vector<SettingChange>& changes) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, ParseNodeArgument(invocation.Value("--broker")));
  std::vector<kafka::client::ConfigChange> removals;
  std::vector<std::string> keys;
  for (const SettingChange& change : changes) {
    removals.push_back({.name = ToString(id), .key = change.name, .forward_to_controller = true});
    keys.push_back(change.name);
  }
  DOHLE_RETURN_IF_ERROR(RetryAction(
      session, "change the settings of broker " + ToString(id),
      [&](ClusterClient& client) { return session.Wait(ClusterAdmin(client).AlterConfigs(removals)); }));
  return session.Done(fmt::format("Unset {} for broker {}.", fmt::join(keys, ", "), id.value()),
                      {{{"resource", "broker"}, {"name", ToString(id)}, {"unset", keys}}});
}

Status RunConfigUnset(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto changes, ParseSettingChanges({}, invocation.arguments));
  if (invocation.Has("--controllers") && invocation.Values("--broker").size() == 1)
    return UnsetAtController(invocation, session, changes);
  return ChangeBrokerSettings(invocation, session, changes);
}

Status RunLogLevelList(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, OnlineBrokerOf(invocation, session));
  DOHLE_ASSIGN_OR_RETURN(const auto loggers,
                         ListSettings(session, {ConfigResource::Kind::kLogger, ToString(id)}, /*all=*/true));
  Table table{{"logger", "level"}};
  for (const Setting& logger : loggers) table.rows.push_back({logger.name, logger.value.value_or("")});
  return session.Print(table);
}

Status RunLogLevelSet(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(auto changes, ParseSettingChanges(invocation.arguments, {}));
  for (SettingChange& change : changes) absl::AsciiStrToUpper(&*change.value);
  DOHLE_ASSIGN_OR_RETURN(const NodeId id, OnlineBrokerOf(invocation, session));
  return AlterSettingsAndReport(session, {ConfigResource::Kind::kLogger, ToString(id)}, changes);
}

Status RunFeatures(const Invocation&, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto features,
                         QueryAdmin(session, "list the features", &ClusterAdmin::DescribeFeatures));
  Table table{{"feature", "level", "max_supported"}};
  for (const auto& feature : features)
    table.rows.push_back({feature.name, feature.finalized, feature.max_supported});
  return session.Print(table);
}

StatusOr<bool> HasFeatureLevel(Session& session, NodeId broker, std::string_view name, int32_t level) {
  DOHLE_ASSIGN_OR_RETURN(const auto features, QueryBroker(session, broker, &ClusterAdmin::DescribeFeatures));
  for (const kafka::client::FeatureDescription& feature : features) {
    if (feature.name == name) return feature.finalized == level;
  }
  return level == 0;
}

Status RunSetFeature(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const auto changes, ParseSettingChanges(invocation.arguments, {}));
  const std::string& name = changes[0].name;
  const int32_t level = ParseJavaInt(*changes[0].value).value_or(-1);
  const std::string advice = fmt::format("See `{} cluster features`", session.options().program);
  if (level < 0 || level > INT16_MAX)
    return InvalidArgumentError("'{}' is not the number of a level. {}.", *changes[0].value, advice);
  DOHLE_ASSIGN_OR_RETURN(const auto features,
                         QueryAdmin(session, "list the features", &ClusterAdmin::DescribeFeatures));
  const auto feature = std::ranges::find(features, name, &kafka::client::FeatureDescription::name);
  if (feature == features.end())
    return MakeStatus(StatusCode::kNotFound, "The cluster has no feature {}. {}.", name, advice);
  const Report report{{{"feature", name}, {"previous_level", feature->finalized}, {"level", level}}};
  if (feature->finalized == level)
    return session.Done(fmt::format("{} already has level {}.", name, level), report);
  // The operator raises the levels only once after an upgrade, and it never lowers one.
  if (level < feature->finalized) {
    DOHLE_ASSIGN_OR_RETURN(const auto mark, ClusterMark(session));
    if (mark && mark->MayHave(kafka::ManagerMark::kRaisesFeatures))
      return RefuseManagedChange(*mark, "lower the level of " + name);
  }
  DOHLE_RETURN_IF_ERROR(session.Confirm(
      {{"feature", "level", "new_level"}, {{name, feature->finalized, level}}},
      level > feature->finalized ? "Some levels can never be lowered again. Raise this level?"
                                 : "Clients that need the current level will fail. Lower this level?"));
  DOHLE_RETURN_IF_ERROR(RetryAction(session, "change the level of " + name, [&](ClusterClient& client) {
    return session.Wait(ClusterAdmin(client).UpdateFeature(name, static_cast<int16_t>(level)));
  }));
  AwaitOnBrokers(session, [&](NodeId broker) { return HasFeatureLevel(session, broker, name, level); });
  return session.Done(fmt::format("Changed {} from level {} to {}.", name, feature->finalized, level),
                      report);
}

}  // namespace

std::vector<CommandSpec> BrokerSettingCommands() {
  constexpr Flag kOneBroker{"--broker", "ID",
                            "Changes only this broker instead of the default of all brokers."};
  constexpr Flag kRequiredBroker{"--broker", "ID", "Selects the broker. This flag is required."};
  return {
      {"config list",
       "",
       "Lists the dynamic settings of the brokers.",
       RunConfigList,
       {{"--broker", "ID", "Omits the settings of the other brokers."},
        {"--all", "", "Lists every setting of the broker, including those of its file and the defaults."}}},
      {"config set",
       "[KEY=VALUE...]",
       "Changes settings of the brokers without a restart.",
       RunConfigSet,
       {kOneBroker,
        {"--secret", "KEY",
         "Reads the value of this setting from a prompt or from a line of standard input. Use it for "
         "passwords."}},
       "Either all settings change or none does. The command asks first if the change may delete records."
       "\n\n  dohle cluster config set message.max.bytes=2097152"},
      {"config unset",
       "KEY...",
       "Removes dynamic settings of the brokers.",
       RunConfigUnset,
       {kOneBroker},
       "With --controllers, the broker need not be running."},
      {"log-level list",
       "",
       "Lists the loggers of a broker with their levels.",
       RunLogLevelList,
       {kRequiredBroker}},
      {"log-level set",
       "LOGGER=LEVEL...",
       "Changes the log levels of a broker until it restarts.",
       RunLogLevelSet,
       {kRequiredBroker},
       "The levels are TRACE, DEBUG, INFO, WARN, ERROR and FATAL.\n\n  dohle cluster log-level set --broker "
       "1 root=DEBUG"},
      {"features",
       "",
       "Lists the feature levels of the cluster.",
       RunFeatures,
       {},
       "Level 0 means that a feature is disabled. MAX-SUPPORTED is the limit of the broker that responds."},
      {"set-feature",
       "FEATURE=LEVEL",
       "Raises or lowers the level of a feature.",
       RunSetFeature,
       {},
       "The controller refuses a level that a node does not support, and a downgrade that would lose "
       "metadata.\n\n  dohle cluster set-feature transaction.version=2"},
  };
}

}  // namespace dohle::cli
