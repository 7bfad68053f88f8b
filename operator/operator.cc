#include "operator/operator.h"

#include <set>
#include <utility>
#include <vector>

#include "lib/base/log.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/http/http_server.h"
#include "lib/recovery/report_client.h"
#include "operator/k8s/event_recorder.h"
#include "operator/metering/certificate_metrics.h"
#include "operator/metering/measurements.h"
#include "operator/metering/work_metrics.h"
#include "operator/reconcile/balancing/copy_permits.h"
#include "operator/reconcile/cluster/cluster_controller.h"
#include "operator/reconcile/kafka/kafka_admin_control.h"
#include "operator/reconcile/kafka/kafka_clients.h"
#include "operator/reconcile/scalers/broker_scaler.h"
#include "operator/reconcile/scalers/partition_scaler.h"
#include "operator/reconcile/status/cluster_status.h"
#include "operator/reconcile/topic/topic_controller.h"
#include "operator/reconcile/user/user_controller.h"
#include "operator/resources/broker_config.h"
#include "operator/runtime/gated_client.h"
#include "operator/runtime/leader_election.h"
#include "operator/runtime/metrics.h"

namespace dohle {
namespace {

using reconcile::ClusterController;
using reconcile::TopicController;

// Sends events to the API server and counts them in the metrics.
class RecordedEvents : public reconcile::EventSink {
 public:
  RecordedEvents(k8s::EventRecorder& recorder, runtime::OperatorMetrics& metrics)
      : recorder_(recorder), metrics_(metrics) {}
  void Normal(const k8s::Resource& resource, const k8s::ObjectMeta& regarding, std::string_view reason,
              std::string_view action, std::string note) override {
    Record(resource, regarding, k8s::EventType::kNormal, reason, action, note);
  }
  void Warning(const k8s::Resource& resource, const k8s::ObjectMeta& regarding, std::string_view reason,
               std::string_view action, std::string note) override {
    Record(resource, regarding, k8s::EventType::kWarning, reason, action, note);
  }

 private:
  void Record(const k8s::Resource& resource, const k8s::ObjectMeta& regarding, k8s::EventType type,
              std::string_view reason, std::string_view action, const std::string& note) {
    metrics_.EventRecorded(reason);
    recorder_.Record({resource.ApiVersion(), std::string(resource.kind), regarding.name, regarding.uid}, type,
                     reason, action, note);
  }
  k8s::EventRecorder& recorder_;
  runtime::OperatorMetrics& metrics_;
};

http::HttpResponse Text(int status, std::string body) {
  http::HttpResponse response;
  response.status = status;
  response.body = std::move(body);
  return response;
}

// Writes one sample for each condition: 1 for True, 0 for False and -1 for Unknown.
void SampleConditions(const std::vector<api::Condition>& conditions, runtime::MetricLabels labels,
                      runtime::MetricSink* sink) {
  labels.emplace_back("condition", "");
  for (const api::Condition& condition : conditions) {
    labels.back().second = condition.type;
    sink->Sample(labels, condition.status == "True" ? 1 : condition.status == "False" ? 0 : -1);
  }
}

}  // namespace

struct Operator::Parts {
  Parts(env::Env& environment, k8s::Client& client, Options o)
      : env(environment),
        executor(*environment.executors[0]),
        options(std::move(o)),
        gated(client, metrics, [this] { return IsLeader(); }),
        recorder(gated, environment, {.reporting_instance = options.identity}),
        events(recorder, metrics),
        kafka(environment.transport, environment.blocking_pool, executor),
        control(kafka, environment.clock),
        copies(environment.clock),
        clusters({gated, control, events, executor, environment.random, options.resources, options.ns,
                  Observer(), reconcile::MakeHttpVersionFetcher(environment.transport, executor), Samples(),
                  &copies, [this] { return IsLeader(); },
                  reconcile::MakeHttpCertificatesFetcher(environment.transport, executor),
                  std::bind_front(recovery::FetchReports, &environment.transport)}),
        topics(
            {environment, executor, gated, events, options.ns, [this] { return IsLeader(); },
             [this](const k8s::ObjectName& name) { return Locate(name); },
             [this](const std::string& key, const std::string& topic) { return measurements.Of(key, topic); },
             Observer(),
             [this](const std::string& key, const std::string& topic) {
               return partition_scaler.Of(key, topic);
             },
             [this](const std::string& key, const std::set<std::string>& requested) {
               return copies.Request(key, requested);
             },
             options.bootstrap_servers_namespaces, options.own_ns, [this] { PublishDeletions(); }}),
        measurements({environment, executor, kafka, [this] { return MeasurementTargets(); },
                      [this] { return IsLeader() && Synced(); }, options.partition_metrics,
                      [this](const std::string& key) {
                        return std::min(partition_scaler.SampleInterval(key),
                                        broker_scaler.SampleInterval(key));
                      }}),
        partition_scaler(
            {executor, Samples(), [this](const std::string& key) { return measurements.Lag(key); }}),
        broker_scaler({executor, gated, events, kafka, clusters.clusters(), Samples(),
                       [this](const k8s::ObjectName& name) { return clusters.BrokerAddress(name); },
                       [this] { return IsLeader(); },
                       [this](const k8s::ObjectName& name) { return clusters.LiveOf(name); }}),
        users({environment, executor, gated, kafka, events, options.ns, [this] { return IsLeader(); },
               [this](const k8s::ObjectName& name) { return LocateForUsers(name); }, Observer()}) {
    ConnectUsers();
    if (options.lease) {
      election.emplace(client, environment.clock, environment.random, *options.lease, options.identity,
                       options.election, [this](bool leads) {
                         if (leads) Lead();
                       });
    }
    clusters.clusters().AddHandler([this](const auto& before, const auto& after) {
      topics.ClusterChanged(after != nullptr ? after->meta.name : before->meta.name);
    });
    clusters.reconciler().SetStatusHook([this](const auto& cluster, api::ClusterStatus& status) {
      status.pending_topic_deletions = topics.deletions().current()
                                           ? topics.PendingDeletionsOf(cluster.meta.name, status.cluster_id)
                                           : cluster.status.pending_topic_deletions;
    });
    copies.OnRequest([this](const std::string& key) {
      const size_t slash = key.find('/');
      clusters.Wake({key.substr(0, slash), key.substr(slash + 1)});
    });
    metrics.AddSource([this](runtime::MetricSink& sink) { Collect(sink); });
  }

