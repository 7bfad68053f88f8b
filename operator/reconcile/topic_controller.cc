#include "operator/reconcile/topic_controller.h"

#include <fmt/core.h>

#include <utility>

namespace dohle::reconcile {
namespace {

// Marks bootstrap servers in a key. The name of a Cluster cannot begin with this character.
constexpr char kBootstrapServersPrefix = '=';

}  // namespace

std::string KafkaKey(const TopicResource& topic) {
  if (topic.spec.cluster) return fmt::format("{}/{}", topic.meta.name.ns, *topic.spec.cluster);
  if (topic.spec.bootstrap_servers) {
    return fmt::format("{}/{}{}", topic.meta.name.ns, kBootstrapServersPrefix, *topic.spec.bootstrap_servers);
  }
  return "";
}

TopicController::TopicController(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      topics_(dependencies_.client, dependencies_.env.random, {k8s::kTopics, dependencies_.ns, {}},
              &ReadTopicResource) {
  topics_.SetIndex(&KafkaKey);
  topics_.AddHandler([this](const auto& before, const auto& after) {
    owners_.Update(before, after);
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

TopicController::ClusterWorker& TopicController::WorkerFor(const std::string& key) {
  std::unique_ptr<ClusterWorker>& group = groups_[key];
  if (group == nullptr) {
    group = std::make_unique<ClusterWorker>(key);
    TopicReconcilerOptions options;
    options.is_leader = dependencies_.is_leader;
    group->reconciler =
        std::make_unique<TopicReconciler>(dependencies_.env, dependencies_.executor, dependencies_.client,
                                          dependencies_.events, owners_, std::move(options));
  }
  return *group;
}

void TopicController::Wake(const std::string& key) {
  if (key.empty() || stopped_ || !reconciling_) return;
  ClusterWorker& group = WorkerFor(key);
  group.changed = true;
  if (group.wake != nullptr) group.wake->Set(true);
  if (group.running) return;
  group.running = true;
  ++running_;
  env::Spawn(dependencies_.executor, Loop(&group));
}

env::Task<void> TopicController::Loop(ClusterWorker* group) {
  while (!stopped_) {
    group->wake = std::make_shared<env::OneShot<bool>>();
    const auto linger = group->wake;
    co_await linger->WaitFor(kTopicBatchDelay);
    // Any change from this point on interrupts the wait at the end of the loop.
    group->wake = std::make_shared<env::OneShot<bool>>();
    group->changed = false;
    if (stopped_) break;
    const env::MonotonicTime began = dependencies_.executor.clock().Now();
    TopicInputs inputs = InputsOf(*group);
    const absl::Duration requeue_after = co_await group->reconciler->RunOnce(std::move(inputs));
    if (dependencies_.observer)
      dependencies_.observer("topic", OkStatus(), dependencies_.executor.clock().Now() - began);
    // End the loop some time after the last Topic was deleted. A new Topic creates a new group.
    if (!group->changed && group->reconciler->idle() && topics_.Under(group->key).empty()) break;
    const auto wake = group->wake;
    if (!group->changed && !stopped_) co_await wake->WaitFor(requeue_after);
  }
  // Stop() iterates over the groups, so they must not be erased during shutdown.
  if (!stopped_) groups_.erase(std::string(group->key));
  if (--running_ == 0 && all_ended_ != nullptr) all_ended_->Set(true);
}

TopicInputs TopicController::InputsOf(const ClusterWorker& group) const {
  TopicInputs inputs;
  for (const auto& [name, topic] : topics_.Under(group.key)) inputs.topics.push_back(topic);
  inputs.total_topics = topics_.all().size();
  const size_t slash = group.key.find('/');
  const std::string ns = group.key.substr(0, slash);
  const std::string rest = group.key.substr(slash + 1);
  if (rest.front() == kBootstrapServersPrefix) {
    inputs.cluster.name = rest.substr(1);
    inputs.cluster.bootstrap = rest.substr(1);
    inputs.cluster.external = true;
  } else {
    inputs.cluster = dependencies_.locate({ns, rest});
    if (dependencies_.may_copy) {
      inputs.may_copy = [this, key = group.key](const std::set<std::string>& topics) {
        return dependencies_.may_copy(key, topics);
      };
    }
  }
  if (dependencies_.metrics) {
    inputs.metrics = [this, key = group.key](const std::string& topic) {
      return dependencies_.metrics(key, topic);
    };
  }
  if (dependencies_.scaling) {
    inputs.scaling = [this, key = group.key](const std::string& topic) {
      return dependencies_.scaling(key, topic);
    };
  }
  return inputs;
}

env::Task<void> TopicController::Stop() {
  stopped_ = true;
  topics_.Interrupt();
  for (const auto& [key, group] : groups_) {
    group->reconciler->Close();
    if (group->wake != nullptr) group->wake->Set(true);
  }
  if (running_ == 0) co_return;
  all_ended_ = std::make_shared<env::OneShot<bool>>();
  co_await all_ended_->WaitForever();
}

}  // namespace dohle::reconcile
