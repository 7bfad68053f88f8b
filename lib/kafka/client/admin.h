// Admin combines TopicAdmin, GroupAdmin and LogAdmin for callers that need several of them. These classes
// provide typed, batched admin operations for Kafka 3.0 and later. They are not thread-safe, and must be used
// on the executor of their ClusterClient. cluster_admin.h has the operations for brokers and the metadata
// quorum.
//
// A method that takes a list sends as few requests as Kafka's limits allow. It returns one result for each
// item, in the same order. The items must be distinct. Kafka errors are converted to statuses as
// kafka_status.h describes. If a whole request fails, for example with kUnavailable or kDeadlineExceeded, all
// of its items get that status.
#pragma once

#include "lib/kafka/client/group_admin.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/client/topic_admin.h"

namespace dohle::kafka::client {

class Admin : public TopicAdmin, public GroupAdmin, public LogAdmin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  explicit Admin(ClusterClient& client)
      : TopicAdmin(client), GroupAdmin(client), LogAdmin(client), cluster_(client) {}

  // Refreshes the list of brokers and returns it.
  env::Task<StatusOr<ClusterView>> DescribeCluster() { return cluster_.RefreshView(); }

 private:
  ClusterClient& cluster_;
};

}  // namespace dohle::kafka::client
