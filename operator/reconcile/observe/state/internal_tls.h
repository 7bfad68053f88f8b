// Moves a Cluster through the stages of internal TLS (api::InternalTlsStage). All functions are pure.
//
// Two nodes can talk to each other only if their stages are equal or adjacent, so a running Cluster advances
// one stage at a time. Each Pod records its stage. The operator finds the Pod that is furthest from the goal,
// and gives new Pods the stage that follows that Pod's stage. The ordinary rolling restart then replaces the
// Pods that have another stage. The operator needs no state of its own, so it may restart or reverse the
// direction at any time. A Cluster without Pods goes to its goal at once.
//
// The claims record the goal, because they outlive the Pods and the Cluster.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/cluster.h"
#include "operator/api/field_error.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/observe/state/cluster_resource.h"
#include "operator/reconcile/observe/state/live_objects.h"
#include "operator/resources/cluster_context.h"

namespace dohle::reconcile {

struct InternalTlsState {
  bool wanted = false;           // True if the spec, or the default for an omitted field, asks for TLS.
  std::optional<bool> recorded;  // The goal that the claims record, if any.
  // The lowest and the highest stage among the Pods, including terminating ones. They are unset without Pods.
  std::optional<api::InternalTlsStage> lowest, highest;
  // The listener through which some Pod connects to brokers in plaintext, or "" if none does.
  std::string plaintext_listener;

  // Returns true if the operator connects to the brokers with TLS, on api::kReplicationPort. While TLS is
  // being enabled, the operator switches to TLS as early as possible, which tests the certificates before the
  // nodes depend on them. While TLS is being disabled, it switches to plaintext as early as possible, so that
  // broken certificates cannot block the change.
  bool OperatorUsesTls() const {
    return wanted ? lowest >= api::InternalTlsStage::kAllowed : highest == api::InternalTlsStage::kRequired;
  }
};

InternalTlsState ReadInternalTls(const ClusterResource& cluster, const LiveObjects& live);

// Returns true if the nodes have or are about to get internal TLS, or if any listener has TLS.
bool UsesCertificates(const ClusterResource& cluster, const LiveObjects& live);

// Returns the reasons why the valid `spec` cannot be applied safely to a cluster in `state`.
std::vector<api::FieldError> CheckSecurityChange(const api::ClusterSpec& spec, const InternalTlsState& state);

struct InternalTlsPlan {
  InternalTlsState state;
  resources::InternalTlsSettings settings;  // The settings for new Pods and for the claims.
};

InternalTlsPlan PlanInternalTls(const InternalTlsState& state);

// Returns the part of `spec` that can be in effect at `stage`. Before the last stage, kRequired, some nodes
// still connect to each other in plaintext. The result then has no authorisation, and the listener that those
// nodes use has neither TLS nor authentication. All other listeners are unchanged.
api::ClusterSpec SpecInForce(api::ClusterSpec spec, const InternalTlsState& state,
                             api::InternalTlsStage stage);

}  // namespace dohle::reconcile
