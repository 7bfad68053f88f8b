// Gives the converters access to one of Strimzi's resources, and ensures that they drop no field silently.
//
// Every field starts as unsettled. A converter settles a field by taking its value or by reporting it. At the
// end, Source::Finish() reports all fields that are still unsettled. A field that the converters do not
// know, that they only peeked at, or that has an unexpected type therefore appears in the report.
//
// The classes accept any JSON, never throw, and are not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "operator/k8s/json.h"
#include "operator/strimzi/finding.h"

namespace dohle::strimzi {

using k8s::Json;

// Records the state of the fields of one resource. Only Source and Field use it.
struct Ledger {
  std::string object;
  std::set<const Json*> opened;   // The objects and lists whose elements are accounted for one by one.
  std::set<const Json*> settled;  // The values that are accounted for as a whole.
  std::vector<Finding> findings;
};

// Refers to a field that may be absent. It is cheap to copy, and is valid for as long as its Source.
class Field {
 public:
  Field(Ledger& ledger, const Json* value, std::string path, std::string key = {});

  // A field whose value is null counts as absent, as it does in Kubernetes.
  bool present() const { return value_ != nullptr; }
  const std::string& key() const { return key_; }  // The name of the field in its parent object.

  // These navigate and settle nothing. The result is absent or empty if the field has another type.
  Field operator[](std::string_view key) const;
  std::vector<Field> Members() const;
  std::vector<Field> Items() const;
  Field Absent() const { return Field(*ledger_, nullptr, path_); }  // Returns this field without its value.
  // These return the value for a decision, and settle nothing. An absent field is null or "".
  const Json& Peek() const;
  std::string PeekString() const;

  // These settle the field and return its value, which the caller must carry into the output. If the field is
  // absent or has another type, they return nothing and settle nothing.
  [[nodiscard]] std::optional<std::string> TakeString() const;
  [[nodiscard]] std::optional<int32_t> TakeCount() const;  // Accepts integers from 0 to 65535.
  [[nodiscard]] std::optional<bool> TakeBool() const;
  // Settles the field if it equals `value`, whose meaning the output already has. Returns true in that case.
  bool TakeIfEqual(const Json& value) const;
  // Settles a present field and stores its value at the dotted `path` of the object `target`.
  void CopyTo(Json& target, std::string_view path) const;

  // Settles a present field and adds a finding about it. Does nothing if the field is absent.
  void Report(Outcome outcome, std::string_view advice) const;
  // Adds a finding about the field even if it is absent, and settles nothing.
  void Remark(Outcome outcome, std::string_view advice) const;

 private:
  void Settle() const;

  Ledger* ledger_;
  const Json* value_;  // Null if the field is absent.
  std::string path_;
  std::string key_;
};

class Source {
 public:
  // `object` must outlive the Source. `default_ns` applies if the object has no namespace.
  Source(const Json& object, const std::string& default_ns);
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  Field root() { return Field(ledger_, &object_, ""); }
  // The kind, or "" if the object does not belong to a supported version of Strimzi's API.
  const std::string& kind() const { return kind_; }
  const std::string& ns() const { return ns_; }
  const std::string& name() const { return name_; }

  // Returns the findings, including one for each unsettled field. Call it once, after all converters.
  std::vector<Finding> Finish();

 private:
  const Json& object_;
  std::string kind_, ns_, name_;
  Ledger ledger_;
};

// Returns the value at the dotted `path` of `object`, and creates it and its parents if necessary.
Json& At(Json& object, std::string_view path);

}  // namespace dohle::strimzi
