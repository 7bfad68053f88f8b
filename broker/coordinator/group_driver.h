// The types through which the code outside of the lanes reaches a GroupShard.
#pragma once

#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/runtime/shard_set.h"

namespace dohle::coordinator {

using GroupDriver = ShardDriver<GroupShard>;
using GroupShards = ShardSet<GroupShard>;

// Returns the response in `outcome`. If the operation failed, returns `otherwise` with the error filled in.
template <typename R>
R Unwrap(GroupDriver::OperationResult outcome, R otherwise = R()) {
  if (outcome.error != ErrorCode::kNone) {
    Response failed = std::move(otherwise);
    MakeError(failed, outcome.error);
    return std::get<R>(std::move(failed));
  }
  return std::get<R>(*std::move(outcome.response));
}

}  // namespace dohle::coordinator
