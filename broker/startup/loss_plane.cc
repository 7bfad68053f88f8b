#include "broker/startup/loss_plane.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/controller/losses.h"
#include "broker/metadata/losses.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"

namespace dohle {
namespace {

constexpr absl::Duration kLossCheckInterval = absl::Seconds(1);
constexpr absl::Duration kLastReportTimeout = absl::Seconds(3);
// This keeps a request below 1 MiB.
constexpr int64_t kMaxLossesPerRequest = 200;

// Returns the number of losses that the metadata can still list. A broker keeps the others until there is room.
int64_t RoomForLosses(const metadata::MetadataImage& image) {
  return kafka::kMaxLosses - std::ranges::count_if(metadata::LossesIn(image), [](const kafka::Loss& loss) {
           return !loss.acknowledged() && loss.cause != kafka::LossCause::kNotListed;
         });
}

}  // namespace

LossPlane::LossPlane(env::Env& env, Components components)
    : env_(env),
      components_(components),
      link_(kafka::PrivateApi::kLosses, components.services, components.config, env) {
  components.services.Register(kafka::PrivateApi::kLosses, std::bind_front(&LossPlane::Serve, this));
}

void LossPlane::Start() {
  if (!components_.config.broker_role) return;
  components_.metadata_log.AddPublisher(&components_.watcher);
  components_.metadata_log.AddQuorumListener(&link_);
  env::Spawn(*env_.executors.front(), ReportLoop(running_.Take()));
}

env::Task<void> LossPlane::Stop() {
  stopping_ = true;
  components_.watcher.check_due().Notify();
  co_await checking_.WaitUntilIdle();
  // The operator keeps the volumes of a drained broker only for the findings that it has seen in DescribeLogDirs.
  const env::MonotonicTime deadline = env_.clock.Now() + kLastReportTimeout;
  while (reporting_ && env_.clock.Now() < deadline) co_await env::Sleep(absl::Milliseconds(10));
  link_.Stop();
}

env::Task<void> LossPlane::ReportLoop(env::RunningTasks::Hold) {
  while (!stopping_) {
    std::vector<kafka::Loss> losses;
    {
      const env::RunningTasks::Hold checking = checking_.Take();
      co_await components_.watcher.check_due().WaitFor(kLossCheckInterval);
      // The last check stores the losses that were reported just before the shutdown.
      losses = co_await components_.watcher.Check();
      reporting_ = !losses.empty() && DOHLE_RULE(report_found_losses);
    }
    if (reporting_) co_await Report(std::move(losses));
    reporting_ = false;
  }
}

env::Task<void> LossPlane::Report(std::vector<kafka::Loss> losses) {
  const int64_t room = RoomForLosses(*components_.metadata_log.cache().Current());
  losses.resize(
      static_cast<size_t>(std::clamp<int64_t>(room, 0, std::min(kMaxLossesPerRequest, std::ssize(losses)))));
  if (losses.empty()) {
    log::LimitedWarning("replica",
                        "Further lost records cannot be reported until the listed losses are acknowledged.");
    co_return;
  }
  // The response does not matter, because the watcher repeats a loss until the metadata has it.
  const StatusOr<std::string> response = co_await link_.Send(kafka::EncodeLosses(losses));
  if (absl::IsUnimplemented(response.status())) {
    log::LimitedWarning("replica", "Lost records cannot be reported to the active controller yet. {}",
                        Message(response.status()));
  }
}

env::Task<StatusOr<std::string>> LossPlane::Serve(server::PrivateCall call) {
  const env::RunningTasks::Hold running = running_.Take();
  std::vector<kafka::Loss> losses = kafka::DecodeLosses(call.body, kMaxLossesPerRequest);
  if (losses.empty())
    co_return absl::InvalidArgumentError("The report of lost records is malformed or empty.");
  controller::DecisionRunner::Decide decide = [&losses](const controller::DecisionContext& context) {
    controller::Changes changes;
    controller::AppendLosses(context, losses, &changes.records);
    return changes;
  };
  DOHLE_CO_RETURN_IF_ERROR(co_await components_.runner.Write(std::move(decide)));
  co_return std::string("stored");
}

}  // namespace dohle
