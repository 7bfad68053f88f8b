#include "operator/reconcile/common/kafka/lookup_turns.h"

#include <span>
#include <utility>

#include "lib/base/error_cause.h"
#include "lib/env/address_bytes.h"

namespace dohle::reconcile {

class LookupTurns::NamespaceTransport final : public env::Transport {
 public:
  NamespaceTransport(LookupTurns& turns, env::Transport& inner, std::string ns)
      : turns_(turns), inner_(inner), ns_(std::move(ns)) {}

  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint& endpoint,
                                                  std::span<env::Executor* const> executors,
                                                  env::AcceptHandler handler) override {
    return inner_.Listen(endpoint, executors, std::move(handler));
  }
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override {
    if (env::IsPlainAddress(endpoint.host)) return inner_.Connect(executor, std::move(endpoint), timeout);
    return turns_.Connect(&inner_, ns_, &executor, std::move(endpoint), timeout);
  }

 private:
  LookupTurns& turns_;
  env::Transport& inner_;
  const std::string ns_;
};

std::unique_ptr<env::Transport> LookupTurns::TransportOf(env::Transport& inner, std::string ns) {
  return std::make_unique<NamespaceTransport>(*this, inner, std::move(ns));
}

env::Task<StatusOr<std::unique_ptr<env::Connection>>> LookupTurns::Connect(env::Transport* inner,
                                                                           std::string ns,
                                                                           env::Executor* executor,
                                                                           env::Endpoint endpoint,
                                                                           absl::Duration timeout) {
  const env::MonotonicTime deadline = executor->clock().Now() + timeout;
  const std::string name = env::ToString(endpoint);
  uint64_t id = 0;
  for (;;) {
    const Turn turn = std::make_shared<env::OneShot<bool>>();
    id = Begin(ns, name, turn);
    if (id != 0) break;
    const auto granted = co_await turn->WaitFor(deadline - executor->clock().Now());
    if (!granted) {
      co_return MakeStatus(StatusCode::kDeadlineExceeded, ErrorCause::kUnresolvedName,
                           "timed out resolving {}, because other names of this namespace resolve slowly",
                           endpoint.host);
    }
  }
  const absl::Duration left = deadline - executor->clock().Now();
  StatusOr<std::unique_ptr<env::Connection>> connection = co_await inner->Connect(*executor, endpoint, left);
  // The resolver does not call Finished() if the attempt needed no lookup, or joined one whose end was
  // already reported. Free the slot here, unless the attempt timed out while its lookup was still running.
  const Status status = connection.status();
  if (!absl::IsDeadlineExceeded(status) || CauseOf(status) != ErrorCause::kUnresolvedName) End(name, id);
  co_return connection;
}

uint64_t LookupTurns::Begin(const std::string& ns, const std::string& name, Turn turn) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (const auto found = lookups_.find(name); found != lookups_.end()) return found->second.id;
  size_t running = 0;
  for (const auto& entry : lookups_) running += entry.second.ns == ns ? 1U : 0U;
  if (running < kLookupsPerNamespace) {
    lookups_[name] = {ns, ++last_id_};
    return last_id_;
  }
  std::deque<Turn>& waiting = waiting_[ns];
  while (!waiting.empty() && waiting.front()->settled()) waiting.pop_front();
  waiting.push_back(std::move(turn));
  return 0;
}

void LookupTurns::End(const std::string& name, uint64_t id) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const auto found = lookups_.find(name);
  if (forgotten_ || found == lookups_.end() || (id != 0 && found->second.id != id)) return;
  const auto waiting = waiting_.find(found->second.ns);
  lookups_.erase(found);
  if (waiting == waiting_.end()) return;
  std::deque<Turn>& turns = waiting->second;
  for (bool granted = false; !granted && !turns.empty(); turns.pop_front())
    granted = turns.front()->Set(true);
  if (turns.empty()) waiting_.erase(waiting);
}

void LookupTurns::Finished(const env::Endpoint& endpoint) { End(env::ToString(endpoint), 0); }

void LookupTurns::Forget() {
  const std::lock_guard<std::mutex> lock(mutex_);
  forgotten_ = true;
}

}  // namespace dohle::reconcile
