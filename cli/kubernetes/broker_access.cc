#include "cli/kubernetes/broker_access.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_replace.h"
#include "lib/base/text_list.h"
#include "lib/kafka/client/cluster_client.h"
#include "operator/api/decode.h"
#include "operator/api/protections.h"
#include "operator/api/security_fields.h"
#include "operator/k8s/object.h"
#include "operator/resources/broker_config.h"
#include "operator/resources/names.h"
#include "operator/resources/security_config.h"

namespace dohle::cli {
namespace {

// Returns the Pod's advertised.listeners as the kubelet expands them.
std::string AdvertisedListenersOf(const k8s::Json& pod) {
  constexpr std::string_view kPrefix = "advertised.listeners=";
  for (const k8s::Json& container : k8s::FindList(pod, "spec.containers")) {
    if (k8s::FindString(container, "name") != resources::kBrokerContainer) continue;
    for (const k8s::Json& argument : k8s::FindList(container, "args")) {
      const auto* text = argument.get_ptr<const std::string*>();
      if (text == nullptr || !text->starts_with(kPrefix)) continue;
      return absl::StrReplaceAll(text->substr(kPrefix.size()),
                                 {{"$(POD_NAME)", k8s::NameOf(pod).name},
                                  {"$(POD_IP)", k8s::FindString(pod, "status.podIP")},
                                  {"$(NODE_IP)", k8s::FindString(pod, "status.hostIP")}});
    }
  }
  return "";
}

}  // namespace

StatusOr<ChosenListener> ChooseListener(const k8s::Json& cluster,
                                        std::optional<api::AuthenticationType> login) {
  if (!login && k8s::FindString(cluster, "status.internalTls", "Disabled") != "Disabled")
    return ChosenListener{std::string(resources::kInterBrokerListenerName), api::kReplicationPort, true};
  const api::ClusterSpec spec = api::DecodeClusterSpec(api::WithProtections(k8s::kClusters, cluster)).value;
  const api::Listener* best = login ? nullptr : api::FirstPlaintextListener(spec);
  for (const api::Listener& listener : spec.listeners) {
    if (!listener.authentication || listener.authentication->type != login) continue;
    if (best == nullptr || (listener.tls && !best->tls)) best = &listener;
  }
  if (best != nullptr)
    return ChosenListener{resources::KafkaListenerName(*best), best->port, best->tls.has_value()};
  return FailedPreconditionError(
      "the Cluster {} has no listener {}", k8s::NameOf(cluster).name,
      login ? "with the User's type of authentication. Add one to spec.listeners, or omit --as-user"
            : "for administrators yet. Wait until the Cluster is ready");
}

std::vector<BrokerPod> BrokerPodsOf(const std::vector<k8s::Json>& pods, std::string_view listener) {
  const std::string prefix = fmt::format("{}://", listener);
  std::vector<BrokerPod> found;
  ptrdiff_t ready = 0;
  for (const k8s::Json& pod : pods) {
    if (k8s::FindString(pod, "status.phase") != "Running") continue;
    const std::string advertised = AdvertisedListenersOf(pod);
    for (const std::string_view entry : NonEmptyParts(advertised)) {
      if (!entry.starts_with(prefix)) continue;
      const auto addresses = kafka::client::ParseBootstrapServers(entry.substr(prefix.size()));
      if (!addresses.ok()) continue;
      const bool is_ready = k8s::ReadyStatus(pod) == "True";
      const auto position = is_ready ? found.begin() + ready++ : found.end();
      found.insert(position, {k8s::NameOf(pod).name, addresses->front(), k8s::FindString(pod, "status.podIP"),
                              is_ready});
    }
  }
  return found;
}

}  // namespace dohle::cli
