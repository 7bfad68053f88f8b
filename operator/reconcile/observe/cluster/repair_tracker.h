// Remembers which brokers of one Cluster have reported damaged replicas in their metrics. If the metrics of
// such a broker cannot be read later, the broker still counts as damaged, because nothing shows that its
// repair has finished. The class does no I/O and is not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/observe/scraping/cluster_sample.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

class RepairTracker {
 public:
  // A ready broker is reported once its metrics have been missing for this long. A shorter gap is normal,
  // because the latest sample does not yet include a broker that has just become ready.
  static constexpr absl::Duration kMaxPageGap = absl::Seconds(30);

  // Both lists contain only ready brokers.
  struct Findings {
    std::vector<NodeId> damaged;  // The last page from the current container has reported damage.
    std::vector<NodeId> unknown;  // The samples have lacked the page for more than kMaxPageGap.
  };

  // Records the latest sample of the brokers in `pods`. It may have expired or have been passed before.
  Findings Update(const ClusterSample& sample, const std::vector<PodState>& pods) {
    Findings findings;
    for (const PodState& pod : pods) {
      Broker& known = brokers_[pod.id];
      if (known.uid != pod.uid || known.started_ms != pod.started_ms)
        known = Broker{pod.uid, pod.started_ms, false, std::nullopt};
      if (!pod.ready) {
        known.missing_since.reset();
        continue;
      }
      if (const auto entry = sample.brokers.find(pod.pod_ip); entry != sample.brokers.end()) {
        known.damaged = entry->second.page->has_damaged_replicas;
        known.missing_since.reset();
      } else if (!known.missing_since) {
        known.missing_since = sample.time;
      } else if (sample.time - *known.missing_since > kMaxPageGap) {
        findings.unknown.push_back(pod.id);
      }
      if (known.damaged) findings.damaged.push_back(pod.id);
    }
    return findings;
  }

 private:
  struct Broker {
    std::string uid;
    int64_t started_ms = 0;
    bool damaged = false;
    std::optional<env::MonotonicTime> missing_since;
  };
  std::map<NodeId, Broker> brokers_;
};

}  // namespace dohle::reconcile
