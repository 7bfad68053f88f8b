#include "broker/coordinator/consumer/embedded_protocol.h"

#include <algorithm>

#include "broker/coordinator/consumer/consumer_records.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/decode_limit.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"

namespace dohle::coordinator {
namespace {

// The server's limit on decoded requests does not cover the messages inside their byte fields. This limit allows
// about 500,000 topics or a million partitions.
constexpr size_t kMaxDecodedEmbeddedBytes = size_t{32} << 20;

template <typename Message>
bool DecodeEmbedded(std::string_view bytes, Message* message) {
  kafka::DecodeLimit limit(kMaxDecodedEmbeddedBytes);
  kafka::Reader reader(bytes);
  const int16_t version = reader.Int16();
  return reader.ok() && version >= 0 &&
         Decode(reader, std::min(version, Message::kVersions.max), message).ok();
}

template <typename NamedPartitions>
AssignedPartitions ExistingPartitions(const std::vector<NamedPartitions>& named, const TopicLookup& topics) {
  AssignedPartitions existing;
  for (const NamedPartitions& entry : named) {
    const std::optional<TopicLookup::Topic> topic = topics.Find(entry.topic.view());
    if (!topic) continue;
    for (const int32_t partition : entry.partitions) {
      if (partition >= 0 && partition < topic->partition_count) existing.push_back({topic->id, partition});
    }
  }
  std::ranges::sort(existing);
  existing.erase(std::unique(existing.begin(), existing.end()), existing.end());
  existing.shrink_to_fit();
  return existing;
}

}  // namespace

std::optional<EmbeddedSubscription> ReadEmbeddedSubscription(std::string_view bytes,
                                                             const TopicLookup& topics) {
  kafka::ConsumerProtocolSubscription message;
  if (!DecodeEmbedded(bytes, &message)) return std::nullopt;
  EmbeddedSubscription subscription;
  subscription.topics = SortedTopicNames(message.topics);
  subscription.owned = ExistingPartitions(message.owned_partitions, topics);
  if (message.rack_id && !message.rack_id->empty()) subscription.rack_id.emplace(message.rack_id->view());
  return subscription;
}

std::optional<EmbeddedAssignment> ReadEmbeddedAssignment(std::string_view bytes, const TopicLookup& topics) {
  kafka::ConsumerProtocolAssignment message;
  if (!bytes.empty() && !DecodeEmbedded(bytes, &message)) return std::nullopt;
  return EmbeddedAssignment{ExistingPartitions(message.assigned_partitions, topics),
                            message.user_data && !message.user_data->empty()};
}

std::optional<std::string> RemoveFromEmbeddedAssignment(
    std::string_view bytes, absl::FunctionRef<bool(std::string_view topic, int32_t partition)> remove) {
  kafka::ConsumerProtocolAssignment message;
  if (!DecodeEmbedded(bytes, &message)) return std::nullopt;
  size_t removed = 0;
  for (auto& entry : message.assigned_partitions)
    removed +=
        std::erase_if(entry.partitions, [&](int32_t index) { return remove(entry.topic.view(), index); });
  if (removed == 0) return std::nullopt;
  std::erase_if(message.assigned_partitions, [](const auto& entry) { return entry.partitions.empty(); });
  kafka::Reader version(bytes);
  return kafka::EncodeVersionPrefixed(
      message, std::min(version.Int16(), kafka::ConsumerProtocolAssignment::kVersions.max));
}

std::string WriteEmbeddedAssignment(const ConsumerMember& member, const TopicLookup& topics) {
  DOHLE_CHECK(member.is_classic() && !member.metadata.classic->protocols.empty());
  kafka::ConsumerProtocolAssignment message;
  std::optional<TopicId> previous_topic;
  bool exists = false;
  for (const OwnedPartition& owned : member.current.assigned) {
    if (previous_topic != owned.id.topic) {
      previous_topic = owned.id.topic;
      std::optional<std::string> name = topics.NameOf(owned.id.topic);
      exists = name.has_value();
      if (exists) message.assigned_partitions.emplace_back().topic = kafka::Text(*std::move(name));
    }
    if (exists) message.assigned_partitions.back().partitions.push_back(owned.id.partition);
  }
  kafka::Reader subscription(member.metadata.classic->protocols.front().metadata);
  const int16_t version =
      std::clamp<int16_t>(subscription.Int16(), 0, kafka::ConsumerProtocolAssignment::kVersions.max);
  return kafka::EncodeVersionPrefixed(message, version);
}

}  // namespace dohle::coordinator
