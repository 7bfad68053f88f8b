#include "operator/runtime/leader_election.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/with_timeout.h"
#include "operator/k8s/object.h"

namespace dohle::runtime {
namespace {

using Action = Election::Action;

Election::ObservedLease ObserveLease(const k8s::Json& lease) {
  return {.holder = k8s::FindString(lease, "spec.holderIdentity"),
          .version = k8s::FindString(lease, "metadata.resourceVersion"),
          .lease = absl::Seconds(k8s::FindInt(lease, "spec.leaseDurationSeconds", 0))};
}

}  // namespace

LeaderElection::LeaderElection(k8s::Client& client, const env::Clock& clock, env::Random& random,
                               k8s::ObjectName lease, std::string identity, ElectionTimeouts limits,
                               std::function<void(bool leads)> on_change)
    : client_(client),
      clock_(clock),
      random_(random),
      lease_(std::move(lease)),
      election_(std::move(identity), limits),
      on_change_(std::move(on_change)) {}

env::Task<void> LeaderElection::Run(env::StopSignal& stop) {
  constexpr uint64_t kSteps = 1000;
  for (;;) {
    const env::MonotonicTime began = clock_.Now();
    const Status status = co_await TryAcquireOrRenew();
    if (!status.ok() && !absl::IsAborted(status) && !absl::IsAlreadyExists(status)) {
      log::Warning("operator", "Cannot acquire or renew the Lease {}: {}", ToString(lease_), Message(status));
    }
    NotifyIfChanged();
    // Add up to 20% of jitter, so that candidates that started together do not stay in lockstep.
    const absl::Duration pause = election_.limits().retry;
    const absl::Duration jitter = pause * static_cast<double>(random_.Below(kSteps)) / (5 * kSteps);
    const absl::Duration left = std::max(pause + jitter - (clock_.Now() - began), absl::ZeroDuration());
    const bool stopped = co_await stop.SleepFor(left);
    if (stopped) break;
  }
  co_await Release();
  NotifyIfChanged();
}

env::Task<Status> LeaderElection::TryAcquireOrRenew() {
  // The holder knows the Lease, so a renewal needs only one request unless another process has changed the
  // Lease.
  if (const std::shared_ptr<const k8s::Json> held = held_) {
    const Status renewed = co_await Write(Action::kRenew, *held);
    if (renewed.ok() || absl::IsDeadlineExceeded(renewed)) co_return renewed;
    held_ = nullptr;
  }
  const absl::Duration timeout = election_.limits().request();
  StatusOr<k8s::Json> stored = co_await env::WithTimeout(timeout, client_.Get(k8s::kLeases, lease_));
  if (!stored.ok() && !absl::IsNotFound(stored.status())) co_return stored.status();
  std::optional<Election::ObservedLease> seen;
  if (stored.ok()) seen = ObserveLease(*stored);
  const Action action = election_.Decide(seen, clock_.Now());
  if (action == Action::kWait) co_return OkStatus();
  k8s::Json object = stored.ok() ? std::move(*stored) : k8s::NewObject(k8s::kLeases, lease_);
  co_return co_await Write(action, std::move(object));
}

env::Task<Status> LeaderElection::Write(Action action, k8s::Json object) {
  const env::MonotonicTime began = clock_.Now();
  const std::string now = k8s::FormatMicroTime(clock_.WallTimeMs());
  k8s::Json& spec = object["spec"];
  if (action != Action::kRenew) spec["acquireTime"] = now;
  if (action == Action::kTake) spec["leaseTransitions"] = k8s::FindInt(spec, "leaseTransitions", 0) + 1;
  spec["holderIdentity"] = election_.identity();
  spec["leaseDurationSeconds"] = absl::ToInt64Seconds(election_.limits().lease);
  spec["renewTime"] = now;
  // The object carries the resourceVersion that was read, so only the first of several competing writes
  // succeeds.
  env::Task<StatusOr<k8s::Json>> request =
      action == Action::kCreate ? client_.Create(k8s::kLeases, std::move(object))
                                : client_.Replace(k8s::kLeases, std::move(object), k8s::Subresource::kNone);
  DOHLE_CO_ASSIGN_OR_RETURN(const k8s::Json written,
                            co_await env::WithTimeout(election_.limits().request(), std::move(request)));
  // The work that was refused during a lapse of the leadership must be started again.
  NotifyIfChanged();
  election_.Succeeded(began);
  held_ = std::make_shared<const k8s::Json>(written);
  co_return OkStatus();
}

env::Task<void> LeaderElection::Release() {
  if (!IsLeader()) co_return;
  const absl::Duration timeout = election_.limits().request();
  StatusOr<k8s::Json> stored = co_await env::WithTimeout(timeout, client_.Get(k8s::kLeases, lease_));
  election_.Lost();
  if (!stored.ok() || ObserveLease(*stored).holder != election_.identity()) co_return;
  (*stored)["spec"]["holderIdentity"] = "";
  (*stored)["spec"]["renewTime"] = k8s::FormatMicroTime(clock_.WallTimeMs());
  const StatusOr<k8s::Json> written = co_await env::WithTimeout(
      timeout, client_.Replace(k8s::kLeases, std::move(*stored), k8s::Subresource::kNone));
  if (!written.ok()) log::Warning("operator", "Cannot release the Lease: {}", Message(written.status()));
}

void LeaderElection::NotifyIfChanged() {
  const bool leads = IsLeader();
  if (leads == reported_leader_) return;
  reported_leader_ = leads;
  log::Info("operator", "Operator {} {} the Lease {}.", election_.identity(),
            leads ? "has acquired" : "has lost", ToString(lease_));
  if (on_change_) on_change_(leads);
}

}  // namespace dohle::runtime
