#include "broker/server/api/request_entries.h"

#include "broker/server/network/dispatcher.h"
#include "lib/env/limited_log.h"

namespace dohle::server {
namespace {

// A request with at most this many entries needs too little memory to be worth charging.
constexpr size_t kMaxUnchargedEntries = 1000;
// An estimate of the memory that a handler needs for one entry and its part of the response.
constexpr size_t kBytesPerEntry = 128;

}  // namespace

bool AdmitEntries(RequestContext& context, size_t entries) {
  if (entries <= kMaxUnchargedEntries) return true;
  const size_t replicas = context.dispatcher == nullptr ? 0 : context.dispatcher->CountReplicas();
  const size_t limit = std::max(kMaxRequestEntries, 2 * replicas);
  if (entries <= limit) return context.ChargeMemory(entries * kBytesPerEntry);
  log::LimitedWarning("server",
                      "Closing the connection from {}. Its request names {} partitions, topics or keys, but "
                      "at most {} are allowed. The client must send smaller requests.",
                      context.connection.client_host, entries, limit);
  context.SuppressResponse();
  context.CloseConnection(CloseReason::kInvalidRequest);
  return false;
}

}  // namespace dohle::server
