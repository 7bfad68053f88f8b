// Writes the metrics about the certificates of Clusters, which docs/metrics.md lists. The function keeps no
// state.
#pragma once

#include <map>

#include "operator/api/cluster.h"
#include "operator/k8s/resource.h"
#include "operator/runtime/metrics.h"

namespace dohle {

// Writes a sample for each known time in status.certificates.
void CollectCertificates(const std::map<k8s::ObjectName, api::ClusterStatus>& statuses,
                         runtime::MetricSink& sink);

}  // namespace dohle
