// Reads a manifest file as kubectl does, and returns its objects as JSON with the lines of their fields.
//
// A file holds YAML 1.1 documents or a sequence of JSON objects, in UTF-8 or UTF-16. A list such as
// `kind: List` is replaced by its items. The functions are pure and may be called on any thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "operator/k8s/json.h"

namespace dohle::local {

inline constexpr size_t kMaxYamlBytes = size_t{4} << 20;
inline constexpr int kMaxYamlDepth = 60;  // This is below the limit of k8s::ParseJson.
// The memory that the anchors and the expanded aliases of one file may take.
inline constexpr size_t kMaxYamlAliasBytes = size_t{64} << 20;

struct YamlError {
  int line = 1;
  std::string field;  // Empty if the error is not about one field.
  std::string message;
};

struct YamlDocument {
  std::shared_ptr<const k8s::Json> value;
  int line = 1;                      // The line at which the value starts.
  std::map<std::string, int> lines;  // The line of each field by its path, such as "spec.listeners[0].port".
  std::vector<YamlError> warnings;   // Likely mistakes that kubectl accepts, such as a repeated key.

  // Returns the line of a field. For an absent field, returns the line of the nearest enclosing one.
  int LineOf(const std::string& path) const;
};

// Returns true if `line` starts with the document separator `---`.
bool IsYamlSeparator(std::string_view line);

// Parses all documents in `text` and skips the empty ones. A document with an error is added to `errors` and
// does not affect the others. A text that exceeds kMaxYamlBytes yields one error and no documents. The first
// overload passes each document to `take` as soon as it is parsed, which saves memory, because a parsed
// document is ten times as large as its text.
void ParseYaml(std::string_view text, const std::function<void(YamlDocument)>& take,
               std::vector<YamlError>* errors);
void ParseYaml(std::string_view text, std::vector<YamlDocument>* documents, std::vector<YamlError>* errors);

}  // namespace dohle::local
