#include "operator/runtime/gated_client.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/env/executor.h"
#include "operator/k8s/object.h"

namespace dohle::runtime {
namespace {

constexpr size_t kRequestsPerNamespace = 16;

const Status& StatusOf(const Status& status) { return status; }
template <typename T>
const Status& StatusOf(const StatusOr<T>& result) {
  return result.status();
}

}  // namespace

template <typename T>
env::Task<T> GatedClient::Counted(std::string_view verb, k8s::Resource resource, std::string ns,
                                  env::Task<T> call) {
  // One coroutine writes the Events of all namespaces, so it must not wait for any of them.
  if (resource == k8s::kEvents) ns.clear();
  Turns& turns = turns_[ns];
  if (++turns.requests > kRequestsPerNamespace && !ns.empty()) {
    const auto turn = turns.waiting.emplace_back(std::make_shared<env::OneShot<bool>>());
    co_await turn->WaitForever();
  }
  T result = absl::CancelledError("the request was not sent, because this operator is not the leader");
  if (verb == "get" || verb == "list" || verb == "watch" || open_()) {
    const env::Clock& clock = env::Executor::Current()->clock();
    const env::MonotonicTime began = clock.Now();
    result = co_await std::move(call);
    const Status& status = StatusOf(result);
    metrics_.ApiRequest(verb, resource.plural, status.ok() ? "ok" : absl::StatusCodeToString(status.code()),
                        clock.Now() - began);
  }
  if (!turns.waiting.empty()) {
    turns.waiting.front()->Set(true);
    turns.waiting.pop_front();
  }
  if (--turns.requests == 0) turns_.erase(ns);
  co_return result;
}

env::Task<StatusOr<k8s::Json>> GatedClient::Get(k8s::Resource resource, k8s::ObjectName name) {
  return Counted("get", resource, name.ns, inner_.Get(resource, name));
}

env::Task<StatusOr<k8s::ListPage>> GatedClient::List(k8s::Resource resource, k8s::ListOptions options) {
  return Counted("list", resource, options.ns, inner_.List(resource, options));
}

env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> GatedClient::StartWatch(k8s::Resource resource,
                                                                         k8s::WatchOptions options) {
  return Counted("watch", resource, options.ns, inner_.StartWatch(resource, options));
}

env::Task<StatusOr<k8s::Json>> GatedClient::Create(k8s::Resource resource, k8s::Json object) {
  std::string ns = k8s::NameOf(object).ns;
  return Counted("create", resource, std::move(ns), inner_.Create(resource, std::move(object)));
}

env::Task<StatusOr<k8s::Json>> GatedClient::Replace(k8s::Resource resource, k8s::Json object,
                                                    k8s::Subresource subresource) {
  std::string ns = k8s::NameOf(object).ns;
  return Counted("update", resource, std::move(ns), inner_.Replace(resource, std::move(object), subresource));
}

env::Task<StatusOr<k8s::Json>> GatedClient::Apply(k8s::Resource resource, k8s::Json object,
                                                  k8s::ApplyOptions options) {
  std::string ns = k8s::NameOf(object).ns;
  return Counted("apply", resource, std::move(ns),
                 inner_.Apply(resource, std::move(object), std::move(options)));
}

env::Task<StatusOr<k8s::Json>> GatedClient::MergePatch(k8s::Resource resource, k8s::ObjectName name,
                                                       k8s::Json patch, k8s::Subresource subresource) {
  return Counted("patch", resource, name.ns,
                 inner_.MergePatch(resource, name, std::move(patch), subresource));
}

env::Task<Status> GatedClient::Delete(k8s::Resource resource, k8s::ObjectName name,
                                      k8s::DeleteOptions options) {
  return Counted("delete", resource, name.ns, inner_.Delete(resource, name, std::move(options)));
}

}  // namespace dohle::runtime