  bool IsLeader() const { return !election || election->IsLeader(); }
  bool Synced() const { return clusters.synced() && topics.synced(); }
  void Lead() {
    if (!Synced()) return;  // LeadWhenSynced() calls this function again.
    clusters.StartReconciling();
    topics.StartReconciling();
    users.StartReconciling();
    for (const auto& [name, cluster] : clusters.clusters().all()) users.ClusterChanged(name);
  }
  reconcile::SampleSource Samples() {
    return [this](const std::string& key) { return measurements.Sample(key); };
  }
  runtime::ReconcileObserver Observer() {
    return [this](const std::string& controller, const Status& result, absl::Duration took) {
      metrics.Reconciled(controller, result, took);
    };
  }

  env::Task<void> Elect(env::RunningTasks::Hold) { co_await election->Run(stop); }

  env::Task<void> LeadWhenSynced() {
    while (!Synced()) {
      const bool stopped = co_await stop.SleepFor(absl::Milliseconds(5));
      if (stopped) co_return;
    }
    if (IsLeader()) Lead();
  }

  reconcile::KafkaCluster Locate(const k8s::ObjectName& name) {
    using State = reconcile::KafkaCluster::State;
    reconcile::KafkaCluster located;
    located.name = "Cluster " + name.name;
    const auto cluster = clusters.clusters().Get(name);
    if (cluster == nullptr) {
      located.state = State::kNotFound;
    } else if (cluster->meta.deleting()) {
      located.state = State::kDeleting;
    } else if (std::string outage = reconcile::OutageMessage(cluster->status); !outage.empty()) {
      located.state = State::kNotReady;
      located.outage = true;
      located.message = std::move(outage);
    } else if (const auto address = clusters.BrokerAddress(name)) {
      located.unwritable_topics = clusters.reconciler().UnwritableTopics(name);
      located.state = State::kReady;
      located.paused = cluster->spec.paused;
      located.bootstrap = address->bootstrap;
      located.security = address->security;
      located.brokers = cluster->spec.brokers;
      located.ready_brokers = cluster->status.ready_replicas;
      located.max_moves_in_flight = cluster->spec.balance.max_moves_in_flight;
      located.default_replicas = resources::DefaultTopicReplicas(cluster->spec);
    } else {
      located.state = State::kNotReady;
      const api::Condition* ready = api::FindCondition(cluster->status.conditions, "Ready");
      located.message = ready == nullptr ? "" : ready->message;
    }
    return located;
  }

