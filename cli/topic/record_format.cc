#include "cli/topic/record_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "cli/core/report.h"
#include "lib/base/java_text.h"
#include "lib/base/utf16.h"

namespace dohle::cli {
namespace {

void AppendDecimal(int64_t number, std::string& out) {
  const fmt::format_int text(number);
  out.append(text.data(), text.size());
}

void AppendJsonBytes(std::string_view name, std::optional<std::string_view> bytes, std::string& out) {
  out.append("\"").append(name);
  if (!bytes) {
    out += "\":null";
  } else if (IsUtf8(*bytes)) {
    AppendJsonString(*bytes, out.append("\":"));
  } else {
    out.append("_base64\":\"").append(absl::Base64Escape({bytes->data(), bytes->size()})).append("\"");
  }
}

void AppendJsonDecoded(std::string_view name, const decode::DecodedField& field, std::string& out) {
  if (!field.json.empty()) out.append(",\"").append(name).append("_decoded\":").append(field.json);
  if (!field.error.empty()) AppendJsonString(field.error, out.append(",\"").append(name).append("_error\":"));
}

void AppendJsonRecord(std::string_view topic, int32_t partition, const kafka::Record& record,
                      const DecodedRecord& decoded, std::string& out) {
  AppendJsonString(topic, out.append("{\"topic\":"));
  AppendDecimal(partition, out.append(",\"partition\":"));
  AppendDecimal(record.offset.value(), out.append(",\"offset\":"));
  AppendDecimal(record.timestamp_ms, out.append(",\"timestamp\":"));
  AppendJsonBytes("key", record.key, out.append(","));
  AppendJsonDecoded("key", decoded.key, out);
  AppendJsonBytes("value", record.value, out.append(","));
  AppendJsonDecoded("value", decoded.value, out);
  out += ",\"headers\":[";
  for (const char* opening = "{"; const kafka::RecordHeader& header : record.headers.Decode()) {
    AppendJsonBytes("key", header.key, out.append(std::exchange(opening, ",{")));
    AppendJsonBytes("value", header.value, out.append(","));
    out += '}';
  }
  out += "]}\n";
}

}  // namespace

StatusOr<RecordFormat> RecordFormat::Parse(std::string_view format, bool for_terminal) {
  constexpr std::string_view kPlaceholders = "skSKhtpoT%";
  RecordFormat parsed;
  parsed.for_terminal_ = for_terminal;
  while (!format.empty()) {
    Piece& piece = parsed.pieces_.emplace_back();
    const std::string_view literal = format.substr(0, format.find('%'));
    if (std::string error; !absl::CUnescape({literal.data(), literal.size()}, &piece.literal, &error))
      return InvalidArgumentError("--format is invalid: {}. Write \\\\ for a backslash.", error);
    format.remove_prefix(literal.size());
    if (format.empty()) break;
    if (format.size() < 2 || kPlaceholders.find(format[1]) == std::string_view::npos) {
      return InvalidArgumentError("--format has the unknown placeholder '{}'. --help lists the placeholders.",
                                  format.substr(0, 2));
    }
    piece.placeholder = format[1];
    format.remove_prefix(2);
  }
  return parsed;
}

RecordFormat RecordFormat::JsonLines() {
  RecordFormat format;
  format.json_ = true;
  return format;
}

bool RecordFormat::Shows(decode::RecordPart part) const {
  const char placeholder = part == decode::RecordPart::kKey ? 'k' : 's';
  return json_ || std::any_of(pieces_.begin(), pieces_.end(),
                              [&](const Piece& piece) { return piece.placeholder == placeholder; });
}

void RecordFormat::Append(std::string_view topic, int32_t partition, const kafka::Record& record,
                          std::string& out, const DecodedRecord& decoded) const {
  if (json_) return AppendJsonRecord(topic, partition, record, decoded, out);
  for (const Piece& piece : pieces_) {
    if (!piece.literal.empty()) out += piece.literal;
    switch (piece.placeholder) {
      case 's':
        AppendBytes(decoded.value.json.empty() ? record.value.value_or("") : decoded.value.json, out);
        break;
      case 'k':
        AppendBytes(decoded.key.json.empty() ? record.key.value_or("") : decoded.key.json, out);
        break;
      case 'S':
        AppendDecimal(record.value ? std::ssize(*record.value) : -1, out);
        break;
      case 'K':
        AppendDecimal(record.key ? std::ssize(*record.key) : -1, out);
        break;
      case 'h':
        AppendHeaders(record.headers, out);
        break;
      case 't':
        out += topic;
        break;
      case 'p':
        AppendDecimal(partition, out);
        break;
      case 'o':
        AppendDecimal(record.offset.value(), out);
        break;
      case 'T':
        AppendDecimal(record.timestamp_ms, out);
        break;
      case '%':
        out += '%';
        break;
    }
  }
}

void RecordFormat::AppendBytes(std::string_view bytes, std::string& out) const {
  if (!for_terminal_) {
    out += bytes;
    return;
  }
  while (!bytes.empty()) {
    std::string_view character = bytes;
    const uint32_t point = TakeCodePoint(bytes);
    character.remove_suffix(bytes.size());
    const bool is_control =
        (point < 0x20 && point != '\n' && point != '\t') || (point >= 0x7f && point < 0xa0);
    if (!is_control && IsUtf8(character)) {
      out += character;
    } else {
      for (const char byte : character) out += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
    }
  }
}

void RecordFormat::AppendHeaders(const kafka::EncodedHeaders& headers, std::string& out) const {
  for (const char* separator = ""; const kafka::RecordHeader& header : headers.Decode()) {
    AppendBytes(header.key, out.append(std::exchange(separator, ",")));
    AppendBytes(header.value.value_or("NULL"), out.append("="));
  }
}

}  // namespace dohle::cli
