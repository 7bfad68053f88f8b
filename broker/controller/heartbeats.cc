#include "broker/controller/heartbeats.h"

#include <algorithm>

#include "broker/controller/elections.h"
#include "broker/controller/min_isr.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/request_limits.h"

namespace dohle::controller {
namespace {

using metadata::BrokerRegistration;

constexpr int16_t kCordonedLogDirs = 30;  // 4.3-IV0

// Returns a record for `broker` that changes nothing yet.
kafka::BrokerRegistrationChangeRecord RegistrationChange(const BrokerRegistration& broker) {
  kafka::BrokerRegistrationChangeRecord record;
  record.broker_id = broker.id.value();
  record.broker_epoch = broker.epoch.value();
  return record;
}

VersionedRecord FencingRecord(const BrokerRegistration& broker, bool fence) {
  auto record = RegistrationChange(broker);
  record.fenced = fence ? 1 : -1;
  return {std::move(record), 0};
}

enum class State { kFenced, kUnfenced, kControlledShutdown, kShutdownNow };

State CurrentState(const BrokerRegistration& broker) {
  if (broker.fenced) return State::kFenced;
  return broker.in_controlled_shutdown ? State::kControlledShutdown : State::kUnfenced;
}

// Returns whether the heartbeat reports a failed directory that the registration still lists as online. The
// broker stays fenced until that is recorded, so that no replica in this directory is elected.
bool ReportsNewOfflineDirectory(const BrokerRegistration& broker, const std::vector<DirectoryId>& offline) {
  return std::ranges::any_of(offline, [&](const DirectoryId& id) { return Contains(broker.log_dirs, id); });
}

State NextState(const DecisionContext& context, const BrokerSessions& sessions,
                const BrokerRegistration& broker, Offset registration_offset,
                const kafka::BrokerHeartbeatRequest& request, bool must_fence) {
  // A broker that applies no metadata would never serve the partitions that it is given to lead.
  const bool fence = must_fence || request.want_fence ||
                     sessions.IsStalled(broker.id, request.current_metadata_offset, context.now_ms);
  switch (CurrentState(broker)) {
    case State::kFenced:
      if (request.want_shut_down) return State::kShutdownNow;
      if (fence || ReportsNewOfflineDirectory(broker, request.offline_log_dirs)) return State::kFenced;
      return Offset(request.current_metadata_offset) >= registration_offset ? State::kUnfenced
                                                                            : State::kFenced;
    case State::kUnfenced:
      if (fence) return request.want_shut_down ? State::kShutdownNow : State::kFenced;
      if (!request.want_shut_down) return State::kUnfenced;
      return LeadsAny(context.image, broker.id) ? State::kControlledShutdown : State::kShutdownNow;
    case State::kControlledShutdown:
    case State::kShutdownNow:
      break;
  }
  if (LeadsAny(context.image, broker.id)) return State::kControlledShutdown;
  return sessions.AllBrokersPassedShutdownOffset(context.image, broker.id) ? State::kShutdownNow
                                                                           : State::kControlledShutdown;
}

bool AppendControlledShutdown(const DecisionContext& context, const BrokerRegistration& broker,
                              RecordList* records) {
  DOHLE_CHECK(!broker.fenced);
  if (!broker.in_controlled_shutdown) {
    auto record = RegistrationChange(broker);
    record.in_controlled_shutdown = 1;
    records->push_back({std::move(record), 1});
  }
  return RemoveFromIsrs(context, broker.id, records);
}

bool AppendUnfencing(const DecisionContext& context, const BrokerRegistration& broker, RecordList* records) {
  DOHLE_CHECK(broker.fenced);
  records->push_back(FencingRecord(broker, false));
  const auto is_leaderless = [](const PartitionRegistration& partition) {
    return partition.leader == kNoNode;
  };
  return ApplyBrokerChange(context, {.added = broker.id}, is_leaderless, records);
}

// Removes the replicas in failed directories from their ISRs (KIP-858). Returns false if the batch is full.
bool AppendOfflineDirectories(const DecisionContext& context, const BrokerRegistration& broker,
                              const std::vector<DirectoryId>& offline, RecordList* records) {
  std::vector<DirectoryId> online = Without(broker.log_dirs, offline);
  if (online.size() == broker.log_dirs.size()) return true;
  const auto is_offline = [&](const PartitionRegistration& partition) {
    const DirectoryId dir = partition.DirectoryOf(broker.id);
    return partition.HasReplica(broker.id) && dir != kUnassignedDirectory && Contains(offline, dir);
  };
  if (!ApplyBrokerChange(context, {.removed = broker.id}, is_offline, records)) return false;
  auto record = RegistrationChange(broker);
  record.log_dirs = std::move(online);
  records->push_back({std::move(record), 2});
  return true;
}

void AppendCordonedDirectories(const BrokerRegistration& broker, const std::vector<DirectoryId>& cordoned,
                               RecordList* records) {
  if (broker.cordoned_log_dirs.has_value() && Sorted(*broker.cordoned_log_dirs) == Sorted(cordoned)) return;
  auto record = RegistrationChange(broker);
  record.cordoned_log_dirs = cordoned;
  records->push_back({std::move(record), 3});
}

ApiError CheckHeartbeat(const DecisionContext& context, const kafka::BrokerHeartbeatRequest& request) {
  DOHLE_RETURN_IF_API_ERROR(
      CheckBrokerEpoch(context, NodeId(request.broker_id), BrokerEpoch(request.broker_epoch)));
  if (request.offline_log_dirs.size() > kMaxLogDirectories ||
      (request.cordoned_log_dirs.has_value() && request.cordoned_log_dirs->size() > kMaxLogDirectories)) {
    return ApiError(ErrorCode::kInvalidRequest);
  }
  // A broker that has really read beyond the end of this log has fetched from a newer controller.
  if (Offset(request.current_metadata_offset) > context.next_offset)
    return ApiError(ErrorCode::kNotController);
  return ApiError();
}

void AppendTransition(const DecisionContext& context, const BrokerRegistration& broker, State next,
                      HeartbeatDecision* decision) {
  // A controlled shutdown is repeated on every heartbeat until the last leadership has moved.
  if (next == CurrentState(broker) && next != State::kControlledShutdown) return;
  switch (next) {
    case State::kFenced:
    case State::kShutdownNow:
      if (!broker.fenced) decision->more = !FenceBroker(context, broker.id, &decision->records);
      break;
    case State::kUnfenced:
      decision->has_more_elections = !AppendUnfencing(context, broker, &decision->records);
      break;
    case State::kControlledShutdown:
      decision->more = !AppendControlledShutdown(context, broker, &decision->records);
      decision->moves_leaders = !decision->records.empty();
      break;
  }
}

}  // namespace

HeartbeatDecision DecideHeartbeat(const DecisionContext& context, const BrokerSessions& sessions,
                                  Offset registration_offset, const kafka::BrokerHeartbeatRequest& request,
                                  bool must_fence) {
  if (const ApiError error = CheckHeartbeat(context, request); !error.ok()) {
    return {Reject<kafka::BrokerHeartbeatResponse>(error)};
  }
  HeartbeatDecision decision;
  const BrokerRegistration& broker = *context.image.cluster.Broker(NodeId(request.broker_id));
  const State next = NextState(context, sessions, broker, registration_offset, request, must_fence);
  // A controlled shutdown cannot be undone, and only the broker itself may start one.
  DOHLE_CHECK(CurrentState(broker) != State::kControlledShutdown || next != State::kUnfenced);
  DOHLE_CHECK(next != State::kShutdownNow || request.want_shut_down || broker.in_controlled_shutdown);
  AppendTransition(context, broker, next, &decision);
  // An unfencing is never repeated, because the next decision would no longer see a fenced broker.
  DOHLE_CHECK(!decision.more || !broker.fenced);
  RecordList* records = &decision.records;
  if (!decision.more && context.metadata_version() >= kDirectoryAssignmentVersion) {
    decision.more = !AppendOfflineDirectories(context, broker, request.offline_log_dirs, records);
  }
  if (!decision.more && context.metadata_version() >= kCordonedLogDirs &&
      request.cordoned_log_dirs.has_value()) {
    AppendCordonedDirectories(broker, *request.cordoned_log_dirs, records);
  }
  decision.response.is_caught_up = Offset(request.current_metadata_offset) >= registration_offset;
  decision.response.is_fenced = next == State::kFenced || next == State::kShutdownNow;
  decision.response.should_shut_down = next == State::kShutdownNow;
  // A broker that has not applied its own registration could lead with the state of its previous process.
  DOHLE_CHECK(!broker.fenced || decision.response.is_fenced || decision.response.is_caught_up);
  return decision;
}

bool IsDispensable(const DecisionContext& context, NodeId broker) {
  const auto has_replica = [broker](const PartitionRegistration& state) { return state.HasReplica(broker); };
  const auto remains = [&](NodeId id) { return id != broker && context.image.cluster.IsActive(id); };
  return VisitPartitions(context, has_replica, [&](const PartitionView& partition) {
    const PartitionRegistration& state = partition.state;
    // The followers of a lossy leader may have left the ISR, and catch up after its fencing. Under another leader,
    // they lag for their own reasons, and may never catch up.
    const Replicas& successors = state.leader == broker ? state.replicas : state.isr;
    return (std::ranges::any_of(state.isr, remains) || std::ranges::any_of(state.elr, remains)) &&
           std::ranges::count_if(successors, remains) >= EffectiveMinIsr(partition);
  });
}

bool FenceBroker(const DecisionContext& context, NodeId id, RecordList* records) {
  const BrokerRegistration* broker = context.image.cluster.Broker(id);
  DOHLE_CHECK(broker != nullptr);
  if (!RemoveFromIsrs(context, id, records)) return false;
  records->push_back(FencingRecord(*broker, true));
  return true;
}

}  // namespace dohle::controller
