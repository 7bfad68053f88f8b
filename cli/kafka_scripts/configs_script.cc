// Implements kafka-configs.sh for brokers, groups, users, clients and addresses.

#include <fmt/format.h>

#include <algorithm>

#include "cli/cluster/cluster_commands.h"
#include "cli/configs/settings.h"
#include "cli/group/group_commands.h"
#include "cli/group/group_requests.h"
#include "cli/kafka_scripts/script_output.h"
#include "cli/kafka_scripts/script_steps.h"
#include "cli/managed/managed_changes.h"
#include "cli/security/quota_commands.h"
#include "cli/security/user_commands.h"
#include "lib/base/java_text.h"

namespace dohle::cli {
namespace {

struct ScriptEntity {
  std::string type;  // It is a singular, such as "user".
  std::optional<std::string> name = {};
  bool is_default = false;  // Without a name or this, the entity stands for all of its type.
};
using ScriptEntities = std::vector<ScriptEntity>;

struct QuotaEntityType {
  std::string_view type;
  std::string_view flag;    // The flag of `dohle quota` without its hyphens.
  std::string_view column;  // The column of `dohle quota list`.
  std::string_view label;   // The word in the script's output.
};
constexpr QuotaEntityType kQuotaEntityTypes[] = {{"user", "user", "user", "user-principal"},
                                                 {"client", "client-id", "client_id", "client-id"},
                                                 {"ip", "ip", "ip", "ip"}};

// The first name or default belongs to the first type, wherever they are on the command line.
StatusOr<ScriptEntities> ParseScriptEntities(const Invocation& invocation) {
  ScriptEntities entities;
  for (const std::string& type : invocation.Values("--entity-type"))
    entities.push_back({type.substr(0, type.size() - 1)});
  const std::vector<std::string> types = invocation.Values("--entity-type");
  if (types.size() != 1 && !(types.size() == 2 && std::ranges::count(types, "users") == 1 &&
                             std::ranges::count(types, "clients") == 1))
    return absl::InvalidArgumentError("Only the entity types users and clients can be combined.");
  size_t next = 0;
  for (const std::string& word : invocation.arguments) {
    const bool is_default = word == "--entity-default";
    if (!is_default && !word.starts_with("--entity-name=")) continue;
    if (next == entities.size() || word == "--entity-name=" || (is_default && entities[next].type == "group"))
      return absl::InvalidArgumentError(
          "Give each --entity-type one --entity-name, or --entity-default unless it is groups.");
    entities[next].is_default = is_default;
    if (!is_default) entities[next].name = word.substr(word.find('=') + 1);
    ++next;
  }
  return entities;
}

Invocation QuotaSelection(const ScriptEntities& entities) {
  Invocation selection;
  for (const ScriptEntity& entity : entities) {
    for (const QuotaEntityType& known : kQuotaEntityTypes) {
      if (known.type != entity.type) continue;
      if (entity.name) selection.flags[fmt::format("--{}", known.flag)] = {*entity.name};
      if (entity.is_default) selection.flags[fmt::format("--default-{}", known.flag)] = {};
    }
  }
  return selection;
}

// Formats a positive number as Java's Double.toString() does, such as "1024.0" and "2.097152E7".
std::string JavaNumberText(const std::string& text) {
  const double value = ParseJavaDouble(text).value_or(0);
  if (value < 1e7 || text.find('e') != std::string::npos)
    return text.find_first_of(".e") == std::string::npos ? text + ".0" : text;
  const size_t exponent = std::min(text.find('.'), text.size()) - 1;
  std::string digits = text;
  std::erase(digits, '.');
  digits.resize(std::max<size_t>(2, digits.find_last_not_of('0') + 1));
  return fmt::format("{}.{}E{}", digits[0], digits.substr(1), exponent);
}

StatusOr<std::string> QuotaDescriptions(Session& session, const ScriptEntities& entities) {
  DOHLE_ASSIGN_OR_RETURN(const Report quotas,
                         RunStep(session, QuotaCommands(), "list", QuotaSelection(entities)));
  std::map<std::string, std::string> values_by_owner;
  for (NamedTexts& row : RowTexts(quotas, "")) {
    std::string owner;
    bool has_exactly_these_types = true;
    for (const QuotaEntityType& known : kQuotaEntityTypes) {
      const std::string& name = row[known.column];
      const bool wanted =
          std::ranges::any_of(entities, [&](const ScriptEntity& each) { return each.type == known.type; });
      has_exactly_these_types &= wanted == (name != "-");
      if (!wanted) continue;
      AppendListItem(owner, ", ",
                     name == "<default>" ? fmt::format("the default {}", known.label)
                                         : fmt::format("{} '{}'", known.label, name));
    }
    if (has_exactly_these_types)
      AppendListItem(values_by_owner[owner], ", ", row["quota"] + '=' + JavaNumberText(row["value"]));
  }
  std::string out;
  for (const auto& [owner, values] : values_by_owner)
    out += fmt::format("Quota configs for {} are {}\n", owner, values);
  return out;
}

StatusOr<std::string> CredentialDescriptions(Session& session, const std::optional<std::string>& selected) {
  DOHLE_ASSIGN_OR_RETURN(const Report users, RunStep(session, UserCommands(), "list", {}));
  std::map<std::string, std::string> credentials;
  for (NamedTexts& row : RowTexts(users, "")) {
    if (!selected || row["user"] == Printable(*selected))
      AppendListItem(credentials[row["user"]], ", ", row["mechanism"] + "=iterations=" + row["iterations"]);
  }
  std::string out;
  for (const auto& [user, list] : credentials)
    out += fmt::format("SCRAM credential configs for user-principal '{}' are {}\n", user, list);
  return out;
}

std::string SettingDescriptions(const ScriptEntity& entity, const std::vector<Setting>& settings, bool all) {
  std::string out = entity.name ? fmt::format("{} configs for {} {} are:", all ? "All" : "Dynamic",
                                              entity.type, *entity.name)
                                : "Default configs for brokers in the cluster are:";
  for (const Setting& setting : settings) {
    std::string synonyms;
    for (const std::string& synonym : setting.synonyms) AppendListItem(synonyms, ", ", synonym);
    out += fmt::format("\n  {}={} sensitive={} synonyms={{{}}}", setting.name, setting.value.value_or("null"),
                       setting.sensitive, synonyms);
  }
  return PrintableLines(out);
}

std::string MissingEntityText(const ScriptEntity& entity) {
  return PrintableLines(
      fmt::format("The {} '{}' doesn't exist and doesn't have dynamic config.", entity.type, *entity.name));
}

StatusOr<std::string> BrokerDescriptions(Session& session, const ScriptEntity& selected, bool all) {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  DOHLE_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, session.Wait(client->View()));
  ScriptEntities entities;
  for (const kafka::client::BrokerAddress& broker : view.brokers) {
    const std::string id = std::to_string(broker.id.value());
    if (!selected.is_default && selected.name.value_or(id) == id) entities.push_back({"broker", id});
  }
  if (!selected.name) entities.push_back({"broker"});
  if (entities.empty()) return MissingEntityText(selected);
  std::string out;
  for (const ScriptEntity& entity : entities) {
    DOHLE_ASSIGN_OR_RETURN(
        const auto settings,
        ListSettings(session, {ConfigResource::Kind::kBroker, entity.name.value_or("")}, all));
    out += SettingDescriptions(entity, settings, all);
  }
  return out;
}

StatusOr<std::string> GroupDescriptionText(Session& session, const ScriptEntity& group, bool all) {
  if (!group.name) return absl::InvalidArgumentError("Name the group with --entity-name.");
  DOHLE_ASSIGN_OR_RETURN(const auto settings,
                         ListSettings(session, {ConfigResource::Kind::kGroup, *group.name}, all));
  if (settings.empty() && absl::IsNotFound(ReadGroup(session, *group.name).status()))
    return MissingEntityText(group);
  return SettingDescriptions(group, settings, all);
}

// The removals are the second step, so the first one must not happen if they would be refused.
Status CheckScriptRemovals(Session& session, const ScriptEntities& entities,
                           const std::vector<std::string>& keys) {
  const ScriptEntity& entity = entities[0];
  if (entity.type == "broker") {
    DOHLE_ASSIGN_OR_RETURN(const auto changes, ParseSettingChanges({}, keys));
    return CheckSettingChanges(session, {ConfigResource::Kind::kBroker, entity.name.value_or("")}, changes);
  }
  if (keys.empty() || entities.size() != 1 || entity.type != "user" || !entity.name) return OkStatus();
  QuotaChanges changes;
  for (const std::string& key : keys) changes[key] = std::nullopt;
  return CheckQuotaChanges(session, *entity.name, changes);
}

struct ScriptPassword {
  kafka::ScramMechanism mechanism;
  int32_t iterations = kafka::kMinScramIterations;
  std::string password = {};
};

// Parses "SCRAM-SHA-256=iterations=8192,password=a". As in Apache Kafka, the password is the whole remainder.
std::optional<ScriptPassword> ParseScriptPassword(std::string_view text) {
  // Removes and returns the text before `separator`.
  const auto take = [&text](char separator) {
    const std::string_view part = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    return part;
  };
  const auto mechanism = kafka::ScramMechanismNamed(take('='));
  if (!mechanism) return std::nullopt;
  ScriptPassword parsed{*mechanism};
  std::string_view field = take('=');
  if (field == "iterations") {
    if (const std::string_view number = take(','); number != "-1")
      parsed.iterations = ParseJavaInt(number).value_or(0);
    field = take('=');
  }
  parsed.password = text;
  const bool in_range =
      parsed.iterations >= kafka::kMinScramIterations && parsed.iterations <= kafka::kMaxScramIterations;
  return field == "password" && !text.empty() && in_range ? std::optional(parsed) : std::nullopt;
}

// Checks all of `settings` before it changes the first password.
Status SetScriptPasswords(Session& session, const std::string& user,
                          const std::vector<std::string>& settings) {
  std::vector<ScriptPassword> passwords;
  for (const std::string& setting : settings) {
    const std::optional<ScriptPassword> parsed = ParseScriptPassword(setting);
    // The message omits the text, which contains a password.
    if (!parsed) {
      return absl::InvalidArgumentError(
          "Write a credential as SCRAM-SHA-256=[password=TEXT] or "
          "SCRAM-SHA-512=[iterations=N,password=TEXT], with "
          "4096 to 16384 iterations. You can also use `dohle user set-password`.");
    }
    passwords.push_back(*parsed);
  }
  for (const auto& [mechanism, iterations, password] : passwords)
    DOHLE_RETURN_IF_ERROR(SetScramPassword(session, user, mechanism, password, iterations));
  return OkStatus();
}

Status AlterScriptEntity(Session& session, const ScriptEntities& entities,
                         const std::vector<std::string>& settings, bool remove) {
  if (settings.empty()) return OkStatus();
  const ScriptEntity& entity = entities[0];
  Invocation step = QuotaSelection(entities);
  step.arguments = settings;
  const std::string_view config_command = remove ? "config unset" : "config set";
  if (entity.type == "broker") {
    if (entity.name) step.flags["--broker"] = {*entity.name};
    return RunStep(session, ClusterCommands(), config_command, step).status();
  }
  if (entity.type == "group") {
    step.arguments.insert(step.arguments.begin(), *entity.name);
    return RunStep(session, GroupCommands(), config_command, step).status();
  }
  const auto is_credential = [](const std::string& setting) { return setting.starts_with("SCRAM-"); };
  if (std::ranges::none_of(settings, is_credential))
    return RunStep(session, QuotaCommands(), remove ? "delete" : "set", step).status();
  if (!std::ranges::all_of(settings, is_credential) || entities.size() != 1 || entity.type != "user" ||
      !entity.name)
    return absl::InvalidArgumentError(
        "SCRAM passwords need the name of one user, and cannot be combined with quotas.");
  if (!remove) return SetScriptPasswords(session, *entity.name, settings);
  step.arguments = {*entity.name};
  for (const std::string& mechanism : settings) {
    step.flags["--mechanism"] = {mechanism};
    DOHLE_RETURN_IF_ERROR(RunStep(session, UserCommands(), "delete", step).status());
  }
  return OkStatus();
}

}  // namespace

