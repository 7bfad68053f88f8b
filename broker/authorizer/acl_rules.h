// The rules by which ACLs allow or deny an operation. They are those of Apache Kafka's StandardAuthorizer
// (KIP-801), except that super users are left to the caller. All functions are pure.
//
//  1. A matching ACL that denies the operation always wins.
//  2. Otherwise a matching ACL that allows the operation wins. Allowing READ, WRITE, DELETE or ALTER also
//     allows DESCRIBE, and allowing ALTER_CONFIGS also allows DESCRIBE_CONFIGS.
//  3. Otherwise the operation is denied, unless allow.everyone.if.no.acl.found is set and no principal has an
//     ACL for the resource.
#pragma once

#include <cstdint>
#include <string>

#include "broker/metadata/acls_image.h"
#include "lib/kafka/acl.h"

namespace dohle::authorizer {

// A set of operations, in which bit n represents the operation with code n. Responses use the same encoding
// for their authorized operations (KIP-430).
using Operations = int32_t;
inline constexpr Operations kAllOperations = 0xffff;

// `operation` must be one of the enumerators.
constexpr Operations OperationBit(kafka::AclOperation operation) { return 1 << static_cast<int>(operation); }

// Returns the operations that a response reports for a topic, a group or the cluster, and 0 for other types.
Operations ReportedOperations(kafka::AclResourceType type);

// The client to which the ACLs are applied.
struct Identity {
  std::string principal;  // For example "User:alice".
  std::string host;       // The IP address as Java prints it.
};

// Returns all operations that `client` may perform on `resource`.
Operations AllowedOperations(const metadata::AclsImage& acls, bool allow_if_no_acl, const Identity& client,
                             kafka::AclResource resource);

// Returns the ACL that allows or denies the operation, or null if rule 3 applies. It points into `acls`.
const kafka::Acl* DecidingAcl(const metadata::AclsImage& acls, const Identity& client,
                              kafka::AclOperation operation, kafka::AclResource resource);

// Returns whether an ACL allows `client` to write to some topic, and no other ACL denies all topics that the
// first one covers (KIP-679).
bool HasAclToWriteSomeTopic(const metadata::AclsImage& acls, const Identity& client);

}  // namespace dohle::authorizer
