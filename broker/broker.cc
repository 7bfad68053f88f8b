#include "broker/broker.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "broker/format/auto_format.h"
#include "broker/format/directory_identity.h"
#include "broker/format/format_level.h"
#include "broker/format/metadata_directory.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum_recovery.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/fetch/fetch_session_cache.h"
#include "broker/server/handlers/acl_apis.h"
#include "broker/server/handlers/alter_config_apis.h"
#include "broker/server/handlers/client_metrics_apis.h"
#include "broker/server/handlers/client_quota_apis.h"
#include "broker/server/handlers/cluster_apis.h"
#include "broker/server/handlers/controller_apis.h"
#include "broker/server/handlers/delegation_token_apis.h"
#include "broker/server/handlers/describe_config_apis.h"
#include "broker/server/handlers/fetch.h"
#include "broker/server/handlers/find_coordinator.h"
#include "broker/server/handlers/group_apis.h"
#include "broker/server/handlers/log_dir_apis.h"
#include "broker/server/handlers/log_offset_apis.h"
#include "broker/server/handlers/metadata.h"
#include "broker/server/handlers/participant_apis.h"
#include "broker/server/handlers/produce.h"
#include "broker/server/handlers/producer_apis.h"
#include "broker/server/handlers/quorum_apis.h"
#include "broker/server/handlers/security_apis.h"
#include "broker/server/handlers/share_group_apis.h"
#include "broker/server/handlers/streams_group_apis.h"
#include "broker/server/handlers/topic_apis.h"
#include "broker/server/handlers/transaction_apis.h"
#include "broker/server/metrics/request_metrics_table.h"
#include "broker/server/monitoring/admin_endpoint.h"
#include "broker/server/monitoring/broker_metrics_source.h"
#include "broker/server/monitoring/parent_range_reader.h"
#include "broker/server/node/departed_brokers.h"
#include "broker/server/node/progress_monitor.h"
#include "broker/server/node/suspected_brokers.h"
#include "broker/startup/archive_plane.h"
#include "broker/startup/backup_plane.h"
#include "broker/startup/component_options.h"
#include "broker/startup/control_plane.h"
#include "broker/startup/data_plane.h"
#include "broker/startup/descriptor_shares.h"
#include "broker/startup/group_plane.h"
#include "broker/startup/growth_plane.h"
#include "broker/startup/link_plane.h"
#include "broker/startup/listeners.h"
#include "broker/startup/loss_plane.h"
#include "broker/startup/node_authorization.h"
#include "broker/startup/node_membership.h"
#include "broker/startup/node_security.h"
#include "broker/startup/recovery_file.h"
#include "broker/startup/restore_plane.h"
#include "broker/startup/share_plane.h"
#include "broker/startup/transaction_participant.h"
#include "broker/startup/transaction_plane.h"
#include "broker/storage/registry/log_registry.h"
#include "broker/storage/registry/meta_properties.h"
#include "broker/version.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"
#include "lib/env/file_system.h"
#include "lib/env/one_shot.h"
#include "lib/env/run_and_wait.h"
#include "lib/env/run_on.h"

namespace dohle {
namespace {

// The maximum time for which a Metadata response is delayed while the controller decides about a leader whose
// connection was lost. It is long enough to elect a new active controller as well.
constexpr absl::Duration kLostLeaderMaxWait = absl::Seconds(1);

// Returns the directories that the node writes to.
std::set<std::string> UsedDirectories(const server::BrokerConfig& config) {
  std::set<std::string> directories{config.metadata_log_dir};
  if (config.broker_role) directories.insert(config.log_dirs.begin(), config.log_dirs.end());
  return directories;
}

}  // namespace

// The members are declared in order of construction, and are destroyed in reverse order.
struct Broker::Parts {
  Parts(env::Env& environment, server::LoadedConfig config, std::string name, OnFailure failed)
      : env(environment),
        on_failure(std::move(failed)),
        live_config(std::move(config), &env),
        departed_brokers(env.clock, absl::Milliseconds(this->config().broker_session_timeout_ms)),
        suspected_brokers(env.clock, kLostLeaderMaxWait),
        host_name(std::move(name)),
        controller_listeners(server::ListenerRole::kController, env, live_config, host_name),
        broker_listeners(server::ListenerRole::kBroker, env, live_config, host_name) {}

