// Helpers for the wording of status messages and events.
//
// The reason of a plan step and the explanation of why it is blocked are lower-case clauses, because they are
// embedded in longer messages. Advice follows after a semicolon. Conditions are complete sentences.
#pragma once

#include <fmt/core.h>
#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/count_text.h"

namespace dohle::reconcile {

// Capitalizes `clause` and ends it with a period. It must start with an ordinary word, not with a name.
inline std::string AsSentence(std::string clause) {
  if (clause.empty()) return clause;
  if (clause.front() >= 'a' && clause.front() <= 'z')
    clause.front() = static_cast<char>(clause.front() - 'a' + 'A');
  if (clause.back() != '.') clause += '.';
  return clause;
}

// Makes a text from an untrusted source fit for a status. Cuts it to 1,000 bytes, and replaces each byte that
// is not printable ASCII with '?'.
inline std::string StatusText(std::string_view text) {
  std::string limited(text.substr(0, 1000));
  for (char& c : limited) c = c < ' ' || c > '~' ? '?' : c;
  return limited;
}

// Returns "a", "a and b" or "a, b and c". `items` must not be empty.
template <typename Item>
std::string JoinWithAnd(const std::vector<Item>& items) {
  if (items.size() == 1) return fmt::format("{}", items.front());
  return fmt::format("{} and {}", fmt::join(items.begin(), items.end() - 1, ", "), items.back());
}

}  // namespace dohle::reconcile
