#include "broker/startup/data_plane.h"

#include <utility>

#include "broker/metadata/endpoint_of.h"
#include "broker/metadata/losses.h"
#include "broker/server/adapters/replication_context.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/dynamic_config/topic_log_config.h"
#include "lib/kafka/format_feature.h"

namespace dohle {

DataPlane::DataPlane(env::Env& env, Components components, const Uuid& incarnation_id)
    : env_(env), components_(components), config_(components.live_config.startup_config().config) {
  replication_ = server::MakeReplicationContext(env_, config_, components_.metadata, components_.metrics,
                                                &components_.isr_updates);
  // A hanging disk can keep a broker from learning that it is fenced. With acks=all, its followers protect it
  // from acknowledging records that the new leader lacks.
  replication_.may_be_deposed = [&progress = components_.progress](bool acks_all) {
    return progress.metadata_stale() || (!acks_all && progress.DiskHangs());
  };
  replication_.may_be_outdated = [&progress = components_.progress] {
    return progress.metadata_stale() || progress.isolated();
  };
  replication_.has_loss_since = [&cache = components_.metadata](const TopicId& topic, PartitionIndex index,
                                                                LeaderEpoch epoch) {
    return std::ranges::any_of(
        metadata::LossesOf(*cache.Current(), topic, index),
        [epoch](const kafka::Loss& loss) { return loss.leader_epoch >= std::max(epoch.value(), 0); });
  };
  MakeReplicas(incarnation_id);
  losses_ = std::make_unique<replica::LossWatcher>(config_.node_id, incarnation_id, env_,
                                                   replicas_->directories(), partitions_);
  MakeMaintenance();
  MakeFetchers();
}

std::optional<env::Endpoint> DataPlane::InterBrokerEndpoint(NodeId broker) const {
  return metadata::EndpointOf(*components_.metadata.Current(), broker,
                              config_.listeners.inter_broker_listener);
}

void DataPlane::MakeReplicas(const Uuid& incarnation_id) {
  replica::ReplicaSetOptions options;
  options.node_id = config_.node_id;
  // Recovery should use every core, even while one of its threads waits for the disk.
  options.recovery_threads = [this] {
    // Each thread takes memory, so a huge stored value would stop every broker at its next start.
    constexpr int32_t kMaxThreads = 1024;
    const int32_t wanted = components_.live_config.Current()->config.num_recovery_threads_per_data_dir;
    return std::max(std::min(wanted, kMaxThreads), static_cast<int32_t>(env_.executors.size()) + 1);
  };
  options.fetchers_per_leader = [this] {
    return components_.live_config.Current()->config.num_replica_fetchers;
  };
  options.pacing = replica::PacingLimits(
      static_cast<uint64_t>(config_.dohle_log_max_dirty_bytes),
      static_cast<uint64_t>(config_.usable_memory_bytes) / std::max<size_t>(config_.log_dirs.size(), 1));
  options.incarnation_id = incarnation_id;
  options.replication = &replication_;
  options.flush_times = {&env_.clock, components_.metrics.log_flush_time_us};
  options.cordoned = [this] {
    std::vector<std::string> cordoned = config_.log_dirs;
    const std::shared_ptr<const server::LoadedConfig> now = components_.live_config.Current();
    std::erase_if(cordoned, [&](const std::string& path) { return !server::IsCordoned(now->config, path); });
    return cordoned;
  };
  options.cleaner_memory_bytes = [this] {
    const std::shared_ptr<const server::LoadedConfig> now = components_.live_config.Current();
    const int64_t cleaners = std::max<int64_t>(1, now->config.log_cleaner_threads);
    return static_cast<uint64_t>(now->config.log_cleaner_dedupe_buffer_size / cleaners);
  };
  options.cleaner_rate = [this] {
    return components_.live_config.Current()->config.log_cleaner_io_max_bytes_per_second;
  };
  replicas_ = std::make_unique<replica::ReplicaSet>(
      std::move(options), env_, components_.logs, partitions_,
      [this](const metadata::MetadataImage& image, std::string_view topic) {
        return server::LogConfigOf(*components_.live_config.Current(), image, topic);
      });
}

void DataPlane::MakeMaintenance() {
  replica::PeerReaderOptions peers;
  peers.node_id = config_.node_id;
  peers.max_batch_bytes = static_cast<uint64_t>(config_.socket_request_max_bytes);
  peers.endpoint_of = [this](NodeId peer) { return InterBrokerEndpoint(peer); };
  repairer_ = std::make_unique<replica::ReplicaRepairer>(config_.node_id, env_, partitions_, [this, peers] {
    return replica::MakePeerReader(peers, env_.transport, *env_.executors.front());
  });
  repairer_->SetLossSink(losses_->sink(), losses_.get());
  rebuilder_ = std::make_unique<replica::ReplicaRebuilder>(
      env_, partitions_,
      [this, peers] { return replica::MakePeerReader(peers, env_.transport, *env_.executors.front()); },
      [this](DirectoryId directory) { return replicas_->directories().WriteCheckpoints(directory); });
  scrubber_ = std::make_unique<replica::LogScrubber>(env_, partitions_, [this] {
    return static_cast<double>(components_.live_config.Current()->config.dohle_log_scrub_bytes_per_second);
  });
  const auto cleaning_interval = [this] {
    return absl::Milliseconds(components_.live_config.Current()->config.log_cleaner_backoff_ms);
  };
  maintenance_ = std::make_unique<replica::MaintenanceScheduler>(config_, cleaning_interval, *replicas_,
                                                                 *repairer_, *rebuilder_, *scrubber_);
}

void DataPlane::MakeFetchers() {
  replica::FetcherOptions options{{config_, config_.node_id}};
  options.endpoint_of = [this](NodeId leader) { return InterBrokerEndpoint(leader); };
  options.dohle_epoch_of = [this](NodeId leader) -> std::optional<BrokerEpoch> {
    const metadata::ImagePtr image = components_.metadata.Current();
    const metadata::BrokerRegistration* broker = image->cluster.Broker(leader);
    if (broker == nullptr || broker->fenced || !kafka::RunsDohle(*broker)) return std::nullopt;
    return broker->epoch;
  };
  options.count_brokers = [this] {
    return static_cast<int64_t>(components_.metadata.Current()->cluster.brokers.size());
  };
  options.broker_epoch = [this] { return components_.broker_epoch.Get(); };
  options.metadata_version = [this] { return components_.metadata.Current()->features.metadata_version(); };
  options.on_leader_lost = [this](NodeId leader) { components_.suspected_brokers.OnConnectionLost(leader); };
  options.on_leader_response = [this](NodeId leader) { components_.suspected_brokers.OnResponse(leader); };
  options.write_checkpoints = [this](DirectoryId directory) {
    return replicas_->directories().WriteCheckpoints(directory);
  };
  options.flush_if_many = [this](std::vector<std::shared_ptr<replica::Partition>> partitions) {
    return replicas_->maintenance().FlushIfMany(std::move(partitions));
  };
  replica::FetcherCounters counters;
  counters.bytes = components_.metrics.replication_bytes_in;
  counters.reassignment_bytes = components_.metrics.reassignment_bytes_in;
  fetchers_ = std::make_unique<replica::ReplicaFetchers>(std::move(options), env_, counters,
                                                         &replicas_->follower_quota());
  replicas_->SetFetchers(fetchers_.get());
}

uint64_t DataPlane::CountDamagedReplicas() const {
  return repairer_->CountDamagedReplicas() + rebuilder_->withholding_leaders();
}

std::vector<absl::Duration> DataPlane::DiskBusyTimes() const { return replicas_->directories().BusyTimes(); }

env::Task<replica::LogsHealth> DataPlane::CheckLogs() {
  replica::LogsHealth health = co_await replicas_->CheckHealth();
  health.damaged_replicas = CountDamagedReplicas();
  health.damage_found = repairer_->damage_found();
  health.repairs = repairer_->repairs();
  health.scrubbed_bytes = scrubber_->verified_bytes();
  health.scrub_passes = scrubber_->completed_passes();
  co_return health;
}

}  // namespace dohle
