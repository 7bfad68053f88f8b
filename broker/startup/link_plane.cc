#include "broker/startup/link_plane.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/archive/catalog/restore_state.h"
#include "broker/server/metrics/catalogue.h"
#include "broker/server/node/auto_topic_creation.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/internal_topics.h"
#include "lib/link/broker_messages.h"

namespace dohle {
namespace {

// The controller responds to a report with this text while a promotion or a failover is pending.
constexpr std::string_view kPendingResponse = "pending";

// Without a status, the families have no series.
void WriteLinkStatus(std::optional<link::LinkStatus> current, metrics::Exposition& out) {
  const bool known = current.has_value();
  const link::LinkStatus status = std::move(current).value_or(link::LinkStatus());
  server::BeginFamily(out, "dohle_link_source_up");
  if (known) out.Sample(metrics::Exposition::LabelViews(), int64_t{status.source_listed});
  server::BeginFamily(out, "dohle_link_topics");
  for (int each = 0; known && each <= static_cast<int>(link::Phase::kNotCopied); ++each) {
    const auto phase = static_cast<link::Phase>(each);
    const int64_t count = std::ranges::count(status.topics, phase, &link::TopicStatus::phase);
    out.Sample({{"phase", link::Name(phase)}}, count);
  }
  server::BeginFamily(out, "dohle_link_problems");
  for (int each = 0; known && each <= static_cast<int>(link::Reason::kSourceWritten); ++each) {
    const auto reason = static_cast<link::Reason>(each);
    const int64_t count = std::ranges::count(status.problems, reason, &link::Problem::reason);
    out.Sample({{"reason", link::Name(reason)}}, count);
  }
  server::BeginFamily(out, "dohle_link_lag_records");
  for (const link::TopicStatus& topic : status.topics) {
    if (topic.lag_records >= 0) out.Sample({{"topic", topic.name}}, topic.lag_records);
  }
  server::BeginFamily(out, "dohle_link_lag_seconds");
  for (const link::TopicStatus& topic : status.topics) {
    if (topic.lag_ms >= 0) out.Sample({{"topic", topic.name}}, static_cast<double>(topic.lag_ms) / 1000);
  }
}

}  // namespace

LinkPlane::LinkPlane(env::Env& env, env::Env& controller_env, Components components, std::string cluster_id)
    : env_(env),
      components_(components),
      config_(components.live_config.startup_config().config),
      access_(env, config_),
      controller_(env,
                  {components.live_config, components.metadata_log.cache(), components.runner, access_,
                   [](const metadata::MetadataImage& image) {
                     return archive::IsRestoreBefore(image, archive::RestorePhase::kFilling);
                   }},
                  std::move(cluster_id)),
      copier_({config_.node_id, static_cast<size_t>(config_.socket_request_max_bytes),
               [this] { return components_.live_config.Current()->config.dohle_link_throttled_rate; },
               std::bind_front(&server::TopicMetricsTable::CountWrite, &components.topic_metrics)},
              env, components.partitions, access_),
      importer_(env, {config_.node_id, components.metadata_log.cache(), access_, components.groups,
                      components.end_offsets,
                      [this] { return components_.live_config.Current()->config.dohle_link_groups; },
                      [this] {
                        return server::CreateTopicsAutomatically(components_.live_config.startup_config(),
                                                                 components_.channel,
                                                                 {std::string(kafka::kConsumerOffsetsTopic)});
                      }}),
      reports_(kafka::PrivateApi::kLinkReport, components.services, config_, controller_env) {
  components.runner.SetReservations(&controller_);
  components.services.Register(kafka::PrivateApi::kLinkReport, std::bind_front(&LinkPlane::Serve, this));
  components.services.Register(kafka::PrivateApi::kLink, std::bind_front(&LinkPlane::Serve, this));
}

void LinkPlane::Start() {
  metadata::MetadataLog& log = components_.metadata_log;
  if (config_.controller_role) log.AddQuorumListener(&controller_);
  if (config_.broker_role) {
    log.AddPublisher(&copier_);
    log.AddPublisher(&importer_);
    log.AddQuorumListener(&reports_);
    copier_.Start();
    importer_.Start();
  }
  log.AddPublisher(this);
}

env::Task<void> LinkPlane::Stop() {
  stop_.Stop();
  reports_.Stop();
  controller_.Stop();
  co_await copier_.Stop();
  co_await importer_.Stop();
}

env::Task<void> LinkPlane::Join() {
  co_await running_.WaitUntilIdle();
  co_await controller_.Join();
  co_await access_.Stop();
}

env::Task<void> LinkPlane::Publish(const metadata::MetadataUpdate& update) {
  if (!update.changes.everything && update.changes.configs.empty()) co_return;
  has_mirrors_ = !link::MirrorNames(*update.after).empty();
  controller_.OnSettingsChanged(has_mirrors_);
  if (has_mirrors_ && config_.broker_role && !stop_.stopped() && !std::exchange(reporting_, true))
    env::Spawn(*env_.executors.front(), ReportLoop(running_.Take()));
}

env::Task<void> LinkPlane::ReportLoop(env::RunningTasks::Hold) {
  while (has_mirrors_ && !stop_.stopped()) {
    link::BrokerReport report;
    report.broker = config_.node_id.value();
    report.topics = co_await copier_.Report();
    report.offsets = importer_.Report();
    const StatusOr<std::string> response = co_await reports_.Send(link::EncodeReport(report));
    if (response.ok()) copier_.OnReported(report.topics);
    if (absl::IsUnimplemented(response.status()))
      log::LimitedWarning("link", "The active controller refuses the reports. {}",
                          Message(response.status()));
    const bool hurries = response.ok() && *response == kPendingResponse;
    (void)co_await stop_.SleepFor(absl::Milliseconds(hurries ? 500 : 1000));
  }
  reporting_ = false;
}

env::Task<StatusOr<std::string>> LinkPlane::Serve(server::PrivateCall call) {
  const env::RunningTasks::Hold running = running_.Take();
  if (call.api == kafka::PrivateApi::kLinkReport) {
    std::optional<link::BrokerReport> report = link::ParseReport(call.body);
    if (!report) co_return absl::InvalidArgumentError("The report about the link is malformed.");
    DOHLE_CO_RETURN_IF_ERROR(co_await controller_.Receive(*std::move(report)));
    co_return std::string(controller_.pending() ? kPendingResponse : "stored");
  }
  // Any client that may describe the cluster gets here, and parsing takes many times the size of the text.
  std::optional<link::Request> request;
  if (call.body.size() <= (call.may_alter ? size_t{4} << 20 : size_t{64} << 10))
    request = link::Parse<link::Request>(call.body);
  if (!request) co_return absl::InvalidArgumentError("The request about the link is malformed or too large.");
  if (request->operation != link::Operation::kStatus && !call.may_alter)
    co_return absl::PermissionDeniedError("Changing the link needs the permission Alter on the cluster.");
  DOHLE_CO_ASSIGN_OR_RETURN(const link::LinkStatus status, co_await controller_.Serve(*std::move(request)));
  co_return link::Encode(status);
}

env::Task<std::string> LinkPlane::Scrape() const {
  metrics::Exposition out;
  server::WriteMetric(out, "dohle_link_copied_bytes_total", copier_.copied_bytes());
  WriteLinkStatus(controller_.CurrentStatus(), out);
  co_return out.Take();
}

}  // namespace dohle
