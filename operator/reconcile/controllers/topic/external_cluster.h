// Decides whether and how the operator connects to the Kafka cluster in a Topic's spec.bootstrapServers.
//
// The author of a Topic chooses the address, and may be unable to read Secrets. Two checks keep that author
// from misusing the operator: an administrator must have allowed the Topic's namespace, and a Secret with
// credentials must name the servers to which it may be sent.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/controllers/topic/topic_decision.h"

namespace dohle::reconcile {

// This annotation of a Secret lists the servers to which the operator may send its credentials. The value is
// a comma-separated list of host:port addresses.
inline constexpr std::string_view kBootstrapServersAnnotation = "dohle.dev/bootstrap-servers";

// The namespaces whose Topics may use spec.bootstrapServers. The element "*" stands for all namespaces.
using NamespaceAllowList = std::set<std::string, std::less<>>;
inline bool Allows(const NamespaceAllowList& list, std::string_view ns) {
  return list.contains("*") || list.contains(ns);
}

// The class is not thread-safe, and must be used on the executor of its k8s::Client.
class ExternalCluster {
 public:
  // The Secrets are read again when the last result is this old.
  static constexpr absl::Duration kSecretsMaxAge = absl::Seconds(5);

  // `topic` is any Topic with the servers and the credentials. `client` and `clock` must outlive this object.
  ExternalCluster(k8s::Client& client, const env::Clock& clock, const TopicResource& topic,
                  const NamespaceAllowList& allowed);

  // Updates cluster() from the Secrets. If the API server fails, credentials that were read before stay in
  // use. It reads nothing for a namespace that is not allowed. Calls must not overlap.
  env::Task<void> Refresh();
  // Returns the cluster in the state kReady, kNotAllowed or kNoCredentials.
  const KafkaCluster& cluster() const { return cluster_; }

 private:
  // Returns kFailedPrecondition if a Secret is missing or unsuitable, or the error of the API server.
  env::Task<StatusOr<ClientSecurity>> ReadSecurity();
  // Returns an empty object if the Secret does not exist.
  env::Task<StatusOr<k8s::Json>> ReadSecret(std::string name);

  k8s::Client& client_;
  const env::Clock& clock_;
  const std::string ns_;
  const std::optional<api::TopicTls> tls_;
  const std::optional<api::TopicAuthentication> authentication_;
  KafkaCluster cluster_;
  env::MonotonicTime next_read_;
};

}  // namespace dohle::reconcile
