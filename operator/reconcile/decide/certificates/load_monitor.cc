#include "operator/reconcile/decide/certificates/load_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/str_split.h"
#include "lib/base/backoff.h"
#include "lib/env/for_each_bounded.h"
#include "lib/http/http_client.h"
#include "operator/k8s/requests.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

constexpr size_t kConcurrentChecks = 16;
// The kubelet may react to the changed annotation before it has seen the new Secret, so the monitor changes
// the annotation repeatedly. The first interval is longer than the two seconds in which a broker notices new
// files.
constexpr Backoff kRefreshBackoff{absl::Seconds(3), absl::Minutes(10)};
// Even without a request, the kubelet refreshes a volume within this time.
constexpr absl::Duration kMaxLoadTime = absl::Minutes(3);

env::Task<StatusOr<std::string>> FetchCertificatesPage(env::Transport* transport, env::Executor* executor,
                                                       std::string pod_ip) {
  const env::Endpoint endpoint{std::move(pod_ip), static_cast<uint16_t>(api::kMetricsPort)};
  const http::HttpGetOptions options;
  StatusOr<http::HttpClientResponse> page =
      co_await http::HttpGet(*transport, *executor, endpoint, "/certificates", options);
  if (!page.ok()) co_return page.status();
  if (page->status != 200) co_return UnavailableError("HTTP status {}", page->status);
  co_return std::move(page->body);
}

std::string JoinFingerprints(const std::vector<pki::Certificate>& certificates) {
  std::string text;
  for (const pki::Certificate& certificate : certificates)
    text += (text.empty() ? "" : ",") + certificate.fingerprint;
  return text;
}

}  // namespace

CertificatesFetcher MakeHttpCertificatesFetcher(env::Transport& transport, env::Executor& executor) {
  return std::bind_front(FetchCertificatesPage, &transport, &executor);
}

FileFingerprints FingerprintsOf(const NodeFiles& files) {
  FileFingerprints result;
  if (files.node) result.emplace(resources::kNodeKeyStore, JoinFingerprints(files.node->identity.chain));
  if (files.listener)
    result.emplace(resources::kListenerKeyStore, JoinFingerprints(files.listener->identity.chain));
  result.emplace(resources::kClusterTrustStore, JoinFingerprints(files.trust_stores[kClusterCa]));
  result.emplace(resources::kClientsTrustStore, JoinFingerprints(files.trust_stores[kClientsCa]));
  return result;
}

bool PageMatches(std::string_view page, const FileFingerprints& expected) {
  const std::vector<std::string> lines = absl::StrSplit(std::string(page), '\n', absl::SkipEmpty());
  return std::ranges::all_of(lines, [&](const std::string& line) {
    // The fields are the listener, the kind of store, the fingerprints and the name of the file.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(' ', 3));
    if (fields.size() != 4) return false;
    const auto file = expected.find(fields[3]);
    return file == expected.end() || file->second == fields[2];
  });
}

void LoadMonitor::Track(const std::vector<PodState>& pods, FileFingerprints expected) {
  const bool changed = expected != expected_;
  std::map<std::string, Node> nodes;
  for (const PodState& pod : pods) {
    const auto known = nodes_.find(pod.uid);
    Node node = known == nodes_.end() ? Node() : known->second;
    if (changed) {
      node = Node{
          .ever_loaded = node.ever_loaded, .behind = !expected_.empty(), .stale_since = node.stale_since};
    }
    if (std::exchange(node.restarts, pod.restarts) != pod.restarts) node.loaded = false;
    nodes[pod.uid] = node;
  }
  nodes_ = std::move(nodes);
  expected_ = std::move(expected);
  if (changed) changed_at_ = clock_.Now();
}

env::Task<void> LoadMonitor::Check(k8s::ObjectName name, const PodState* pod, bool thorough) {
  Node& node = nodes_.at(pod->uid);
  if (node.loaded) co_return;
  if (!pod->pod_ip.empty() && (pod->ready || (thorough && pod->phase == "Running"))) {
    const StatusOr<std::string> page = co_await fetch_(pod->pod_ip);
    if (page.ok() && PageMatches(*page, expected_)) {
      node = Node{.restarts = node.restarts, .loaded = true, .ever_loaded = true};
      co_return;
    }
    if (!page.ok()) node.stale_since.reset();
    if (page.ok() && !node.stale_since) node.stale_since = clock_.Now();
    node.behind = node.behind || page.ok();
  }
  if (!node.behind || pod->deleting || clock_.Now() < node.next_refresh) co_return;
  node.next_refresh = clock_.Now() + kRefreshBackoff.Delay(node.refreshes++);
  const k8s::ObjectMeta meta{name, pod->uid};
  // An error is ignored, because it only delays the refresh of the volume.
  const Status patched = co_await k8s::SetAnnotation(
      &client_, k8s::kPods, meta, resources::kRefreshAnnotation, k8s::FormatMicroTime(clock_.WallTimeMs()));
  patched.IgnoreError();
}

env::Task<LoadState> LoadMonitor::Observe(std::string ns, std::vector<PodState> pods,
                                          FileFingerprints expected, bool thorough) {
  LoadState state;
  if (!fetch_) co_return state;
  std::erase_if(pods, [](const PodState& pod) { return !pod.has_certificates || pod.node.empty(); });
  Track(pods, std::move(expected));
  const auto check = [&](size_t i) { return Check({ns, pods[i].name}, &pods[i], thorough); };
  co_await env::ForEachBounded(pods.size(), kConcurrentChecks, check);
  const env::MonotonicTime now = clock_.Now();
  for (const PodState& pod : pods) {
    const Node& node = nodes_.at(pod.uid);
    if (node.loaded) continue;
    if (!pod.ready) {
      state.obstacle = fmt::format(
          "the Pod {} is not ready and has not confirmed the new files; repair or stop its node", pod.name);
    } else if (state.obstacle.empty()) {
      state.obstacle = fmt::format("the Pod {} has not confirmed the new files yet", pod.name);
    }
    state.expects_progress = now - changed_at_ < kMaxLoadTime;
    if (!pod.ready || !node.stale_since) continue;
    if (now - *node.stale_since >= kMaxLoadTime) {
      state.stuck.push_back(pod.name);
    } else if (!node.ever_loaded) {
      state.starting.push_back(pod.name);
    }
  }
  co_return state;
}

}  // namespace dohle::reconcile
