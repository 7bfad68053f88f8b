// A transaction coordinator whose responses a test controls.
#pragma once

#include <deque>
#include <vector>

#include "broker/server/participant/coordinator_client.h"
#include "lib/env/sleep.h"

namespace dohle::server {

class FakeCoordinatorClient : public CoordinatorClient {
 public:
  env::Task<Reply> AddPartitions(const TransactionPartitions& transaction) override {
    verify_only.push_back(transaction.verify_only);
    Reply reply{SameErrorForAll(transaction, errors.empty() ? kafka::ErrorCode::kNone : errors.front()),
                epoch};
    if (!errors.empty()) errors.pop_front();
    co_await env::Sleep(delay);
    co_return reply;
  }

  std::deque<kafka::ErrorCode> errors;  // The results of the next calls. Further calls succeed.
  absl::Duration delay = absl::Milliseconds(1);
  int32_t epoch = 0;
  std::vector<bool> verify_only;  // One element for each call so far.
};

}  // namespace dohle::server
