// A fixture for the tests of ObjectRegistry and GarbageCollector. It provides a registry without a collector.
#pragma once

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "lib/env/sim/sim_world.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "operator/local/object_registry.h"

namespace dohle::local {

class RegistryTest : public testing::Test {
 protected:
  RequestTarget Target(const std::string& name) const {
    return registry_.Locate(*FindKind(k8s::kConfigMaps), {"default", name});
  }

  // Creates a ConfigMap with further `metadata`, and returns its uid.
  std::string Create(const std::string& name, const k8s::Json& metadata = k8s::Json::object()) {
    k8s::Json object = k8s::NewObject(k8s::kConfigMaps, {"default", name});
    object["metadata"].update(metadata);
    return UidOf(registry_.Create(Target(name), object, {}, /*dry_run=*/false).value());
  }

  // Returns the metadata that makes an object a dependent of the ConfigMap `name`.
  k8s::Json OwnedBy(const std::string& name) const {
    const k8s::Json owner = {
        {"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"name", name}, {"uid", UidOf(*Target(name).object)}};
    return {{"ownerReferences", k8s::Json::array({owner})}};
  }

  env::SimWorld world_{1};
  env::SimNode& node_ = world_.AddNode("operator");
  ObjectStore store_;
  std::vector<std::string> reported_;  // The names that the registry has reported as possible garbage.
  ObjectRegistry registry_{node_.env(), store_, [this](const ObjectStore::Key& key, const std::string&) {
                             reported_.push_back(key.second.name);
                           }};
};

}  // namespace dohle::local
