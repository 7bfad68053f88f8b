// Converts the flags of `dohle acl` into ACLs and filters. All three commands read the flags in the same way,
// so that the flags that have created some ACLs also delete them. The functions are pure, and their errors are
// usage errors.
#pragma once

#include <vector>

#include "cli/core/command_spec.h"
#include "lib/kafka/acl.h"

namespace dohle::cli {

enum class AclPurpose { kList, kCreate, kDelete };

std::vector<Flag> AclFlags(AclPurpose purpose);

// Returns one filter for each combination of resource, operation, principal and host. The filters borrow
// their texts from `invocation`.
StatusOr<std::vector<kafka::AclFilter>> SelectAcls(const Invocation& invocation, AclPurpose purpose);

// Returns at least one ACL, and no duplicates.
StatusOr<std::vector<kafka::Acl>> AclsToCreate(const Invocation& invocation);

}  // namespace dohle::cli
