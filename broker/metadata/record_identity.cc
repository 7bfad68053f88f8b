#include "broker/metadata/record_identity.h"

#include <fmt/format.h>

#include <vector>

#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/quota_entity.h"

namespace dohle::metadata {
namespace {

// Each part is prefixed with its length, so different parts never give the same result.
template <typename Record>
std::string Identity(const std::vector<std::string>& parts) {
  std::string key = fmt::format("{}:", Record::kMetadataRecordType);
  for (const std::string& part : parts) key += fmt::format("{}:{}", part.size(), part);
  return key;
}

}  // namespace

std::string QuotaIdentity(const kafka::ClientQuotaRecord& record) {
  std::vector<std::string> parts;
  for (const auto& [type, name] : kafka::ToQuotaEntity(record.entity)) {
    parts.insert(parts.end(), {std::string(type), name ? "=" : "default", std::string(name.value_or(""))});
  }
  parts.emplace_back(record.key.view());
  return Identity<kafka::ClientQuotaRecord>(parts);
}

std::string ScramIdentity(std::string_view user, int8_t mechanism) {
  return Identity<kafka::UserScramCredentialRecord>({std::string(user), std::to_string(mechanism)});
}

std::string TokenIdentity(std::string_view token_id) {
  return Identity<kafka::DelegationTokenRecord>({std::string(token_id)});
}

std::string ZkMigrationIdentity() { return Identity<kafka::ZkMigrationStateRecord>({}); }

}  // namespace dohle::metadata
