// A command describes its result once, as a Table or a Report, and the session prints it either for people
// or as JSON. Names are JSON keys in snake case, such as "log_end_offset", which people see as
// LOG-END-OFFSET. Control characters are escaped in both forms, because other clients choose names such as
// group ids. The types own their cells, but they borrow the names, which should be literals.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::cli {

// A value in both forms. The constructors are implicit, so that a row can be written as a list of values.
struct Cell {
  Cell();  // An unknown or absent value, which is "-" in a table and null in JSON.
  Cell(std::string_view value);
  Cell(const std::string& value);
  Cell(const char* value);
  Cell(bool value);
  Cell(int32_t value);
  Cell(int64_t value);
  Cell(size_t value);
  Cell(double value);
  Cell(NodeId value);  // kNoNode is an absent value.
  Cell(const std::vector<int32_t>& values);
  Cell(const std::vector<NodeId>& values);
  Cell(const std::vector<std::string>& values);

  // These are numbers in JSON, and they treat a negative argument as unknown. People see a plain number, a
  // size such as "1.5 GiB" and a time in the format of RFC 3339.
  static Cell IfKnown(int64_t value);
  static Cell Bytes(int64_t bytes);
  static Cell Time(int64_t unix_ms);

  std::string text;  // It is not escaped until Render() prints it.
  std::string json;
};

// In JSON, a table is an array with one object for each row. Each row has one cell for each column.
struct Table {
  std::vector<std::string_view> columns;
  std::vector<std::vector<Cell>> rows = {};
};

// In JSON, a report is one object with the fields and the tables. People do not see empty tables.
struct Report {
  std::vector<std::pair<std::string_view, Cell>> fields;
  std::vector<std::pair<std::string_view, Table>> tables = {};
};

// These return whole lines. JSON takes a single line. For people, a report without fields or rows has none.
std::string Render(const Table& table, bool json);
std::string Render(const Report& report, bool json);

// Appends `text` as a quoted JSON string, and replaces invalid UTF-8 with U+FFFD.
void AppendJsonString(std::string_view text, std::string& out);

// Returns `text` with its control characters escaped, so that it is safe to show on a terminal.
std::string Printable(std::string_view text);
// Does the same for each line of `text`, and ends each line with a newline.
std::string PrintableLines(std::string_view text);

}  // namespace dohle::cli
