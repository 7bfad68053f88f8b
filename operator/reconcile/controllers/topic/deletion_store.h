// Stores the pending deletions of topics, so that they survive a restart of the operator. In this file, a
// record is one stored PendingDeletion, not a Kafka record.
//
// The records of each namespace are in one ConfigMap in the operator's own namespace, where tenants cannot
// forge them. Each namespace has its own ConfigMap, so that one tenant cannot use up the 1 MiB that another
// needs. Only the elected operator writes the records, and it keeps a copy in memory. If a record is lost or
// unreadable, its topic is not deleted.
//
// The class is not thread-safe and must be used on the executor of its client. Its tasks may overlap.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/controllers/topic/pending_deletion.h"

namespace dohle::reconcile {

class DeletionStore {
 public:
  using Records = std::multimap<std::string, PendingDeletionRef>;  // The key is the name of the Kafka topic.
  using Changes = std::map<std::string, PendingDeletionRef>;  // The key is a topic id. Null removes a record.

  // `client` must outlive the store. `own_ns` is the operator's namespace. `watched` is empty if the
  // operator watches all namespaces. `on_change` is called whenever records() may have changed.
  DeletionStore(k8s::Client& client, std::string own_ns, std::vector<std::string> watched,
                std::function<void()> on_change)
      : client_(client),
        own_ns_(std::move(own_ns)),
        watched_(watched.empty() ? std::vector<std::string>(1) : std::move(watched)),
        on_change_(std::move(on_change)) {}

  // Reads the records from the API server, unless current() is true. Returns the API server's error.
  env::Task<Status> Load();
  // Makes the next Load() read the records again.
  void Invalidate() { current_ = false; }
  // Changes the records of the namespace `ns` atomically. After an error, the changes may or may not have
  // been stored, and current() is false.
  env::Task<Status> Write(std::string ns, Changes changes);

  // Returns true if records() is known to match the stored records.
  bool current() const { return current_; }
  const Records& records() const { return records_; }
  // Returns the values for k8s::ListOptions::ns that cover the watched namespaces.
  const std::vector<std::string>& watched() const { return watched_; }

  // Returns the pending deletion of the Kafka topic to which `topic` refers, or null. `topic_id` is the id of
  // that Kafka topic, or empty if Kafka is unavailable. Without an id, a pending deletion matches if its
  // Topic had the same namespace and the same spec.cluster or spec.bootstrapServers as `topic`.
  PendingDeletionRef Find(const TopicResource& topic, const std::string& topic_id) const;

 private:
  env::Task<void> AwaitTurn();
  env::Task<StatusOr<k8s::Json>> Patch(k8s::ObjectName name, const Changes* changes);
  void AddRecordsOf(const k8s::Json& config_map);

  k8s::Client& client_;
  const std::string own_ns_;
  const std::vector<std::string> watched_;
  const std::function<void()> on_change_;
  Records records_;
  bool current_ = false;
  // True while a request is in progress. Requests run one at a time, so that an old response never replaces a
  // newer one.
  bool busy_ = false;
};

}  // namespace dohle::reconcile
