// Predicts whether a namespace's ResourceQuotas admit a Pod after the old Pod is deleted. A dry run cannot show that,
// because the old Pod still counts. The code performs no I/O.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "operator/k8s/json.h"

namespace dohle::reconcile {

// Returns `requested` with the resources, the sidecars and the priority class that admission would probably add, judging
// by the running Pod `old`.
k8s::Json PredictAdmittedPod(const k8s::Json& old, k8s::Json requested);

// Tracks the unused part of a namespace's ResourceQuotas while several Pods restart in one reconcile pass.
// The class is not thread-safe.
class QuotaRoom {
 public:
  // `quotas` are the ResourceQuotas before the first of these Pods is deleted.
  explicit QuotaRoom(std::vector<k8s::Json> quotas) : quotas_(std::move(quotas)) {}

  bool has_quotas() const { return !quotas_.empty(); }

  // Checks that the quotas admit the Pod `next` once the Pod `old` is deleted. If they do, the method
  // reserves the resources that `next` needs beyond those of `old`, and returns "". Otherwise it reserves
  // nothing, and returns a clause with the cause and the remedy.
  std::string Reserve(const k8s::Json& old, const k8s::Json& next);

 private:
  std::vector<k8s::Json> quotas_;
  // The reserved thousandths of a unit, by the names of the quota and the resource.
  std::map<std::pair<std::string, std::string>, double> reserved_;
};

}  // namespace dohle::reconcile
