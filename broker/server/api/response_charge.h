// Charges a response to the memory of its connection while a handler is still building it.
//
// A connection charges a response only after it has been encoded. If a handler pauses, the handlers of many
// connections build their responses at the same time, so each must charge its part before every pause:
//
//   if (slice.IsOver()) {
//     if (!charge.GrowTo(response_bytes)) co_return Response();
//     co_await slice.Pause();
//   }
//
// The charge ends when the handler returns. The class must be used on the executor of the handler.
#pragma once

#include <cstddef>
#include <utility>

#include "broker/server/network/limits.h"
#include "broker/server/network/request_context.h"

namespace dohle::server {

class ResponseCharge {
 public:
  // `context` must outlive this object.
  explicit ResponseCharge(RequestContext& context) : context_(context) {}

  // Raises the charge to `response_bytes`, which estimates the memory of the whole response so far and must
  // not decrease. Returns false if memory is exhausted or the connection is closed. No response is sent in
  // that case, and the handler must return at once.
  [[nodiscard]] bool GrowTo(size_t response_bytes) {
    // ChargeMemory() never refuses an amount within the allowance, so small steps are combined.
    if (response_bytes <= charged_bytes_ + kMemoryAllowanceBytes) return true;
    if (context_.connection.closed) {
      context_.SuppressResponse();
      return false;
    }
    return context_.ChargeMemory(response_bytes - std::exchange(charged_bytes_, response_bytes));
  }

 private:
  RequestContext& context_;
  size_t charged_bytes_ = 0;
};

}  // namespace dohle::server