  void PublishDeletions() {
    for (const auto& [name, cluster] : clusters.clusters().all()) {
      const api::ClusterStatus& status = cluster->status;
      if (!status.pending_topic_deletions.empty() ||
          !topics.PendingDeletionsOf(name, status.cluster_id).empty())
        clusters.Wake(name);
    }
  }

  void ConnectUsers() {
    clusters.clusters().AddHandler([this](const auto& before, const auto& after) {
      users.ClusterChanged((after != nullptr ? after : before)->meta.name);
    });
    clusters.credentials().AddHandler(std::bind_front(&reconcile::UserController::ClusterChanged, &users));
    clusters.credentials().SetOutdatedUsers(
        std::bind_front(&reconcile::UserController::CountOutdated, &users));
    metrics.AddSource([this](runtime::MetricSink& sink) { users.Collect(sink); });
  }

  reconcile::UserCluster LocateForUsers(const k8s::ObjectName& name) {
    const auto cluster = clusters.clusters().Get(name);
    if (cluster == nullptr || cluster->meta.deleting()) return {};
    auto credentials = clusters.credentials().Get(name);
    if (credentials != nullptr && credentials->cluster_uid != cluster->meta.uid) credentials = nullptr;
    const api::Certificates& settings = cluster->spec.certificates;
    return {cluster->meta,
            clusters.BrokerAddress(name),
            {std::move(credentials), int64_t{settings.validity_seconds} * 1000, settings.renew_at_percent},
            cluster->status.cluster_id,
            reconcile::OutageMessage(cluster->status)};
  }

  std::vector<env::Endpoint> MetricsPages(const k8s::ObjectName& name) {
    std::vector<env::Endpoint> pages;
    for (std::string& host : clusters.BrokerHosts(name)) {
      pages.push_back({std::move(host), static_cast<uint16_t>(api::kMetricsPort)});
    }
    return pages;
  }

  // Returns every Cluster, and the bootstrap servers that Topics name.
  std::vector<Measurements::Target> MeasurementTargets() {
    std::vector<Measurements::Target> targets;
    for (const auto& [name, cluster] : clusters.clusters().all()) {
      const reconcile::KafkaAddress address =
          clusters.BrokerAddress(name).value_or(reconcile::KafkaAddress{});
      targets.push_back({ToString(name), address.bootstrap, /*managed=*/true, cluster->status.cluster_id,
                         MetricsPages(name), address.security});
    }
    for (const auto& [key, address] : topics.ExternalAddresses())
      targets.push_back({.key = key, .bootstrap = address.bootstrap, .security = address.security});
    return targets;
  }

