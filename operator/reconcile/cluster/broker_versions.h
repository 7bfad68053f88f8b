// Caches the versions that the brokers of all Clusters report. A broker is queried once for each start of its
// process, because its version cannot change in between.
//
// BrokerVersions is not thread-safe. It must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "lib/http/http_client.h"
#include "operator/reconcile/state/pod_state.h"

namespace dohle::reconcile {

// Queries the version of the broker at a Pod's address. The result is "" if the broker does not report a
// version. After an error, the query is repeated later.
using VersionFetcher = std::function<env::Task<StatusOr<std::string>>(std::string pod_ip)>;

// Returns a VersionFetcher that uses HTTP. Both arguments must outlive the result.
VersionFetcher MakeHttpVersionFetcher(env::Transport& transport, env::Executor& executor);

// Extracts the version from a response to GET /version. Returns "" unless the response is a short, printable
// word, because the value is copied into the status.
std::string ParseVersionResponse(const http::HttpClientResponse& response);

class BrokerVersions {
 public:
  // If `fetch` is empty, all versions stay unknown.
  explicit BrokerVersions(VersionFetcher fetch) : fetch_(std::move(fetch)) {}

  // Returns the version of each Pod in `pods`, in the same order, with "" for an unknown version. It queries
  // the ready Pods whose version is not cached, one after the other. Pass all Pods of the Cluster, because
  // the cached versions of the others are discarded.
  env::Task<std::vector<std::string>> Get(k8s::ObjectName cluster, std::vector<PodState> pods);
  void Forget(const k8s::ObjectName& cluster) { known_.erase(cluster); }

 private:
  struct CachedVersion {
    std::string pod_uid;
    int64_t restarts = 0;
    std::string version;
  };
  const VersionFetcher fetch_;
  // Keyed by Cluster and then by Pod name.
  std::map<k8s::ObjectName, std::map<std::string, CachedVersion>> known_;
};

}  // namespace dohle::reconcile
