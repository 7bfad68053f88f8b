#include "broker/startup/backup_plane.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace dohle {

BackupPlane::BackupPlane(env::Env& env, Components components)
    : metadata_log_(components.metadata_log),
      catalog_(components.archive_plane.catalog()),
      leader_({.interval = absl::Milliseconds(components.config.dohle_backup_interval_ms),
               .with_secrets = !components.config.dohle_object_storage_encryption_keys_dir.empty()},
              components.archive_plane.journal(), components.archive_plane.store(), metadata_log_, env),
      link_(kafka::PrivateApi::kRounds, components.services, components.config, env) {
  components.services.Register(kafka::PrivateApi::kRounds, [this](server::PrivateCall call) {
    return server::AsPrivateResult(leader_.Serve(std::move(call.body)));
  });
  if (!components.config.broker_role) return;
  archive::BackupOptions options;
  options.consume_quota =
      std::bind_front(&archive::Tiering::ConsumeCopyQuota, components.archive_plane.tiering());
  options.stored_losses = components.archive_plane.tiering()->options().stored_losses;
  options.report_loss = components.archive_plane.tiering()->options().report_loss;
  // With a short window, the default ages would keep removed records in the bucket for many windows.
  const absl::Duration window = absl::Milliseconds(components.config.dohle_backup_retention_ms);
  options.max_prefix_age = std::min(options.max_prefix_age, window);
  options.max_shared_age = std::min(options.max_shared_age, window / 2);
  options.cleaner_wait = std::min(options.cleaner_wait, window / 2);
  uploader_.emplace(std::move(options), env, components.partitions, catalog_,
                    components.archive_plane.store());
  archive::RoundMember::Parts parts{
      .send = std::bind_front(&PrivateLink::Send, &link_),
      .producers = std::bind_front(&coordinator::TransactionCoordinator::Producers, &components.transactions),
      .gate = components.gate,
      .source = *uploader_,
      .catalog = catalog_,
      .partitions = components.partitions,
      .metrics = metrics_,
      .retention =
          [live = &components.live_config] {
            return archive::RetentionDefaults::Of(live->Current()->config.topic_defaults);
          },
      .before_changes =
          std::bind_front(&ArchivePlane::RecordUploads<archive::BackupChange>, &components.archive_plane)};
  member_.emplace(components.config.node_id, std::move(parts), env);
}

void BackupPlane::Subscribe() {
  metadata_log_.AddQuorumListener(&leader_);
  if (member_) metadata_log_.AddQuorumListener(&link_);
}

void BackupPlane::Start() {
  uploader_->Start();
  member_->Start();
}

env::Task<void> BackupPlane::Stop() {
  leader_.Stop();
  if (!member_) co_return;
  member_->Stop();
  link_.Stop();
  co_await uploader_->Stop();
  co_await member_->Join();
}

}  // namespace dohle
