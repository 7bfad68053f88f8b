#include "tests/sim/hostile_client.h"

#include <utility>

namespace dohle::sim {
namespace {

constexpr size_t kMaxOpenConnections = 6;
constexpr uint64_t kMaxPauseMs = 400;

}  // namespace

HostileClient::HostileClient(env::Env& env, std::vector<env::Endpoint> brokers,
                             std::vector<env::Endpoint> controllers, Control& control)
    : env_(env), brokers_(std::move(brokers)), controllers_(std::move(controllers)), control_(control) {}

HostileClient::HostileClient(env::Env& env, std::vector<env::Endpoint> brokers, ShareTarget target,
                             Control& control)
    : env_(env), brokers_(std::move(brokers)), share_target_(std::move(target)), control_(control) {}

env::Task<void> HostileClient::Run() {
  ++control_.running;
  HostileRequests requests(env_.random, env_.clock);
  while (!control_.stopping) {
    const uint64_t target = env_.random.Below(brokers_.size() + controllers_.size());
    if (share_target_) {
      co_await Send(brokers_[target], requests.ForShareGroups(*share_target_));
    } else if (target < brokers_.size()) {
      co_await Send(brokers_[target], requests.ForBroker());
    } else {
      co_await Send(controllers_[target - brokers_.size()], requests.ForController());
    }
    co_await Pause(control_, absl::Milliseconds(env_.random.Below(kMaxPauseMs)));
  }
  connections_.clear();
  --control_.running;
}

env::Task<void> HostileClient::Send(env::Endpoint endpoint, std::string bytes) {
  auto connection = co_await env_.transport.Connect(*env_.executors.front(), endpoint, absl::Seconds(1));
  if (!connection.ok()) co_return;
  // The connection may accept only a part of the request. The node then has to cope with an unfinished
  // request.
  const std::string_view parts[] = {bytes};
  if ((*connection)->TryWrite(parts).kind == env::IoResult::Kind::kDone) ++requests_sent_;
  connections_.push_back(*std::move(connection));
  if (connections_.size() > kMaxOpenConnections) connections_.pop_front();
}

}  // namespace dohle::sim
