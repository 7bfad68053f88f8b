#include "operator/reconcile/controllers/topic/key_order_plan.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/kafka/key_order.h"
#include "operator/api/fields.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

using api::KeyOrderPhase;

constexpr size_t kMaxKeyOrderEntries = 20;
constexpr absl::Duration kKeySwitchPoll = absl::Seconds(1);

static_assert(static_cast<int>(api::KeyPartitioner::kCrc32) == static_cast<int>(kafka::Partitioner::kCrc32) &&
              static_cast<int>(api::KeyPartitioner::kFnv1a) == static_cast<int>(kafka::Partitioner::kFnv1a));

std::string ObservedSetting(const TopicInput& input, std::string_view name) {
  const auto found = input.configs->find(name);
  return found == input.configs->end() ? "" : found->second;
}

bool IsBeforeSwitchEnd(KeyOrderPhase phase) {
  return phase == KeyOrderPhase::kPreparing || phase == KeyOrderPhase::kSwitching;
}

kafka::PartitionerCheck CheckPartitioner(const api::KeyOrderStatus& order,
                                         const KeyOrderMeasurement& measured) {
  std::optional<kafka::Partitioner> named;
  if (order.partitioner) named = static_cast<kafka::Partitioner>(*order.partitioner);
  return {named, measured.matching_keys, measured.partitions};
}

void ChoosePartitioner(TopicDecision& decision, const TopicInput& input,
                       const KeyOrderMeasurement* measured) {
  std::optional<api::KeyPartitioner>& chosen = decision.status.key_order->partitioner;
  if (const auto declared = input.resource->spec.preserve_key_order->partitioner) {
    chosen = declared;
    return;
  }
  // If the Topic's status was lost, recover the partitioner from the configuration of the Kafka topic.
  const auto stored = kafka::ParsePartitioner(ObservedSetting(input, kafka::kPartitionerProperty));
  if (!chosen && stored) chosen = static_cast<api::KeyPartitioner>(*stored);
  // The brokers refuse another partitioner after a growth.
  if (stored && !ObservedSetting(input, kafka::kGrowthsProperty).empty()) {
    chosen = static_cast<api::KeyPartitioner>(*stored);
    return;
  }
  if (measured == nullptr) return;
  const kafka::PartitionerCheck check = CheckPartitioner(*decision.status.key_order, *measured);
  if (!check.verified || (chosen && check.matching_keys != kafka::kKeysMismatch)) return;
  chosen = static_cast<api::KeyPartitioner>(*check.verified);
  decision.Inform("PartitionerAdopted", "The keys of topic {} match the partitioner {}. Adopted it.",
                  input.resource->KafkaName(), api::Name(*chosen));
}

std::vector<std::string> FirstNames(const std::set<std::string>& clients) {
  std::vector<std::string> names;
  for (const std::string& client : clients) {
    if (names.size() < kMaxKeyOrderEntries) names.push_back(StatusText(client));
  }
  return names;
}

void ReportMeasuredKeyOrder(TopicDecision& decision, const TopicInput& input,
                            const KeyOrderMeasurement& measured) {
  api::KeyOrderStatus& order = *decision.status.key_order;
  const std::string& name = input.resource->KafkaName();
  order.late_records = measured.late_records;
  order.producers_at_risk = FirstNames(measured.producers_at_risk);
  const std::vector<std::string> known_late =
      std::exchange(order.late_producers, FirstNames(measured.late_producers));
  const bool accepted = input.resource->spec.preserve_key_order->late_records == api::LateRecords::kAccept;
  for (const std::string& producer : order.late_producers) {
    if (std::ranges::count(known_late, producer) > 0) continue;
    decision.Warn(
        "LateRecords",
        "The producer {} has sent records to the former partitions of their keys in topic {}. {} That ends "
        "when the producer refreshes its metadata or restarts, unless it chooses the partitions itself.",
        producer, name, accepted ? "They were stored, and may be read out of order." : "They were refused.");
  }
  order.waiting.clear();
  for (const auto& [key, parent] : measured.withheld) {
    if (order.waiting.size() < kMaxKeyOrderEntries) order.waiting.push_back({key.second, key.first, parent});
  }
  const std::vector<std::string> known = std::exchange(order.groups_without_offsets, {});
  for (const std::string& group : measured.groups_without_offsets) {
    if (order.groups_without_offsets.size() == kMaxKeyOrderEntries) break;
    order.groups_without_offsets.push_back(group);
    if (std::ranges::count(known, group) > 0) continue;
    decision.Warn("KeyOrderNotGuaranteed",
                  "Group {} has got new partitions of topic {} although it has committed no offset in the "
                  "topic, so it may read a key out of order. Make the group commit its offsets.",
                  StatusText(group), name);
  }
}

