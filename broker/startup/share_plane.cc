#include "broker/startup/share_plane.h"

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "broker/replica/partition/partition_registry.h"
#include "broker/server/adapters/deleted_topics.h"
#include "broker/server/config/internal_topics.h"
#include "broker/server/handlers/log_offset_apis.h"
#include "broker/server/handlers/share_state_apis.h"
#include "broker/server/metrics/catalogue.h"
#include "broker/server/node/auto_topic_creation.h"
#include "lib/env/limited_log.h"

namespace dohle {
namespace {

env::Task<void> PruneShareStateLog(const replica::PartitionRegistry* partitions, PartitionIndex index,
                                   LeaderEpoch epoch, Offset offset) {
  const auto partition = partitions->Find(server::kShareGroupStateTopic, index);
  if (partition == nullptr) co_return;
  const replica::PartitionSummary summary = co_await partition->Summarize();
  if (!summary.leader || summary.leader_epoch != epoch || offset <= summary.log_start_offset) co_return;
  // The followers adopt the new start with their next fetch, and nothing needs to wait for that.
  const StatusOr<Offset> pruned = co_await partition->DeleteRecordsBefore(offset, absl::ZeroDuration());
  if (pruned.ok() || absl::IsDeadlineExceeded(pruned.status())) co_return;
  log::LimitedWarning("coordinator", "Cannot remove the old records of {}, and will try again: {}",
                      ToString(partition->name()), Message(pruned.status()));
}

}  // namespace

SharePlane::SharePlane(env::Env& env, Components components, const Uuid& incarnation_id)
    : components_(components),
      config_(components.config.startup_config()),
      partitions_(config_.config.node_id, components.partitions, components.metadata),
      log_(components.partitions, components.topic_metrics, env.clock, env.blocking_pool,
           server::kShareGroupStateTopic),
      leadership_(server::kShareGroupStateTopic, config_.config.node_id, incarnation_id),
      coordinator_(config_.config,
                   {env.clock, env.blocking_pool, log_,
                    [cache = &components.metadata](const TopicId& topic, PartitionIndex partition) {
                      return server::HasPartition(*cache->Current(), topic, partition);
                    },
                    std::bind_front(&PruneShareStateLog, &components.partitions), env.executors,
                    std::min(coordinator::ShareCoordinator::kDefaultMaxBytes,
                             static_cast<size_t>(config_.config.max_state_budget_bytes()))}),
      channel_(config_.config.node_id, env),
      persister_({config_.config.node_id, config_.config.listeners.inter_broker_listener, env.clock,
                  components.metadata, coordinator_, channel_,
                  [this] {
                    return server::CreateTopicsAutomatically(config_, components_.controller,
                                                             {std::string(server::kShareGroupStateTopic)});
                  }}),
      dead_letters_(env, {components.config, components.metadata, components.controller, components.workers}),
      leader_context_{config_.config.node_id,
                      env.clock,
                      persister_,
                      dead_letters_,
                      std::bind_front(&server::FindOffsetOfTime, partitions_, std::ref(components.workers),
                                      std::cref(env.clock)),
                      std::min(server::ShareLeaderContext::kDefaultMaxMemoryBytes,
                               config_.config.max_state_budget_bytes())},
      sessions_(std::make_shared<server::ShareSessions>(
          static_cast<size_t>(config_.config.group_share_max_share_sessions))) {}

void SharePlane::AddApis(server::ApiTable& table) {
  server::AddShareStateApis(table, coordinator_);
  server::AddShareFetchApis(table, {components_.config, partitions_, components_.metadata, *sessions_,
                                    leaders_, components_.topic_metrics, leader_context_.clock});
}

env::Task<std::string> SharePlane::Scrape() {
  const coordinator::ShareCoordinatorStats stats = co_await coordinator_.Stats();
  metrics::Exposition out;
  server::WriteMetric(out, "dohle_share_coordinator_memory_bytes", stats.memory_bytes);
  server::WriteMetric(out, "dohle_share_coordinator_memory_limit_bytes", stats.memory_limit_bytes);
  server::WriteMetric(out, "dohle_share_coordinator_memory_refusals_total", stats.memory_refusals);
  server::WriteMetric(out, "dohle_share_coordinator_share_partitions", stats.share_partitions);
  server::WriteMetric(out, "dohle_share_coordinator_unreadable_records_total", stats.unreadable_records);
  leaders_.WriteMetrics(*components_.metadata.Current(), out);
  sessions_->WriteMetrics(out);
  co_return out.Take();
}

env::Task<void> SharePlane::Publish(const metadata::MetadataUpdate& update) {
  leadership_.Apply(update, coordinator_);
  std::vector<TopicId> deleted;
  for (const auto& [id, name] : server::DeletedTopicsOf(update)) deleted.push_back(id);
  if (!deleted.empty()) coordinator_.OnTopicsDeleted(deleted);
  channel_.DisconnectFencedBrokers(*update.after);
  dead_letters_.DisconnectFencedBrokers(*update.after);
  co_return;
}

env::Task<void> SharePlane::StopPersister() {
  persister_.Stop();
  co_await channel_.Stop();
  co_await dead_letters_.Stop();
}

env::Task<void> SharePlane::Stop() {
  co_await coordinator_.Stop();
  co_await leaders_.Stop();
  co_await persister_.Join();
}

}  // namespace dohle
