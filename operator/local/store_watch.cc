#include "operator/local/store_watch.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

namespace dohle::local {

using k8s::Json;
using k8s::WatchEvent;

StoreWatch::StoreWatch(std::shared_ptr<ObjectStore> store, const Kind& kind, std::string ns,
                       ObjectSelector selector, uint64_t version, const env::Clock& clock)
    : store_(std::move(store)),
      kind_(kind),
      ns_(std::move(ns)),
      selector_(std::move(selector)),
      clock_(clock),
      version_(version == 0 ? store_->version() : version),
      last_event_time_(clock.Now()) {
  if (version != 0) return;
  for (const auto& [name, record] : store_->All(kind)) {
    if (!InScope(name)) continue;
    const std::shared_ptr<const Json> object = record.content->Parsed();
    if (selector_.Matches(*object)) first_.push_back({WatchEvent::Type::kAdded, object});
  }
}

StoreWatch::~StoreWatch() { StoreWatch::Close(); }

bool StoreWatch::Wanted(const ObjectStore::SharedContent& object) const {
  if (object == nullptr || selector_.MatchesAll()) return object != nullptr;
  return selector_.Matches(*object->Parsed());
}

StatusOr<WatchEvent> StoreWatch::Take() {
  if (!first_.empty()) {
    WatchEvent event = std::move(first_.front());
    first_.pop_front();
    return event;
  }
  for (;;) {
    DOHLE_ASSIGN_OR_RETURN(const ObjectStore::Change* change, store_->NextChange(version_));
    if (change == nullptr) return MakeStatus(StatusCode::kNotFound, "no event is pending");
    version_ = change->version;
    if (change->kind != &kind_ || !InScope(change->name)) continue;
    const bool before = Wanted(change->before);
    const bool after = !change->removed && Wanted(change->after);
    if (!before && !after) continue;
    const auto type = !after   ? WatchEvent::Type::kDeleted
                      : before ? WatchEvent::Type::kModified
                               : WatchEvent::Type::kAdded;
    return WatchEvent{type, change->after->Parsed()};
  }
}

env::Task<StatusOr<WatchEvent>> StoreWatch::Next(absl::Duration timeout) {
  const env::MonotonicTime deadline = clock_.Now() + timeout;
  for (;;) {
    if (closed_) co_return MakeStatus(StatusCode::kCancelled, "the watch was closed");
    StatusOr<WatchEvent> event = Take();
    if (event.ok() || event.status().code() != StatusCode::kNotFound) {
      last_event_time_ = clock_.Now();
      co_return event;
    }
    const env::MonotonicTime now = clock_.Now();
    const env::MonotonicTime bookmark = last_event_time_ + kBookmarkInterval;
    if (now >= bookmark) {
      last_event_time_ = now;
      Json object = {{"kind", kind_.resource.kind},
                     {"apiVersion", kind_.resource.ApiVersion()},
                     {"metadata", {{"resourceVersion", std::to_string(version_)}}}};
      co_return WatchEvent{WatchEvent::Type::kBookmark, std::make_shared<const Json>(std::move(object))};
    }
    if (now >= deadline)
      co_return MakeStatus(StatusCode::kDeadlineExceeded, "no event arrived before the timeout");
    if (store_->closed()) co_return UnavailableError("the store was closed");
    wakeup_ = store_->Wakeup();
    const std::shared_ptr<env::OneShot<bool>> wakeup = wakeup_;
    co_await wakeup->WaitFor(std::min(deadline, bookmark) - now);
  }
}

void StoreWatch::Close() {
  closed_ = true;
  if (wakeup_ != nullptr) wakeup_->Set(true);
}

}  // namespace dohle::local
