#include "broker/migrate/setting_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/server/authentication/mechanism_factory.h"
#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_issues.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/listener_changes.h"
#include "broker/server/config/sasl_config.h"
#include "broker/server/config/setting_effect.h"
#include "broker/server/config/ssl_config.h"
#include "lib/base/java_text.h"
#include "lib/base/shell_word.h"

namespace dohle::migrate {
namespace {

constexpr std::string_view kAuthorizerKey = "authorizer.class.name";
constexpr std::string_view kEngineKey = "ssl.engine.factory.class";
constexpr std::string_view kTieringKey = "remote.log.storage.system.enable";

// Returns whether Dohle refuses this setting because it enables a plugin or a missing feature.
bool IsUnsupported(const std::string& name, const std::string& value) {
  // The value of a placeholder is unknown here. The local inspection resolves it and reports any error.
  if (JavaTrim(value).empty() || !server::FindPlaceholders(value).empty()) return false;
  if (name.ends_with(kEngineKey)) {
    const auto values = server::EffectiveValues::Parse({{std::string(kEngineKey), value}});
    return !values.ok() || !server::ReadSslConfig(*values, "", kafka::SecurityProtocol::kSsl).ok();
  }
  if (name.find("sasl.") != std::string::npos && name.ends_with(".class"))
    return !server::IsBuiltInSaslClass(JavaTrim(value));
  const server::ConfigKey* key = server::FindBrokerKey(name);
  if (key == nullptr) return false;
  const bool names_class =
      name == kAuthorizerKey || name == "replica.selector.class" || name == "group.consumer.assignors";
  return (key->treatment == server::Treatment::kRefused || names_class || name == kTieringKey) &&
         !server::CheckBrokerConfig({{name, value}}).errors.empty();
}

// Returns what changes for the cluster when an unsupported setting is removed or replaced.
std::string_view ConsequenceOf(std::string_view name) {
  constexpr std::pair<std::string_view, std::string_view> kConsequences[] = {
      {kAuthorizerKey, "Only ACLs will grant access, so create ACLs for the plugin's rules first."},
      {"principal.builder.class", "The names of principals can change, so adapt the ACLs and quotas first."},
      {"sasl.", "The built-in mechanism will apply, so make sure that all clients and nodes can use it."},
      {kEngineKey, "The node will need a key store, and the plugin's own checks will no longer apply."},
      {"policy.class.name", "The policy will no longer be enforced."},
      {"client.quota.callback.class", "Only the standard quotas will be enforced."},
      {"replica.selector.class", "Consumers will read from the leaders."},
      {"group.consumer.assignors", "Consumers will only be able to choose uniform or range."},
      {kTieringKey,
       "Its own tiered storage uses no plugins and another format. Turn off tiered storage for all topics "
       "first."},
      {"transaction.two.phase.commit.enable", "Complete all prepared transactions first."}};
  for (const auto& [part, consequence] : kConsequences) {
    if (name.find(part) != std::string_view::npos) return consequence;
  }
  return "";
}

// Returns a JAAS file that fits every mechanism. It replaces the entries that brokers do not reveal.
sasl::JaasFile AnyJaasFile() {
  sasl::JaasFile file;
  for (const std::string_view module :
       {server::kPlainLoginModule, server::kOauthLoginModule, server::kKrb5LoginModule}) {
    file["KafkaServer"].emplace_back().login_module = module;
  }
  return file;
}

Status CheckListener(const server::EffectiveValues& values, const server::ListenerConfig& listener) {
  if (kafka::UsesTls(listener.protocol))
    DOHLE_RETURN_IF_ERROR(server::ReadSslConfig(values, listener.name, listener.protocol).status());
  if (!kafka::UsesSasl(listener.protocol)) return OkStatus();
  return server::ReadSaslListener(values, AnyJaasFile(), listener.name).status();
}

// Returns the errors with which Dohle would refuse the visible part of a node's static settings.
std::vector<std::string> StartErrors(server::ConfigMap settings) {
  const server::CheckedConfig checked = server::CheckBrokerConfig(std::move(settings));
  std::vector<std::string> errors;
  for (const server::ConfigIssue& error : checked.errors) errors.push_back(error.message);
  if (!errors.empty()) return errors;
  const server::ListenersConfig& listeners = checked.loaded.config.listeners;
  for (const auto* role : {&listeners.broker, &listeners.controller}) {
    for (const server::ListenerConfig& listener : *role) {
      const Status status = CheckListener(checked.loaded.values, listener);
      if (!status.ok()) errors.emplace_back(Message(status));
    }
  }
  return errors;
}

std::string NodeNames(const std::vector<NodeId>& ids) {
  std::vector<std::string> names;
  for (const NodeId id : ids) names.push_back(id == kNoNode ? "without an id" : std::to_string(id.value()));
  return fmt::format("node{} {}", ids.size() == 1 ? "" : "s", fmt::join(names, ", "));
}

class SettingChecker {
 public:
  SettingChecker(const Inventory& inventory, const Commands& commands)
      : commands_(commands), nodes_(inventory.brokers) {
    if (inventory.local) nodes_[inventory.local->id].file = inventory.local->file;
    for (const auto& [id, node] : nodes_) {
      const bool is_local = inventory.local && inventory.local->id == id;
      CheckFile(id, node.file, is_local ? &*inventory.local : nullptr);
      for (const auto& [name, value] : node.dynamic) CheckDynamic(id, name, value);
    }
    for (const auto& [name, value] : inventory.cluster_defaults) CheckDynamic(std::nullopt, name, value);
  }

