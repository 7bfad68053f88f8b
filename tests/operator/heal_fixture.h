// The fixture for the tests of automatic healing. It simulates hanging brokers, lost Nodes and failing disks
// around an operator, an in-memory API server and a KafkaModel, in simulated time.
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
using k8s::ObjectName;
using Ids = std::set<int32_t>;

class HealTest : public ClusterFixture, public testing::TestWithParam<uint64_t> {
 protected:
  HealTest() : ClusterFixture(GetParam()), kafka_(executor_, node_.env().random) { Do(Kubelet()); }
  ~HealTest() override { Crash(); }

  void StartOperator() { ClusterFixture::StartOperator(kafka_); }

  // ---- The simulated machines

  static int32_t IdOf(const Json& pod) {
    return std::stoi(pod["metadata"]["labels"]["dohle.dev/broker-id"].get<std::string>());
  }
  static std::string NodeOf(int32_t id) { return "node-" + std::to_string(id); }
  // These objects are built outside of coroutines, because g++ 12 cannot handle braced JSON literals in them.
  static Json Running() {
    return {{"status",
             {{"phase", "Running"},
              {"podIP", "10.0.0.7"},
              {"containerStatuses", {{{"name", "broker"}, {"started", true}, {"restartCount", 0}}}},
              {"conditions", {{{"type", "Ready"}, {"status", "True"}}}}}}};
  }
  static Json CrashLoopStatus(int exit_code) {
    return {{"status",
             {{"phase", "Running"},
              {"containerStatuses",
               {{{"name", "broker"},
                 {"started", false},
                 {"restartCount", 3},
                 {"state", {{"waiting", {{"reason", "CrashLoopBackOff"}}}}},
                 {"lastState", {{"terminated", {{"exitCode", exit_code}}}}}}}},
              {"conditions", {{{"type", "Ready"}, {"status", "False"}}}}}}};
  }
  static Json UnschedulableStatus() {
    return {{"status",
             {{"phase", "Pending"},
              {"conditions",
               {{{"type", "PodScheduled"},
                 {"status", "False"},
                 {"message", "0/3 nodes are available: 1 node(s) had volume node affinity conflict."}}}}}}};
  }
  static Json OnNode(const std::string& node) { return {{"spec", {{"nodeName", node}}}}; }
  static Json ProvisionedFor(const std::string& node, const std::string& volume) {
    return {{"metadata", {{"annotations", {{"volume.kubernetes.io/selected-node", node}}}}},
            {"spec", {{"volumeName", volume}}}};
  }
  // Returns a PersistentVolume that is bound to `node` if `local_volumes_` is set, and otherwise to its zone.
  Json Volume(const std::string& name, const std::string& node) const {
    const char* key = local_volumes_ ? "kubernetes.io/hostname" : "topology.kubernetes.io/zone";
    Json expression = {
        {"key", key}, {"operator", "In"}, {"values", Json::array({local_volumes_ ? node : "zone"})}};
    Json term = {{"matchExpressions", Json::array({std::move(expression)})}};
    Json volume = k8s::NewObject(k8s::kPersistentVolumes, {"", name});
    volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"] = Json::array({std::move(term)});
    return volume;
  }
  static ObjectName ClaimOf(int32_t id) { return {"ns", "data-quickstart-" + std::to_string(id)}; }
  env::Task<void> SetStatus(ObjectName pod, Json status) {
    static_cast<void>(co_await store_->MergePatch(k8s::kPods, pod, status, k8s::Subresource::kStatus));
  }
  // Binds the Pod to a Node and provisions its volume. Returns the Node's name, or an empty string if the Pod
  // is unschedulable.
  env::Task<std::string> Schedule(ObjectName name, int32_t id, Json claim) {
    const std::string selected_node = FindAnnotation(claim);
    std::string node = dead_.contains(id) ? "spare" : NodeOf(id);
    if ((local_volumes_ && !selected_node.empty() && selected_node != node) || no_room_.contains(id)) {
      const Json unschedulable = UnschedulableStatus();
      co_await SetStatus(name, unschedulable);
      co_return "";
    }
    const Json on_node = OnNode(node);
    static_cast<void>(co_await store_->MergePatch(k8s::kPods, name, on_node, k8s::Subresource::kNone));
    const ObjectName claim_name = ClaimOf(id);
    if (selected_node.empty()) {
      const Json volume = Volume("of-" + k8s::FindString(claim, "metadata.uid"), node);
      k8s::ApplyOptions options;
      options.field_manager = "provisioner";
      static_cast<void>(co_await store_->Apply(k8s::kPersistentVolumes, volume, options));
    }
    const Json claim_patch = ProvisionedFor(selected_node.empty() ? node : selected_node,
                                            "of-" + k8s::FindString(claim, "metadata.uid"));
    static_cast<void>(co_await store_->MergePatch(k8s::kPersistentVolumeClaims, claim_name, claim_patch,
                                                  k8s::Subresource::kNone));
    co_return node;
  }
  static std::string FindAnnotation(const Json& claim) {
    const Json* annotations = k8s::Find(claim, "metadata.annotations");
    return annotations == nullptr ? "" : annotations->value("volume.kubernetes.io/selected-node", "");
  }
  env::Task<void> RunPod(Json pod) override {
    const ObjectName name{"ns", k8s::FindString(pod, "metadata.name")};
    const int32_t id = IdOf(pod);
    std::string node = k8s::FindString(pod, "spec.nodeName");
    const bool deleted = IsTerminating(pod);
    if (node.empty() && !deleted) {
      const ObjectName claim_name = ClaimOf(id);
      const auto claim = co_await store_->Get(k8s::kPersistentVolumeClaims, claim_name);
      if (!claim.ok()) co_return;
      const Json body = *claim;
      node = co_await Schedule(name, id, body);
      if (node.empty()) co_return;
      Mount(id, k8s::FindString(body, "metadata.uid"));
    }
    if (dead_.contains(id) && node == NodeOf(id)) co_return;
    if (deleted) {
      kafka_.Shutdown(id);
      co_await ClusterFixture::Remove(std::move(pod));
      co_return;
    }
    if (IsRunning(pod)) co_return;
    if (damaged_.contains(disks_[id])) {
      const Json crashing = CrashLoopStatus(damaged_[disks_[id]]);
      co_await SetStatus(name, crashing);
      co_return;
    }
    kafka_.Start(id, InitialControllers(pod));
    ++starts_;
    const Json running = Running();
    co_await SetStatus(name, running);
    if (hanging_brokers_.contains(id)) kafka_.Fail(id);
  }
  void Mount(int32_t id, const std::string& claim_uid) {
    std::string& disk = disks_[id];
    if (!disk.empty() && disk != claim_uid) kafka_.ReplaceDisk(id);
    disk = claim_uid;
  }
  // Makes the broker exit whenever it starts on its present volume. The default code reports an I/O error.
  void Damage(int32_t id, int exit_code = 4) {
    damaged_[disks_[id]] = exit_code;
    kafka_.Fail(id);
    Do(SetStatus({"ns", PodOf(id)}, CrashLoopStatus(exit_code)));
  }
  // Repairs the broker's volume, as an administrator would.
  void RepairVolume(int32_t id) {
    damaged_.erase(disks_[id]);
    kafka_.Start(id, {});
    Do(SetStatus({"ns", PodOf(id)}, Running()));
  }
  static Json NodeStatus(bool ready) {
    return {{"conditions", {{{"type", "Ready"}, {"status", ready ? "True" : "Unknown"}}}}};
  }
  env::Task<void> SetNode(int32_t id, bool ready) {
    Json node = k8s::NewObject(k8s::kNodes, {"", NodeOf(id)});
    k8s::ApplyOptions options;
    options.field_manager = "kubelet";
    static_cast<void>(co_await store_->Apply(k8s::kNodes, node, options));
    node["status"] = NodeStatus(ready);
    options.subresource = k8s::Subresource::kStatus;
    static_cast<void>(co_await store_->Apply(k8s::kNodes, node, options));
  }
  env::Task<void> Remove(k8s::Resource resource, ObjectName name) {
    const k8s::DeleteOptions options;
    static_cast<void>(co_await store_->Delete(resource, name, options));
  }
  void LoseNode(int32_t id) {
    dead_.insert(id);
    kafka_.Fail(id);
    Do(SetNode(id, false));
    Do(Remove(k8s::kPods, {"ns", PodOf(id)}));  // The Node's taints evict the Pod.
  }

