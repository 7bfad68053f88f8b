#include "lib/recovery/report_client.h"

#include <algorithm>
#include <utility>

#include "lib/env/for_each_bounded.h"
#include "lib/http/http_client.h"

namespace dohle::recovery {
namespace {

constexpr size_t kMaxConcurrentQueries = 64;
constexpr size_t kMaxReportBytes = 4096;

env::Task<void> FetchReport(env::Transport* transport, env::Endpoint endpoint, std::vector<Report>* reports) {
  http::HttpGetOptions options;
  options.max_body_bytes = kMaxReportBytes;
  const StatusOr<http::HttpClientResponse> response =
      co_await http::HttpGet(*transport, *env::Executor::Current(), endpoint, "/quorum", options);
  if (!response.ok() || response->status != 200) co_return;
  if (std::optional<Report> report = ParseReport(response->body)) reports->push_back(*std::move(report));
}

}  // namespace

env::Task<std::vector<Report>> FetchReports(env::Transport* transport, std::vector<env::Endpoint> endpoints) {
  std::vector<Report> reports;
  const auto fetch = [&](size_t i) { return FetchReport(transport, endpoints[i], &reports); };
  co_await env::ForEachBounded(endpoints.size(), kMaxConcurrentQueries, fetch);
  std::ranges::sort(reports, {}, &Report::node);
  co_return reports;
}

}  // namespace dohle::recovery
