#include "lib/kafka/client/serving_brokers.h"

#include "lib/kafka/client/cluster_admin.h"

namespace dohle::kafka::client {

env::Task<StatusOr<ClusterView>> ServingBrokers(ClusterClient& client) {
  StatusOr<ClusterView> view = co_await client.RefreshView();
  if (!view.ok() || view->brokers.size() <= 1) co_return view;
  ClusterAdmin admin(client);
  const StatusOr<ClusterDescription> described = co_await admin.DescribeCluster();
  if (!described.ok()) co_return view;
  for (const BrokerDescription& broker : described->brokers) {
    if (broker.fenced)
      std::erase_if(view->brokers, [&](const BrokerAddress& listed) { return listed.id == broker.id; });
  }
  co_return view;
}

}  // namespace dohle::kafka::client
