// Caches all objects of one kind for the components of local mode. Unlike runtime/informer.h, it keeps them
// as JSON. The class is not thread-safe and must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "lib/env/executor.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"
#include "operator/runtime/reflector.h"

namespace dohle::local {

class ObjectFollower : private runtime::ReflectorSink {
 public:
  using Objects = std::map<k8s::ObjectName, std::shared_ptr<const k8s::Json>>;
  // Reports a change. `object` is null if the object was deleted.
  using OnChange =
      std::function<void(const k8s::ObjectName& name, const std::shared_ptr<const k8s::Json>& object)>;

  // `client` and `random` must outlive this object. `on_change` is called from Run().
  ObjectFollower(k8s::Client& client, env::Random& random, k8s::Resource resource, OnChange on_change,
                 k8s::Selector selector = {})
      : reflector_(client, random, {resource, "", std::move(selector)}, *this),
        on_change_(std::move(on_change)) {}

  // Runs until Stop(). Call it only once. This object must outlive the coroutine.
  env::Task<void> Run() { return reflector_.Run(stop_); }
  void Stop();

  const Objects& objects() const { return objects_; }

 private:
  Status Upsert(const k8s::Json& object) override;
  void Remove(const k8s::ObjectName& name) override;

  runtime::Reflector reflector_;
  const OnChange on_change_;
  Objects objects_;
  env::StopSignal stop_;
};

}  // namespace dohle::local
