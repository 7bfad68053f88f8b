#include "operator/runtime/reflector_group.h"

#include <utility>

#include "lib/base/check.h"

namespace dohle::runtime {

WatchedNamespaces::WatchedNamespaces(std::vector<std::string> names) : names_(std::move(names)) {
  if (names_.empty()) names_.emplace_back();
  for (const std::string& ns : names_) reflectors_[ns] = {};
  DOHLE_CHECK(reflectors_.size() == names_.size());
}

bool WatchedNamespaces::IsForbidden(const std::string& ns) const {
  for (const Reflector* reflector : reflectors_.at(ns)) {
    if (reflector->forbidden()) return true;
  }
  return false;
}

bool WatchedNamespaces::AreOthersSynced(const std::string& ns, const Reflector* own) const {
  for (const Reflector* reflector : reflectors_.at(ns)) {
    if (reflector != own && !reflector->synced()) return false;
  }
  return true;
}

ReflectorGroup::ReflectorGroup(k8s::Client& client, env::Random& random, Reflector::Scope scope,
                               ReflectorSink& sink, WatchedNamespaces* namespaces)
    : namespaces_(namespaces) {
  if (namespaces == nullptr) {
    reflectors_.push_back(std::make_unique<Reflector>(client, random, std::move(scope), sink));
    return;
  }
  for (const std::string& ns : namespaces->names()) {
    scope.ns = ns;
    reflectors_.push_back(std::make_unique<Reflector>(client, random, scope, sink));
    namespaces->Add(ns, reflectors_.back().get());
  }
}

env::Task<void> ReflectorGroup::Run(env::StopSignal& stop) {
  if (reflectors_.size() == 1) return reflectors_.front()->Run(stop);
  return StartAll(stop);
}

env::Task<void> ReflectorGroup::StartAll(env::StopSignal& stop) {
  for (size_t i = 0; i < reflectors_.size(); ++i) env::Spawn(*env::Executor::Current(), RunOne(i, stop));
  co_return;
}

env::Task<void> ReflectorGroup::RunOne(size_t index, env::StopSignal& stop) {
  Reflector* const reflector = reflectors_[index].get();
  while (last_ && !namespaces_->AreOthersSynced(namespaces_->names()[index], reflector)) {
    const bool stopped = co_await stop.SleepFor(absl::Milliseconds(200));
    if (stopped) co_return;
  }
  co_await reflector->Run(stop);
}

void ReflectorGroup::Interrupt() {
  for (const std::unique_ptr<Reflector>& reflector : reflectors_) reflector->Interrupt();
}

bool ReflectorGroup::synced() const {
  for (size_t i = 0; i < reflectors_.size() && !synced_; ++i) {
    if (reflectors_[i]->synced()) continue;
    if (reflectors_.size() == 1 || !namespaces_->IsForbidden(namespaces_->names()[i])) return false;
  }
  synced_ = true;
  return true;
}

}  // namespace dohle::runtime
