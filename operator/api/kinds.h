// The table of the custom resources. The CRDs, the field reference, local mode, the commands and the kubectl
// plugin are derived from it, and the chart derives its RBAC rules from the CRDs. The table is constant and may
// be used on any thread.
#pragma once

#include <span>
#include <string_view>

#include "operator/api/fields.h"
#include "operator/k8s/resource.h"

namespace dohle::api {

// Keeps a deleted Cluster until the operator has deleted or retained its claims and certificates.
inline constexpr std::string_view kStorageFinalizer = "dohle.dev/storage";
// Keeps a deleted Topic until the operator has deleted its Kafka topic, or has stored a pending deletion.
inline constexpr std::string_view kTopicFinalizer = "dohle.dev/topic";

// A column of `kubectl get`.
struct Column {
  std::string_view name;
  std::string_view type;
  std::string_view json_path;
  bool wide = false;  // If true, kubectl shows the column only with -o wide.
};

struct Kind {
  k8s::Resource resource;
  std::string_view short_name;
  std::string_view doc;
  std::span<const Column> columns;
  // These two functions visit the fields with their default values.
  void (*describe_spec)(FieldVisitor&) = nullptr;
  void (*describe_status)(FieldVisitor&) = nullptr;
  // The rules for the whole object. Only these rules can refer to metadata.name.
  std::span<const CelRule> rules;
  // The field of the spec that `kubectl scale` sets, if there is one.
  std::string_view scale_field;
  // The finalizer that `dohle-operator remove-finalizers` removes, if there is one.
  std::string_view finalizer;
};

// Returns all custom resources in the order of the documentation.
std::span<const Kind> Kinds();
// Returns the row for `resource`, or null if it is not one of Dohle's custom resources.
const Kind* FindKind(const k8s::Resource& resource);

}  // namespace dohle::api