  std::vector<Finding> TakeFindings() && {
    for (const auto& [setting, ids] : unsupported_) {
      const auto& [name, value] = setting;
      // Removing the authorizer would let every client do everything.
      const std::string command = name == kAuthorizerKey
                                      ? commands_.SetProperty(name, server::kStandardAuthorizer)
                                      : commands_.RemoveProperty(name);
      AddProblem(fmt::format("Dohle does not support {}={} in the properties of {}. {} Run the command on "
                             "each of these nodes, and restart them one at a time.",
                             name, value, NodeNames(ids), ConsequenceOf(name)),
                 {command});
    }
    for (const auto& [error, ids] : start_errors_) {
      AddProblem(fmt::format("Dohle would refuse to start on {}. Correct the properties file: {}",
                             NodeNames(ids), error),
                 {});
    }
    if (!reporters_.empty()) {
      findings_.push_back(
          {Finding::Severity::kNote,
           fmt::format(
               "Dohle does not load these plugins in metric.reporters: {}. If one of them collects the "
               "metrics of clients (KIP-714), the command makes Dohle publish those for Prometheus.",
               fmt::join(reporters_, ", ")),
           {commands_.SetProperty("dohle.client.metrics.enable", "true")}});
    }
    if (!ignored_.empty()) {
      findings_.push_back(
          {Finding::Severity::kNote,
           fmt::format("These settings can stay, but they have no effect in Dohle, which loads no Java "
                       "classes and has its own threads and buffers: {}.",
                       fmt::join(ignored_, ", "))});
    }
    return std::move(findings_);
  }

 private:
  void AddProblem(std::string text, std::vector<std::string> commands) {
    findings_.push_back({Finding::Severity::kProblem, std::move(text), std::move(commands)});
  }

  // The name of a class does not reveal whether it receives client metrics, so every plugin is reported.
  void CollectReporters(const std::string& name, const std::optional<std::string>& value) {
    if (name != "metric.reporters" || !value) return;
    for (const std::string& reporter : server::SplitList(*value)) {
      if (reporter != "org.apache.kafka.common.metrics.JmxReporter") reporters_.insert(ShellWord(reporter));
    }
  }

  void CheckFile(NodeId id, const Settings& file, const LocalNode* local) {
    server::ConfigMap others;
    bool has_unsupported = false;
    for (const auto& [name, value] : file) {
      CollectReporters(name, value);
      if (value && IsUnsupported(name, *value) && !(name == kTieringKey && HasObjectStorage(file))) {
        unsupported_[{name, *value}].push_back(id);
        has_unsupported = true;
        continue;
      }
      if (value) others[name] = *value;
      const server::ConfigKey* key = server::FindBrokerKey(name);
      const bool refusable = key != nullptr && key->treatment == server::Treatment::kRefused;
      if (!refusable && server::IgnoredStaticSettingReason(name)) ignored_.insert(name);
    }
    if (local == nullptr) {
      for (const std::string& error : StartErrors(std::move(others))) start_errors_[error].push_back(id);
    } else if (!has_unsupported && !local->start_error.empty()) {
      // Otherwise the error would repeat a finding that has a command. The next check reports what remains.
      start_errors_[local->start_error].push_back(id);
    }
  }

