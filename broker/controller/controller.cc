#include "broker/controller/controller.h"

#include <algorithm>

#include "broker/controller/alter_partition.h"
#include "broker/controller/configs.h"
#include "broker/controller/decision_runner.h"
#include "broker/controller/delegation_tokens.h"
#include "broker/controller/describe_quorum.h"
#include "broker/controller/directories.h"
#include "broker/controller/elections.h"
#include "broker/controller/features.h"
#include "broker/controller/heartbeats.h"
#include "broker/controller/key_growth.h"
#include "broker/controller/periodic_tasks.h"
#include "broker/controller/producer_ids.h"
#include "broker/controller/registrations.h"
#include "broker/controller/request_limits.h"
#include "lib/base/log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/messages/unregister_broker_request.h"
#include "lib/kafka/messages/unregister_controller_request.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::controller {
namespace {

bool SetsUncleanElection(const RecordList& records) {
  return std::any_of(records.begin(), records.end(), [](const VersionedRecord& record) {
    const auto* config = std::get_if<kafka::ConfigRecord>(&record.record);
    return config != nullptr && config->name.view() == kUncleanElectionProperty;
  });
}

// Returns whether the records of an AlterPartition request replace `leader` without completing a reassignment.
bool HandsOver(int32_t leader, const RecordList& records) {
  return std::ranges::any_of(records, [leader](const VersionedRecord& record) {
    const auto* change = std::get_if<kafka::PartitionChangeRecord>(&record.record);
    return change != nullptr && change->leader >= 0 && change->leader != leader &&
           !change->replicas.has_value();
  });
}

// Returns the offset that the last record of `changes` will get.
Offset LastOffset(const DecisionContext& context, const Changes& changes) {
  DOHLE_CHECK(!changes.records.empty());
  return context.next_offset + (static_cast<int64_t>(changes.records.size()) - 1);
}

// Withdraws the announcements of replacements that an earlier controller has not begun. A replacement that has begun
// has no announcement any more, and one that is retried makes a new one.
void WithdrawAnnouncedReplacements(const MetadataImage& image, RecordList* records) {
  for (const auto& [key, values] : image.configs.by_resource) {
    if (records->size() >= kMaxRecordsPerBatch) return;
    if (!values.contains(kafka::kRestorePendingProperty)) continue;
    const metadata::ConfigResource resource = metadata::ConfigsImage::Resource(key);
    if (resource.type == metadata::ConfigResourceType::kTopic)
      records->push_back(ConfigChange(resource, kafka::kRestorePendingProperty, std::nullopt));
  }
}

// Elects leaders for the leaderless partitions immediately.
env::Task<void> ElectNow(DecisionRunner& runner) {
  DecisionRunner::Decide decide = ElectForLeaderless;
  // A failure is harmless, because the active controller also runs these elections periodically.
  (void)co_await runner.Write(std::move(decide));
}

// Serves a request that a broker or another controller has sent.
template <typename Request, typename Response>
env::Task<StatusOr<Response>> ServeNode(DecisionRunner& runner, const Request& request,
                                        RequestDecision<Request, Response> decide) {
  return runner.Run<Response>(
      [&request, decide](const DecisionContext& context) { return decide(context, request); });
}

// Serves a client's change of configurations, and then runs elections if it has changed
// unclean.leader.election.enable.
template <typename Request, typename Response>
env::Task<StatusOr<Response>> ServeConfigChange(DecisionRunner& runner,
                                                const Controller::Reachability& unable_to_reach,
                                                const Request& request,
                                                RequestDecision<Request, Response> decide,
                                                std::string client) {
  std::vector<VoterState> voters = runner.Voters();
  for (VoterState& voter : voters) {
    if (unable_to_reach) voter.unreachable_from = unable_to_reach(voter.id);
  }
  bool elect = false;
  ResponseDecision<Response> with_voters = [&](DecisionContext context) {
    context.voters = voters;
    Decision<Response> decision = decide(context, request);
    elect = SetsUncleanElection(decision.records);
    return decision;
  };
  StatusOr<Response> response =
      co_await runner.Run<Response>(std::move(with_voters), CountElements(request), std::move(client));
  if (response.ok() && elect) co_await ElectNow(runner);
  co_return response;
}

}  // namespace

Controller::Controller(ControllerConfig config, metadata::MetadataLog& log, const ConfigValidator& validator,
                       env::Env& env)
    : config_(std::move(config)),
      log_(log),
      runner_(std::make_unique<DecisionRunner>(config_, log, validator, env)),
      sessions_(&runner_->sessions()),
      periodic_tasks_(std::make_unique<PeriodicTasks>()),
      intents_(std::make_unique<KeyGrowthIntents>()) {}

