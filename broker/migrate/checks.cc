#include "broker/migrate/checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/metadata/format.h"
#include "broker/migrate/setting_checks.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/config/setting_effect.h"
#include "lib/kafka/link_properties.h"

namespace dohle::migrate {
namespace {

using Findings = std::vector<Finding>;
using Severity = Finding::Severity;

void CheckFeatures(const Inventory& inventory, const Commands& commands, Findings& findings) {
  for (const auto& [name, level] : inventory.features) {
    const auto known = metadata::BrokerSupportedFeatures().find(name);
    const metadata::FeatureRange range =
        known == metadata::BrokerSupportedFeatures().end() ? metadata::FeatureRange{} : known->second;
    if (level >= range.min && level <= range.max) continue;
    const bool too_high = level > range.max;
    const std::string target = fmt::format("{}={}", name, too_high ? range.max : range.min);
    findings.push_back(
        {Severity::kProblem,
         fmt::format("The feature {} has level {}, but a Dohle node can only join at the levels {} to {}. "
                     "Change the level. If Apache Kafka refuses the change, move to a new cluster instead.",
                     name, level, range.min, range.max),
         {commands.Tool("dohle cluster set-feature", {}, target)}});
  }
  constexpr int16_t kOldestTestedVersion = 30;  // 4.3-IV0
  if (inventory.max_metadata_version < kOldestTestedVersion ||
      inventory.max_metadata_version > metadata::kLatestMetadataVersion) {
    findings.push_back(
        {Severity::kNote,
         "The brokers do not have the feature levels of Apache Kafka 4.3 or 4.4, which are the only "
         "versions with which the migration is tested. Rehearse it on a copy of the cluster."});
  }
}

void CheckGroups(const Inventory& inventory, Findings& findings) {
  // Brokers before Kafka 3.8 report no type, and have only classic groups.
  constexpr std::string_view kServedTypes[] = {"", "classic", "consumer", "share", "streams"};
  for (const auto& [id, type] : inventory.group_types) {
    if (std::ranges::count(kServedTypes, type) > 0) continue;
    findings.push_back(
        {Severity::kProblem,
         fmt::format("{} is a {} group, which Dohle does not serve. Stop its members, and delete it "
                     "with the tool for that type of group.",
                     ShellWord(id), type)});
  }
}

Finding TieredTopicFinding(const Inventory& inventory, const Commands& commands, const std::string& topic) {
  const auto has_store = [](const auto& broker) { return HasObjectStorage(broker.second.file); };
  if (!inventory.brokers.empty() && std::ranges::all_of(inventory.brokers, has_store)) {
    return {Severity::kNote,
            fmt::format(
                "The topic {} uses Dohle's tiered storage, which Apache Kafka cannot read. Run the "
                "command only before a return to Apache Kafka. It copies all records to the brokers' disks.",
                topic),
            {commands.Tool("dohle topic recall", {}, topic)}};
  }
  return {
      Severity::kProblem,
      fmt::format("The topic {} uses tiered storage, and Dohle cannot read what Apache Kafka has tiered. The "
                  "command turns it off, and DELETES the records that are only in the remote storage. Copy "
                  "those records first if you need them.",
                  topic),
      {commands.Tool(
          "dohle topic alter",
          {"--config", "remote.storage.enable=false", "--config", "remote.log.delete.on.disable=true"},
          topic)}};
}

void CheckTopics(const Inventory& inventory, const Commands& commands, Findings& findings) {
  constexpr auto kTopic = server::ConfigResource::kTopic;
  for (const auto& [topic, settings] : inventory.topics) {
    for (const auto& [key, value] : settings) {
      if (key == "remote.storage.enable" && server::UsesRemoteStorage({{key, value}})) {
        findings.push_back(TieredTopicFinding(inventory, commands, topic));
      } else if (key == kafka::kLinkSourceProperty) {
        findings.push_back({Severity::kNote,
                            fmt::format("The topic {} is a mirror, to which Apache Kafka would let producers "
                                        "write. Promote or delete it before a return to Apache Kafka.",
                                        topic)});
      } else if (const auto error = server::StoredSettingError(kTopic, key, value)) {
        findings.push_back({Severity::kProblem,
                            fmt::format("Dohle cannot use a setting of the topic {}: {}. The command resets "
                                        "the setting to the brokers' default.",
                                        topic, *error),
                            {commands.Tool("dohle topic alter", {"--delete-config", key}, topic)}});
      } else if (const auto reason = server::IgnoredStoredSettingReason(kTopic, key)) {
        findings.push_back({Severity::kNote, fmt::format("In the topic {}, {}", topic, *reason)});
      }
    }
  }
}

void CheckUninspectedNodes(const Inventory& inventory, const Commands& commands, Findings& findings) {
  for (const NodeId id : inventory.fenced_brokers) {
    findings.push_back(
        {Severity::kProblem,
         fmt::format("Broker {} is offline, so its settings and groups cannot be checked. Start it. Only if "
                     "it has been removed permanently and holds no replicas, unregister it.",
                     id.value()),
         {commands.Tool("dohle cluster unregister", {}, ToString(id))}});
  }
  if (inventory.local) return;
  findings.push_back(
      {Severity::kNote,
       "Brokers do not reveal their JAAS entries, key stores, config providers or log files, and dedicated "
       "controllers have not been checked. Before you replace a node, run the check on it with its "
       "properties file.",
       {commands.Tool("dohle-broker migrate check", {"--config", commands.properties_file})}});
}

void CheckOldRecords(const LocalNode& local, const Commands& commands, Findings& findings) {
  for (const OldRecords& old : local.old_records) {
    const std::string& topic = old.partition.topic;
    const int32_t index = old.partition.partition.value();
    if (server::IsInternalTopic(topic)) {
      // Following the advice for other topics would discard the committed offsets of the groups.
      findings.push_back(
          {Severity::kProblem,
           fmt::format(
               "The partition {}-{} has records in a format from before Kafka 0.11, which Dohle cannot "
               "read. Do not delete this internal topic. If the records remain after Apache Kafka has "
               "compacted the partition, move to a new cluster instead.",
               topic, index)});
      continue;
    }
    const std::string offset = old.end_offset < 0 ? "end" : std::to_string(old.end_offset);
    findings.push_back(
        {Severity::kProblem,
         fmt::format("The partition {}-{} has records in a format from before Kafka 0.11, which Dohle cannot "
                     "read. The command DELETES {}, and Apache Kafka removes the files within "
                     "log.retention.check.interval.ms. If you need the records, or if the topic is "
                     "compacted, copy it to a new topic and delete it instead.",
                     topic, index,
                     old.end_offset < 0 ? std::string("all of its records")
                                        : fmt::format("its records below offset {}", old.end_offset)),
         {commands.Tool("dohle topic trim", {"--partition", std::to_string(index), "--offset", offset},
                        topic)}});
  }
}

}  // namespace

std::vector<Finding> CheckInventory(const Inventory& inventory, const Commands& commands) {
  if (!inventory.features.contains(std::string(metadata::kMetadataVersion))) {
    return {{Severity::kProblem,
             "The cluster does not run in KRaft mode, and Dohle does not support ZooKeeper. Migrate the "
             "cluster to KRaft with Apache Kafka 3.9, and then upgrade it to 4.4."}};
  }
  Findings findings;
  CheckFeatures(inventory, commands, findings);
  CheckGroups(inventory, findings);
  // The topics come before the settings, because Apache Kafka refuses to start without tiered storage while a
  // topic still uses it.
  CheckTopics(inventory, commands, findings);
  if (inventory.local) CheckOldRecords(*inventory.local, commands, findings);
  for (Finding& finding : CheckSettings(inventory, commands)) findings.push_back(std::move(finding));
  for (const std::string& name : inventory.metrics_subscriptions) {
    findings.push_back(
        {Severity::kNote, fmt::format("Dohle keeps the client metrics subscription {}. It takes effect "
                                      "on the brokers that have dohle.client.metrics.enable=true.",
                                      ShellWord(name))});
  }
  CheckUninspectedNodes(inventory, commands, findings);
  return findings;
}

}  // namespace dohle::migrate
