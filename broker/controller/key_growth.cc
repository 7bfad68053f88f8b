#include "broker/controller/key_growth.h"

#include <algorithm>
#include <utility>

#include "broker/controller/tiered_topics.h"
#include "lib/base/log.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/messages/dohle_key_report.h"

namespace dohle::controller {
namespace {

using GrowthStage = kafka::KeyGrowth::Stage;

// An intent is forgotten this long after its deadline, because its request must have failed.
constexpr int64_t kAbandonedIntentMs = 2'000;

VersionedRecord GrowthsRecord(const std::string& topic, const kafka::KeyGrowths& growths) {
  std::optional<std::string> value;
  if (!growths.list.empty()) value = growths.Encode();
  return ConfigChange({metadata::ConfigResourceType::kTopic, topic}, kafka::kGrowthsProperty,
                      std::move(value));
}

ApiError RefuseKeyGrowth(std::string_view topic, const std::string& reason) {
  return MakeApiError(kafka::kGrowthRefused, "The topic {} cannot grow and keep the order of its keys. {}",
                      topic, reason);
}

// Returns the reason and the remedy if a node or a parent cannot take part in a growth.
std::optional<std::string> UnreadyForKeyGrowth(const DecisionContext& context, const TopicImage& topic) {
  constexpr std::string_view kUpgrade = "does not support that. Run a current version of Dohle on all nodes.";
  for (const auto& [id, broker] : context.image.cluster.brokers) {
    if (!kafka::RunsDohle(broker)) return fmt::format("Broker {} {}", id.value(), kUpgrade);
    if (!broker.fenced) continue;
    return fmt::format(
        "Broker {} is fenced, and could still tell producers the old number of partitions. Try again when it "
        "is back, or unregister it.",
        id.value());
  }
  for (const VoterState& voter : context.voters) {
    const metadata::ControllerRegistration* registered = context.image.cluster.controllers.Find(voter.id);
    if (registered != nullptr && !kafka::RunsDohle(*registered))
      return fmt::format("Controller {} {}", voter.id.value(), kUpgrade);
  }
  for (const auto& [index, partition] : topic.partitions) {
    if (partition.leader == kNoNode)
      return fmt::format("Partition {} has no leader. Try again when it has one.", index.value());
  }
  return std::nullopt;
}

// Returns the reason and the remedy if the metadata rules the growth out.
std::optional<std::string> KeyGrowthObstacle(const DecisionContext& context, const TopicImage& topic,
                                             int32_t count) {
  const int32_t current = topic.partition_count();
  if (IsCompacted(context, topic.name))
    return "It is compacted, so the old value of each moved key would stay forever. Copy it to a larger "
           "topic.";
  if (current == 1)
    return "Its partitioner cannot be verified with a single partition. Copy it to a larger topic.";
  if (count % current != 0) {
    return fmt::format(
        "{} partitions are no multiple of {}, so keys would move between old partitions. Ask for {}.", count,
        current, (int64_t{count} / current + 1) * current);
  }
  if (count > kafka::kMaxOrderedPartitions)
    return fmt::format("That is possible up to {} partitions. Ask for fewer.", kafka::kMaxOrderedPartitions);
  return UnreadyForKeyGrowth(context, topic);
}

// Names the producers that contradict the topic's partitioner, or each partitioner if it has none.
std::string DescribeMismatch(const kafka::KeyOrder& order, const KeyReport::Prepared& found) {
  std::vector<std::string> clauses;
  for (size_t i = 0; i < kafka::kPartitioners.size(); ++i) {
    if (order.partitioner.value_or(kafka::kPartitioners[i]) != kafka::kPartitioners[i]) continue;
    if (found.keys[i] != kafka::kKeysMismatch) continue;
    clauses.push_back(fmt::format("the producer {} does not use {}", found.mismatching_producers[i],
                                  kafka::Name(kafka::kPartitioners[i])));
  }
  return fmt::format("{}", fmt::join(clauses, ", and "));
}

// Returns the reason and the remedy unless the keys verify the topic's partitioner.
std::optional<std::string> UnverifiedPartitioner(const kafka::KeyOrder& order,
                                                 const KeyReport::Prepared& found) {
  const kafka::PartitionerCheck check(order.partitioner, found.keys, order.partitions);
  if (order.partitioner && check.confirmed) return std::nullopt;
  const bool mismatch = check.matching_keys == kafka::kKeysMismatch;
  const std::string producers =
      mismatch ? fmt::format("Recent keys show that {}. ", DescribeMismatch(order, found)) : "";
  if (check.verified) {
    return fmt::format(
        "{2}Its keys match the partitioner {0}, which it does not name. Set {1}={0}. If a Topic manages it, "
        "omit spec.preserveKeyOrder.partitioner instead.",
        kafka::Name(*check.verified), kafka::kPartitionerProperty, producers);
  }
  if (mismatch)
    return producers + "Make all producers use the same partitioner, and try again ten minutes later.";
  return fmt::format(
      "Its partitioner is not verified, because the current leaders have seen only {} of the {} different "
      "keys that they need. Try again when the producers have sent more.",
      check.matching_keys, kafka::RequiredMatchingKeys(order.partitions));
}

// Returns true if `barrier` has changed `growths`.
bool StoreBarrier(const KeyReport::Barrier& barrier, kafka::KeyGrowths& growths) {
  const int32_t index = barrier.partition.value();
  for (kafka::KeyGrowth& growth : growths.list) {
    if (growth.to != barrier.count || index >= std::ssize(growth.barriers)) continue;
    std::optional<Offset>& stored = growth.barriers[static_cast<size_t>(index)];
    if (stored.has_value() && *stored <= barrier.offset) return false;
    stored = barrier.offset;
    return true;
  }
  return false;
}

}  // namespace

void KeyReport::Prepared::Add(const Prepared& other) {
  kafka::AddMatchingKeys(other.keys, &keys);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (mismatching_producers[i].empty()) mismatching_producers[i] = other.mismatching_producers[i];
  }
}

