// Functions for reading and building Kubernetes objects, and the metadata that the operator uses. The
// functions are pure and may be called on any thread.
//
// Objects remain Json instead of being converted to structs. The operator writes only the fields that it owns
// (with server-side apply), and reads only the few fields that it needs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::k8s {

// A map from strings to strings, sorted by key.
using StringPairs = std::vector<std::pair<std::string, std::string>>;

struct OwnerReference {
  std::string api_version;
  std::string kind;
  std::string name;
  std::string uid;
  bool controller = false;
  bool operator==(const OwnerReference&) const = default;
};

struct ObjectMeta {
  ObjectName name;
  std::string uid;
  std::string resource_version;
  int64_t generation = 0;
  int64_t creation_time_ms = 0;             // A Unix time, or 0 if unknown.
  std::optional<int64_t> deletion_time_ms;  // Set if the object is being deleted.
  StringPairs labels;
  StringPairs annotations;
  std::vector<std::string> finalizers;
  std::vector<OwnerReference> owners;

  bool deleting() const { return deletion_time_ms.has_value(); }
  // Return the value for `key`, or an empty string if there is none.
  std::string_view Label(std::string_view key) const;
  std::string_view Annotation(std::string_view key) const;
  bool HasFinalizer(std::string_view finalizer) const;
  // Returns true if the object's controller (the owner with `controller: true`) has the given uid.
  bool ControlledBy(std::string_view owner_uid) const;
  bool operator==(const ObjectMeta&) const = default;
};

// Reads the metadata of `object`. Returns kInvalidArgument if metadata.name is missing or a field has the
// wrong type, and kFailedPrecondition for a placeholder (object_filter.h). It never throws, whatever the input is.
StatusOr<ObjectMeta> ReadMeta(const Json& object);

// Returns the value at a dotted `path` such as "status.podIP", or null if there is none. The path can lead
// only through objects, not through arrays.
const Json* Find(const Json& object, std::string_view path);
// Return the value at `path`, or `fallback` if it is missing or has another type.
std::string FindString(const Json& object, std::string_view path, std::string_view fallback = {});
int64_t FindInt(const Json& object, std::string_view path, int64_t fallback);
bool FindBool(const Json& object, std::string_view path, bool fallback);
// Returns the array at `path`, or an empty array if there is none.
const Json& FindList(const Json& object, std::string_view path);

// Returns metadata.namespace and metadata.name. A missing field is empty.
ObjectName NameOf(const Json& object);
// Returns the status of the condition Ready, such as "True", or an empty string if there is no such condition.
std::string ReadyStatus(const Json& object);

// Format milliseconds since the Unix epoch as RFC 3339 in UTC. FormatTime() produces a metav1.Time such as
// "2026-11-21T12:00:00Z", and FormatMicroTime() produces a metav1.MicroTime with six decimals.
std::string FormatTime(int64_t ms);
std::string FormatMicroTime(int64_t ms);
// Parses either format and returns milliseconds since the Unix epoch, or kInvalidArgument.
StatusOr<int64_t> ParseTime(std::string_view text);

// Returns an object that has only apiVersion, kind, metadata.name and, for a namespaced kind,
// metadata.namespace.
Json NewObject(const Resource& resource, const ObjectName& name);

// Parses untrusted JSON. Returns kInvalidArgument with the position of a syntax error, or if the text is
// nested more than 64 levels deep.
StatusOr<Json> ParseJson(std::string_view text);

// Returns the decoded values of `secret` by key. It accepts any JSON, and omits values that are not base64.
std::map<std::string, std::string> DecodedSecretData(const Json& secret);

}  // namespace dohle::k8s