  // `owner` is nullopt for a default of all brokers.
  void CheckDynamic(std::optional<NodeId> owner, const std::string& name,
                    const std::optional<std::string>& value) {
    constexpr auto kBroker = server::ConfigResource::kBroker;
    CollectReporters(name, value);
    const std::string place = owner ? NodeNames({*owner}) : "all brokers";
    if (value && (IsUnsupported(name, *value) || server::StoredSettingError(kBroker, name, *value))) {
      std::vector<std::string> flags;
      if (owner) flags = {"--broker", ToString(*owner)};
      AddProblem(fmt::format("Dohle does not support the dynamic setting {}={} of {}. {}", name, *value,
                             place, ConsequenceOf(name)),
                 {commands_.Tool("dohle cluster config unset", flags, name)});
      return;
    }
    if (server::IsSaslKey(name) && name.ends_with("sasl.jaas.config")) {
      findings_.push_back(
          {Finding::Severity::kNote,
           fmt::format("Apache Kafka does not reveal {} of {}. Dohle does not start "
                       "if it names a custom login module, or has a placeholder within the entry.",
                       name, place)});
    }
    // The static providers limit what the dynamic ones may read.
    if (name == "config.providers" || (server::IsListenersKey(name) && !(owner && AcceptsListeners(*owner))))
      return CheckCopyInFile(owner, name, value);
    if (!server::IgnoredStoredSettingReason(kBroker, name)) return;
    if (server::IsSaslKey(name)) return CheckCopyInFile(owner, name, value);
    ignored_.insert(name + " (dynamic)");
  }

  // Returns whether Dohle would use the listeners that are stored for the node `id`.
  bool AcceptsListeners(NodeId id) const {
    const auto revealed = [](const Settings& settings) {
      server::ConfigMap values;
      for (const auto& [name, value] : settings) {
        if (value) values[name] = *value;
      }
      return values;
    };
    const NodeSettings& node = nodes_.at(id);
    return !server::ListenersRefusal(revealed(node.file), revealed(node.dynamic));
  }

  // Handles a dynamic setting whose value Dohle needs in the properties file.
  void CheckCopyInFile(std::optional<NodeId> owner, const std::string& name,
                       const std::optional<std::string>& value) {
    std::vector<NodeId> lacking;
    for (const auto& [id, node] : nodes_) {
      if (owner ? id != *owner : node.dynamic.contains(name)) continue;
      const auto copy = node.file.find(name);
      if (copy == node.file.end() || (value && copy->second != value)) lacking.push_back(id);
    }
    if (!lacking.empty()) {
      AddProblem(fmt::format("{} is set dynamically, but Dohle needs this value in the properties file. Run "
                             "the command on {}, and restart one node at a time.{}",
                             name, NodeNames(lacking),
                             value ? "" : " Replace VALUE, which Apache Kafka does not reveal."),
                 {commands_.SetProperty(name, value.value_or("VALUE"))});
    } else if (!value) {
      findings_.push_back(
          {Finding::Severity::kNote,
           fmt::format("Dohle ignores the dynamic value of {} on {}, and Apache Kafka does "
                       "not reveal it. Make sure that the properties file has the same value.",
                       name, owner ? NodeNames({*owner}) : "all brokers")});
    }
  }

  const Commands& commands_;
  std::map<NodeId, NodeSettings> nodes_;
  // These two maps list the nodes that have each setting or error.
  std::map<std::pair<std::string, std::string>, std::vector<NodeId>> unsupported_;
  std::map<std::string, std::vector<NodeId>> start_errors_;
  std::set<std::string> ignored_;
  std::set<std::string> reporters_;
  std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> CheckSettings(const Inventory& inventory, const Commands& commands) {
  return SettingChecker(inventory, commands).TakeFindings();
}

}  // namespace dohle::migrate
