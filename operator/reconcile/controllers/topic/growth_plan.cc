#include "operator/reconcile/controllers/topic/growth_plan.h"

#include <fmt/format.h>

#include "lib/base/check.h"

namespace dohle::reconcile {
namespace {

// Kubernetes limits the note of an event to 1,024 bytes.
constexpr size_t kMaxGroupListBytes = 300;

std::string ListGroupNames(const std::set<std::string>& groups) {
  std::string text;
  size_t listed = 0;
  for (const std::string& group : groups) {
    if (listed > 0 && text.size() + group.size() > kMaxGroupListBytes) break;
    text += fmt::format("{}{}", listed++ == 0 ? "" : ", ", group);
  }
  if (listed < groups.size()) text += fmt::format(" and {} more", groups.size() - listed);
  return text;
}

// The status is written after the partitions are added. If the topic has more partitions than the status
// records, and the Topic allows that many, then the operator was probably interrupted between the two steps.
bool WasGrowthInterrupted(const TopicInput& input) {
  const api::TopicSpec& spec = input.resource->spec;
  const int32_t allowed =
      spec.autoscaling ? spec.autoscaling->max_partitions : DesiredPartitions(spec, std::nullopt);
  const int32_t recorded = input.status->partitions;
  return input.status->topic_id == ToString(input.topic->id) && recorded > 0 &&
         recorded < input.topic->partitions && input.topic->partitions <= allowed;
}

}  // namespace

std::optional<PartitionGrowth> PlanGrowth(const TopicInput& input, const TopicDecision& decision) {
  if (input.topic == nullptr) return std::nullopt;
  const int32_t existing = input.topic->partitions;
  // If the Topic does not manage its Kafka topic, for example after a conflict, the decision does not update
  // status.partitions. The difference then does not indicate an interrupted growth.
  const bool interrupted = decision.status.partitions >= existing && WasGrowthInterrupted(input);
  if (!decision.grow && !interrupted) return std::nullopt;
  DOHLE_CHECK(!decision.grow || decision.grow->partitions > existing);
  return PartitionGrowth{.topic = input.resource->KafkaName(),
                         .topic_id = input.topic->id,
                         .first_new = interrupted ? input.status->partitions : existing,
                         .existing = existing,
                         .wanted = decision.grow ? decision.grow->partitions : existing};
}

std::vector<int32_t> PartitionsWithoutOffset(const PartitionGrowth& growth,
                                             const std::vector<kafka::client::CommittedOffset>& committed) {
  DOHLE_CHECK(growth.first_new <= growth.existing && growth.existing <= growth.wanted);
  std::set<int32_t> with_offset;
  for (const kafka::client::CommittedOffset& offset : committed) {
    if (offset.topic == growth.topic) with_offset.insert(offset.partition);
  }
  std::vector<int32_t> missing;
  for (int32_t partition = growth.first_new; partition < growth.wanted; ++partition) {
    if (!with_offset.contains(partition)) missing.push_back(partition);
  }
  return missing;
}

std::optional<ResourceEvent> DescribeRisk(const PartitionGrowth& growth, const GroupsAtRisk& risk) {
  if (risk.groups.empty() && risk.lookup.ok()) return std::nullopt;
  std::string note = fmt::format(
      "Topic {} grew from {} to {} partitions, and consumers with auto.offset.reset=latest may skip the "
      "first records of the new partitions.",
      growth.topic, growth.first_new, growth.wanted);
  if (!risk.groups.empty()) {
    note += fmt::format(" These consumer groups are at risk: {}.", ListGroupNames(risk.groups));
  }
  note +=
      " Apache Kafka cannot set the offsets of a group that has members. To "
      "read the skipped records, stop the group and reset its offsets for the new partitions to the earliest "
      "offset.";
  if (!risk.lookup.ok()) {
    note += fmt::format(" Some groups could not be examined: {}", Message(risk.lookup));
  }
  return ResourceEvent{.warning = true, .reason = "ConsumerGroupsAtRisk", .note = std::move(note)};
}

}  // namespace dohle::reconcile
