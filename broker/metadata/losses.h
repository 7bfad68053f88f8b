// Reads the losses that an image holds (see lib/kafka/loss.h). The functions are pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/kafka/loss.h"

namespace dohle::metadata {

// Returns true if `partition` has no leader and no replica that is known to be complete. Its next election can
// therefore lose records.
inline bool HasNoCompleteReplica(const PartitionRegistration& partition) {
  if (partition.leader != kNoNode || !partition.elr.empty()) return false;
  return partition.isr.empty() || partition.leader_recovery_state == LeaderRecoveryState::kRecovering;
}

// Maps the id of each loss to its formatted entry. The reference is valid as long as `image` exists.
inline const ConfigMap& LossEntries(const MetadataImage& image) {
  return image.configs.Find(ConfigResourceType::kUserRegistry, kafka::kLossesResourceName);
}

// Returns the stored form of `loss`, or nothing if the metadata does not list it.
inline std::optional<kafka::Loss> FindLoss(const MetadataImage& image, const kafka::Loss& loss) {
  const ConfigMap& entries = LossEntries(image);
  const auto entry = entries.find(kafka::LossIdOf(loss));
  if (entry == entries.end()) return std::nullopt;
  return kafka::ParseLoss(entry->second, entry->first);
}

// Returns all losses, including the acknowledged ones.
inline std::vector<kafka::Loss> LossesIn(const MetadataImage& image) {
  std::vector<kafka::Loss> losses;
  for (const auto& [id, text] : LossEntries(image)) losses.push_back(kafka::ParseLoss(text, id));
  return losses;
}

// Returns the losses of one partition, including the acknowledged ones.
inline std::vector<kafka::Loss> LossesOf(const MetadataImage& image, const TopicId& topic,
                                         PartitionIndex partition) {
  std::vector<kafka::Loss> losses;
  const std::string topic_text = ToString(topic);
  for (const auto& [id, text] : LossEntries(image)) {
    if (text.find(topic_text) == std::string::npos) continue;  // This saves parsing most entries.
    kafka::Loss loss = kafka::ParseLoss(text, id);
    if (loss.topic_id == topic && loss.partition == partition.value()) losses.push_back(std::move(loss));
  }
  return losses;
}

}  // namespace dohle::metadata
