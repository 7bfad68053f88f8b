// Declares what the controllers of all custom resources have in common. Nothing here is thread-safe, and
// everything must be used on the operator's executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/common/kafka/kafka_address.h"
#include "operator/reconcile/decide/certificates/cluster_credentials.h"
#include "operator/reconcile/decide/tiering/uploaded_bytes.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/runtime/controller.h"
#include "operator/runtime/metrics.h"
#include "operator/runtime/reflector.h"

namespace dohle::reconcile {

// The referenced objects must outlive every controller that gets this context.
struct ControllerContext {
  env::Env& env;
  env::Executor& executor;
  k8s::Client& client;
  EventSink& events;
  std::vector<std::string> namespaces = {};  // The namespaces to watch. Empty for all namespaces.
  // Returns true if this operator is the elected leader. A controller checks it before each action in Kafka, just
  // as `client` checks it before each write.
  std::function<bool()> is_leader = [] { return true; };
  runtime::ReconcileObserver observer;     // It is optional.
  k8s::NamespaceShares* shares = nullptr;  // If it is null, no namespace is limited.
  // If it is set, it receives the objects that the informers do not cache (see runtime::Reflector::Scope).
  std::function<void(const k8s::Resource& kind, const k8s::Json& object)> on_ignored = nullptr;

  // Returns the scope for an informer of `resource`.
  runtime::Reflector::Scope ScopeOf(const k8s::Resource& resource, k8s::Selector selector = {}) const {
    runtime::Reflector::Scope scope{
        resource, "", std::move(selector), /*may_be_missing=*/resource == k8s::kTopics, shares, namespaces};
    if (on_ignored) scope.on_ignored = std::bind_front(on_ignored, resource);
    return scope;
  }
  // Returns a callback for http::HttpGetOptions::admit. Use it to fetch a large page from a Pod of `cluster`.
  // It counts the memory for the page and for its decoded form against the limit of the Cluster's namespace.
  std::function<Status(size_t)> AdmitPageOf(const k8s::ObjectName& cluster) const {
    if (shares == nullptr) return nullptr;
    return [to = shares, owner = ToString(cluster)](size_t bytes) {
      return to->ChargeResponse(owner, "page", 8 * bytes);
    };
  }
  // Returns why the caches are incomplete for the namespace `name`, or "" if they are complete. A pass must
  // call this method before it reads the caches, because an object that was left out of them looks as if it
  // did not exist. `unused` lists the kinds that the caller does not read, whose caches may be incomplete.
  std::string WhyIgnored(const std::string& name, const std::vector<std::string_view>& unused = {}) const {
    return shares == nullptr ? "" : shares->WhyIgnored(name, unused);
  }
  // Returns true if the caches for the namespace `name` are incomplete only because the informers' initial
  // lists are still in progress. A pass should then wait and leave the status unchanged.
  bool IsListing(const std::string& name) const { return shares != nullptr && shares->IsListing(name); }
};

// The state of a Cluster for the resources that refer to it. Certificates are renewed and brokers move, so
// look it up again in each pass.
struct LocatedCluster {
  // The Cluster, or null if it is not in the cache. In that case, only `ignored` and `outage` can be set.
  std::shared_ptr<const ClusterResource> resource;
  // The address of a ready broker. It is unset if none is ready, if the status has no cluster id yet, or if the
  // operator has no certificate yet.
  std::optional<KafkaAddress> address;
  std::shared_ptr<const ClusterCredentials> credentials;  // It is null if the Cluster has no certificates.
  std::string outage;  // Explains why the Cluster cannot be observed, or is "".
  std::map<std::string, std::string> unwritable_topics;  // Maps each topic that refuses writes to the cause.
  TieringReports tiering;
  // True if the operator ignores the Cluster's namespace (see ControllerContext::WhyIgnored()). `outage` then
  // gives the cause, and the other fields may be outdated or missing.
  bool ignored = false;
};
using ClusterLookup = std::function<LocatedCluster(const k8s::ObjectName& cluster)>;

class ResourceController {
 public:
  virtual ~ResourceController() = default;

  // Starts the informers, which run until `stop` is signalled. Nothing is reconciled yet.
  virtual void Watch(env::StopSignal& stop) = 0;
  // Returns true once StartReconciling() may be called. Usually the informers must have completed their first
  // list, because a pass would treat the objects that are not cached yet as missing.
  virtual bool synced() const = 0;
  // Reconciles all resources. The operator calls it each time that it becomes the leader, and then calls
  // ClusterChanged() for every Cluster.
  virtual void StartReconciling() = 0;
  // Stops accepting work and completes when all passes have ended. Signal the `stop` of Watch() first.
  virtual env::Task<void> Stop() = 0;

  // Notifies the controller that a Cluster was created, changed or deleted.
  virtual void ClusterChanged(const k8s::ObjectName&) {}
  // Writes the metrics about the resources, which docs/metrics.md lists.
  virtual void Collect(runtime::MetricSink& sink) const = 0;
};

}  // namespace dohle::reconcile
