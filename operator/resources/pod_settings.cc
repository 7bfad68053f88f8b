#include "operator/resources/pod_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "operator/api/config_keys.h"
#include "operator/api/config_value.h"
#include "operator/api/fields.h"
#include "operator/api/security_fields.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/canonical_spec.h"
#include "operator/resources/live_config.h"
#include "operator/resources/names.h"
#include "operator/resources/options.h"
#include "operator/resources/pod_overrides.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/quorum.h"
#include "operator/resources/security_config.h"

namespace dohle::resources {
namespace {

using k8s::Json;

constexpr const char* kConfig = "config";
// The digests of the canonical spellings of those values in kConfig that are spelled in another way.
constexpr const char* kCanonicalConfig = "canonicalConfig";
// A record has the next three keys only if their feature is in use.
constexpr const char* kPodTemplate = "podTemplate";
constexpr const char* kInternalTls = "internalTls";
constexpr const char* kAuthorization = "authorization";
constexpr const char* kListenerSecurity = "security";  // Only the record of a secured listener has this key.
constexpr std::string_view kNodePort = "{nodePort}";

Json ConfigPart(const api::ClusterSpec& spec) {
  Json part = Json::object();
  for (const auto& [key, value] : spec.config) {
    if (!IsDynamicConfigKey(key)) part[key] = Digest(value);
  }
  return part;
}

Json CanonicalConfigPart(const api::ClusterSpec& spec) {
  Json part = Json::object();
  for (const auto& [key, value] : spec.config) {
    const std::string canonical = api::CanonicalConfigValue(value);
    if (!IsDynamicConfigKey(key) && !api::IsSecretConfigKey(key) && canonical != value)
      part[key] = Digest(canonical);
  }
  return part;
}

Json ProbePart(const api::Probe& probe) {
  return {{"period", probe.period_seconds},
          {"timeout", probe.timeout_seconds},
          {"failures", probe.failure_threshold}};
}

// Returns the record of one listener. It includes the node port or the load balancer's address if the broker
// advertises them.
Json ListenerPart(const ClusterContext& subject, const api::Listener& listener, int32_t id,
                  const ServiceAddressesByName& services) {
  Json part = {{"name", listener.name}, {"port", listener.port}, {"type", Name(listener.type)}};
  if (!api::IsPlaintext(listener)) part[kListenerSecurity] = ListenerSecurityDigest(listener);
  if (listener.advertised_host) part["host"] = *listener.advertised_host;
  if (listener.advertised_port) part["advertisedPort"] = *listener.advertised_port;
  if (const auto& gateway = listener.external.gateway;
      gateway && subject.options.addressing == Addressing::kDns) {
    if (!listener.advertised_host) part["gatewayHost"] = gateway->host;
    if (!listener.advertised_port) part["gatewayPort"] = gateway->tcp_routes.first_broker_port + id;
  }
  const auto found = services.find(ExternalBrokerName(subject.name(), listener.name, id));
  if (found == services.end()) return part;
  const bool default_port =
      listener.type == api::ListenerType::kNodePort && !listener.advertised_port.has_value();
  const bool asks_port =
      listener.advertised_port && listener.advertised_port->find(kNodePort) != std::string::npos;
  if (default_port || asks_port) part["nodePort"] = found->second.node_port;
  if (listener.type == api::ListenerType::kLoadBalancer && !listener.advertised_host)
    part["balancer"] = found->second.load_balancer;
  return part;
}

Json QuorumPart(const Quorum& quorum, const Member& member) {
  if (quorum.standalone()) return {{"kind", "alone"}};
  Json part = {{"kind", quorum.dynamic() ? "dynamic" : "static"}, {"id", quorum.cluster_id}};
  if (!quorum.dynamic()) part["voters"] = quorum.controllers;
  if (member.initial_voter) part["founders"] = IdsText(quorum.initial_voters);
  if (quorum.dedicated || IsDedicated(member.id)) part["roles"] = ComponentOf(member.id);
  return part;
}

Json SchedulingPart(const api::ClusterSpec& spec) {
  Json selector = Json::object();
  AddPairs(spec.node_selector, selector);
  return {{"affinity", ParsedOr(spec.affinity, nullptr)},
          {"tolerations", ParsedOr(spec.tolerations, nullptr)},
          {"topologySpreadConstraints", ParsedOr(spec.topology_spread_constraints, nullptr)},
          {"priorityClassName", spec.priority_class_name},
          {"nodeSelector", std::move(selector)}};
}

// Returns the record of a default spec, which provides the values for keys that an older record lacks.
const Json& DefaultRecord() {
  static const Json* const kDefaultRecord = [] {
    const k8s::ObjectMeta meta;
    const api::ClusterSpec spec;
    const Options options;
    return new Json(PodSettings({meta, spec, options}, {}, {}));
  }();
  return *kDefaultRecord;
}

const Json& Part(const Json& record, const std::string& key) {
  static const Json* const kNone = new Json(nullptr);
  if (const auto it = record.find(key); it != record.end()) return *it;
  const auto default_record = DefaultRecord().find(key);
  return default_record == DefaultRecord().end() ? *kNone : *default_record;
}

// Returns the digest of `key` in the given part of a record, or an empty string if there is none.
std::string DigestIn(const Json& record, const char* part, const std::string& key) {
  const Json& digests = Part(record, part);
  const auto found = digests.find(key);
  return found != digests.end() && found->is_string() ? found->get<std::string>() : "";
}

std::string CanonicalDigestIn(const Json& record, const std::string& key) {
  const std::string canonical = DigestIn(record, kCanonicalConfig, key);
  return canonical.empty() ? DigestIn(record, kConfig, key) : canonical;
}

std::vector<std::string> ListenerNamesIn(const Json& record) {
  const Json& listeners = Part(record, "listeners");
  if (listeners.is_string()) return {listeners.get<std::string>()};  // This is a dedicated controller.
  std::vector<std::string> names;
  for (const Json& listener : listeners) names.push_back(k8s::FindString(listener, "name"));
  return names;
}

RecordedSecurity SecurityIn(const Json& record) {
  using enum api::InternalTlsStage;
  RecordedSecurity security;
  for (const api::InternalTlsStage stage : {kAllowed, kPreferred, kRequired}) {
    if (k8s::FindString(record, kInternalTls) == api::Name(stage)) security.internal_tls = stage;
  }
  const Json& listeners = Part(record, "listeners");
  if (listeners.is_string()) security.plaintext_listener = listeners.get<std::string>();
  if (!listeners.is_array()) return security;  // This is a dedicated controller.
  const auto plaintext = std::find_if(listeners.begin(), listeners.end(), [](const Json& listener) {
    return k8s::FindString(listener, "type") == Name(api::ListenerType::kInternal) &&
           !listener.contains(kListenerSecurity);
  });
  if (plaintext != listeners.end()) security.plaintext_listener = k8s::FindString(*plaintext, "name");
  return security;
}

Json WithoutSecurity(Json listener) {
  if (listener.is_object()) listener.erase(kListenerSecurity);
  return listener;
}

// Compares the properties of two records. A record contains unknown keys, and an older record may contain
// keys that are now changed without a restart. Neither kind is a reason to restart.
void CompareConfig(const Json& before, const Json& wanted, std::vector<std::string>* changes) {
  std::set<std::string> keys;
  for (const Json* part : {&Part(before, kConfig), &Part(wanted, kConfig)}) {
    if (!part->is_object()) continue;
    for (const auto& [key, value] : part->items()) keys.insert(key);
  }
  const std::vector<std::string> listeners = ListenerNamesIn(wanted);
  for (const std::string& key : keys) {
    if (IsDynamicConfigKey(key) || !api::IsKnownBrokerKey(key, listeners)) continue;
    // The record of an older operator has no canonical digests, so the plain ones are compared as well.
    const bool same = DigestIn(before, kConfig, key) == DigestIn(wanted, kConfig, key) ||
                      CanonicalDigestIn(before, key) == CanonicalDigestIn(wanted, key);
    if (!same) changes->push_back(fmt::format("{} {}", kConfig, key));
  }
}

}  // namespace

Json PodSettings(const ClusterContext& subject, const Member& member,
                 const ServiceAddressesByName& services) {
  const api::ClusterSpec& spec = subject.spec;
  Json listeners = Json::array();
  for (const api::Listener& listener : spec.listeners)
    listeners.push_back(ListenerPart(subject, listener, member.id, services));
  Json volumes = Json::array();
  for (const api::StorageVolume& volume : spec.storage.volumes) volumes.push_back(volume.name);
  Json made = {{"image", ImageOf(subject)},
               {"imagePullPolicy", spec.image_pull_policy},
               {"imagePullSecrets", ParsedOr(spec.image_pull_secrets, nullptr)},
               {"defaultReplicas", DefaultReplicas(spec)},
               {kConfig, ConfigPart(spec)},
               {"listeners", std::move(listeners)},
               {"volumes", std::move(volumes)},
               {"resources", ParsedOr(ResourcesOf(spec, member.role()), nullptr)},
               {"livenessProbe", ProbePart(spec.liveness)},
               {"readinessProbe", ProbePart(spec.readiness)},
               {"rack", spec.rack_topology_key.value_or("")},
               {"terminationGracePeriodSeconds", spec.termination_grace_period_seconds},
               {"quorum", QuorumPart(subject.quorum, member)},
               {"roll", subject.meta.Annotation(kRollAnnotation)}};
  made.update(SchedulingPart(spec));
  if (std::string digest = PodTemplateDigest(subject, member.role()); !digest.empty())
    made[kPodTemplate] = std::move(digest);
  if (Json canonical = CanonicalConfigPart(spec); !canonical.empty())
    made[kCanonicalConfig] = std::move(canonical);
  if (subject.has_inter_broker_port()) made[kInternalTls] = api::Name(subject.internal_tls.stage);
  if (spec.authorization) made[kAuthorization] = AuthorizationDigest(spec);
  if (member.role() == Role::kController) {
    // The controller reaches the brokers through this listener.
    made["listeners"] = subject.connects_with_tls() ? "inter_broker" : InterBrokerListener(spec).name;
    made.erase("volumes");
    made.erase("rack");
  }
  return made;
}

std::optional<std::string> ChangesSince(std::string_view recorded, const Json& wanted) {
  const Json before = k8s::ReadJson(recorded);
  if (!before.is_object()) return std::nullopt;
  std::vector<std::string> changes;
  for (const auto& [key, value] : wanted.items()) {
    if (key == kCanonicalConfig) continue;
    const Json& was = Part(before, key);
    if (key == kConfig) {
      CompareConfig(before, wanted, &changes);
    } else if (key == "image" && was != value && was.is_string()) {
      changes.push_back(fmt::format("image {} to {}", was.get<std::string>(), value.get<std::string>()));
    } else if (was != value && CanonicalSpecField(key, was) != CanonicalSpecField(key, value)) {
      changes.push_back(key == "defaultReplicas" ? "the default replication factor" : key);
    }
  }
  for (const char* key : {kPodTemplate, kInternalTls, kAuthorization}) {
    if (before.contains(key) && !wanted.contains(key)) changes.emplace_back(key);
  }
  return fmt::format("{}", fmt::join(changes, ", "));
}

bool BreaksListener(std::string_view recorded, const Json& wanted) {
  const Json before = k8s::ReadJson(recorded);
  if (!before.is_object()) return false;
  const Json& was = Part(before, "listeners");
  const Json& now = Part(wanted, "listeners");
  if (was.is_array()) {  // A dedicated controller records only the name of one listener.
    for (const Json& listener : was) {
      const auto same = [&](const Json& other) {
        return WithoutSecurity(other) == WithoutSecurity(listener);
      };
      if (std::none_of(now.begin(), now.end(), same)) return true;
    }
  }
  const RecordedSecurity old_security = SecurityIn(before), new_security = SecurityIn(wanted);
  return std::max(old_security.internal_tls, new_security.internal_tls) < api::InternalTlsStage::kPreferred &&
         old_security.plaintext_listener != new_security.plaintext_listener;
}

RecordedSecurity ReadRecordedSecurity(std::string_view recorded) {
  const Json record = k8s::ReadJson(recorded);
  return record.is_object() ? SecurityIn(record) : RecordedSecurity{};
}

std::optional<int32_t> RecordedDefaultReplicas(std::string_view recorded) {
  const int64_t replicas = k8s::FindInt(k8s::ReadJson(recorded), "defaultReplicas", 0);
  return replicas > 0 ? std::optional(static_cast<int32_t>(replicas)) : std::nullopt;
}

std::string RecordedPodTemplate(std::string_view recorded) {
  return k8s::FindString(k8s::ReadJson(recorded), kPodTemplate);
}

}  // namespace dohle::resources
