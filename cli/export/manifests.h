// Converts the topics, ACLs and quotas of any Kafka cluster into Topics and Users. The function is pure.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "lib/kafka/client/security_admin.h"
#include "lib/kafka/settings/config_def.h"
#include "operator/k8s/json.h"
#include "operator/strimzi/finding.h"

namespace dohle::cli {

struct ExportedTopic {
  std::string name;
  size_t partitions = 0;
  size_t replicas = 0;
  kafka::ConfigMap own;     // The settings of the topic itself.
  kafka::ConfigMap copied;  // The result of link::MirrorSettings(), which includes the brokers' defaults.
};

struct ClusterContents {
  std::vector<ExportedTopic> topics;
  std::vector<kafka::Acl> acls;
  kafka::client::QuotasByOwner quotas;
  std::set<std::string> scram_users;
};

// Returns valid manifests for the Cluster `cluster`, and appends to `findings` what they do not express.
std::vector<k8s::Json> ExportManifests(const ClusterContents& contents, const std::string& cluster,
                                       std::vector<strimzi::Finding>& findings);

}  // namespace dohle::cli
