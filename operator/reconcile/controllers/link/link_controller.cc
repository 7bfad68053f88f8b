#include "operator/reconcile/controllers/link/link_controller.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "lib/link/client.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

constexpr int kLinkWorkers = 4;
constexpr absl::Duration kLinkResync = absl::Seconds(5);
// Producers are stopped during a promotion, so poll often to report its end without delay.
constexpr absl::Duration kPromotionResync = absl::Milliseconds(500);
// The lag changes in every pass. If nothing else has changed, the status is rewritten only at this interval.
constexpr absl::Duration kLinkFiguresInterval = absl::Seconds(25);

bool MayHaveMirrors(const ClusterResource& cluster) {
  return cluster.spec.link || api::FindCondition(cluster.status.conditions, kLinkCondition) != nullptr;
}

}  // namespace

LinkController::LinkController(ControllerContext context, Dependencies dependencies)
    : context_(std::move(context)),
      dependencies_(std::move(dependencies)),
      controller_("link", context_.executor, context_.env.random,
                  std::bind_front(&LinkController::Reconcile, this), context_.observer) {}

void LinkController::StartReconciling() {
  published_.clear();  // Another leader may have written a newer status.
  if (!std::exchange(reconciling_, true)) controller_.Start(kLinkWorkers);
}

void LinkController::ClusterChanged(const k8s::ObjectName& cluster) {
  if (!reconciling_) return;
  const auto resource = dependencies_.locate(cluster).resource;
  if (published_.contains(cluster) || (resource != nullptr && MayHaveMirrors(*resource)))
    controller_.queue().AddAfter(cluster, absl::ZeroDuration());
}

env::Task<runtime::Reconciled> LinkController::Reconcile(k8s::ObjectName name) {
  if (context_.IsListing(name.ns)) co_return kLinkResync;
  const LocatedCluster located = dependencies_.locate(name);
  const ClusterResource* cluster = located.resource.get();
  if (cluster == nullptr || cluster->meta.deleting() || !MayHaveMirrors(*cluster) || !context_.is_leader()) {
    published_.erase(name);
    co_return std::nullopt;
  }
  const StatusOr<link::LinkStatus> observed = co_await Sync(&located);
  LinkReport report = ReportLink(cluster->spec.link, observed);
  const bool promoting = report.status && report.status->promoting > 0;
  Publish(*cluster, std::move(report));
  co_return promoting ? kPromotionResync : kLinkResync;
}

env::Task<StatusOr<link::LinkStatus>> LinkController::Sync(const LocatedCluster* located) {
  const ClusterResource& cluster = *located->resource;
  if (located->ignored) co_return absl::UnavailableError("the operator does not manage this namespace");
  if (!located->address || cluster.status.cluster_id.empty())
    co_return absl::UnavailableError("no broker is ready");
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> kafka,
                            dependencies_.clients.Get(*located->address));
  const link::Request describe;
  DOHLE_CO_ASSIGN_OR_RETURN(link::LinkStatus observed, co_await link::Call(kafka->client, describe));
  if (cluster.spec.paused || !cluster.errors.empty()) co_return observed;
  const std::vector<link::Request> requests = PlanPromotions(cluster.spec.link, observed);
  for (const link::Request& request : requests) {
    // The Pod's IP address may have been reused by another Cluster. Without internal TLS, only the cluster id
    // reveals that.
    DOHLE_CO_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, co_await kafka->client.RefreshView());
    if (view.cluster_id != cluster.status.cluster_id)
      co_return absl::UnavailableError("the broker at the Cluster's address belongs to another cluster");
    if (!context_.is_leader()) break;
    StatusOr<link::LinkStatus> after = co_await link::Call(kafka->client, request);
    // A topic has just been promoted or deleted, which the next pass sees.
    if (absl::IsFailedPrecondition(after.status()) || absl::IsNotFound(after.status())) continue;
    DOHLE_CO_ASSIGN_OR_RETURN(observed, std::move(after));
    const bool promotes = request.operation == link::Operation::kPromote;
    context_.events.Normal(
        k8s::kClusters, cluster.meta, promotes ? "PromotionRequested" : "PromotionCancelled", "Link",
        StatusText(fmt::format("{} the promotion of {}.", promotes ? "Requested" : "Cancelled",
                               JoinWithAnd(request.topics))));
  }
  co_return observed;
}

void LinkController::Publish(const ClusterResource& cluster, LinkReport report) {
  const env::MonotonicTime now = context_.env.clock.Now();
  Published& last = published_[cluster.meta.name];
  if (last.uid != cluster.meta.uid) {
    last = {.uid = cluster.meta.uid, .report = {cluster.status.link, std::nullopt}};
    if (const api::Condition* stored = api::FindCondition(cluster.status.conditions, kLinkCondition))
      last.report.condition = *stored;
  }
  const bool urgent = last.generation != cluster.meta.generation || DiffersInSubstance(last.report, report);
  if (!urgent && now - last.time < kLinkFiguresInterval) return;
  const std::optional<api::Condition>& condition = report.condition;
  if (condition && condition->status != api::kUnknown &&
      (!last.report.condition || last.report.condition->reason != condition->reason)) {
    context_.events.Record(k8s::kClusters, cluster.meta, "Link",
                           {condition->status == "False", condition->reason, condition->message});
  }
  last = {cluster.meta.uid, cluster.meta.generation, std::move(report), now};
  dependencies_.on_report_changed(cluster.meta.name);
}

void LinkController::Report(const ClusterResource& cluster, api::ClusterStatus& status) const {
  const auto found = published_.find(cluster.meta.name);
  const bool known = found != published_.end() && found->second.uid == cluster.meta.uid;
  status.link = known ? found->second.report.status : cluster.status.link;
  if (!known) return;
  if (!found->second.report.condition) return api::RemoveCondition(status.conditions, kLinkCondition);
  api::Condition condition = *found->second.report.condition;
  condition.observed_generation = found->second.generation;
  api::SetCondition(status.conditions, std::move(condition), context_.env.clock.WallTimeMs());
}

}  // namespace dohle::reconcile
