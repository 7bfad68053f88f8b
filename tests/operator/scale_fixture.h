// The base fixture for tests that add, remove or restart the nodes of a Cluster. The Pods start and stop the
// nodes of a KafkaModel.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "tests/operator/cluster_fixture.h"
#include "tests/operator/kafka_model.h"

namespace dohle::tests {

using k8s::Json;
using Ids = std::set<int32_t>;

// Returns the process.roles in a Pod's arguments. Without that argument, the node has both roles.
inline KafkaModel::Roles RolesOf(const Json& pod) {
  const std::string arguments = k8s::WriteJson(pod["spec"]["containers"][0]["args"]);
  return {.broker = arguments.find("process.roles=controller") == std::string::npos,
          .controller = arguments.find("process.roles=broker\"") == std::string::npos};
}

// Runs the Pods of both brokers and dedicated controllers.
class ScaleFixture : public ClusterFixture {
 protected:
  explicit ScaleFixture(uint64_t seed) : ClusterFixture(seed), kafka_(executor_, node_.env().random) {
    Do(Kubelet());
  }
  ~ScaleFixture() override { Crash(); }

  void StartOperator() { ClusterFixture::StartOperator(kafka_); }

  env::Task<void> RunPod(Json pod) override {
    const Json& labels = pod["metadata"]["labels"];
    const bool dedicated = labels.contains("dohle.dev/controller-id");
    const int32_t id =
        std::stoi(labels[dedicated ? "dohle.dev/controller-id" : "dohle.dev/broker-id"].get<std::string>());
    if (IsTerminating(pod)) {
      kafka_.Shutdown(id);
      co_await Remove(std::move(pod));
    } else if (!IsRunning(pod)) {
      const std::string prefix = dedicated ? "data-quickstart-controller-" : "data-quickstart-";
      const k8s::ObjectName claim_name{"ns", prefix + std::to_string(id)};
      const auto claim = co_await store_->Get(k8s::kPersistentVolumeClaims, claim_name);
      if (!claim.ok()) co_return;
      std::string& disk = disks_[id];
      const std::string uid = k8s::FindString(*claim, "metadata.uid");
      if (!disk.empty() && disk != uid) kafka_.ReplaceDisk(id);
      disk = uid;
      kafka_.Start(id, InitialControllers(pod), RolesOf(pod));
      co_await MarkRunning(std::move(pod));
    }
  }

  void ApplySpec(int brokers, Json more = Json::object(), Json annotations = Json::object()) {
    Json spec = std::move(more);
    spec["brokers"] = brokers;
    Do(ApplyCluster(std::move(spec), std::move(annotations)));
    world_.RunFor(absl::Milliseconds(1));
  }

  // Runs until exactly the nodes `running` are up and the latest generation of the Cluster has `phase`. Fails
  // the test and returns false if that takes longer than `within`.
  bool AwaitPhase(const std::string& phase, const std::set<int32_t>& running,
                  absl::Duration within = absl::Minutes(5)) {
    const env::MonotonicTime end = world_.now() + within;
    while (world_.now() < end) {
      if (kafka_.running() == running) {
        const Json cluster = Cluster();
        if (HasObservedGeneration(cluster) && k8s::FindString(cluster, "status.phase") == phase) return true;
      }
      world_.RunFor(absl::Milliseconds(200));
    }
    const Json cluster = Cluster();
    ADD_FAILURE() << (cluster.is_null() ? "" : k8s::WriteJson(cluster["status"], 1));
    return false;
  }
  bool Ready(const std::set<int32_t>& brokers) { return AwaitPhase("Ready", brokers); }
  void Faults(bool on) {
    if (!on) {
      faulty_->Set({});
      kafka_.SetFaults(0, 0);
      return;
    }
    faulty_->Set(
        {.before = 0.1, .after = 0.1, .conflict = 0.05, .watch = 0.02, .max_delay = absl::Milliseconds(500)});
    kafka_.SetFaults(0.1, 0.1);
  }
  void ExpectNoViolations() { EXPECT_EQ(kafka_.violations(), std::vector<std::string>()); }

  KafkaModel kafka_;
  std::map<int32_t, std::string> disks_;  // The UID of each node's claim.
};

}  // namespace dohle::tests