// Returns the phase for a topic whose keys are not being moved to new partitions at present.
KeyOrderPhase PhaseAtRest(const api::KeyOrderStatus& order, const KeyOrderMeasurement* measured) {
  if (measured == nullptr) return IsBeforeSwitchEnd(order.phase) ? KeyOrderPhase::kDraining : order.phase;
  if (!order.waiting.empty()) return KeyOrderPhase::kDraining;
  const kafka::PartitionerCheck check = CheckPartitioner(order, *measured);
  if (check.matching_keys == kafka::kKeysMismatch) return KeyOrderPhase::kMismatch;
  return check.confirmed ? KeyOrderPhase::kReady : KeyOrderPhase::kVerifying;
}

void ReportPhaseChange(TopicDecision& decision, const TopicInput& input, KeyOrderPhase before,
                       const KeyOrderMeasurement* measured) {
  const KeyOrderPhase phase = decision.status.key_order->phase;
  const std::string& name = input.resource->KafkaName();
  if (phase == before || IsBeforeSwitchEnd(phase)) return;
  if (before == KeyOrderPhase::kSwitching)
    decision.Inform("KeysSwitched", "All {} partitions of topic {} accept records.", input.topic->partitions,
                    name);
  if (phase == KeyOrderPhase::kDraining) return;
  if (before == KeyOrderPhase::kSwitching || before == KeyOrderPhase::kDraining)
    decision.Inform("GroupsCaughtUp", "No group waits for a partition of topic {}.", name);
  if (phase != KeyOrderPhase::kMismatch) return;
  DOHLE_CHECK(measured != nullptr);
  const auto verified = CheckPartitioner(*decision.status.key_order, *measured).verified;
  decision.Warn("PartitionerMismatch",
                "Topic {} cannot grow, because keys arrive in unexpected partitions. {}", name,
                verified ? fmt::format("Set spec.preserveKeyOrder.partitioner to {}.",
                                       api::Name(static_cast<api::KeyPartitioner>(*verified)))
                         : std::string("Make all producers use the same standard partitioner. Correct "
                                       "spec.preserveKeyOrder.partitioner if it names another one."));
}

}  // namespace

void ReportKeyOrder(TopicDecision& decision, const TopicInput& input) {
  DOHLE_CHECK(input.topic != nullptr);
  std::optional<api::KeyOrderStatus>& order = decision.status.key_order;
  if (!input.resource->spec.preserve_key_order || input.status->topic_id != decision.status.topic_id)
    order.reset();
  if (!input.resource->spec.preserve_key_order || input.configs == nullptr) return;
  if (!order) order.emplace();
  const KeyOrderPhase before = order->phase;
  const int32_t partitions = input.topic->partitions;
  // The measurement and the topic's description may come from before and after an increase of the partitions.
  // Use the measurement only if both show the same partition count.
  const bool is_current = input.key_order && input.key_order->partitions == partitions;
  const KeyOrderMeasurement* measured = is_current ? &*input.key_order : nullptr;
  ChoosePartitioner(decision, input, measured);
  if (measured != nullptr) ReportMeasuredKeyOrder(decision, input, *measured);
  const std::string text = ObservedSetting(input, kafka::kGrowthsProperty);
  const kafka::KeyGrowths growths = kafka::KeyGrowths::Parse(text, partitions);
  const bool contradictory = (growths.list.empty() && !text.empty()) || partitions < input.status->partitions;
  if (before == KeyOrderPhase::kSwitching && contradictory) {
    order->phase = before;
  } else if (growths.stage() == kafka::KeyGrowth::Stage::kDone) {
    order->phase = PhaseAtRest(*order, measured);
  } else {
    const bool preparing = growths.stage() == kafka::KeyGrowth::Stage::kPreparing;
    order->phase = preparing ? KeyOrderPhase::kPreparing : KeyOrderPhase::kSwitching;
  }
  if (IsBeforeSwitchEnd(order->phase)) decision.requeue_after = kKeySwitchPoll;
  ReportPhaseChange(decision, input, before, measured);
}

void ReportKeySwitch(TopicDecision& decision) {
  if (!decision.grow || !decision.status.key_order) return;
  decision.status.key_order->phase = KeyOrderPhase::kSwitching;
  decision.requeue_after = kKeySwitchPoll;
}

}  // namespace dohle::reconcile
