// A FieldVisitor that writes a structural schema (JSONSchemaProps of apiextensions.k8s.io/v1). It is not
// thread-safe.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "operator/api/fields.h"

namespace dohle::api {

enum class SchemaPart {
  kSpec,  // The schema includes defaults, bounds and validation rules.
  // The schema omits them, so that an operator that is newer than the CRD can still write the status.
  kStatus,
};

class SchemaWriter : public FieldVisitor {
 public:
  // Adds the visited fields to `schema`, which is the schema of an object and must outlive the writer.
  SchemaWriter(nlohmann::json& schema, SchemaPart part) : schema_(schema), part_(part) {}

  void Scalar(const Field& field, std::optional<bool>& value) override;
  void Scalar(const Field& field, std::optional<int64_t>& value) override;
  void Scalar(const Field& field, std::optional<double>& value) override;
  void Scalar(const Field& field, std::optional<std::string>& value) override;
  void Time(const Field& field, int64_t& ms) override;
  void Choice(const Field& field, std::span<const std::string_view> names, size_t& index) override;
  void Pairs(const Field& field, StringPairs& value) override;
  void Raw(const Field& field, RawJson& value) override;
  void Object(const Field& field, bool& present, absl::FunctionRef<void(FieldVisitor&)> describe) override;
  void List(const Field& field, const ListAccess& list) override;

 private:
  // `default_value` is null if the field has no default.
  void Add(const Field& field, nlohmann::json property, const nlohmann::json& default_value);

  nlohmann::json& schema_;
  const SchemaPart part_;
};

// Appends `rules` to x-kubernetes-validations of `schema`.
void AddRules(std::span<const CelRule> rules, nlohmann::json& schema);

}  // namespace dohle::api
