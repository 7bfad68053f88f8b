// A FieldVisitor that writes the values that it visits as JSON. It is not thread-safe.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "operator/api/fields.h"

namespace dohle::api {

// Sets the fields of `object`, which must outlive the writer. Unset values, empty maps and empty lists are
// omitted. An empty string counts as unset, unless it is the value of a std::optional. A time of 0 and a
// RawJson that is not valid JSON are omitted too. Zero, false and a nested object without fields are written.
//
// The writer never changes the visited values, and it never removes a key that `object` already has.
class Writer : public FieldVisitor {
 public:
  explicit Writer(nlohmann::json& object) : object_(object) {}

  void Boolean(const Field& field, bool& value) override;
  void Integer(const Field& field, int64_t& value, bool& present) override;
  void Number(const Field& field, double& value) override;
  void ObservedBoolean(const Field& field, Observed<bool>& value) override;
  void ObservedNumber(const Field& field, Observed<double>& value) override;
  void Text(const Field& field, std::string& value, bool& present) override;
  void Time(const Field& field, int64_t& ms) override;
  void Choice(const Field& field, std::span<const std::string_view> names, size_t& index) override;
  void Pairs(const Field& field, StringPairs& value) override;
  void Raw(const Field& field, RawJson& value) override;
  void Object(const Field& field, bool& present, absl::FunctionRef<void(FieldVisitor&)> describe) override;
  void List(const Field& field, const ListAccess& list) override;

 private:
  void Set(const Field& field, nlohmann::json value);

  nlohmann::json& object_;
};

}  // namespace dohle::api
