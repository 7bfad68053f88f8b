// Formats tables as plain text for terminals.
#pragma once

#include <string>
#include <vector>

namespace dohle {

using TextRow = std::vector<std::string>;

// Returns the table with one line for each row. Each column is as wide as its widest cell, measured in bytes,
// and columns are separated by two spaces. The last cell of a row is not padded. Rows may have different
// numbers of cells.
std::string AlignedText(const std::vector<TextRow>& rows);

}  // namespace dohle
