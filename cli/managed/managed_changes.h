// Refuses the changes that the operator would undo. A command calls these functions before it changes anything or
// asks a question. They block, and return kFailedPrecondition with the name of the managing resource.
//
// They read the marks that the operator stores in the brokers' metadata (lib/kafka/manager_mark.h), so they work with
// every kind of target. They need no controller. If a mark cannot be read, they return that error. They
// accept every change on Apache Kafka, which has no marks, and with --ignore-operator.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/configs/settings.h"
#include "lib/kafka/manager_mark.h"

namespace dohle::cli {

// The result is empty if the operator does not manage the object.
StatusOr<std::optional<kafka::ManagerMark>> ClusterMark(Session& session);
StatusOr<std::optional<kafka::ManagerMark>> TopicMark(Session& session, const std::string& topic);
StatusOr<std::optional<kafka::ManagerMark>> UserMark(Session& session, const std::string& user);

// Returns the refusal. `action` follows "Cannot", as in "delete the topic orders".
Status RefuseManagedChange(const kafka::ManagerMark& mark, std::string_view action);

// Accepts all resources other than topics and brokers.
Status CheckSettingChanges(Session& session, const ConfigResource& resource,
                           const std::vector<SettingChange>& changes);
Status CheckAclChanges(Session& session, const std::vector<kafka::Acl>& acls, bool create);
// An absent value removes the quota.
using QuotaChanges = std::map<std::string, std::optional<double>>;
Status CheckQuotaChanges(Session& session, const std::string& user, const QuotaChanges& changes);

// Maps each topic to the future replicas of some of its partitions.
using Placements = std::map<std::string, std::vector<std::vector<NodeId>>>;
// Refuses too few replicas, and replicas on a broker that is being drained. Warns if the balancer may move them.
Status CheckPlacements(Session& session, std::string_view action, const Placements& placements);

}  // namespace dohle::cli
