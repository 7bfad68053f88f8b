#include "cli/security/acl_selection.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "lib/base/text_list.h"

namespace dohle::cli {
namespace {

using kafka::AclFilter;
using kafka::AclOperation;
using kafka::AclPatternType;
using kafka::AclPermission;
using kafka::AclResourceType;

constexpr std::pair<AclResourceType, Flag> kAclResourceFlags[] = {
    {AclResourceType::kTopic, {"-t,--topic", "TOPIC", "Selects a topic."}},
    {AclResourceType::kGroup, {"--group", "GROUP", "Selects a group."}},
    {AclResourceType::kTransactionalId, {"--transactional-id", "ID", "Selects a transactional id."}},
    {AclResourceType::kCluster, {"--cluster-resource", "", "Selects the cluster itself."}},
    {AclResourceType::kDelegationToken, {"--token", "ID", "Selects a delegation token."}},
    {AclResourceType::kUser,
     {"--token-owner", "PRINCIPAL", "Selects a principal as the owner of delegation tokens."}},
};

// Makes "DescribeConfigs", "describe-configs" and "DESCRIBE_CONFIGS" equal.
std::string FoldAclName(std::string_view name) {
  std::string folded(name);
  std::erase_if(folded, [](char c) { return c == '-' || c == '_'; });
  return absl::AsciiStrToLower(folded);
}

template <typename Enum>
StatusOr<Enum> ParseAclName(std::string_view flag, std::string_view text) {
  std::vector<std::string> names;
  for (int8_t code = 1; AclName(Enum{code}) != kafka::kUnknownAclValue; ++code) {
    if (FoldAclName(AclName(Enum{code})) == FoldAclName(text)) return Enum{code};
    names.push_back(absl::AsciiStrToLower(std::string(AclName(Enum{code}))));
  }
  return InvalidArgumentError("{} cannot be '{}'. Use one of {}.", flag, text, fmt::join(names, ", "));
}

// Returns the values of a flag. An absent flag yields one missing value, which a filter treats as any value.
std::vector<std::optional<std::string_view>> ValuesOrAny(const Invocation& invocation,
                                                         std::string_view flag) {
  const auto found = invocation.flags.find(flag);
  if (found == invocation.flags.end()) return {std::nullopt};
  return {found->second.begin(), found->second.end()};
}

StatusOr<std::vector<AclOperation>> OperationsOn(AclResourceType type, const Invocation& invocation) {
  using enum AclOperation;
  const bool producer = invocation.Has("--producer"), consumer = invocation.Has("--consumer");
  if (!producer && !consumer && !invocation.Has("--operation")) return std::vector{kAny};
  std::vector<AclOperation> operations;
  for (const std::string& list : invocation.Values("--operation")) {
    for (const std::string_view name : NonEmptyParts(list)) {
      DOHLE_ASSIGN_OR_RETURN(operations.emplace_back(), ParseAclName<AclOperation>("--operation", name));
    }
  }
  // These are the sets of Apache Kafka's tool.
  const auto add = [&](bool role, AclResourceType on, std::initializer_list<AclOperation> granted) {
    if (role && type == on) operations.insert(operations.end(), granted);
  };
  add(producer, AclResourceType::kTopic, {kWrite, kDescribe, kCreate});
  add(producer, AclResourceType::kTransactionalId, {kWrite, kDescribe});
  add(consumer, AclResourceType::kTopic, {kRead, kDescribe});
  add(consumer, AclResourceType::kGroup, {kRead});
  if (!operations.empty()) return operations;
  return absl::InvalidArgumentError(
      "A resource has no operation. Use --producer with --topic and --transactional-id, --consumer with "
      "--topic and --group, and --operation with any resource.");
}

// Returns filters in which only the fields of the resource are set.
StatusOr<std::vector<AclFilter>> SelectedResources(const Invocation& invocation, AclPurpose purpose) {
  std::vector<AclFilter> resources;
  for (const auto& [type, declaration] : kAclResourceFlags) {
    const std::string_view flag = declaration.names.substr(declaration.names.find("--"));
    if (!invocation.Has(flag)) continue;
    if (type == AclResourceType::kCluster) {
      resources.push_back({type, kafka::kAclClusterName});
    } else {
      for (const auto name : ValuesOrAny(invocation, flag)) resources.push_back({type, name});
    }
  }
  if (resources.empty() && purpose == AclPurpose::kCreate)
    return absl::InvalidArgumentError("Select a resource, for example with --topic.");
  if (resources.empty() && purpose == AclPurpose::kDelete && !invocation.Has("--principal"))
    return absl::InvalidArgumentError(
        "Select the ACLs with --principal, or with a resource such as --topic.");
  const std::string_view fallback = resources.empty()              ? "any"
                                    : purpose == AclPurpose::kList ? "match"
                                                                   : "literal";
  DOHLE_ASSIGN_OR_RETURN(const auto pattern,
                         ParseAclName<AclPatternType>("--pattern", invocation.Value("--pattern", fallback)));
  if (resources.empty()) resources.emplace_back();
  for (AclFilter& resource : resources) resource.pattern_type = pattern;
  return resources;
}

}  // namespace

std::vector<Flag> AclFlags(AclPurpose purpose) {
  std::vector<Flag> flags = {
      {"--principal", "PRINCIPAL", "Selects a principal, such as User:alice."},
      {"--host", "ADDRESS", "Selects an IP address or a range such as 10.0.0.0/8 instead of all addresses."},
      {"--operation", "NAMES", "Selects operations, such as read,describe_configs."},
      {"--producer", "",
       "Selects Write and Describe on the topics and transactional ids, and Create on the topics."},
      {"--consumer", "", "Selects Read on the topics and groups, and Describe on the topics."},
  };
  for (const auto& [type, flag] : kAclResourceFlags) flags.push_back(flag);
  // The index is the purpose.
  constexpr std::string_view kPatternHelp[] = {
      "Uses literal, prefixed, any or match. The default is match, which also finds the prefixes and "
      "wildcards that apply to a resource.",
      "Uses literal or prefixed. The default is literal, for which the name * means all resources.",
      "Uses literal, prefixed, any or match. The default is literal if you select a resource, and any "
      "otherwise."};
  constexpr std::string_view kPermissionHelp[] = {
      "Uses allow, deny or any. The default is any.", "Uses allow or deny. The default is allow.",
      "Uses allow, deny or any. The default is allow, so that revoking access never lifts a denial."};
  flags.push_back({"--pattern", "TYPE", kPatternHelp[static_cast<size_t>(purpose)]});
  flags.push_back({"--permission", "TYPE", kPermissionHelp[static_cast<size_t>(purpose)]});
  return flags;
}

StatusOr<std::vector<AclFilter>> SelectAcls(const Invocation& invocation, AclPurpose purpose) {
  for (const std::string& principal : invocation.Values("--principal")) {
    if (principal.find(':') == std::string::npos)
      return InvalidArgumentError("The principal '{0}' has no type. Write 'User:{0}'.", principal);
  }
  const std::string permission_name =
      invocation.Value("--permission", purpose == AclPurpose::kList ? "any" : "allow");
  DOHLE_ASSIGN_OR_RETURN(const auto permission, ParseAclName<AclPermission>("--permission", permission_name));
  DOHLE_ASSIGN_OR_RETURN(const std::vector<AclFilter> resources, SelectedResources(invocation, purpose));
  std::vector<AclFilter> filters;
  for (const AclFilter& resource : resources) {
    DOHLE_ASSIGN_OR_RETURN(const auto operations, OperationsOn(resource.resource_type, invocation));
    for (const auto principal : ValuesOrAny(invocation, "--principal")) {
      for (const auto host : ValuesOrAny(invocation, "--host")) {
        for (const AclOperation operation : operations) {
          filters.push_back({resource.resource_type, resource.resource_name, resource.pattern_type, principal,
                             host, operation, permission});
        }
      }
    }
  }
  return filters;
}

StatusOr<std::vector<kafka::Acl>> AclsToCreate(const Invocation& invocation) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<AclFilter> filters, SelectAcls(invocation, AclPurpose::kCreate));
  std::vector<kafka::Acl> acls;
  for (const AclFilter& filter : filters) {
    if (!filter.principal) return absl::InvalidArgumentError("Select a principal with --principal.");
    if (filter.operation == AclOperation::kAny)
      return absl::InvalidArgumentError("Select the operations with --operation, --producer or --consumer.");
    if (filter.permission == AclPermission::kAny)
      return absl::InvalidArgumentError("--permission must be allow or deny for a new ACL.");
    if (filter.pattern_type != AclPatternType::kLiteral && filter.pattern_type != AclPatternType::kPrefixed)
      return absl::InvalidArgumentError("--pattern must be literal or prefixed for a new ACL.");
    kafka::Acl acl{filter.resource_type,
                   std::string(*filter.resource_name),
                   filter.pattern_type,
                   std::string(*filter.principal),
                   std::string(filter.host.value_or(kafka::kAclWildcard)),
                   filter.operation,
                   filter.permission};
    if (std::ranges::count(acls, acl) == 0) acls.push_back(std::move(acl));
  }
  return acls;
}

}  // namespace dohle::cli
