// Implements AddAdmissionCommands() of commands.h.

#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "operator/api/quantity.h"
#include "operator/k8s/object.h"
#include "operator/local/api_store.h"
#include "operator/local/object_fields.h"
#include "tests/operator/faulty_client.h"
#include "tests/product/api_server.h"
#include "tests/product/checks.h"
#include "tests/product/cluster/commands.h"

namespace dohle::product {
namespace {

using k8s::Json;

// The quota controller needs this long to release the share of a removed object.
constexpr absl::Duration kQuotaRelease = absl::Milliseconds(700);
constexpr k8s::Resource kAdmittedKinds[] = {k8s::kPods, k8s::kPersistentVolumeClaims, k8s::kPersistentVolumes,
                                            k8s::kServices, k8s::kConfigMaps};

Status AdmissionRefusal(int code, const std::string& message) {
  return k8s::StatusFromResponse(code, {{"kind", "Status"}, {"message", message}});
}

int64_t MilliOf(const std::string& quantity) { return api::ParseMilliQuantity(quantity).value_or(0); }

std::string MilliText(int64_t milli) {
  return milli % 1000 == 0 ? api::FormatQuantity(milli / 1000) : fmt::format("{}m", milli);
}

// Returns the thousandths that `object` uses of a quota's resource, or -1 for a Pod that fails to specify it.
int64_t ShareOf(const Json& object, const std::string& resource) {
  const std::string kind = k8s::FindString(object, "kind");
  const std::string plural(ResourceOfKind(kind)->plural);
  const std::string phase = k8s::FindString(object, "status.phase");
  if (phase == "Succeeded" || phase == "Failed") return 0;
  if (resource == plural || resource == "count/" + plural) return 1000;
  if (resource == "requests.storage") return MilliOf(k8s::FindString(object, "spec.resources." + resource));
  if (kind != "Pod" || !(resource.ends_with(".cpu") || resource.ends_with(".memory"))) return 0;
  int64_t sum = 0;
  for (const Json& container : k8s::FindList(object, "spec.containers")) {
    const std::string limit =
        k8s::FindString(container, "resources.limits" + resource.substr(resource.find('.')));
    const std::string amount = k8s::FindString(container, "resources." + resource, limit);
    if (amount.empty()) return -1;
    sum += MilliOf(amount);
  }
  return sum;
}

// Applies a merge patch in which the elements of a list are merged by their names, if they have names.
void MergeByName(const Json& patch, Json& object) {
  if (patch.is_object()) {
    for (const auto& [key, value] : patch.items()) {
      if (!value.is_null()) MergeByName(value, object[key]);
      if (value.is_null() && object.is_object()) object.erase(key);
    }
  } else if (patch.is_array() && object.is_array() && !patch.empty() && patch[0].contains("name")) {
    for (const Json& element : patch) {
      const auto same = std::find_if(object.begin(), object.end(), [&](const Json& other) {
        return k8s::FindString(other, "name") == k8s::FindString(element, "name");
      });
      same == object.end() ? object.push_back(element) : MergeByName(element, *same);
    }
  } else {
    object = patch;
  }
}

// Runs the stages in the order of kube-apiserver: mutation, validation of the object, validating policies, and quotas.
class Admission {
 public:
  explicit Admission(World& world) : world_(world) {}

  Status Admit(const k8s::Resource& resource, Json& object, const Json* before);
  void OnChange(const Object& before, const Object& after);
  Status AddPolicy(const k8s::Resource& resource, const Step& step);
  Status SetQuota(const Step& step);
  Status EndPolicies();
  void OnRequest() { creations_.clear(); }

 private:
  struct Policy {
    k8s::Resource resource;
    std::vector<std::string> words;
    Json patch;  // It is null for a validating policy.

    bool Has(const char* option) const { return std::ranges::count(words, option) > 0; }
  };

  Status Validate(const Policy& policy, const Json& object, bool creates) const;
  Status CheckQuotas(const k8s::Resource& resource, const Json& object, const Json* before) const;
  int64_t Used(const std::string& resource) const;
  void PublishUsage();
  void CountCreation(const Json& object);

