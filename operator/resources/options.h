// The operator's settings that affect the objects that it builds.
#pragma once

#include <optional>
#include <string>

#include "operator/api/pod_template.h"
#include "operator/api/user.h"

namespace dohle::resources {

// Selects the address that brokers bind to, and the address that internal listeners advertise.
enum class Addressing {
  // On Kubernetes, brokers bind to all addresses and advertise their name in the headless Service.
  kDns,
  // In local mode, all Pods share one machine, so each broker uses its Pod's own loopback address.
  kPodIp,
};

// Identifies the operator's own Pods by their namespace and one of their labels.
struct OperatorPods {
  std::string ns, label, value;
  bool operator==(const OperatorPods&) const = default;
};

struct Options {
  std::string broker_image = "dohle-broker:latest";  // The image for Clusters that name none.
  Addressing addressing = Addressing::kDns;
  api::UserIds user_ids = api::UserIds::kFixed;  // Applies to Clusters without podTemplate.userIds.
  // If it is unset, NetworkPolicies open the ports that the operator needs to all peers.
  std::optional<OperatorPods> operator_pods = std::nullopt;
  std::string data_directory = "";  // The absolute path of local mode's state. It is empty on Kubernetes.
  bool operator==(const Options&) const = default;
};

}  // namespace dohle::resources
