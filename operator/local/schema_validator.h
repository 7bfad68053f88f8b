// Validates objects against a CustomResourceDefinition, as the API server does. It sets the defaults, checks
// the openAPIV3Schema, and then evaluates the x-kubernetes-validations (see cel.h). An instance is immutable
// and may be used on any thread.
//
// It supports the keywords that api/crd.cc writes: type, properties, additionalProperties, items,
// required, enum, minimum, maximum, minLength, maxLength, pattern, minItems, maxItems, maxProperties, format
// (int32 and int64) and default. The supported x-kubernetes extensions are int-or-string,
// preserve-unknown-fields, list-map-keys and validations. A field that is null counts as omitted.
//
// A real API server only warns about an unknown field by default. Here it is an error, unless the stored
// object already has that field. The error names the field that was probably meant. As in Kubernetes, an update
// does not validate the objects and lists that it leaves unchanged.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/json.h"
#include "operator/local/admission_error.h"
#include "operator/local/object_registry.h"

namespace dohle::local {

struct Schema;

class SchemaValidator {
 public:
  // Creates the validator for one version of a CRD. Returns kInvalidArgument if that version does not exist,
  // or with the location of the error if its schema is invalid.
  static StatusOr<SchemaValidator> FromDefinition(const k8s::Json& definition, std::string_view version);
  // Creates the validator for a custom resource from the table in api/kinds.h.
  static SchemaValidator For(const k8s::Resource& resource);

  // Sets the defaults in `object` and returns its validation errors. `before` is the stored object, or null
  // on creation.
  std::vector<AdmissionError> Admit(k8s::Json& object, const k8s::Json* before) const;
  // Returns Admit() as a rule for ApiStore::AddRule(). The rule holds its own copy of the validator.
  AdmissionRule Rule() const;

 private:
  std::shared_ptr<const Schema> schema_;
};

}  // namespace dohle::local
