#include "broker/server/request_entries.h"

#include "broker/replica/partition_registry.h"
#include "broker/server/services.h"
#include "lib/env/limited_log.h"

namespace dohle::server {

bool AdmitEntries(RequestContext& context, size_t entries) {
  if (entries <= kMaxRequestEntries) return true;
  const size_t limit = std::max(kMaxRequestEntries, 2 * context.services.partitions.size());
  if (entries <= limit) return true;
  log::LimitedWarning(
      "server",
      "Closing the connection of {}: its request names {} partitions, topics or keys, but at most {} "
      "are allowed. The client must send smaller requests.",
      context.connection.client_host, entries, limit);
  context.Unanswered();
  context.CloseConnection(CloseReason::kInvalidRequest);
  return false;
}

}  // namespace dohle::server
