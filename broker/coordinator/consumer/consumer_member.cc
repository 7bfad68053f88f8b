#include "broker/coordinator/consumer/consumer_member.h"

#include <algorithm>

namespace dohle::coordinator {

const OwnedPartition* FindOwned(const OwnedPartitions& owned, const AssignedPartition& partition) {
  const auto found = std::ranges::lower_bound(owned, partition, {}, &OwnedPartition::id);
  return found != owned.end() && found->id == partition ? &*found : nullptr;
}

size_t ConsumerMemberBytes(size_t group_id_size, size_t member_id_size,
                           const ConsumerMemberMetadata& metadata) {
  const auto size_of = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  // The member's two timers each hold a copy of both IDs.
  size_t bytes = 1536 + 2 * group_id_size + 4 * member_id_size + metadata.client_id.size() +
                 metadata.client_host.size() + size_of(metadata.rack_id) + 2 * size_of(metadata.instance_id) +
                 2 * size_of(metadata.assignor) + 3 * metadata.regex.size();
  for (const std::string& topic : metadata.topics) bytes += 48 + topic.size();
  if (metadata.classic) bytes += ProtocolBytes(metadata.classic->protocols);
  return bytes;
}

}  // namespace dohle::coordinator
