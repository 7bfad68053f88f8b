#include "cli/configs/propagation.h"

#include "lib/kafka/client/serving_brokers.h"

namespace dohle::cli {

void AwaitOnBrokers(Session& session, const std::function<StatusOr<bool>(NodeId broker)>& shows_change) {
  const StatusOr<kafka::client::ClusterClient*> client = session.Connect();
  if (!client.ok()) return;
  const auto view = session.Wait(kafka::client::ServingBrokers(**client));
  if (!view.ok()) return;
  const env::Clock& clock = session.env().clock;
  const env::MonotonicTime deadline = clock.Now() + absl::Seconds(2);
  for (const kafka::client::BrokerAddress& broker : view->brokers) {
    while (clock.Now() < deadline && !shows_change(broker.id).value_or(true))
      session.Sleep(absl::Milliseconds(20));
  }
}

}  // namespace dohle::cli
