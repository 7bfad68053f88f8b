// The keys of MetadataImage::others. Two records have the same identity if the later one replaces or removes
// the earlier one. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/kafka/messages/declarations.h"

namespace dohle::metadata {

// The identity consists of the entity, in any order of its parts, and the key of the quota.
std::string QuotaIdentity(const kafka::ClientQuotaRecord& record);
std::string ScramIdentity(std::string_view user, int8_t mechanism);
std::string TokenIdentity(std::string_view token_id);
std::string ZkMigrationIdentity();

}  // namespace dohle::metadata