Controller::~Controller() = default;

env::Task<Status> Controller::Activate(LeaderEpoch epoch, NodeId former) {
  DecisionRunner::Decide first = [this, former](const DecisionContext& context) {
    // The state of an earlier term as the active controller is out of date.
    sessions_->Reset(context.image, context.now_ms, former, config_.controller_quorum_fetch_timeout_ms);
    sessions_->ForgetDeletions(context.next_offset - 1);
    periodic_tasks_->Reset(context);
    runner_->permits() = PermitTimers();
    Changes changes;
    AppendOwnRegistration(context, &changes.records);
    WithdrawAnnouncedReplacements(context.image, &changes.records);
    return changes;
  };
  const Status activated = co_await runner_->Activate(epoch, std::move(first));
  if (!activated.ok()) co_return activated;
  log::Info("controller", "Node {} is the active controller in epoch {}.", config_.node_id.value(),
            epoch.value());
  co_return OkStatus();
}

void Controller::Resign() {
  if (!runner_->Deactivate()) return;
  log::Info("controller", "Node {} is no longer the active controller.", config_.node_id.value());
}

bool Controller::is_active() const { return runner_->is_active(); }

std::optional<kafka::ControllerRegistrationRequest> Controller::RegistrationFor(
    const metadata::MetadataImage& image) const {
  return NeededRegistration(image, config_);
}

// ---- Partitions

env::Task<StatusOr<kafka::AlterPartitionResponse>> Controller::AlterPartition(
    const kafka::AlterPartitionRequest& request, int16_t version) {
  return runner_->Run<kafka::AlterPartitionResponse>(
      [this, &request, version](const DecisionContext& context) {
        auto decision = controller::AlterPartition(context, request, version);
        if (HandsOver(request.broker_id, decision.records))
          sessions_->NoteHandover(NodeId(request.broker_id), context.next_offset);
        return decision;
      });
}

env::Task<StatusOr<kafka::CreatePartitionsResponse>> Controller::CreatePartitions(
    const kafka::CreatePartitionsRequest& request, std::string client) {
  using Response = kafka::CreatePartitionsResponse;
  constexpr absl::Duration kPollInterval = absl::Milliseconds(10);
  const std::vector<VoterState> voters = runner_->Voters();
  std::vector<KeyGrowthIntents::Intent> begun;
  ResponseDecision<Response> prepare = [&](DecisionContext context) {
    context.voters = voters;
    Decision<Response> decision = controller::CreatePartitions(context, request);
    begun = intents_->Begin(context, decision.records);
    return decision;
  };
  StatusOr<Response> response =
      co_await runner_->Run<Response>(std::move(prepare), CountElements(request), client);
  if (!response.ok()) co_return response;
  for (const KeyGrowthIntents::Intent& intent : begun) {
    const auto has_name = [&intent](const auto& entry) { return entry.name.view() == intent.name; };
    const auto wanted = std::ranges::find_if(request.topics, has_name);
    const auto result = std::ranges::find_if(response->results, has_name);
    DOHLE_CHECK(wanted != request.topics.end() && result != response->results.end());
    std::optional<ApiError> outcome;
    for (;;) {
      ResponseDecision<Response> finish = [&](const DecisionContext& context) {
        Decision<Response> decision;
        outcome = intents_->Finish(context, intent, *wanted, &decision.records);
        return decision;
      };
      const StatusOr<Response> written = co_await runner_->Run<Response>(std::move(finish), 1, client);
      if (!written.ok()) co_return written.status();
      if (outcome.has_value()) break;
      co_await env::Sleep(kPollInterval);
    }
    SetError(*outcome, &*result);
  }
  co_return response;
}

env::Task<Status> Controller::ReportKeys(const KeyReport& report) {
  return runner_->Write([this, &report](const DecisionContext& context) {
    return Changes{intents_->OnReport(context, report)};
  });
}

// ---- Configurations and features

env::Task<StatusOr<kafka::IncrementalAlterConfigsResponse>> Controller::IncrementalAlterConfigs(
    const kafka::IncrementalAlterConfigsRequest& request, std::string client) {
  return ServeConfigChange(*runner_, unable_to_reach_, request, controller::IncrementalAlterConfigs,
                           std::move(client));
}

env::Task<StatusOr<kafka::AlterConfigsResponse>> Controller::AlterConfigs(
    const kafka::AlterConfigsRequest& request, std::string client) {
  return ServeConfigChange(*runner_, unable_to_reach_, request, controller::AlterConfigs, std::move(client));
}

