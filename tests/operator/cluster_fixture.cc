#include "tests/operator/cluster_fixture.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "lib/env/sleep.h"

namespace dohle::tests {
namespace {

using k8s::Json;

// This is built outside of the coroutine, because g++ 12 cannot handle braced JSON literals in one.
Json RunningStatus() {
  return {{"status",
           {{"phase", "Running"},
            {"podIP", "10.0.0.7"},
            {"conditions", {{{"type", "Ready"}, {"status", "True"}}}}}}};
}

k8s::ObjectName NameOf(const Json& pod) { return {"ns", k8s::FindString(pod, "metadata.name")}; }

}  // namespace

ClusterFixture::~ClusterFixture() {
  if (node_.running()) Crash();
}

void ClusterFixture::StartOperator(reconcile::KafkaControl& kafka, reconcile::VersionFetcher fetch_version) {
  if (stop_ != nullptr) {
    stop_->Stop();
    Do(controller_->Stop());
    world_.RunFor(absl::Seconds(30));
  }
  stop_ = std::make_unique<env::StopSignal>();
  controller_ = std::make_unique<reconcile::ClusterController>(
      reconcile::ControllerContext{.env = node_.env(),
                                   .executor = executor_,
                                   .client = *faulty_,
                                   .events = events_,
                                   .is_leader = [this] { return is_leader_; }},
      reconcile::ClusterDependencies{
          .kafka = kafka, .options = options_, .fetch_version = std::move(fetch_version)});
  Do(Start(controller_.get(), stop_.get()));
}

env::Task<void> ClusterFixture::Start(reconcile::ClusterController* controller, env::StopSignal* stop) {
  controller->Watch(*stop);
  while (!controller->synced() && !stop->stopped()) co_await env::Sleep(absl::Milliseconds(10));
  if (!stop->stopped()) controller->StartReconciling();
}

env::Task<void> ClusterFixture::Kubelet() {
  uint64_t seen = 0;
  std::vector<Json> unsettled;
  for (;;) {
    if (seen != store_->version()) {
      seen = store_->version();
      const k8s::ListOptions all;
      unsettled = (co_await store_->List(k8s::kPods, all))->items;
      std::erase_if(unsettled, [](const Json& pod) { return IsRunning(pod) && !IsTerminating(pod); });
    }
    for (const Json& pod : unsettled) co_await RunPod(pod);
    co_await env::Sleep(absl::Milliseconds(300));
  }
}

bool ClusterFixture::IsTerminating(const Json& pod) {
  return k8s::Find(pod, "metadata.deletionTimestamp") != nullptr;
}

bool ClusterFixture::IsRunning(const Json& pod) { return k8s::FindString(pod, "status.phase") == "Running"; }

env::Task<void> ClusterFixture::Remove(Json pod) {
  k8s::DeleteOptions now;
  now.grace_period_s = 0;
  now.uid = k8s::FindString(pod, "metadata.uid");
  const k8s::ObjectName name = NameOf(pod);
  static_cast<void>(co_await store_->Delete(k8s::kPods, name, now));
}

env::Task<void> ClusterFixture::MarkRunning(Json pod) {
  const Json status = RunningStatus();
  const k8s::ObjectName name = NameOf(pod);
  static_cast<void>(co_await store_->MergePatch(k8s::kPods, name, status, k8s::Subresource::kStatus));
}

env::Task<void> ClusterFixture::ApplyCluster(Json spec, Json annotations) {
  const k8s::ObjectName name{"ns", "quickstart"};
  Json cluster = k8s::NewObject(k8s::kClusters, name);
  // Only the tests that ask for it wait for clients.
  if (k8s::Find(spec, "roll.clientReconnectSeconds") == nullptr) spec["roll"]["clientReconnectSeconds"] = 0;
  cluster["spec"] = std::move(spec);
  if (!annotations.empty()) cluster["metadata"]["annotations"] = std::move(annotations);
  co_await Apply(k8s::kClusters, std::move(cluster));
}

std::string ClusterFixture::Phase() { return k8s::FindString(Cluster(), "status.phase"); }

bool ClusterFixture::HasObservedGeneration(const Json& cluster) {
  return k8s::FindInt(cluster, "status.observedGeneration", 0) ==
         k8s::FindInt(cluster, "metadata.generation", -1);
}

}  // namespace dohle::tests
