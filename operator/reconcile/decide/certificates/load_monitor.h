// Observes whether the nodes of a Cluster have loaded the current content of their Secret.
//
// The kubelet refreshes a Secret volume about once a minute, but also whenever the Pod changes. To speed up
// the refresh, the monitor changes an annotation of each Pod that still has old files. It queries a node
// until the node is up to date, and again only after the node has restarted or the Secret has changed.
//
// LoadMonitor is not thread-safe. It must be used on one executor, and its tasks must not overlap.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/executor.h"
#include "lib/env/task.h"
#include "lib/env/transport.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/decide/certificates/node_files.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// Returns the page /certificates of the node at a Pod's address (see docs/security/tls.md). The page is served
// without TLS, so it can be read even if all certificates have expired.
using CertificatesFetcher = std::function<env::Task<StatusOr<std::string>>(std::string pod_ip)>;

// Returns a CertificatesFetcher that uses HTTP. Both arguments must outlive the result.
CertificatesFetcher MakeHttpCertificatesFetcher(env::Transport& transport, env::Executor& executor);

// Maps the name of each file in the nodes' Secret to the comma-separated fingerprints of its certificates.
using FileFingerprints = std::map<std::string, std::string, std::less<>>;
FileFingerprints FingerprintsOf(const NodeFiles& files);

// Returns true if `page` is well-formed, and no file on it differs from the file of that name in `expected`. A
// node lists only the files that it uses, and it omits their directories.
bool PageMatches(std::string_view page, const FileFingerprints& expected);

struct LoadState {
  // A clause that names a node that may still have older files. It is empty if there is none.
  std::string obstacle;
  // The ready Pods that have had outdated files ever since they started. Their certificate may not include
  // their own host name yet.
  std::vector<std::string> starting;
  // The ready Pods that have had older files for so long that something must be wrong.
  std::vector<std::string> stuck;
  bool expects_progress = false;  // True if the files have changed recently, and a node has yet to load them.
};

class LoadMonitor {
 public:
  // `client` and `clock` must outlive the monitor. If `fetch` is empty, all nodes count as up to date.
  LoadMonitor(k8s::Client& client, const env::Clock& clock, CertificatesFetcher fetch)
      : client_(client), clock_(clock), fetch_(std::move(fetch)) {}

  // Compares the nodes in `pods`, which are in the namespace `ns`, with `expected`. A node without a scheduled
  // Pod is up to date, because it will mount the current Secret. Pods that are not ready are queried only if
  // `thorough` is true, because they may not respond.
  env::Task<LoadState> Observe(std::string ns, std::vector<PodState> pods, FileFingerprints expected,
                               bool thorough);

 private:
  struct Node {
    int64_t restarts = 0;
    bool loaded = false;                            // True if the node has reported the expected files.
    bool ever_loaded = false;                       // True if it has done that for any version of the files.
    bool behind = false;                            // True if its volume is known to have had older files.
    std::optional<env::MonotonicTime> stale_since;  // Set while the node reports other files.
    env::MonotonicTime next_refresh;
    int refreshes = 0;
  };

  // Brings `nodes_` in line with the Pods and the expected files.
  void Track(const std::vector<PodState>& pods, FileFingerprints expected);
  env::Task<void> Check(k8s::ObjectName name, const PodState* pod, bool thorough);

  k8s::Client& client_;
  const env::Clock& clock_;
  const CertificatesFetcher fetch_;
  FileFingerprints expected_;
  env::MonotonicTime changed_at_;
  std::map<std::string, Node> nodes_;  // The key is the UID of the Pod.
};

}  // namespace dohle::reconcile
