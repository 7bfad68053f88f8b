#include "operator/runtime/controller.h"

#include <utility>

#include "lib/env/limited_log.h"

namespace dohle::runtime {

Controller::Controller(std::string name, env::Executor& executor, env::Random& random, Reconcile reconcile,
                       ReconcileObserver observer)
    : name_(std::move(name)),
      executor_(executor),
      reconcile_(std::move(reconcile)),
      observer_(std::move(observer)),
      queue_(std::make_shared<WorkQueue>(executor, random)) {}

void Controller::Start(int workers) {
  queue_->LimitPerNamespace(static_cast<size_t>(workers));
  for (int i = 0; i < 3 * workers; ++i) env::Spawn(executor_, Work(working_.Take()));
}

env::Task<void> Controller::Work(env::RunningTasks::Hold) {
  for (;;) {
    const std::optional<k8s::ObjectName> name = co_await queue_->Next();
    if (!name) break;
    co_await ReconcileOne(*name);
    queue_->Done(*name);
  }
}

env::Task<void> Controller::ReconcileOne(k8s::ObjectName name) {
  const env::MonotonicTime began = executor_.clock().Now();
  Reconciled result = co_await reconcile_(name);
  if (observer_) observer_(name_, result.status(), executor_.clock().Now() - began);
  if (result.ok()) {
    if (*result == kUnfinished) co_return;
    queue_->Forget(name);
    if (*result) queue_->AddAfter(name, **result);
    co_return;
  }
  queue_->AddAfterFailure(name);
  // A conflict is not worth a warning. It only means that our copy was stale, and the watch will update it.
  if (absl::IsAborted(result.status())) co_return;
  log::LimitedWarning("operator", "Cannot reconcile {} {}, and will retry: {}", name_, ToString(name),
                      Message(result.status()));
}

env::Task<void> Controller::Stop() {
  queue_->Stop();
  co_await working_.WaitUntilIdle();
}

}  // namespace dohle::runtime
