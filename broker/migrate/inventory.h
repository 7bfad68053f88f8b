// The facts about an Apache Kafka cluster that decide whether Dohle can take it over. The inspections collect
// them, and the checks turn them into findings.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/server/config/config_def.h"
#include "lib/base/ids.h"

namespace dohle::migrate {

// Maps keys to values. A value is nullopt if the broker hides it, as it does for passwords and unknown keys.
using Settings = std::map<std::string, std::optional<std::string>, std::less<>>;

// Returns whether the static settings of a node name Dohle's object store. Apache Kafka never reveals that value.
inline bool HasObjectStorage(const Settings& file) {
  const auto url = file.find("dohle.object.storage.url");
  return url != file.end() && !url->second.value_or("").empty();
}

struct NodeSettings {
  Settings file;     // The static settings.
  Settings dynamic;  // The settings that are stored in the metadata for this node alone.
};

// A partition that has segments in a record format from before Kafka 0.11.
struct OldRecords {
  TopicPartition partition;
  // The base offset of the segment after the last such segment, or -1 if that segment is the newest.
  int64_t end_offset = -1;
};

// Holds the facts that only the files of a node reveal.
struct LocalNode {
  NodeId id = kNoNode;  // kNoNode if the file names no valid id.
  Settings file;
  std::string start_error;  // The reason why Dohle would refuse to start. It is empty if there is none.
  std::vector<OldRecords> old_records;
};

struct Inventory {
  std::string cluster_id;
  std::map<std::string, int16_t> features;  // The finalized levels above 0.
  int16_t max_metadata_version = 0;         // The highest level that the responding broker supports.
  std::map<NodeId, NodeSettings> brokers;   // The brokers that are online.
  std::vector<NodeId> fenced_brokers;
  Settings cluster_defaults;                        // The cluster-wide dynamic settings.
  std::map<std::string, server::ConfigMap> topics;  // The overrides of each topic, without defaults.
  std::map<std::string, std::string> group_types;   // The type of each group, in lower case.
  std::vector<std::string> metrics_subscriptions;   // The names of the client metrics resources (KIP-714).
  std::optional<LocalNode> local;                   // Set only if the user has named a properties file.
};

}  // namespace dohle::migrate
