// The assignor "simple" of share groups (KIP-932), in which several members may share a partition. The function is
// pure, cannot fail, and accepts any previous targets.
#pragma once

#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/coordinator/assignors/assignor.h"

namespace dohle::coordinator {

inline constexpr std::string_view kSimpleAssignorName = "simple";

// Returns the targets that differ from the previous ones, in the order of `input.members`. Only the partitions for
// which `is_assignable` is true are assigned.
//
// If M members subscribe to the same topics with P partitions, each partition gets ceil(M / P) members, and the
// numbers of partitions of two members differ by at most one. Every member thus has a partition. Members keep their
// previous partitions where these rules allow it. If the subscriptions differ, the rules apply to each topic and its
// subscribers. The result does not depend on the order of the topics, the subscriptions or the members in `input`.
std::vector<ChangedTarget> AssignShared(const AssignorInput& input,
                                        absl::FunctionRef<bool(const AssignedPartition&)> is_assignable);

}  // namespace dohle::coordinator
