// Functions for lists that are stored in one string, such as "a,b,c" in a configuration or an annotation.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dohle {

// Splits `text` at `separator` and returns the non-empty parts. The parts point into `text` and are not
// trimmed.
std::vector<std::string_view> NonEmptyParts(std::string_view text, char separator = ',');

// Returns `text` without leading and trailing spaces and tabs.
std::string_view Trimmed(std::string_view text);

// Returns `list` with those elements of `items` appended that it does not yet contain. In this function and
// the next, both arguments are comma-separated lists. Empty elements are dropped, and elements are compared
// without trimming.
std::string ListWith(std::string_view list, std::string_view items);
// Returns `list` without the first occurrence of each element of `items`.
std::string ListWithout(std::string_view list, std::string_view items);

}  // namespace dohle
