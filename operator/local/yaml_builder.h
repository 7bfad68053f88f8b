// Converts the text of one YAML document to JSON. It resolves anchors, aliases and merge keys, and records
// the line of every field. This is the only part of operator/local that uses yaml-cpp. The function is pure
// and may be called on any thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "operator/local/yaml_document.h"

namespace dohle::local {

// Parses the document in `text`, which starts at the line `first_line` of its file, and fills in `document`.
// The value of an empty document is JSON's null. Anchors and aliases are charged to `alias_budget_bytes`.
// Returns the first error, in which case `document` has no value.
std::optional<YamlError> BuildYamlDocument(std::string_view text, int first_line, size_t* alias_budget_bytes,
                                           YamlDocument* document);

}  // namespace dohle::local
