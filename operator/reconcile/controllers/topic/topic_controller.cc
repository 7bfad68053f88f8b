#include "operator/reconcile/controllers/topic/topic_controller.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/sleep.h"
#include "operator/api/kinds.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/controllers/topic/deletion_checks.h"
#include "operator/resources/broker_config.h"

namespace dohle::reconcile {
namespace {

// Marks bootstrap servers in a key. The name of a Cluster cannot begin with this character.
constexpr char kBootstrapServersPrefix = '=';

KafkaCluster KafkaClusterOf(const k8s::ObjectName& name, LocatedCluster located) {
  using State = KafkaCluster::State;
  KafkaCluster kafka;
  kafka.name = "Cluster " + name.name;
  const ClusterResource* cluster = located.resource.get();
  if (cluster == nullptr && !located.ignored) {
    kafka.state = State::kNotFound;
  } else if (cluster != nullptr && cluster->meta.deleting()) {
    kafka.state = State::kDeleting;
  } else if (!located.outage.empty()) {
    kafka.state = State::kNotReady;
    kafka.outage = true;
    kafka.message = std::move(located.outage);
  } else if (const auto& address = located.address) {
    kafka.unwritable_topics = std::move(located.unwritable_topics);
    kafka.state = State::kReady;
    kafka.paused = cluster->spec.paused;
    kafka.link = cluster->spec.link;
    kafka.tiering = std::move(located.tiering);
    kafka.bootstrap = address->bootstrap;
    kafka.security = address->security;
    kafka.brokers = cluster->spec.brokers;
    if (const int64_t* ready = cluster->status.ready_replicas.get())
      kafka.ready_brokers = static_cast<int32_t>(*ready);
    kafka.max_moves_in_flight = cluster->spec.balance.max_moves_in_flight;
    kafka.default_replicas = resources::DefaultTopicReplicas(cluster->spec);
  } else {
    kafka.state = State::kNotReady;
    const api::Condition* ready = api::FindCondition(cluster->status.conditions, kReadyCondition);
    kafka.message = ready == nullptr ? "" : ready->message;
  }
  return kafka;
}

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

TopicController::TopicController(ControllerContext context, Dependencies dependencies)
    : context_(std::move(context)),
      dependencies_(std::move(dependencies)),
      topics_(context_.client, context_.env.random, TopicScope(), &ReadTopicResource),
      deletions_(context_.client, dependencies_.own_ns, context_.namespaces,
                 [this] { OnDeletionsChanged(); }) {
  topics_.SetIndex(&KafkaKey);
  owners_.SetIgnoredRivals([this](const TopicResource& topic, const std::string& cluster_id) {
    return std::ranges::any_of(NamespacesWithIgnoredTopics(), [&](const std::string& ns) {
      return MayShareCluster(topic.spec.cluster.has_value(), ns) &&
             (!topics_.HasListed(ns) || ignored_.MayOwn(ns, topic.KafkaName(), cluster_id));
    });
  });
  topics_.AddHandler([this](const auto& before, const auto& after) {
    owners_.Update(before, IfCompeting(after));
    if (after != nullptr) {
      Wake(KafkaKey(*after));
      // The Topic may have cancelled a pending deletion whose Topic used another address for the same
      // cluster. Wake the worker for that address too.
      if (const auto pending = deletions_.Find(*after, after->status.topic_id))
        Wake(KafkaKey(pending->topic));
    }
    if (before != nullptr && (after == nullptr || KafkaKey(*before) != KafkaKey(*after))) {
      Wake(KafkaKey(*before));
    }
  });
}

runtime::Reflector::Scope TopicController::TopicScope() {
  runtime::Reflector::Scope scope = context_.ScopeOf(k8s::kTopics);
  scope.on_ignored = [this, common = scope.on_ignored](const k8s::Json& topic) {
    ignored_.Add(topic);
    if (common) common(topic);
  };
  scope.on_listed = std::bind_front(&IgnoredTopics::OnListed, &ignored_);
  return scope;
}

void TopicController::Watch(env::StopSignal& stop) { env::Spawn(context_.executor, topics_.Run(stop)); }

void TopicController::StartReconciling() {
  reconciling_ = true;
  deletions_.Invalidate();  // Another leader may have changed them.
  env::Spawn(context_.executor, LoadDeletions());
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

// A ResourceQuota stops counting a Topic when it is deleted, although the Kafka topic occupies the brokers
// until its grace period ends. This check therefore adds the pending deletions.
env::Task<Status> TopicController::CheckQuota(std::string ns) {
  const int64_t pending = std::ranges::count_if(deletions_.records(),
                                                [&](const auto& entry) { return entry.second->ns() == ns; });
  if (pending == 0) co_return OkStatus();
  const auto topics = static_cast<int64_t>(topics_.CountIn(ns));
  co_return co_await CheckTopicQuota(&context_.client, ns, topics, pending);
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
  worker.reconciler = std::make_unique<TopicReconciler>(context_.env, context_.executor, context_.client,
                                                        context_.events, owners_, context_.is_leader);
  const TopicResource& topic = topics.empty() ? pending_.at(key).front()->topic : *topics.begin()->second;
  worker.cluster = {topic.meta.name.ns, topic.spec.cluster.value_or("")};
  if (!topic.spec.cluster) {
    worker.external = std::make_unique<ExternalCluster>(context_.client, context_.executor.clock(), topic,
                                                        dependencies_.bootstrap_servers_namespaces);
  }
  env::Spawn(context_.executor, Loop(key, &worker, running_.Take()));
}

env::Task<void> TopicController::Loop(std::string key, ClusterWorker* worker, env::RunningTasks::Hold) {
  while (!stopped_) {
    worker->wake = std::make_shared<env::OneShot<bool>>();
    const auto linger = worker->wake;
    co_await linger->WaitFor(kTopicBatchDelay);
    // Any change from this point on interrupts the wait at the end of the loop.
    worker->wake = std::make_shared<env::OneShot<bool>>();
    worker->changed = false;
    if (stopped_) break;
    const env::MonotonicTime began = context_.executor.clock().Now();
    if (worker->external != nullptr) co_await worker->external->Refresh();
    co_await LoadDeletions();
    if (stopped_) break;
    if (context_.IsListing(worker->cluster.ns)) {
      const auto listed = worker->wake;
      co_await listed->WaitFor(kTopicRetryInterval);
      continue;
    }
    TopicInputs inputs = InputsOf(key, *worker);
    const absl::Duration requeue_after = co_await worker->reconciler->RunOnce(std::move(inputs));
    if (context_.observer) context_.observer("topic", OkStatus(), context_.executor.clock().Now() - began);
    // End the loop some time after the last Topic was deleted. A new Topic creates a new worker.
    if (!worker->changed && worker->reconciler->idle() && topics_.Under(key).empty() &&
        !pending_.contains(key))
      break;
    const auto wake = worker->wake;
    if (!worker->changed && !stopped_) co_await wake->WaitFor(requeue_after);
  }
  // Stop() iterates over the workers, so they must not be erased during shutdown.
  if (!stopped_) groups_.erase(key);
}

TopicInputs TopicController::InputsOf(const std::string& key, ClusterWorker& worker) {
  TopicInputs inputs;
  for (const auto& [name, topic] : topics_.Under(key)) inputs.topics.push_back(topic);
  inputs.total_topics = topics_.CountIn(worker.cluster.ns);
  std::vector<std::string> excluded;
  for (const std::string& ns : NamespacesWithIgnoredTopics()) {
    if (ns == worker.cluster.ns) continue;
    k8s::ExcludeNamespace(inputs.rivals, ns);
    if (MayShareCluster(worker.external == nullptr, ns)) excluded.push_back(ns);
  }
  if (worker.external == nullptr && !dependencies_.bootstrap_servers_namespaces.contains("*")) {
    inputs.reaching = dependencies_.bootstrap_servers_namespaces;
    inputs.reaching.insert(worker.cluster.ns);
  }
  inputs.ignored_rival = [this, excluded](const std::string& topic) {
    for (const std::string& ns : excluded) {
      if (!topics_.HasListed(ns) || ignored_.MayName(ns, topic)) return ns;
    }
    return std::string();
  };
  inputs.exists = [this](const k8s::ObjectName& name, const std::string& uid) {
    const TopicRef topic = topics_.Get(name);
    return topic != nullptr && topic->meta.uid == uid;
  };
  inputs.deletions = &deletions_;
  inputs.shares = context_.shares;
  inputs.owner = key;
  inputs.lookups = dependencies_.lookups;
  if (const auto pending = pending_.find(key); pending != pending_.end()) inputs.pending = pending->second;
  inputs.deletion_waiting = [this, key] {
    return std::ranges::any_of(topics_.Under(key), [](const auto& entry) {
      return entry.second->meta.deleting() && entry.second->meta.HasFinalizer(api::kTopicFinalizer);
    });
  };
  inputs.check_quota = [this, ns = worker.cluster.ns] { return CheckQuota(ns); };
  if (worker.external != nullptr) {
    inputs.cluster = worker.external->cluster();
    if (std::string why = context_.WhyIgnored(worker.cluster.ns); !why.empty()) {
      inputs.cluster.state = KafkaCluster::State::kNotReady;
      inputs.cluster.outage = true;
      inputs.cluster.message = std::move(why);
    }
  } else {
    inputs.cluster = KafkaClusterOf(worker.cluster, dependencies_.locate(worker.cluster));
    if (dependencies_.copies != nullptr)
      inputs.may_copy = std::bind_front(&CopyPermits::Request, dependencies_.copies, worker.cluster);
  }
  if (dependencies_.metrics) inputs.metrics = std::bind_front(dependencies_.metrics, key);
  if (dependencies_.scaling) inputs.scaling = std::bind_front(dependencies_.scaling, key);
  const auto current_sample = [this, key] {
    const SampleRef sample = dependencies_.samples ? dependencies_.samples(key) : nullptr;
    return sample != nullptr && sample->complete && context_.executor.clock().Now() <= sample->expires
               ? sample
               : nullptr;
  };
  inputs.key_order = [current_sample](const std::string& topic) {
    const SampleRef sample = current_sample();
    return sample == nullptr ? std::nullopt : sample->KeyOrderOf(topic);
  };
  inputs.unread_partitions = [current_sample, &worker](const std::string& topic, int32_t partitions) {
    const SampleRef sample = current_sample();
    return sample == nullptr ? std::nullopt : worker.unread.Check(*sample, topic, partitions);
  };
  return inputs;
}

std::vector<std::string> TopicController::NamespacesWithIgnoredTopics() const {
  // Only the namespaces that exceed their limits count. If the operator may not list the Topics of a
  // namespace, it does not reconcile them, so they own no topic.
  if (context_.shares == nullptr) return {};
  return context_.shares->Exceeding(k8s::kTopics.plural);
}

bool TopicController::MayShareCluster(bool names_cluster, const std::string& other_ns) const {
  return !names_cluster || Allows(dependencies_.bootstrap_servers_namespaces, other_ns);
}

// If a Topic uses spec.bootstrapServers in a namespace that is not allowed to, it must not block other
// Topics. The exception is a Topic that already manages a Kafka topic. It stays the owner, so that no other
// Topic changes or deletes that topic before an administrator has decided what to do.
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
  co_await running_.WaitUntilIdle();
}

void TopicController::Collect(runtime::MetricSink& sink) const {
  sink.Gauge("dohle_topic_condition",
             "The status of a Topic's condition: 1 for True, 0 for False and -1 for Unknown.");
  for (const auto& [name, topic] : topics_.all()) {
    const std::string cluster = topic->spec.cluster.value_or("");
    runtime::SampleConditions(topic->status.conditions,
                              {{"namespace", name.ns}, {"dohle_cluster", cluster}, {"topic", name.name}},
                              &sink);
  }
  if (!context_.is_leader()) return;
  sink.Gauge("dohle_topic_key_order_phase",
             "The value of status.keyOrder.phase: 0 Verifying, 1 Mismatch, 2 Ready, 3 Preparing, 4 "
             "Switching, 5 Draining.");
  for (const auto& [name, topic] : topics_.all()) {
    if (!topic->status.key_order) continue;
    const std::string cluster = topic->spec.cluster.value_or("");
    sink.Sample({{"namespace", name.ns}, {"dohle_cluster", cluster}, {"topic", topic->KafkaName()}},
                static_cast<int>(topic->status.key_order->phase));
  }
  sink.Gauge("dohle_topic_deletion_timestamp_seconds",
             "The Unix time after which the topic of a deleted Topic will be deleted.");
  for (const auto& [name, deletion] : deletions_.records()) {
    const std::string cluster = deletion->topic.spec.cluster.value_or("");
    sink.Sample({{"namespace", deletion->ns()},
                 {"dohle_cluster", cluster},
                 {"topic", name},
                 {"topic_id", deletion->topic_id()}},
                static_cast<double>(deletion->delete_after_ms) / 1000);
  }
}

}  // namespace dohle::reconcile
