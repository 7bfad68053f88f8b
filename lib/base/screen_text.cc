#include "lib/base/screen_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "lib/base/check.h"

namespace dohle {
namespace {

std::vector<std::string_view> BreakIntoLines(std::string_view text, size_t columns = std::string_view::npos) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    size_t size = std::min(text.find('\n'), text.size());
    if (size > columns) {
      const size_t space = text.rfind(' ', columns);
      size = space == std::string_view::npos || space == 0 ? columns : space;
    }
    lines.push_back(text.substr(0, size));
    text.remove_prefix(size);
    if (text.starts_with('\n') || text.starts_with(' ')) text.remove_prefix(1);
  }
  return lines;
}

}  // namespace

std::string WrappedText(std::string_view text, size_t columns, size_t rows) {
  DOHLE_CHECK(columns > 0 && rows > 0);
  std::vector<std::string_view> lines = BreakIntoLines(text, columns);
  std::string notice;
  if (lines.size() > rows) {
    notice = fmt::format("({} more lines do not fit.)", lines.size() - rows + 1).substr(0, columns);
    lines.resize(rows);
    lines.back() = notice;
  }
  std::string wrapped;
  for (const std::string_view line : lines) wrapped.append(line).append("\n");
  return wrapped;
}

size_t ScreenRows(std::string_view text, size_t columns) {
  size_t rows = 0;
  for (const std::string_view line : BreakIntoLines(text))
    rows += std::max<size_t>(1, (line.size() + columns - 1) / columns);
  return rows;
}

std::string Repaint(std::string_view text, size_t columns) {
  constexpr std::string_view kCursorHome = "\x1b[H", kEraseLine = "\x1b[2K", kEraseRight = "\x1b[K",
                             kEraseBelow = "\x1b[J";
  std::string frame(kCursorHome);
  for (const std::string_view line : BreakIntoLines(text)) {
    frame.append(kEraseLine).append(line);
    // kEraseLine has cleared only the first row of a line that continues in further rows.
    if (line.size() > columns && line.size() % columns != 0) frame += kEraseRight;
    frame += '\n';
  }
  return frame.append(kEraseBelow);
}

}  // namespace dohle
