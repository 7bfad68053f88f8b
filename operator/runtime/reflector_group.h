// Lets an Informer cover a list of namespaces, with one Reflector for each of them. The operator then needs
// no permission outside those namespaces. The class is not thread-safe and must be used on one executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "operator/runtime/reflector.h"

namespace dohle::runtime {

class ReflectorGroup {
 public:
  // Creates a reflector for each of `scope.namespaces`, or one for `scope.ns` if that list is empty.
  ReflectorGroup(k8s::Client& client, env::Random& random, Reflector::Scope scope, ReflectorSink& sink);

  // These four methods apply to all reflectors. See reflector.h.
  env::Task<void> Run(env::StopSignal& stop);
  void Interrupt();
  bool synced() const;
  bool HasListed(const std::string& ns) const;

 private:
  // Lets the slow namespaces continue in the background once another one shows that the API server works.
  env::Task<void> LimitStart(env::StopSignal* stop);

  std::vector<std::unique_ptr<Reflector>> reflectors_;
};

}  // namespace dohle::runtime
