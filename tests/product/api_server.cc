#include "tests/product/api_server.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/text_list.h"
#include "lib/env/sim/run_in_world.h"
#include "operator/api/kinds.h"
#include "operator/k8s/object.h"
#include "operator/local/kinds.h"
#include "operator/local/schema_validator.h"
#include "operator/local/yaml_document.h"

namespace dohle::product {
namespace {

using k8s::Json;

// Runs work within Post(). That suffices for the store's requests, which never suspend.
class ImmediateExecutor final : public env::Executor {
 public:
  explicit ImmediateExecutor(const env::Clock& clock) : clock_(clock) {}

  void Post(absl::AnyInvocable<void()> work) override {
    Executor* const outer = Current();
    SetCurrent(this);
    work();
    SetCurrent(outer);
  }
  void Resume(std::coroutine_handle<>) override { DOHLE_CHECK(false); }
  env::TimerId RunAfter(absl::Duration, absl::AnyInvocable<void()>) override { return env::kNoTimer; }
  void Cancel(env::TimerId) override {}
  const env::Clock& clock() const override { return clock_; }

 private:
  const env::Clock& clock_;
};

template <typename T>
T CompleteAtOnce(env::Executor& executor, env::Task<T> request) {
  const env::Outcome<T> outcome = env::Begin(executor, std::move(request));
  DOHLE_CHECK(outcome->has_value());
  return std::move(**outcome);
}

}  // namespace

StatusOr<k8s::Resource> ResourceOfKind(std::string_view kind) {
  for (const local::Kind& known : local::AllKinds()) {
    if (known.resource.kind == kind) return known.resource;
  }
  return InvalidArgumentError("the kind \"{}\" is unknown", kind);
}

k8s::ObjectName QualifiedName(const k8s::Resource& resource, std::string_view name) {
  const size_t slash = name.find('/');
  if (slash != std::string_view::npos)
    return {std::string(name.substr(0, slash)), std::string(name.substr(slash + 1))};
  return {std::string(resource.namespaced ? kNamespace : ""), std::string(name)};
}

StatusOr<Json> ParseYamlValue(std::string_view yaml) {
  // A manifest that begins with a brace would count as JSON, and it cannot be a scalar or a list.
  std::string text = "value:\n";
  for (const std::string_view line : NonEmptyParts(yaml, '\n')) text += fmt::format("  {}\n", line);
  std::vector<local::YamlDocument> documents;
  std::vector<local::YamlError> errors;
  local::ParseYaml(text, &documents, &errors);
  if (!errors.empty()) return InvalidArgumentError("the YAML is invalid: {}", errors.front().message);
  const Json* value = documents.empty() ? nullptr : k8s::Find(*documents.front().value, "value");
  return value == nullptr || value->is_null() ? Json::object() : *value;
}

ApiServer::ApiServer(env::SimWorld& sim)
    : node_(sim.AddNode("control-plane")),
      store_(local::ApiStore::Open(node_.env(), *node_.env().executors.front(), "").value()),
      immediate_(std::make_unique<ImmediateExecutor>(node_.env().clock)) {
  for (const api::Kind& kind : api::Kinds())
    store_->AddRule(kind.resource, local::SchemaValidator::For(kind.resource).Rule());
  env::Spawn(*node_.env().executors.front(), NotifyObservers());
}

ApiServer::~ApiServer() {
  if (node_.running()) node_.Crash(env::SimNode::CrashKind::kProcess);
}

env::Task<void> ApiServer::NotifyObservers() {
  local::ObjectStore& objects = store_->objects();
  for (uint64_t version = 1;;) {
    const local::ObjectStore::Change* change = objects.NextChange(version).value();
    if (change == nullptr) {
      const std::shared_ptr<env::OneShot<bool>> wakeup = objects.Wakeup();
      co_await wakeup->WaitForever();
      continue;
    }
    version = change->version;
    const Object before = change->before == nullptr ? nullptr : change->before->Parsed();
    const Object after = change->removed ? nullptr : change->after->Parsed();
    for (const Observer& observer : observers_) observer(before, after);
  }
}

Object ApiServer::Get(const k8s::Resource& resource, const k8s::ObjectName& name) const {
  const local::ObjectStore::Record* record = store_->objects().Find(*local::FindKind(resource), name);
  return record == nullptr ? nullptr : record->content->Parsed();
}

std::vector<Object> ApiServer::List(const k8s::Resource& resource) const {
  std::vector<Object> objects;
  for (const auto& [name, record] : store_->objects().All(*local::FindKind(resource)))
    objects.push_back(record.content->Parsed());
  return objects;
}

Status ApiServer::Apply(Json object) {
  DOHLE_ASSIGN_OR_RETURN(const k8s::Resource resource, ResourceOfKind(k8s::FindString(object, "kind")));
  const k8s::ObjectName name = k8s::NameOf(object);
  if (name.name.empty()) return InvalidArgumentError("the {} has no metadata.name", resource.kind);
  if (!object.contains("apiVersion")) object["apiVersion"] = resource.ApiVersion();
  if (resource.namespaced && name.ns.empty()) object["metadata"]["namespace"] = kNamespace;
  return CompleteAtOnce(*immediate_, store_->Apply(resource, std::move(object), {"kubectl"})).status();
}

Status ApiServer::Patch(const k8s::Resource& resource, const k8s::ObjectName& name, Json patch) {
  const bool of_status = patch.size() == 1 && patch.contains("status");
  const k8s::Subresource part = of_status ? k8s::Subresource::kStatus : k8s::Subresource::kNone;
  return CompleteAtOnce(*immediate_, store_->MergePatch(resource, name, std::move(patch), part)).status();
}

Status ApiServer::Delete(const k8s::Resource& resource, const k8s::ObjectName& name, bool force) {
  k8s::DeleteOptions options;
  if (force) options.grace_period_s = 0;
  return CompleteAtOnce(*immediate_, store_->Delete(resource, name, options));
}

}  // namespace dohle::product
