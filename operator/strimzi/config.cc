#include "operator/strimzi/config.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "lib/base/text_list.h"
#include "lib/kafka/settings/config_def.h"
#include "operator/api/config_keys.h"
#include "operator/api/owned_config.h"
#include "operator/k8s/object.h"
#include "operator/strimzi/metadata.h"
#include "operator/strimzi/security.h"

namespace dohle::strimzi {
namespace {

struct Gap {
  std::string_view prefixes;  // A comma-separated list of prefixes of keys.
  Outcome outcome;
  std::string_view advice;
};
// This gap also covers every key without effect that has none of the prefixes.
constexpr Gap kMissingPart = {"cruise.control.", Outcome::kNotNeeded,
                              "This property tunes a part of Apache Kafka that Dohle does not have."};
// The import cannot derive spec.objectStorage from a plugin's settings, and these keys fail without it.
constexpr Gap kTopicTiering = {
    "remote.storage.enable", Outcome::kNotConverted,
    "Tiering needs the Cluster's spec.objectStorage. Set that field, and then add this property."};
constexpr Gap kBrokerTiering = {"remote.log.storage.system.enable", Outcome::kNotNeeded,
                                "The field spec.objectStorage enables tiered storage."};
constexpr Gap kGaps[] = {
    {"transaction.two.phase.", Outcome::kNotConverted,
     "Dohle does not support two-phase commit. Check that no client uses it."},
    {"rsm.config.,rlmm.config.", Outcome::kNotNeeded,
     "Dohle needs no plugin for tiered storage. See spec.objectStorage."},
    {"alter.config.policy.,client.quota.callback.,config.providers,"
     "create.topic.policy.,kafka.metrics.,metric.reporters",
     Outcome::kNotConverted, "Dohle cannot load Java plugins. Check whether you depend on this one."},
    kMissingPart,
    {"inter.broker.protocol.version,log.message.format.version,message.format.version,zookeeper.",
     Outcome::kNotNeeded, "This property does not exist in Kafka 4, which Dohle follows."}};

constexpr std::string_view kReplicaSelectors[] = {"org.apache.kafka.common.replica.RackAwareReplicaSelector",
                                                  "org.apache.kafka.common.replica.LeaderSelector"};

// Returns whether a list of assignors names a Java class that is not one of Kafka's own.
bool NamesCustomAssignor(const Json& value) {
  const std::string text = value.dump();
  for (const std::string_view entry : NonEmptyParts(text, ',')) {
    const bool is_class = entry.find('.') != std::string_view::npos;
    if (is_class && entry.find("org.apache.kafka.coordinator.group.assignor.") == std::string_view::npos)
      return true;
  }
  return false;
}

const Gap* FindGap(std::string_view key) {
  for (const Gap* gap : {&kTopicTiering, &kBrokerTiering}) {
    if (key == gap->prefixes) return gap;
  }
  const kafka::ConfigKey* row = FindKey(kafka::ConfigResource::kBroker, key);
  if (row == nullptr) row = FindKey(kafka::ConfigResource::kTopic, key);
  if (row != nullptr && row->treatment == kafka::Treatment::kHonoured) return nullptr;
  for (const Gap& gap : kGaps) {
    if (StartsWithAny(key, NonEmptyParts(gap.prefixes))) return &gap;
  }
  return row == nullptr ? nullptr : &kMissingPart;
}

// Copies a scalar, or a list of strings in the form that Kafka expects. Other values stay unsettled.
void CopyProperty(const Field& property, Json& spec) {
  const Json& value = property.Peek();
  if (value.is_primitive()) return property.CopyTo(spec["config"][property.key()], "");
  if (!value.is_array() ||
      !std::all_of(value.begin(), value.end(), [](const Json& v) { return v.is_string(); }))
    return;
  std::vector<std::string> items;
  for (const Field& item : property.Items()) items.push_back(item.TakeString().value_or(""));
  spec["config"][property.key()] = fmt::format("{}", fmt::join(items, ","));
}

void ConvertBrokerProperty(const Field& property, std::span<const std::string> listeners, Json& spec) {
  const std::string& key = property.key();
  if (const api::OwnedConfig* owned = api::FindOwnedBrokerConfig(key)) {
    property.Report(Outcome::kNotConverted,
                    fmt::format("A Cluster cannot set this property. {}", owned->advice));
  } else if (IsSecurityProperty(key)) {
    property.Report(Outcome::kNotConverted,
                    "The operator derives the security properties from the listeners and from "
                    "spec.authorization. Add this property to spec.config yourself if you still need it.");
  } else if (const Gap* gap = FindGap(key)) {
    property.Report(gap->outcome, gap->advice);
  } else if (key == "replica.selector.class" &&
             std::ranges::count(kReplicaSelectors, property.PeekString()) == 0) {
    property.Report(Outcome::kNotConverted,
                    fmt::format("Dohle cannot load Java plugins. Use {} instead.", kReplicaSelectors[0]));
  } else if (key == "group.consumer.assignors" && NamesCustomAssignor(property.Peek())) {
    property.Report(Outcome::kNotConverted, "Dohle cannot load Java plugins. Use uniform or range instead.");
  } else if (key == "group.share.assignors" && NamesCustomAssignor(property.Peek())) {
    property.Report(Outcome::kNotConverted, "Dohle cannot load Java plugins. Use simple instead.");
  } else if (!api::IsKnownBrokerKey(key, listeners)) {
    property.Report(Outcome::kNotConverted, api::ExplainUnknownBrokerKey(key, listeners));
  } else if (property.PeekString().find("${") != std::string::npos) {
    // The default retention could delete records that the old cluster keeps.
    const bool retention = key.starts_with("log.retention.") || key == "log.cleanup.policy";
    property.Report(retention ? Outcome::kError : Outcome::kNotConverted,
                    "Dohle has no configuration providers. Replace the placeholder with its value.");
  } else {
    CopyProperty(property, spec);
  }
}

}  // namespace

void ConvertBrokerConfig(const Field& config, Json& spec) {
  std::vector<std::string> listeners;
  for (const Json& listener : spec["listeners"]) listeners.push_back(k8s::FindString(listener, "name"));
  for (const Field& property : config.Members()) ConvertBrokerProperty(property, listeners, spec);
  const int64_t brokers = k8s::FindInt(spec, "brokers", 1);
  if (brokers > 1 && !config["default.replication.factor"].present()) {
    config["default.replication.factor"].Remark(Outcome::kChanged,
                                                "This property is not set. Its default is 1 in Strimzi, but "
                                                "up to 3 in Dohle, which needs more disk space.");
  }
  if (brokers >= 3 && !config["min.insync.replicas"].present()) {
    config["min.insync.replicas"].Remark(Outcome::kChanged,
                                         "This property is not set. Its default is 1 in Strimzi, but 2 in "
                                         "Dohle. Give your topics three replicas, "
                                         "so that they accept writes while a broker is down.");
  }
}

void ConvertTopicConfig(const Field& config, Json& spec) {
  for (const Field& property : config.Members()) {
    const std::string& key = property.key();
    if (const Gap* gap = FindGap(key)) {
      property.Report(gap->outcome, gap->advice);
    } else if (key.ends_with(".replication.throttled.replicas")) {
      property.Report(Outcome::kNotNeeded, "The operator throttles its reassignments itself.");
    } else if (FindKey(kafka::ConfigResource::kTopic, key) == nullptr) {
      property.Report(
          Outcome::kNotConverted,
          "This is not a topic property of Kafka 4, which Dohle follows. Look up its replacement.");
    } else {
      CopyProperty(property, spec);
    }
  }
}

std::optional<int32_t> DefaultPartitions(Source& kafka) {
  const Field property = kafka.root()["spec"]["kafka"]["config"]["num.partitions"];
  if (!property.present()) return 1;
  const std::string text =
      property.Peek().is_string() ? property.PeekString() : k8s::WriteJson(property.Peek());
  int32_t count = 0;
  return absl::SimpleAtoi(text, &count) ? std::optional(count) : std::nullopt;
}

}  // namespace dohle::strimzi
