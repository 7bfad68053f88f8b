#include "broker/server/network/request_context.h"

#include "broker/server/network/frame_reader.h"
#include "broker/server/network/limits.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"

namespace dohle::server {

RequestContext::RequestContext(ConnectionInfo& info, Frame& frame, env::MonotonicTime now)
    : RequestContext(info, frame.writable(), now) {
  freeable_ = &frame;
}

std::span<char> RequestContext::Writable(std::string_view part) const {
  if (part.empty()) return {};
  DOHLE_CHECK(part.data() >= frame_.data() && part.data() + part.size() <= frame_.data() + frame_.size());
  return frame_.subspan(static_cast<size_t>(part.data() - frame_.data()), part.size());
}

bool RequestContext::ChargeMemory(size_t bytes) {
  if (bytes == 0 || !connection.charge_memory) return true;
  const bool available = connection.charge_memory(static_cast<int64_t>(bytes));
  charged_bytes_ += bytes;
  if (bytes <= kMemoryAllowanceBytes || available) return true;
  log::LimitedWarning("server",
                      "Closing the connection from {}. Its request needs {} more bytes, but the memory for "
                      "requests (queued.max.request.bytes) is exhausted.",
                      connection.client_host, bytes);
  SuppressResponse();
  CloseConnection(CloseReason::kMemory);
  return false;
}

void RequestContext::ReleaseMemory() {
  if (charged_bytes_ > 0) connection.charge_memory(-static_cast<int64_t>(std::exchange(charged_bytes_, 0)));
}

void RequestContext::FreeFrame(size_t kept) {
  frame_ = {};
  client_id = {};
  if (freeable_ != nullptr) freeable_->Free(kept);
}

}  // namespace dohle::server
