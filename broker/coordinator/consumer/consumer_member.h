// The state of one member of a consumer group (KIP-848). The types are plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/classic/classic_group.h"
#include "broker/coordinator/membership/partitions.h"

namespace dohle::coordinator {

// The additional metadata of a member that uses JoinGroup and SyncGroup inside a consumer group.
struct ClassicMemberMetadata {
  int32_t session_timeout_ms = 0;
  std::vector<MemberProtocol> protocols;  // In the member's order of preference. The names are distinct.

  friend bool operator==(const ClassicMemberMetadata&, const ClassicMemberMetadata&) = default;
};

// The content of a ConsumerGroupMemberMetadataValue (record type 5).
struct ConsumerMemberMetadata {
  std::optional<std::string> instance_id;  // Set only for static members.
  std::optional<std::string> rack_id;
  std::string client_id;
  std::string client_host;
  std::vector<std::string> topics;  // The subscribed names, distinct and in ascending order.
  std::string regex;                // Empty if the member has no regular expression.
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::string> assignor;
  std::optional<ClassicMemberMetadata> classic;

  friend bool operator==(const ConsumerMemberMetadata&, const ConsumerMemberMetadata&) = default;
};

// Its current assignment is the record type 8, and its target is the record type 7.
using ConsumerMember = BasicMember<ConsumerMemberMetadata, AssignedPartition>;

// Estimates the memory of a member without its partitions, including the copies in indexes and timers.
size_t ConsumerMemberBytes(size_t group_id_size, size_t member_id_size,
                           const ConsumerMemberMetadata& metadata);

}  // namespace dohle::coordinator
