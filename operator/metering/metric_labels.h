// Builds the labels that identify a cluster or a topic in the operator's metrics. Service discovery puts the
// same labels on the brokers' series. The results refer to the arguments, which must outlive them.
#pragma once

#include <string_view>

#include "operator/runtime/metrics.h"

namespace dohle {

// `key` is "NAMESPACE/CLUSTER", or "NAMESPACE/=" followed by the bootstrap servers. A space and a description
// of the credentials may follow, which are not part of the labels.
inline runtime::MetricLabels ClusterLabels(std::string_view key) {
  const size_t slash = key.find('/');
  std::string_view cluster = key.substr(slash + 1);
  if (cluster.starts_with('=')) cluster.remove_prefix(1);
  cluster = cluster.substr(0, cluster.find(' '));
  return {{"namespace", key.substr(0, slash)}, {"dohle_cluster", cluster}};
}

// Returns `labels` with one more label.
inline runtime::MetricLabels WithLabel(runtime::MetricLabels labels, std::string_view name,
                                       std::string_view value) {
  labels.emplace_back(name, value);
  return labels;
}

inline runtime::MetricLabels TopicLabels(std::string_view key, std::string_view topic) {
  return WithLabel(ClusterLabels(key), "topic", topic);
}

}  // namespace dohle
