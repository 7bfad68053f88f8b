#include "broker/authorizer/acl_rules.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

#include "lib/env/address_bytes.h"

namespace dohle::authorizer {
namespace {

using kafka::Acl;
using kafka::AclOperation;

template <typename... Listed>
constexpr Operations SetOf(Listed... operations) {
  return (OperationBit(operations) | ...);
}

// Like Apache Kafka, the rules treat every other permission type in a record as a denial.
bool Allows(const Acl& acl) { return acl.permission == kafka::AclPermission::kAllow; }

// As in Apache Kafka, a range matches at every metadata version, and a malformed range matches no client.
bool MatchesHost(std::string_view pattern, std::string_view host) {
  if (pattern == kafka::kAclWildcard || pattern == host) return true;
  if (pattern.find('/') == std::string_view::npos) return false;
  const StatusOr<env::AddressRange> range = env::AddressRange::Parse(pattern);
  return range.ok() && range->Contains(env::AddressBytes(host));
}

// Returns the operations of `client` that `acl` allows or denies. The principal and the resource must match.
Operations CoveredOperations(const Acl& acl, const Identity& client) {
  using enum AclOperation;
  if (!MatchesHost(acl.host, client.host)) return 0;
  if (acl.operation == kAll) return kAllOperations;
  if (acl.operation < kAll || acl.operation > kTwoPhaseCommit) return 0;
  Operations covered = OperationBit(acl.operation);
  if (!Allows(acl)) return covered;
  if ((covered & SetOf(kRead, kWrite, kDelete, kAlter)) != 0) covered |= OperationBit(kDescribe);
  if (acl.operation == kAlterConfigs) covered |= OperationBit(kDescribeConfigs);
  return covered;
}

}  // namespace

Operations ReportedOperations(kafka::AclResourceType type) {
  using enum AclOperation;
  constexpr Operations kCommon = SetOf(kDescribe, kDescribeConfigs, kAlterConfigs);
  switch (type) {
    case kafka::AclResourceType::kTopic:
      return kCommon | SetOf(kRead, kWrite, kCreate, kDelete, kAlter);
    case kafka::AclResourceType::kGroup:
      return kCommon | SetOf(kRead, kDelete);
    case kafka::AclResourceType::kCluster:
      return kCommon | SetOf(kCreate, kClusterAction, kIdempotentWrite, kAlter);
    default:
      return 0;
  }
}

Operations AllowedOperations(const metadata::AclsImage& acls, bool allow_if_no_acl, const Identity& client,
                             kafka::AclResource resource) {
  Operations allowed = 0;
  Operations denied = 0;
  const bool has_acls = acls.VisitMatching(client.principal, resource, [&](const Acl& acl) {
    (Allows(acl) ? allowed : denied) |= CoveredOperations(acl, client);
  });
  if (!has_acls) return allow_if_no_acl ? kAllOperations : 0;
  return allowed & ~denied;
}

const Acl* DecidingAcl(const metadata::AclsImage& acls, const Identity& client, AclOperation operation,
                       kafka::AclResource resource) {
  // Apache Kafka reports the first denial, or else the last permission.
  const Acl* deciding = nullptr;
  acls.VisitMatching(client.principal, resource, [&](const Acl& acl) {
    const bool applies = (CoveredOperations(acl, client) & OperationBit(operation)) != 0;
    if (applies && (deciding == nullptr || Allows(*deciding))) deciding = &acl;
  });
  return deciding;
}

bool HasAclToWriteSomeTopic(const metadata::AclsImage& acls, const Identity& client) {
  std::vector<const Acl*> permissions;
  std::set<std::string_view> denied_names;
  std::set<std::string_view> denied_prefixes;
  const auto collect = [&](const Acl& acl) {
    if (acl.resource_type != kafka::AclResourceType::kTopic) return;
    if ((CoveredOperations(acl, client) & OperationBit(AclOperation::kWrite)) == 0) return;
    if (Allows(acl)) return permissions.push_back(&acl);
    (acl.pattern_type == kafka::AclPatternType::kLiteral ? denied_names : denied_prefixes)
        .insert(acl.resource_name);
  };
  acls.VisitPrincipal(client.principal, collect);
  acls.VisitPrincipal(kafka::kAclWildcardPrincipal, collect);
  if (denied_names.contains(kafka::kAclWildcard)) return false;
  return std::ranges::any_of(permissions, [&](const Acl* acl) {
    const std::string_view name = acl->resource_name;
    if (acl->pattern_type == kafka::AclPatternType::kLiteral) {
      if (name == kafka::kAclWildcard) return true;
      if (denied_names.contains(name)) return false;
    }
    for (size_t length = 1; length <= name.size(); ++length) {
      if (denied_prefixes.contains(name.substr(0, length))) return false;
    }
    return true;
  });
}

}  // namespace dohle::authorizer
