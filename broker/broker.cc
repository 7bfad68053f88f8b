#include "broker/broker.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/coordinator/group_coordinator.h"
#include "broker/format/auto_format.h"
#include "broker/format/metadata_directory.h"
#include "broker/metadata/endpoint_of.h"
#include "broker/metadata/metadata_log.h"
#include "broker/replica/log_scrubber.h"
#include "broker/replica/maintenance.h"
#include "broker/replica/replica_fetchers.h"
#include "broker/replica/replica_repairer.h"
#include "broker/replica/replica_set.h"
#include "broker/server/adapters/group_partitions.h"
#include "broker/server/adapters/replication_context.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/api/services.h"
#include "broker/server/config/cordoned_log_dirs.h"
#include "broker/server/dynamic_config/config_validator.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/dynamic_config/topic_log_config.h"
#include "broker/server/fetch/fetch_session.h"
#include "broker/server/metrics/metrics_scraper.h"
#include "broker/server/metrics/request_metrics_table.h"
#include "broker/server/monitoring/admin_endpoint.h"
#include "broker/server/monitoring/broker_metrics_source.h"
#include "broker/server/node/alter_partition_sender.h"
#include "broker/server/node/awaited_heartbeats.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/controller_lifecycle.h"
#include "broker/server/node/departed_brokers.h"
#include "broker/server/node/failure_detector.h"
#include "broker/server/node/own_broker_epoch.h"
#include "broker/server/node/producer_id_allocator.h"
#include "broker/server/node/registration.h"
#include "broker/server/node/suspected_brokers.h"
#include "broker/startup/component_options.h"
#include "broker/startup/descriptor_shares.h"
#include "broker/startup/listeners.h"
#include "broker/storage/log_registry.h"
#include "broker/storage/meta_properties.h"
#include "broker/version.h"
#include "lib/base/log.h"
#include "lib/env/one_shot.h"
#include "lib/env/run_and_wait.h"
#include "lib/env/stop_signal.h"

namespace dohle {
namespace {

// The maximum time for which a Metadata response is delayed while the controller decides about a leader whose
// connection was lost. It is long enough to elect a new active controller as well.
constexpr absl::Duration kLostLeaderMaxWait = absl::Seconds(1);
constexpr absl::Duration kFirstWaitLogDelay = absl::Seconds(2);
constexpr absl::Duration kWaitLogInterval = absl::Seconds(10);

// Periodically logs that the node is waiting for `what`, until `there` is signalled.
env::Task<void> LogWhileWaiting(std::shared_ptr<env::StopSignal> there, std::string_view what) {
  bool over = co_await there->SleepFor(kFirstWaitLogDelay);
  while (!over) {
    log::Info("broker", "Waiting for {}.", what);
    over = co_await there->SleepFor(kWaitLogInterval);
  }
}

}  // namespace

// The members are declared in order of construction, and are destroyed in reverse order.
struct Broker::Parts {
  Parts(env::Env& environment, server::LoadedConfig config, std::string name, OnFailure failed)
      : env(environment),
        on_failure(std::move(failed)),
        live_config(std::move(config)),
        departed_brokers(env.clock, absl::Milliseconds(this->config().controller.broker_session_timeout_ms)),
        suspected_brokers(env.clock, kLostLeaderMaxWait),
        host_name(std::move(name)),
        listeners(env, live_config, server_metrics, request_metrics, host_name),
        validator(live_config) {}

  const server::BrokerConfig& config() const { return live_config.startup_config().config; }

  env::Task<Status> Start();
  Status ListenForAdmin();
  Status OpenStorage();
  void MakeController();
  void MakeReplicas();
  void MakeMaintenance();
  void MakeFetchers();
  void MakeGroups();
  void MakeServices();
  env::Task<Status> JoinQuorum();
  env::Task<Status> WaitForMetadata();
  env::Task<Status> Register();
  void ServeMetrics();
  env::Task<replica::LogsHealth> CheckLogs();

  env::Task<void> Stop();
  env::Task<Status> CloseLogs();
  // Returns whether another active broker exists that could take over this broker's leaderships.
  bool HasOtherBrokers() const;

