#include "operator/reconcile/topic/topic_controller.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/sleep.h"
#include "operator/api/kinds.h"
#include "operator/reconcile/topic/deletion_checks.h"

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
      topics_(dependencies_.client, dependencies_.env.random,
              {k8s::kTopics, dependencies_.ns, {}, /*may_be_missing=*/true}, &ReadTopicResource),
      deletions_(dependencies_.client, dependencies_.own_ns, dependencies_.ns,
                 [this] { OnDeletionsChanged(); }) {
  topics_.SetIndex(&KafkaKey);
  topics_.AddHandler([this](const auto& before, const auto& after) {
    owners_.Update(before, IfCompeting(after));
    if (after != nullptr) Wake(KafkaKey(*after));
    if (after != nullptr) {
      // The Topic may have cancelled a deletion that was made through another address.
      if (const auto pending = deletions_.Find(*after, after->status.topic_id))
        Wake(KafkaKey(pending->topic));
    }
    if (before != nullptr && (after == nullptr || KafkaKey(*before) != KafkaKey(*after))) {
      Wake(KafkaKey(*before));
    }
  });
}

void TopicController::Watch(env::StopSignal& stop) { env::Spawn(dependencies_.executor, topics_.Run(stop)); }

void TopicController::StartReconciling() {
  reconciling_ = true;
  deletions_.Invalidate();  // Another leader may have changed them.
  env::Spawn(dependencies_.executor, LoadDeletions());
  for (const auto& [name, topic] : topics_.all()) Wake(KafkaKey(*topic));
}

env::Task<void> TopicController::LoadDeletions() {
  while (!stopped_) {
    const Status loaded = co_await deletions_.Load();
    const bool logged = std::exchange(load_failure_logged_, !loaded.ok());
    if (loaded.ok()) break;
    if (!logged) {
      log::Warning("operator",
                   "Topics are not reconciled until the pending deletions can be read from the ConfigMaps in "
                   "the namespace {}: {}. Retrying.",
                   dependencies_.own_ns, Message(loaded));
    }
    co_await env::Sleep(kTopicRetryInterval);
  }
}

void TopicController::OnDeletionsChanged() {
  pending_.clear();
  for (const auto& [name, deletion] : deletions_.records())
    pending_[KafkaKey(deletion->topic)].push_back(deletion);
  for (const auto& [key, deletions] : pending_) {
    if (!groups_.contains(key)) Wake(key);
  }
  if (dependencies_.on_deletions_changed) dependencies_.on_deletions_changed();
}

std::vector<api::PendingTopicDeletion> TopicController::PendingDeletionsOf(
    const k8s::ObjectName& cluster, const std::string& cluster_id) const {
  std::vector<api::PendingTopicDeletion> listed;
  for (const auto& [name, deletion] : deletions_.records()) {
    const TopicResource& topic = deletion->topic;
    const bool matches = topic.spec.cluster
                             ? deletion->ns() == cluster.ns && topic.spec.cluster == cluster.name
                             : !cluster_id.empty() && topic.status.cluster_id == cluster_id;
    if (matches)
      listed.push_back(
          {name, deletion->topic_id(), ToString(topic.meta.name), deletion->delete_after_ms / 1000 * 1000});
  }
  std::ranges::stable_sort(listed, {}, &api::PendingTopicDeletion::delete_after_ms);
  if (listed.size() > api::kMaxListedTopicDeletions) listed.resize(api::kMaxListedTopicDeletions);
  return listed;
}

// Kubernetes no longer counts a deleted Topic, although its topic still occupies the brokers.
env::Task<Status> TopicController::CheckQuota(std::string ns) {
  const int64_t pending = std::ranges::count_if(deletions_.records(),
                                                [&](const auto& entry) { return entry.second->ns() == ns; });
  if (pending == 0) co_return OkStatus();
  const int64_t topics =
      std::ranges::count_if(topics_.all(), [&](const auto& entry) { return entry.first.ns == ns; });
  co_return co_await CheckTopicQuota(&dependencies_.client, ns, topics, pending);
}

void TopicController::ClusterChanged(const k8s::ObjectName& cluster) {
  if (groups_.contains(ToString(cluster))) Wake(ToString(cluster));
}

void TopicController::Wake(const std::string& key) {
  if (key.empty() || stopped_ || !reconciling_) return;
  const auto& topics = topics_.Under(key);
  if (topics.empty() && !pending_.contains(key) && !groups_.contains(key)) return;
  ClusterWorker& worker = groups_[key];
  worker.changed = true;
  if (worker.wake != nullptr) worker.wake->Set(true);
  if (worker.reconciler != nullptr) return;
  worker.reconciler =
      std::make_unique<TopicReconciler>(dependencies_.env, dependencies_.executor, dependencies_.client,
                                        dependencies_.events, owners_, dependencies_.is_leader);
  const TopicResource& topic = topics.empty() ? pending_.at(key).front()->topic : *topics.begin()->second;
  if (!topic.spec.cluster) {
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
    co_await LoadDeletions();
    if (stopped_) break;
    TopicInputs inputs = InputsOf(key, *worker);
    const absl::Duration requeue_after = co_await worker->reconciler->RunOnce(std::move(inputs));
    if (dependencies_.observer)
      dependencies_.observer("topic", OkStatus(), dependencies_.executor.clock().Now() - began);
    // End the loop some time after the last Topic was deleted. A new Topic creates a new worker.
    if (!worker->changed && worker->reconciler->idle() && topics_.Under(key).empty() &&
        !pending_.contains(key))
      break;
    const auto wake = worker->wake;
    if (!worker->changed && !stopped_) co_await wake->WaitFor(requeue_after);
  }
  // Stop() iterates over the workers, so they must not be erased during shutdown.
  if (!stopped_) groups_.erase(key);
  if (--running_ == 0 && all_ended_ != nullptr) all_ended_->Set(true);
}

TopicInputs TopicController::InputsOf(const std::string& key, const ClusterWorker& worker) {
  TopicInputs inputs;
  for (const auto& [name, topic] : topics_.Under(key)) inputs.topics.push_back(topic);
  inputs.total_topics = topics_.all().size();
  inputs.exists = [this](const k8s::ObjectName& name, const std::string& uid) {
    const TopicRef topic = topics_.Get(name);
    return topic != nullptr && topic->meta.uid == uid;
  };
  inputs.deletions = &deletions_;
  if (const auto pending = pending_.find(key); pending != pending_.end()) inputs.pending = pending->second;
  inputs.deletion_waiting = [this, key] {
    return std::ranges::any_of(topics_.Under(key), [](const auto& entry) {
      return entry.second->meta.deleting() && entry.second->meta.HasFinalizer(api::kTopicFinalizer);
    });
  };
  inputs.check_quota = [this, key] { return CheckQuota(key.substr(0, key.find('/'))); };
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
