#include "broker/controller/client_quotas.h"

#include <fmt/format.h>

#include <cmath>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "broker/controller/api_error.h"
#include "broker/controller/request_limits.h"
#include "broker/metadata/record_identity.h"
#include "lib/env/address_bytes.h"
#include "lib/kafka/quota_entity.h"

namespace dohle::controller {
namespace {

using kafka::QuotaEntity;

ApiError InvalidQuota(std::string message) {
  return ApiError(ErrorCode::kInvalidRequest, std::move(message));
}

ApiError CheckQuotaEntity(const QuotaEntity& entity) {
  if (entity.empty()) return InvalidQuota("Invalid empty client quota entity");
  for (const auto& [type, name] : entity) {
    if (!kafka::IsQuotaEntityType(type))
      return InvalidQuota(fmt::format("Unhandled client quota entity type: {}", type));
    if (name == "") return InvalidQuota(fmt::format("Empty {} not supported", type));
  }
  if (entity.contains("ip") && entity.size() > 1) {
    // The missing space is Apache Kafka's.
    return InvalidQuota(
        "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId");
  }
  return ApiError();
}

enum class QuotaType { kUnknown, kIntegral, kFractional };

QuotaType TypeOfQuota(const QuotaEntity& entity, std::string_view key) {
  if (entity.contains("ip"))
    return key == "connection_creation_rate" ? QuotaType::kIntegral : QuotaType::kUnknown;
  if (key == "producer_byte_rate" || key == "consumer_byte_rate") return QuotaType::kIntegral;
  if (key == "request_percentage" || key == "controller_mutation_rate") return QuotaType::kFractional;
  return QuotaType::kUnknown;
}

ApiError CheckQuota(const QuotaEntity& entity, std::string_view key, double value) {
  for (const auto& [type, name] : entity) {
    if (name && name->size() > kMaxSecurityFieldBytes)
      return InvalidQuota(fmt::format("The {} can have at most {} bytes.", type, kMaxSecurityFieldBytes));
  }
  const bool of_address = entity.contains("ip");
  // Apache Kafka also accepts a host name, but its brokers report a fault if they cannot resolve it.
  if (const auto address = of_address ? entity.at("ip") : std::nullopt;
      address && !env::IsPlainAddress(*address))
    return InvalidQuota(fmt::format("{} is not an IPv4 or IPv6 address.", *address));
  const QuotaType type = TypeOfQuota(entity, key);
  if (type == QuotaType::kUnknown) return InvalidQuota(fmt::format("Invalid configuration key {}", key));
  if (!std::isfinite(value)) return InvalidQuota(fmt::format("Quota {} must be a finite number", key));
  if (value <= 0) return InvalidQuota(fmt::format("Quota {} must be greater than 0", key));
  if (type == QuotaType::kFractional) return ApiError();
  if (value > (of_address ? double{INT32_MAX} : static_cast<double>(INT64_MAX))) {
    return InvalidQuota(
        fmt::format("Proposed value for {} is too large for {}.", key, of_address ? "an INT" : "a LONG"));
  }
  if (std::fmod(value, 1.0) > 1e-6) return InvalidQuota(fmt::format("{} cannot be a fractional value.", key));
  return ApiError();
}

// Appends the records for one entity, unless it returns an error. `stored_count` is the number of stored
// records, including those that earlier entities of the request add.
ApiError AlterEntity(const MetadataImage& image, const QuotaEntity& entity,
                     const std::vector<kafka::AlterClientQuotasRequest::OpData>& operations,
                     size_t* stored_count, RecordList* records) {
  DOHLE_RETURN_IF_API_ERROR(CheckQuotaEntity(entity));
  std::set<std::string_view> keys;
  std::vector<kafka::ClientQuotaRecord> changes;
  size_t added = 0;
  for (const auto& operation : operations) {
    const std::string_view key = operation.key.view();
    if (!keys.insert(key).second)
      return InvalidQuota(fmt::format("Duplicate quota key {} not updating quota for this entity", key));
    if (!operation.remove) DOHLE_RETURN_IF_API_ERROR(CheckQuota(entity, key, operation.value));
    // An unknown quota cannot be stored, and looking for it would copy the entity's names again.
    if (TypeOfQuota(entity, key) == QuotaType::kUnknown) continue;
    kafka::ClientQuotaRecord record;
    kafka::WriteQuotaEntity(entity, &record.entity);
    record.key = key;
    record.value = operation.remove ? 0 : operation.value;
    record.remove = operation.remove;
    const bool exists = image.others.Contains(metadata::QuotaIdentity(record));
    if (operation.remove && !exists) continue;
    if (!exists) ++added;
    changes.push_back(std::move(record));
  }
  if (added > 0 && *stored_count + added > kMaxSecurityRecords) return TooManySecurityRecords();
  *stored_count += added;
  for (kafka::ClientQuotaRecord& record : changes) records->push_back({std::move(record), 0});
  return ApiError();
}

}  // namespace

Decision<kafka::AlterClientQuotasResponse> AlterClientQuotas(const DecisionContext& context,
                                                             const kafka::AlterClientQuotasRequest& request) {
  std::map<QuotaEntity, size_t> mentions;
  for (const auto& entry : request.entries) ++mentions[kafka::ToQuotaEntity(entry.entity)];
  Decision<kafka::AlterClientQuotasResponse> decision;
  size_t stored_count = context.image.others.size();
  for (const auto& entry : request.entries) {
    const QuotaEntity entity = kafka::ToQuotaEntity(entry.entity);
    const size_t count = std::exchange(mentions.at(entity), 0);
    if (count == 0) continue;
    auto& result = decision.response.entries.emplace_back();
    kafka::WriteQuotaEntity(entity, &result.entity);
    SetError(count > 1 ? InvalidQuota("Ignoring duplicate entity")
                       : AlterEntity(context.image, entity, entry.ops, &stored_count, &decision.records),
             &result);
  }
  DOHLE_CHECK(decision.response.entries.size() == mentions.size());
  DOHLE_CHECK(stored_count <= std::max(kMaxSecurityRecords, context.image.others.size()));
  if (request.validate_only) decision.records.clear();
  return decision;
}

}  // namespace dohle::controller
