#include "operator/runtime/reflector_group.h"

#include <string>

namespace dohle::runtime {

ReflectorGroup::ReflectorGroup(k8s::Client& client, env::Random& random, Reflector::Scope scope,
                               ReflectorSink& sink) {
  if (scope.namespaces.empty()) scope.namespaces.push_back(scope.ns);
  for (const std::string& ns : scope.namespaces) {
    scope.ns = ns;
    reflectors_.push_back(std::make_unique<Reflector>(client, random, scope, sink));
  }
}

env::Task<void> ReflectorGroup::Run(env::StopSignal& stop) {
  for (size_t i = 1; i < reflectors_.size(); ++i)
    env::Spawn(*env::Executor::Current(), reflectors_[i]->Run(stop));
  if (reflectors_.size() > 1) env::Spawn(*env::Executor::Current(), LimitStart(&stop));
  co_await reflectors_.front()->Run(stop);
}

env::Task<void> ReflectorGroup::LimitStart(env::StopSignal* stop) {
  for (bool any_synced = false; !any_synced;) {
    const bool stopped = co_await stop->SleepFor(kListPatience);
    if (stopped) co_return;
    for (const std::unique_ptr<Reflector>& reflector : reflectors_)
      any_synced = any_synced || reflector->synced();
  }
  for (const std::unique_ptr<Reflector>& reflector : reflectors_) reflector->ListInBackground();
}

void ReflectorGroup::Interrupt() {
  for (const std::unique_ptr<Reflector>& reflector : reflectors_) reflector->Interrupt();
}

bool ReflectorGroup::HasListed(const std::string& ns) const {
  for (const std::unique_ptr<Reflector>& reflector : reflectors_) {
    if (reflector->HasListed(ns)) return true;
  }
  return false;
}

bool ReflectorGroup::synced() const {
  for (const std::unique_ptr<Reflector>& reflector : reflectors_) {
    if (!reflector->synced()) return false;
  }
  return true;
}

}  // namespace dohle::runtime