std::string KeyReport::Encode() const {
  kafka::DohleKeyReport message;
  message.broker = broker.value();
  message.metadata_offset = metadata_offset.value();
  for (const auto& [topic, found] : prepared) {
    auto& entry = message.prepared.emplace_back();
    entry.topic_id = topic;
    for (size_t i = 0; i < found.keys.size(); ++i)
      entry.partitioners.push_back({found.keys[i], found.mismatching_producers[i]});
  }
  for (const auto& [topic, partition, epoch, count, offset] : barriers)
    message.barriers.push_back({topic, partition.value(), epoch.value(), count, offset.value()});
  return kafka::EncodeVersionPrefixed(message, 0);
}

std::optional<KeyReport> KeyReport::Decode(std::string_view body) {
  constexpr int32_t kEnoughKeys = 1'000;  // This keeps the sum over all brokers small.
  constexpr size_t kMaxNameBytes = 128;
  kafka::DohleKeyReport message;
  if (!kafka::DecodeVersionPrefixed(body, &message).ok()) return std::nullopt;
  KeyReport report{NodeId(message.broker), Offset(message.metadata_offset), {}, {}};
  for (const auto& [topic, partitioners] : message.prepared) {
    Prepared& found = report.prepared[topic];
    if (partitioners.size() < found.keys.size()) return std::nullopt;
    for (size_t i = 0; i < found.keys.size(); ++i) {
      found.keys[i] = std::clamp(partitioners[i].matching_keys, kafka::kKeysMismatch, kEnoughKeys);
      found.mismatching_producers[i] = partitioners[i].mismatching_producer.view().substr(0, kMaxNameBytes);
    }
  }
  for (const auto& [topic, partition, epoch, count, offset] : message.barriers) {
    if (offset < 0) return std::nullopt;
    report.barriers.push_back({topic, PartitionIndex(partition), LeaderEpoch(epoch), count, Offset(offset)});
  }
  return report;
}

ApiError ReviewKeyOrderChanges(const DecisionContext& context, const metadata::ConfigResource& resource,
                               RecordList* changes) {
  if (resource.type != metadata::ConfigResourceType::kTopic) return ApiError();
  const metadata::ConfigMap& stored = context.image.configs.Topic(resource.name);
  bool forgets = false;
  for (const VersionedRecord& change : *changes) {
    const auto& record = std::get<kafka::ConfigRecord>(change.record);
    if (record.name.view() == kafka::kGrowthsProperty)
      return MakeApiError(ErrorCode::kInvalidConfig, "Only the controller can change {}.",
                          kafka::kGrowthsProperty);
    if (record.name.view() != kafka::kPartitionerProperty || !stored.contains(kafka::kGrowthsProperty))
      continue;
    // Another partitioner would take correct records for late ones, and tools delete unknown settings.
    forgets = record.value.has_value() && record.value->view() == kafka::kNoPartitioner;
    if (forgets) continue;
    return MakeApiError(ErrorCode::kInvalidConfig,
                        "The topic {} has grown with its partitioner, which therefore cannot change. When no "
                        "group waits for a partition any more, give up the order of its keys first: disable "
                        "spec.preserveKeyOrder, or set {}={}.",
                        resource.name, kafka::kPartitionerProperty, kafka::kNoPartitioner);
  }
  if (forgets) changes->push_back(GrowthsRecord(resource.name, {}));
  return ApiError();
}

ApiError PrepareKeyGrowth(const DecisionContext& context, const TopicImage& topic, kafka::KeyOrder order,
                          int32_t count, RecordList* records) {
  DOHLE_CHECK(order.partitions == topic.partition_count() && count > order.partitions);
  if (order.growths.stage() != GrowthStage::kDone)
    return RefuseKeyGrowth(topic.name, "Its previous growth has not finished. Try again in a few seconds.");
  if (const auto obstacle = KeyGrowthObstacle(context, topic, count))
    return RefuseKeyGrowth(topic.name, *obstacle);
  order.growths.list.push_back({order.partitions, count, {}});
  records->push_back(GrowthsRecord(topic.name, order.growths));
  return ApiError();
}

