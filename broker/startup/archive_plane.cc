#include "broker/startup/archive_plane.h"

#include <functional>
#include <utility>

#include "broker/archive/tiering/counting_store.h"
#include "broker/startup/component_options.h"
#include "lib/env/run_on.h"
#include "lib/kafka/messages/alter_partition_request.h"
#include "lib/kafka/messages/alter_partition_response.h"

namespace dohle {
namespace {

// It exceeds the time for which the controller lets a request wait for the store.
constexpr absl::Duration kCatalogRequestTimeout = absl::Seconds(15);

archive::JournalOptions ToJournalOptions(const server::BrokerConfig& config, const std::string& cluster_id,
                                         archive::ArchiveRules rules) {
  return {.url = config.dohle_object_storage_url,
          .cluster_id = cluster_id,
          .owner = config.dohle_object_storage_owner.empty() ? cluster_id : config.dohle_object_storage_owner,
          .previous_owner = config.dohle_object_storage_previous_owner,
          .delete_delay = absl::Milliseconds(config.dohle_object_storage_delete_delay_ms),
          .rules = rules};
}

}  // namespace

StatusOr<std::unique_ptr<object_store::ObjectStore>> OpenObjectStore(env::Env& env,
                                                                     const server::BrokerConfig& config,
                                                                     object_store::Variables environment) {
  return object_store::Open(env, {.url = config.dohle_object_storage_url,
                                  .endpoint = config.dohle_object_storage_endpoint,
                                  .region = config.dohle_object_storage_region,
                                  .credentials_dir = config.dohle_object_storage_credentials_dir,
                                  .ca_file = config.dohle_object_storage_ca_file,
                                  .kms_key = config.dohle_object_storage_kms_key,
                                  .environment = std::move(environment)});
}

ArchivePlane::ArchivePlane(env::Env& env, Components components, const std::string& cluster_id,
                           archive::ArchiveRules rules)
    : env_(env),
      config_(components.live_config.startup_config().config),
      metadata_log_(components.metadata_log),
      store_(archive::CountRequests(components.store, components.registry)),
      journal_(ToJournalOptions(config_, cluster_id, rules), *store_, metadata_log_, env),
      channel_(ToChannelOptions(config_), nullptr, env),
      catalog_(config_.node_id, std::bind_front(&ArchivePlane::SendToController, this), env) {
  if (!config_.broker_role) return;
  const server::LiveConfig& live = components.live_config;
  archive::ReaderOptions reading;
  reading.cache_bytes = static_cast<uint64_t>(config_.dohle_object_storage_cache_bytes);
  reading.max_bytes_per_second = [&live] {
    return static_cast<double>(live.Current()->config.remote_log_manager_fetch_max_bytes_per_second);
  };
  reading.rules = rules;
  reader_.emplace(env, *store_, catalog_, reading);

  archive::TieringOptions options;
  options.url = config_.dohle_object_storage_url;
  options.credentials_dir = config_.dohle_object_storage_credentials_dir;
  options.retention_interval = absl::Milliseconds(config_.remote_log_manager_task_interval_ms);
  options.copy_rate = [&live] {
    return static_cast<double>(live.Current()->config.remote_log_manager_copy_max_bytes_per_second);
  };
  options.rules = rules;
  options.write_checkpoints =
      std::bind_front(&replica::LogDirectories::TryWriteCheckpoints, &components.directories);
  tiering_.emplace(std::move(options), env, components.partitions, catalog_, *store_, *reader_);
}

void ArchivePlane::Subscribe() {
  metadata_log_.AddPublisher(&journal_);
  metadata_log_.AddQuorumListener(&journal_);
  if (!tiering_) return;
  metadata_log_.AddPublisher(&*tiering_);
  metadata_log_.AddQuorumListener(&channel_);
  metadata_log_.AddQuorumListener(&catalog_);
}

void ArchivePlane::Start() {
  catalog_.Start();
  tiering_->Start();
}

env::Task<void> ArchivePlane::Stop() {
  journal_.Stop();
  catalog_.Stop();
  channel_.Stop();
  store_->Stop();
  if (reader_) co_await reader_->Stop();
  if (tiering_) co_await tiering_->Stop();
}

env::Task<void> ArchivePlane::Join() {
  co_await catalog_.Join();
  co_await journal_.Join();
}

env::Task<std::string> ArchivePlane::ServeCatalog(std::string request) {
  return env::RunOn(*env_.executors.front(), journal_.Serve(std::move(request)));
}

env::Task<StatusOr<std::string>> ArchivePlane::SendToController(std::string request) {
  if (metadata_log_.leader()->is_local) co_return co_await journal_.Serve(std::move(request));
  kafka::AlterPartitionRequest carrier;
  carrier.broker_id = config_.node_id.value();
  carrier.catalog_request = kafka::Text(request);
  // The channel must not retry, because this node may become the active controller between attempts.
  const auto response = co_await channel_.Call<kafka::AlterPartitionResponse>(carrier, absl::ZeroDuration(),
                                                                              kCatalogRequestTimeout);
  if (!response.ok()) co_return response.status();
  if (response->message.catalog_response) co_return std::string(response->message.catalog_response->view());
  if (kafka::ErrorFromCode(response->message.error_code) == kafka::ErrorCode::kClusterAuthorizationFailed)
    co_return UnavailableError("This broker lacks the permission CLUSTER_ACTION.");
  co_return UnavailableError(
      "It has no object storage. Run Dohle with dohle.object.storage.url on all controllers.");
}

}  // namespace dohle
