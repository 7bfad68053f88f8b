// Separates the local bytes that are already in the object store from those that are not. Uploaded bytes are
// only a cache: a move does not copy them, and a broker drops them when its volume fills. Planners must
// therefore ignore them. The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>

#include "operator/api/cluster.h"
#include "operator/reconcile/common/kafka/topology.h"
#include "operator/reconcile/observe/scraping/cluster_sample.h"
#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// The current reports of the brokers about tiering. It is cheap to copy.
struct TieringReports {
  bool enabled = false;       // False for a cluster without object storage. The other fields are then empty.
  int64_t segment_bytes = 0;  // The size at which a tiered partition rolls and uploads a segment.
  std::map<NodeId, std::shared_ptr<const BrokerPage>> pages;  // A broker that did not respond has no entry.
};

// Returns the reports of the ready brokers among `pods`, taken from their metrics in `sample`. If `sample` is
// null or has expired, the result has no reports.
TieringReports TieringReportsOf(const api::ClusterSpec& spec, const SampleRef& sample, env::MonotonicTime now,
                                std::span<const PodState> pods);

// Subtracts the uploaded bytes from the partitions of `topology`, and sets all of its fields
// `droppable_bytes`, `droppable_unknown` and `tail_bytes`. Call it at most once for each topology.
void DiscountUploadedBytes(const TieringReports& reports, Topology* topology);

}  // namespace dohle::reconcile
