#include "broker/controller/restart_permits.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/controller/min_isr.h"
#include "broker/controller/replica_lists.h"
#include "lib/base/parse_number.h"
#include "lib/base/rule.h"

namespace dohle::controller {
namespace {

using metadata::ConfigResourceType;

ApiError Refused(std::string reason) { return ApiError(ErrorCode::kPolicyViolation, std::move(reason)); }

// The set of nodes that are down or may be stopped at any moment, including the node that requests a permit.
class UnavailableNodes {
 public:
  UnavailableNodes(const DecisionContext& context, NodeId broker) : broker_(broker), image_(context.image) {
    for (const auto& [id, registration] : context.image.cluster.brokers) {
      if (id != broker && HoldsPermit(context, id)) permits_.push_back(id);
    }
    for (const auto& [id, registration] : context.image.cluster.controllers) {
      const bool seen = context.image.cluster.Broker(id) != nullptr;
      if (id != broker && !seen && HoldsPermit(context, id)) permits_.push_back(id);
    }
    // The complaints of the node itself do not count, because its restart may be the repair.
    for (const VoterState& voter : context.voters) {
      for (const NodeId from : voter.unreachable_from) {
        if (from != broker && voter.caught_up && !Has(voter.id)) unreachable_.emplace(voter.id, from);
      }
    }
  }

  const std::vector<NodeId>& permits() const { return permits_; }
  bool Has(NodeId id) const {
    if (id == broker_ || Contains(permits_, id) || unreachable_.contains(id)) return true;
    return image_.cluster.Broker(id) != nullptr && !image_.cluster.IsActive(id);
  }
  // Returns a text such as "broker 3" or "broker 3 while other nodes (1, 2) hold restart permits".
  std::string Text() const {
    std::string others;
    for (const NodeId id : permits_) others += fmt::format("{}{}", others.empty() ? "" : ", ", id.value());
    const char* kind = image_.cluster.Broker(broker_) == nullptr ? "controller" : "broker";
    if (!unreachable_.empty()) {
      const auto [voter, from] = *unreachable_.begin();
      return fmt::format("{} {} while node {} cannot reach node {}", kind, broker_.value(), from.value(),
                         voter.value());
    }
    if (others.empty()) return fmt::format("{} {}", kind, broker_.value());
    return fmt::format("{} {} while other nodes ({}) hold restart permits", kind, broker_.value(), others);
  }

