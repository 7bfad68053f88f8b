#include "cli/ui/collector.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/link/link_status.h"
#include "cli/plugin/cluster_progress.h"
#include "cli/plugin/events.h"
#include "cli/plugin/plugin.h"
#include "cli/ui/snapshot.h"
#include "lib/base/check.h"
#include "lib/env/sleep.h"
#include "lib/kafka/replica_id.h"
#include "operator/k8s/requests.h"

namespace dohle::ui {
namespace {

constexpr absl::Duration kMinRefreshPause = absl::Seconds(1);
constexpr absl::Duration kMaxRefreshPause = absl::Seconds(5);
// The page shows a part as unknown if its collection began longer ago than this.
constexpr absl::Duration kMaxPartAge = absl::Seconds(25);
constexpr absl::Duration kBrokerPatience = absl::Seconds(3);
constexpr absl::Duration kPageRequestTimeout = absl::Seconds(5);
constexpr absl::Duration kRefreshPoll = absl::Milliseconds(50);
// There may be thousands of Topics, so the pause between two lists grows with their number.
constexpr absl::Duration kListPausePerTopic = absl::Milliseconds(5);
constexpr int kRefreshPolls = 20;
constexpr int kMaxRecordReads = 2;

}  // namespace

Collector::Collector(env::Env& env, kafka::health::Deployment deployment, std::optional<cli::ClusterApi> api,
                     std::unique_ptr<decode::RegistryClient> registry)
    : env_(env), started_(env.clock.Now()), deployment_(std::move(deployment)), api_(std::move(api)) {
  observation_.status = absl::UnavailableError("the brokers have not been contacted yet");
  if (registry != nullptr) decoder_.emplace(std::move(registry), env.clock);
}

void Collector::SetAccess(const StatusOr<cli::Access>& access) {
  DOHLE_CHECK(client_ == nullptr);
  if (!access.ok()) {
    observation_.status = access.status();
    return;
  }
  // The session's client would wait half a minute for a frozen broker, and its first failure is final.
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = kafka::kMonitorClientId;
  options.connection.request_timeout = kPageRequestTimeout;
  options.max_backoff = kMinRefreshPause;
  client_ = std::make_shared<kafka::client::ClusterClient>(*access->transport, *env_.executors[0],
                                                           access->bootstrap, options);
  observer_.emplace(client_);
  meter_.emplace(client_, env_.clock);
}

env::Task<std::string> Collector::Snapshot() {
  for (Part* part : {&cluster_, &lag_, &link_, &operator_}) {
    if (!part->running && env_.clock.Now() >= part->due) env::Spawn(*env_.executors[0], Refresh(part));
  }
  for (int i = 0;
       i < kRefreshPolls && (cluster_.running || lag_.running || link_.running || operator_.running); ++i)
    co_await env::Sleep(kRefreshPoll);
  co_return fmt::format(
      R"({{"name":{},"namespace":{},"managed":{},"cluster":{},"lag":{},"link":{},"operator":{}}})",
      Quoted(api_ ? api_->cluster : observation_.cluster_id),
      Quoted(api_ && api_->local_directory.empty() ? api_->ns : ""), api_.has_value(), JsonOf(cluster_),
      JsonOf(lag_), JsonOf(link_), JsonOf(operator_));
}

env::Task<void> Collector::Refresh(Part* part) {
  DOHLE_CHECK(!part->running);
  part->running = true;
  const env::MonotonicTime began = env_.clock.Now();
  part->json = co_await (this->*part->collect)();
  part->began = began;
  part->ended = env_.clock.Now();
  // A cluster that responds slowly is asked less often.
  part->due = part->ended + std::clamp(2 * (part->ended - began), kMinRefreshPause, kMaxRefreshPause);
  part->running = false;
}

std::string Collector::JsonOf(const Part& part) const {
  if (part.json.empty() || env_.clock.Now() - part.began > kMaxPartAge) return "null";
  // The page computes rates from this time, so it must not jump as the wall clock may. It is the end,
  // because an observation reads the offsets last.
  return fmt::format(R"({{"time":{},"data":{}}})", absl::ToInt64Milliseconds(part.ended - started_),
                     part.json);
}

env::Task<std::string> Collector::CollectCluster() {
  if (observer_) observation_ = co_await observer_->Observe(kBrokerPatience);
  co_return ClusterJson(observation_, deployment_);
}

env::Task<std::string> Collector::CollectLag() {
  if (!meter_) co_return std::string();
  const kafka::lag::ClusterLag lag = co_await meter_->Measure(kBrokerPatience);
  measured_ = lag.snapshot;
  co_return LagJson(lag);
}

env::Task<std::string> Collector::Group(std::string id) {
  const std::shared_ptr<const kafka::lag::LagSnapshot> snapshot = measured_;
  if (snapshot == nullptr || env_.clock.Now() - lag_.began > kMaxPartAge)
    co_return ErrorJson("The lag is unknown at the moment.");
  const std::vector<kafka::lag::GroupLag> groups = kafka::lag::LagByGroup(*snapshot);
  const auto lag = std::ranges::find(groups, id, [](const auto& entry) { return entry.group->group; });
  if (lag == groups.end()) co_return ErrorJson("The last measurement of the lag has no such group.");
  kafka::client::GroupAdmin admin(*client_);
  std::string type(kafka::lag::GroupTypeName(lag->group->type));
  const auto described = co_await admin.DescribeMembers(std::move(id), std::move(type));
  co_return GroupDetailsJson(*lag, described);
}

env::Task<std::string> Collector::CollectLink() {
  if (client_ == nullptr) co_return std::string();
  const StatusOr<link::LinkStatus> status = co_await link::Call(*client_, link::Request());
  co_return status.ok() ? cli::Render(cli::LinkReport(*status), /*json=*/true)
                        : ErrorJson(Message(status.status()));
}

env::Task<std::string> Collector::CollectOperator() {
  if (!api_) co_return std::string();
  const k8s::ObjectName name{api_->ns, api_->cluster};
  const StatusOr<k8s::Json> cluster = co_await plugin::GetCluster(api_->client, name);
  if (!cluster.ok()) co_return ErrorJson(Message(cluster.status()));
  const auto events = co_await plugin::ListClusterEvents(api_->client, name);
  if (env_.clock.Now() >= topics_due_) {
    const k8s::ListOptions options{.ns = name.ns};
    const StatusOr<std::vector<k8s::Json>> topics =
        co_await k8s::ListAll(api_->client, k8s::kTopics, options);
    key_order_json_ = topics.ok() ? KeyOrderJson(*topics, name.name) : "null";
    if (topics.ok()) topics_due_ = env_.clock.Now() + kListPausePerTopic * std::ssize(*topics);
  }
  co_return OperatorJson(plugin::WithLocalHeartbeat(*cluster, api_->client->ServerClockOffsetMs()), events,
                         env_.clock.WallTimeMs(), key_order_json_);
}

env::Task<std::string> Collector::Records(RecordQuery query) {
  if (record_reads_ == kMaxRecordReads) co_return ErrorJson("Other records are being read. Try again.");
  // The leaders come from the last observation, because a Metadata request for one topic may create it.
  std::vector<kafka::client::PartitionWithLeader> partitions;
  for (const kafka::health::Topic& topic : observation_.topics) {
    if (topic.name != query.topic) continue;
    for (const kafka::health::Partition& partition : topic.partitions) {
      if (query.partition.value_or(partition.index) != partition.index) continue;
      // Waiting for a silent leader would leave no time for the other partitions.
      const bool silent =
          StateOf(observation_, topic, partition) == kafka::health::PartitionState::kLeaderSilent;
      partitions.push_back({topic.name, partition.index, silent ? kNoNode : partition.leader});
    }
  }
  if (partitions.empty())
    co_return ErrorJson("The last observation of the cluster has no such topic or partition.");
  DOHLE_CHECK(client_ != nullptr);
  ++record_reads_;
  decode::RecordDecoder* const decoder = decoder_ ? &*decoder_ : nullptr;
  std::string json =
      co_await SampleRecords(client_.get(), &env_.clock, decoder, std::move(partitions), query.offset);
  --record_reads_;
  co_return json;
}

}  // namespace dohle::ui
