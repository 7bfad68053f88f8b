// A watch on an ObjectStore. It is a position in the store's history and buffers no changes, so an unread
// watch does not grow. A watch that falls behind the history fails with kOutOfRange. The class is not
// thread-safe.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include "operator/k8s/client.h"
#include "operator/local/object_store.h"
#include "operator/local/selector.h"

namespace dohle::local {

// A watch without events delivers a bookmark at this interval.
inline constexpr absl::Duration kBookmarkInterval = absl::Seconds(60);

class StoreWatch : public k8s::Watch {
 public:
  // Watches the changes after `version`. If `version` is 0, the watch first reports all existing objects as
  // added. `ns` is empty for all namespaces.
  StoreWatch(std::shared_ptr<ObjectStore> store, const Kind& kind, std::string ns, ObjectSelector selector,
             uint64_t version, const env::Clock& clock);
  ~StoreWatch() override;

  env::Task<StatusOr<k8s::WatchEvent>> Next(absl::Duration timeout) override;
  void Close() override;

 private:
  bool InScope(const k8s::ObjectName& name) const { return ns_.empty() || name.ns == ns_; }
  // Returns true if `object` is not null and matches the selector.
  bool Wanted(const ObjectStore::SharedContent& object) const;
  // Returns the next event without waiting, or kNotFound if there is none.
  StatusOr<k8s::WatchEvent> Take();

  const std::shared_ptr<ObjectStore> store_;
  const Kind& kind_;
  const std::string ns_;
  const ObjectSelector selector_;
  const env::Clock& clock_;
  uint64_t version_ = 0;
  std::deque<k8s::WatchEvent> first_;
  env::MonotonicTime last_event_time_;
  bool closed_ = false;
  std::shared_ptr<env::OneShot<bool>> wakeup_;
};

}  // namespace dohle::local
