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

constexpr absl::Duration kSlowPage = absl::Seconds(1);

// The result of the first of several requests for the next page.
struct PageRace {
  StatusOr<k8s::ListPage> page;
  k8s::ListOptions next;
  env::StopSignal decided;
};

env::Task<void> RaceForPage(k8s::Client* client, k8s::Resource resource, k8s::ListOptions options,
                            std::shared_ptr<PageRace> race) {
  StatusOr<k8s::ListPage> page = co_await k8s::ListNext(client, resource, &options);
  if (race->decided.stopped()) co_return;
  race->page = std::move(page);
  race->next = std::move(options);
  race->decided.Stop();
}

// Counts the characters that an API server sends as escape sequences.
size_t CountEscapes(std::string_view text) {
  size_t count = 0;
  for (const char c : text) count += (c >= 0 && c < ' ') || c == '<' || c == '>' || c == '&';
  return count;
}

size_t CountEscapesInValue(const k8s::Json& value) {
  if (value.is_string()) return CountEscapes(value.get_ref<const std::string&>());
  size_t count = 0;
  for (auto part = value.begin(); value.is_structured() && part != value.end(); ++part)
    count += (value.is_object() ? CountEscapes(part.key()) : 0) + CountEscapesInValue(*part);
  return count;
}

// Estimates the work of receiving `object`. An escape sequence takes one byte of memory, but six on the wire, and it is
// slow to parse. If the estimate were too low, a namespace could saturate the stream without exceeding its allowance.
size_t ProcessedBytes(const k8s::Json& object) {
  constexpr size_t kBytesPerEscape = 32;
  return k8s::ParsedBytes(object) + kBytesPerEscape * CountEscapesInValue(object);
}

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
    if (absl::IsPermissionDenied(status) && !scope_.ns.empty()) {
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
  stream.listed = true;
  if (scope_.on_listed && !stream.ns.empty()) scope_.on_listed(stream.ns);
  if (stream.relist_at) {
    stream.relist_at = ReflectorTime() + kRelistInterval;
  } else if (scope_.shares != nullptr) {
    scope_.shares->Observe(stream.ns, scope_.resource.plural);
  }
}

env::Task<StatusOr<k8s::ListPage>> Reflector::NextPage(const Stream* stream, k8s::ListOptions* options) {
  // The API server can need longer than the timeout to encode a page of large objects, and would do so every time.
  // The common stream cannot wait for that timeout. It keeps the slow request, because the server may just be busy.
  std::shared_ptr<PageRace> race = std::make_shared<PageRace>();
  for (k8s::ListOptions attempt = *options;; attempt.limit = std::max(attempt.limit / 8, 1)) {
    env::Spawn(*env::Executor::Current(), RaceForPage(&client_, scope_.resource, attempt, race));
    const absl::Duration patience =
        stream->ns.empty() && attempt.limit > 1 ? kSlowPage : absl::InfiniteDuration();
    const bool decided = co_await race->decided.SleepFor(patience);
    if (!decided) continue;
    if (!absl::IsDeadlineExceeded(race->page.status()) || attempt.limit == 1 || stop_->stopped()) break;
    race = std::make_shared<PageRace>();
  }
  *options = std::move(race->next);
  co_return std::move(race->page);
}

env::Task<Status> Reflector::List(Stream* stream) {
  k8s::ListOptions options{.ns = stream->ns};
  BeginList(*stream);
  std::string version;
  std::map<std::string, absl::Duration>
      spent;  // The time that each namespace has taken in the common stream.
  do {
    options.selector = SelectorOf(*stream);
    const env::MonotonicTime began = ReflectorTime();
    DOHLE_CO_ASSIGN_OR_RETURN(k8s::ListPage page, co_await NextPage(stream, &options));
    absl::Duration pause;
    std::map<std::string, double> bytes_by_ns;
    double page_bytes = 0;
    for (const k8s::Json& object : page.items) {
      const k8s::ObjectName name = k8s::NameOf(object);
      if (!Covers(*stream, name.ns)) continue;
      Upsert(name, object);
      if (scope_.shares == nullptr || name.ns.empty()) continue;
      const size_t bytes = ProcessedBytes(object);
      if (!stream->ns.empty()) {
        pause = scope_.shares->Pace(name.ns, /*listing=*/true, bytes);
      } else if (!options.continue_token.empty()) {
        bytes_by_ns[name.ns] += static_cast<double>(bytes);
        page_bytes += static_cast<double>(bytes);
      }
    }
    const absl::Duration took = ReflectorTime() - began;
    for (const auto& [ns, bytes] : bytes_by_ns) {
      spent[ns] += took * (bytes / page_bytes);
      if (spent[ns] < kListPatience || streams_.contains(ns)) continue;
      Separate(ns);
      if (!synced_) ReportListing(ns);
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
  const absl::Duration pause = scope_.shares->Pace(name.ns, /*listing=*/false, ProcessedBytes(object));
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
  if (scope_.on_ignored) scope_.on_ignored(object);
  // The namespace must count as ignored before the sink learns that a predecessor of the object was deleted.
  Ignore(name.ns, fmt::format("the {} {} is ignored: {}", scope_.resource.kind, name.name, Message(status)));
  if (is_new || known.uid_hash != uid_hash) {
    delivered_.erase(entry);
    if (!is_new) sink_.Remove(name);
  } else if (known.charge.amount() != charged) {
    scope_.shares->RestoreCharge(known.charge, charged);
  }
}

Reflector::Stream& Reflector::Separate(const std::string& ns) {
  const auto [entry, is_new] = streams_.try_emplace(ns);
  Stream& stream = entry->second;
  stream.ns = ns;
  if (!is_new) return stream;
  stream.listed = streams_.at(scope_.ns).listed;
  env::Spawn(*env::Executor::Current(), Follow(&stream));
  return stream;
}

bool Reflector::HasListed(const std::string& ns) const {
  for (const auto& entry : streams_) {
    if (Covers(entry.second, ns)) return entry.second.listed;
  }
  return false;
}

void Reflector::ListInBackground() {
  if (synced_ || scope_.shares == nullptr) return;
  DOHLE_CHECK(!scope_.ns.empty());
  ReportListing(scope_.ns);
  synced_ = true;
}

void Reflector::ReportListing(const std::string& ns) {
  const std::string_view plural = scope_.resource.plural;
  scope_.shares->Ignore(
      ns, plural,
      {k8s::NamespaceShares::Cause::kListing, fmt::format("its {} are still being listed", plural)});
}

void Reflector::Ignore(const std::string& ns, std::string reason, k8s::NamespaceShares::Cause cause) {
  if (scope_.shares == nullptr || ns.empty())
    return log::LimitedWarning("operator", "In the namespace {}, {}.", ns, reason);
  Stream& stream = Separate(ns);
  if (!stream.relist_at) stream.relist_at = ReflectorTime() + kRelistAfterChange;
  scope_.shares->Ignore(ns, scope_.resource.plural, {cause, std::move(reason)});
  if (ns == scope_.ns) synced_ = true;  // The other namespaces of the operator must not wait for this one.
}

}  // namespace dohle::runtime
