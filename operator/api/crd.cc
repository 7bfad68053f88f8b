#include "operator/api/crd.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/check.h"
#include "operator/api/kinds.h"
#include "operator/api/schema_writer.h"

namespace dohle::api {
namespace {

using Json = nlohmann::json;

Json Columns(std::span<const Column> columns) {
  Json list = Json::array();
  for (const Column& column : columns) {
    Json entry = {{"name", column.name}, {"type", column.type}, {"jsonPath", column.json_path}};
    if (column.wide) entry["priority"] = 1;
    list.push_back(std::move(entry));
  }
  return list;
}

Json RootSchema(const Kind& kind) {
  Json schema = {{"type", "object"},
                 {"description", kind.doc},
                 {"properties",
                  {{"apiVersion", {{"type", "string"}}},
                   {"kind", {{"type", "string"}}},
                   {"metadata", {{"type", "object"}}}}}};
  SchemaWriter spec_writer(schema, SchemaPart::kSpec);
  kind.describe_spec(spec_writer);
  SchemaWriter status_writer(schema, SchemaPart::kStatus);
  kind.describe_status(status_writer);
  // kstatus considers an object without a status to be up to date, even though no operator has seen it.
  schema["properties"]["status"]["default"]["observedGeneration"] = 0;
  AddRules(kind.rules, schema);
  return schema;
}

}  // namespace

Json CrdOf(const k8s::Resource& resource) {
  DOHLE_CHECK(FindKind(resource) != nullptr);
  const Kind& kind = *FindKind(resource);
  Json subresources = {{"status", Json::object()}};
  if (!kind.scale_field.empty()) {
    subresources["scale"] = {{"specReplicasPath", fmt::format(".spec.{}", kind.scale_field)},
                             {"statusReplicasPath", ".status.replicas"},
                             {"labelSelectorPath", ".status.selector"}};
  }
  Json names = {
      {"kind", resource.kind},           {"listKind", fmt::format("{}List", resource.kind)},
      {"plural", resource.plural},       {"singular", absl::AsciiStrToLower(std::string(resource.kind))},
      {"shortNames", {kind.short_name}}, {"categories", {"dohle-all"}}};
  Json version = {{"name", resource.version},
                  {"served", true},
                  {"storage", true},
                  {"additionalPrinterColumns", Columns(kind.columns)},
                  {"schema", {{"openAPIV3Schema", RootSchema(kind)}}},
                  {"subresources", std::move(subresources)}};
  return {{"apiVersion", "apiextensions.k8s.io/v1"},
          {"kind", "CustomResourceDefinition"},
          {"metadata",
           {{"name", fmt::format("{}.{}", resource.plural, resource.group)},
            {"labels", {{"app.kubernetes.io/name", "dohle"}, {"app.kubernetes.io/part-of", "dohle"}}},
            // Helm must not delete the CRD, because that would delete every object of this kind.
            {"annotations", {{"helm.sh/resource-policy", "keep"}}}}},
          {"spec",
           {{"group", resource.group},
            {"scope", "Namespaced"},
            {"names", std::move(names)},
            {"versions", {std::move(version)}}}}};
}

}  // namespace dohle::api