  World& world_;
  std::vector<Policy> policies_;
  std::vector<Object> unreleased_;  // The removed objects that the quotas still count, oldest first.
  bool used_ = false;               // True from the first policy or quota on.
  bool publishing_ = false;
  std::map<std::string, int> creations_;
};

Status Admission::Admit(const k8s::Resource& resource, Json& object, const Json* before) {
  if (!used_) return OkStatus();
  const bool of_status =
      before != nullptr && before->value("status", Json()) != object.value("status", Json());
  const bool dry_run = world_.operator_client().in_dry_run();
  for (const Policy& policy : policies_) {
    if (policy.resource != resource || policy.patch.is_null() || of_status) continue;
    if ((before == nullptr || policy.Has("updates")) && !(dry_run && policy.Has("unless-dry-run")))
      MergeByName(policy.patch, object);
  }
  if (resource == k8s::kPersistentVolumeClaims && before != nullptr) {
    for (const char* path : {"spec.storageClassName", "spec.accessModes"}) {
      if (ValueAt(object, path) != ValueAt(*before, path))
        return AdmissionRefusal(422, "spec: Forbidden: spec is immutable after creation");
    }
  }
  for (const Policy& policy : policies_) {
    if (policy.resource == resource && policy.patch.is_null())
      DOHLE_RETURN_IF_ERROR(Validate(policy, object, before == nullptr));
  }
  return of_status ? OkStatus() : CheckQuotas(resource, object, before);
}

Status Admission::Validate(const Policy& policy, const Json& object, bool creates) const {
  const std::vector<std::string>& words = policy.words;
  if (policy.Has("no-dry-run") || policy.Has("unless-dry-run")) {
    const bool dry_run = world_.operator_client().in_dry_run();
    if (dry_run && policy.Has("no-dry-run"))
      return AdmissionRefusal(400, R"(admission webhook "policy" does not support dry run)");
    if (dry_run || !creates) return OkStatus();
  }
  if (!Compare(ValueAt(object, words[0]), words[1], words[2]).ok()) return OkStatus();
  return AdmissionRefusal(policy.Has("forbidden") ? 403 : 422, words[3]);
}

Status Admission::CheckQuotas(const k8s::Resource& resource, const Json& object, const Json* before) const {
  const std::string forbidden =
      fmt::format(R"({} "{}" is forbidden)", resource.plural, k8s::NameOf(object).name);
  for (const Object& quota : world_.List("ResourceQuota")) {
    const std::string name = k8s::NameOf(*quota).name;
    for (const auto& entry : k8s::Find(*quota, "spec.hard")->items()) {
      const std::string& key = entry.key();
      const int64_t share = ShareOf(object, key), hard = MilliOf(entry.value().get<std::string>());
      if (share < 0 && before == nullptr)
        return AdmissionRefusal(403,
                                fmt::format("{}: failed quota: {}: must specify {}", forbidden, name, key));
      const int64_t more = share - (before == nullptr ? 0 : ShareOf(*before, key));
      if (more <= 0 || Used(key) + more <= hard) continue;
      return AdmissionRefusal(
          403, fmt::format("{0}: exceeded quota: {1}, requested: {2}={3}, used: {2}={4}, limited: {2}={5}",
                           forbidden, name, key, MilliText(more), MilliText(Used(key)), MilliText(hard)));
    }
  }
  return OkStatus();
}

int64_t Admission::Used(const std::string& resource) const {
  int64_t used = 0;
  for (const Object& object : unreleased_) used += std::max<int64_t>(ShareOf(*object, resource), 0);
  for (const k8s::Resource& kind : kAdmittedKinds) {
    for (const Object& object : world_.List(kind.kind))
      used += std::max<int64_t>(ShareOf(*object, resource), 0);
  }
  return used;
}

void Admission::PublishUsage() {
  publishing_ = false;
  for (const Object& quota : world_.List("ResourceQuota")) {
    Json patch;
    const Json& hard = *k8s::Find(*quota, "spec.hard");
    patch["status"]["hard"] = hard;
    for (const auto& entry : hard.items())
      patch["status"]["used"][entry.key()] = MilliText(Used(entry.key()));
    if (quota->value("status", Json()) != patch["status"])
      DOHLE_CHECK(world_.Patch("ResourceQuota", k8s::NameOf(*quota).name, k8s::WriteJson(patch)).ok());
  }
}

void Admission::CountCreation(const Json& object) {
  const bool pod = k8s::FindString(object, "kind") == "Pod";
  const std::string name = k8s::NameOf(object).name;
  const auto lasts = [](const FaultRecord& fault) { return !fault.ended; };
  if (std::ranges::any_of(world_.faults(), lasts) || name.ends_with("-next")) return;
  const int count = ++creations_[name + ValueAt(object, "metadata.annotations[dohle.dev/pod-settings]")];
  if (count > (pod ? 3 : 2))
    world_.Fail(fmt::format("The operator has created {} {} times without a new request.", name, count));
}

void Admission::OnChange(const Object& before, const Object& after) {
  if (!used_) return;
  const std::string kind = k8s::FindString(after != nullptr ? *after : *before, "kind");
  if (kind == "Cluster" && before != nullptr && after != nullptr) {
    for (const char* path : {"metadata.generation", "metadata.annotations"}) {
      if (ValueAt(*before, path) != ValueAt(*after, path)) OnRequest();
    }
  }
  // A drain evicts Pods, which the operator must create again.
  if (kind == "Node" && after != nullptr && k8s::FindBool(*after, "spec.unschedulable", false)) OnRequest();
  if (before == nullptr && (kind == "Pod" || kind == "PersistentVolumeClaim")) CountCreation(*after);
  if (std::ranges::count(kAdmittedKinds, kind, &k8s::Resource::kind) == 0) return;
  if (after == nullptr) {
    unreleased_.push_back(before);
    world_.sim().After(kQuotaRelease, [this] {
      unreleased_.erase(unreleased_.begin());
      PublishUsage();
    });
  } else if (!std::exchange(publishing_, true)) {
    world_.sim().After(absl::ZeroDuration(), [this] { PublishUsage(); });
  }
}

Status Admission::AddPolicy(const k8s::Resource& resource, const Step& step) {
  Policy policy{resource, step.words, Json()};
  if (step.name.starts_with("rewrite")) {
    DOHLE_ASSIGN_OR_RETURN(policy.patch, ParseYamlValue(step.block));
  }
  policies_.push_back(std::move(policy));
  used_ = true;
  OnRequest();
  return OkStatus();
}

Status Admission::SetQuota(const Step& step) {
  Json quota = k8s::NewObject(k8s::kResourceQuotas, {std::string(kNamespace), step.words[0]});
  for (size_t i = 1; i < step.words.size(); ++i) {
    const size_t equals = step.words[i].find('=');
    if (equals == std::string::npos)
      return InvalidArgumentError("\"{}\" is not RESOURCE=LIMIT", step.words[i]);
    const std::string resource = step.words[i].substr(0, equals), limit = step.words[i].substr(equals + 1);
    quota["spec"]["hard"][resource] =
        limit.starts_with('+') ? MilliText(Used(resource) + MilliOf(limit.substr(1))) : limit;
  }
  used_ = true;
  OnRequest();
  DOHLE_RETURN_IF_ERROR(world_.Apply(k8s::WriteJson(quota)));
  PublishUsage();
  return OkStatus();
}

Status Admission::EndPolicies() {
  policies_.clear();
  OnRequest();
  for (const Object& quota : world_.List("ResourceQuota"))
    DOHLE_RETURN_IF_ERROR(world_.Delete("ResourceQuota", k8s::NameOf(*quota).name));
  return OkStatus();
}

}  // namespace

void AddAdmissionCommands(Script& script) {
  World& world = script.world();
  const auto admission = std::make_shared<Admission>(world);
  for (const k8s::Resource& resource : kAdmittedKinds) {
    world.store().AddRule(resource, [admission, resource](Json& object, const Json* before) {
      return admission->Admit(resource, object, before);
    });
  }
  world.OnChange(
      [admission](const Object& before, const Object& after) { admission->OnChange(before, after); });
  world.OnFault([admission](const Fault& fault, bool) {
    if (fault.kind != FaultKind::kRestartOperator) admission->OnRequest();
  });
  const auto policy_for = [admission](const k8s::Resource& resource) {
    return [admission, resource](const Step& step) { return admission->AddPolicy(resource, step); };
  };
  script.AddCommand("reject-pods", 4, policy_for(k8s::kPods));
  script.AddCommand("reject-claims", 4, policy_for(k8s::kPersistentVolumeClaims));
  script.AddCommand("reject-volumes", 4, policy_for(k8s::kPersistentVolumes));
  script.AddCommand("rewrite-pods", 0, policy_for(k8s::kPods));
  script.AddCommand("rewrite-claims", 0, policy_for(k8s::kPersistentVolumeClaims));
  script.AddCommand("quota", 2, [admission](const Step& step) { return admission->SetQuota(step); });
  script.AddCommand("end-policies", 0, [admission](const Step&) { return admission->EndPolicies(); });
}

}  // namespace dohle::product
