#include "operator/reconcile/topic/topic_controller.h"

#include <fmt/core.h>

#include <utility>

namespace dohle::reconcile {
namespace {

// Marks bootstrap servers in a key. The name of a Cluster cannot begin with this character.
constexpr char kBootstrapServersPrefix = '=';

}  // namespace

std::string KafkaKey(const TopicResource& topic) {
  if (topic.spec.cluster) return fmt::format("{}/{}", topic.meta.name.ns, *topic.spec.cluster);
  const api::TopicSpec& spec = topic.spec;
  if (!spec.bootstrap_servers) return "";
  std::string key =
      fmt::format("{}/{}{}", topic.meta.name.ns, kBootstrapServersPrefix, *spec.bootstrap_servers);
  if (spec.tls) key += " tls:" + spec.tls->ca_secret_name.value_or("");
  if (const auto& authentication = spec.authentication)
    key += fmt::format(" {}:{}", static_cast<int>(authentication->type), authentication->secret_name);
  return key;
}

TopicController::TopicController(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      topics_(dependencies_.client, dependencies_.env.random, {k8s::kTopics, dependencies_.ns, {}},
              &ReadTopicResource) {
  topics_.SetIndex(&KafkaKey);
  topics_.AddHandler([this](const auto& before, const auto& after) {
    owners_.Update(before, IfCompeting(after));
    if (after != nullptr) Wake(KafkaKey(*after));
    if (before != nullptr && (after == nullptr || KafkaKey(*before) != KafkaKey(*after))) {
      Wake(KafkaKey(*before));
    }
  });
}

void TopicController::Watch(env::StopSignal& stop) { env::Spawn(dependencies_.executor, topics_.Run(stop)); }

void TopicController::StartReconciling() {
  reconciling_ = true;
  for (const auto& [name, topic] : topics_.all()) Wake(KafkaKey(*topic));
}

void TopicController::ClusterChanged(const k8s::ObjectName& cluster) {
  if (groups_.contains(ToString(cluster))) Wake(ToString(cluster));
}

void TopicController::Wake(const std::string& key) {
  if (key.empty() || stopped_ || !reconciling_) return;
  const auto& topics = topics_.Under(key);
  if (topics.empty() && !groups_.contains(key)) return;
  ClusterWorker& worker = groups_[key];
  worker.changed = true;
  if (worker.wake != nullptr) worker.wake->Set(true);
  if (worker.reconciler != nullptr) return;
  worker.reconciler =
      std::make_unique<TopicReconciler>(dependencies_.env, dependencies_.executor, dependencies_.client,
                                        dependencies_.events, owners_, dependencies_.is_leader);
  if (const TopicResource& topic = *topics.begin()->second; !topic.spec.cluster) {
    worker.external = std::make_unique<ExternalCluster>(dependencies_.client, dependencies_.executor.clock(),
                                                        topic, dependencies_.bootstrap_servers_namespaces);
  }
  ++running_;
  env::Spawn(dependencies_.executor, Loop(key, &worker));
}

env::Task<void> TopicController::Loop(std::string key, ClusterWorker* worker) {
  while (!stopped_) {
    worker->wake = std::make_shared<env::OneShot<bool>>();
    const auto linger = worker->wake;
    co_await linger->WaitFor(kTopicBatchDelay);
    // Any change from this point on interrupts the wait at the end of the loop.
    worker->wake = std::make_shared<env::OneShot<bool>>();
    worker->changed = false;
    if (stopped_) break;
    const env::MonotonicTime began = dependencies_.executor.clock().Now();
    if (worker->external != nullptr) co_await worker->external->Refresh();
    if (stopped_) break;
    TopicInputs inputs = InputsOf(key, *worker);
    const absl::Duration requeue_after = co_await worker->reconciler->RunOnce(std::move(inputs));
    if (dependencies_.observer)
      dependencies_.observer("topic", OkStatus(), dependencies_.executor.clock().Now() - began);
    // End the loop some time after the last Topic was deleted. A new Topic creates a new worker.
    if (!worker->changed && worker->reconciler->idle() && topics_.Under(key).empty()) break;
    const auto wake = worker->wake;
    if (!worker->changed && !stopped_) co_await wake->WaitFor(requeue_after);
  }
  // Stop() iterates over the workers, so they must not be erased during shutdown.
  if (!stopped_) groups_.erase(key);
  if (--running_ == 0 && all_ended_ != nullptr) all_ended_->Set(true);
}

TopicInputs TopicController::InputsOf(const std::string& key, const ClusterWorker& worker) const {
  TopicInputs inputs;
  for (const auto& [name, topic] : topics_.Under(key)) inputs.topics.push_back(topic);
  inputs.total_topics = topics_.all().size();
  inputs.exists = [this](const k8s::ObjectName& name, const std::string& uid) {
    const TopicRef topic = topics_.Get(name);
    return topic != nullptr && topic->meta.uid == uid;
  };
  if (worker.external != nullptr) {
    inputs.cluster = worker.external->cluster();
  } else {
    const size_t slash = key.find('/');
    inputs.cluster = dependencies_.locate({key.substr(0, slash), key.substr(slash + 1)});
    if (dependencies_.may_copy) inputs.may_copy = std::bind_front(dependencies_.may_copy, key);
  }
  if (dependencies_.metrics) inputs.metrics = std::bind_front(dependencies_.metrics, key);
  if (dependencies_.scaling) inputs.scaling = std::bind_front(dependencies_.scaling, key);
  return inputs;
}

// A Topic that may not use its servers must not affect other Topics. If it already manages a topic, it keeps
// its claim, so that no other Topic changes or deletes that topic before an administrator has decided.
TopicRef TopicController::IfCompeting(const TopicRef& topic) const {
  if (topic == nullptr || topic->spec.cluster || !topic->status.topic_id.empty()) return topic;
  return Allows(dependencies_.bootstrap_servers_namespaces, topic->meta.name.ns) ? topic : nullptr;
}

std::map<std::string, KafkaAddress> TopicController::ExternalAddresses() const {
  std::map<std::string, KafkaAddress> addresses;
  for (const auto& [key, worker] : groups_) {
    if (worker.external == nullptr || topics_.Under(key).empty()) continue;
    const KafkaCluster& cluster = worker.external->cluster();
    if (cluster.state == KafkaCluster::State::kReady) addresses[key] = {cluster.bootstrap, cluster.security};
  }
  return addresses;
}

env::Task<void> TopicController::Stop() {
  stopped_ = true;
  topics_.Interrupt();
  for (const auto& [key, worker] : groups_) {
    worker.reconciler->Close();
    if (worker.wake != nullptr) worker.wake->Set(true);
  }
  if (running_ == 0) co_return;
  all_ended_ = std::make_shared<env::OneShot<bool>>();
  co_await all_ended_->WaitForever();
}

}  // namespace dohle::reconcile
