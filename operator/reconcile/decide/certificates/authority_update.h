// Applies the plan of authority_plan.h to both authorities of a Cluster, and creates the keys that it needs.
// The function is pure, except that it creates random keys.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/decide/certificates/authority_plan.h"
#include "operator/reconcile/decide/certificates/inventory.h"

namespace dohle::reconcile {

struct AuthorityUpdate {
  Authorities authorities;
  PerAuthority<AuthorityStep> waits;  // The plan for `authorities`. Both actions are kNone.
  std::vector<ResourceEvent> events;
};

// Takes all steps that are possible now. `obstacle` is the value for AuthorityFacts::obstacle.
// `inventory.frozen` must be OK. Fails if the Cluster has no authorities yet, and the spec names an unusable
// Secret for one of them.
StatusOr<AuthorityUpdate> UpdateAuthorities(const ClusterResource& cluster, const Inventory& inventory,
                                            const std::string& obstacle, int64_t now_ms);

// The value of AuthorityFacts::obstacle until the operator has asked the nodes whether they have loaded the
// latest files.
inline constexpr char kNotObservedYet[] = "the operator is updating the Secrets";

}  // namespace dohle::reconcile