Status DescribeConfigsScript(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ScriptEntities entities, ParseScriptEntities(invocation));
  const ScriptEntity& entity = entities[0];
  const bool all = invocation.Has("--all");
  DOHLE_ASSIGN_OR_RETURN(std::string out, entity.type == "broker" ? BrokerDescriptions(session, entity, all)
                                          : entity.type == "group"
                                              ? GroupDescriptionText(session, entity, all)
                                              : QuotaDescriptions(session, entities));
  if (entities.size() == 1 && entity.type == "user" && !entity.is_default) {
    DOHLE_ASSIGN_OR_RETURN(const std::string credentials, CredentialDescriptions(session, entity.name));
    out += credentials;
  }
  return session.terminal().Write(out);
}

Status AlterConfigsScript(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ScriptEntities entities, ParseScriptEntities(invocation));
  if (!entities.back().name && !entities.back().is_default)
    return absl::InvalidArgumentError(
        "--alter needs --entity-name or --entity-default for each --entity-type.");
  if (!invocation.Has("--add-config") && !invocation.Has("--delete-config"))
    return absl::InvalidArgumentError("--alter needs --add-config or --delete-config.");
  DOHLE_RETURN_IF_ERROR(CheckScriptRemovals(session, entities, invocation.Values("--delete-config")));
  DOHLE_RETURN_IF_ERROR(
      AlterScriptEntity(session, entities, invocation.Values("--add-config"), /*remove=*/false));
  DOHLE_RETURN_IF_ERROR(
      AlterScriptEntity(session, entities, invocation.Values("--delete-config"), /*remove=*/true));
  const ScriptEntity& entity = entities[0];
  return session.terminal().Write(PrintableLines(
      entity.name ? fmt::format("Completed updating config for {} {}.", entity.type, *entity.name)
                  : fmt::format("Completed updating default config for {}s in the cluster.", entity.type)));
}

}  // namespace dohle::cli
