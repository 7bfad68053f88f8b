#include "lib/recovery/report_client.h"

#include <algorithm>
#include <map>
#include <utility>

#include "lib/env/for_each_bounded.h"
#include "lib/env/sleep.h"
#include "lib/http/http_client.h"
#include "lib/recovery/proposal.h"

namespace dohle::recovery {
namespace {

constexpr size_t kMaxConcurrentQueries = 64;
constexpr size_t kMaxReportBytes = 4096;
// A node lists its placements only once the quorum has been down for a moment.
constexpr int kPlacementsAttempts = 8;
constexpr absl::Duration kPlacementsRetryDelay = absl::Milliseconds(500);
constexpr absl::Duration kPlacementsTimeout = absl::Seconds(10);

env::Task<void> FetchReport(env::Transport* transport, env::Endpoint endpoint, std::vector<Report>* reports,
                            std::map<std::string, env::Endpoint>* sources) {
  http::HttpGetOptions options;
  options.max_body_bytes = kMaxReportBytes;
  const StatusOr<http::HttpClientResponse> response =
      co_await http::HttpGet(*transport, *env::Executor::Current(), endpoint, "/quorum", options);
  if (!response.ok() || response->status != 200) co_return;
  std::optional<Report> report = ParseReport(response->body);
  if (!report) co_return;
  (*sources)[report->directory] = endpoint;
  reports->push_back(*std::move(report));
}

env::Task<void> FetchPlacements(env::Transport* transport, env::Endpoint endpoint, Report* report,
                                std::function<Status(size_t)> admit) {
  http::HttpGetOptions options;
  options.admit = std::move(admit);
  options.timeout = kPlacementsTimeout;
  // The node may have stopped since its report, and the address of a deleted Pod does not even refuse a connection.
  options.connect_timeout = absl::Seconds(1);
  options.max_body_bytes = kMaxPlacementsBytes;
  for (int attempt = 0; attempt < kPlacementsAttempts; ++attempt) {
    if (attempt > 0) co_await env::Sleep(kPlacementsRetryDelay);
    const StatusOr<http::HttpClientResponse> response =
        co_await http::HttpGet(*transport, *env::Executor::Current(), endpoint, "/replicas", options);
    if (response.ok() && response->status == 200) report->placements = ParsePlacements(response->body);
    if (!response.ok() || response->status != 503) break;
  }
}

}  // namespace

env::Task<std::vector<Report>> FetchReports(env::Transport* transport, std::vector<env::Endpoint> endpoints,
                                            std::function<Status(size_t)> admit) {
  std::vector<Report> reports;
  std::map<std::string, env::Endpoint> sources;  // The keys are the ids of the metadata directories.
  const auto fetch = [&](size_t i) { return FetchReport(transport, endpoints[i], &reports, &sources); };
  co_await env::ForEachBounded(endpoints.size(), kMaxConcurrentQueries, fetch);
  std::ranges::sort(reports, {}, &Report::node);
  if (const StatusOr<Proposal> proposal = Propose(reports, {}, 0); proposal.ok()) {
    const Request& request = proposal->request;
    const auto survivor = std::ranges::find_if(reports, [&](const Report& node) {
      return node.node == request.survivor && node.directory == request.directory;
    });
    co_await FetchPlacements(transport, sources.at(request.directory), &*survivor, admit);
  }
  co_return reports;
}

}  // namespace dohle::recovery
