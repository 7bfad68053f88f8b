#include "operator/reconcile/cluster/pod_dry_run.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/kafka/client/kafka_status.h"
#include "operator/k8s/object.h"
#include "operator/reconcile/plan/planned_step.h"

namespace dohle::reconcile {
namespace {

// The dry run needs another name, because the old Pod still exists and most of its fields are immutable.
constexpr const char* kSuffix = "-next";

bool IsInconclusive(const Status& refusal) {
  const std::string_view message = Message(refusal);
  return message.find("exceeded quota") != std::string_view::npos ||
         message.find("does not support dry run") != std::string_view::npos;
}

}  // namespace

bool IsRejection(const Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status);
}

env::Task<Status> DryRunPod(k8s::Client* client, std::shared_ptr<const k8s::Json> pod,
                            std::string field_manager) {
  const std::string name = k8s::FindString(*pod, "metadata.name");
  const std::string next = name + kSuffix;
  k8s::Json trial = *pod;
  trial["metadata"]["name"] = next;
  trial["metadata"].erase("uid");  // The UID belongs to the existing Pod.
  k8s::ApplyOptions options;
  options.field_manager = std::move(field_manager);
  options.dry_run = true;
  const StatusOr<k8s::Json> dry_run_result = co_await client->Apply(k8s::kPods, trial, options);
  const Status status = dry_run_result.status();
  if (!IsRejection(status)) co_return status;
  if (IsInconclusive(status)) co_return OkStatus();
  std::string server_message(Message(status));
  for (size_t at = server_message.find(next); at != std::string::npos;
       at = server_message.find(next, at + name.size()))
    server_message.replace(at, next.size(), name);
  co_return MakeStatus(status.code(),
                       "the running Pod is kept, because Kubernetes rejects its replacement: {}",
                       server_message);
}

// One rejected object must not block everything else. For example, a node port that is already taken must not
// keep brokers from starting. The same holds for a rejected Pod and for an invalid broker setting.
bool CanContinueAfter(const PlannedStep& step, const Status& failure) {
  const bool refused = IsRejection(failure) || absl::IsFailedPrecondition(failure);
  if (step.restart() != nullptr) return step.restart()->replacement != nullptr && IsRejection(failure);
  if (step.request<AlterConfigs>() != nullptr)
    return kafka::client::KafkaError(failure) == kafka::ErrorCode::kInvalidConfig;
  if (step.apply() == nullptr) return false;
  const k8s::Resource& resource = step.apply()->key.resource;
  if (resource == k8s::kPods || resource == k8s::kPersistentVolumeClaims) return IsRejection(failure);
  if (resource == k8s::kPersistentVolumes) return true;
  if (resource.group == k8s::kTcpRoutes.group || resource == k8s::kNetworkPolicies) return true;
  return resource == k8s::kPodDisruptionBudgets || (refused && resource == k8s::kServices);
}

}  // namespace dohle::reconcile
