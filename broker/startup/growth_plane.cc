#include "broker/startup/growth_plane.h"

#include <functional>
#include <utility>
#include <vector>

#include "broker/controller/key_growth.h"
#include "lib/base/rule.h"

namespace dohle {
namespace {

constexpr absl::Duration kKeyReportInterval = absl::Milliseconds(100);
// The brokers disconnect their clients in waves, because librdkafka refreshes at once only if it has another
// connection.
constexpr int kRefreshWaves = 3;
constexpr absl::Duration kRefreshWaveInterval = absl::Milliseconds(300);

// Returns the topics whose partitions or settings may have changed.
std::set<TopicId> TopicsTouchedBy(const metadata::MetadataUpdate& update) {
  std::set<TopicId> topics;
  if (update.changes.everything) {
    for (const auto& [id, topic] : update.after->topics.by_id) topics.insert(id);
  }
  for (const auto& [id, partitions] : update.changes.partitions) topics.insert(id);
  for (const metadata::ConfigResource& resource : update.changes.configs) {
    if (resource.type != metadata::ConfigResourceType::kTopic) continue;
    if (const metadata::TopicImage* topic = update.after->topics.Find(resource.name))
      topics.insert(topic->id);
  }
  return topics;
}

}  // namespace

GrowthPlane::GrowthPlane(env::Env& env, Components components)
    : env_(env),
      components_(components),
      link_(kafka::PrivateApi::kKeyOrder, components.services, components.config, env) {
  components.services.Register(kafka::PrivateApi::kKeyOrder, std::bind_front(&GrowthPlane::Serve, this));
}

void GrowthPlane::Start() {
  if (!components_.config.broker_role) return;
  components_.metadata_log.AddPublisher(this);
  components_.metadata_log.AddQuorumListener(&link_);
}

void GrowthPlane::Stop() {
  stop_.Stop();
  link_.Stop();
}

env::Task<void> GrowthPlane::RefreshClients(TopicId topic, bool keeps_key_order) const {
  const server::KafkaServer* server = components_.listeners.kafka_server();
  if (server == nullptr || !DOHLE_RULE(refresh_clients)) co_return;
  int rank = 0;
  bool is_last = true;
  for (const auto& [id, broker] : image_->cluster.brokers) {
    if (broker.fenced) continue;
    if (id < components_.config.node_id) ++rank;
    if (id > components_.config.node_id) is_last = false;
  }
  // Without a prepared growth, the broker that a client asks next may need a moment to learn the new count.
  const absl::Duration delay = kRefreshWaveInterval * (rank % kRefreshWaves + (keeps_key_order ? 0 : 1));
  const server::GrownTopic grown{topic, keeps_key_order, is_last};
  co_await server->RefreshClients(grown, delay);
}

env::Task<void> GrowthPlane::Publish(const metadata::MetadataUpdate& update) {
  image_ = update.after;
  const std::set<TopicId> touched = TopicsTouchedBy(update);
  std::vector<std::string> growing;
  for (const TopicId& id : touched) {
    const metadata::TopicImage* topic = update.after->topics.Find(id);
    if (topic == nullptr || stop_.stopped()) continue;
    const metadata::ConfigMap& settings = update.after->configs.Topic(topic->name);
    const bool has_growths = settings.contains(kafka::kGrowthsProperty);
    if (has_growths) unsettled_.insert(id);
    const metadata::TopicImage* before = update.before == nullptr ? nullptr : update.before->topics.Find(id);
    const bool grown = before != nullptr && before->partition_count() < topic->partition_count();
    const auto order = update.after->KeyOrderOf(topic);
    if (grown || (order.has_value() && order->growths.stage() == kafka::KeyGrowth::Stage::kPreparing))
      growing.push_back(topic->name);
    if (!grown) continue;
    components_.readers.OnGrowth(id, topic->name, before->partition_count(), env_.clock.Now());
    co_await RefreshClients(id, has_growths);
  }
  if (!growing.empty()) components_.groups.OnTopicsGrowing(growing);
  if (!unsettled_.empty() && !stop_.stopped() && !std::exchange(reporting_, true))
    env::Spawn(*env_.executors.front(), ReportLoop(running_.Take()));
}

env::Task<controller::KeyReport> GrowthPlane::CollectReport() {
  const metadata::ImagePtr image = image_;
  const std::set<TopicId> topics = std::exchange(unsettled_, {});
  controller::KeyReport report;
  report.broker = components_.config.node_id;
  report.metadata_offset = image->provenance.last_contained_offset;
  for (const TopicId& id : topics) {
    const metadata::TopicImage* topic = image->topics.Find(id);
    const auto order = image->KeyOrderOf(topic);
    if (!order.has_value()) continue;
    const kafka::KeyGrowth::Stage stage = order->growths.stage();
    if (stage != kafka::KeyGrowth::Stage::kDone) unsettled_.insert(id);
    controller::KeyReport::Prepared found;
    for (PartitionIndex index(0); index < PartitionIndex(topic->partition_count()); ++index) {
      const std::shared_ptr<replica::Partition> partition = components_.partitions.Find(id, index);
      if (partition == nullptr) continue;
      const replica::KeyProgress progress = co_await partition->AdvanceKeyGrowth();
      // A leader that is still restoring or rebuilding its log cannot compare it with the barriers yet.
      if (progress.leader_epoch == kNoLeaderEpoch && topic->Partition(index) != nullptr &&
          topic->Partition(index)->leader == report.broker)
        unsettled_.insert(id);
      found.Add({progress.matching_keys, progress.mismatching_producers});
      for (const replica::KeyProgress::Barrier& barrier : progress.barriers) {
        report.barriers.push_back({id, index, progress.leader_epoch, barrier.count, barrier.offset});
        unsettled_.insert(id);
      }
    }
    if (stage == kafka::KeyGrowth::Stage::kPreparing) report.prepared[id] = std::move(found);
  }
  co_return report;
}

env::Task<void> GrowthPlane::ReportLoop(env::RunningTasks::Hold) {
  while (!unsettled_.empty() && !stop_.stopped()) {
    const controller::KeyReport report = co_await CollectReport();
    // The response does not matter, because the report is repeated until the metadata shows its effect.
    if (!report.prepared.empty() || !report.barriers.empty()) (void)co_await link_.Send(report.Encode());
    if (!unsettled_.empty()) (void)co_await stop_.SleepFor(kKeyReportInterval);
  }
  reporting_ = false;
}

env::Task<StatusOr<std::string>> GrowthPlane::Serve(server::PrivateCall call) {
  const env::RunningTasks::Hold running = running_.Take();
  const std::optional<controller::KeyReport> report = controller::KeyReport::Decode(call.body);
  if (!report.has_value()) co_return absl::InvalidArgumentError("The report about a growth is malformed.");
  DOHLE_CO_RETURN_IF_ERROR(co_await components_.controller.ReportKeys(*report));
  co_return std::string("stored");
}

}  // namespace dohle
