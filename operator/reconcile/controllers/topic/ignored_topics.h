// If a namespace exceeds its limits, the operator ignores some of its Topics and leaves them out of the
// cache. Such a Topic may still own a Kafka topic, which no other Topic may then adopt or delete. This class
// remembers the names of those Kafka topics, so that all other topics are unaffected.
//
// The class stores only hashes, to save memory. A collision can make a query return true wrongly, which only
// postpones an action. The class does no I/O and is not thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "operator/k8s/json.h"

namespace dohle::reconcile {

class IgnoredTopics {
 public:
  // A namespace with this many ignored Topics counts as referring to every topic.
  static constexpr size_t kMaxTopics = 100'000;

  // Records an ignored Topic. `topic` may be the placeholder of an oversized object (k8s/object_filter.h).
  void Add(const k8s::Json& topic);
  // Call this method when the informer has finished listing the namespace `ns`. It forgets the Topics that
  // were not added again since the previous list.
  void OnListed(const std::string& ns);

  // Returns true if an ignored Topic in `ns` may refer to a topic `name` in any Kafka cluster.
  bool MayName(const std::string& ns, const std::string& name) const;
  // Like MayName(), but the ignored Topic must also have `cluster_id` in its status.
  bool MayOwn(const std::string& ns, const std::string& name, const std::string& cluster_id) const;

 private:
  class Hashes {
   public:
    void Add(const std::string& key);
    void Age();
    bool MayContain(const std::string& key) const;

   private:
    absl::flat_hash_set<size_t> recent_, earlier_;
  };
  struct OfNamespace {
    Hashes names, claims;
  };

  std::map<std::string, OfNamespace> namespaces_;
};

}  // namespace dohle::reconcile