  const server::BrokerConfig& config() const { return live_config.startup_config().config; }

  env::Task<Status> Start();
  Status ListenForAdmin();
  Status OpenStorage();
  void MakeComponents();
  // Returns the table of all APIs. Each group of handlers receives the components that it uses.
  server::ApiTable MakeApiTable();
  env::Task<Status> JoinQuorum(const server::ApiTable& apis);
  void OfferQuorumRecovery();
  void ServeMetrics();
  env::Task<server::GroupLagMonitor::Snapshot> MeasureLag();
  env::Task<std::string> Scrape(server::MetricsView view);

  void Fail(std::string_view part, const Status& cause) {
    if (stopping || reported_failure.exchange(true)) return;
    if (CauseOf(cause) == ErrorCause::kRestartForRecovery) return on_failure(cause);
    const Status failure =
        MakeStatus(cause.code(), "This node must stop, because its {} has failed: {}", part, Message(cause));
    on_failure(env::IsDeviceFailure(cause) ? env::MarkDeviceFailure(failure) : failure);
  }
  env::Task<void> Stop();
  env::Task<Status> CloseLogs();
  // Returns null until the broker has begun to register.
  server::Registration* registration() const {
    return membership == nullptr ? nullptr : membership->registration();
  }
  // Returns the servers that have bound their sockets.
  std::vector<const server::KafkaServer*> Servers() const;

