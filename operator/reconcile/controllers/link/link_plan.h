// Derives the requests, status.link and the condition LinkHealthy from spec.link and the active controller's response.
// The functions are pure. In each of them, `spec` is unset if the Cluster has no link any more.
#pragma once

#include <optional>
#include <vector>

#include "lib/base/status.h"
#include "lib/link/messages.h"
#include "operator/api/condition.h"
#include "operator/api/link.h"

namespace dohle::reconcile {

// Returns the requests that promote the mirrors in spec.link.promote, and that cancel all other pending
// promotions. The cancellation comes first. Each request names a limited number of topics, and the next pass
// handles the rest.
std::vector<link::Request> PlanPromotions(const std::optional<api::Link>& spec,
                                          const link::LinkStatus& observed);

struct LinkReport {
  std::optional<api::LinkStatus> status;  // It is unset while it is unknown.
  // It is unset if neither a link nor a mirror exists.
  std::optional<api::Condition> condition;
};

LinkReport ReportLink(const std::optional<api::Link>& spec, const StatusOr<link::LinkStatus>& observed);

// Returns true if the reports differ in more than the lag. The texts of messages are not compared, because
// they can contain the lag.
bool DiffersInSubstance(const LinkReport& a, const LinkReport& b);

}  // namespace dohle::reconcile
