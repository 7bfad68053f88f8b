#include "broker/server/config/broker_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/server/config/authorizer_config.h"
#include "broker/server/config/config_issues.h"
#include "broker/server/config/config_providers.h"
#include "broker/server/config/object_storage_config.h"
#include "lib/base/java_text.h"
#include "lib/base/text_list.h"
#include "lib/env/address_bytes.h"
#include "lib/kafka/settings/host_port.h"

namespace dohle::server {
namespace {

constexpr std::string_view kRackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
constexpr std::string_view kLeaderSelector = "org.apache.kafka.common.replica.LeaderSelector";

bool Has(const std::vector<std::string>& items, std::string_view item) {
  return std::find(items.begin(), items.end(), item) != items.end();
}

bool IsStandalone(const ConfigMap& values) {
  const auto empty = [&](std::string_view key) {
    const auto found = values.find(key);
    return found == values.end() || SplitList(found->second).empty();
  };
  return Has(SplitList(values.find("process.roles")->second), "controller") &&
         empty("controller.quorum.voters") && empty("controller.quorum.bootstrap.servers");
}

// Adds the defaults that let a node start without a configuration file. A standalone node also gets a
// replication factor of 1 for the internal topics, which it could not create otherwise.
void AddOwnDefaults(ConfigMap& values) {
  const auto add = [&](std::string_view key, std::string_view value) { values.emplace(key, value); };
  if (values.contains("broker.id")) add("node.id", values.find("broker.id")->second);
  add("node.id", "1");
  add("broker.id", values.find("node.id")->second);
  add("process.roles", "broker,controller");
  if (!values.contains("log.dir")) add("log.dirs", "./dohle-data");
  if (const auto url = values.find("dohle.object.storage.url");
      url != values.end() && !JavaTrim(url->second).empty())
    add("remote.log.storage.system.enable", "true");
  if (!IsStandalone(values)) return;
  add("listeners", "PLAINTEXT://localhost:9092");
  add("offsets.topic.replication.factor", "1");
  add("transaction.state.log.replication.factor", "1");
  add("transaction.state.log.min.isr", "1");
  add("share.coordinator.state.topic.replication.factor", "1");
  add("share.coordinator.state.topic.min.isr", "1");
}

using ConfigIssues = std::vector<ConfigIssue>;

// The search for the nearest name takes a good part of a millisecond, so only the first keys get a hint.
constexpr size_t kMaxHints = 50;

void WarnOfUnknownKeys(const ConfigMap& values, ConfigIssues& warnings) {
  for (const auto& [name, value] : values) {
    if (FindBrokerKey(name) != nullptr || IsAuthorizerKey(name) || IsProviderKey(name)) continue;
    if (ListenerOverrideOf(name)) continue;  // The name of a SASL mechanism may precede the key.
    const std::vector<std::string_view> defaults = BrokerSynonymsOfTopicKey(name);
    std::string_view hint = defaults.empty() ? std::string_view() : defaults.front();
    if (hint.empty() && warnings.size() < kMaxHints) hint = NearestKey(ConfigResource::kBroker, name);
    std::string message =
        fmt::format("{} is ignored, because it is not a configuration key of a broker.", name);
    if (!hint.empty()) message += fmt::format(" Did you mean {}?", hint);
    warnings.push_back({{name}, std::move(message)});
  }
}

// Returns the bytes of the address in an entry such as "10.0.0.1:5", or nothing if the entry names a host.
std::optional<std::string> AddressOf(std::string_view override) {
  std::string_view host = JavaTrim(override.substr(0, override.rfind(':')));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  std::string bytes = env::AddressBytes(host);
  if (bytes == env::AddressBytes("0.0.0.0")) return std::nullopt;
  return bytes;
}

void WarnOfHostNames(const EffectiveValues& values, ConfigIssues& warnings) {
  const std::string key = "max.connections.per.ip.overrides";
  for (const std::string& entry : SplitList(values.String(key))) {
    if (entry.empty() || AddressOf(entry)) continue;
    warnings.push_back(
        {{key},
         fmt::format("{} in {} is ignored, because Dohle does not resolve host names. Use an address.", entry,
                     key)});
  }
}

// Returns the reason if the broker cannot start with `value`, whatever the other settings are.
std::optional<std::string> CheckSingleValue(const std::string& name, const std::string& value) {
  const ConfigKey* key = FindBrokerKey(name);
  if (key == nullptr) return std::nullopt;
  const StatusOr<std::string> text = ParseConfigValue(*key, value);
  if (!text.ok()) return fmt::format("{}{}", key->name == name ? "" : name + ": ", Message(text.status()));
  if (text->empty()) return std::nullopt;
  if (key->treatment == Treatment::kRefused && DefaultOf(*key) != *text) {
    return fmt::format("{}={} cannot be honoured: {} Remove the key to start without it.", name, value,
                       key->documentation);
  }
  if (name == "replica.selector.class" && *text != kRackAwareSelector && *text != kLeaderSelector) {
    return fmt::format("{}={} cannot be honoured: Java classes cannot be loaded. Use {} or {}.", name, *text,
                       kRackAwareSelector, kLeaderSelector);
  }
  return std::nullopt;
}

// The following rules are those of Apache Kafka's KafkaConfig.validateValues(), with its messages.
void CheckTimes(const EffectiveValues& v, ConfigIssues& errors) {
  // Only the most precise retention key counts, and every negative value means that there is no limit.
  for (const std::string key : {"log.retention.ms", "log.retention.minutes", "log.retention.hours"}) {
    const auto value = v.OptionalInt(key);
    if (value == 0) {
      errors.push_back(
          {{key},
           fmt::format("requirement failed: {} must be unlimited (-1) or, greater than or equal to 1", key)});
    }
    if (value) break;
  }
  for (const auto& [key, least] : {std::pair("log.roll.ms", 1), std::pair("log.roll.jitter.ms", 0)}) {
    if (v.OptionalInt(key).value_or(least) >= least) continue;
    errors.push_back(
        {{key}, fmt::format("requirement failed: {} must be greater than or equal to {}", key, least)});
  }
  const std::string flush_key =
      v.Text("log.flush.interval.ms") ? "log.flush.interval.ms" : "log.flush.scheduler.interval.ms";
  const Status flush =
      ParseConfigValue(*FindKey(ConfigResource::kTopic, "flush.ms"), v.String(flush_key)).status();
  if (!flush.ok()) errors.push_back({{flush_key}, std::string(Message(flush))});
  const auto ordered = [&](const std::string& small, const std::string& large) {
    if (v.Int(small) <= v.Int(large)) return;
    errors.push_back({{small, large},
                      fmt::format("requirement failed: {} must be at most {}, but {} > {}", small, large,
                                  v.Int(small), v.Int(large))});
  };
  ordered("replica.fetch.wait.max.ms", "replica.socket.timeout.ms");
  ordered("replica.fetch.wait.max.ms", "replica.lag.time.max.ms");
  ordered("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms");
  for (const std::string_view protocol : {"consumer", "share", "streams"}) {
    for (const std::string_view what :
         {"session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"}) {
      const std::string value = fmt::format("group.{}.{}", protocol, what);
      ordered(fmt::format("group.{}.min.{}", protocol, what), value);
      ordered(value, fmt::format("group.{}.max.{}", protocol, what));
    }
  }
}

void CheckSizes(const EffectiveValues& v, ConfigIssues& errors) {
  const std::string codec = "offsets.topic.compression.codec";
  if (v.Int(codec) < 0 || v.Int(codec) > 4) {
    errors.push_back({{codec},
                      fmt::format("Invalid value {} for configuration {}: the value must be 0 (none), 1 "
                                  "(gzip), 2 (snappy), 3 (lz4) or 4 (zstd)",
                                  v.Int(codec), codec)});
  }
  const int64_t threads = std::max<int64_t>(1, v.Int("log.cleaner.threads"));
  if (v.Bool("log.cleaner.enable") && v.Int("log.cleaner.dedupe.buffer.size") / threads <= 1024 * 1024) {
    errors.push_back(
        {{"log.cleaner.dedupe.buffer.size", "log.cleaner.threads"},
         "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread."});
  }
  if (v.Int("queued.max.request.bytes") > 0 &&
      v.Int("queued.max.request.bytes") < v.Int("socket.request.max.bytes")) {
    errors.push_back(
        {{"queued.max.request.bytes", "socket.request.max.bytes"},
         "requirement failed: queued.max.request.bytes must be larger or equal to socket.request.max.bytes"});
  }
}

void CheckDirectories(const BrokerConfig& config, ConfigIssues& errors) {
  if (!config.broker_role) return;
  const std::vector<std::string>& cordoned = config.cordoned_log_dirs;
  if (cordoned.size() > 1 && Has(cordoned, std::string("*"))) {
    errors.push_back(
        {{"cordoned.log.dirs"},
         "requirement failed: When cordoned.log.dirs is set to *, it must not contain other values"});
    return;
  }
  std::vector<std::string> missing;
  for (const std::string& directory : cordoned) {
    if (directory != "*" && !Has(config.log_dirs, directory)) missing.push_back(directory);
  }
  if (missing.empty()) return;
  errors.push_back(
      {{"cordoned.log.dirs", "log.dirs", "log.dir"},
       fmt::format("requirement failed: All entries in cordoned.log.dirs must be present in log.dirs or "
                   "log.dir. Missing entries : {}",
                   fmt::join(missing, ", "))});
}

void CheckNodeAndQuorum(const EffectiveValues& v, const BrokerConfig& config, ConfigIssues& errors) {
  const auto fail = [&](std::string message) {
    errors.push_back({{"broker.id", "node.id", "process.roles", "controller.quorum.voters",
                       "controller.quorum.bootstrap.servers", "controller.quorum.auto.join.enable"},
                      std::move(message)});
  };
  if (v.Int("broker.id") >= 0 && v.Int("broker.id") != v.Int("node.id")) {
    fail("You must set `node.id` to the same value as `broker.id`.");
  }
  const auto& voters = config.quorum.voters;
  const bool is_voter = std::any_of(voters.begin(), voters.end(),
                                    [&](const QuorumVoter& voter) { return voter.id == config.node_id; });
  if (is_voter && !config.controller_role) {
    fail(
        fmt::format("If process.roles contains just the 'broker' role, the node id {} must not be included "
                    "in the set of voters controller.quorum.voters",
                    config.node_id.value()));
  }
  if (!voters.empty() && !is_voter && config.controller_role) {
    fail(
        fmt::format("If process.roles contains the 'controller' role, the node id {} must be included in "
                    "the set of voters controller.quorum.voters",
                    config.node_id.value()));
  }
  if (std::any_of(voters.begin(), voters.end(),
                  [](const QuorumVoter& voter) { return voter.endpoint.host == "0.0.0.0"; })) {
    fail("controller.quorum.voters cannot use the address 0.0.0.0, to which no node can connect.");
  }
  if (config.controller_quorum_auto_join_enable && !config.controller_role) {
    fail(
        "controller.quorum.auto.join.enable is only supported when process.roles contains the 'controller' "
        "role.");
  }
  if (!config.controller_role && voters.empty() && config.quorum.bootstrap_servers.empty()) {
    fail("A node with process.roles=broker needs a quorum to join. Set controller.quorum.bootstrap.servers.");
  }
}

void ReadConnectionOverrides(const EffectiveValues& v, BrokerConfig& config, ConfigIssues& errors) {
  const std::string key = "max.connections.per.ip.overrides";
  for (const std::string& entry : SplitList(v.String(key))) {
    if (entry.empty()) continue;
    const size_t colon = entry.rfind(':');
    const auto count =
        colon == std::string::npos ? std::nullopt : ParseJavaInt(JavaTrim(entry.substr(colon + 1)));
    if (!count) {
      errors.push_back(
          {{key},
           fmt::format("Invalid value {} for configuration {}: each entry must have the form host:count",
                       entry, key)});
    } else if (const auto address = AddressOf(entry)) {
      config.max_connections_per_ip_overrides[*address] = std::max(0, *count);
    }
  }
  // With these values, no client and no other broker could connect.
  if (config.max_connections_per_ip == 0 && config.max_connections_per_ip_overrides.empty()) {
    errors.push_back({{"max.connections.per.ip", key},
                      "requirement failed: max.connections.per.ip can be set to zero only if "
                      "max.connections.per.ip.overrides property is set."});
  }
}

void ReadListeners(const EffectiveValues& values, BrokerConfig& config, ConfigIssues& errors) {
  auto listeners =
      ParseListeners(values, {config.broker_role, config.controller_role, config.quorum.standalone});
  if (listeners.ok()) {
    config.listeners = std::move(*listeners);
    return;
  }
  errors.push_back(
      {{"listeners", "advertised.listeners", "listener.security.protocol.map", "controller.listener.names",
        "inter.broker.listener.name", "security.inter.broker.protocol", "process.roles"},
       std::string(Message(listeners.status()))});
}

// Returns whether two paths differ only in redundant slashes and "." components.
bool IsSamePath(std::string_view a, std::string_view b) {
  const auto components = [](std::string_view path) {
    std::vector<std::string_view> parts = NonEmptyParts(path, '/');
    std::erase(parts, ".");
    return parts;
  };
  return a.starts_with('/') == b.starts_with('/') && components(a) == components(b);
}

void ResolveDirectories(const EffectiveValues& values, BrokerConfig& config) {
  if (config.log_dirs.empty()) config.log_dirs = values.List("log.dir");
  if (config.metadata_log_dir.empty()) config.metadata_log_dir = config.log_dirs.front();
  // Other code compares the paths as text to find out whether the metadata has a directory of its own.
  for (const std::string& directory : config.log_dirs) {
    if (IsSamePath(directory, config.metadata_log_dir)) config.metadata_log_dir = directory;
  }
}

QuorumConfig ReadQuorum(const EffectiveValues& v) {
  QuorumConfig c;
  for (const std::string& text : v.List("controller.quorum.voters")) {
    const size_t at = text.find('@');
    QuorumVoter voter;
    voter.id = NodeId(*ParseJavaInt(std::string_view(text).substr(0, at)));
    voter.endpoint = *kafka::ParseHostPort(std::string_view(text).substr(at + 1));
    // If an id is repeated, Apache Kafka uses its last address.
    std::erase_if(c.voters, [&](const QuorumVoter& earlier) { return earlier.id == voter.id; });
    c.voters.push_back(std::move(voter));
  }
  for (const std::string& text : v.List("controller.quorum.bootstrap.servers")) {
    c.bootstrap_servers.push_back(*kafka::ParseHostPort(text));
  }
  c.standalone =
      c.voters.empty() && c.bootstrap_servers.empty() && Has(v.List("process.roles"), "controller");
  return c;
}

// Converts the values, and appends an error for each rule between them that is broken.
BrokerConfig ReadBrokerConfig(const EffectiveValues& values, ConfigIssues& errors) {
  BrokerConfig config;
  for (const auto& [name, value] : values.parsed()) config.Set(name, value);
  if (const auto bytes = values.Text("internal.metadata.log.segment.bytes"))
    config.Set("metadata.log.segment.bytes", *bytes);
  config.node_id = NodeId(values.Int32("node.id"));
  config.broker_role = Has(values.List("process.roles"), "broker");
  config.controller_role = Has(values.List("process.roles"), "controller");
  config.rack = values.OptionalString("broker.rack");
  if (config.rack == "") config.rack.reset();  // Templates set an empty value if there is no rack.
  config.rack_aware_replica_selector = values.Text("replica.selector.class") == kRackAwareSelector;
  config.pings_enabled =
      !values.Set("broker.session.timeout.ms") && !values.Set("controller.quorum.fetch.timeout.ms");
  config.topic_defaults = DefaultTopicConfig(values);
  ReadConnectionOverrides(values, config, errors);
  ResolveDirectories(values, config);
  config.quorum = ReadQuorum(values);
  config.group_protocols = ReadGroupProtocols(values, errors);
  CheckTimes(values, errors);
  CheckSizes(values, errors);
  CheckDirectories(config, errors);
  CheckObjectStorage(config, errors);
  CheckNodeAndQuorum(values, config, errors);
  ReadListeners(values, config, errors);
  return config;
}

// Removes the settings that are invalid on their own, reports them in `errors`, and returns their keys.
std::set<std::string> RemoveInvalidValues(ConfigMap& properties, ConfigIssues& errors) {
  std::set<std::string> removed;
  for (const auto& [name, value] : properties) {
    std::optional<std::string> error = CheckSingleValue(name, value);
    if (!error) continue;
    errors.push_back({{name}, std::move(*error)});
    removed.insert(name);
  }
  for (const std::string& name : removed) properties.erase(name);
  return removed;
}

Status JoinErrors(const ConfigIssues& errors) {
  std::string text;
  for (const ConfigIssue& error : errors) text += (text.empty() ? "" : "\n") + error.message;
  return InvalidArgumentError("{}", text);
}

}  // namespace

bool IsCordoned(const BrokerConfig& config, const std::string& directory) {
  return Has(config.cordoned_log_dirs, "*") || Has(config.cordoned_log_dirs, directory);
}

StatusOr<BrokerConfig> MakeBrokerConfig(const EffectiveValues& values) {
  ConfigIssues errors;
  BrokerConfig config = ReadBrokerConfig(values, errors);
  if (!errors.empty()) return JoinErrors({errors.front()});
  return config;
}

CheckedConfig CheckBrokerConfig(ConfigMap properties) {
  CheckedConfig checked;
  WarnOfUnknownKeys(properties, checked.warnings);
  const std::set<std::string> invalid = RemoveInvalidValues(properties, checked.errors);
  AddOwnDefaults(properties);
  // This can still fail if node.id was copied from a negative broker.id.
  StatusOr<EffectiveValues> values = EffectiveValues::Parse(properties);
  if (!values.ok()) {
    checked.errors.push_back({{"broker.id"}, std::string(Message(values.status()))});
    return checked;
  }
  ConfigIssues relations;
  checked.loaded.config = ReadBrokerConfig(*values, relations);
  for (ConfigIssue& error : relations) {
    const auto is_invalid = [&](const std::string& key) { return invalid.contains(key); };
    if (std::ranges::none_of(error.keys, is_invalid)) checked.errors.push_back(std::move(error));
  }
  WarnOfHostNames(*values, checked.warnings);
  CheckAuthorizerConfig(*values, checked);
  checked.loaded.values = std::move(*values);
  checked.loaded.static_values = std::move(properties);
  return checked;
}

StatusOr<LoadedConfig> LoadBrokerConfig(ConfigMap properties) {
  CheckedConfig checked = CheckBrokerConfig(std::move(properties));
  if (!checked.errors.empty()) return JoinErrors(checked.errors);
  for (ConfigIssue& warning : checked.warnings) checked.loaded.warnings.push_back(std::move(warning.message));
  return std::move(checked.loaded);
}

}  // namespace dohle::server