  env::Env& env;
  const OnFailure on_failure;
  server::LiveConfig live_config;
  server::DepartedBrokers departed_brokers;
  server::SuspectedBrokers suspected_brokers;
  const std::string host_name;
  std::string cluster_id;
  metrics::Registry registry;
  server::ServerMetrics server_metrics{registry};
  server::RequestMetricsTable request_metrics{server_metrics};
  server::TopicMetricsTable topic_metrics{server_metrics};
  server::WaitingRequests waiting;
  server::RecordWorkers record_workers{env.blocking_pool, config().dohle.io_threads};
  std::unique_ptr<server::AdminEndpoint> admin;
  Listeners listeners;
  std::unique_ptr<storage::LogRegistry> logs;
  MetadataDirectory metadata_directory;
  Uuid incarnation_id;  // Identifies this broker process. It is set before any metadata is applied.
  std::unique_ptr<metadata::MetadataLog> metadata_log;
  server::ServerConfigValidator validator;
  std::unique_ptr<controller::Controller> controller;
  std::unique_ptr<server::ControllerChannel> channel;
  std::unique_ptr<server::AwaitedHeartbeats> awaited_heartbeats;
  std::unique_ptr<server::FailureDetector> failures;
  std::unique_ptr<server::ControllerLifecycle> duties;
  server::OwnBrokerEpoch broker_epoch;
  std::unique_ptr<server::AlterPartitionSender> isr_updates;
  replica::ReplicationContext replication;
  replica::PartitionRegistry partitions;
  std::unique_ptr<replica::ReplicaSet> replicas;
  std::unique_ptr<replica::ReplicaFetchers> fetchers;
  std::unique_ptr<replica::ReplicaRepairer> repairer;
  std::unique_ptr<replica::LogScrubber> scrubber;
  std::unique_ptr<replica::Maintenance> maintenance;
  std::unique_ptr<server::GroupPartitionLog> group_log;
  std::unique_ptr<server::ImageTopicLookup> topic_lookup;
  std::unique_ptr<coordinator::GroupCoordinator> groups;
  std::unique_ptr<server::GroupPublisher> group_publisher;
  std::unique_ptr<server::ProducerIdAllocator> producer_ids;
  std::unique_ptr<server::FetchSessionCache> fetch_sessions;
  std::unique_ptr<server::Services> services;
  std::unique_ptr<server::Registration> registration;
  std::unique_ptr<server::BrokerMetricsSource> metrics_source;
  std::unique_ptr<server::MetricsScraper> scraper;
  std::shared_ptr<env::OneShot<bool>> start_ended;  // Null before Start(), and set when Start() ends.
  std::atomic<bool> stopping{false};
  bool stopped = false;
};

Broker::Broker(env::Env& env, server::LoadedConfig config, std::string host_name, OnFailure on_failure)
    : parts_(std::make_unique<Parts>(env, std::move(config), std::move(host_name), std::move(on_failure))) {}

Broker::~Broker() = default;

Status Broker::Parts::ListenForAdmin() {
  const server::DohleConfig& own = config().dohle;
  if (own.metrics_port < 0) return OkStatus();
  http::HttpLimits limits;
  limits.connections =
      static_cast<int>(std::min<int64_t>(limits.connections, ShareDescriptors(env.file_system).http));
  DOHLE_ASSIGN_OR_RETURN(
      admin, server::AdminEndpoint::Listen(env, {own.metrics_host, static_cast<uint16_t>(own.metrics_port)},
                                           kVersion, limits));
  return OkStatus();
}

Status Broker::Parts::OpenStorage() {
  DOHLE_RETURN_IF_ERROR(FormatNewDirectories(env, live_config.startup_config(), host_name));
  // Check the metadata directory first, because opening a log directory removes its clean shutdown marker.
  DOHLE_ASSIGN_OR_RETURN(metadata_directory,
                         OpenMetadataDirectory(env.file_system, live_config.startup_config()));
  DOHLE_ASSIGN_OR_RETURN(logs,
                         storage::LogRegistry::Open(env.file_system, env.random, config().logs.log_dirs));
  const storage::MetaProperties& properties = metadata_directory.properties;
  cluster_id = properties.cluster_id;
  metadata::MetadataLogOptions options = ToMetadataLogOptions(config(), listeners.ControllerEndpoints());
  options.file_system = &env.file_system;
  options.clock = &env.clock;
  options.blocking_pool = &env.blocking_pool;
  options.executor = env.executors.front();
  options.transport = &env.transport;
  options.random = &env.random;
  options.cluster_id = cluster_id;
  options.directory_id = properties.directory_id;
  options.metrics = {{&env.clock, server_metrics.log_flush_time_us},
                     server_metrics.controller_queue_time_us,
                     server_metrics.controller_processing_time_us};
  options.on_fatal = [this](const Status& status) {
    if (!stopping) on_failure(status);
  };
  DOHLE_ASSIGN_OR_RETURN(metadata_log, metadata::MetadataLog::Open(std::move(options)));
  return OkStatus();
}

// Every node has a controller object. On a node that is only a broker, it never becomes active.
void Broker::Parts::MakeController() {
  controller::ControllerConfig options = ToControllerConfig(config(), listeners.ControllerEndpoints());
  options.cluster_id = cluster_id;
  options.incarnation_id = env.random.NextUuid();
  controller = std::make_unique<controller::Controller>(std::move(options), *metadata_log, validator, env);
  channel = std::make_unique<server::ControllerChannel>(
      ToChannelOptions(config()), config().controller_role ? controller.get() : nullptr, env);
  awaited_heartbeats = std::make_unique<server::AwaitedHeartbeats>(config().node_id, *channel);
  failures = std::make_unique<server::FailureDetector>(
      config().node_id, config().listeners.inter_broker_listener, *controller, metadata_log->cache(), env);
  duties = std::make_unique<server::ControllerLifecycle>(*controller, *failures, *channel,
                                                         metadata_log->cache(), server_metrics, env);
  isr_updates = std::make_unique<server::AlterPartitionSender>(config().node_id, broker_epoch, *channel, env);
  producer_ids = std::make_unique<server::ProducerIdAllocator>(config().node_id, broker_epoch, *channel);
}

void Broker::Parts::MakeReplicas() {
  replica::ReplicaSetOptions options = ToReplicaSetOptions(config(), env.executors.size());
  replication =
      server::MakeReplicationContext(env, config(), metadata_log->cache(), server_metrics, isr_updates.get());
  options.incarnation_id = incarnation_id;
  options.replication = &replication;
  options.flush_times = {&env.clock, server_metrics.log_flush_time_us};
  options.cordoned = [this] {
    std::vector<std::string> cordoned = config().logs.log_dirs;
    const std::shared_ptr<const server::LoadedConfig> now = live_config.Current();
    std::erase_if(cordoned, [&](const std::string& path) { return !server::IsCordoned(now->config, path); });
    return cordoned;
  };
  options.cleaner_memory_bytes = [this] { return CleanerMemoryBytes(live_config.Current()->config); };
  options.cleaner_rate = [this] {
    return live_config.Current()->config.logs.log_cleaner_io_max_bytes_per_second;
  };
  replicas = std::make_unique<replica::ReplicaSet>(
      std::move(options), env, *logs, partitions,
      [this](const metadata::MetadataImage& image, std::string_view topic) {
        return server::LogConfigOf(*live_config.Current(), image, topic);
      });
}

void Broker::Parts::MakeMaintenance() {
  replica::PeerReaderOptions peers;
  peers.node_id = config().node_id;
  peers.max_batch_bytes = static_cast<uint64_t>(config().network.socket_request_max_bytes);
  peers.endpoint_of = [this](NodeId peer) {
    return metadata::EndpointOf(*metadata_log->cache().Current(), peer,
                                config().listeners.inter_broker_listener);
  };
  repairer = std::make_unique<replica::ReplicaRepairer>(config().node_id, env, partitions, [this, peers] {
    return replica::MakePeerReader(peers, env.transport, *env.executors.front());
  });
  scrubber = std::make_unique<replica::LogScrubber>(env, partitions, [this] {
    return static_cast<double>(live_config.Current()->values.Int("dohle.log.scrub.bytes.per.second"));
  });
  replica::MaintenanceOptions upkeep = ToMaintenanceOptions(config());
  upkeep.cleaning_interval = [this] {
    return absl::Milliseconds(live_config.Current()->config.logs.log_cleaner_backoff_ms);
  };
  maintenance = std::make_unique<replica::Maintenance>(std::move(upkeep), *replicas, *repairer, *scrubber);
}

void Broker::Parts::MakeFetchers() {
  replica::FetcherOptions options = ToFetcherOptions(config());
  options.endpoint_of = [this](NodeId leader) {
    return metadata::EndpointOf(*metadata_log->cache().Current(), leader,
                                config().listeners.inter_broker_listener);
  };
  options.broker_epoch = [this] { return broker_epoch.Get(); };
  options.metadata_version = [this] { return metadata_log->cache().Current()->features.metadata_version(); };
  options.on_leader_lost = [this](NodeId leader) { suspected_brokers.Lost(leader); };
  options.on_leader_response = [this](NodeId leader) { suspected_brokers.Heard(leader); };
  options.write_checkpoints = [this](DirectoryId directory) { return replicas->WriteCheckpoints(directory); };
  replica::FetcherCounters counters;
  counters.bytes = server_metrics.replication_bytes_in;
  counters.reassignment_bytes = server_metrics.reassignment_bytes_in;
  fetchers = std::make_unique<replica::ReplicaFetchers>(std::move(options), env, counters,
                                                        &replicas->follower_quota());
  replicas->SetFetchers(fetchers.get());
}

void Broker::Parts::MakeGroups() {
  group_log =
      std::make_unique<server::GroupPartitionLog>(partitions, topic_metrics, env.clock, env.blocking_pool);
  topic_lookup = std::make_unique<server::ImageTopicLookup>(metadata_log->cache());
  groups = std::make_unique<coordinator::GroupCoordinator>(
      ToGroupConfig(config()),
      coordinator::GroupCoordinator::Parts{env.clock, env.random, env.blocking_pool, *group_log,
                                           *topic_lookup, env.executors});
  group_publisher = std::make_unique<server::GroupPublisher>(config().node_id, incarnation_id, *groups);
}

void Broker::Parts::MakeServices() {
  incarnation_id = logs->unacknowledged_incarnation();
  if (incarnation_id.is_zero()) incarnation_id = env.random.NextUuid();
  MakeController();
  MakeReplicas();
  MakeMaintenance();
  MakeFetchers();
  MakeGroups();
  fetch_sessions = std::make_unique<server::FetchSessionCache>(
      static_cast<size_t>(config().network.max_incremental_fetch_session_cache_slots), env.clock, env.random,
      server_metrics.fetch_session_evictions);
  services = std::make_unique<server::Services>(
      server::Services{env,
                       config().node_id,
                       cluster_id,
                       config(),
                       live_config,
                       server::RequestLimits{config().network.fetch_max_bytes},
                       metadata_log->cache(),
                       *metadata_log,
                       *controller,
                       *channel,
                       *failures,
                       departed_brokers,
                       suspected_brokers,
                       partitions,
                       *replicas,
                       replicas->leader_quota(),
                       *groups,
                       record_workers,
                       *producer_ids,
                       *fetch_sessions,
                       server_metrics,
                       topic_metrics,
                       waiting});
}

env::Task<Status> Broker::Parts::JoinQuorum() {
  // This publisher comes first. As soon as the metadata shows a broker as fenced, the broker must already be
  // recorded as recently departed.
  metadata_log->AddPublisher(&departed_brokers);
  metadata_log->AddPublisher(&suspected_brokers);
  metadata_log->AddPublisher(&live_config);
  if (config().broker_role) {
    metadata_log->AddPublisher(replicas.get());
    metadata_log->AddPublisher(group_publisher.get());
    metadata_log->AddPublisher(awaited_heartbeats.get());
  }
  if (config().controller_role) {
    metadata_log->AddPublisher(duties.get());
    metadata_log->AddQuorumListener(duties.get());
  }
  metadata_log->AddQuorumListener(channel.get());
  // Serve the controller listeners now, because electing a leader requires Vote requests.
  listeners.ServeControllers(*services);
  co_return co_await metadata_log->Start();
}

env::Task<Status> Broker::Parts::WaitForMetadata() {
  const auto there = std::make_shared<env::StopSignal>();
  env::Spawn(*env.executors.front(), LogWhileWaiting(there, "the leader of the metadata quorum"));
  Status caught_up = co_await metadata_log->WaitUntilCaughtUp();
  there->Stop();
  if (caught_up.ok() && metadata_log->leader()->is_local) co_return duties->activated();
  co_return caught_up;
}

env::Task<Status> Broker::Parts::Register() {
  server::RegistrationOptions options;
  options.node_id = config().node_id;
  options.cluster_id = cluster_id;
  options.rack = config().rack;
  options.endpoints = listeners.BrokerEndpoints();
  options.previous_broker_epoch = logs->previous_broker_epoch();
  options.incarnation_id = incarnation_id;
  for (const auto& directory : logs->directories()) {
    options.log_dirs.push_back(directory->properties().directory_id);
  }
  options.cordoned_log_dirs = [this] {
    const std::shared_ptr<const server::LoadedConfig> now = live_config.Current();
    std::vector<DirectoryId> cordoned;
    for (const auto& directory : logs->directories()) {
      if (server::IsCordoned(now->config, directory->path()))
        cordoned.push_back(directory->properties().directory_id);
    }
    return cordoned;
  };
  options.heartbeat_interval = absl::Milliseconds(config().controller.broker_heartbeat_interval_ms);
  options.registration_timeout =
      absl::Milliseconds(config().controller.initial_broker_registration_timeout_ms);
  options.controlled_shutdown = config().controller.controlled_shutdown_enable;
  options.on_registered = [this] { env::Spawn(*env.executors.front(), fetchers->WakeAll()); };
  options.replicas = replicas.get();
  registration =
      std::make_unique<server::Registration>(std::move(options), broker_epoch, *channel, *metadata_log, env);
  Status registered = co_await registration->Register();
  if (registered.ok()) registration->StartHeartbeats();
  co_return registered;
}

env::Task<replica::LogsHealth> Broker::Parts::CheckLogs() {
  replica::LogsHealth health = co_await replicas->CheckHealth();
  health.damaged_replicas = repairer->CountDamagedReplicas();
  health.damage_found = repairer->damage_found();
  health.repairs = repairer->repairs();
  health.scrubbed_bytes = scrubber->verified_bytes();
  health.scrub_passes = scrubber->completed_passes();
  co_return health;
}

void Broker::Parts::ServeMetrics() {
  if (admin == nullptr) return;
  metrics_source = std::make_unique<server::BrokerMetricsSource>(*services, listeners.servers(),
                                                                 [this] { return CheckLogs(); });
  scraper = std::make_unique<server::MetricsScraper>(env, registry, *metrics_source);
  admin->Ready(scraper.get());
}

env::Task<Status> Broker::Parts::Start() {
  // Start the admin endpoint first, because readiness probes arrive while the logs are being recovered.
  DOHLE_CO_RETURN_IF_ERROR(ListenForAdmin());
  DOHLE_CO_RETURN_IF_ERROR(listeners.BindControllers());
  auto open = [this] { return OpenStorage(); };
  Status status = co_await env::RunBlocking<Status>(env.blocking_pool, open);
  if (!status.ok()) co_return status;
  MakeServices();
  status = co_await JoinQuorum();
  if (!status.ok()) co_return status;
  if (config().broker_role) {
    status = co_await WaitForMetadata();
    if (!status.ok()) co_return status;
    DOHLE_CO_RETURN_IF_ERROR(listeners.BindBrokers());
    status = co_await Register();
    if (!status.ok()) co_return status;
    maintenance->Start(*env.executors.front());
    listeners.ServeBrokers(*services);
  }
  ServeMetrics();
  co_return OkStatus();
}

env::Task<Status> Broker::Start() {
  Parts& parts = *parts_;
  const auto ended = parts.start_ended = std::make_shared<env::OneShot<bool>>();
  Status started = co_await parts.Start();
  if (started.ok() && parts.stopping)
    started = MakeStatus(StatusCode::kCancelled, "the broker was stopped during startup");
  ended->Set(true);
  co_return started;
}

bool Broker::Parts::HasOtherBrokers() const {
  const metadata::ImagePtr image = metadata_log->cache().Current();
  for (const auto& [id, broker] : image->cluster.brokers) {
    if (id != config().node_id && broker.active()) return true;
  }
  return false;
}

// A broker that has not registered has accepted no writes, so it keeps the shutdown marker that it started
// with. Otherwise a broker that is stopped while waiting for a controller would count as uncleanly shut down,
// and as possibly having lost data (KIP-966). The controller may have accepted a registration whose response
// never arrived, so the marker also stores the incarnation id for the next process to reuse.
env::Task<Status> Broker::Parts::CloseLogs() {
  if (replicas != nullptr && registration != nullptr) {
    const BrokerEpoch epoch = broker_epoch.Get();
    if (epoch > BrokerEpoch(-1)) co_return co_await replicas->ShutDown(epoch);
    co_return co_await replicas->ShutDown(logs->previous_broker_epoch(), registration->incarnation_id());
  }
  if (logs == nullptr) co_return OkStatus();
  auto mark = [this]() -> Status {
    for (const auto& directory : logs->directories()) {
      if (directory->offline() || !directory->clean_shutdown()) continue;
      DOHLE_RETURN_IF_ERROR(directory->MarkCleanShutdown(directory->previous_broker_epoch(),
                                                         directory->unacknowledged_incarnation()));
    }
    return OkStatus();
  };
  co_return co_await env::RunBlocking<Status>(env.blocking_pool, mark);
}

env::Task<void> Broker::Parts::Stop() {
  if (admin != nullptr) admin->NotReady();
  stopping = true;
  if (start_ended != nullptr && !start_ended->settled()) {
    // Start() can only be blocked on the quorum or on a controller. Stopping these components unblocks it.
    if (registration != nullptr) co_await registration->Stop();
    if (channel != nullptr) channel->Stop();
    if (metadata_log != nullptr) (void)co_await metadata_log->Stop();
    co_await start_ended->WaitForever();
  }
  // Normally the controlled shutdown moves the leaderships away while this broker still serves clients. That
  // is pointless if there is no other broker. If the metadata log has failed, this broker would not learn
  // about the new leaders and would keep acting as a leader, so the clients must be disconnected first.
  const bool serves_on = registration != nullptr && HasOtherBrokers() && !metadata_log->Describe().failed;
  if (serves_on) co_await registration->Stop();
  co_await listeners.StopBrokers();
  if (registration != nullptr) co_await registration->Stop();
  if (maintenance != nullptr) co_await maintenance->Stop();
  if (isr_updates != nullptr) isr_updates->Stop();
  if (duties != nullptr) duties->Stop();
  if (channel != nullptr) channel->Stop();
  if (metadata_log != nullptr) {
    Status closed = co_await metadata_log->Stop();
    if (!closed.ok()) log::Error("broker", "Failed to close the metadata log: {}", Message(closed));
  }
  co_await listeners.StopControllers();
  if (fetchers != nullptr) co_await fetchers->Stop();
  Status closed = co_await CloseLogs();
  if (!closed.ok()) log::Error("broker", "Failed to close the partition logs cleanly: {}", Message(closed));
  if (metrics_source != nullptr) metrics_source->Stop();
  if (admin != nullptr) admin->Stop();
}

void Broker::Stop() {
  if (std::exchange(parts_->stopped, true)) return;
  env::RunAndWait(*parts_->env.executors.front(), parts_->Stop());
}

env::Task<void> Broker::StopAsync() {
  Parts& parts = *parts_;
  if (std::exchange(parts.stopped, true)) co_return;
  co_await parts.Stop();
}

std::vector<std::string> Broker::ListenerUrls() const { return parts_->listeners.Urls(); }

std::string Broker::MetricsUrl() const {
  return parts_->admin == nullptr ? "" : parts_->admin->metrics_url();
}

}  // namespace dohle
