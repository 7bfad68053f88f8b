#include "broker/server/config/properties.h"

#include <optional>

#include "lib/base/parse_number.h"

namespace dohle::server {
namespace {

bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\f'; }

std::string_view SkipBlanks(std::string_view text) {
  while (!text.empty() && IsBlank(text.front())) text.remove_prefix(1);
  return text;
}

// Removes the first line from `text`, and returns it without its line terminator.
std::string_view TakeLine(std::string_view& text) {
  const size_t end = text.find_first_of("\r\n");
  const std::string_view line = text.substr(0, end);
  if (end == std::string_view::npos) {
    text = {};
    return line;
  }
  const bool two = text[end] == '\r' && end + 1 < text.size() && text[end + 1] == '\n';
  text.remove_prefix(end + (two ? 2 : 1));
  return line;
}

bool EndsWithOddBackslashes(std::string_view line) {
  const size_t last = line.find_last_not_of('\\');
  const size_t count = last == std::string_view::npos ? line.size() : line.size() - last - 1;
  return count % 2 == 1;
}

void AppendUtf8(uint32_t code, std::string& out) {
  const auto put = [&](uint32_t byte) { out.push_back(static_cast<char>(byte)); };
  if (code < 0x80) {
    put(code);
  } else if (code < 0x800) {
    put(0xc0 | code >> 6);
    put(0x80 | (code & 0x3f));
  } else if (code < 0x10000) {
    put(0xe0 | code >> 12);
    put(0x80 | (code >> 6 & 0x3f));
    put(0x80 | (code & 0x3f));
  } else {
    put(0xf0 | code >> 18);
    put(0x80 | (code >> 12 & 0x3f));
    put(0x80 | (code >> 6 & 0x3f));
    put(0x80 | (code & 0x3f));
  }
}

// Parses four hexadecimal digits at the start of `text`.
std::optional<uint32_t> HexUnit(std::string_view text) {
  if (text.size() < 4) return std::nullopt;
  return ParseNumber<uint32_t>(text.substr(0, 4), 16);
}

// Decodes a \uXXXX escape, and a low surrogate if one follows. `text` begins after the 'u'. Returns the
// number of characters that were consumed, or nullopt if the escape is malformed.
std::optional<size_t> DecodeUnicode(std::string_view text, std::string& out) {
  const auto unit = HexUnit(text);
  if (!unit) return std::nullopt;
  if (*unit >= 0xd800 && *unit < 0xdc00 && text.substr(4).starts_with("\\u")) {
    const auto low = HexUnit(text.substr(6));
    if (low && *low >= 0xdc00 && *low < 0xe000) {
      AppendUtf8(0x10000 + ((*unit - 0xd800) << 10) + (*low - 0xdc00), out);
      return size_t{10};
    }
  }
  const bool lone_surrogate = *unit >= 0xd800 && *unit < 0xe000;
  AppendUtf8(lone_surrogate ? 0xfffd : *unit, out);
  return size_t{4};
}

// Replaces the escapes in `text`. Returns nullopt if a \u escape is malformed.
std::optional<std::string> Unescape(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\') {
      out.push_back(text[i]);
      continue;
    }
    if (++i == text.size()) break;
    if (text[i] == 'u') {
      const auto used = DecodeUnicode(text.substr(i + 1), out);
      if (!used) return std::nullopt;
      i += *used;
    } else {
      const size_t letter = std::string_view("tnrf").find(text[i]);
      out.push_back(letter == std::string_view::npos ? text[i] : "\t\n\r\f"[letter]);
    }
  }
  return out;
}

// Returns the end of the key, which is the position of the first unescaped separator or blank.
size_t KeyEnd(std::string_view line) {
  for (size_t i = 0; i < line.size(); ++i) {
    if (line[i] == '\\') {
      ++i;
    } else if (line[i] == '=' || line[i] == ':' || IsBlank(line[i])) {
      return i;
    }
  }
  return line.size();
}

PropertyLine ParseLogicalLine(std::string_view line, int number) {
  const size_t end = KeyEnd(line);
  std::string_view rest = SkipBlanks(line.substr(end));
  if (!rest.empty() && (rest.front() == '=' || rest.front() == ':')) rest = SkipBlanks(rest.substr(1));
  auto key = Unescape(line.substr(0, end));
  auto value = Unescape(rest);
  if (!key || !value) return {number, "", "", "malformed \\uxxxx escape; expected four hexadecimal digits"};
  return {number, std::move(*key), std::move(*value), ""};
}

}  // namespace

StatusOr<std::vector<PropertyLine>> ParsePropertyLines(std::string_view text) {
  if (text.size() > kMaxPropertiesBytes) {
    return InvalidArgumentError("the file has {} bytes, which exceeds the limit of {} bytes", text.size(),
                                kMaxPropertiesBytes);
  }
  // Some editors write a byte order mark. As a part of the first key, it would disable that setting.
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  std::vector<PropertyLine> lines;
  int number = 0;
  while (!text.empty()) {
    ++number;
    const int first = number;
    const std::string_view line = SkipBlanks(TakeLine(text));
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    std::string logical(line);
    while (EndsWithOddBackslashes(logical)) {
      logical.pop_back();
      if (text.empty()) break;
      ++number;
      logical += SkipBlanks(TakeLine(text));
    }
    lines.push_back(ParseLogicalLine(logical, first));
  }
  return lines;
}

StatusOr<ConfigMap> ParseProperties(std::string_view text) {
  DOHLE_ASSIGN_OR_RETURN(std::vector<PropertyLine> lines, ParsePropertyLines(text));
  ConfigMap properties;
  for (PropertyLine& line : lines) {
    if (!line.error.empty()) return InvalidArgumentError("line {}: {}", line.number, line.error);
    properties[std::move(line.key)] = std::move(line.value);
  }
  return properties;
}

}  // namespace dohle::server