  void Collect(runtime::MetricSink& sink) {
    sink.Gauge("dohle_operator_leader", "1 if this operator is the leader, and 0 otherwise.");
    sink.Sample({}, IsLeader() ? 1 : 0);
    sink.Gauge("dohle_operator_queue_depth", "The number of resources that are waiting to be reconciled.");
    sink.Sample({{"controller", "cluster"}}, static_cast<double>(clusters.queue().depth()));
    sink.Gauge("dohle_operator_events_dropped",
               "The number of Events that were dropped instead of being written.");
    sink.Sample({}, static_cast<double>(recorder.counts().dropped));
    const auto& statuses = clusters.reconciler().statuses();
    sink.Gauge("dohle_cluster_condition",
               "The status of a Cluster's condition: 1 for True, 0 for False and -1 for Unknown.");
    for (const auto& [name, status] : statuses) {
      SampleConditions(status.conditions, {{"namespace", name.ns}, {"dohle_cluster", name.name}}, &sink);
    }
    struct Figure {
      const char* name;
      const char* help;
      api::Observed<int64_t> (*value)(const api::ClusterStatus&);
    };
    static constexpr Figure kFigures[] = {
        {"dohle_cluster_offline_partitions", "The number of partitions without a leader.",
         [](const api::ClusterStatus& s) { return s.offline_partitions; }},
        {"dohle_cluster_under_replicated_partitions",
         "The number of partitions with a replica that is out of sync.",
         [](const api::ClusterStatus& s) { return s.under_replicated_partitions; }},
        {"dohle_cluster_topics_at_risk",
         "The number of topics that the failure of one broker would make unavailable.",
         [](const api::ClusterStatus& s) { return s.fault_tolerance.topics_at_risk; }},
        {"dohle_cluster_brokers_ready", "The number of ready brokers.",
         [](const api::ClusterStatus& s) { return api::Observed<int64_t>(s.ready_replicas); }},
    };
    for (const Figure& figure : kFigures) {
      sink.Gauge(figure.name, figure.help);
      for (const auto& [name, status] : statuses) {
        const api::Observed<int64_t> value = figure.value(status);
        if (!value.known()) continue;
        sink.Sample({{"namespace", name.ns}, {"dohle_cluster", name.name}},
                    static_cast<double>(*value.get()));
      }
    }
    sink.Gauge(
        "dohle_cluster_plan_steps",
        "The number of pending plan steps, excluding those that wait for a scheduled time or an approval.");
    for (const auto& [name, steps] : clusters.reconciler().DueSteps()) {
      sink.Sample({{"namespace", name.ns}, {"dohle_cluster", name.name}}, static_cast<double>(steps));
    }
    sink.Gauge("dohle_cluster_canary_seconds",
               "The highest latency from producing a canary record to consuming it, over all partitions, "
               "during the last rolling restart.");
    for (const auto& [name, took] : clusters.reconciler().rolls().CanaryLatencies()) {
      sink.Sample({{"namespace", name.ns}, {"dohle_cluster", name.name}}, absl::ToDoubleSeconds(took));
    }
    sink.Gauge("dohle_cluster_brokers",
               "The desired number of brokers, or 0 while the Cluster is hibernated.");
    for (const auto& [name, cluster] : clusters.clusters().all()) {
      const int32_t requested = cluster->spec.hibernated ? 0 : cluster->spec.brokers;
      sink.Sample({{"namespace", name.ns}, {"dohle_cluster", name.name}}, requested);
    }
    sink.Gauge("dohle_topic_condition",
               "The status of a Topic's condition: 1 for True, 0 for False and -1 for Unknown.");
    for (const auto& [name, topic] : topics.topics().all()) {
      const std::string cluster = topic->spec.cluster.value_or("");
      SampleConditions(topic->status.conditions,
                       {{"namespace", name.ns}, {"dohle_cluster", cluster}, {"topic", name.name}}, &sink);
    }
    measurements.Collect(sink);
    if (IsLeader()) CollectWork(sink);
  }

  void CollectWork(runtime::MetricSink& sink) {
    sink.Gauge("dohle_topic_deletion_timestamp_seconds",
               "The Unix time after which the topic of a deleted Topic will be deleted.");
    for (const auto& [name, deletion] : topics.deletions().records()) {
      const std::string cluster = deletion->topic.spec.cluster.value_or("");
      sink.Sample({{"namespace", deletion->ns()},
                   {"dohle_cluster", cluster},
                   {"topic", name},
                   {"topic_id", deletion->topic_id()}},
                  static_cast<double>(deletion->delete_after_ms) / 1000);
    }
    std::vector<ClusterWork> work;
    for (const auto& [name, status] : clusters.reconciler().statuses()) {
      const auto cluster = clusters.clusters().Get(name);
      if (cluster == nullptr) continue;
      work.push_back({ToString(name), api::PhaseName(status.phase),
                      cluster->spec.balance.tolerance_percent / 100.0,
                      clusters.reconciler().ProgressOf(name)});
      const reconcile::LiveObjects live = clusters.LiveOf(name);
      for (const auto& [claim, object] : reconcile::ObjectsOfKind(live, k8s::kPersistentVolumeClaims)) {
        const int32_t id = reconcile::NodeOf(object->meta);
        if (id >= 0) work.back().claims.push_back({std::to_string(id), claim.name});
      }
    }
    CollectCertificates(clusters.reconciler().statuses(), sink);
    CollectClusterWork(work, env.clock.Now().nanoseconds() / 1'000'000, sink);
    CollectAutoscalers(broker_scaler.Reports(), partition_scaler.Reports(), sink);
  }

