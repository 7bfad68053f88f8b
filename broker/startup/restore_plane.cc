#include "broker/startup/restore_plane.h"

#include <functional>
#include <utility>

#include "broker/archive/catalog/restore_state.h"
#include "broker/archive/restore_control/cluster_restorer.h"
#include "lib/base/log.h"
#include "lib/base/parse_number.h"
#include "lib/env/run_on.h"
#include "lib/object_store/url.h"

namespace dohle {
namespace {

constexpr absl::Duration kRestoreGateInterval = absl::Milliseconds(50);

// An empty value that is set explicitly is not inherited.
std::string RestoreSetting(const server::LoadedConfig& config, const std::string& suffix) {
  const bool is_set = config.values.Set("dohle.restore." + suffix) != nullptr;
  return std::string(config.values.String((is_set ? "dohle.restore." : "dohle.object.storage.") + suffix));
}

object_store::Options RestoreStoreOptions(const server::LoadedConfig& config, const std::string& url,
                                          const object_store::Platform& platform) {
  return {.url = url,
          .endpoint = url.starts_with("file:") ? "" : RestoreSetting(config, "endpoint"),
          .region = RestoreSetting(config, "region"),
          .credentials_dir = RestoreSetting(config, "credentials.dir"),
          .ca_file = RestoreSetting(config, "ca.file"),
          .encryption_keys_dir = RestoreSetting(config, "encryption.keys.dir"),
          .environment = platform.environment,
          .connect = platform.connect};
}

archive::RestoreContext ToRestoreContext(env::Env& env, const RestorePlane::Components& components,
                                         const std::string& cluster_id,
                                         decltype(archive::RestoreContext::open_bucket) open_bucket) {
  const server::BrokerConfig& config = components.config.config;
  archive::RestoreContext context{env, config, components.metadata_log.cache(), components.runner};
  context.cluster_id = cluster_id;
  context.open_bucket = std::move(open_bucket);
  if (components.archive != nullptr) {
    context.stores.own = &components.archive->store();
    context.journal = &components.archive->journal();
  }
  if (!config.dohle_restore_url.empty())
    context.stores.source =
        HasSeparateRestoreStore(components.config) ? components.separate_store : context.stores.own;
  return context;
}

}  // namespace

bool HasSeparateRestoreStore(const server::LoadedConfig& config) {
  const server::BrokerConfig& own = config.config;
  return !own.dohle_restore_url.empty() &&
         (object_store::ParseUrl(own.dohle_restore_url) !=
              object_store::ParseUrl(own.dohle_object_storage_url) ||
          RestoreSetting(config, "endpoint") != own.dohle_object_storage_endpoint);
}

StatusOr<std::unique_ptr<object_store::ObjectStore>> OpenRestoreStore(
    env::Env& env, const server::LoadedConfig& config, const object_store::Platform& platform) {
  return object_store::Open(env, RestoreStoreOptions(config, config.config.dohle_restore_url, platform));
}

RestorePlane::RestorePlane(env::Env& env, Components components, const std::string& cluster_id)
    : metadata_log_(components.metadata_log),
      config_(components.config),
      platform_(components.platform),
      context_(
          ToRestoreContext(env, components, cluster_id, std::bind_front(&RestorePlane::OpenBucket, this))),
      service_(context_) {
  components.services.Register(kafka::PrivateApi::kRestoreReport, [this](server::PrivateCall call) {
    return service_.ServeReport(std::move(call.body));
  });
  components.services.Register(kafka::PrivateApi::kBackup, [this](server::PrivateCall call) {
    return server::AsPrivateResult(service_.Serve(std::move(call.body), call.may_alter));
  });
  const server::BrokerConfig& config = components.config.config;
  if (!config.broker_role) return;
  link_.emplace(kafka::PrivateApi::kRestoreReport, components.services, config, env);
  barrier_link_.emplace(kafka::PrivateApi::kRestoreReport, components.services, config, env);
  barrier_.emplace(env, context_.metadata, std::bind_front(&RestorePlane::ReadControllerOffset, this));
  archive::RestorerOptions options;
  options.node_id = config.node_id;
  options.own_store = context_.stores.own;
  options.restore_store = context_.stores.source;
  options.open_bucket = context_.open_bucket;
  options.memory_bytes = static_cast<uint64_t>(config.dohle_object_storage_cache_bytes);
  options.write_checkpoints =
      std::bind_front(&replica::LogDirectories::TryWriteCheckpoints, &components.directories);
  options.report = std::bind_front(&RestorePlane::SendReport, this);
  options.cluster_allows_partial = config.dohle_restore_allow_partial;
  options.retention = [live = &components.live_config] {
    return archive::RetentionDefaults::Of(live->Current()->config.topic_defaults);
  };
  restorer_.emplace(std::move(options), env, components.partitions, components.groups);
}

void RestorePlane::Start() {
  if (context_.stores.source != nullptr)
    env::Spawn(*context_.env.executors.front(), RestoreCluster(running_.Take()));
  if (!restorer_) return;
  metadata_log_.AddPublisher(&*restorer_);
  metadata_log_.AddQuorumListener(&*link_);
  metadata_log_.AddQuorumListener(&*barrier_link_);
  restorer_->Start();
}

env::Task<void> RestorePlane::RestoreCluster(env::RunningTasks::Hold) {
  archive::ClusterRestorer restorer(context_);
  co_await restorer.Run(stop_);
  if (stop_.stopped()) co_return;
  const bool restored = archive::ClusterRestoreOf(*context_.metadata.Current()).has_value();
  log::Info("restore", "The settings dohle.restore.* are ignored{}.",
            restored ? " from now on, because the cluster has been restored"
                     : ", because this cluster is not new. A restore needs empty volumes on all nodes");
}

env::Task<void> RestorePlane::AwaitRestoredMetadata() {
  std::string explained;
  while (!stop_.stopped()) {
    const std::optional<backup::ClusterRestore> restore =
        archive::ClusterRestoreOf(*context_.metadata.Current());
    if (!restore) co_return;
    if (restore->phase >= archive::RestorePhase::kFilling) break;
    std::string reason = restore->error + restore->waiting_for;
    if (reason.empty())
      reason = "The active controller, which needs dohle.restore.url, is reading the backup.";
    if (std::exchange(explained, reason) != reason)
      log::Info("restore", "This broker serves no clients until the metadata is restored. {}", reason);
    co_await stop_.SleepFor(kRestoreGateInterval);
  }
  // The authorizer and the other publishers can be behind the cache.
  const Offset restored = context_.metadata.Current()->provenance.last_contained_offset;
  while (!stop_.stopped() && metadata_log_.applied_offset() < restored)
    co_await stop_.SleepFor(kRestoreGateInterval);
}

env::Task<void> RestorePlane::Stop() {
  Interrupt();
  if (context_.stores.source != context_.stores.own && context_.stores.source != nullptr)
    context_.stores.source->Stop();
  for (const std::weak_ptr<object_store::ObjectStore>& bucket : buckets_) {
    if (const auto store = bucket.lock()) store->Stop();
  }
  if (!restorer_) co_return;
  link_->Stop();
  barrier_link_->Stop();
  co_await restorer_->Stop();
}

env::Task<void> RestorePlane::Join() {
  co_await running_.WaitUntilIdle();
  if (barrier_) co_await barrier_->Join();
  co_await service_.Join();
}

env::Task<bool> RestorePlane::PassBarrier(bool knows_topics) {
  // A replacement is announced first, so new groups in a cluster without a backup need not ask the controller.
  if (!barrier_ || (knows_topics && context_.stores.own == nullptr)) co_return true;
  co_return co_await env::RunOn(*context_.env.executors.front(), barrier_->Pass(knows_topics));
}

env::Task<StatusOr<Offset>> RestorePlane::ReadControllerOffset() {
  const std::string empty_report = backup::Encode(backup::BrokerReport());
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string response, co_await barrier_link_->Send(empty_report));
  if (const std::optional<int64_t> offset = ParseNumber<int64_t>(response)) co_return Offset(*offset);
  co_return UnavailableError("The active controller has not reported its offset. Upgrade it.");
}

StatusOr<std::shared_ptr<object_store::ObjectStore>> RestorePlane::OpenBucket(const backup::Bucket& bucket) {
  if (stop_.stopped()) return UnavailableError("The node is stopping.");
  object_store::Options options = RestoreStoreOptions(config_, bucket.url, platform_);
  if (!bucket.region.empty()) options.region = bucket.region;
  if (!bucket.encryption_keys_dir.empty()) options.encryption_keys_dir = bucket.encryption_keys_dir;
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<object_store::ObjectStore> store,
                         object_store::Open(context_.env, std::move(options)));
  std::erase_if(buckets_, [](const auto& earlier) { return earlier.expired(); });
  buckets_.push_back(store);
  return store;
}

env::Task<void> RestorePlane::SendReport(backup::BrokerReport report) {
  (void)co_await link_->Send(backup::Encode(report));
}

}  // namespace dohle
