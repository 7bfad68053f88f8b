#include "broker/controller/configs.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "broker/controller/key_growth.h"
#include "broker/controller/losses.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/restart_permits.h"
#include "broker/controller/tiered_topics.h"
#include "broker/controller/user_registry_rules.h"
#include "broker/metadata/user_registry_record.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/restore_properties.h"
#include "lib/kafka/settings/config_def.h"

namespace dohle::controller {
namespace {

using metadata::ConfigMap;
using metadata::ConfigResource;
using metadata::ConfigResourceType;

constexpr size_t kMaxValueBytes = 32767;

// Returns an error if `resource` is a topic or a node that does not exist.
ApiError CheckExists(const MetadataImage& image, const ConfigResource& resource) {
  if (resource.type == ConfigResourceType::kTopic) {
    if (image.topics.Find(resource.name) != nullptr) return ApiError();
    return MakeApiError(ErrorCode::kUnknownTopicOrPartition, "The topic '{}' does not exist.", resource.name);
  }
  if (resource.type != ConfigResourceType::kBroker || resource.name.empty()) return ApiError();
  const std::optional<int32_t> id = ParseNumber<int32_t>(resource.name);
  if (!id) return MakeApiError(ErrorCode::kInvalidRequest, "Invalid broker name {}", resource.name);
  const NodeId node(*id);
  if (image.cluster.Broker(node) != nullptr || image.cluster.controllers.Contains(node)) return ApiError();
  return MakeApiError(ErrorCode::kBrokerIdNotRegistered, "No node with id {} found.", resource.name);
}

// A permit must name one existing node. It cannot be a cluster-wide default.
ApiError CheckPermitChange(const DecisionContext& context, const ConfigResource& resource,
                           std::string_view duration_ms) {
  if (resource.name.empty()) {
    return MakeApiError(ErrorCode::kInvalidConfig,
                        "{} can only be set for an individual broker or controller.", kRestartPermit);
  }
  DOHLE_RETURN_IF_API_ERROR(CheckExists(context.image, resource));
  const std::optional<int32_t> id = ParseNumber<int32_t>(resource.name);
  DOHLE_CHECK(id.has_value());  // CheckExists() has accepted the name.
  return CheckPermit(context, NodeId(*id), duration_ms);
}

bool RequestsPermit(const RecordList& records) {
  return std::any_of(records.begin(), records.end(), [](const VersionedRecord& change) {
    const auto* record = std::get_if<kafka::ConfigRecord>(&change.record);
    return record != nullptr && record->name.view() == kRestartPermit && record->value.has_value();
  });
}

bool IsListOfLosses(const ConfigResource& resource) {
  return resource.type == ConfigResourceType::kUserRegistry && resource.name == kafka::kLossesResourceName;
}

// This is the only change that a client can make to the losses. Validate() refuses all others.
ApiError AcknowledgeLosses(const DecisionContext& context, const std::vector<ConfigOperation>& operations,
                           RecordList* records) {
  RecordList changes;
  for (const ConfigOperation& operation : operations) {
    if (operation.type != ConfigOperation::Type::kSet || operation.value != kafka::kAcknowledgeLoss) {
      return MakeApiError(ErrorCode::kInvalidConfig, "A loss can only be set to '{}'.",
                          kafka::kAcknowledgeLoss);
    }
    DOHLE_RETURN_IF_API_ERROR(AcknowledgeLoss(context, operation.name, &changes));
  }
  AppendAll(std::move(changes), records);
  return ApiError();
}

// Validates the configuration that `resource` will have after `changes`.
ApiError Validate(const DecisionContext& context, const ConfigResource& resource, const RecordList& changes,
                  bool newly_created) {
  if (resource.type == ConfigResourceType::kUserRegistry)
    return ValidateUserRegistryChanges(context.image, resource, changes);
  const ConfigMap& existing = context.image.configs.Find(resource.type, resource.name);
  ConfigMap all = existing;
  const bool elr = context.image.features.elr_enabled();
  for (const VersionedRecord& change : changes) {
    const auto& record = std::get<kafka::ConfigRecord>(change.record);
    DOHLE_CHECK(record.resource_name.view() == resource.name);
    if (kafka::IsRestoreRecord(record.name.view())) {
      return MakeApiError(
          ErrorCode::kInvalidConfig,
          "Only the controller can change {}. To cancel the restore of a topic, delete the topic.",
          record.name.view());
    }
    if (kafka::IsLinkRecord(record.name.view())) {
      return MakeApiError(ErrorCode::kInvalidConfig,
                          "Only the controller can change {}. To make a mirror writable, promote it.",
                          record.name.view());
    }
    if (kafka::IsCopiedSetting(record.name.view()) && existing.contains(kafka::kLinkSourceProperty)) {
      return MakeApiError(
          ErrorCode::kPolicyViolation,
          "The topic {} is a mirror, so its {} follows the source. Change it there, or after the "
          "promotion.",
          resource.name, record.name.view());
    }
    if (elr && resource.type == ConfigResourceType::kBroker && record.name.view() == kMinIsrProperty) {
      // With eligible leader replicas, all brokers must use the same minimum (KIP-966).
      if (!resource.name.empty()) {
        return ApiError(ErrorCode::kInvalidConfig,
                        "Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
      }
      if (!record.value.has_value()) {
        return ApiError(ErrorCode::kInvalidConfig,
                        "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
      }
    }
    if (!record.value.has_value()) {
      all.erase(std::string(record.name.view()));
      continue;
    }
    if (record.value->size() > kMaxValueBytes) {
      return ApiError(
          ErrorCode::kInvalidConfig,
          "The configuration value cannot be added because it exceeds the maximum value size of 32767 "
          "bytes.");
    }
    if (resource.type == ConfigResourceType::kBroker && record.name.view() == kRestartPermit) {
      DOHLE_RETURN_IF_API_ERROR(CheckPermitChange(context, resource, record.value->view()));
    }
    all[std::string(record.name.view())] = std::string(record.value->view());
  }
  DOHLE_RETURN_IF_API_ERROR(context.validator.Validate(resource, all, existing));
  DOHLE_RETURN_IF_API_ERROR(CheckTiering(context, resource, all));
  return newly_created ? ApiError() : CheckExists(context.image, resource);
}

ApiError NewValue(const ConfigResource& resource, const ConfigOperation& operation,
                  std::optional<std::string>* value) {
  switch (operation.type) {
    case ConfigOperation::Type::kSet:
      *value = operation.value;
      return ApiError();
    case ConfigOperation::Type::kDelete:
      value->reset();
      return ApiError();
    case ConfigOperation::Type::kAppend:
    case ConfigOperation::Type::kSubtract:
      break;
  }
  const bool append = operation.type == ConfigOperation::Type::kAppend;
  // Both enumerations use the numbers of the Kafka protocol.
  const kafka::ConfigKey* key =
      kafka::FindKey(static_cast<kafka::ConfigResource>(resource.type), operation.name);
  if (key == nullptr || key->type != kafka::ConfigType::kList) {
    return MakeApiError(ErrorCode::kInvalidConfig, "Can't {} to key {} because its type is not LIST.",
                        append ? "APPEND" : "SUBTRACT", operation.name);
  }
  const std::string before = value->value_or(kafka::DefaultOf(*key).value_or(""));
  *value = append ? ListWith(before, operation.value) : ListWithout(before, operation.value);
  return ApiError();
}

// Validates the type and the name of a resource in an AlterConfigs or IncrementalAlterConfigs request.
// `times` counts how often the request names each resource.
template <typename Resource>
ApiError CheckResourceName(const Resource& resource, const std::map<ConfigResource, int>& times) {
  switch (static_cast<ConfigResourceType>(resource.resource_type)) {
    case ConfigResourceType::kTopic:
    case ConfigResourceType::kBroker:
    case ConfigResourceType::kClientMetrics:
    case ConfigResourceType::kGroup:
    case ConfigResourceType::kBrokerLogger:
    case ConfigResourceType::kUserRegistry:
      break;
    default:
      return MakeApiError(ErrorCode::kInvalidRequest, "Unknown resource type {}", resource.resource_type);
  }
  const ConfigResource named{static_cast<ConfigResourceType>(resource.resource_type),
                             std::string(resource.resource_name.view())};
  if (times.at(named) > 1) return ApiError(ErrorCode::kInvalidRequest, "Duplicate resource.");
  if (named.type == ConfigResourceType::kTopic && named.name.empty()) {
    return ApiError(ErrorCode::kInvalidRequest, "Default topic resources are not allowed.");
  }
  if (named.type == ConfigResourceType::kBrokerLogger) {
    return ApiError(ErrorCode::kInvalidRequest, "Unexpected resource type BROKER_LOGGER.");
  }
  return ApiError();
}

template <typename Request>
std::map<ConfigResource, int> CountResources(const Request& request) {
  std::map<ConfigResource, int> times;
  for (const auto& resource : request.resources) {
    ++times[{static_cast<ConfigResourceType>(resource.resource_type),
             std::string(resource.resource_name.view())}];
  }
  return times;
}

template <typename Response, typename Resource>
void Respond(const Resource& resource, const ApiError& error, Response* response) {
  auto& result = response->responses.emplace_back();
  result.resource_type = resource.resource_type;
  result.resource_name = resource.resource_name;
  SetError(error, &result);
}

// Returns whether the cluster itself stores the setting, so that a client which replaces all settings of a
// resource cannot be expected to repeat it.
bool SurvivesReplacement(const DecisionContext& context, const ConfigMap& existing, std::string_view name) {
  if (kafka::IsCopiedSetting(name)) return existing.contains(kafka::kLinkSourceProperty);
  if (name == kRemoteStorageProperty) return context.config.dohle_object_storage_tier_by_default;
  return name == kRestartPermit || name == "dohle.object.storage.archive.id" ||
         name == "dohle.object.storage.archive.writer" || kafka::IsRestoreRecord(name) ||
         kafka::IsLinkRecord(name) || name == kafka::kRetentionHoldProperty ||
         name == kafka::kGrowthsProperty || name == kafka::kPartitionerProperty ||
         name == kafka::kLateRecordsProperty;
}

// Bounds the work that one request causes. It also charges resources that turn out to be invalid or
// unchanged.
class AlterationBudget {
 public:
  // Returns whether the request may still alter `configs` settings of `resource`.
  bool Take(const ConfigResource& resource, size_t configs) {
    // Every record repeats the name of its resource.
    const size_t name_bytes = configs * resource.name.size();
    const size_t brokers = resource.type == ConfigResourceType::kBroker ? 1 : 0;
    if (resources_ == 0 || brokers > brokers_ || name_bytes > name_bytes_) return false;
    --resources_;
    brokers_ -= brokers;
    name_bytes_ -= name_bytes;
    return true;
  }

 private:
  size_t resources_ = kMaxRecordsPerRequest;
  size_t brokers_ = 1'000;  // Validating a broker is expensive, because it covers the whole configuration.
  size_t name_bytes_ = kMaxBatchBytes;
};

// Calls `alter(resource, named, records)` for each resource that has a valid type and name.
template <typename Response, typename Request, typename Alter>
Decision<Response> ForEachResource(const DecisionContext& context, const Request& request, Alter&& alter) {
  Decision<Response> decision;
  const std::map<ConfigResource, int> times = CountResources(request);
  std::set<ConfigResource> refused;
  AlterationBudget budget;
  bool has_permit = false;
  for (const auto& resource : request.resources) {
    const ConfigResource named{static_cast<ConfigResourceType>(resource.resource_type),
                               std::string(resource.resource_name.view())};
    if (const ApiError error = CheckResourceName(resource, times); !error.ok()) {
      if (refused.insert(named).second) Respond(resource, error, &decision.response);
      continue;
    }
    RecordList records;
    const bool affordable =
        resource.configs.size() <= kMaxRecordsPerRequest && budget.Take(named, resource.configs.size());
    ApiError error = affordable ? alter(resource, named, &records) : TooManyRecords();
    DOHLE_CHECK(error.ok() || records.empty());
    if (error.ok() && decision.records.size() + records.size() > kMaxRecordsPerRequest)
      error = TooManyRecords();
    for (VersionedRecord& change : records)
      change.record = metadata::ToStoredForm(std::get<kafka::ConfigRecord>(std::move(change.record)));
    // A permit is checked against the image, so a second permit in the same request would not see the first.
    if (error.ok() && RequestsPermit(records) && std::exchange(has_permit, true))
      error = ApiError(ErrorCode::kInvalidRequest, "A request can acquire only one restart permit.");
    if (error.ok()) AppendAll(std::move(records), &decision.records);
    Respond(resource, error, &decision.response);
  }
  DOHLE_CHECK(decision.response.responses.size() == times.size());
  DOHLE_CHECK(decision.records.size() <= kMaxRecordsPerRequest);
  AppendClearElr(context, &decision.records);
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace

void AppendClearElr(const DecisionContext& context, RecordList* records) {
  if (!context.image.features.elr_enabled()) return;
  RecordList clears;
  for (const VersionedRecord& change : *records) {
    const auto* record = std::get_if<kafka::ConfigRecord>(&change.record);
    if (record == nullptr || record->name.view() != kMinIsrProperty) continue;
    kafka::ClearElrRecord clear;
    const auto type = static_cast<ConfigResourceType>(record->resource_type);
    if (type == ConfigResourceType::kTopic) {
      clear.topic_name = std::string(record->resource_name.view());
    } else if (type != ConfigResourceType::kBroker) {
      continue;
    }
    clears.push_back({std::move(clear), 0});
  }
  AppendAll(std::move(clears), records);
}

ApiError AlterResource(const DecisionContext& context, const ConfigResource& resource,
                       const std::vector<ConfigOperation>& operations, bool newly_created,
                       RecordList* records) {
  if (IsListOfLosses(resource)) return AcknowledgeLosses(context, operations, records);
  const ConfigMap& existing = context.image.configs.Find(resource.type, resource.name);
  RecordList changes;
  for (const ConfigOperation& operation : operations) {
    std::optional<std::string> current;
    if (const auto found = existing.find(operation.name); found != existing.end()) current = found->second;
    std::optional<std::string> value = current;
    DOHLE_RETURN_IF_API_ERROR(NewValue(resource, operation, &value));
    if (!value && StaysTiered(context, resource, operation.name)) continue;
    // A broker's setting is written even if it is unchanged, so that the broker reloads files such as key
    // stores (KAFKA-14136).
    if (value != current || resource.type == ConfigResourceType::kBroker) {
      changes.push_back(ConfigChange(resource, operation.name, std::move(value)));
    }
  }
  DOHLE_RETURN_IF_API_ERROR(ReviewKeyOrderChanges(context, resource, &changes));
  DOHLE_RETURN_IF_API_ERROR(Validate(context, resource, changes, newly_created));
  AppendAll(std::move(changes), records);
  return ApiError();
}

Decision<kafka::IncrementalAlterConfigsResponse> IncrementalAlterConfigs(
    const DecisionContext& context, const kafka::IncrementalAlterConfigsRequest& request) {
  return ForEachResource<kafka::IncrementalAlterConfigsResponse>(
      context, request, [&](const auto& resource, const ConfigResource& named, RecordList* records) {
        std::map<std::string, ConfigOperation> by_name;  // If a name is repeated, the last operation wins.
        for (const auto& config : resource.configs) {
          if (config.config_operation < 0 || config.config_operation > 3) {
            return ApiError(ErrorCode::kUnknownServerError);  // Apache Kafka sends no message in this case.
          }
          const auto type = static_cast<ConfigOperation::Type>(config.config_operation);
          if (!config.value.has_value() && type != ConfigOperation::Type::kDelete) {
            return MakeApiError(ErrorCode::kInvalidRequest, "Null value not supported for : {}",
                                config.name.view());
          }
          std::string name(config.name.view());
          by_name[name] = {name, type, config.value.has_value() ? std::string(config.value->view()) : ""};
        }
        std::vector<ConfigOperation> operations;
        for (auto& [name, operation] : by_name) operations.push_back(std::move(operation));
        return AlterResource(context, named, operations, /*newly_created=*/false, records);
      });
}

Decision<kafka::AlterConfigsResponse> AlterConfigs(const DecisionContext& context,
                                                   const kafka::AlterConfigsRequest& request) {
  return ForEachResource<kafka::AlterConfigsResponse>(
      context, request, [&](const auto& resource, const ConfigResource& named, RecordList* records) {
        const ConfigMap& existing = context.image.configs.Find(named.type, named.name);
        std::map<std::string, std::optional<std::string>, std::less<>> wanted;
        for (const auto& config : resource.configs) {
          wanted[std::string(config.name.view())] =
              config.value.has_value() ? std::optional(std::string(config.value->view())) : std::nullopt;
        }
        RecordList changes;
        for (const auto& [name, value] : wanted) {
          const auto found = existing.find(name);
          const bool same = found == existing.end() ? !value.has_value() : value == found->second;
          if (!same || named.type == ConfigResourceType::kBroker)
            changes.push_back(ConfigChange(named, name, value));
        }
        for (const auto& [name, value] : existing) {
          if (!wanted.contains(name) && !SurvivesReplacement(context, existing, name))
            changes.push_back(ConfigChange(named, name, std::nullopt));
        }
        DOHLE_RETURN_IF_API_ERROR(ReviewKeyOrderChanges(context, named, &changes));
        DOHLE_RETURN_IF_API_ERROR(Validate(context, named, changes, /*newly_created=*/false));
        AppendAll(std::move(changes), records);
        return ApiError();
      });
}

}  // namespace dohle::controller
