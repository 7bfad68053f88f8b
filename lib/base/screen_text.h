// Fits text into a terminal that is redrawn in place. Text that scrolls could not be drawn over again. The
// functions are pure. They count one column for each byte, and all sizes must be positive.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dohle {

// Breaks the lines of `text` that are longer than `columns`, preferably at a space. If the result would have more
// than `rows` lines, its last line states how many are missing. Each line of the result ends with a newline.
std::string WrappedText(std::string_view text, size_t columns, size_t rows);

// Returns the number of rows that `text` takes on a terminal that continues a long line in the next row.
size_t ScreenRows(std::string_view text, size_t columns);

// Returns the control sequences that draw the lines of `text` over the screen. The text must leave one row free
// for the cursor. The screen is never cleared as a whole, because some terminals then add it to the scrollback.
std::string Repaint(std::string_view text, size_t columns);

}  // namespace dohle
