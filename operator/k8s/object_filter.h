// Removes the objects that are too expensive to parse from a response of the API server, while it arrives.
//
// The API server limits only the stored size of an object. Its JSON text can be several times as large, and its
// parsed form takes up to 80 bytes for the three bytes "{},". The filter estimates that memory from the text, and
// replaces an oversized object with a placeholder. The other objects of a list or a watch are thus still delivered.
//
// A placeholder has only the name, the namespace, the uid, the resource version and the deletion timestamp, and the
// fields that identify the topic of a Topic: spec.topicName and status.clusterId. It also has the finalizers, unless
// they take more than 1 KiB. CheckNotPlaceholder() and ReadMeta() fail for it, so that no caller mistakes it for an
// object without a spec.
//
// The classes do no I/O and are not thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "operator/k8s/json.h"

namespace dohle::k8s {

// The limit for the estimated memory of one parsed object.
inline constexpr size_t kMaxParsedObjectBytes = size_t{4} << 20;

// Returns the estimated memory of `value`. For a placeholder, it returns kMaxParsedObjectBytes.
size_t ParsedBytes(const Json& value);
// Returns kFailedPrecondition with the reason if `object` is a placeholder.
Status CheckNotPlaceholder(const Json& object);

class ObjectFilter {
 public:
  // The value is the number of JSON levels that enclose each Kubernetes object.
  enum class Layout { kObject = 0, kWatch = 1, kList = 2 };
  explicit ObjectFilter(Layout layout) : outer_depth_(static_cast<int>(layout)) {}

  // Consumes the next piece of the response, and appends the filtered text to `out`. An object is held back until
  // it is complete. Malformed text is not detected, and remains malformed.
  void Feed(std::string_view piece, std::string& out);

  // Returns the estimated memory of all objects that were appended so far, once they are parsed.
  size_t passed_bytes() const { return passed_bytes_; }
  // Returns the number of objects so far, including an incomplete one.
  size_t objects() const { return objects_; }

 private:
  // The object that is being read.
  struct Object {
    std::string text;  // It is empty once the object is known to be oversized.
    size_t bytes = 0;
    bool too_deep = false;
    std::string key;      // The latest key on the first two levels.
    std::string section;  // The key of the latest member of the object that is an object itself.
    // The members of the placeholder's three sections, each with a leading comma.
    std::string metadata, spec, status;
    std::string finalizers;  // Each element has a leading comma.
  };

  bool oversized() const { return object_.too_deep || object_.bytes > kMaxParsedObjectBytes; }
  bool in_finalizers() const {
    return depth_ == outer_depth_ + 3 && object_.section == "metadata" && object_.key == "finalizers";
  }
  // Returns the length of the part of the current string with which `text` begins.
  size_t ScanString(std::string_view text);
  void ScanSymbol(char symbol);
  void OnString();
  void EndObject(std::string& out);

  const int outer_depth_;
  int depth_ = 0;
  bool in_object_ = false, in_string_ = false, escaped_ = false;
  bool after_colon_ = false;
  std::string string_;  // The beginning of the latest string.
  Object object_;
  size_t passed_bytes_ = 0, objects_ = 0;
};

}  // namespace dohle::k8s
