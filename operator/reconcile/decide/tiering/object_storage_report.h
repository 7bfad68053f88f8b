// Derives the condition ObjectStorageReady and status.objectStorage of a Cluster. The operator never contacts
// the store itself. It relies on the brokers, which also report the problems of the active controller. The
// functions are pure and may be called on any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/reconcile/decide/plan/node_decisions.h"
#include "operator/reconcile/decide/plan/planned_step.h"
#include "operator/reconcile/decide/tiering/uploaded_bytes.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/options.h"

namespace dohle::reconcile {

// Maps the name of each Secret that is missing or lacks a key to a clause with the cause and the remedy.
using SecretProblems = std::map<std::string, std::string>;

struct ObjectStorageFacts {
  TieringReports reports;
  SecretProblems secrets;
  // The names of the tiered topics, or unset if they are unknown. They are fetched only while
  // spec.objectStorage is being removed, or if the brokers may lack the object storage that their volumes
  // were used with.
  std::optional<std::vector<std::string>> tiered_topics;
};

struct ObjectStorageReport {
  // The value of the condition. The Cluster has no such condition if `reason` is empty.
  std::optional<bool> ready;  // It is unset if the status is Unknown.
  std::string reason, message;
  bool transient = false;  // True if the problem often clears without intervention within seconds.
  std::optional<api::ObjectStorageStatus> status;
  SecretProblems secrets;
};

// The brokers' error messages name broker properties, which the user of a Cluster cannot set. Returns
// `message` with those names replaced by the corresponding fields of the spec.
std::string InTermsOfSpec(const std::string& message);

// `topology` is null if the cluster could not be observed.
ObjectStorageReport ReportObjectStorage(const ClusterResource& cluster, const resources::Options& options,
                                        const LiveObjects& live, const Topology* topology,
                                        const ObjectStorageFacts& facts);

// Keeps running Pods from being restarted if they would have to mount an unusable Secret. Missing Pods are
// still created, because a node can serve its local records without the object store. If the removal of
// spec.objectStorage is about to begin, returns a blocked step that reports it.
PlannedSteps PlanObjectStorage(const ClusterResource& cluster, const ObjectStorageReport& report,
                               const Nodes& nodes, NodeDecisions* decisions);

}  // namespace dohle::reconcile