  env::Env& env;
  env::Executor& executor;
  const Options options;
  runtime::OperatorMetrics metrics;
  std::optional<runtime::LeaderElection> election;
  env::RunningTasks electing;
  runtime::GatedClient gated;
  k8s::EventRecorder recorder;
  RecordedEvents events;
  reconcile::KafkaClients kafka;
  reconcile::KafkaAdminControl control;
  reconcile::CopyPermits copies;
  ClusterController clusters;
  TopicController topics;
  Measurements measurements;
  reconcile::autoscaling::PartitionScaler partition_scaler;
  reconcile::autoscaling::BrokerScaler broker_scaler;
  reconcile::UserController users;
  env::StopSignal stop;
  std::unique_ptr<http::HttpServer> http;
};

Operator::Operator(env::Env& env, k8s::Client& client, Options options)
    : parts_(std::make_unique<Parts>(env, client, std::move(options))) {}
Operator::~Operator() = default;

env::Task<Status> Operator::Start() {
  Parts& p = *parts_;
  std::vector<http::HttpRoute> routes = p.options.routes;
  routes.push_back({"/healthz", []() -> env::Task<http::HttpResponse> { co_return Text(200, "alive\n"); }});
  routes.push_back({"/readyz", [this]() -> env::Task<http::HttpResponse> { return Readiness(); }});
  routes.push_back({"/metrics", [this]() -> env::Task<http::HttpResponse> { return Metrics(); },
                    http::RouteCost::kExpensive});
  auto http = http::HttpServer::Listen(p.env, p.options.http, std::move(routes));
  if (!http.ok()) co_return http.status();
  p.http = std::move(*http);
  p.clusters.Watch(p.stop);
  p.topics.Watch(p.stop);
  p.users.Watch(p.stop);
  if (p.election) env::Spawn(p.executor, p.Elect(p.electing.Take()));
  env::Spawn(p.executor, p.recorder.Run());
  env::Spawn(p.executor, p.LeadWhenSynced());
  env::Spawn(p.executor, p.measurements.Run(&p.stop));
  env::Spawn(p.executor, p.partition_scaler.Run(&p.topics, &p.stop));
  env::Spawn(p.executor, p.broker_scaler.Run(&p.stop));
  co_return OkStatus();
}

env::Task<http::HttpResponse> Operator::Readiness() {
  co_return synced() ? Text(200, "ready\n") : Text(503, "waiting for the API server\n");
}

env::Task<http::HttpResponse> Operator::Metrics() {
  http::HttpResponse response;
  response.content_type = http::kMetricsContentType;
  response.body = parts_->metrics.Collect();
  co_return response;
}

env::Task<void> Operator::Stop() {
  Parts& p = *parts_;
  p.stop.Stop();
  if (p.http != nullptr) p.http->Stop();
  p.recorder.Stop();
  p.kafka.Close();
  co_await p.clusters.Stop();
  co_await p.topics.Stop();
  co_await p.users.Stop();
  // Wait until the Lease is released or the requests for that have timed out. Either takes seconds at most.
  co_await p.electing.WaitUntilIdle();
}

env::Endpoint Operator::http() const { return parts_->http->local(); }
bool Operator::synced() const { return parts_->Synced(); }

std::map<k8s::ObjectName, api::ClusterStatus> Operator::clusters() const {
  return parts_->clusters.reconciler().statuses();
}

uint64_t Operator::topic_changes() const { return parts_->topics.topics().changes(); }

std::vector<TopicRow> Operator::topics() const {
  const auto& topics = parts_->topics.topics().all();
  std::vector<TopicRow> rows;
  rows.reserve(topics.size());
  for (const auto& [name, topic] : topics) {
    TopicRow& row = rows.emplace_back(RowOf(name, topic->status));
    // Prefer the latest measurements, which are newer than the values in the status.
    const auto measured = parts_->measurements.Of(reconcile::KafkaKey(*topic), topic->KafkaName());
    if (!measured || !row.ready.known()) continue;
    row.bytes = measured->bytes;
    row.bytes_in_per_second = measured->bytes_in_per_second;
    row.bytes_out_per_second = measured->bytes_out_per_second;
    row.records_in_per_second = measured->records_in_per_second;
    row.largest_lag = measured->largest_lag;
  }
  return rows;
}

}  // namespace dohle
