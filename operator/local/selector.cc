#include "operator/local/selector.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "lib/base/text_list.h"
#include "operator/api/regular_expression.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::local {

StatusOr<ObjectSelector> ObjectSelector::Parse(const k8s::Selector& selector) {
  constexpr size_t kMaxBytes = 4096;
  if (selector.labels.size() > kMaxBytes || selector.fields.size() > kMaxBytes)
    return InvalidArgumentError("a selector must have at most {} bytes", kMaxBytes);
  static const auto supported = api::RegularExpression::Constant("^(![^ ()=!]+|[^ ()=!]+(=[^ ()=!]*)?)$");
  ObjectSelector parsed;
  for (const bool is_field : {false, true}) {
    const std::string& list = is_field ? selector.fields : selector.labels;
    // Skipping an empty requirement would select more objects than the caller intended.
    if (list.starts_with(',') || list.find(",,") != std::string::npos)
      return InvalidArgumentError("the selector \"{}\" has an empty requirement", list);
    for (const std::string_view text : NonEmptyParts(list)) {
      if (constexpr std::string_view kOtherNamespace = "metadata.namespace!=";
          is_field && text.starts_with(kOtherNamespace)) {
        parsed.requirements_.push_back(
            {true, true, "metadata.namespace", std::string(text.substr(kOtherNamespace.size()))});
        continue;
      }
      const size_t equals = text.find('=');
      if (!supported.MatchesPartOf(text) || (is_field && equals == std::string_view::npos))
        return InvalidArgumentError("unable to parse requirement: \"{}\"", text);
      Requirement requirement{.is_field = is_field, .negated = text.starts_with('!')};
      requirement.key = requirement.negated ? text.substr(1) : text.substr(0, equals);
      if (equals != std::string_view::npos) requirement.value = text.substr(equals + 1);
      parsed.requirements_.push_back(std::move(requirement));
    }
  }
  return parsed;
}

bool ObjectSelector::Matches(const k8s::Json& object) const {
  return std::all_of(requirements_.begin(), requirements_.end(), [&](const Requirement& requirement) {
    // A missing field equals the empty string, whereas a missing label equals no value at all.
    if (requirement.is_field)
      return (k8s::FindString(object, requirement.key) == requirement.value) != requirement.negated;
    const std::optional<std::string> label = MapEntry(object, "metadata.labels", requirement.key);
    return requirement.value ? label == requirement.value : label.has_value() != requirement.negated;
  });
}

}  // namespace dohle::local
