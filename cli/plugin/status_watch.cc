#include "cli/plugin/status_watch.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "cli/plugin/cluster_progress.h"
#include "cli/plugin/plugin.h"
#include "lib/env/sleep.h"
#include "operator/k8s/object.h"

namespace dohle::plugin {
namespace {

using k8s::Json;

// A status becomes stale without any event, so the Cluster is read again after this time without one. That
// also detects a connection that has silently died.
constexpr absl::Duration kMaxSilence = absl::Seconds(10);
constexpr absl::Duration kRetryDelay = absl::Seconds(1);

class StatusWatcher {
 public:
  StatusWatcher(k8s::Client& client, const env::Clock& clock, k8s::ObjectName name, WatchOutput output)
      : client_(client), clock_(clock), name_(std::move(name)), output_(std::move(output)) {}

  env::Task<Status> Run() {
    while (!output_closed_) {
      StatusOr<Json> read = co_await GetCluster(&client_, name_);
      const Status& error = read.status();
      if (read.ok()) {
        cluster_ = *std::move(read);
        Show("");
        co_await FollowEvents();
      } else if (cluster_.is_null() || absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error)) {
        co_return error;
      } else if (absl::IsNotFound(error)) {
        output_.write(fmt::format("The Cluster {} was deleted.\n", ToString(name_)));
        break;
      } else {
        Show(fmt::format("The status may be out of date, because the API server does not respond: {}",
                         Message(error)));
      }
      co_await env::Sleep(kRetryDelay);
    }
    co_return OkStatus();
  }

 private:
  void Show(const std::string& problem) {
    const Json cluster = WithLocalHeartbeat(cluster_, client_.ServerClockOffsetMs());
    const std::string text = display_.Update(cluster, problem, clock_.WallTimeMs(), output_.screen());
    if (!text.empty() && !output_.write(text)) output_closed_ = true;
  }

  // Shows each change until the watch ends or falls silent. Errors are left to the next read in Run(), so a
  // user who may not watch Clusters still sees the changes.
  env::Task<void> FollowEvents() {
    k8s::WatchOptions options;
    options.ns = name_.ns;
    options.selector.fields = "metadata.name=" + name_.name;
    const auto watch = co_await client_.StartWatch(k8s::kClusters, options);
    while (watch.ok() && !output_closed_) {
      const StatusOr<k8s::WatchEvent> event = co_await (*watch)->Next(kMaxSilence);
      if (!event.ok() || event->type == k8s::WatchEvent::Type::kDeleted) break;
      if (event->type == k8s::WatchEvent::Type::kBookmark) continue;
      cluster_ = *event->object;
      Show("");
    }
  }

  k8s::Client& client_;
  const env::Clock& clock_;
  const k8s::ObjectName name_;
  const WatchOutput output_;
  WatchDisplay display_;
  Json cluster_;  // The latest known state. It is null until the first read has succeeded.
  bool output_closed_ = false;
};

}  // namespace

env::Task<Status> WatchStatus(k8s::Client* client, const env::Clock* clock, k8s::ObjectName name,
                              WatchOutput output) {
  StatusWatcher watcher(*client, *clock, std::move(name), std::move(output));
  co_return co_await watcher.Run();
}

}  // namespace dohle::plugin
