// Lets an Informer cover a list of namespaces, with one Reflector for each of them. The operator then needs no
// permission outside those namespaces.
//
// A namespace can be deleted together with the operator's Role in it. That must not keep the operator from managing
// the other namespaces, so a forbidden namespace counts as empty until it can be listed.
//
// The classes are not thread-safe and must be used on one executor.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "operator/runtime/reflector.h"

namespace dohle::runtime {

// The namespaces that all informers of one operator watch.
class WatchedNamespaces {
 public:
  // An empty list means all namespaces. `names` must have no duplicates.
  explicit WatchedNamespaces(std::vector<std::string> names);

  // Returns the values for k8s::ListOptions::ns that cover the namespaces. That is {""} for all namespaces.
  const std::vector<std::string>& names() const { return names_; }
  // Adds a reflector of `ns`. It must stay alive for as long as the following two methods are called.
  void Add(const std::string& ns, const Reflector* reflector) { reflectors_[ns].push_back(reflector); }
  // Returns true if the API server has denied the latest request of a reflector of `ns`.
  bool IsForbidden(const std::string& ns) const;
  // Returns true if every reflector of `ns` other than `own` has delivered a complete list.
  bool AreOthersSynced(const std::string& ns, const Reflector* own) const;

 private:
  std::vector<std::string> names_;
  std::map<std::string, std::vector<const Reflector*>> reflectors_;
};

class ReflectorGroup {
 public:
  // `namespaces` takes the place of `scope.ns`, unless it is null. All referenced objects must outlive the group.
  ReflectorGroup(k8s::Client& client, env::Random& random, Reflector::Scope scope, ReflectorSink& sink,
                 WatchedNamespaces* namespaces);

  // Lists each of several namespaces only after all other groups have listed it. A namespace that becomes readable
  // late thus never shows an object of this kind without the objects of the other kinds. Call it before Run(), and
  // on at most one group.
  void ListLast() { last_ = true; }

  // These two methods forward to all reflectors. See reflector.h.
  env::Task<void> Run(env::StopSignal& stop);
  void Interrupt();
  // Returns true once each namespace has been listed or, if there are several, is forbidden. It then stays true.
  bool synced() const;

 private:
  env::Task<void> StartAll(env::StopSignal& stop);
  env::Task<void> RunOne(size_t index, env::StopSignal& stop);

  WatchedNamespaces* const namespaces_;
  std::vector<std::unique_ptr<Reflector>> reflectors_;  // They have the order of the names.
  bool last_ = false;
  mutable bool synced_ = false;
};

}  // namespace dohle::runtime
