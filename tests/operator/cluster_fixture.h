// The base fixture for tests of the Cluster "quickstart" in the namespace "ns". It provides the Cluster
// controller, which can be restarted at any time, and a fake kubelet that reacts with a delay. Everything
// runs on one executor in simulated time.
#pragma once

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

#include "operator/reconcile/cluster/cluster_controller.h"
#include "tests/operator/api_fixture.h"

namespace dohle::tests {

// Derived fixtures implement RunPod() to decide how Pods start and terminate.
class ClusterFixture : public ApiFixture {
 protected:
  explicit ClusterFixture(uint64_t seed) : ApiFixture(seed) {}
  virtual ~ClusterFixture();

  // Starts the operator, and first stops the previous one if it is running. `kafka` must stay alive until the
  // next call or until Crash().
  void StartOperator(reconcile::KafkaControl& kafka, reconcile::VersionFetcher fetch_version = nullptr);

  // Runs forever. Several times per second, it calls RunPod() for each Pod that is not running or is
  // terminating.
  env::Task<void> Kubelet();
  virtual env::Task<void> RunPod(k8s::Json pod) = 0;
  static bool IsTerminating(const k8s::Json& pod);
  static bool IsRunning(const k8s::Json& pod);
  env::Task<void> Remove(k8s::Json pod);
  env::Task<void> MarkRunning(k8s::Json pod);  // Marks the Pod as running and ready.

  env::Task<void> ApplyCluster(k8s::Json spec, k8s::Json annotations = k8s::Json::object());
  k8s::Json Cluster() { return Get(k8s::kClusters, "quickstart"); }
  std::string Phase();
  // Returns whether the operator has observed the latest generation of `cluster`.
  static bool HasObservedGeneration(const k8s::Json& cluster);

  resources::Options options_;  // The options for the next StartOperator() call.
  bool is_leader_ = true;       // Whether the operator considers itself the leader.

 private:
  static env::Task<void> Start(reconcile::ClusterController* controller, env::StopSignal* stop);

  std::unique_ptr<env::StopSignal> stop_;
  std::unique_ptr<reconcile::ClusterController> controller_;
};

// Returns the IDs of the initial voters in a Pod's annotation, which has the form
// "0@host:9093:directory,...".
inline std::set<int32_t> InitialControllers(const k8s::Json& pod) {
  std::set<int32_t> ids;
  const std::string text = pod["metadata"]["annotations"].value("dohle.dev/initial-controllers", "");
  for (size_t at = 0; at < text.size(); at = std::min(text.find(',', at), text.size() - 1) + 1)
    ids.insert(std::stoi(text.substr(at)));
  return ids;
}

}  // namespace dohle::tests