std::vector<KeyGrowthIntents::Intent> KeyGrowthIntents::Begin(const DecisionContext& context,
                                                              const RecordList& records) {
  std::vector<Intent> begun;
  for (const VersionedRecord& change : records) {
    const auto* record = std::get_if<kafka::ConfigRecord>(&change.record);
    if (record == nullptr) continue;
    const TopicImage* topic = context.image.topics.Find(record->resource_name.view());
    DOHLE_CHECK(topic != nullptr && record->name.view() == kafka::kGrowthsProperty);
    begun.push_back({topic->id, topic->name, context.next_offset + (std::ssize(records) - 1),
                     context.now_ms + kMaxPrepareMs});
    intents_[topic->id] = begun.back();
  }
  return begun;
}

std::optional<ApiError> KeyGrowthIntents::Finish(
    const DecisionContext& context, const Intent& intent,
    const kafka::CreatePartitionsRequest::CreatePartitionsTopic& wanted, RecordList* records) {
  DOHLE_CHECK(records->empty());
  const TopicImage* topic = context.image.topics.Find(intent.topic);
  std::optional<kafka::KeyOrder> order = context.image.KeyOrderOf(topic);
  const auto known = intents_.find(intent.topic);
  if (known == intents_.end() || known->second.offset != intent.offset || !order.has_value() ||
      order->growths.stage() != GrowthStage::kPreparing || order->growths.list.back().to != wanted.count)
    return RefuseKeyGrowth(intent.name, "The growth was cancelled while it was being prepared. Try again.");

  std::optional<std::string> obstacle = KeyGrowthObstacle(context, *topic, wanted.count);
  KeyReport::Prepared all;
  std::optional<std::string> missing;
  for (const auto& [id, broker] : context.image.cluster.brokers) {
    const KeyReport& report = reports_[id];
    const auto found = report.prepared.find(intent.topic);
    if (report.metadata_offset < intent.offset || found == report.prepared.end()) {
      missing =
          fmt::format("Broker {} has not confirmed the growth in time. Check it, and try again.", id.value());
      continue;
    }
    all.Add(found->second);
  }
  if (!obstacle.has_value() && missing.has_value() && context.now_ms < intent.deadline_ms)
    return std::nullopt;
  intents_.erase(known);
  if (!obstacle.has_value()) obstacle = missing.has_value() ? missing : UnverifiedPartitioner(*order, all);
  const ApiError error = obstacle.has_value() ? RefuseKeyGrowth(intent.name, *obstacle)
                                              : AppendPreparedPartitions(context, wanted, records);
  if (error.ok()) {
    log::Info("controller",
              "Topic {} grows from {} to {} partitions, which stay closed until their keys have moved.",
              intent.name, order->partitions, wanted.count);
    order->growths.list.back().barriers.resize(static_cast<size_t>(order->partitions));
  } else {
    order->growths.list.pop_back();
  }
  records->push_back(GrowthsRecord(intent.name, order->growths));
  return error;
}

RecordList KeyGrowthIntents::OnReport(const DecisionContext& context, KeyReport report) {
  const MetadataImage& image = context.image;
  if (image.cluster.Broker(report.broker) == nullptr) return {};
  std::erase_if(intents_, [&](const auto& entry) {
    return context.now_ms > entry.second.deadline_ms + kAbandonedIntentMs;
  });
  std::map<std::string, kafka::KeyGrowths> changed;
  for (const auto& [id, findings] : report.prepared) {
    const TopicImage* topic = image.topics.Find(id);
    std::optional<kafka::KeyOrder> order = image.KeyOrderOf(topic);
    if (!order.has_value() || order->growths.stage() != GrowthStage::kPreparing || intents_.contains(id))
      continue;
    log::Info("controller", "Cancelling the growth of topic {}, because its request has ended.", topic->name);
    order->growths.list.pop_back();
    changed[topic->name] = std::move(order->growths);
  }
  for (const KeyReport::Barrier& barrier : report.barriers) {
    const TopicImage* topic = image.topics.Find(barrier.topic);
    const PartitionRegistration* parent = topic == nullptr ? nullptr : topic->Partition(barrier.partition);
    if (parent == nullptr) continue;
    // A later leader may already have accepted more records of the moved keys.
    const bool leads = parent->leader == report.broker && parent->leader_epoch == barrier.leader_epoch;
    if (!leads) continue;
    if (const auto found = changed.find(topic->name); found != changed.end()) {
      StoreBarrier(barrier, found->second);
    } else if (auto order = image.KeyOrderOf(topic);
               order.has_value() && StoreBarrier(barrier, order->growths)) {
      changed[topic->name] = std::move(order->growths);
    }
  }
  const NodeId broker = report.broker;
  reports_[broker] = std::move(report);
  RecordList records;
  for (const auto& [name, growths] : changed) records.push_back(GrowthsRecord(name, growths));
  return records;
}

}  // namespace dohle::controller
