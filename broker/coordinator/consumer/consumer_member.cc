#include "broker/coordinator/consumer/consumer_member.h"

namespace dohle::coordinator {

size_t ConsumerMemberBytes(size_t group_id_size, size_t member_id_size,
                           const ConsumerMemberMetadata& metadata) {
  const auto size_of = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  size_t bytes = BareMemberBytes(group_id_size, member_id_size) + NameListBytes(metadata.topics) +
                 metadata.client_id.size() + metadata.client_host.size() + size_of(metadata.rack_id) +
                 2 * size_of(metadata.instance_id) + 2 * size_of(metadata.assignor) +
                 3 * metadata.regex.size();
  if (metadata.classic) bytes += ProtocolBytes(metadata.classic->protocols);
  return bytes;
}

}  // namespace dohle::coordinator
