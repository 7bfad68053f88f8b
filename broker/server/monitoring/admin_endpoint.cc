#include "broker/server/monitoring/admin_endpoint.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "lib/kafka/restore_properties.h"

namespace dohle::server {
namespace {

http::HttpResponse Text(int status, std::string body) { return {status, std::move(body)}; }

env::Task<http::HttpResponse> RespondWith(std::string line) { co_return Text(200, std::move(line)); }

}  // namespace

StatusOr<std::unique_ptr<AdminEndpoint>> AdminEndpoint::Listen(env::Env& env, const env::Endpoint& endpoint,
                                                               std::string version, http::HttpLimits limits) {
  std::unique_ptr<AdminEndpoint> made(new AdminEndpoint());
  AdminEndpoint* self = made.get();
  self->pool_ = &env.blocking_pool;
  std::vector<http::HttpRoute> routes;
  const auto add_metrics = [&](std::string path, MetricsView view) {
    routes.push_back(
        {std::move(path), [self, view] { return self->Metrics(view); }, http::RouteCost::kExpensive});
  };
  add_metrics("/metrics", MetricsView::kAll);
  add_metrics("/metrics?view=operator", MetricsView::kOperator);
  routes.push_back({"/healthz", [] { return RespondWith("alive\n"); }});
  routes.push_back({"/readyz", [self] { return self->Readiness(); }});
  routes.push_back({"/version", [line = std::move(version) + "\n"] { return RespondWith(line); }});
  routes.push_back({"/certificates", [self] { return self->Certificates(); }});
  routes.push_back({"/quorum", [self] { return self->Quorum(); }});
  routes.push_back({"/replicas", [self] { return self->Replicas(); }, http::RouteCost::kExpensive});
  routes.push_back({"/restore", [self] { return self->Restore(); }});
  auto http = http::HttpServer::Listen(env, endpoint, std::move(routes), limits);
  if (!http.ok()) {
    return MakeStatus(http.status().code(),
                      "Cannot serve metrics and health probes on {}: {}. If several brokers share a machine, "
                      "give each a different metrics.port, or set it to -1 to disable the endpoint.",
                      ToString(endpoint), Message(http.status()));
  }
  made->http_ = std::move(*http);
  return made;
}

void AdminEndpoint::ServeCertificates(std::function<std::string()> page) {
  certificates_page_ = std::move(page);
  has_certificates_ = true;
}

void AdminEndpoint::Ready(std::function<env::Task<std::string>(MetricsView)> scrape,
                          std::function<Status()> check) {
  check_ = std::move(check);
  scrape_ = std::move(scrape);
  ready_ = true;
}

void AdminEndpoint::Stop() {
  ready_ = false;
  http_->Stop();
}

std::string AdminEndpoint::metrics_url() const {
  env::Endpoint local = http_->local();
  if (local.host == "0.0.0.0" || local.host == "::") local.host = "localhost";
  return fmt::format("http://{}/metrics", ToString(local));
}

env::Task<http::HttpResponse> AdminEndpoint::Readiness() {
  if (const std::atomic<bool>* waits = waits_for_sasl_.load(); waits != nullptr && waits->load()) {
    // The text names no setting, because the port needs no login.
    co_return Text(503,
                   "The broker is not ready, because its stored SASL settings are invalid. See its log.\n");
  }
  const Status checked = ready_ && check_ ? check_() : OkStatus();
  if (!checked.ok())
    co_return Text(503, fmt::format("The broker is not ready, because {}.\n", Message(checked)));
  co_return ready_ ? Text(200, "ready\n")
                   : Text(503, "The broker is not ready, because it is starting or stopping.\n");
}

env::Task<http::HttpResponse> AdminEndpoint::Certificates() {
  if (!has_certificates_) co_return Text(503, "The broker has not loaded its certificates yet.\n");
  co_return Text(200, certificates_page_());
}

env::Task<http::HttpResponse> AdminEndpoint::Quorum() {
  std::optional<recovery::Report> report;
  if (quorum_ != nullptr) report = co_await metadata::ReportLog(*quorum_.load());
  if (!report) co_return Text(503, "The metadata log is not open.\n");
  co_return Text(200, Encode(*report));
}

env::Task<http::HttpResponse> AdminEndpoint::Replicas() {
  if (replicas_ == nullptr) co_return Text(503, "The metadata log is not open.\n");
  auto render = [listing = replicas_.load()] { return listing->Page(); };
  StatusOr<std::string> page = co_await env::RunBlocking<StatusOr<std::string>>(*pool_, render);
  if (page.ok()) co_return Text(200, *std::move(page));
  co_return Text(absl::IsUnavailable(page.status()) ? 503 : 500, fmt::format("{}\n", Message(page.status())));
}

env::Task<http::HttpResponse> AdminEndpoint::Restore() {
  const metadata::ImagePtr image = metadata_ == nullptr ? nullptr : metadata_.load()->Current();
  if (image == nullptr || image->features.metadata_version() == 0)
    co_return Text(503, "This node has no metadata yet.\n");
  const metadata::ConfigMap& defaults = image->configs.Find(metadata::ConfigResourceType::kBroker, "");
  const auto state = defaults.find(kafka::kRestoreStateProperty);
  if (state == defaults.end()) co_return Text(404, "This cluster was not restored from a backup.\n");
  co_return Text(200, state->second);
}

env::Task<http::HttpResponse> AdminEndpoint::Metrics(MetricsView view) {
  // The HTTP server renders different routes concurrently. A lane cannot order them, because a scrape enters lanes.
  const auto ended = std::make_shared<env::OneShot<bool>>();
  const std::shared_ptr<env::OneShot<bool>> previous = last_scrape_ended_.exchange(ended);
  if (previous != nullptr) (void)co_await previous->WaitForever();
  http::HttpResponse response = Text(503, "The broker is not ready, because it is starting or stopping.\n");
  if (ready_) {
    response = {.content_type = std::string(http::kMetricsContentType)};
    response.body = co_await scrape_(view);
  }
  ended->Set(true);
  co_return response;
}

}  // namespace dohle::server
