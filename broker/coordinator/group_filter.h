// The filters of a ListGroups request (KIP-518, KIP-848). They are parsed once, so that testing a group takes
// constant time however long the request's lists are. The object is immutable and thread-safe.
#pragma once

#include <cstdint>

#include "broker/coordinator/state/group.h"
#include "lib/kafka/messages/list_groups_request.h"

namespace dohle::coordinator {

class GroupFilter {
 public:
  // Matches every group.
  GroupFilter() = default;
  // Ignores case and surrounding white space. An empty list matches every group, and an unknown name matches
  // none.
  explicit GroupFilter(const kafka::ListGroupsRequest& request);

  bool Matches(const Group& group) const;

 private:
  // Each mask has one bit for each value of its enumeration.
  uint32_t state_mask_ = UINT32_MAX;
  uint32_t type_mask_ = UINT32_MAX;
};

}  // namespace dohle::coordinator