 private:
  const NodeId broker_;
  const MetadataImage& image_;
  std::vector<NodeId> permits_;
  std::map<NodeId, NodeId> unreachable_;  // Maps a voter to one of the nodes that cannot reach it.
};

ApiError CheckPartition(const UnavailableNodes& unavailable, const PartitionView& partition) {
  const int32_t min_isr = EffectiveMinIsr(partition);
  const auto left =
      std::ranges::count_if(partition.state.isr, [&](NodeId id) { return !unavailable.Has(id); });
  DOHLE_CHECK(left < std::ssize(partition.state.isr));  // The node that is restarted does not count.
  if (left >= min_isr || !DOHLE_RULE(restart_waits_for_replicas)) return ApiError();
  const int64_t replicas = std::ssize(partition.state.replicas);
  // This partition cannot tolerate any restart, so it is enough that no other replica is down.
  if (replicas <= min_isr && left == replicas - 1 && unavailable.permits().empty()) return ApiError();
  return Refused(fmt::format(
      "Restarting {} would leave partition {}-{} with {} in-sync replica(s), but min.insync.replicas is {}.",
      unavailable.Text(), partition.topic.name, partition.index.value(), left, min_isr));
}

ApiError CheckVoters(const DecisionContext& context, const UnavailableNodes& unavailable, NodeId broker) {
  const auto is_broker = [&](const VoterState& voter) { return voter.id == broker; };
  if (std::none_of(context.voters.begin(), context.voters.end(), is_broker)) return ApiError();
  const auto left = static_cast<size_t>(
      std::count_if(context.voters.begin(), context.voters.end(),
                    [&](const VoterState& voter) { return voter.caught_up && !unavailable.Has(voter.id); }));
  const size_t voters = context.voters.size();
  DOHLE_CHECK(left < voters);
  if (left > voters / 2) return ApiError();
  if (voters <= 2 && left == voters - 1 && unavailable.permits().empty()) return ApiError();
  return Refused(
      fmt::format("Restarting {} would leave the metadata quorum without a majority: only {} of {} voters "
                  "would be available and caught up.",
                  unavailable.Text(), left, voters));
}

// Returns the duration of the permit of `node`, or 0 if it has none.
int64_t PermitDurationMs(const MetadataImage& image, NodeId node) {
  const auto& configs = image.configs.Find(ConfigResourceType::kBroker, std::to_string(node.value()));
  const auto found = configs.find(kRestartPermit);
  if (found == configs.end()) return 0;
  return std::clamp<int64_t>(ParseNumber<int64_t>(found->second).value_or(0), 0, kMaxPermitMs);
}

}  // namespace

bool HoldsPermit(const DecisionContext& context, NodeId broker) {
  return PermitDurationMs(context.image, broker) > 0;
}

ApiError CheckPermit(const DecisionContext& context, NodeId broker, std::string_view duration_ms) {
  const std::optional<int64_t> duration = ParseNumber<int64_t>(duration_ms);
  if (!duration.has_value()) {
    return MakeApiError(ErrorCode::kInvalidConfig, "{} must be a duration in milliseconds, but it is '{}'.",
                        kRestartPermit, duration_ms);
  }
  if (*duration <= 0) return ApiError();  // The client releases the permit.
  if (*duration > kMaxPermitMs)
    return Refused(
        fmt::format("A restart permit can last at most {} ms, not {} ms.", kMaxPermitMs, *duration));
  const UnavailableNodes unavailable(context, broker);
  DOHLE_RETURN_IF_API_ERROR(CheckVoters(context, unavailable, broker));
  ApiError error;
  const auto in_isr = [broker](const PartitionRegistration& partition) { return partition.InIsr(broker); };
  VisitPartitions(context, in_isr, [&](const PartitionView& partition) {
    error = CheckPartition(unavailable, partition);
    return error.ok();
  });
  return error;
}

void AppendEndOfPermit(const MetadataImage& image, NodeId broker, RecordList* records) {
  const std::string name = std::to_string(broker.value());
  if (!image.configs.Find(ConfigResourceType::kBroker, name).contains(kRestartPermit)) return;
  records->push_back(ConfigChange({ConfigResourceType::kBroker, name}, kRestartPermit, std::nullopt));
}

void PermitTimers::OnRecords(const DecisionContext& context, const RecordList& records) {
  for (const VersionedRecord& each : records) {
    const auto* record = std::get_if<kafka::ConfigRecord>(&each.record);
    if (record != nullptr && record->name.view() == kRestartPermit)
      granted_ms_[std::string(record->resource_name.view())] = context.now_ms;
  }
}

std::optional<int64_t> PermitTimers::Expire(const DecisionContext& context, RecordList* records) {
  std::map<std::string, int64_t> before = std::exchange(granted_ms_, {});
  std::optional<int64_t> next_ms;
  const auto check = [&](NodeId node) {
    const int64_t duration_ms = PermitDurationMs(context.image, node);
    if (duration_ms == 0) return;
    const auto granted = *before.try_emplace(std::to_string(node.value()), context.now_ms).first;
    // A node can be both a broker and a controller.
    if (!granted_ms_.insert(granted).second) return;
    const int64_t expiry_ms = granted.second + duration_ms;
    if (expiry_ms <= context.now_ms) return AppendEndOfPermit(context.image, node, records);
    next_ms = std::min(next_ms.value_or(expiry_ms), expiry_ms);
  };
  for (const auto& [id, registration] : context.image.cluster.brokers) check(id);
  for (const auto& [id, registration] : context.image.cluster.controllers) check(id);
  return next_ms;
}

}  // namespace dohle::controller
