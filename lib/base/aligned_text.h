// Formats tables as plain text for terminals.
#pragma once

#include <string>
#include <vector>

namespace dohle {

using TextRow = std::vector<std::string>;

// Returns the table with one line for each row. Each column is as wide as the byte length of its longest
// cell. Cells are padded according to their display width, so UTF-8 text stays aligned, although its column
// may be wider than necessary. Columns are separated by two spaces. The last cell of a row is not padded.
// Rows may have different numbers of cells.
std::string AlignedText(const std::vector<TextRow>& rows);

}  // namespace dohle
