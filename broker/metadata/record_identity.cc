#include "broker/metadata/record_identity.h"

#include <fmt/format.h>

#include <utility>

#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/quota_entity.h"

namespace dohle::metadata {
namespace {

// Builds an identity. Each part is prefixed with its length, so different parts never give the same result.
class Identity {
 public:
  explicit Identity(int16_t type) : key_(fmt::format("{}:", type)) {}
  Identity& Add(std::string_view part) {
    key_ += fmt::format("{}:", part.size());
    key_ += part;
    return *this;
  }
  Identity& Add(int64_t part) { return Add(std::to_string(part)); }
  std::string Take() { return std::move(key_); }

 private:
  std::string key_;
};

}  // namespace

std::string QuotaIdentity(const kafka::ClientQuotaRecord& record) {
  Identity identity(kafka::ClientQuotaRecord::kMetadataRecordType);
  for (const auto& [type, name] : kafka::ToQuotaEntity(record.entity)) {
    identity.Add(type).Add(name.has_value() ? "=" : "default").Add(name.value_or(""));
  }
  return identity.Add(record.key).Take();
}

std::string ScramIdentity(std::string_view user, int8_t mechanism) {
  return Identity(kafka::UserScramCredentialRecord::kMetadataRecordType).Add(user).Add(mechanism).Take();
}

std::string AclIdentity(const Uuid& id) {
  return Identity(kafka::AccessControlEntryRecord::kMetadataRecordType).Add(ToString(id)).Take();
}

std::string TokenIdentity(std::string_view token_id) {
  return Identity(kafka::DelegationTokenRecord::kMetadataRecordType).Add(token_id).Take();
}

std::string ZkMigrationIdentity() {
  return Identity(kafka::ZkMigrationStateRecord::kMetadataRecordType).Take();
}

}  // namespace dohle::metadata
