// A FieldVisitor that writes the values that it visits as JSON. It is not thread-safe.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <utility>

#include "operator/api/fields.h"

namespace dohle::api {

// Sets the fields of `object`, which must outlive the writer. Unset values, empty maps and empty lists are
// omitted. An empty string counts as unset, unless it is the value of a std::optional. A time of 0 and a
// RawJson that is not valid JSON are omitted too. Zero, false and a nested object without fields are written.
//
// The writer never changes the visited values, and it never removes a key that `object` already has.
class Writer : public FieldVisitor {
 public:
  // If `marked` is not null, the writer also stores the fields that have a Field::restart there, in the form
  // that EncodeRestartFields() in encode.h describes. It puts `prefix` before their paths.
  explicit Writer(nlohmann::json& object, nlohmann::json* marked = nullptr, std::string prefix = "")
      : object_(object), marked_(marked), prefix_(std::move(prefix)) {}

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
  // `value` is null if the field is unset.
  void Set(const Field& field, nlohmann::json value);

  nlohmann::json& object_;
  nlohmann::json* const marked_;
  const std::string prefix_;
};

}  // namespace dohle::api
