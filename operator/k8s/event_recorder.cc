#include "operator/k8s/event_recorder.h"

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/env/random.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"

namespace dohle::k8s {
namespace {

// The first three limits follow from the API server's validation of Events.
constexpr size_t kMaxNoteBytes = 1024;
constexpr size_t kMaxWordBytes = 128;
constexpr size_t kMaxNamePart = 200;
constexpr int kAttempts = 3;
constexpr Backoff kBackoff{absl::Seconds(1), absl::Seconds(30)};

// Truncates `text` to at most `max` bytes without splitting a UTF-8 character.
std::string Cut(std::string_view text, size_t max) {
  if (text.size() <= max) return std::string(text);
  while (max > 0 && (static_cast<unsigned char>(text[max]) & 0xc0) == 0x80) --max;
  return std::string(text.substr(0, max));
}

std::string KeyOf(const ObjectReference& regarding, EventType type, std::string_view reason,
                  std::string_view action, std::string_view note) {
  return fmt::format("{}\n{}\n{}\n{}\n{}\n{}\n{}\n{}", regarding.api_version, regarding.kind,
                     ToString(regarding.name), regarding.uid, type == EventType::kNormal, reason, action,
                     note);
}

// Returns the namespace of the Event. Events about cluster-scoped objects go into the default namespace.
std::string NamespaceOf(const ObjectReference& regarding) {
  return regarding.name.ns.empty() ? "default" : regarding.name.ns;
}

bool WorthRetrying(const Status& status) {
  return status.code() == StatusCode::kUnavailable || status.code() == StatusCode::kDeadlineExceeded ||
         status.code() == StatusCode::kResourceExhausted;
}

}  // namespace

EventRecorder::EventRecorder(Client& client, env::Env& env, Options options)
    : client_(client),
      env_(env),
      options_(std::move(options)),
      tokens_(options_.burst),
      tokens_at_(env.clock.Now()) {}

void EventRecorder::Record(const ObjectReference& regarding, EventType type, std::string_view reason,
                           std::string_view action, std::string_view note) {
  const int64_t now_ms = env_.clock.WallTimeMs();
  const std::string short_note = Cut(note, kMaxNoteBytes);
  const std::string key = KeyOf(regarding, type, reason, action, short_note);
  auto found = known_.find(key);
  if (found != known_.end()) {
    Entry& entry = found->second;
    const bool stale = now_ms - entry.last_ms > absl::ToInt64Milliseconds(options_.series_window);
    if (stale && !entry.queued) {
      entry.event_name.clear();
      entry.created = false;
      entry.count = 0;
      entry.first_ms = now_ms;
    }
    ++entry.count;
    entry.last_ms = now_ms;
    return Enqueue(key, &entry);
  }
  if (!MakeRoomInQueue(regarding.name.ns) || !MakeRoom(now_ms)) {
    ++counts_.dropped;
    return;
  }
  Entry entry;
  entry.regarding = regarding;
  entry.type = type;
  entry.reason = Cut(reason, kMaxWordBytes);
  entry.action = Cut(action, kMaxWordBytes);
  entry.note = short_note;
  entry.first_ms = entry.last_ms = now_ms;
  Enqueue(key, &known_.emplace(key, std::move(entry)).first->second);
}

// Makes room for one more entry by evicting the least recently recorded entries that are not queued. Returns
// false if nothing can be evicted.
bool EventRecorder::MakeRoom(int64_t now_ms) {
  if (known_.size() < options_.max_cached) return true;
  const int64_t window_ms = absl::ToInt64Milliseconds(options_.series_window);
  absl::erase_if(known_, [&](const auto& item) {
    return !item.second.queued && now_ms - item.second.last_ms > window_ms;
  });
  if (known_.size() < options_.max_cached) return true;
  auto oldest = known_.end();
  for (auto it = known_.begin(); it != known_.end(); ++it) {
    if (it->second.queued) continue;
    if (oldest == known_.end() || it->second.last_ms < oldest->second.last_ms) oldest = it;
  }
  if (oldest == known_.end()) return false;
  known_.erase(oldest);
  return true;
}

bool EventRecorder::MakeRoomInQueue(const std::string& ns) {
  if (queued_ < options_.max_queued) return true;
  const auto longest =
      std::ranges::max_element(queues_, {}, [](const auto& entry) { return entry.second.size(); });
  const size_t own = queues_.contains(ns) ? queues_.at(ns).size() : 0;
  if (longest == queues_.end() || longest->second.size() <= own + 1) return false;
  if (const auto found = known_.find(longest->second.back()); found != known_.end())
    found->second.queued = false;
  longest->second.pop_back();
  --queued_;
  ++counts_.dropped;
  return true;
}

void EventRecorder::Enqueue(const std::string& key, Entry* entry) {
  if (entry->queued) return;
  if (!MakeRoomInQueue(entry->regarding.name.ns)) {
    ++counts_.dropped;
    return;
  }
  entry->queued = true;
  queues_[entry->regarding.name.ns].push_back(key);
  ++queued_;
  if (waiter_) std::exchange(waiter_, nullptr)->Set(true);
}

env::Task<void> EventRecorder::Run() {
  while (!stop_.stopped()) {
    if (queues_.empty()) {
      auto waiter = std::make_shared<env::OneShot<bool>>();
      waiter_ = waiter;
      co_await waiter->WaitForever();
      continue;
    }
    co_await WaitForToken();
    if (stop_.stopped()) break;
    auto turn = queues_.upper_bound(served_);
    if (turn == queues_.end()) turn = queues_.begin();
    served_ = turn->first;
    std::string key = std::move(turn->second.front());
    turn->second.pop_front();
    --queued_;
    if (turn->second.empty()) queues_.erase(turn);
    co_await WriteWithRetries(std::move(key));
  }
}

void EventRecorder::Stop() {
  stop_.Stop();
  if (waiter_) std::exchange(waiter_, nullptr)->Set(true);
}

env::Task<void> EventRecorder::WaitForToken() {
  while (!stop_.stopped()) {
    const env::MonotonicTime now = env_.clock.Now();
    tokens_ =
        std::min(options_.burst, tokens_ + absl::ToDoubleSeconds(now - tokens_at_) * options_.per_second);
    tokens_at_ = now;
    if (tokens_ >= 1) {
      tokens_ -= 1;
      co_return;
    }
    // The extra millisecond keeps the delay from being shorter than the clock's resolution.
    const absl::Duration missing = absl::Seconds((1 - tokens_) / options_.per_second) + absl::Milliseconds(1);
    co_await stop_.SleepFor(missing);
  }
}

env::Task<void> EventRecorder::WriteWithRetries(std::string key) {
  for (int attempt = 1; !stop_.stopped(); ++attempt) {
    const Status status = co_await Write(key);
    if (status.ok()) {
      ++counts_.written;
      co_return;
    }
    if (attempt == kAttempts || !WorthRetrying(status)) {
      ++counts_.dropped;
      // Forget the entry, so that a repetition creates a new Event.
      if (const auto found = known_.find(key); found != known_.end() && !found->second.queued) {
        known_.erase(found);
      }
      co_return;
    }
    co_await stop_.SleepFor(std::min(RetryAfter(status).value_or(kBackoff.Delay(attempt - 1)), kBackoff.max));
  }
}

env::Task<Status> EventRecorder::Write(std::string key) {
  auto found = known_.find(key);
  if (found == known_.end()) co_return OkStatus();
  // A repetition from now on is not part of this write, so it must queue the entry again.
  found->second.queued = false;
  if (found->second.event_name.empty()) found->second.event_name = NewName(found->second.regarding);
  const Entry entry = found->second;
  if (!entry.created) {
    Json event = EventOf(entry);
    const Status status = (co_await client_.Create(kEvents, std::move(event))).status();
    // The Event already exists if an earlier attempt succeeded but its response was lost.
    if (!status.ok() && status.code() != StatusCode::kAlreadyExists) co_return status;
    SetCreated(key, entry.event_name, true);
    co_return OkStatus();
  }
  ObjectName name{NamespaceOf(entry.regarding), entry.event_name};
  Json patch = {{"series", {{"count", entry.count}, {"lastObservedTime", FormatMicroTime(entry.last_ms)}}}};
  const Status status = co_await Patch(&client_, kEvents, name, patch);
  if (status.code() != StatusCode::kNotFound) co_return status;
  // The server deletes Events after an hour. Return a retriable error, so that the next attempt recreates it.
  SetCreated(key, entry.event_name, false);
  co_return UnavailableError("the Event no longer exists");
}

void EventRecorder::SetCreated(const std::string& key, const std::string& event_name, bool created) {
  const auto found = known_.find(key);
  if (found != known_.end() && found->second.event_name == event_name) found->second.created = created;
}

std::string EventRecorder::NewName(const ObjectReference& regarding) {
  std::string part = regarding.name.name.substr(0, kMaxNamePart);
  while (!part.empty() && std::isalnum(static_cast<unsigned char>(part.back())) == 0) part.pop_back();
  return fmt::format("{}.{:016x}", part, env_.random.Next());
}

Json EventRecorder::EventOf(const Entry& entry) const {
  Json event = NewObject(kEvents, {NamespaceOf(entry.regarding), entry.event_name});
  event["eventTime"] = FormatMicroTime(entry.first_ms);
  event["reportingController"] = kReportingController;
  event["reportingInstance"] = Cut(options_.reporting_instance, kMaxWordBytes);
  event["type"] = entry.type == EventType::kNormal ? "Normal" : "Warning";
  event["reason"] = entry.reason;
  event["action"] = entry.action;
  event["note"] = entry.note;
  Json& regarding = event["regarding"];
  regarding = {{"apiVersion", entry.regarding.api_version},
               {"kind", entry.regarding.kind},
               {"name", entry.regarding.name.name},
               {"uid", entry.regarding.uid}};
  if (!entry.regarding.name.ns.empty()) regarding["namespace"] = entry.regarding.name.ns;
  if (entry.count > 1) {
    event["series"] = {{"count", entry.count}, {"lastObservedTime", FormatMicroTime(entry.last_ms)}};
  }
  return event;
}

}  // namespace dohle::k8s
