#include "broker/server/handlers/client_quotas.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "broker/server/abbreviate.h"
#include "broker/server/error_mapping.h"
#include "broker/server/request_context.h"
#include "broker/server/services.h"
#include "broker/server/stored_records.h"
#include "lib/env/yield.h"
#include "lib/kafka/messages/alter_client_quotas_request.h"
#include "lib/kafka/messages/alter_client_quotas_response.h"
#include "lib/kafka/messages/client_quota_record.h"
#include "lib/kafka/messages/describe_client_quotas_request.h"
#include "lib/kafka/messages/describe_client_quotas_response.h"

namespace dohle::server {
namespace {

constexpr size_t kQuotaEntriesPerTurn = 1000;

// Maps each type of an entity to its name. A missing name stands for the default of that type.
using QuotaEntity = std::map<std::string_view, std::optional<std::string_view>>;
// Maps each entity to its quotas. The text belongs to a metadata image.
using StoredQuotas = std::map<QuotaEntity, std::map<std::string_view, double>>;

enum QuotaMatchType : int8_t { kMatchExact = 0, kMatchDefault = 1, kMatchSpecified = 2 };

template <typename Parts>
QuotaEntity ToQuotaEntity(const Parts& parts) {
  QuotaEntity entity;
  for (const auto& part : parts) {
    entity[part.entity_type.view()] =
        part.entity_name ? std::optional(part.entity_name->view()) : std::nullopt;
  }
  return entity;
}

template <typename Part>
void WriteQuotaEntity(const QuotaEntity& entity, std::vector<Part>* parts) {
  for (const auto& [type, name] : entity) {
    Part& part = parts->emplace_back();
    part.entity_type = type;
    part.entity_name = name ? std::optional(kafka::Text(*name)) : std::nullopt;
  }
}

// Keeps the current image alive until the response has been encoded, because the result borrows from it.
StoredQuotas ReadStoredQuotas(RequestContext& context) {
  const metadata::ImagePtr image = context.services.metadata.Current();
  context.Keep(image);
  StoredQuotas quotas;
  for (const auto& record : StoredRecords<kafka::ClientQuotaRecord>(*image)) {
    quotas[ToQuotaEntity(record.entity)][record.key.view()] = record.value;
  }
  return quotas;
}

bool IsQuotaEntityType(std::string_view type) {
  return type == "user" || type == "client-id" || type == "ip";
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
    if (!IsQuotaEntityType(type)) {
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

// The following functions return Apache Kafka's error message, or an empty string if the input is valid.
std::string CheckQuotaEntity(const QuotaEntity& entity) {
  if (entity.empty()) return "Invalid empty client quota entity";
  for (const auto& [type, name] : entity) {
    if (!IsQuotaEntityType(type))
      return fmt::format("Unhandled client quota entity type: {}", Abbreviate(type));
    if (name == "") return fmt::format("Empty {} not supported", type);
  }
  if (entity.contains("ip") && entity.size() > 1) {
    // The missing space is Apache Kafka's.
    return "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId";
  }
  return "";
}

std::string CheckQuotaValue(bool of_address, std::string_view key, double value) {
  const bool integral = of_address ? key == "connection_creation_rate"
                                   : key == "producer_byte_rate" || key == "consumer_byte_rate";
  const bool fractional = !of_address && (key == "request_percentage" || key == "controller_mutation_rate");
  if (!integral && !fractional) return fmt::format("Invalid configuration key {}", Abbreviate(key));
  if (value <= 0) return fmt::format("Quota {} must be greater than 0", key);
  if (fractional) return "";
  if (value > (of_address ? double{INT32_MAX} : static_cast<double>(INT64_MAX))) {
    return fmt::format("Proposed value for {} is too large for {}.", key, of_address ? "an INT" : "a LONG");
  }
  return std::fmod(value, 1.0) > 1e-6 ? fmt::format("{} cannot be a fractional value.", key) : "";
}

// Returns the error message for one entry of the request, or an empty string if the entry changes nothing.
std::string DecideQuotaChange(const QuotaEntity& entity,
                              const kafka::AlterClientQuotasRequest::EntryData& entry,
                              const StoredQuotas& quotas) {
  if (std::string error = CheckQuotaEntity(entity); !error.empty()) return error;
  const auto stored = quotas.find(entity);
  bool changes = false;
  for (const auto& op : entry.ops) {
    changes |= !op.remove || (stored != quotas.end() && stored->second.contains(op.key.view()));
    if (op.remove) continue;
    if (std::string error = CheckQuotaValue(entity.contains("ip"), op.key.view(), op.value); !error.empty())
      return error;
  }
  return changes ? "Dohle does not enforce client quotas, so they cannot be changed." : "";
}

}  // namespace

env::Task<kafka::DescribeClientQuotasResponse> DescribeClientQuotasHandler::Handle(RequestContext& context,
                                                                                   const Request& request) {
  Response response;
  if (std::optional<QuotaError> error = CheckQuotaFilter(request)) {
    response.error_code = Code(error->code);
    response.error_message = std::move(error->message);
    response.entries.reset();
    co_return response;
  }
  for (const auto& [entity, values] : ReadStoredQuotas(context)) {
    if (!MatchesQuotaFilter(entity, request)) continue;
    Response::EntryData& entry = response.entries->emplace_back();
    WriteQuotaEntity(entity, &entry.entity);
    for (const auto& [key, value] : values) entry.values.push_back({key, value});
  }
  co_return response;
}

env::Task<kafka::AlterClientQuotasResponse> AlterClientQuotasHandler::Handle(RequestContext& context,
                                                                             const Request& request) {
  const StoredQuotas quotas = ReadStoredQuotas(context);
  Response response;
  std::map<QuotaEntity, size_t> positions;
  env::Pace pace(kQuotaEntriesPerTurn);
  for (const Request::EntryData& entry : request.entries) {
    if (pace.IsPauseDue(1 + entry.entity.size() + entry.ops.size())) co_await env::Yield();
    const QuotaEntity entity = ToQuotaEntity(entry.entity);
    const auto position = positions.emplace(entity, response.entries.size());
    if (position.second) WriteQuotaEntity(entity, &response.entries.emplace_back().entity);
    std::string error =
        position.second ? DecideQuotaChange(entity, entry, quotas) : "Ignoring duplicate entity";
    Response::EntryData& result = response.entries[position.first->second];
    result.error_code = Code(error.empty() ? kafka::ErrorCode::kNone : kafka::ErrorCode::kInvalidRequest);
    result.error_message = error.empty() ? std::nullopt : std::optional(kafka::Text(std::move(error)));
  }
  co_return response;
}

}  // namespace dohle::server
