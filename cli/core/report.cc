#include "cli/core/report.h"

#include <fmt/format.h>

#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "lib/base/aligned_text.h"
#include "lib/base/byte_size_text.h"
#include "lib/base/java_text.h"

namespace dohle::cli {
namespace {

// Appends the character at the start of `text`, or its escape, and returns its length in bytes.
size_t AppendCharacter(std::string_view text, std::string& out) {
  const auto first = static_cast<unsigned char>(text[0]);
  const std::string_view character = text.substr(0, first < 0xC0   ? 1
                                                    : first < 0xE0 ? 2
                                                    : first < 0xF0 ? 3
                                                                   : 4);
  if (!IsUtf8(character)) {
    out += "\uFFFD";
    return 1;
  }
  const auto last = static_cast<unsigned char>(character.back());
  if (first == '\n' || first == '\t') {
    out += first == '\n' ? "\\n" : "\\t";
  } else if (first < ' ' || first == 0x7F || (first == 0xC2 && last < 0xA0)) {  // C0, DEL and C1.
    out += fmt::format("\\u{:04x}", last);
  } else {
    out += character;
  }
  return character.size();
}

template <typename Value>
Cell ListCell(const std::vector<Value>& values) {
  Cell list("");
  list.json = "[";
  for (const Value& value : values) {
    const Cell element(value);
    const char* separator = &value == values.data() ? "" : ",";
    list.text += separator + element.text;
    list.json += separator + element.json;
  }
  list.json += ']';
  if (values.empty()) list.text = "-";
  return list;
}

std::string ColumnHeading(std::string_view name) {
  std::string heading(name);
  for (char& c : heading) c = c == '_' ? '-' : absl::ascii_toupper(static_cast<unsigned char>(c));
  return heading;
}

// Every cell shows something, so that awk finds the same columns in each row.
std::string CellText(const Cell& cell) { return cell.text.empty() ? "-" : Printable(cell.text); }

void AppendJsonMember(std::string_view name, std::string_view json, std::string& out) {
  if (out.back() != '{') out += ',';
  AppendJsonString(name, out);
  out.append(":").append(json);
}

std::string TableJson(const Table& table) {
  std::string out = "[";
  for (const std::vector<Cell>& row : table.rows) {
    out += out.size() == 1 ? "{" : ",{";
    for (size_t i = 0; i < row.size(); ++i) AppendJsonMember(table.columns[i], row[i].json, out);
    out += '}';
  }
  return out + ']';
}

}  // namespace

Cell::Cell() : text("-"), json("null") {}
Cell::Cell(std::string_view value) : text(value) { AppendJsonString(value, json); }
Cell::Cell(const std::string& value) : Cell(std::string_view(value)) {}
Cell::Cell(const char* value) : Cell(std::string_view(value)) {}
Cell::Cell(bool value) : text(value ? "true" : "false"), json(text) {}
Cell::Cell(int32_t value) : Cell(int64_t{value}) {}
Cell::Cell(int64_t value) : text(std::to_string(value)), json(text) {}
Cell::Cell(size_t value) : text(std::to_string(value)), json(text) {}
Cell::Cell(double value) : text(fmt::format("{}", value)), json(std::isfinite(value) ? text : "null") {}
Cell::Cell(NodeId value) : Cell(IfKnown(value.value())) {}
Cell::Cell(const std::vector<int32_t>& values) : Cell(ListCell(values)) {}
Cell::Cell(const std::vector<NodeId>& values) : Cell(ListCell(values)) {}
Cell::Cell(const std::vector<std::string>& values) : Cell(ListCell(values)) {}

Cell Cell::IfKnown(int64_t value) { return value < 0 ? Cell() : Cell(value); }

Cell Cell::Bytes(int64_t bytes) {
  Cell cell = IfKnown(bytes);
  if (bytes >= 0) cell.text = BytesText(static_cast<double>(bytes));
  return cell;
}

Cell Cell::Time(int64_t unix_ms) {
  Cell cell = IfKnown(unix_ms);
  if (unix_ms >= 0)
    cell.text = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(unix_ms), absl::UTCTimeZone());
  return cell;
}

std::string Render(const Table& table, bool json) {
  if (json) return TableJson(table) + '\n';
  std::vector<TextRow> lines(1);
  for (const std::string_view column : table.columns) lines[0].push_back(ColumnHeading(column));
  for (const std::vector<Cell>& row : table.rows) {
    TextRow& line = lines.emplace_back();
    for (const Cell& cell : row) line.push_back(CellText(cell));
  }
  return AlignedText(lines);
}

std::string Render(const Report& report, bool json) {
  if (json) {
    std::string out = "{";
    for (const auto& [name, cell] : report.fields) AppendJsonMember(name, cell.json, out);
    for (const auto& [name, table] : report.tables) AppendJsonMember(name, TableJson(table), out);
    return out + "}\n";
  }
  std::vector<TextRow> lines;
  for (const auto& [name, cell] : report.fields) lines.push_back({ColumnHeading(name), CellText(cell)});
  std::string out = AlignedText(lines);
  for (const auto& [name, table] : report.tables) {
    if (!table.rows.empty()) out += (out.empty() ? "" : "\n") + Render(table, false);
  }
  return out;
}

void AppendJsonString(std::string_view text, std::string& out) {
  out += '"';
  while (!text.empty()) {
    // Whole topics pass through here, so ordinary characters are copied in runs.
    const char* const end = text.data() + text.size();
    const char* c = text.data();
    while (c != end && *c >= ' ' && *c < 0x7F && *c != '"' && *c != '\\') ++c;
    const auto run = static_cast<size_t>(c - text.data());
    out.append(text.data(), run);
    if (c == end) break;
    if (*c == '"' || *c == '\\') out += '\\';
    text.remove_prefix(run + AppendCharacter(text.substr(run), out));
  }
  out += '"';
}

std::string Printable(std::string_view text) {
  std::string out;
  while (!text.empty()) text.remove_prefix(AppendCharacter(text, out));
  return out;
}

std::string PrintableLines(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    out += Printable(line) + '\n';
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return out;
}

}  // namespace dohle::cli