  env::Env& env;
  const OnFailure on_failure;
  server::LiveConfig live_config;
  metrics::Registry registry;
  NodeSecurity security{env, live_config};
  server::DepartedBrokers departed_brokers;
  server::SuspectedBrokers suspected_brokers;
  const std::string host_name;
  std::string cluster_id;
  server::ServerMetrics server_metrics{registry};
  server::RequestMetricsTable request_metrics{server_metrics};
  server::TopicMetricsTable topic_metrics{server_metrics};
  NodeAuthorization authorization{env, live_config.startup_config(), registry};
  server::ClientQuotas quotas{
      {config().quota_window_num, absl::Seconds(config().quota_window_size_seconds)},
      {config().controller_quota_window_num, absl::Seconds(config().controller_quota_window_size_seconds)},
      env.clock,
      registry};
  server::WaitingRequests waiting;
  server::ProgressMonitor progress{env, UsedDirectories(config())};
  server::RecordWorkers record_workers{env.blocking_pool, config().dohle_io_threads};
  server::ReplicaListing replica_listing{env.clock};
  FormatLevelRecorder format_level{env, StorageDirectories(config()), config().max_format_level,
                                   std::bind_front(&Parts::Fail, this, "metadata log")};
  std::unique_ptr<server::AdminEndpoint> admin;
  Listeners controller_listeners;
  Listeners broker_listeners;
  std::unique_ptr<storage::LogRegistry> logs;
  MetadataDirectory metadata_directory;
  RecoveryFile recovery_file{env, live_config.startup_config()};
  Uuid incarnation_id;  // Identifies this broker process. It is set before any metadata is applied.
  std::unique_ptr<metadata::MetadataLog> metadata_log;
  std::unique_ptr<ControlPlane> control;
  std::unique_ptr<DataPlane> data;
  object_store::Platform platform;
  std::shared_ptr<object_store::ObjectStore> store;
  const std::shared_ptr<coordinator::CommitGate> commit_gate =
      std::make_shared<coordinator::CommitGate>(env.clock);
  server::PrivateServices private_services{env};
  std::unique_ptr<ArchivePlane> archive_plane;  // It is null without object storage.
  std::unique_ptr<LossPlane> loss_plane;
  server::GrownTopicReaders grown_topic_readers;
  std::unique_ptr<GrowthPlane> growth_plane;
  std::unique_ptr<SharePlane> shares;
  std::unique_ptr<GroupPlane> group_plane;
  std::shared_ptr<object_store::ObjectStore> restore_store;
  std::unique_ptr<RestorePlane> restore_plane;
  std::unique_ptr<LinkPlane> link_plane;
  std::unique_ptr<TransactionPlane> transactions;
  std::unique_ptr<TransactionParticipant> participant;
  std::unique_ptr<BackupPlane> backup_plane;  // It is null without a backup.
  std::unique_ptr<server::FetchSessionCache> fetch_sessions;
  std::unique_ptr<server::ClientMetrics> client_metrics;  // It is null without dohle.client.metrics.enable.
  std::vector<std::string> initial_users;
  env::Executor* ping_executor = env.executors.front();
  std::function<env::ProcessorTimes()> read_processor_times;  // It may be null.
  std::unique_ptr<NodeMembership> membership;
  std::unique_ptr<server::BrokerMetricsSource> metrics_source;
  std::atomic<bool> has_metrics_source{false};
  const server::LagSource group_lag = [this] { return MeasureLag(); };
  // Clients can ask for the lag of share groups before the metrics are served, and even if they never are.
  std::unique_ptr<server::GroupLagMonitor> share_lag;
  std::unique_ptr<server::ParentRangeReader> parent_ranges;  // It uses `share_lag`.
  const coordinator::EndOffsetReader end_offsets = [this](std::vector<TopicPartition> partitions) {
    return share_lag->ReadEndOffsets(std::move(partitions));
  };
  std::shared_ptr<env::OneShot<bool>> start_ended;  // Null before Start(), and set when Start() ends.
  std::atomic<bool> stopping{false};
  std::atomic<bool> reported_failure{false};
  bool stopped = false;
};

Broker::Broker(env::Env& env, server::LoadedConfig config, std::string host_name, OnFailure on_failure)
    : parts_(std::make_unique<Parts>(env, std::move(config), std::move(host_name), std::move(on_failure))) {}

Broker::~Broker() = default;

void Broker::SetPingExecutor(env::Executor& executor) { parts_->ping_executor = &executor; }

void Broker::SetProcessorTimesReader(std::function<env::ProcessorTimes()> read) {
  parts_->read_processor_times = std::move(read);
}

void Broker::SetInitialUsers(std::vector<std::string> scram_users) {
  parts_->initial_users = std::move(scram_users);
}

void Broker::SetPlatform(const object_store::Platform& platform) { parts_->platform = platform; }

void Broker::SetObjectStore(std::shared_ptr<object_store::ObjectStore> store) {
  parts_->store = std::move(store);
}

void Broker::SetRestoreStore(std::shared_ptr<object_store::ObjectStore> store) {
  parts_->restore_store = std::move(store);
}

Status Broker::Parts::ListenForAdmin() {
  if (config().metrics_port < 0) return OkStatus();
  http::HttpLimits limits;
  limits.connections =
      static_cast<int>(std::min<int64_t>(limits.connections, ShareDescriptors(env.file_system).http));
  auto endpoint = server::AdminEndpoint::Listen(
      env, {config().metrics_host, static_cast<uint16_t>(config().metrics_port)}, kVersion, limits);
  // A file that was written for Apache Kafka does not ask for this port, so the port must not stop the node.
  if (!endpoint.ok() && live_config.startup_config().values.Set("metrics.port") == nullptr) {
    log::Warning("server", "{} This node runs without the endpoint.", Message(endpoint.status()));
    return OkStatus();
  }
  DOHLE_ASSIGN_OR_RETURN(admin, std::move(endpoint));
  return OkStatus();
}

Status Broker::Parts::OpenStorage() {
  if (restore_store == nullptr && HasSeparateRestoreStore(live_config.startup_config())) {
    DOHLE_ASSIGN_OR_RETURN(restore_store, OpenRestoreStore(env, live_config.startup_config(), platform));
  }
  if (store == nullptr && !config().dohle_object_storage_url.empty()) {
    DOHLE_ASSIGN_OR_RETURN(store, OpenObjectStore(env, config(), platform));
  }
  DOHLE_RETURN_IF_ERROR(
      CheckFormatLevel(env.file_system, StorageDirectories(config()), config().max_format_level));
  DOHLE_RETURN_IF_ERROR(RepairMetaProperties(env, StorageDirectories(config()), config().node_id));
  DOHLE_RETURN_IF_ERROR(FormatNewDirectories(env, live_config.startup_config(), host_name, initial_users));
  // Check the metadata directory first, because opening a log directory removes its clean shutdown marker.
  DOHLE_ASSIGN_OR_RETURN(metadata_directory,
                         OpenMetadataDirectory(env.file_system, live_config.startup_config()));
  DOHLE_ASSIGN_OR_RETURN(logs, storage::LogRegistry::Open(env.file_system, env.random, config().log_dirs,
                                                          config().metadata_log_dir));
  CopyMetaProperties(env.file_system, StorageDirectories(config()));
  const storage::MetaProperties& properties = metadata_directory.properties;
  cluster_id = properties.cluster_id;
  metadata::MetadataLogOptions options =
      ToMetadataLogOptions(config(), controller_listeners.AdvertisedEndpoints());
  options.file_system = &env.file_system;
  options.clock = &env.clock;
  // Cold reads and the syncs of topics can occupy all shared threads, which must not delay a vote or a commit.
  options.blocking_pool = &env.blocking_pool.Dedicated("metadata", 4);
  options.executor = env.executors.front();
  options.transport = &security.controller_env().transport;
  options.random = &env.random;
  options.cluster_id = cluster_id;
  options.directory_id = properties.directory_id;
  options.metrics = {{&env.clock, server_metrics.log_flush_time_us},
                     server_metrics.controller_queue_time_us,
                     server_metrics.controller_processing_time_us};
  options.on_fatal = [this](const Status& status) { Fail("metadata log", status); };
  options.on_loaded = [this](const metadata::MetadataImage& image) {
    security.authentication().RememberUsersOnDisk(image);
    replica_listing.Load(image);
  };
  DOHLE_RETURN_IF_ERROR(recovery_file.Apply(options));
  DOHLE_ASSIGN_OR_RETURN(metadata_log, metadata::MetadataLog::Open(std::move(options)));
  return security.authentication().AttachMetadata(*metadata_log, cluster_id);
}

void Broker::Parts::MakeComponents() {
  incarnation_id = logs->unacknowledged_incarnation();
  if (incarnation_id.is_zero()) incarnation_id = env.random.NextUuid();

  controller::ControllerConfig options =
      ToControllerConfig(config(), controller_listeners.AdvertisedEndpoints());
  options.cluster_id = cluster_id;
  options.incarnation_id = env.random.NextUuid();
  control = std::make_unique<ControlPlane>(std::move(options), live_config, *metadata_log, server_metrics,
                                           env, security.controller_env());
  data = std::make_unique<DataPlane>(
      security.inter_broker_env(),
      DataPlane::Components{live_config, metadata_log->cache(), *logs, control->isr_updates,
                            control->broker_epoch, suspected_brokers, server_metrics, progress},
      incarnation_id);
  // A registration cannot express that no directory is left, so the controller would keep electing this broker.
  data->replicas().directories().set_on_fatal(config().metadata_log_dir, std::bind_front(&Parts::Fail, this));
  if (store != nullptr) {
    archive_plane = std::make_unique<ArchivePlane>(
        security.controller_env(),
        ArchivePlane::Components{live_config, *metadata_log, data->partitions(),
                                 data->replicas().directories(), *store, registry, private_services,
                                 control->isr_updates, data->losses(), data->repairer()},
        cluster_id);
  }
  loss_plane = std::make_unique<LossPlane>(
      security.controller_env(), LossPlane::Components{config(), *metadata_log, control->controller.runner(),
                                                       data->losses(), private_services});

  const metadata::MetadataCache& cache = metadata_log->cache();
  shares =
      std::make_unique<SharePlane>(security.inter_broker_env(),
                                   SharePlane::Components{live_config, cache, data->partitions(),
                                                          topic_metrics, control->channel, record_workers},
                                   incarnation_id);
  group_plane = std::make_unique<GroupPlane>(
      env,
      GroupPlane::Components{
          live_config,
          cache,
          data->partitions(),
          data->losses().sink(),
          topic_metrics,
          server_metrics,
          commit_gate,
          &shares->persister(),
          [this](bool knows_topics) { return restore_plane->PassBarrier(knows_topics); },
          {[this](const coordinator::ParentRange& range) { return parent_ranges->HoldsNoRecord(range); },
           [this](std::shared_ptr<coordinator::GroupStart> search) {
             parent_ranges->FindStart(std::move(search));
           }}},
      incarnation_id);
  growth_plane = std::make_unique<GrowthPlane>(
      security.controller_env(),
      GrowthPlane::Components{config(), *metadata_log, control->controller, data->partitions(),
                              group_plane->groups, grown_topic_readers, broker_listeners, private_services});
  share_lag = std::make_unique<server::GroupLagMonitor>(security.inter_broker_env(), config(), cache,
                                                        data->partitions(), nullptr);
  parent_ranges = std::make_unique<server::ParentRangeReader>(*env.executors.front(), cache, *share_lag);
  restore_plane = std::make_unique<RestorePlane>(
      security.controller_env(),
      RestorePlane::Components{live_config.startup_config(), *metadata_log, control->controller.runner(),
                               data->partitions(), data->replicas().directories(), group_plane->groups,
                               private_services, archive_plane.get(), restore_store.get(), live_config,
                               platform},
      cluster_id);
  link_plane = std::make_unique<LinkPlane>(
      env, security.controller_env(),
      LinkPlane::Components{live_config, *metadata_log, control->controller.runner(), control->channel,
                            data->partitions(), group_plane->groups, end_offsets, private_services,
                            topic_metrics},
      cluster_id);
  transactions = std::make_unique<TransactionPlane>(
      security.inter_broker_env(),
      TransactionPlane::Components{config(), cache, data->partitions(), topic_metrics, control->producer_ids,
                                   group_plane->marker_writer, commit_gate},
      incarnation_id);
  participant = std::make_unique<TransactionParticipant>(security.inter_broker_env(), live_config, cache,
                                                         transactions->coordinator(),
                                                         group_plane->marker_writer, registry);
  if (archive_plane != nullptr && config().dohle_backup_enable) {
    backup_plane = std::make_unique<BackupPlane>(
        security.controller_env(),
        BackupPlane::Components{config(), *metadata_log, data->partitions(), *archive_plane, private_services,
                                *commit_gate, transactions->coordinator(), live_config});
  }

  membership = std::make_unique<NodeMembership>(
      env, NodeMembership::Components{live_config, *metadata_log, *logs, *control, *data, progress},
      cluster_id);
  fetch_sessions = std::make_unique<server::FetchSessionCache>(
      static_cast<size_t>(config().max_incremental_fetch_session_cache_slots), env.clock, env.random,
      server_metrics.fetch_session_evictions);
  if (config().broker_role && config().dohle_client_metrics_enable) {
    const server::ClientMetrics::Limits limits{static_cast<size_t>(config().telemetry_max_bytes),
                                               static_cast<size_t>(config().dohle_client_metrics_max_series)};
    client_metrics = std::make_unique<server::ClientMetrics>(env, record_workers, limits);
  }
}

server::ApiTable Broker::Parts::MakeApiTable() {
  const server::LoadedConfig& startup_config = live_config.startup_config();
  const metadata::MetadataCache& cache = metadata_log->cache();
  const server::LocalPartitions partitions(config().node_id, data->partitions(), cache);
  const server::Forwarder forwarder(control->channel, record_workers, env.clock);
  server::ApiTable table(record_workers, forwarder, data->partitions(), authorization.for_apis(), &quotas);

  server::AddProduceApi(table, {partitions, cache, record_workers, server_metrics, topic_metrics, waiting,
                                env.clock, participant->verifier});
  server::AddParticipantApis(table, group_plane->marker_writer, participant->verifier, group_plane->groups,
                             partitions);
  server::AddFetchApi(
      table, {config(), partitions, cache, *fetch_sessions, data->replicas().leader_quota(), server_metrics,
              topic_metrics, waiting, env.clock, live_config, &progress, &grown_topic_readers});
  server::AddLogOffsetApis(
      table, partitions, record_workers, env.clock, live_config,
      std::bind_front(&replica::LogDirectories::WriteCheckpoints, &data->replicas().directories()));
  server::AddLogDirApis(table, data->replicas(), live_config, cache, data->losses());
  server::AddProducerApis(table, control->producer_ids, transactions->coordinator(), partitions);
  server::AddTransactionApis(table, transactions->coordinator(), group_plane->groups, config(), cache);
  server::AddFindCoordinatorApi(
      table, {group_plane->groups, transactions->coordinator(), shares->coordinator(), cache,
              data->partitions(), startup_config, control->channel});
  server::AddGroupApis(table, group_plane->groups, config(), cache, env.clock, group_lag);
  server::AddShareGroupApis(table, group_plane->groups, cache, end_offsets);
  shares->AddApis(table);
  server::AddStreamsGroupApis(table, {group_plane->groups, config(), cache, control->streams_topics, quotas});
  server::AddMetadataApi(table, {startup_config, cluster_id, *metadata_log, control->channel,
                                 departed_brokers, suspected_brokers, &progress});
  server::AddClusterApis(table, config(), cluster_id, *metadata_log, control->pings);
  server::AddTopicApis(table, control->controller, live_config, cache);
  server::AddDescribeConfigApis(table, live_config, cache);
  server::AddAlterConfigApis(table, control->controller, forwarder, live_config, cache,
                             std::bind_front(&NodeSecurity::CheckChange, &security),
                             [this] { return registration()->ReportCordonedDirectories(); });
  if (client_metrics != nullptr) server::AddClientMetricsApis(table, *client_metrics);
  server::AddClientQuotaApis(table, control->controller, cache, record_workers);
  server::AddSecurityApis(table, control->controller, cache, record_workers);
  server::AddDelegationTokenApis(
      table, forwarder, {control->controller, cache, record_workers, config().delegation_token_secret_key});
  server::AddAclApis(table, control->controller, record_workers);
  server::AddControllerApis(table, control->controller, control->failures, cache, private_services);
  server::AddQuorumApis(table, *metadata_log);
  return table;
}

env::Task<Status> Broker::Parts::JoinQuorum(const server::ApiTable& apis) {
  authorization.Subscribe(*metadata_log);
  // This publisher comes next. As soon as the metadata shows a broker as fenced, the broker must already be
  // recorded as recently departed.
  metadata_log->AddPublisher(&departed_brokers);
  metadata_log->AddPublisher(&suspected_brokers);
  metadata_log->AddPublisher(&format_level);
  metadata_log->AddPublisher(&live_config);
  metadata_log->AddPublisher(&quotas);
  metadata_log->AddPublisher(&replica_listing);
  if (client_metrics != nullptr) metadata_log->AddPublisher(client_metrics.get());
  if (config().broker_role) {
    metadata_log->AddPublisher(&broker_listeners);
    metadata_log->AddPublisher(&group_plane->consumer_metadata);
    metadata_log->AddPublisher(&data->replicas());
    metadata_log->AddPublisher(shares.get());
    metadata_log->AddPublisher(&group_plane->publisher);
    metadata_log->AddPublisher(&transactions->publisher());
    metadata_log->AddPublisher(&participant->coordinators);
    metadata_log->AddPublisher(&control->awaited_heartbeats);
  }
  if (config().controller_role) {
    metadata_log->AddPublisher(&control->lifecycle);
    metadata_log->AddQuorumListener(&control->lifecycle);
    metadata_log->AddQuorumListener(&control->pings);
  }
  metadata_log->AddQuorumListener(&control->channel);
  if (archive_plane != nullptr) archive_plane->Subscribe();
  if (backup_plane != nullptr) backup_plane->Subscribe();
  restore_plane->Start();
  loss_plane->Start();
  growth_plane->Start();
  link_plane->Start();
  if (admin != nullptr) admin->ServeRestore(&metadata_log->cache());
  // Serve the controller listeners now, because electing a leader requires Vote requests.
  controller_listeners.Serve(apis, request_metrics);
  co_return co_await metadata_log->Start();
}

void Broker::Parts::OfferQuorumRecovery() {
  if (admin == nullptr) return;
  admin->ServeReplicas(&replica_listing);
  admin->ServeQuorum(metadata_log->quorum_api());
  if (!config().controller_role) return;
  const auto restart = [this] { Fail("quorum", metadata::RestartForRecovery()); };
  env::Spawn(*env.executors.front(), recovery_file.Watch(metadata_log->quorum_api(), restart));
}

std::vector<const server::KafkaServer*> Broker::Parts::Servers() const {
  std::vector servers = {broker_listeners.kafka_server(), controller_listeners.kafka_server()};
  std::erase(servers, nullptr);
  return servers;
}

void Broker::Parts::ServeMetrics() {
  server::BrokerMetricsSource::Components components{live_config,
                                                     *metadata_log,
                                                     control->controller,
                                                     data->partitions(),
                                                     group_plane->groups,
                                                     *fetch_sessions,
                                                     waiting,
                                                     Servers(),
                                                     [this] { return data->CheckLogs(); },
                                                     &transactions->coordinator()};
  components.share_persister = &shares->persister();
  components.grown_topic_readers = &grown_topic_readers;
  components.count_damaged_replicas = [this] { return data->CountDamagedReplicas(); };
  if (read_processor_times) {
    components.read_resource_times = [this] {
      return server::ResourceTimes{read_processor_times(), data->DiskBusyTimes()};
    };
  }
  if (const archive::Tiering* tiering = archive_plane == nullptr ? nullptr : archive_plane->tiering()) {
    components.write_archive = [this, tiering](metrics::Exposition& out) {
      tiering->WriteMetrics(out);
      if (backup_plane != nullptr) backup_plane->WriteMetrics(out);
    };
    components.include_archive = std::bind_front(&archive::Tiering::IncludeArchive, tiering);
  }
  metrics_source =
      std::make_unique<server::BrokerMetricsSource>(security.inter_broker_env(), std::move(components));
  has_metrics_source = true;
  if (config().broker_role && !stopping) metrics_source->StartWatchingLag();
  if (admin == nullptr) return;
  admin->Ready([this](server::MetricsView view) { return Scrape(view); },
               [this] { return progress.Check(); });
}

env::Task<server::GroupLagMonitor::Snapshot> Broker::Parts::MeasureLag() {
  if (!has_metrics_source) co_return nullptr;
  co_return co_await metrics_source->MeasureLag();
}

env::Task<std::string> Broker::Parts::Scrape(server::MetricsView view) {
  std::string page = co_await metrics_source->Scrape(registry, view);
  page += co_await shares->Scrape();
  if (view == server::MetricsView::kAll)
    page += co_await env::RunOn(*env.executors.front(), link_plane->Scrape());
  if (client_metrics != nullptr && view == server::MetricsView::kAll)
    page += co_await client_metrics->Scrape();
  co_return page;
}

env::Task<Status> Broker::Parts::Start() {
  // Start the admin endpoint first, because readiness probes arrive while the logs are being recovered.
  DOHLE_CO_RETURN_IF_ERROR(ListenForAdmin());
  const Status secured = co_await security.Start(registry);
  if (!secured.ok()) co_return secured;
  if (admin != nullptr) admin->ServeCertificates([this] { return security.tls().CertificatesPage(); });
  DOHLE_CO_RETURN_IF_ERROR(controller_listeners.Bind(server_metrics, security, quotas));
  auto open = [this] { return OpenStorage(); };
  Status status = co_await env::RunBlocking<Status>(env.blocking_pool, open);
  if (!status.ok()) co_return status;
  MakeComponents();
  const server::ApiTable apis = MakeApiTable();
  status = co_await JoinQuorum(apis);
  // If Stop() was called while the storage was being opened, it could not yet cancel the following waits.
  if (!status.ok() || stopping) co_return status;
  OfferQuorumRecovery();
  membership->StartPings(security.controller_env(), *ping_executor);
  env::Spawn(*env.executors.front(), security.authentication().FollowMetadata(*metadata_log));
  if (config().broker_role) {
    status = co_await membership->WaitForMetadata();
    if (!status.ok()) co_return status;
    authorization.MarkLoaded();
    if (admin != nullptr) admin->ServeSaslWait(&security.waits_for_sasl());
    co_await security.ApplyStoredSettings();
    if (stopping) co_return OkStatus();
    DOHLE_CO_RETURN_IF_ERROR(broker_listeners.Bind(server_metrics, security, quotas, &metadata_log->cache()));
    co_await broker_listeners.BindDynamic();
    if (stopping) co_return OkStatus();
    if (archive_plane != nullptr) archive_plane->Start();
    if (backup_plane != nullptr) backup_plane->Start();
    auto registered = membership->Register(broker_listeners.AdvertisedEndpoints(), incarnation_id);
    status = co_await std::move(registered);
    if (!status.ok()) co_return status;
    co_await restore_plane->AwaitRestoredMetadata();
    if (stopping) co_return OkStatus();
    data->maintenance().Start(*env.executors.front());
    broker_listeners.Serve(apis, request_metrics);
  } else {
    env::Spawn(*env.executors.front(), authorization.MarkLoadedWhenCaughtUp(*metadata_log));
  }
  progress.Start([this](const std::string& directory) {
    return directory != config().metadata_log_dir &&
           std::ranges::count(data->replicas().directories().offline()->paths, directory) > 0;
  });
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

// A broker that has not registered has accepted no writes, so it keeps the shutdown marker that it started
// with. Otherwise a broker that is stopped while waiting for a controller would count as uncleanly shut down,
// and as possibly having lost data (KIP-966). The controller may have accepted a registration whose response
// never arrived, so the marker also stores the incarnation id for the next process to reuse.
env::Task<Status> Broker::Parts::CloseLogs() {
  if (registration() != nullptr) {
    const BrokerEpoch epoch = control->broker_epoch.Get();
    if (epoch > BrokerEpoch(-1)) co_return co_await data->replicas().directories().ShutDown(epoch);
    co_return co_await data->replicas().directories().ShutDown(logs->previous_broker_epoch(),
                                                               registration()->incarnation_id());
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
  progress.Stop();
  recovery_file.Stop();
  if (restore_plane != nullptr) restore_plane->Interrupt();
  if (start_ended != nullptr && !start_ended->settled()) {
    // Start() can only be blocked on the quorum, on a controller or on invalid stored settings.
    security.Interrupt();
    if (registration() != nullptr) co_await registration()->Stop();
    // Until `control` exists, an I/O thread may be assigning `metadata_log`, and the log has not been started.
    if (control != nullptr) {
      control->channel.Stop();
      (void)co_await metadata_log->Stop();
    }
    co_await start_ended->WaitForever();
  }
  // Normally the controlled shutdown moves the leaderships away while this broker still serves clients. That
  // is pointless if there is no other broker. If the metadata log has failed, this broker would not learn
  // about the new leaders and would keep acting as a leader, so the clients must be disconnected first.
  const bool keeps_serving =
      registration() != nullptr && membership->HasOtherBrokers() && !metadata_log->Describe().failed;
  if (keeps_serving) co_await registration()->Stop();
  if (metrics_source != nullptr) metrics_source->Stop();
  if (participant != nullptr) co_await participant->coordinators.Stop();
  if (shares != nullptr) co_await shares->StopPersister();
  if (archive_plane != nullptr) co_await archive_plane->Stop();
  if (backup_plane != nullptr) co_await backup_plane->Stop();
  if (restore_plane != nullptr) co_await restore_plane->Stop();
  if (growth_plane != nullptr) growth_plane->Stop();
  if (link_plane != nullptr) co_await link_plane->Stop();
  co_await broker_listeners.Stop();
  if (registration() != nullptr) co_await registration()->Stop();
  if (data != nullptr) co_await data->maintenance().Stop();
  if (loss_plane != nullptr) co_await loss_plane->Stop();
  if (membership != nullptr) co_await membership->StopPings();
  if (control != nullptr) {
    control->isr_updates.Stop();
    control->lifecycle.Stop();
    control->channel.Stop();
  }
  if (metadata_log != nullptr) {
    Status closed = co_await metadata_log->Stop();
    if (!closed.ok()) log::Error("broker", "Failed to close the metadata log: {}", Message(closed));
  }
  co_await controller_listeners.Stop();
  if (restore_plane != nullptr) co_await restore_plane->Join();
  if (loss_plane != nullptr) co_await loss_plane->Join();
  if (growth_plane != nullptr) co_await growth_plane->Join();
  if (link_plane != nullptr) co_await link_plane->Join();
  if (archive_plane != nullptr) co_await archive_plane->Join();
  if (backup_plane != nullptr) co_await backup_plane->Join();
  if (control != nullptr) co_await control->pings.Stop();
  if (data != nullptr) co_await data->fetchers().Stop();
  Status closed = co_await CloseLogs();
  if (!closed.ok()) log::Error("broker", "Failed to close the partition logs cleanly: {}", Message(closed));
  if (transactions != nullptr) co_await transactions->Stop();
  if (shares != nullptr) co_await shares->Stop();
  co_await security.Stop();
  if (metrics_source != nullptr) co_await metrics_source->Join();
  if (share_lag != nullptr) share_lag->Stop();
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

std::vector<std::string> Broker::ListenerUrls() const {
  std::vector<std::string> urls;
  for (const server::KafkaServer* server : parts_->Servers()) {
    for (const server::ListenerOptions& listener : server->local_listeners()) {
      urls.push_back(fmt::format("{}://{}", listener.name, ToString(listener.endpoint)));
    }
  }
  return urls;
}

const metadata::MetadataLog* Broker::metadata_log() const { return parts_->metadata_log.get(); }

std::string Broker::MetricsUrl() const {
  return parts_->admin == nullptr ? "" : parts_->admin->metrics_url();
}

}  // namespace dohle
