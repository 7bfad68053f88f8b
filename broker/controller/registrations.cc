#include "broker/controller/registrations.h"

#include <algorithm>
#include <set>

#include "broker/controller/elections.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/restart_permits.h"
#include "broker/metadata/format.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/registration_fields.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/link_properties.h"

namespace dohle::controller {
namespace {

using metadata::BrokerRegistration;
using metadata::SupportedFeatures;

constexpr size_t kMaxLoggedClusterIdBytes = 100;

bool IsReserved(const DirectoryId& id) {
  // The first 100 IDs are reserved for special meanings (KIP-858).
  const auto& bytes = id.bytes();
  return std::all_of(bytes.begin(), bytes.end() - 1, [](uint8_t b) { return b == 0; }) && bytes.back() < 100;
}

ApiError CheckDirectories(const MetadataImage& image, const kafka::BrokerRegistrationRequest& request) {
  if (request.log_dirs.empty()) return InvalidRegistration("No directories specified in request");
  if (std::any_of(request.log_dirs.begin(), request.log_dirs.end(), IsReserved)) {
    return InvalidRegistration("Reserved directory ID in request");
  }
  const std::set<DirectoryId> wanted(request.log_dirs.begin(), request.log_dirs.end());
  if (wanted.size() != request.log_dirs.size())
    return InvalidRegistration("Duplicate directory ID in request");
  for (const auto& [id, broker] : image.cluster.brokers) {
    if (id.value() == request.broker_id) continue;
    for (const DirectoryId& dir : broker.log_dirs) {
      if (!wanted.contains(dir)) continue;
      return InvalidRegistration(
          fmt::format("Broker {} is already registered with directory {}", id.value(), ToString(dir)));
    }
  }
  return ApiError();
}

// The broker must support the finalized level of every feature.
ApiError CheckFeatures(const MetadataImage& image, const SupportedFeatures& features) {
  if (!features.contains(metadata::kMetadataVersion)) {
    return InvalidRegistration("Request features do not contain 'metadata.version'");
  }
  SupportedFeatures all = features;
  for (const auto& [name, level] : image.features.finalized)
    all.try_emplace(name, metadata::FeatureRange{0, 0});
  for (const auto& [name, range] : all) {
    const int16_t level = image.features.Level(name);
    if (level >= range.min && level <= range.max) continue;
    return MakeApiError(ErrorCode::kUnsupportedVersion,
                        "Unable to register because the broker does not support finalized version {} of {}. "
                        "The broker wants a version between {} and {}, inclusive.",
                        level, name, range.min, range.max);
  }
  return ApiError();
}

// A broker of Apache Kafka would let producers write to them, and would delete their records by retention.
ApiError CheckMirrors(const MetadataImage& image, const SupportedFeatures& features) {
  if (features.contains(kafka::kFormatFeature)) return ApiError();
  for (const auto& [id, topic] : image.topics.by_id) {
    if (!image.configs.Topic(topic.name).contains(kafka::kLinkSourceProperty)) continue;
    return MakeApiError(
        ErrorCode::kUnsupportedVersion,
        "The broker does not know the link, and would accept writes to the mirror {}. Upgrade the "
        "broker, or first promote or delete all mirrors.",
        topic.name);
  }
  return ApiError();
}

// Returns whether the broker runs in this controller's own process and has one of its previous directories.
// It then holds the lock on that directory, which proves that the previous process has exited. The
// registration need not wait for the old session to expire.
bool IsRestartOfLocalBroker(const DecisionContext& context, const kafka::BrokerRegistrationRequest& request,
                            const BrokerRegistration& existing) {
  if (existing.id != context.config.node_id) return false;
  return existing.log_dirs.empty() || std::ranges::any_of(existing.log_dirs, [&](const auto& dir) {
           return Contains(request.log_dirs, dir);
         });
}

ApiError CheckRegistration(const DecisionContext& context, const BrokerSessions& sessions,
                           const kafka::BrokerRegistrationRequest& request,
                           const BrokerRegistration* existing) {
  if (request.cluster_id.view() != context.config.cluster_id) {
    return MakeApiError(ErrorCode::kInconsistentClusterId, "Expected cluster ID {}, but got cluster ID {}",
                        context.config.cluster_id,
                        request.cluster_id.view().substr(0, kMaxLoggedClusterIdBytes));
  }
  DOHLE_RETURN_IF_API_ERROR(CheckLimits(request));
  if (existing == nullptr && context.image.cluster.brokers.size() >= kMaxRegisteredNodes) {
    return InvalidRegistration(
        "Too many brokers are registered. Unregister the brokers that no longer exist.");
  }
  if (existing != nullptr && existing->incarnation_id != request.incarnation_id &&
      !IsRestartOfLocalBroker(context, request, *existing) &&
      sessions.HasValidSession(existing->id, context.now_ms)) {
    return ApiError(
        ErrorCode::kDuplicateBrokerRegistration,
        "Another broker is registered with that broker id. If the broker was recently restarted this "
        "should self-resolve once the heartbeat manager expires the broker's session.");
  }
  if (request.is_migrating_zk_broker) {
    return ApiError(ErrorCode::kBrokerIdNotRegistered, "Controller does not support registering ZK brokers.");
  }
  if (context.metadata_version() >= kDirectoryAssignmentVersion) {
    DOHLE_RETURN_IF_API_ERROR(CheckDirectories(context.image, request));
  }
  const SupportedFeatures features = metadata::ToFeatures(request.features);
  DOHLE_RETURN_IF_API_ERROR(CheckFeatures(context.image, features));
  return CheckMirrors(context.image, features);
}

// Removes the broker's previous incarnation from the partitions. Returns false if the batch is full.
bool AppendShutdown(const DecisionContext& context, NodeId broker, bool clean, RecordList* records) {
  if (clean) return RemoveFromIsrs(context, broker, records);
  return RemoveFromIsrsAndElrs(context, broker, /*unclean_shutdown=*/true, records);
}

void AppendControllerRegistration(const DecisionContext& context,
                                  const kafka::ControllerRegistrationRequest& request, RecordList* records) {
  DOHLE_CHECK(context.metadata_version() >= kControllerRegistrationVersion);
  kafka::RegisterControllerRecord record;
  record.controller_id = request.controller_id;
  record.incarnation_id = request.incarnation_id;
  for (const auto& listener : request.listeners) {
    auto& endpoint = record.end_points.emplace_back();
    endpoint.name = listener.name;
    endpoint.host = listener.host;
    endpoint.port = listener.port;
    endpoint.security_protocol = listener.security_protocol;
  }
  for (const auto& supported : request.features) {
    record.features.push_back({.name = supported.name,
                               .min_supported_version = supported.min_supported_version,
                               .max_supported_version = supported.max_supported_version});
  }
  records->push_back({std::move(record), 0});
  // If the node is also a broker, its permit ends only when the broker registers again.
  const NodeId id(request.controller_id);
  const metadata::ControllerRegistration* before = context.image.cluster.controllers.Find(id);
  const bool restarted = before != nullptr && before->incarnation_id != request.incarnation_id;
  if (restarted && context.image.cluster.Broker(id) == nullptr) AppendEndOfPermit(context.image, id, records);
}

}  // namespace

Decision<kafka::BrokerRegistrationResponse> RegisterBroker(const DecisionContext& context,
                                                           const BrokerSessions& sessions,
                                                           const kafka::BrokerRegistrationRequest& request) {
  const NodeId id(request.broker_id);
  const BrokerRegistration* existing = context.image.cluster.Broker(id);
  const ApiError error = CheckRegistration(context, sessions, request, existing);
  if (!error.ok()) {
    // The reason is logged, because the response has no field for a message.
    log::LimitedWarning("controller", "Rejected the registration of broker {}: {} ({})", id.value(),
                        Name(error.code), error.message.value_or(""));
    return Reject<kafka::BrokerRegistrationResponse>(error);
  }
  Decision<kafka::BrokerRegistrationResponse> decision;
  DOHLE_CHECK(id.value() >= 0);  // A negative ID could be mistaken for kNoNode or kKeepLeader.
  BrokerRegistration broker;
  broker.id = id;
  broker.incarnation_id = request.incarnation_id;
  broker.endpoints = metadata::ToEndpoints(request.listeners);
  broker.features = metadata::ToFeatures(request.features);
  if (request.rack.has_value()) broker.rack = std::string(request.rack->view());
  if (context.metadata_version() >= kDirectoryAssignmentVersion) broker.log_dirs = request.log_dirs;
  if (existing != nullptr && existing->incarnation_id == request.incarnation_id) {
    // A process reuses the incarnation ID of a predecessor that never learned its epoch. It may have found since
    // then that records are missing.
    if (existing->fenced && request.previous_broker_epoch < 0) {
      const bool clean = !DOHLE_RULE(unclean_shutdown_clears_elr);
      decision.more = !AppendShutdown(context, id, clean, &decision.records);
      if (decision.more) return decision;
    }
    broker.fenced = existing->fenced;
    broker.in_controlled_shutdown = existing->in_controlled_shutdown;
    broker.epoch = existing->epoch;
  } else {
    // If the broker was unregistered, its ID may now belong to a node with another disk. That counts as an
    // unclean shutdown.
    const bool same_disk =
        existing != nullptr && existing->epoch == BrokerEpoch(request.previous_broker_epoch);
    const bool clean = same_disk || !DOHLE_RULE(unclean_shutdown_clears_elr);
    decision.more = !AppendShutdown(context, id, clean, &decision.records);
    if (decision.more) return decision;
    broker.epoch = BrokerEpoch(context.next_offset.value());
    // A new process must catch up with the metadata before it may lead.
    DOHLE_CHECK(broker.fenced && !broker.in_controlled_shutdown);
    AppendEndOfPermit(context.image, id, &decision.records);
  }
  decision.response.broker_epoch = broker.epoch.value();
  decision.records.push_back(metadata::ToRecord(broker, context.metadata_version()));
  return decision;
}

Decision<kafka::UnregisterBrokerResponse> UnregisterBroker(const DecisionContext& context, NodeId id) {
  const BrokerRegistration* broker = context.image.cluster.Broker(id);
  if (broker == nullptr) {
    return Reject<kafka::UnregisterBrokerResponse>(MakeApiError(
        ErrorCode::kBrokerIdNotRegistered, "Broker ID {} is not currently registered", id.value()));
  }
  Decision<kafka::UnregisterBrokerResponse> decision;
  SetError(ApiError(), &decision.response);
  decision.more = !RemoveFromIsrsAndElrs(context, id, /*unclean_shutdown=*/false, &decision.records);
  if (decision.more) return decision;
  AppendEndOfPermit(context.image, id, &decision.records);
  kafka::UnregisterBrokerRecord record;
  record.broker_id = id.value();
  record.broker_epoch = broker->epoch.value();
  decision.records.push_back({std::move(record), 0});
  return decision;
}

std::optional<kafka::ControllerRegistrationRequest> NeededRegistration(const MetadataImage& image,
                                                                       const ControllerConfig& config) {
  if (image.features.metadata_version() < kControllerRegistrationVersion) return std::nullopt;
  const metadata::SupportedFeatures features = metadata::RegisteredFeatures(config.max_format_level);
  const metadata::ControllerRegistration* registered = image.cluster.controllers.Find(config.node_id);
  if (registered != nullptr && registered->incarnation_id == config.incarnation_id &&
      registered->endpoints == config.endpoints && registered->features == features) {
    return std::nullopt;
  }
  kafka::ControllerRegistrationRequest request;
  request.controller_id = config.node_id.value();
  request.incarnation_id = config.incarnation_id;
  for (const metadata::ListenerEndpoint& endpoint : config.endpoints) {
    auto& listener = request.listeners.emplace_back();
    listener.name = std::string(endpoint.name);
    listener.host = std::string(endpoint.host);
    listener.port = endpoint.port;
    listener.security_protocol = endpoint.security_protocol;
  }
  for (const auto& [name, range] : features) {
    request.features.push_back(
        {.name = std::string(name), .min_supported_version = range.min, .max_supported_version = range.max});
  }
  return request;
}

bool AppendOwnRegistration(const DecisionContext& context, RecordList* records) {
  const auto request = NeededRegistration(context.image, context.config);
  if (request.has_value()) AppendControllerRegistration(context, *request, records);
  return request.has_value();
}

Decision<kafka::ControllerRegistrationResponse> RegisterController(
    const DecisionContext& context, const kafka::ControllerRegistrationRequest& request) {
  const auto& registered = context.image.cluster.controllers;
  ApiError error = CheckLimits(request);
  if (registered.size() >= kMaxRegisteredNodes && !registered.Contains(NodeId(request.controller_id))) {
    error = InvalidRegistration("Too many controllers are registered.");
  }
  if (error.ok() && context.metadata_version() < kControllerRegistrationVersion) {
    error = ApiError(ErrorCode::kUnsupportedVersion,
                     "The current MetadataVersion is too old to support controller registrations.");
  }
  if (!error.ok()) return Reject<kafka::ControllerRegistrationResponse>(error);
  // As in Apache Kafka, a successful response keeps the default empty message instead of null.
  Decision<kafka::ControllerRegistrationResponse> decision;
  AppendControllerRegistration(context, request, &decision.records);
  return decision;
}

Decision<kafka::UnregisterControllerResponse> UnregisterController(const DecisionContext& context,
                                                                   NodeId id) {
  constexpr int16_t kControllerRemovalVersion = 33;  // 4.4-IV2
  ApiError error;
  if (id == context.config.node_id) {
    error = ApiError(ErrorCode::kInvalidRequest, "Controller cannot unregister itself while it is active.");
  } else if (context.metadata_version() < kControllerRemovalVersion) {
    error = ApiError(ErrorCode::kUnsupportedVersion,
                     "The current MetadataVersion is too old to support controller unregistration.");
  } else if (!context.image.cluster.controllers.Contains(id)) {
    error = MakeApiError(ErrorCode::kControllerIdNotRegistered,
                         "Controller ID {} is not currently registered.", id.value());
  }
  if (!error.ok()) return Reject<kafka::UnregisterControllerResponse>(error);
  Decision<kafka::UnregisterControllerResponse> decision;
  // If the node is also a broker, its permit belongs to the broker.
  if (context.image.cluster.Broker(id) == nullptr) AppendEndOfPermit(context.image, id, &decision.records);
  decision.records.push_back({kafka::UnregisterControllerRecord{.controller_id = id.value()}, 0});
  return decision;
}

}  // namespace dohle::controller
