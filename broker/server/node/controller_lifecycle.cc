#include "broker/server/node/controller_lifecycle.h"

#include <algorithm>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/server/metrics/server_metrics.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/failure_detector.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/controller_registration_response.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kControllerRegistrationTimeout = absl::Seconds(10);
// This is longer than the default of broker.heartbeat.interval.ms.
constexpr absl::Duration kGraceAfterStall = absl::Milliseconds(2500);
constexpr absl::Duration kControllerRegistrationRetryInterval = absl::Milliseconds(200);

}  // namespace

env::Task<void> ControllerLifecycle::OnLeaderChange(metadata::QuorumLeader leader) {
  resigned_->Stop();
  if (!leader.is_local) {
    controller_.Resign();
    if (leader.id == kNoNode) co_return;
    former_leader_ = leader.id;
    // The new leader may not have this controller's registration yet.
    env::Spawn(*env_.executors.front(), RegisterWithActiveController());
    co_return;
  }
  const auto term = resigned_ = std::make_shared<env::StopSignal>();
  activated_ = co_await controller_.Activate(leader.epoch, std::exchange(former_leader_, kNoNode));
  if (!activated_.ok()) {
    log::Error("server", "This controller cannot become the active controller: {}", Message(activated_));
    co_return;
  }
  failures_.ProbeAllBrokers();
  env::Spawn(*env_.executors.front(), RunPeriodicTasks(term));
}

env::Task<void> ControllerLifecycle::RunPeriodicTasks(std::shared_ptr<env::StopSignal> resigned) {
  bool over = false;
  while (!over) {
    const StatusOr<absl::Duration> wait = co_await controller_.RunPeriodicTasks();
    // An error means that the controller has resigned or that its log has failed. Both are logged elsewhere.
    const absl::Duration pause = wait.ok() ? std::min(*wait, kMaxWait) : kMaxWait;
    const env::MonotonicTime due = env_.clock.Now() + pause;
    over = co_await resigned->SleepFor(pause);
    // If this node was stalled, the sessions look expired only because their heartbeats have not been read yet.
    if (!over && env_.clock.Now() - due > kMaxWait) over = co_await resigned->SleepFor(kGraceAfterStall);
  }
}

env::Task<void> ControllerLifecycle::Publish(const metadata::MetadataUpdate& update) {
  metrics_.unclean_leader_elections.Increment(update.changes.unclean_elections);
  metrics_.elections_from_eligible_leader_replicas.Increment(update.changes.elections_from_elr);
  if (!registering_ && !controller_.is_active()) {
    env::Spawn(*env_.executors.front(), RegisterWithActiveController());
  }
  co_return;
}

env::Task<void> ControllerLifecycle::RegisterWithActiveController() {
  if (std::exchange(registering_, true)) co_return;
  bool stopped = false;
  while (!stopped && !controller_.is_active()) {
    const metadata::ImagePtr image = metadata_.Current();
    const auto request = controller_.RegistrationFor(*image);
    if (!request) break;
    const auto response = co_await channel_.Call<kafka::ControllerRegistrationResponse>(
        *request, kControllerRegistrationTimeout);
    const int16_t error = response.ok() ? response->message.error_code : int16_t{0};
    if (error != 0) {
      log::Warning("server", "Failed to register this controller with the active controller: {}",
                   kafka::Name(static_cast<kafka::ErrorCode>(error)));
    }
    // The loop ends when the registration has been replicated to this node's metadata.
    if (absl::IsCancelled(response.status())) break;
    stopped = co_await stopped_.SleepFor(kControllerRegistrationRetryInterval);
  }
  DOHLE_CHECK(registering_);
  registering_ = false;
}

void ControllerLifecycle::Stop() {
  resigned_->Stop();
  stopped_.Stop();
  controller_.Resign();
}

}  // namespace dohle::server