  // ---- Actions of the user

  void ApplySpec(int brokers, Json more = Json::object()) {
    Json spec = std::move(more);
    spec["brokers"] = brokers;
    Do(ApplyCluster(std::move(spec)));
    world_.RunFor(absl::Milliseconds(1));
  }
  static std::string PodOf(int32_t id) { return "quickstart-broker-" + std::to_string(id); }
  std::string UidOf(int32_t id) { return k8s::FindString(Get(k8s::kPods, PodOf(id)), "metadata.uid"); }
  std::string DegradedConditionReason() {
    const Json cluster = Cluster();
    for (const Json& condition : cluster["status"]["conditions"]) {
      if (condition["type"] == "Degraded") return condition["reason"];
    }
    return "";
  }
  bool Ready(const Ids& running, absl::Duration within = absl::Minutes(5)) {
    const env::MonotonicTime end = world_.now() + within;
    while (world_.now() < end) {
      if (kafka_.running() == running && Phase() == "Ready") return true;
      world_.RunFor(absl::Milliseconds(200));
    }
    ADD_FAILURE() << k8s::WriteJson(Cluster()["status"], 1);
    return false;
  }
  void StartCluster(int brokers, Json more = Json::object()) {
    for (int32_t id = 0; id < brokers; ++id) Do(SetNode(id, true));
    StartOperator();
    ApplySpec(brokers, std::move(more));
    Ids all;
    for (int32_t id = 0; id < brokers; ++id) all.insert(id);
    ASSERT_TRUE(Ready(all));
    kafka_.CreateTopic("t", 9, std::min(brokers, 3));
  }
  void Faults() {
    faulty_->Set(
        {.before = 0.1, .after = 0.1, .conflict = 0.05, .watch = 0.02, .max_delay = absl::Milliseconds(500)});
    kafka_.SetFaults(0.1, 0.1);
  }
  void ExpectNoViolations() { EXPECT_EQ(kafka_.violations(), std::vector<std::string>()); }

  KafkaModel kafka_;
  Ids dead_;  // The brokers whose Nodes are down.
  // The brokers that fit on no Node that can attach their volumes.
  Ids no_room_;
  Ids hanging_brokers_;                   // The brokers that hang immediately after they start.
  std::map<int32_t, std::string> disks_;  // The UID of each broker's claim.
  std::map<std::string, int> damaged_;    // The exit code of the broker, by the uid of its claim.
  bool local_volumes_ = false;
  int64_t starts_ = 0;
};

}  // namespace dohle::tests