env::Task<StatusOr<kafka::UpdateFeaturesResponse>> Controller::UpdateFeatures(
    const kafka::UpdateFeaturesRequest& request, int16_t version) {
  QuorumNodes nodes;
  const metadata::QuorumDescription quorum = log_.Describe();
  for (const raft::Voter& voter : quorum.voter_set.voters) nodes.voters.push_back(voter.key.id);
  for (const raft::ReplicaProgress& observer : quorum.observers) nodes.observers.push_back(observer.key.id);
  // The kraft.version upgrade is validated first, so that no other feature changes if it is impossible.
  const std::optional<int16_t> raise = KraftVersionToRaise(*log_.cache().Current(), request, version);
  Status raised;
  if (raise) raised = co_await log_.RaiseKraftVersion(*raise, /*validate_only=*/true);
  if (absl::IsUnavailable(raised)) co_return raised;
  if (!raised.ok()) co_return KraftVersionRefusal(*raise, raised);
  ResponseDecision<kafka::UpdateFeaturesResponse> decide =
      [&request, version, nodes = std::move(nodes)](const DecisionContext& context) {
        return controller::UpdateFeatures(context, request, version, nodes);
      };
  auto response =
      co_await runner_->Run<kafka::UpdateFeaturesResponse>(std::move(decide), request.feature_updates.size());
  if (!raise || request.validate_only || !response.ok() || response->error_code != 0) co_return response;
  raised = co_await log_.RaiseKraftVersion(*raise, /*validate_only=*/false);
  if (absl::IsUnavailable(raised)) co_return raised;
  if (!raised.ok()) co_return KraftVersionRefusal(*raise, raised);
  co_return response;
}

// ---- Delegation tokens

env::Task<StatusOr<kafka::CreateDelegationTokenResponse>> Controller::CreateDelegationToken(
    const kafka::CreateDelegationTokenRequest& request, const kafka::Principal& requester) {
  return runner_->Run<kafka::CreateDelegationTokenResponse>(
      [&request, &requester](const DecisionContext& context) {
        return controller::CreateDelegationToken(context, request, requester);
      },
      1 + request.renewers.size());
}

env::Task<StatusOr<TokenChangeResult>> Controller::ChangeDelegationToken(const TokenChange& change) {
  return runner_->Run<TokenChangeResult>(
      [&change](const DecisionContext& context) {
        return controller::ChangeDelegationToken(context, change);
      },
      /*client_elements=*/1);
}

// ---- Brokers

env::Task<StatusOr<kafka::BrokerRegistrationResponse>> Controller::RegisterBroker(
    const kafka::BrokerRegistrationRequest& request) {
  return runner_->Run<kafka::BrokerRegistrationResponse>([this, &request](const DecisionContext& context) {
    auto decision = controller::RegisterBroker(context, *sessions_, request);
    if (decision.records.empty() || decision.more) return decision;
    // The broker is unfenced when it has applied this record, so the record must be the last of the batch.
    DOHLE_CHECK(std::holds_alternative<kafka::RegisterBrokerRecord>(decision.records.back().record));
    DOHLE_CHECK(decision.response.error_code == 0);
    const NodeId broker(request.broker_id);
    const metadata::BrokerRegistration* existing = context.image.cluster.Broker(broker);
    const bool new_incarnation = existing == nullptr || existing->incarnation_id != request.incarnation_id;
    sessions_->Register(broker, new_incarnation, LastOffset(context, decision));
    return decision;
  });
}

env::Task<StatusOr<kafka::BrokerHeartbeatResponse>> Controller::BrokerHeartbeat(
    const kafka::BrokerHeartbeatRequest& request) {
  bool elect = false;
  ResponseDecision<kafka::BrokerHeartbeatResponse> decide =
      [&](const DecisionContext& context) -> Decision<kafka::BrokerHeartbeatResponse> {
    const NodeId broker(request.broker_id);
    const Offset registration_offset = sessions_->RegistrationOffset(context.image, broker);
    const bool lossy = broker == NodeId(lossy_broker_.load()) && IsDispensable(context, broker);
    // Unfencing the broker can elect a leader, and that election should know the logs in this heartbeat.
    if (CheckBrokerEpoch(context, broker, BrokerEpoch(request.broker_epoch)).ok())
      elect |= runner_->log_reports().Update(context.image, request);
    HeartbeatDecision decision = DecideHeartbeat(context, *sessions_, registration_offset, request, lossy);
    DOHLE_CHECK(decision.response.error_code == 0 || decision.records.empty());
    if (decision.response.error_code == 0) {
      if (decision.response.is_fenced && !request.want_shut_down && context.image.cluster.IsActive(broker)) {
        const char* disks =
            request.want_fence ? "it has asked to be fenced" : "it has stopped applying metadata";
        log::Warning("controller", "Fencing broker {} because {}. Check its {}.", broker.value(),
                     lossy ? "it loses many packets" : disks, lossy ? "network" : "disks");
      }
      sessions_->Touch(broker, request.current_metadata_offset, context.now_ms);
      DOHLE_CHECK(!decision.moves_leaders || !decision.response.should_shut_down);
      if (decision.moves_leaders)
        sessions_->SetControlledShutdownOffset(broker, LastOffset(context, decision));
      if (decision.response.should_shut_down && !decision.more) sessions_->EndSession(broker);
      elect |= decision.has_more_elections;
    }
    return {{std::move(decision.records), decision.more}, decision.response};
  };
  auto response = co_await runner_->Run<kafka::BrokerHeartbeatResponse>(std::move(decide));
  if (response.ok() && elect) co_await ElectNow(*runner_);
  co_return response;
}

