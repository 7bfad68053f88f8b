#include "broker/controller/controller.h"

#include <algorithm>

#include "broker/controller/alter_partition.h"
#include "broker/controller/brokers.h"
#include "broker/controller/client_quotas.h"
#include "broker/controller/configs.h"
#include "broker/controller/controller_state.h"
#include "broker/controller/directories.h"
#include "broker/controller/elections.h"
#include "broker/controller/features.h"
#include "broker/controller/reassignments.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/restart_permits.h"
#include "broker/controller/scram_credentials.h"
#include "broker/controller/topics.h"
#include "broker/metadata/delta.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/messages/allocate_producer_ids_request.h"
#include "lib/kafka/messages/allocate_producer_ids_response.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_request.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_response.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/controller_registration_response.h"
#include "lib/kafka/messages/describe_quorum_request.h"
#include "lib/kafka/messages/describe_quorum_response.h"
#include "lib/kafka/messages/unregister_broker_request.h"

namespace dohle::controller {
namespace {

constexpr int64_t kProducerIdBlock = 1000;
// A batch needs at most these bytes in addition to the values of its records.
constexpr size_t kBatchOverheadBytes = 61;
constexpr size_t kRecordOverheadBytes = 16;
// A client request with at most this many records is committed together with the requests after it.
constexpr size_t kMaxPipelinedRecords = 100;
constexpr std::string_view kUncleanElection = "unclean.leader.election.enable";

bool SetsUncleanElection(const RecordList& records) {
  return std::any_of(records.begin(), records.end(), [](const VersionedRecord& record) {
    const auto* config = std::get_if<kafka::ConfigRecord>(&record.record);
    return config != nullptr && config->name.view() == kUncleanElection;
  });
}

// Returns the offset of the broker's registration record. If an earlier controller wrote the record, this
// falls back to the broker epoch, which is the offset of the first record in the same batch.
Offset RegistrationOffset(const ControllerState& state, const MetadataImage& image, NodeId broker) {
  const auto known = state.registration_offsets.find(broker);
  if (known != state.registration_offsets.end()) return known->second;
  const metadata::BrokerRegistration* registered = image.cluster.Broker(broker);
  return registered == nullptr ? kNoOffset : Offset(registered->epoch.value());
}

// Elects leaders for the leaderless partitions immediately.
env::Task<void> ElectNow(ControllerState* state) {
  ResponseDecision<NoResponse> decide = [](const DecisionContext& context) {
    Elections elections = ElectForLeaderless(context);
    Decision<NoResponse> decision;
    decision.records = std::move(elections.records);
    decision.more = elections.more;
    return decision;
  };
  // A failure is harmless, because the active controller also runs these elections periodically.
  (void)co_await Run<NoResponse>(state, std::move(decide));
}

// Returns the voters of the metadata quorum. Their progress is only known if this node is the leader.
std::vector<VoterState> VotersOf(const ControllerState& state) {
  const metadata::QuorumDescription quorum = state.log.Describe();
  const int64_t caught_up_ms = state.env.clock.WallTimeMs() - kVoterLagLimitMs;
  std::vector<VoterState> voters;
  for (const raft::ReplicaProgress& voter : quorum.voters) {
    const bool leads = voter.key.id == quorum.leader_id;
    voters.push_back({voter.key.id, leads || voter.last_caught_up_ms >= caught_up_ms});
  }
  return voters;
}

// Does the same as Run() for the request of a client, which has `elements` array elements.
template <typename Response>
env::Task<StatusOr<Response>> RunForClient(ControllerState* state, size_t elements,
                                           ResponseDecision<Response> decide) {
  if (elements > kMaxRequestElements) {
    co_return MakeStatus(
        StatusCode::kInvalidArgument,
        "The request is too large. It can have {} elements, and long values count as several. Split it.",
        kMaxRequestElements);
  }
  ClientRequestQueue::Ticket ticket(state->client_requests);
  (void)co_await ticket.WaitForTurn();
  ResponseDecision<Response> in_turn = [&ticket, &decide](const DecisionContext& context) {
    Decision<Response> decision = decide(context);
    // A heartbeat's response waits until all earlier records are published, so large changes must not pile
    // up.
    if (decision.records.size() <= kMaxPipelinedRecords) ticket.Release();
    return decision;
  };
  co_return co_await Run<Response>(state, std::move(in_turn));
}

// Does the same as RunForClient(), and then runs elections if unclean.leader.election.enable was changed.
template <typename Response>
env::Task<StatusOr<Response>> RunThenElect(ControllerState* state, size_t elements,
                                           ResponseDecision<Response> decide) {
  auto elect = std::make_shared<bool>(false);
  ResponseDecision<Response> watched = [elect,
                                        decide = std::move(decide)](const DecisionContext& context) mutable {
    Decision<Response> decision = decide(context);
    *elect = SetsUncleanElection(decision.records);
    return decision;
  };
  StatusOr<Response> response = co_await RunForClient<Response>(state, elements, std::move(watched));
  if (response.ok() && *elect) co_await ElectNow(state);
  co_return response;
}

}  // namespace

StatusOr<metadata::EncodedRecords> EncodeRecords(const RecordList& records) {
  metadata::EncodedRecords encoded;
  encoded.reserve(records.size());
  size_t bytes = kBatchOverheadBytes;
  for (const VersionedRecord& record : records) {
    if (!HasValidText(record))
      return MakeStatus(StatusCode::kInvalidArgument, "A name or a value is not valid UTF-8.");
    DOHLE_ASSIGN_OR_RETURN(std::string framed, kafka::TryEncodeMetadataRecord(record.record, record.version));
    encoded.push_back(std::move(framed));
    bytes += encoded.back().size() + kRecordOverheadBytes;
    if (bytes > kMaxBatchBytes) {
      return MakeStatus(StatusCode::kInvalidArgument,
                        "The request would write more than {} bytes of metadata. Split it.", kMaxBatchBytes);
    }
  }
  return encoded;
}

Status CheckReplayable(const MetadataImage& image, const metadata::EncodedRecords& records) {
  if (records.empty()) return OkStatus();
  metadata::MetadataDelta trial(std::make_shared<const MetadataImage>(image));
  trial.MarkFullImage();
  for (const std::string& record : records) {
    const Status replayed = trial.Replay(std::string_view(record));
    if (replayed.ok()) continue;
    log::LimitedError("controller", "Refused to write a metadata record that could not be loaded again: {}",
                      Message(replayed));
    return MakeStatus(StatusCode::kInternal, "The change cannot be stored in the metadata log.");
  }
  return OkStatus();
}

Controller::Controller(ControllerConfig config, metadata::MetadataLog& log, const ConfigValidator& validator,
                       env::Env& env)
    : state_(std::make_unique<ControllerState>(std::move(config), log, validator, env)) {}
Controller::~Controller() = default;

// ---- Topics

env::Task<StatusOr<kafka::CreateTopicsResponse>> Controller::CreateTopics(
    const kafka::CreateTopicsRequest& request) {
  return RunForClient<kafka::CreateTopicsResponse>(
      state_.get(), CountElements(request),
      [&request](const DecisionContext& context) { return controller::CreateTopics(context, request); });
}
env::Task<StatusOr<kafka::DeleteTopicsResponse>> Controller::DeleteTopics(
    const kafka::DeleteTopicsRequest& request) {
  return RunForClient<kafka::DeleteTopicsResponse>(
      state_.get(), CountElements(request),
      [&request](const DecisionContext& context) { return controller::DeleteTopics(context, request); });
}
env::Task<StatusOr<kafka::CreatePartitionsResponse>> Controller::CreatePartitions(
    const kafka::CreatePartitionsRequest& request) {
  return RunForClient<kafka::CreatePartitionsResponse>(
      state_.get(), CountElements(request),
      [&request](const DecisionContext& context) { return controller::CreatePartitions(context, request); });
}
env::Task<StatusOr<kafka::ElectLeadersResponse>> Controller::ElectLeaders(
    const kafka::ElectLeadersRequest& request) {
  return RunForClient<kafka::ElectLeadersResponse>(
      state_.get(), CountElements(request),
      [&request](const DecisionContext& context) { return controller::ElectLeaders(context, request); });
}

// ---- Configurations and features

env::Task<StatusOr<kafka::IncrementalAlterConfigsResponse>> Controller::IncrementalAlterConfigs(
    const kafka::IncrementalAlterConfigsRequest& request) {
  return RunThenElect<kafka::IncrementalAlterConfigsResponse>(
      state_.get(), CountElements(request),
      [&request, voters = VotersOf(*state_)](const DecisionContext& context) {
        DecisionContext with_voters = context;
        with_voters.voters = voters;
        return controller::IncrementalAlterConfigs(with_voters, request);
      });
}
env::Task<StatusOr<kafka::AlterConfigsResponse>> Controller::AlterConfigs(
    const kafka::AlterConfigsRequest& request) {
  return RunThenElect<kafka::AlterConfigsResponse>(
      state_.get(), CountElements(request),
      [&request, voters = VotersOf(*state_)](const DecisionContext& context) {
        DecisionContext with_voters = context;
        with_voters.voters = voters;
        return controller::AlterConfigs(with_voters, request);
      });
}
env::Task<StatusOr<kafka::UpdateFeaturesResponse>> Controller::UpdateFeatures(
    const kafka::UpdateFeaturesRequest& request, int16_t version) {
  std::vector<NodeId> voters;
  const metadata::QuorumDescription quorum = state_->log.Describe();
  for (const raft::Voter& voter : quorum.voter_set.voters) voters.push_back(voter.key.id);
  // The kraft.version upgrade is validated first, so that no other feature changes if it is impossible.
  const std::optional<int16_t> raise = KraftVersionToRaise(*state_->log.cache().Current(), request, version);
  Status raised;
  if (raise) raised = co_await state_->log.RaiseKraftVersion(*raise, /*validate_only=*/true);
  if (absl::IsUnavailable(raised)) co_return raised;
  if (!raised.ok()) co_return KraftVersionRefusal(*raise, raised);
  ResponseDecision<kafka::UpdateFeaturesResponse> decide =
      [&request, version, voters = std::move(voters)](const DecisionContext& context) {
        return controller::UpdateFeatures(context, request, version, voters);
      };
  auto response = co_await RunForClient<kafka::UpdateFeaturesResponse>(
      state_.get(), request.feature_updates.size(), std::move(decide));
  if (!raise || request.validate_only || !response.ok() || response->error_code != 0) co_return response;
  raised = co_await state_->log.RaiseKraftVersion(*raise, /*validate_only=*/false);
  if (absl::IsUnavailable(raised)) co_return raised;
  if (!raised.ok()) co_return KraftVersionRefusal(*raise, raised);
  co_return response;
}

// ---- quotas and credentials

env::Task<StatusOr<kafka::AlterClientQuotasResponse>> Controller::AlterClientQuotas(
    const kafka::AlterClientQuotasRequest& request) {
  return RunForClient<kafka::AlterClientQuotasResponse>(
      state_.get(), CountElements(request),
      [&request](const DecisionContext& context) { return controller::AlterClientQuotas(context, request); });
}
env::Task<StatusOr<kafka::AlterUserScramCredentialsResponse>> Controller::AlterUserScramCredentials(
    const kafka::AlterUserScramCredentialsRequest& request) {
  return RunForClient<kafka::AlterUserScramCredentialsResponse>(
      state_.get(), CountElements(request), [&request](const DecisionContext& context) {
        return controller::AlterUserScramCredentials(context, request);
      });
}

// ---- partitions

env::Task<StatusOr<kafka::AlterPartitionResponse>> Controller::AlterPartition(
    const kafka::AlterPartitionRequest& request, int16_t version) {
  return Run<kafka::AlterPartitionResponse>(state_.get(),
                                            [&request, version](const DecisionContext& context) {
                                              return controller::AlterPartition(context, request, version);
                                            });
}
env::Task<StatusOr<kafka::AlterPartitionReassignmentsResponse>> Controller::AlterPartitionReassignments(
    const kafka::AlterPartitionReassignmentsRequest& request) {
  return RunForClient<kafka::AlterPartitionReassignmentsResponse>(
      state_.get(), CountElements(request), [&request](const DecisionContext& context) {
        return controller::AlterPartitionReassignments(context, request);
      });
}
env::Task<StatusOr<kafka::ListPartitionReassignmentsResponse>> Controller::ListPartitionReassignments(
    const kafka::ListPartitionReassignmentsRequest& request) {
  return RunForClient<kafka::ListPartitionReassignmentsResponse>(
      state_.get(), CountElements(request), [&request](const DecisionContext& context) {
        Decision<kafka::ListPartitionReassignmentsResponse> decision;
        decision.response = controller::ListPartitionReassignments(context.image, request);
        return decision;
      });
}

// ---- Brokers

env::Task<StatusOr<kafka::BrokerRegistrationResponse>> Controller::RegisterBroker(
    const kafka::BrokerRegistrationRequest& request) {
  ControllerState* state = state_.get();
  return Run<kafka::BrokerRegistrationResponse>(state, [state, &request](const DecisionContext& context) {
    auto decision = controller::RegisterBroker(context, state->heartbeats, request);
    if (!decision.records.empty() && !decision.more) {
      const NodeId broker(request.broker_id);
      const auto count = static_cast<int64_t>(decision.records.size());
      const metadata::BrokerRegistration* existing = context.image.cluster.Broker(broker);
      state->registration_offsets[broker] = context.next_offset + (count - 1);
      state->heartbeats.Register(broker,
                                 existing == nullptr || existing->incarnation_id != request.incarnation_id);
    }
    return decision;
  });
}

env::Task<StatusOr<kafka::BrokerHeartbeatResponse>> Controller::BrokerHeartbeat(
    const kafka::BrokerHeartbeatRequest& request) {
  ControllerState* state = state_.get();
  auto has_more_elections = std::make_shared<bool>(false);
  ResponseDecision<kafka::BrokerHeartbeatResponse> decide = [state, has_more_elections,
                                                             &request](const DecisionContext& context) {
    const NodeId broker(request.broker_id);
    const Offset offset = RegistrationOffset(*state, context.image, broker);
    HeartbeatDecision decided = DecideHeartbeat(context, state->heartbeats, offset, request);
    if (decided.response.error_code == 0) {
      state->heartbeats.Touch(broker, request.current_metadata_offset, context.now_ms);
      if (decided.moves_leaders) {
        const auto count = static_cast<int64_t>(decided.records.size());
        state->heartbeats.SetControlledShutdownOffset(broker, context.next_offset + (count - 1));
      }
      if (decided.response.should_shut_down && !decided.more) state->heartbeats.EndSession(broker);
      if (decided.has_more_elections) *has_more_elections = true;
    }
    return Decision<kafka::BrokerHeartbeatResponse>{std::move(decided.records), std::move(decided.response),
                                                    decided.more};
  };
  auto response = co_await Run<kafka::BrokerHeartbeatResponse>(state, std::move(decide));
  if (response.ok() && *has_more_elections) co_await ElectNow(state);
  co_return response;
}

env::Task<StatusOr<kafka::UnregisterBrokerResponse>> Controller::UnregisterBroker(
    const kafka::UnregisterBrokerRequest& request) {
  ControllerState* state = state_.get();
  return Run<kafka::UnregisterBrokerResponse>(state, [state, &request](const DecisionContext& context) {
    const NodeId broker(request.broker_id);
    auto decision = controller::UnregisterBroker(context, broker);
    if (!decision.records.empty() && !decision.more) {
      state->heartbeats.Remove(broker);
      state->registration_offsets.erase(broker);
    }
    return decision;
  });
}

env::Task<StatusOr<kafka::ControllerRegistrationResponse>> Controller::RegisterController(
    const kafka::ControllerRegistrationRequest& request) {
  return Run<kafka::ControllerRegistrationResponse>(state_.get(), [&request](const DecisionContext& context) {
    Decision<kafka::ControllerRegistrationResponse> decision;
    const auto& registered = context.image.cluster.controllers;
    ApiError error = CheckLimits(request);
    if (registered.size() >= kMaxRegisteredNodes && !registered.Contains(NodeId(request.controller_id))) {
      error = ApiError(ErrorCode::kInvalidRegistration, "Too many controllers are registered.");
    }
    if (error.ok()) error = controller::RegisterController(context, request, &decision.records);
    // As in Apache Kafka, a successful response keeps the default empty message instead of null.
    if (!error.ok()) SetError(error, &decision.response);
    return decision;
  });
}

env::Task<StatusOr<kafka::AssignReplicasToDirsResponse>> Controller::AssignReplicasToDirs(
    const kafka::AssignReplicasToDirsRequest& request) {
  return Run<kafka::AssignReplicasToDirsResponse>(state_.get(), [&request](const DecisionContext& context) {
    return controller::AssignReplicasToDirs(context, request);
  });
}

env::Task<StatusOr<kafka::AllocateProducerIdsResponse>> Controller::AllocateProducerIds(
    const kafka::AllocateProducerIdsRequest& request) {
  return Run<kafka::AllocateProducerIdsResponse>(state_.get(), [&request](const DecisionContext& context) {
    Decision<kafka::AllocateProducerIdsResponse> decision;
    const ApiError stale =
        CheckBrokerEpoch(context.image, NodeId(request.broker_id), BrokerEpoch(request.broker_epoch));
    const int64_t first = context.image.next_producer_id.value();
    if (!stale.ok()) {
      decision.response.error_code = kafka::ToCode(stale.code);
    } else if (first > INT64_MAX - kProducerIdBlock) {
      // The producer IDs are exhausted. Apache Kafka returns the same code.
      decision.response.error_code = kafka::ToCode(ErrorCode::kUnknownServerError);
    } else {
      kafka::ProducerIdsRecord record;
      record.broker_id = request.broker_id;
      record.broker_epoch = request.broker_epoch;
      record.next_producer_id = first + kProducerIdBlock;
      decision.records.push_back({std::move(record), 0});
      decision.response.producer_id_start = first;
      decision.response.producer_id_len = kProducerIdBlock;
    }
    return decision;
  });
}

// ---- Quorum

kafka::DescribeQuorumResponse Controller::DescribeQuorum(const kafka::DescribeQuorumRequest& request) const {
  using Response = kafka::DescribeQuorumResponse;
  const metadata::QuorumDescription quorum = state_->log.Describe();
  Response response;
  if (CountElements(request) > kMaxRequestElements) {
    SetError(ApiError(ErrorCode::kInvalidRequest, "The request has too many partitions."), &response);
    return response;
  }
  // As in Apache Kafka, the quorum is described only if the request names nothing else.
  const bool single = request.topics.size() == 1 && request.topics[0].partitions.size() == 1;
  bool known = true;
  const auto add = [](const raft::ReplicaProgress& progress, std::vector<Response::ReplicaState>* replicas) {
    Response::ReplicaState& replica = replicas->emplace_back();
    replica.replica_id = progress.key.id.value();
    replica.replica_directory_id = progress.key.directory_id;
    replica.log_end_offset = progress.log_end_offset.value_or(kNoOffset).value();
    replica.last_fetch_timestamp = progress.last_fetch_ms;
    replica.last_caught_up_timestamp = progress.last_caught_up_ms;
  };
  for (const auto& topic : request.topics) {
    auto& described = response.topics.emplace_back();
    described.topic_name = topic.topic_name;
    for (const auto& wanted : topic.partitions) {
      auto& partition = described.partitions.emplace_back();
      partition.partition_index = wanted.partition_index;
      if (!single || topic.topic_name.view() != "__cluster_metadata" || wanted.partition_index != 0) {
        const ApiError unknown(ErrorCode::kUnknownTopicOrPartition);
        SetError(unknown, &partition);
        known = false;
        continue;
      }
      // Only the leader knows the progress of the replicas.
      if (quorum.leader_id != state_->config.node_id) {
        const ApiError elsewhere(ErrorCode::kNotLeaderOrFollower);
        SetError(elsewhere, &partition);
        known = false;
        continue;
      }
      partition.leader_id = quorum.leader_id.value();
      partition.leader_epoch = quorum.leader_epoch.value();
      partition.high_watermark = quorum.high_watermark.value();
      for (const auto& voter : quorum.voters) add(voter, &partition.current_voters);
      for (const auto& observer : quorum.observers) add(observer, &partition.observers);
    }
  }
  if (!known) return response;
  for (const raft::Voter& voter : quorum.voter_set.voters) {
    auto& node = response.nodes.emplace_back();
    node.node_id = voter.key.id.value();
    for (const raft::VoterEndpoint& endpoint : voter.endpoints) {
      auto& listener = node.listeners.emplace_back();
      listener.name = std::string(endpoint.name);
      listener.host = std::string(endpoint.host);
      listener.port = endpoint.port;
    }
  }
  return response;
}

}  // namespace dohle::controller
