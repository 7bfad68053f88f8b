#include "broker/server/handlers/client_quota_apis.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/controller/client_quotas.h"
#include "broker/controller/decision_runner.h"
#include "broker/server/api/error_mapping.h"
#include "broker/server/api/request_entries.h"
#include "broker/server/config/abbreviate.h"
#include "broker/server/handlers/stored_records.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/client_quota_record.h"
#include "lib/kafka/messages/describe_client_quotas_request.h"
#include "lib/kafka/messages/describe_client_quotas_response.h"
#include "lib/kafka/quota_entity.h"

namespace dohle::server {
namespace {

using kafka::QuotaEntity;

// Maps each entity to its quotas. The text belongs to a metadata image.
using StoredQuotas = std::map<QuotaEntity, std::map<std::string_view, double>>;

enum QuotaMatchType : int8_t { kMatchExact = 0, kMatchDefault = 1, kMatchSpecified = 2 };

StoredQuotas ReadStoredQuotas(const metadata::MetadataImage& image) {
  StoredQuotas quotas;
  for (const auto& record : StoredRecords<kafka::ClientQuotaRecord>(image)) {
    quotas[kafka::ToQuotaEntity(record.entity)][record.key.view()] = record.value;
  }
  return quotas;
}

struct QuotaError {
  std::string message;
  kafka::ErrorCode code = kafka::ErrorCode::kInvalidRequest;
};

std::optional<QuotaError> CheckQuotaFilter(const kafka::DescribeClientQuotasRequest& request) {
  std::set<std::string_view> types;
  for (const auto& component : request.components) {
    const std::string_view type = component.entity_type.view();
    if (type.empty()) return QuotaError{"Invalid empty entity type."};
    if (!types.insert(type).second)
      return QuotaError{fmt::format("Entity type {} cannot appear more than once in the filter.", type)};
    if (!kafka::IsQuotaEntityType(type)) {
      return QuotaError{fmt::format("Unsupported entity type {}", Abbreviate(type)),
                        kafka::ErrorCode::kUnsupportedVersion};
    }
    if (component.match_type < kMatchExact || component.match_type > kMatchSpecified) {
      return QuotaError{fmt::format("Unknown match type {}", component.match_type)};
    }
    if (component.match_type == kMatchExact && !component.match) {
      return QuotaError{"Request specified MATCH_TYPE_EXACT, but set match string to null."};
    }
    if (component.match_type != kMatchExact && component.match) {
      return QuotaError{fmt::format("Request specified MATCH_TYPE_{}, but also specified a match string.",
                                    component.match_type == kMatchDefault ? "DEFAULT" : "SPECIFIED")};
    }
  }
  if (types.contains("ip") && types.size() > 1) {
    return QuotaError{
        "Invalid entity filter component combination. IP filter component should not be used with user or "
        "clientId filter component."};
  }
  return std::nullopt;
}

bool MatchesQuotaFilter(const QuotaEntity& entity, const kafka::DescribeClientQuotasRequest& request) {
  if (request.strict && entity.size() != request.components.size()) return false;
  return std::ranges::all_of(request.components, [&](const auto& component) {
    const auto found = entity.find(component.entity_type.view());
    if (found == entity.end()) return false;
    if (component.match_type == kMatchExact) return found->second == component.match->view();
    return component.match_type == kMatchSpecified || !found->second.has_value();
  });
}

kafka::DescribeClientQuotasResponse RefuseQuotaDescription(RequestContext&,
                                                           const kafka::DescribeClientQuotasRequest&,
                                                           kafka::ErrorCode refusal) {
  kafka::DescribeClientQuotasResponse response;
  response.error_code = Code(refusal);
  response.error_message.reset();
  response.entries.reset();
  return response;
}

env::Task<kafka::DescribeClientQuotasResponse> HandleDescribeClientQuotas(
    RequestContext& context, const kafka::DescribeClientQuotasRequest& request,
    const metadata::MetadataCache& metadata, RecordWorkers& workers) {
  kafka::DescribeClientQuotasResponse response;
  if (std::optional<QuotaError> error = CheckQuotaFilter(request)) {
    response.error_code = Code(error->code);
    response.error_message = std::move(error->message);
    response.entries.reset();
    co_return response;
  }
  const auto describe = [&](const metadata::MetadataImage& image) {
    for (const auto& [entity, values] : ReadStoredQuotas(image)) {
      if (!MatchesQuotaFilter(entity, request)) continue;
      kafka::DescribeClientQuotasResponse::EntryData& entry = response.entries->emplace_back();
      kafka::WriteQuotaEntity(entity, &entry.entity);
      for (const auto& [key, value] : values) entry.values.push_back({key, value});
    }
  };
  co_await DescribeStoredRecords(context, metadata, workers, describe);
  co_return response;
}

kafka::AlterClientQuotasResponse RefuseQuotaChanges(RequestContext& context,
                                                    const kafka::AlterClientQuotasRequest& request,
                                                    kafka::ErrorCode refusal) {
  kafka::AlterClientQuotasResponse response;
  if (!AdmitEntries(context, request.entries.size())) return response;
  for (const auto& entry : request.entries) {
    auto& refused = response.entries.emplace_back();
    for (const auto& part : entry.entity) refused.entity.push_back({part.entity_type, part.entity_name});
    SetRefusal(refusal, &refused);
  }
  return response;
}

env::Task<kafka::AlterClientQuotasResponse> HandleAlterClientQuotas(
    RequestContext& context, const kafka::AlterClientQuotasRequest& request,
    controller::Controller& controller) {
  context.AllowNext();
  auto outcome = co_await controller.runner().ServeClient(controller::AlterClientQuotas, request);
  if (outcome.ok()) co_return std::move(*outcome);
  kafka::AlterClientQuotasResponse failed;
  if (!AdmitEntries(context, request.entries.size())) co_return failed;
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const kafka::AlterClientQuotasRequest::EntryData& entry : request.entries) {
    if (slice.IsOver()) co_await slice.Pause();
    kafka::AlterClientQuotasResponse::EntryData& result = failed.entries.emplace_back();
    for (const auto& part : entry.entity) result.entity.push_back({part.entity_type, part.entity_name});
    result.error_code = Code(ControllerError(outcome.status()));
    result.error_message.reset();
  }
  if (!failed.entries.empty()) failed.entries.front().error_message = ControllerMessage(outcome.status());
  co_return failed;
}

}  // namespace

void AddClientQuotaApis(ApiTable& table, controller::Controller& controller,
                        const metadata::MetadataCache& metadata, RecordWorkers& workers) {
  table.Add(Route::kLocal, {0, 1}, {OnCluster(AclOperation::kDescribeConfigs), &RefuseQuotaDescription},
            &HandleDescribeClientQuotas, metadata, workers);
  table.Add(Route::kActiveController, {0, 1}, {OnCluster(AclOperation::kAlterConfigs), &RefuseQuotaChanges},
            &HandleAlterClientQuotas, controller);
}

}  // namespace dohle::server
