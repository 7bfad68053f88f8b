#include "broker/coordinator/transaction/waiting_requests.h"

#include <utility>

namespace dohle::coordinator {

bool WaitingTransactionRequests::Add(Waiting waiting) {
  std::vector<RequestId>& of_id = by_id_[waiting.call.transactional_id];
  if (of_id.size() >= kMaxPerId) return false;
  of_id.push_back(waiting.request);
  by_request_.emplace(of_id.back(), std::move(waiting));
  return true;
}

std::vector<WaitingTransactionRequests::Waiting> WaitingTransactionRequests::Take(
    std::string_view transactional_id) {
  std::vector<Waiting> taken;
  const auto found = by_id_.find(transactional_id);
  if (found == by_id_.end()) return taken;
  for (const RequestId request : found->second)
    taken.push_back(std::move(by_request_.extract(request).mapped()));
  by_id_.erase(found);
  return taken;
}

std::optional<RequestId> WaitingTransactionRequests::TakeExpired(env::MonotonicTime now) {
  if (NextDeadline() > now) return std::nullopt;
  const auto oldest = by_request_.extract(by_request_.begin());
  const auto of_id = by_id_.find(oldest.mapped().call.transactional_id);
  DOHLE_CHECK(of_id != by_id_.end());
  std::erase(of_id->second, oldest.key());
  if (of_id->second.empty()) by_id_.erase(of_id);
  return oldest.key();
}

env::MonotonicTime WaitingTransactionRequests::NextDeadline() const {
  return by_request_.empty() ? env::MonotonicTime::Max() : by_request_.begin()->second.deadline;
}

}  // namespace dohle::coordinator
