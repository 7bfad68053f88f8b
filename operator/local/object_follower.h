// Caches all objects of one kind for the components of local mode. It lists and watches the objects, and
// lists them again if the watch fails. The operator itself uses runtime/informer.h instead. The class is not
// thread-safe and must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "lib/env/executor.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"

namespace dohle::local {

class ObjectFollower {
 public:
  using Objects = std::map<k8s::ObjectName, std::shared_ptr<const k8s::Json>>;
  // Reports a change. `object` is null if the object was deleted, and `before` is null if it is new.
  using OnChange =
      std::function<void(const k8s::ObjectName& name, const std::shared_ptr<const k8s::Json>& object,
                         const std::shared_ptr<const k8s::Json>& before)>;

  // `client` must outlive this object. `on_change` is called from Run().
  ObjectFollower(k8s::Client& client, k8s::Resource resource, OnChange on_change)
      : client_(client), resource_(resource), on_change_(std::move(on_change)) {}

  // Runs until Stop(). Call it only once. This object must outlive the coroutine.
  env::Task<void> Run();
  void Stop();

  const Objects& objects() const { return objects_; }

 private:
  env::Task<StatusOr<std::string>> ListAll();
  env::Task<Status> WatchFrom(std::string* version);
  void Set(const k8s::ObjectName& name, std::shared_ptr<const k8s::Json> object);

  k8s::Client& client_;
  const k8s::Resource resource_;
  const OnChange on_change_;
  Objects objects_;
  std::unique_ptr<k8s::Watch> watch_;
  env::StopSignal stop_;
};

}  // namespace dohle::local
