// A FieldVisitor that reads JSON into the values that it visits. It is not thread-safe. Only decode.cc uses
// it.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/decode.h"
#include "operator/api/field_error.h"
#include "operator/api/fields.h"

namespace dohle::api {

class Reader : public FieldVisitor {
 public:
  // Reads the fields of `object`, which is located at `path` ("" for the root), and appends errors to
  // `errors`. `object` and `errors` must outlive the reader.
  Reader(const nlohmann::json& object, std::string path, UnknownFields unknown,
         std::vector<FieldError>& errors);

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

  // Reports the keys of the object that matched no visited field, unless unknown fields are ignored. Call it
  // after all fields have been visited.
  void ReportUnknownFields();

 private:
  // Returns the field's value, or null if the field is missing or is JSON null. Reports an error if such a
  // field is required.
  const nlohmann::json* FindField(const Field& field);
  std::string PathOf(std::string_view field) const;
  void ReportError(const Field& field, std::string message);
  void ReportErrorAt(std::string path, std::string message);
  void ReportWrongType(const Field& field, std::string_view wanted, const nlohmann::json& got);
  bool WithinItems(const Field& field, size_t size, std::string_view item_noun);
  void CheckKeys(const Field& field, const nlohmann::json& items);

  const nlohmann::json& object_;
  const std::string path_;
  const UnknownFields unknown_;
  std::vector<FieldError>& errors_;
  std::vector<std::string_view> visited_;
};

}  // namespace dohle::api
