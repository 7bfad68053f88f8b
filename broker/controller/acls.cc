#include "broker/controller/acls.h"

#include <set>

#include "broker/controller/request_limits.h"
#include "broker/metadata/format.h"
#include "lib/base/java_text.h"
#include "lib/env/address_bytes.h"

namespace dohle::controller {
namespace {

using kafka::Acl;
using kafka::AclName;

template <typename Enum>
bool IsKnownAclValue(Enum value) {
  return AclName(value) != kafka::kUnknownAclValue;
}

template <typename Enum>
ApiError CheckAclValue(std::string_view field, Enum value) {
  if (IsKnownAclValue(value) && value != Enum::kAny) return ApiError();
  return MakeApiError(ErrorCode::kInvalidRequest, "Invalid {} {}", field, AclName(value));
}

ApiError CheckAclHost(std::string_view host, int16_t metadata_version) {
  if (host.empty()) return ApiError(ErrorCode::kInvalidRequest, "Host pattern cannot be null or empty");
  if (host.find('/') == std::string_view::npos) return ApiError();
  // A node of Apache Kafka before 4.4 would ignore a denial for a range.
  if (metadata_version < metadata::kFirstMetadataVersionWithCidrAcls) {
    return ApiError(ErrorCode::kUnsupportedVersion,
                    "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.");
  }
  const Status parsed = env::AddressRange::Parse(host).status();
  if (parsed.ok()) return ApiError();
  return MakeApiError(ErrorCode::kInvalidRequest, "Invalid CIDR notation '{}': {}", host, Message(parsed));
}

ApiError CheckNewAcl(const Acl& acl, int16_t metadata_version) {
  if (acl.resource_type == kafka::AclResourceType::kCluster && acl.resource_name != kafka::kAclClusterName) {
    return ApiError(ErrorCode::kInvalidRequest,
                    "The only valid name for the CLUSTER resource is kafka-cluster");
  }
  if (acl.resource_name.empty()) return ApiError(ErrorCode::kInvalidRequest, "Invalid empty resource name");
  DOHLE_RETURN_IF_API_ERROR(CheckAclValue("resourceType", acl.resource_type));
  DOHLE_RETURN_IF_API_ERROR(CheckAclValue("patternType", acl.pattern_type));
  if (acl.pattern_type == kafka::AclPatternType::kMatch)
    return ApiError(ErrorCode::kInvalidRequest, "Invalid patternType MATCH");
  DOHLE_RETURN_IF_API_ERROR(CheckAclValue("operation", acl.operation));
  DOHLE_RETURN_IF_API_ERROR(CheckAclValue("permissionType", acl.permission));
  for (const std::string* text : {&acl.resource_name, &acl.principal, &acl.host}) {
    // Apache Kafka would read invalid UTF-8 as another text, and the nodes would then disagree.
    if (text->size() <= kMaxSecurityFieldBytes && IsUtf8(*text)) continue;
    return MakeApiError(ErrorCode::kInvalidRequest,
                        "The name, the principal and the host of an ACL must be UTF-8 of at most {} bytes.",
                        kMaxSecurityFieldBytes);
  }
  if (acl.principal.find(':') == std::string::npos) {
    return MakeApiError(ErrorCode::kInvalidRequest,
                        "Could not parse principal from `{}` (no colon is present separating the principal "
                        "type from the principal name)",
                        acl.principal);
  }
  return CheckAclHost(acl.host, metadata_version);
}

ApiError CheckAclFilter(const kafka::AclFilter& filter) {
  if (!IsKnownAclValue(filter.resource_type) || !IsKnownAclValue(filter.pattern_type))
    return ApiError(ErrorCode::kInvalidRequest, "Unknown patternFilter.");
  if (!IsKnownAclValue(filter.operation) || !IsKnownAclValue(filter.permission))
    return ApiError(ErrorCode::kInvalidRequest, "Unknown entryFilter.");
  return ApiError();
}

Decision<kafka::DeleteAclsResponse> RejectAclDeletion(const kafka::DeleteAclsRequest& request,
                                                      const ApiError& error) {
  Decision<kafka::DeleteAclsResponse> decision;
  decision.response.filter_results.resize(request.filters.size());
  for (auto& result : decision.response.filter_results) SetError(error, &result);
  return decision;
}

}  // namespace

Decision<kafka::CreateAclsResponse> CreateAcls(const DecisionContext& context,
                                               const kafka::CreateAclsRequest& request) {
  Decision<kafka::CreateAclsResponse> decision;
  // The copy also detects an ACL that the request repeats. Apache Kafka cannot load two equal ACLs.
  metadata::AclsImage acls = context.image.acls;
  for (const auto& creation : request.creations) {
    auto& result = decision.response.results.emplace_back();
    Acl acl = kafka::ReadAcl(creation, creation.resource_pattern_type);
    ApiError error = CheckNewAcl(acl, context.metadata_version());
    if (error.ok() && acls.Contains(acl)) continue;
    if (error.ok() && acls.size() >= kMaxAcls) {
      error = MakeApiError(ErrorCode::kPolicyViolation, "A cluster can store {} ACLs. Remove some first.",
                           kMaxAcls);
    }
    if (!error.ok()) {
      SetError(error, &result);
      continue;
    }
    kafka::AccessControlEntryRecord record;
    do {
      record.id = context.random.NextUuid();
    } while (acls.by_id().Contains(record.id));
    kafka::WriteAcl(acl, &record);
    acls.Add(record.id, std::move(acl));
    decision.records.push_back({std::move(record), 0});
  }
  return decision;
}

Decision<kafka::DeleteAclsResponse> DeleteAcls(const DecisionContext& context,
                                               const kafka::DeleteAclsRequest& request) {
  const metadata::AclsImage& acls = context.image.acls;
  Decision<kafka::DeleteAclsResponse> decision;
  std::set<const Acl*> deleted;
  size_t comparisons = 0;
  size_t matches = 0;
  for (const auto& requested : request.filters) {
    auto& result = decision.response.filter_results.emplace_back();
    const auto filter = kafka::AclFilter::From(requested);
    const ApiError error = CheckAclFilter(filter);
    SetError(error, &result);
    if (!error.ok()) continue;
    const auto compare = [&](const Acl& acl) {
      ++comparisons;
      if (!filter.Matches(acl) || ++matches > kMaxRecordsPerRequest) return;
      deleted.insert(&acl);
      auto& matching = result.matching_acls.emplace_back();
      matching.error_message.reset();
      kafka::WriteAcl(acl, &matching);
    };
    if (filter.principal) {
      acls.VisitPrincipal(*filter.principal, compare);
    } else {
      for (const auto& [id, acl] : acls.by_id()) compare(*acl);
    }
    if (matches > kMaxRecordsPerRequest) {
      return RejectAclDeletion(request,
                               MakeApiError(ErrorCode::kInvalidRequest,
                                            "Cannot remove more than {} acls in a single delete operation.",
                                            kMaxRecordsPerRequest));
    }
    if (comparisons > kMaxAclComparisons) {
      return RejectAclDeletion(request, ApiError(ErrorCode::kPolicyViolation,
                                                 "The request has too many filters. Split it, or name a "
                                                 "principal in each filter."));
    }
  }
  if (deleted.empty()) return decision;
  // Each ACL gets one record, because Apache Kafka cannot replay the removal of an ACL that does not exist.
  for (const auto& [id, acl] : acls.by_id()) {
    if (deleted.contains(acl.get()))
      decision.records.push_back({kafka::RemoveAccessControlEntryRecord{.id = id}, 0});
  }
  DOHLE_CHECK(decision.records.size() == deleted.size());
  return decision;
}

}  // namespace dohle::controller
