#include "broker/startup/archive_plane.h"

#include <functional>
#include <utility>

#include "broker/archive/restore_control/cluster_decisions.h"
#include "broker/archive/tiering/counting_store.h"
#include "broker/metadata/losses.h"
#include "broker/startup/component_options.h"

namespace dohle {
namespace {

archive::JournalOptions ToJournalOptions(const server::BrokerConfig& config, const std::string& cluster_id) {
  return {.url = config.dohle_object_storage_url,
          .cluster_id = cluster_id,
          .owner = config.dohle_object_storage_owner.empty() ? cluster_id : config.dohle_object_storage_owner,
          .previous_owner = config.dohle_object_storage_previous_owner,
          .delete_delay = absl::Milliseconds(config.dohle_object_storage_delete_delay_ms),
          .backup_retention = config.dohle_backup_enable
                                  ? std::optional(absl::Milliseconds(config.dohle_backup_retention_ms))
                                  : std::nullopt,
          .restore_demands = std::bind_front(&archive::DemandsOfRestores, std::cref(config))};
}

}  // namespace

StatusOr<std::unique_ptr<object_store::ObjectStore>> OpenObjectStore(env::Env& env,
                                                                     const server::BrokerConfig& config,
                                                                     const object_store::Platform& platform) {
  return object_store::Open(env, {.url = config.dohle_object_storage_url,
                                  .endpoint = config.dohle_object_storage_endpoint,
                                  .region = config.dohle_object_storage_region,
                                  .credentials_dir = config.dohle_object_storage_credentials_dir,
                                  .ca_file = config.dohle_object_storage_ca_file,
                                  .kms_key = config.dohle_object_storage_kms_key,
                                  .encryption_keys_dir = config.dohle_object_storage_encryption_keys_dir,
                                  .encryption_key = config.dohle_object_storage_encryption_key,
                                  .environment = platform.environment,
                                  .connect = platform.connect});
}

ArchivePlane::ArchivePlane(env::Env& env, Components components, const std::string& cluster_id)
    : config_(components.live_config.startup_config().config),
      metadata_log_(components.metadata_log),
      store_(archive::CountRequests(components.store, components.registry)),
      journal_(ToJournalOptions(config_, cluster_id), *store_, metadata_log_, env),
      link_(kafka::PrivateApi::kCatalog, components.services, config_, env),
      catalog_(config_.node_id, std::bind_front(&PrivateLink::Send, &link_), env,
               std::bind_front(&ArchivePlane::RecordUploads<archive::LogChange>, this)) {
  components.services.Register(kafka::PrivateApi::kCatalog, [this](server::PrivateCall call) {
    return server::AsPrivateResult(journal_.Serve(std::move(call.body)));
  });
  if (!config_.broker_role) return;
  const server::LiveConfig& live = components.live_config;
  archive::ReaderOptions reading;
  reading.cache_bytes = static_cast<uint64_t>(config_.dohle_object_storage_cache_bytes);
  reading.max_bytes_per_second = [&live] {
    return static_cast<double>(live.Current()->config.remote_log_manager_fetch_max_bytes_per_second);
  };
  reader_.emplace(env, *store_, catalog_, reading);

  archive::TieringOptions options;
  options.url = config_.dohle_object_storage_url;
  options.credentials_dir = config_.dohle_object_storage_credentials_dir;
  options.retention_interval = absl::Milliseconds(config_.remote_log_manager_task_interval_ms);
  options.backup_enabled = config_.dohle_backup_enable;
  options.copy_rate = [&live] {
    return static_cast<double>(live.Current()->config.remote_log_manager_copy_max_bytes_per_second);
  };
  options.write_checkpoints =
      std::bind_front(&replica::LogDirectories::TryWriteCheckpoints, &components.directories);
  options.stored_losses = [&cache = metadata_log_.cache()](const TopicId& topic, PartitionIndex partition) {
    return metadata::LossesOf(*cache.Current(), topic, partition);
  };
  options.report_loss = components.losses.sink();
  tiering_.emplace(std::move(options), env, components.partitions, catalog_, *store_, *reader_);
  archive::RefillerOptions refilling{config_.node_id, tiering_->options(),
                                     std::bind_front(&archive::Tiering::SetRefillProblem, &*tiering_),
                                     config_.metadata_log_dir, &components.losses};
  refiller_.emplace(std::move(refilling), env, components.partitions, catalog_, *store_,
                    components.isr_updates);
  components.repairer.SetBackup(std::bind_front(&archive::Refiller::ReadBackup, &*refiller_),
                                /*only_for_recalls=*/!config_.dohle_backup_enable);
}

void ArchivePlane::Subscribe() {
  metadata_log_.AddPublisher(&journal_);
  metadata_log_.AddQuorumListener(&journal_);
  if (!tiering_) return;
  metadata_log_.AddPublisher(&*tiering_);
  metadata_log_.AddPublisher(&*refiller_);
  metadata_log_.AddQuorumListener(&link_);
  metadata_log_.AddQuorumListener(&catalog_);
}

void ArchivePlane::Start() {
  catalog_.Start();
  tiering_->Start();
  refiller_->Start();
}

env::Task<void> ArchivePlane::Stop() {
  journal_.Stop();
  catalog_.Stop();
  link_.Stop();
  store_->Stop();
  if (refiller_) co_await refiller_->Stop();
  if (reader_) co_await reader_->Stop();
  if (tiering_) co_await tiering_->Stop();
}

env::Task<void> ArchivePlane::Join() {
  if (refiller_) co_await refiller_->Join();
  co_await catalog_.Join();
  co_await journal_.Join();
}

}  // namespace dohle
