// A queue of the names of objects that need reconciling. A name is queued at most once, and it is never given
// to two workers at the same time. A name that is added while a worker has it is queued again after Done().
//
// The namespaces take turns, and each of them can be limited to a part of the workers. A namespace with many names,
// or with reconciliations that hang, then delays no other namespace.
//
// The class is not thread-safe and must be used on one executor. Any number of coroutines may wait in Next().
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/time/time.h"
#include "lib/base/backoff.h"
#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/random.h"
#include "lib/env/task.h"
#include "operator/k8s/resource.h"

namespace dohle::runtime {

class WorkQueue {
 public:
  using Name = k8s::ObjectName;

  // `executor` and `random` must outlive the queue. Destroy the queue on the executor, or after the executor
  // has stopped.
  WorkQueue(env::Executor& executor, env::Random& random,
            Backoff backoff = {absl::Milliseconds(100), absl::Seconds(30)});
  ~WorkQueue();
  WorkQueue(const WorkQueue&) = delete;

  // Limits the number of names of one namespace that the workers have at the same time. Call it before Next().
  void LimitPerNamespace(size_t workers) { workers_per_namespace_ = workers; }

  void Add(const Name& name);
  // Adds `name` after `delay`. If several delayed additions of one name are pending, only the earliest is
  // kept.
  void AddAfter(const Name& name, absl::Duration delay);
  // Adds `name` after a delay that grows with each failure of that name, and returns the delay.
  absl::Duration AddAfterFailure(const Name& name);
  // Resets the back-off of `name`. Call it after a successful reconciliation.
  void Forget(const Name& name);

  // Waits for the next name. Returns nothing after Stop(). The caller must call Done() when it has finished
  // with the name.
  env::Task<std::optional<Name>> Next();
  void Done(const Name& name);

  // Discards all queued and delayed names, ignores later additions, and wakes the callers of Next().
  void Stop();

  // Returns the number of names that wait for a worker. Delayed names and names that a worker has are not
  // counted.
  size_t depth() const { return depth_; }

 private:
  struct Timer {
    env::TimerId id;
    env::MonotonicTime due;
  };
  struct Namespace {
    std::deque<Name> ready;
    size_t working = 0;
    bool has_turn = false;  // True if the namespace is in turns_.
  };
  void MakeReady(const Name& name);
  // Appends the namespace to turns_ if a worker may take one of its names.
  void OfferTurn(const std::string& ns);
  void WakeOne();

  env::Executor& executor_;
  env::Random& random_;
  const Backoff backoff_;
  size_t workers_per_namespace_ = SIZE_MAX;
  std::map<std::string, Namespace> namespaces_;
  std::deque<std::string> turns_;
  size_t depth_ = 0;
  // The names that are ready, or that Done() will make ready.
  absl::flat_hash_set<Name> waiting_;
  absl::flat_hash_set<Name> working_;
  absl::flat_hash_map<Name, Timer> timers_;
  absl::flat_hash_map<Name, int> failures_;
  std::deque<std::shared_ptr<env::OneShot<bool>>> idle_;  // The callers that are blocked in Next().
  bool stopped_ = false;
};

}  // namespace dohle::runtime
