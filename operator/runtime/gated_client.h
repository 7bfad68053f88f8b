// The k8s::Client that the reconcilers use. It allows writes only while a condition holds, and it records
// metrics for every request that it forwards.
//
// The condition is leadership. An operator that cannot renew its Lease must stop writing, even if its
// coroutines are in the middle of a reconciliation. Blocked writes return kCancelled, and reads are always
// allowed.
//
// Each namespace has a limited number of requests in flight, and further ones wait. The API server treats the operator
// as one client, so the requests of a busy namespace would otherwise queue up there before those of the others.
//
// The class is not thread-safe and must be used on one executor.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "lib/env/one_shot.h"
#include "operator/k8s/client.h"
#include "operator/runtime/metrics.h"

namespace dohle::runtime {

class GatedClient : public k8s::Client {
 public:
  // `inner` and `metrics` must outlive this object. `open` is called before each write, and returns true to
  // allow it.
  GatedClient(k8s::Client& inner, OperatorMetrics& metrics, std::function<bool()> open)
      : inner_(inner), metrics_(metrics), open_(std::move(open)) {}

  env::Task<StatusOr<k8s::Json>> Get(k8s::Resource resource, k8s::ObjectName name) override;
  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions options) override;
  env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> StartWatch(k8s::Resource resource,
                                                              k8s::WatchOptions options) override;
  env::Task<StatusOr<k8s::Json>> Create(k8s::Resource resource, k8s::Json object) override;
  env::Task<StatusOr<k8s::Json>> Replace(k8s::Resource resource, k8s::Json object,
                                         k8s::Subresource subresource) override;
  env::Task<StatusOr<k8s::Json>> Apply(k8s::Resource resource, k8s::Json object,
                                       k8s::ApplyOptions options) override;
  env::Task<StatusOr<k8s::Json>> MergePatch(k8s::Resource resource, k8s::ObjectName name, k8s::Json patch,
                                            k8s::Subresource subresource) override;
  env::Task<Status> Delete(k8s::Resource resource, k8s::ObjectName name, k8s::DeleteOptions options) override;

 private:
  struct Turns {
    size_t requests = 0;  // The requests that are in flight or wait.
    std::deque<std::shared_ptr<env::OneShot<bool>>> waiting;
  };

  // Awaits the turn of `ns` and then `call`, records the result and the duration, and returns the result.
  template <typename T>
  env::Task<T> Counted(std::string_view verb, k8s::Resource resource, std::string ns, env::Task<T> call);

  k8s::Client& inner_;
  OperatorMetrics& metrics_;
  const std::function<bool()> open_;
  std::map<std::string, Turns> turns_;
};

}  // namespace dohle::runtime
