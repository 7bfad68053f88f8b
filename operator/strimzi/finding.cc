#include "operator/strimzi/finding.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>

namespace dohle::strimzi {
namespace {

constexpr std::string_view kHeadings[] = {
    "Not needed:", "Converted with a difference:", "Not converted:", "NO LONGER PROTECTED:", "Errors:"};
constexpr size_t kWidth = 110;
// The same unneeded field in thousands of topics must not bury the findings that matter.
constexpr size_t kMaxUnneededObjects = 3;

// Returns `text` wrapped at spaces. The first line starts with `first`, and the others with `indent`.
std::string Wrapped(std::string_view text, std::string_view first, std::string_view indent) {
  std::string lines;
  for (std::string_view prefix = first; !text.empty(); prefix = indent) {
    size_t size = text.size();
    if (prefix.size() + size > kWidth) {
      size = text.rfind(' ', kWidth - prefix.size());
      if (size == std::string_view::npos) size = std::min(text.find(' '), text.size());
    }
    lines += fmt::format("{}{}\n", prefix, text.substr(0, size));
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  // Names and keys come from the input, and must not send escape sequences to the terminal.
  std::ranges::replace_if(lines, [](unsigned char c) { return c < ' ' && c != '\n'; }, '?');
  return lines;
}

// The paths in each object to which one advice applies.
using PathsByObject = std::map<std::string_view, std::vector<std::string_view>>;

std::string GroupText(Outcome outcome, std::string_view advice, const PathsByObject& objects) {
  std::string text;
  std::map<std::vector<std::string_view>, size_t> repeats;
  size_t hidden = 0;
  for (const auto& [object, paths] : objects) {
    if (outcome == Outcome::kNotNeeded && ++repeats[paths] > kMaxUnneededObjects) {
      ++hidden;
      continue;
    }
    const std::string list = fmt::format("{}", fmt::join(paths, ", "));
    text += Wrapped(fmt::format("{}{}{}", object, list.empty() ? "" : ": ", list), "  ", "        ");
  }
  if (hidden > 0) text += fmt::format("  The same applies to {} more.\n", hidden);
  return text + Wrapped(advice, "      ", "      ");
}

}  // namespace

std::string FindingsText(const std::vector<Finding>& findings) {
  std::map<Outcome, std::map<std::string_view, PathsByObject>> groups;
  for (const Finding& finding : findings)
    groups[finding.outcome][finding.advice][finding.object].push_back(finding.path);
  std::string text;
  for (const auto& [outcome, by_advice] : groups) {
    text += fmt::format("{}\n", kHeadings[static_cast<size_t>(outcome)]);
    for (const auto& [advice, objects] : by_advice) text += GroupText(outcome, advice, objects);
    text += "\n";
  }
  return text;
}

}  // namespace dohle::strimzi
