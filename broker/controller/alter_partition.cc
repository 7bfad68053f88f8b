#include "broker/controller/alter_partition.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/controller/partition_change.h"
#include "broker/controller/replica_lists.h"
#include "broker/metadata/delta.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"

namespace dohle::controller {
namespace {

using metadata::LeaderRecoveryState;
using PartitionData = kafka::AlterPartitionRequest::PartitionData;
using PartitionResult = kafka::AlterPartitionResponse::PartitionData;

constexpr int64_t kAnyEpoch = -1;
constexpr size_t kMaxLoggedRefusals = 20;  // The limit applies to each request.

using IsrMember = kafka::AlterPartitionRequest::BrokerState;

std::vector<IsrMember> WantedIsr(const PartitionData& data, int16_t version) {
  if (version >= 3) return data.new_isr_with_epochs;
  std::vector<IsrMember> isr;
  for (const int32_t id : data.new_isr) isr.push_back({id, kAnyEpoch});
  return isr;
}

Replicas IdsOf(const std::vector<IsrMember>& isr) {
  Replicas ids;
  for (const IsrMember& member : isr) ids.push_back(NodeId(member.broker_id));
  return ids;
}

// Returns whether `isr` consists of distinct replicas of the partition.
bool IsPossibleIsr(const PartitionRegistration& partition, const Replicas& isr) {
  return isr.size() <= partition.replicas.size() && AreDistinct(isr) && ContainsAll(partition.replicas, isr);
}

// A leader that cannot write to its disk may remove itself from the ISR, if the other members are in sync.
// This is an extension: Apache Kafka's leaders never request it, and its controller rejects it.
bool MayLeave(const PartitionRegistration& partition, const Replicas& others) {
  return !others.empty() && ContainsAll(partition.isr, others);
}

// Returns INELIGIBLE_REPLICA if `member` must not be in an ISR.
ApiError CheckEligible(const DecisionContext& context, const PartitionRegistration& partition,
                       const IsrMember& member) {
  const auto ineligible = [&](std::string_view reason) {
    return MakeApiError(ErrorCode::kIneligibleReplica, "replica {} is not eligible for the ISR: {}",
                        member.broker_id, reason);
  };
  const metadata::BrokerRegistration* broker = context.image.cluster.Broker(NodeId(member.broker_id));
  if (broker == nullptr) return ineligible("not registered");
  if (broker->in_controlled_shutdown) return ineligible("shutting down");
  if (broker->fenced) return ineligible("fenced");
  // The failure of a directory changes no partition whose ISR lacks the replica, so the epochs do not reveal it.
  if (!partition.InIsr(broker->id) &&
      !HasOnlineDirectory(context.image, broker->id, partition.DirectoryOf(broker->id)))
    return ineligible("its log directory is offline");
  if (member.broker_epoch == kAnyEpoch || member.broker_epoch == broker->epoch.value() ||
      !DOHLE_RULE(check_broker_epochs))
    return ApiError();
  return ineligible(fmt::format("broker epoch mismatch: requested={} VS expected={}", member.broker_epoch,
                                broker->epoch.value()));
}

// A broker with newer epochs than this controller must look for the new controller. A broker with older
// epochs must catch up with the metadata before it retries.
ApiError CheckEpochs(NodeId broker, const PartitionRegistration& partition, const PartitionData& data) {
  const LeaderEpoch leader_epoch(data.leader_epoch);
  const PartitionEpoch partition_epoch(data.partition_epoch);
  if (leader_epoch > partition.leader_epoch || partition_epoch > partition.partition_epoch) {
    return {ErrorCode::kNotController, "the broker has seen a later epoch than this controller has"};
  }
  if (leader_epoch < partition.leader_epoch) {
    return {ErrorCode::kFencedLeaderEpoch, fmt::format("the current leader epoch is {}, not {}",
                                                       partition.leader_epoch.value(), data.leader_epoch)};
  }
  if (broker != partition.leader) {
    return {ErrorCode::kInvalidRequest, fmt::format("the current leader is {}", partition.leader.value())};
  }
  if (partition_epoch < partition.partition_epoch) {
    return {ErrorCode::kInvalidUpdateVersion,
            fmt::format("the current partition epoch is {}, not {}", partition.partition_epoch.value(),
                        data.partition_epoch)};
  }
  return {};
}

ApiError CheckIsr(const DecisionContext& context, const PartitionRegistration& partition,
                  const PartitionData& data, const std::vector<IsrMember>& wanted) {
  const Replicas isr = IdsOf(wanted);
  if (!IsPossibleIsr(partition, isr)) return {ErrorCode::kInvalidRequest, "it specified an invalid ISR"};
  if (!Contains(isr, partition.leader) && !MayLeave(partition, isr)) {
    return {ErrorCode::kInvalidRequest, "it specified an ISR that doesn't include itself"};
  }
  if (data.leader_recovery_state < 0 || data.leader_recovery_state > 1) {
    return {ErrorCode::kInvalidRequest, "it specified an unknown leader recovery state"};
  }
  const auto recovery = static_cast<LeaderRecoveryState>(data.leader_recovery_state);
  if (recovery == LeaderRecoveryState::kRecovering && isr.size() > 1) {
    return {
        ErrorCode::kInvalidRequest,
        "the ISR has more than one replica while the leader is still recovering from an unclean election"};
  }
  if (recovery == LeaderRecoveryState::kRecovering &&
      partition.leader_recovery_state == LeaderRecoveryState::kRecovered) {
    return {ErrorCode::kInvalidRequest, "the leader recovery state cannot change back to RECOVERING"};
  }
  for (const IsrMember& member : wanted) DOHLE_RETURN_IF_API_ERROR(CheckEligible(context, partition, member));
  return {};
}

class PartitionAlteration {
 public:
  PartitionAlteration(const DecisionContext& context, const kafka::AlterPartitionRequest& request,
                      int16_t version)
      : context_(context), broker_(request.broker_id), version_(version) {}

