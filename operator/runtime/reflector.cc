#include "operator/runtime/reflector.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"

namespace dohle::runtime {
namespace {

// A watch that ends sooner than this is followed by a back-off, which prevents a busy loop.
constexpr absl::Duration kShortWatch = absl::Seconds(1);
constexpr absl::Duration kMissingKindPoll = absl::Seconds(2);

}  // namespace

Reflector::Reflector(k8s::Client& client, env::Random& random, Scope scope, ReflectorSink& sink)
    : client_(client), random_(random), scope_(std::move(scope)), sink_(sink) {}

env::Task<void> Reflector::Run(env::StopSignal& stop) {
  constexpr Backoff kWatchBackoff{absl::Milliseconds(100), absl::Seconds(30)};
  int failures = 0;
  const env::Clock& clock = env::Executor::Current()->clock();
  while (!stop.stopped()) {
    Status status = OkStatus();
    bool made_progress = false;
    if (resource_version_.empty()) {
      status = co_await List();
      made_progress = status.ok();
    } else {
      const env::MonotonicTime began = clock.Now();
      status = co_await FollowWatch();
      made_progress = clock.Now() - began >= kShortWatch;
    }
    if (stop.stopped()) break;
    forbidden_ = absl::IsPermissionDenied(status);
    if (scope_.may_be_missing && absl::IsNotFound(status)) {
      OnKindMissing();
      co_await stop.SleepFor(kMissingKindPoll);
      continue;
    }
    kind_missing_ = false;
    if (absl::IsOutOfRange(status)) {
      resource_version_.clear();
    } else if (!status.ok()) {
      log::Warning("operator", "Cannot {} {}: {}. Retrying.", resource_version_.empty() ? "list" : "watch",
                   scope_.resource.plural, Message(status));
    }
    if (made_progress) failures = 0;
    if (made_progress && status.ok()) continue;
    absl::Duration delay = kWatchBackoff.JitteredDelay(failures++, random_.Next());
    if (const auto retry_after = k8s::RetryAfter(status)) delay = std::max(delay, *retry_after);
    co_await stop.SleepFor(delay);
  }
}

void Reflector::OnKindMissing() {
  if (std::exchange(kind_missing_, true)) return;
  log::Warning("operator", "The CRD {}.{} is not installed. Install it to manage these resources again.",
               scope_.resource.plural, scope_.resource.group);
  sink_.BeginList(scope_.ns);
  sink_.EndList(scope_.ns);
  resource_version_.clear();
  synced_ = true;
}

void Reflector::Interrupt() {
  interrupted_ = true;
  if (watch_ != nullptr) watch_->Close();
}

env::Task<Status> Reflector::List() {
  const k8s::ListOptions options{.ns = scope_.ns, .selector = scope_.selector};
  const auto upsert = [this](const k8s::Json& object) { sink_.Upsert(object); };
  sink_.BeginList(scope_.ns);
  DOHLE_CO_ASSIGN_OR_RETURN(resource_version_,
                            co_await k8s::ListEach(&client_, scope_.resource, options, upsert));
  sink_.EndList(scope_.ns);
  synced_ = true;
  co_return OkStatus();
}

env::Task<Status> Reflector::FollowWatch() {
  const k8s::WatchOptions options{scope_.ns, scope_.selector, resource_version_};
  DOHLE_CO_ASSIGN_OR_RETURN(watch_, co_await client_.StartWatch(scope_.resource, options));
  forbidden_ = false;
  // Interrupt() may have been called while the watch was being opened.
  if (interrupted_) watch_->Close();
  Status ended = OkStatus();
  while (ended.ok()) {
    StatusOr<k8s::WatchEvent> event = co_await watch_->Next(kWatchIdleTimeout);
    ended = event.status();
    if (!ended.ok()) break;
    const k8s::Json& object = *event->object;
    if (std::string version = k8s::FindString(object, "metadata.resourceVersion"); !version.empty()) {
      resource_version_ = std::move(version);
    }
    if (event->type == k8s::WatchEvent::Type::kDeleted) {
      sink_.Remove(object);
    } else if (event->type != k8s::WatchEvent::Type::kBookmark) {
      sink_.Upsert(object);
    }
  }
  watch_.reset();
  // These are not failures. Servers end every watch after a few minutes, and a silent watch is just reopened.
  if (absl::IsUnavailable(ended) || absl::IsDeadlineExceeded(ended) || absl::IsCancelled(ended)) {
    co_return OkStatus();
  }
  co_return ended;
}

}  // namespace dohle::runtime
