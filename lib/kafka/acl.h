// Access control lists (KIP-11, KIP-140, KIP-290): their parts, their names and the filters that select them.
// The enumerators have the values of the Kafka protocol and of the metadata records. A value from outside may
// match no enumerator. All functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::kafka {

// In all four enumerations, kAny is valid only in a filter.
enum class AclResourceType : int8_t {
  kAny = 1,
  kTopic,
  kGroup,
  kCluster,
  kTransactionalId,
  kDelegationToken,
  kUser,
};

// kMatch is also valid only in a filter. It selects all ACLs that apply to a resource.
enum class AclPatternType : int8_t { kAny = 1, kMatch, kLiteral, kPrefixed };

enum class AclOperation : int8_t {
  kAny = 1,
  kAll,
  kRead,
  kWrite,
  kCreate,
  kDelete,
  kAlter,
  kDescribe,
  kClusterAction,
  kDescribeConfigs,
  kAlterConfigs,
  kIdempotentWrite,
  kCreateTokens,
  kDescribeTokens,
  kTwoPhaseCommit,
};

enum class AclPermission : int8_t { kAny = 1, kDeny, kAllow };

// These functions return Apache Kafka's name for a value, such as "CLUSTER_ACTION", or kUnknownAclValue.
inline constexpr std::string_view kUnknownAclValue = "UNKNOWN";
std::string_view AclName(AclResourceType type);
std::string_view AclName(AclPatternType type);
std::string_view AclName(AclOperation operation);
std::string_view AclName(AclPermission permission);

// As a host, this matches every address. As a literal resource name, it matches every resource.
inline constexpr std::string_view kAclWildcard = "*";
// This principal matches every client, whatever the type of its principal is.
inline constexpr std::string_view kAclWildcardPrincipal = "User:*";
// The only name of the resource type kCluster.
inline constexpr std::string_view kAclClusterName = "kafka-cluster";

// A resource that a client wants to use. The name is borrowed.
struct AclResource {
  AclResourceType type;
  std::string_view name;

  static AclResource Cluster() { return {AclResourceType::kCluster, kAclClusterName}; }
  static AclResource Topic(std::string_view topic) { return {AclResourceType::kTopic, topic}; }
  static AclResource Group(std::string_view group) { return {AclResourceType::kGroup, group}; }
  static AclResource TransactionalId(std::string_view id) { return {AclResourceType::kTransactionalId, id}; }
};

// Allows or denies one operation on the resources that match a pattern.
struct Acl {
  AclResourceType resource_type = AclResourceType::kTopic;
  std::string resource_name;
  AclPatternType pattern_type = AclPatternType::kLiteral;
  std::string principal;  // For example "User:alice".
  std::string host;       // An IP address as Java prints it, an env::AddressRange, or kAclWildcard.
  AclOperation operation = AclOperation::kAll;
  AclPermission permission = AclPermission::kDeny;

  friend bool operator==(const Acl&, const Acl&) = default;
};

// Selects ACLs for DescribeAcls and DeleteAcls. A missing text matches every value. The texts are borrowed.
struct AclFilter {
  AclResourceType resource_type = AclResourceType::kAny;
  std::optional<std::string_view> resource_name;
  AclPatternType pattern_type = AclPatternType::kAny;
  std::optional<std::string_view> principal;
  std::optional<std::string_view> host;
  AclOperation operation = AclOperation::kAny;
  AclPermission permission = AclPermission::kAny;

  // Converts a DescribeAcls request, or one filter of a DeleteAcls request.
  template <typename Message>
  static AclFilter From(const Message& message) {
    return {static_cast<AclResourceType>(message.resource_type_filter),
            message.resource_name_filter,
            static_cast<AclPatternType>(message.pattern_type_filter),
            message.principal_filter,
            message.host_filter,
            static_cast<AclOperation>(message.operation),
            static_cast<AclPermission>(message.permission_type)};
  }

  bool Matches(const Acl& acl) const;
};

// Copies `acl` into an AccessControlEntryRecord or into an entry of a DeleteAcls response. The message owns
// its texts.
template <typename Message>
void WriteAcl(const Acl& acl, Message* message) {
  message->resource_type = static_cast<int8_t>(acl.resource_type);
  message->resource_name = std::string(acl.resource_name);
  message->pattern_type = static_cast<int8_t>(acl.pattern_type);
  message->principal = std::string(acl.principal);
  message->host = std::string(acl.host);
  message->operation = static_cast<int8_t>(acl.operation);
  message->permission_type = static_cast<int8_t>(acl.permission);
}

// Converts an AccessControlEntryRecord or an entry of a CreateAcls request. The pattern type is an argument,
// because the two messages have different names for it.
template <typename Message>
Acl ReadAcl(const Message& message, int8_t pattern_type) {
  return {static_cast<AclResourceType>(message.resource_type),
          std::string(message.resource_name.view()),
          static_cast<AclPatternType>(pattern_type),
          std::string(message.principal.view()),
          std::string(message.host.view()),
          static_cast<AclOperation>(message.operation),
          static_cast<AclPermission>(message.permission_type)};
}

}  // namespace dohle::kafka
