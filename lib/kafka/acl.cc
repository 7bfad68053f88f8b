#include "lib/kafka/acl.h"

#include <span>

namespace dohle::kafka {
namespace {

// `names` starts with the name of the value 1.
template <typename Enum>
std::string_view AclNameIn(std::span<const std::string_view> names, Enum value) {
  const int code = static_cast<int>(value);
  if (code < 1 || static_cast<size_t>(code) > names.size()) return kUnknownAclValue;
  return names[static_cast<size_t>(code - 1)];
}

bool MatchesAclPattern(const AclFilter& filter, const Acl& acl) {
  if (filter.pattern_type == AclPatternType::kMatch) {
    if (!filter.resource_name) return true;
    if (acl.pattern_type == AclPatternType::kPrefixed)
      return filter.resource_name->starts_with(acl.resource_name);
    return acl.resource_name == *filter.resource_name || acl.resource_name == kAclWildcard;
  }
  if (filter.pattern_type != AclPatternType::kAny && filter.pattern_type != acl.pattern_type) return false;
  return !filter.resource_name || *filter.resource_name == acl.resource_name;
}

}  // namespace

std::string_view AclName(AclResourceType type) {
  static constexpr std::string_view kNames[] = {
      "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"};
  return AclNameIn(kNames, type);
}

std::string_view AclName(AclPatternType type) {
  static constexpr std::string_view kNames[] = {"ANY", "MATCH", "LITERAL", "PREFIXED"};
  return AclNameIn(kNames, type);
}

std::string_view AclName(AclOperation operation) {
  static constexpr std::string_view kNames[] = {"ANY",
                                                "ALL",
                                                "READ",
                                                "WRITE",
                                                "CREATE",
                                                "DELETE",
                                                "ALTER",
                                                "DESCRIBE",
                                                "CLUSTER_ACTION",
                                                "DESCRIBE_CONFIGS",
                                                "ALTER_CONFIGS",
                                                "IDEMPOTENT_WRITE",
                                                "CREATE_TOKENS",
                                                "DESCRIBE_TOKENS",
                                                "TWO_PHASE_COMMIT"};
  return AclNameIn(kNames, operation);
}

std::string_view AclName(AclPermission permission) {
  static constexpr std::string_view kNames[] = {"ANY", "DENY", "ALLOW"};
  return AclNameIn(kNames, permission);
}

bool AclFilter::Matches(const Acl& acl) const {
  return (resource_type == AclResourceType::kAny || resource_type == acl.resource_type) &&
         (operation == AclOperation::kAny || operation == acl.operation) &&
         (permission == AclPermission::kAny || permission == acl.permission) &&
         (!principal || *principal == acl.principal) && (!host || *host == acl.host) &&
         MatchesAclPattern(*this, acl);
}

}  // namespace dohle::kafka
