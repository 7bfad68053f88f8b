// Decides which topics may be tiered (KIP-405, KIP-950), and which are tiered by default. A topic is tiered only
// if its own settings contain remote.storage.enable=true. The controller therefore stores that value for
// dohle.object.storage.tier.by.default, and removing the default changes no topic. The functions are pure.
#pragma once

#include <optional>
#include <string_view>

#include "broker/controller/decision.h"

namespace dohle::controller {

inline constexpr std::string_view kRemoteStorageProperty = "remote.storage.enable";

// Returns whether the settings of `topic` contain remote.storage.enable=true.
bool IsTiered(const MetadataImage& image, std::string_view topic);

// Returns whether `topic` is compacted, or inherits compaction from any broker.
bool IsCompacted(const DecisionContext& context, std::string_view topic);

// Returns the retention.ms that `topic` has or inherits from the cluster.
int64_t RetentionMsOf(const DecisionContext& context, std::string_view topic);

// Returns a registered broker that cannot serve Dohle's tiered topics, because it has no object storage or runs
// Apache Kafka. Fenced brokers count too. No topic can become tiered while such a broker exists.
std::optional<NodeId> BrokerWithoutObjectStorage(const MetadataImage& image);

// Returns INVALID_CONFIG if `configs`, the complete settings that a topic or broker resource would have, break a
// rule of tiered storage. The rules that Apache Kafka also has use its messages.
ApiError CheckTiering(const DecisionContext& context, const metadata::ConfigResource& resource,
                      const metadata::ConfigMap& configs);

// Returns whether the setting `name` of `resource` stays although a client deletes it. While tiering is the
// default, that applies to remote.storage.enable=true, because tools delete the settings that they do not know.
bool StaysTiered(const DecisionContext& context, const metadata::ConfigResource& resource,
                 std::string_view name);

// Appends the record that tiers `topic`, if the default applies to a topic with the settings `configs`.
void AppendDefaultTiering(const DecisionContext& context, std::string_view topic,
                          const metadata::ConfigMap& configs, RecordList* records);

// Returns at most one batch of records that apply the default to existing topics.
RecordList TierExistingTopics(const DecisionContext& context);

}  // namespace dohle::controller
