// The interfaces through which committed metadata reaches the rest of the broker.
#pragma once

#include <memory>
#include <string_view>

#include "broker/metadata/delta.h"
#include "lib/base/mutex.h"
#include "lib/env/task.h"

namespace dohle::metadata {

// Holds the latest version of an immutable value. This class is thread-safe. A read takes a short lock and
// increments one reference count.
template <typename T>
class Published {
 public:
  Published() : value_(std::make_shared<const T>()) {}

  std::shared_ptr<const T> Current() const {
    const MutexLock lock(mutex_);
    return value_;
  }
  void Set(std::shared_ptr<const T> value) {
    const MutexLock lock(mutex_);
    value_.swap(value);
  }

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const T> value_ ABSL_GUARDED_BY(mutex_);
};

using MetadataCache = Published<MetadataImage>;

// A MetadataPublisher receives the committed metadata updates one at a time, in commit order. It is called on
// the executor of the metadata log, outside of any lane. The next publisher and the next update wait until
// its task has finished. The first update after a start has `changes.everything` set, and its `before` is the
// empty image.
//
// A write to the metadata log completes only after all publishers have finished. A publisher must therefore
// never await such a write, because that would deadlock. It may start one with Spawn().
class MetadataPublisher {
 public:
  virtual ~MetadataPublisher() = default;
  virtual std::string_view name() const = 0;
  // Applies `update`, which outlives the returned task. It is not called for an update whose `changes` are
  // empty, such as one that has only NoOp records.
  virtual env::Task<void> Publish(const MetadataUpdate& update) = 0;
  // Called after all publishers have processed an update and MetadataLog::applied_offset() has advanced. It
  // is also called for an update without changes.
  virtual void OnApplied() {}
};

}  // namespace dohle::metadata
