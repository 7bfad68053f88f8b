#include "operator/runtime/reflector.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/limited_log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/object_filter.h"
#include "operator/k8s/requests.h"

namespace dohle::runtime {
namespace {

// A watch that ends sooner than this is followed by a back-off, which prevents a busy loop.
constexpr absl::Duration kShortWatch = absl::Seconds(1);
constexpr absl::Duration kMissingKindPoll = absl::Seconds(2);
// An ignored namespace is listed again soon after a change. Objects of another kind may also have freed its share.
constexpr absl::Duration kRelistAfterChange = absl::Seconds(5), kRelistInterval = absl::Seconds(30);
constexpr absl::Duration kMaxRelistPause = absl::Minutes(2);

env::MonotonicTime ReflectorTime() { return env::Executor::Current()->clock().Now(); }

}  // namespace

Reflector::Reflector(k8s::Client& client, env::Random& random, Scope scope, ReflectorSink& sink)
    : client_(client), random_(random), scope_(std::move(scope)), sink_(sink) {
  streams_[scope_.ns].ns = scope_.ns;
}

env::Task<void> Reflector::Run(env::StopSignal& stop) {
  DOHLE_CHECK(stop_ == nullptr);
  stop_ = &stop;
  return Follow(&streams_.at(scope_.ns));
}

env::Task<void> Reflector::Follow(Stream* stream) {
  constexpr Backoff kWatchBackoff{absl::Milliseconds(100), absl::Seconds(30)};
  int failures = 0;
  bool kind_missing = false;
  // A list of huge objects also costs the API server much time, so it is followed by a longer pause.
  env::MonotonicTime rested_at;
  // A further stream is spawned in the middle of a delivery, which must finish first.
  if (stream->ns != scope_.ns) co_await stop_->SleepFor(absl::Milliseconds(1));
  while (!stop_->stopped()) {
    Status status = OkStatus();
    bool made_progress = false;
    const env::MonotonicTime began = ReflectorTime();
    if (stream->relist_at) stream->relist_at = std::max(*stream->relist_at, rested_at);
    if (stream->relist_at && began >= *stream->relist_at) stream->resource_version.clear();
    if (stream->resource_version.empty()) {
      status = co_await List(stream);
      made_progress = status.ok();
      rested_at = ReflectorTime() + std::min(4 * (ReflectorTime() - began), kMaxRelistPause);
    } else {
      status = co_await FollowWatch(stream);
      made_progress = ReflectorTime() - began >= kShortWatch;
    }
    if (stop_->stopped()) break;
    if (absl::IsPermissionDenied(status) && scope_.namespaces.size() > 1) {
      Ignore(scope_.ns, fmt::format("the operator may not list and watch its {}", scope_.resource.plural),
             k8s::NamespaceShares::Cause::kForbidden);
    }
    if (scope_.may_be_missing && absl::IsNotFound(status)) {
      if (!std::exchange(kind_missing, true)) {
        log::Warning("operator",
                     "The CRD {}.{} is not installed. Install it to manage these resources again.",
                     scope_.resource.plural, scope_.resource.group);
      }
      BeginList(*stream);
      EndList(*stream);
      stream->resource_version.clear();
      co_await stop_->SleepFor(kMissingKindPoll);
      continue;
    }
    kind_missing = false;
    if (absl::IsOutOfRange(status)) {
      stream->resource_version.clear();
    } else if (!status.ok()) {
      log::Warning("operator", "Cannot {} {}: {}. Retrying.",
                   stream->resource_version.empty() ? "list" : "watch", scope_.resource.plural,
                   Message(status));
    }
    if (made_progress) failures = 0;
    if (made_progress && status.ok()) continue;
    absl::Duration delay = kWatchBackoff.JitteredDelay(failures++, random_.Next());
    if (const auto retry_after = k8s::RetryAfter(status)) delay = std::max(delay, *retry_after);
    co_await stop_->SleepFor(delay);
  }
}

void Reflector::Interrupt() {
  interrupted_ = true;
  for (const auto& [ns, stream] : streams_) {
    if (stream.watch != nullptr) stream.watch->Close();
  }
}

bool Reflector::Covers(const Stream& stream, const std::string& ns) const {
  return ns == stream.ns || (stream.ns.empty() && !streams_.contains(ns));
}

k8s::Selector Reflector::SelectorOf(const Stream& stream) const {
  k8s::Selector selector = scope_.selector;
  for (const auto& [ns, other] : streams_) {
    if (stream.ns.empty() && !ns.empty()) k8s::ExcludeNamespace(selector, ns);
  }
  return selector;
}

void Reflector::BeginList(Stream& stream) {
  stream.relist_at.reset();
  for (auto& [name, object] : delivered_) {
    if (Covers(stream, name.ns)) object.listed = false;
  }
}

void Reflector::EndList(Stream& stream) {
  for (auto it = delivered_.begin(); it != delivered_.end();) {
    const bool gone = !it->second.listed && Covers(stream, it->first.ns);
    if (gone) sink_.Remove(it->first);
    it = gone ? delivered_.erase(it) : std::next(it);
  }
  if (stream.ns == scope_.ns) synced_ = true;
  if (stream.relist_at) {
    stream.relist_at = ReflectorTime() + kRelistInterval;
  } else if (scope_.shares != nullptr) {
    scope_.shares->Observe(stream.ns, scope_.resource.plural);
  }
}

env::Task<Status> Reflector::List(Stream* stream) {
  k8s::ListOptions options{.ns = stream->ns};
  BeginList(*stream);
  std::string version;
  do {
    options.selector = SelectorOf(*stream);
    int limit = options.limit;
    StatusOr<k8s::ListPage> listed = co_await k8s::ListNext(&client_, scope_.resource, &options);
    // The API server can need longer than the timeout to encode a page of large objects, and would do so every time.
    while (absl::IsDeadlineExceeded(listed.status()) && limit > 1 && !stop_->stopped()) {
      options.limit = limit = std::max(limit / 8, 1);
      listed = co_await k8s::ListNext(&client_, scope_.resource, &options);
    }
    DOHLE_CO_ASSIGN_OR_RETURN(k8s::ListPage page, std::move(listed));
    absl::Duration pause;
    for (const k8s::Json& object : page.items) {
      const k8s::ObjectName name = k8s::NameOf(object);
      if (!Covers(*stream, name.ns)) continue;
      Upsert(name, object);
      if (scope_.shares == nullptr || name.ns.empty()) continue;
      // The share limits what the common stream can list, apart from the managed fields, which are not cached.
      const absl::Duration due = scope_.shares->Pace(name.ns, /*listing=*/true, k8s::ParsedBytes(object));
      if (!stream->ns.empty()) pause = due;
      if ((stream->ns.empty() || !synced_) && due > kRelistAfterChange)
        Ignore(name.ns, fmt::format("its {} take long to list", scope_.resource.plural));
    }
    version = page.resource_version;
    page = k8s::ListPage();
    if (pause > absl::ZeroDuration()) co_await stop_->SleepFor(pause);
    if (stop_->stopped()) co_return absl::CancelledError("the reflector was stopped");
  } while (!options.continue_token.empty());
  stream->resource_version = std::move(version);
  EndList(*stream);
  co_return OkStatus();
}

env::Task<Status> Reflector::FollowWatch(Stream* stream) {
  const size_t streams = streams_.size();
  const k8s::WatchOptions options{stream->ns, SelectorOf(*stream), stream->resource_version};
  DOHLE_CO_ASSIGN_OR_RETURN(stream->watch, co_await client_.StartWatch(scope_.resource, options));
  // Interrupt() may have been called while the watch was being opened.
  if (interrupted_) stream->watch->Close();
  Status ended = OkStatus();
  // The common watch needs a new selector when a namespace has left it.
  while (!stream->ns.empty() || streams_.size() == streams) {
    absl::Duration timeout = kWatchIdleTimeout;
    if (stream->relist_at) timeout = *stream->relist_at - ReflectorTime();
    if (timeout <= absl::ZeroDuration()) break;
    StatusOr<k8s::WatchEvent> event = co_await stream->watch->Next(timeout);
    ended = event.status();
    if (!ended.ok()) break;
    const absl::Duration pause = OnEvent(*stream, *event);
    event->object = nullptr;
    if (pause > absl::ZeroDuration()) co_await stop_->SleepFor(pause);
  }
  stream->watch.reset();
  // These are not failures. Servers end every watch after a few minutes, and a silent watch is just reopened.
  if (absl::IsUnavailable(ended) || absl::IsDeadlineExceeded(ended) || absl::IsCancelled(ended)) {
    co_return OkStatus();
  }
  co_return ended;
}

absl::Duration Reflector::OnEvent(Stream& stream, const k8s::WatchEvent& event) {
  const k8s::Json& object = *event.object;
  if (std::string version = k8s::FindString(object, "metadata.resourceVersion"); !version.empty())
    stream.resource_version = std::move(version);
  const k8s::ObjectName name = k8s::NameOf(object);
  if (event.type == k8s::WatchEvent::Type::kBookmark || !Covers(stream, name.ns)) return absl::ZeroDuration();
  if (event.type != k8s::WatchEvent::Type::kDeleted) {
    Upsert(name, object);
  } else if (delivered_.erase(name) > 0) {
    sink_.Remove(name);
  }
  if (scope_.shares == nullptr || name.ns.empty()) return absl::ZeroDuration();
  if (stream.relist_at) stream.relist_at = std::min(*stream.relist_at, ReflectorTime() + kRelistAfterChange);
  const absl::Duration pause = scope_.shares->Pace(name.ns, /*listing=*/false, k8s::ParsedBytes(object));
  // A paced stream can fall behind by any time, so its cache no longer shows the present state.
  if (pause > absl::ZeroDuration())
    Ignore(name.ns,
           fmt::format("its objects change too fast, such as the {} {}", scope_.resource.kind, name.name));
  return stream.ns.empty() ? absl::ZeroDuration() : pause;
}

void Reflector::Upsert(const k8s::ObjectName& name, const k8s::Json& object) {
  const auto [entry, is_new] = delivered_.try_emplace(name);
  Delivered& known = entry->second;
  known.listed = true;
  const size_t uid_hash = std::hash<std::string>()(k8s::FindString(object, "metadata.uid"));
  const size_t charged = known.charge.amount();
  Status status = k8s::CheckNotPlaceholder(object);
  if (status.ok() && scope_.shares != nullptr)
    status = scope_.shares->ChargeObject(scope_.resource, object, known.charge);
  if (status.ok()) status = sink_.Upsert(object);
  if (status.ok()) {
    known.uid_hash = uid_hash;
    return;
  }
  // The namespace must count as ignored before the sink learns that a predecessor of the object was deleted.
  Ignore(name.ns, fmt::format("the {} {} is ignored: {}", scope_.resource.kind, name.name, Message(status)));
  if (is_new || known.uid_hash != uid_hash) {
    delivered_.erase(entry);
    if (!is_new) sink_.Remove(name);
  } else if (known.charge.amount() != charged) {
    scope_.shares->RestoreCharge(known.charge, charged);
  }
}

void Reflector::Ignore(const std::string& ns, std::string reason, k8s::NamespaceShares::Cause cause) {
  if (scope_.shares == nullptr || ns.empty())
    return log::LimitedWarning("operator", "In the namespace {}, {}.", ns, reason);
  const auto [entry, is_new] = streams_.try_emplace(ns);
  Stream& stream = entry->second;
  stream.ns = ns;
  if (!stream.relist_at) stream.relist_at = ReflectorTime() + kRelistAfterChange;
  scope_.shares->Ignore(ns, scope_.resource.plural, {cause, std::move(reason)});
  if (ns == scope_.ns) synced_ = true;  // The other namespaces of the operator must not wait for this one.
  if (is_new) env::Spawn(*env::Executor::Current(), Follow(&stream));
}

}  // namespace dohle::runtime
