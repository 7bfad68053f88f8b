#include "broker/server/node/alter_partition_sender.h"

#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "broker/server/node/controller_channel.h"
#include "broker/server/node/own_broker_epoch.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"

namespace dohle::server {
namespace {

using kafka::AlterPartitionRequest;
using kafka::AlterPartitionResponse;
using replica::IsrProposal;
using replica::IsrUpdateResult;

constexpr absl::Duration kAlterPartitionTimeout = absl::Minutes(1);
constexpr absl::Duration kPause = absl::Milliseconds(50);
constexpr size_t kMaxProposalsPerRequest = 10'000;  // The maximum number of partitions in one request.

using PartitionKey = std::pair<TopicId, PartitionIndex>;

PartitionKey KeyOf(const IsrProposal& proposal) { return {proposal.topic_id, proposal.partition.partition}; }

AlterPartitionRequest::PartitionData ToData(const IsrProposal& proposal) {
  AlterPartitionRequest::PartitionData data;
  data.partition_index = proposal.partition.partition.value();
  data.leader_epoch = proposal.leader_epoch.value();
  data.partition_epoch = proposal.partition_epoch.value();
  data.leader_recovery_state = proposal.recovered ? 0 : 1;
  for (const replica::IsrMember& member : proposal.in_sync_replicas) {
    data.new_isr.push_back(member.id.value());
    data.new_isr_with_epochs.push_back({member.id.value(), member.epoch.value()});
  }
  return data;
}

IsrUpdateResult ToResult(const AlterPartitionResponse::PartitionData& data) {
  IsrUpdateResult outcome;
  outcome.error = static_cast<kafka::ErrorCode>(data.error_code);
  outcome.leader = NodeId(data.leader_id);
  outcome.leader_epoch = LeaderEpoch(data.leader_epoch);
  outcome.partition_epoch = PartitionEpoch(data.partition_epoch);
  for (const int32_t id : data.isr) outcome.in_sync_replicas.push_back(NodeId(id));
  outcome.recovered = data.leader_recovery_state == 0;
  return outcome;
}

Status Stopped() { return MakeStatus(StatusCode::kCancelled, "this node is stopping"); }

}  // namespace

env::Task<StatusOr<IsrUpdateResult>> AlterPartitionSender::Propose(IsrProposal proposal) {
  auto outcome = std::make_shared<env::OneShot<StatusOr<IsrUpdateResult>>>();
  PendingProposal waiting{std::move(proposal), outcome};
  env::Spawn(*env_.executors.front(), Add(std::move(waiting)));
  std::optional<StatusOr<IsrUpdateResult>> result = co_await outcome->WaitForever();
  DOHLE_CHECK(result.has_value());
  co_return std::move(*result);
}

env::Task<void> AlterPartitionSender::Add(PendingProposal waiting) {
  DOHLE_CHECK(env::Executor::Current() == env_.executors.front());
  if (stopped_) {
    waiting.outcome->Set(Stopped());
    co_return;
  }
  waiting_.push_back(std::move(waiting));
  if (!std::exchange(sending_, true)) co_await SendAll();
}

std::vector<AlterPartitionSender::PendingProposal> AlterPartitionSender::TakeBatch() {
  std::vector<PendingProposal> batch;
  std::deque<PendingProposal> later;
  std::set<PartitionKey> taken;
  for (PendingProposal& waiting : waiting_) {
    const bool fits = batch.size() < kMaxProposalsPerRequest && taken.insert(KeyOf(waiting.proposal)).second;
    if (fits) {
      batch.push_back(std::move(waiting));
    } else {
      later.push_back(std::move(waiting));
    }
  }
  waiting_ = std::move(later);
  return batch;
}

env::Task<void> AlterPartitionSender::SendAll() {
  while (!waiting_.empty() && !stopped_) {
    std::vector<PendingProposal> batch = TakeBatch();
    DOHLE_CHECK(sending_ && !batch.empty() && batch.size() <= kMaxProposalsPerRequest);
    AlterPartitionRequest request;
    request.broker_id = node_id_.value();
    request.broker_epoch = epoch_.Get().value();
    std::map<TopicId, size_t> topics;
    for (const PendingProposal& waiting : batch) {
      const auto [at, fresh] = topics.emplace(waiting.proposal.topic_id, request.topics.size());
      if (fresh) request.topics.emplace_back().topic_id = waiting.proposal.topic_id;
      request.topics[at->second].partitions.push_back(ToData(waiting.proposal));
    }
    const auto result = co_await controller_.Call<AlterPartitionResponse>(request, kAlterPartitionTimeout);
    if (result.ok() && result->message.error_code == 0) {
      const size_t queued = waiting_.size();
      CompleteBatch(std::move(batch), result->message);
      // Proposals that the response omits are queued again. Without a pause, they could cause a busy loop.
      if (waiting_.size() > queued) co_await controller_.WaitForChange(kPause);
      continue;
    }
    waiting_.insert(waiting_.begin(), std::make_move_iterator(batch.begin()),
                    std::make_move_iterator(batch.end()));
    if (absl::IsCancelled(result.status())) {
      stopped_ = true;
      break;
    }
    // STALE_BROKER_EPOCH is retried too, because the broker will register again and get a new epoch.
    log::Warning("server",
                 "The AlterPartition request to the active controller failed and will be retried: {}",
                 result.ok() ? kafka::Name(static_cast<kafka::ErrorCode>(result->message.error_code))
                             : Message(result.status()));
    co_await controller_.WaitForChange(kPause);
  }
  DOHLE_CHECK(waiting_.empty() || stopped_);
  sending_ = false;
  if (stopped_) CancelAll();
}

void AlterPartitionSender::CompleteBatch(std::vector<PendingProposal> batch,
                                         const AlterPartitionResponse& response) {
  std::map<PartitionKey, const AlterPartitionResponse::PartitionData*> results;
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      results.emplace(PartitionKey(topic.topic_id, PartitionIndex(partition.partition_index)), &partition);
    }
  }
  for (PendingProposal& waiting : batch) {
    const auto found = results.find(KeyOf(waiting.proposal));
    if (found == results.end()) {
      waiting_.push_back(std::move(waiting));
    } else {
      waiting.outcome->Set(ToResult(*found->second));
    }
  }
}

void AlterPartitionSender::CancelAll() {
  DOHLE_CHECK(stopped_);
  for (const PendingProposal& waiting : std::exchange(waiting_, {})) waiting.outcome->Set(Stopped());
}

void AlterPartitionSender::Stop() {
  stopped_ = true;
  CancelAll();
}

}  // namespace dohle::server