env::Task<StatusOr<kafka::UnregisterBrokerResponse>> Controller::UnregisterBroker(
    const kafka::UnregisterBrokerRequest& request) {
  return runner_->Run<kafka::UnregisterBrokerResponse>([this, &request](const DecisionContext& context) {
    auto decision = controller::UnregisterBroker(context, NodeId(request.broker_id));
    if (decision.records.empty() || decision.more) return decision;
    DOHLE_CHECK(std::holds_alternative<kafka::UnregisterBrokerRecord>(decision.records.back().record));
    sessions_->Remove(NodeId(request.broker_id));
    return decision;
  });
}

env::Task<StatusOr<kafka::ControllerRegistrationResponse>> Controller::RegisterController(
    const kafka::ControllerRegistrationRequest& request) {
  return ServeNode(*runner_, request, controller::RegisterController);
}

env::Task<StatusOr<kafka::UnregisterControllerResponse>> Controller::UnregisterController(
    const kafka::UnregisterControllerRequest& request) {
  return runner_->Run<kafka::UnregisterControllerResponse>([&request](const DecisionContext& context) {
    return controller::UnregisterController(context, NodeId(request.controller_id));
  });
}

env::Task<StatusOr<kafka::AssignReplicasToDirsResponse>> Controller::AssignReplicasToDirs(
    const kafka::AssignReplicasToDirsRequest& request) {
  return ServeNode(*runner_, request, controller::AssignReplicasToDirs);
}

env::Task<StatusOr<kafka::AllocateProducerIdsResponse>> Controller::AllocateProducerIds(
    const kafka::AllocateProducerIdsRequest& request) {
  return ServeNode(*runner_, request, controller::AllocateProducerIds);
}

env::Task<Status> Controller::FenceBroker(NodeId broker, BrokerEpoch epoch, FenceReason reason) {
  return runner_->Write([this, broker, epoch, reason](const DecisionContext& context) {
    Changes changes;
    const metadata::BrokerRegistration* registered = context.image.cluster.Broker(broker);
    if (registered == nullptr || registered->epoch != epoch || registered->fenced) return changes;
    const bool silent = reason == FenceReason::kSilent;
    log::Info("controller", "Fencing broker {} because {}.", broker.value(),
              silent ? "its pings have stopped" : "its process is no longer running");
    sessions_->EndSession(broker);
    changes.more = !controller::FenceBroker(context, broker, &changes.records);
    if (silent && !changes.more) ++timed_out_sessions_;
    return changes;
  });
}

// ---- Periodic tasks

env::Task<StatusOr<absl::Duration>> Controller::RunPeriodicTasks() {
  for (;;) {
    ResponseDecision<PeriodicResult> decide = [this](const DecisionContext& context) {
      Decision<PeriodicResult> decision;
      const std::optional<int64_t> expiry_ms = runner_->permits().Expire(context, &decision.records);
      if (decision.records.empty()) decision = periodic_tasks_->DecideNext(context, *sessions_);
      if (expiry_ms)
        decision.response.wait_ms = std::min(decision.response.wait_ms, *expiry_ms - context.now_ms);
      return decision;
    };
    const StatusOr<PeriodicResult> done = co_await runner_->Run<PeriodicResult>(std::move(decide));
    if (!done.ok()) co_return done.status();
    // The timeout is counted only after the commit, because a failed write is retried.
    if (done->timed_out) ++timed_out_sessions_;
    if (done->wait_ms > 0) co_return absl::Milliseconds(done->wait_ms);
  }
}

// ---- Quorum

kafka::DescribeQuorumResponse Controller::DescribeQuorum(const kafka::DescribeQuorumRequest& request) const {
  return controller::DescribeQuorum(log_.Describe(), config_.node_id, request);
}

}  // namespace dohle::controller