  // Writes the state of the partition after the change to `result`, or returns an error.
  ApiError Alter(const TopicImage& topic, const ElectionSettings& settings, const PartitionData& data,
                 PartitionResult* result) {
    const std::vector<IsrMember> isr = WantedIsr(data, version_);
    const PartitionIndex index(data.partition_index);
    if (const ApiError error = Check(topic, data, isr); !error.ok()) {
      if (++refusals_ <= kMaxLoggedRefusals) {
        log::LimitedInfo("controller", "Rejected the AlterPartition request of broker {} for {}-{}: {}",
                         broker_.value(), topic.name, data.partition_index, error.message.value_or(""));
      }
      return error;
    }
    PartitionRegistration after = *topic.Partition(index);
    DOHLE_RETURN_IF_API_ERROR(
        Change({topic, index, *topic.Partition(index), settings}, data, IdsOf(isr), &after));
    // The sender adopts this state, so it must still be the leader, and its epochs must not decrease.
    DOHLE_CHECK(after.leader == broker_);
    DOHLE_CHECK(after.leader_epoch.value() >= data.leader_epoch);
    DOHLE_CHECK(after.partition_epoch.value() >= data.partition_epoch);
    result->leader_id = after.leader.value();
    result->leader_epoch = after.leader_epoch.value();
    result->isr = ToIds(after.isr);
    result->leader_recovery_state = static_cast<int8_t>(after.leader_recovery_state);
    result->partition_epoch = after.partition_epoch.value();
    return ApiError();
  }

  RecordList TakeRecords() {
    DOHLE_CHECK(records_.size() <= altered_.size());  // Each partition changes at most once.
    return std::move(records_);
  }

