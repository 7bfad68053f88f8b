#include "operator/runtime/standby_mover.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "lib/base/log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/resources/node_fit.h"

namespace dohle::runtime {
namespace {

using k8s::FindList;
using k8s::FindString;
using k8s::Json;

std::string NodeNameOf(const Json& pod) { return FindString(pod, "spec.nodeName"); }

// Returns the other running Pods with the owner of `own`. Those of another revision or release are no standby for it.
std::vector<const Json*> StandbysOf(const Json& own, const std::vector<Json>& pods) {
  const Json& owners = FindList(own, "metadata.ownerReferences");
  std::vector<const Json*> standbys;
  for (const Json& pod : pods) {
    if (&pod != &own && !owners.empty() && FindList(pod, "metadata.ownerReferences") == owners &&
        FindString(pod, "status.phase") == "Running" && FindString(pod, "metadata.deletionTimestamp").empty())
      standbys.push_back(&pod);
  }
  return standbys;
}

}  // namespace

env::Task<Status> StandbyMover::Check() {
  const k8s::ListOptions replicas{.ns = pod_.ns, .selector = {.labels = labels_}};
  DOHLE_CO_ASSIGN_OR_RETURN(const std::vector<Json> pods,
                            co_await k8s::ListAll(&client_, k8s::kPods, replicas));
  const auto own = std::ranges::find(pods, pod_, &k8s::NameOf);
  if (own == pods.end()) co_return OkStatus();
  const std::string host = NodeNameOf(*own);
  const std::vector<const Json*> standbys = StandbysOf(*own, pods);
  if (standbys.empty()) co_return OkStatus();
  if (std::ranges::any_of(standbys, [&](const Json* pod) { return NodeNameOf(*pod) != host; })) {
    tried_.clear();
    co_return OkStatus();
  }

  std::set<std::string> usable;
  const auto consider = [&](const Json& node) {
    std::string name = k8s::NameOf(node).name;
    if (name != host && resources::Accepts(node, *own)) usable.insert(std::move(name));
  };
  const k8s::ListOptions all;
  const StatusOr<std::string> listed = co_await k8s::ListEach(&client_, k8s::kNodes, all, consider);
  DOHLE_CO_RETURN_IF_ERROR(listed.status());
  if (!std::ranges::includes(tried_, usable)) {
    const k8s::ObjectName standby = k8s::NameOf(*standbys.front());
    k8s::DeleteOptions options;
    options.uid = FindString(*standbys.front(), "metadata.uid");
    const Status deleted = co_await client_.Delete(k8s::kPods, standby, options);
    DOHLE_CO_RETURN_IF_ERROR(deleted);
    log::Info("operator",
              "Deleted the standby {}, which shared the Node {} with the leader, so that it can move.",
              ToString(standby), host);
  }
  tried_ = std::move(usable);
  co_return OkStatus();
}

}  // namespace dohle::runtime
