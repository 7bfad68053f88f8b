// The API server of the simulated product. It is the store of local mode with the real CRDs, and it never fails. The
// methods complete at once, and may be called on any executor or outside of all executors.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/sim/sim_world.h"
#include "operator/local/api_store.h"

namespace dohle::product {

// The namespace of all objects whose name has none.
inline constexpr std::string_view kNamespace = "default";

using Object = std::shared_ptr<const k8s::Json>;

// Returns the resource of a kind such as "Cluster", or kInvalidArgument.
StatusOr<k8s::Resource> ResourceOfKind(std::string_view kind);
// Reads "NAME" or "NAMESPACE/NAME".
k8s::ObjectName QualifiedName(const k8s::Resource& resource, std::string_view name);
// Parses one YAML value. An empty text is an empty object.
StatusOr<k8s::Json> ParseYamlValue(std::string_view yaml);

class ApiServer {
 public:
  // One of the arguments is null if the object was created or removed.
  using Observer = std::function<void(const Object& before, const Object& after)>;

  explicit ApiServer(env::SimWorld& sim);
  ~ApiServer();

  // Returns the machine of the control plane, which no fault affects.
  env::SimNode& node() const { return node_; }
  local::ApiStore& store() const { return *store_; }

  // Returns null if the object does not exist.
  Object Get(const k8s::Resource& resource, const k8s::ObjectName& name) const;
  std::vector<Object> List(const k8s::Resource& resource) const;
  // `object` may omit apiVersion and metadata.namespace.
  Status Apply(k8s::Json object);
  // A patch whose only field is `status` goes to that subresource.
  Status Patch(const k8s::Resource& resource, const k8s::ObjectName& name, k8s::Json patch);
  Status Delete(const k8s::Resource& resource, const k8s::ObjectName& name, bool force);

  // Observers see every change in order, on the executor of node(), and before the time advances.
  void OnChange(Observer observer) { observers_.push_back(std::move(observer)); }

 private:
  env::Task<void> NotifyObservers();

  env::SimNode& node_;
  const std::unique_ptr<local::ApiStore> store_;
  const std::unique_ptr<env::Executor> immediate_;
  std::vector<Observer> observers_;
};

}  // namespace dohle::product