 private:
  ApiError Check(const TopicImage& topic, const PartitionData& data, const std::vector<IsrMember>& isr) {
    const PartitionRegistration* partition = topic.Partition(PartitionIndex(data.partition_index));
    if (partition == nullptr) return {ErrorCode::kUnknownTopicOrPartition, "there is no such partition"};
    DOHLE_RETURN_IF_API_ERROR(CheckEpochs(broker_, *partition, data));
    DOHLE_RETURN_IF_API_ERROR(CheckIsr(context_, *partition, data, isr));
    // A second change would be based on a partition epoch that the first change has made stale.
    if (altered_.emplace(topic.id, data.partition_index).second) return ApiError();
    return {ErrorCode::kInvalidRequest, "the request names the partition more than once"};
  }

  ApiError Change(const PartitionView& partition, const PartitionData& data, const Replicas& isr,
                  PartitionRegistration* after) {
    // A leader that leaves the ISR cannot write to its disk, so it cannot be elected again. It still has
    // all records, so it must not be replaced by an unclean election.
    const bool leaves = !Contains(isr, broker_);
    const auto recovery = static_cast<LeaderRecoveryState>(data.leader_recovery_state);
    // A leader confirms the sync of the replicas with a request that changes nothing.
    const bool confirms = std::ranges::is_permutation(isr, partition.state.isr) &&
                          recovery == partition.state.leader_recovery_state;
    const PartitionChange change{.election = leaves ? Election::kOnline : AllowedElection(partition.settings),
                                 .broker = {.removed = leaves ? broker_ : kNoNode},
                                 .isr = isr,
                                 .leader_recovery_state = recovery,
                                 .replicas_synced = confirms};
    if (!AppendPartitionChange(context_, partition, change, &records_)) return ApiError();
    // The record was built here, so it is valid.
    (void)metadata::Apply(std::get<kafka::PartitionChangeRecord>(records_.back().record), after);
    // A leader that can only serve reads is better than no leader.
    if (after->leader == kNoNode && leaves) {
      records_.pop_back();
      return ApiError(ErrorCode::kIneligibleReplica);
    }
    if (IsReassigning(partition.state) && !IsReassigning(*after)) {
      log::Info("controller", "The reassignment of {}-{} is complete.", partition.topic.name,
                data.partition_index);
    }
    // The leader may have been replaced, for example by a completed reassignment. It must then get the new
    // state from the metadata.
    return after->leader == broker_ ? ApiError() : ApiError(ErrorCode::kNewLeaderElected);
  }

  const DecisionContext& context_;
  const NodeId broker_;
  const int16_t version_;
  RecordList records_;
  std::set<std::pair<TopicId, int32_t>> altered_;
  size_t refusals_ = 0;
};

}  // namespace

Decision<kafka::AlterPartitionResponse> AlterPartition(const DecisionContext& context,
                                                       const kafka::AlterPartitionRequest& request,
                                                       int16_t version) {
  Decision<kafka::AlterPartitionResponse> decision;
  if (request.topics.empty()) return decision;  // Apache Kafka does not check the sender of an empty request.
  const ApiError stale =
      CheckBrokerEpoch(context, NodeId(request.broker_id), BrokerEpoch(request.broker_epoch));
  if (!stale.ok()) return Reject<kafka::AlterPartitionResponse>(stale);
  PartitionAlteration alteration(context, request, version);
  for (const auto& wanted : request.topics) {
    auto& topic_result = decision.response.topics.emplace_back();
    topic_result.topic_id = wanted.topic_id;
    const TopicImage* topic = context.image.topics.Find(wanted.topic_id);
    const ElectionSettings settings =
        topic == nullptr ? ElectionSettings() : ElectionSettingsOf(context, *topic);
    for (const PartitionData& data : wanted.partitions) {
      PartitionResult& result = topic_result.partitions.emplace_back();
      result.partition_index = data.partition_index;
      SetError(topic == nullptr ? ApiError(ErrorCode::kUnknownTopicId)
                                : alteration.Alter(*topic, settings, data, &result),
               &result);
    }
    DOHLE_CHECK(topic_result.partitions.size() == wanted.partitions.size());
  }
  DOHLE_CHECK(decision.response.topics.size() == request.topics.size());
  decision.records = alteration.TakeRecords();
  return decision;
}

}  // namespace dohle::controller
