// The types of the fields of Cluster and Topic that hold a map or an arbitrary Kubernetes value.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace dohle::api {

// A map from strings to strings, sorted by key.
using StringPairs = std::vector<std::pair<std::string, std::string>>;

// The labels and annotations that the operator adds to an object.
struct Metadata {
  StringPairs labels, annotations;
  bool operator==(const Metadata&) const = default;
};

// The JSON text of a Kubernetes value that the operator passes on unchanged, such as an affinity or a list of
// tolerations. An empty string means that the value is not set.
using RawJson = std::string;

}  // namespace dohle::api
