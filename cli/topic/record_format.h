// RecordFormat converts a record to the text that `topic consume` prints. It is an immutable value.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cli/decode/record_decoder.h"
#include "lib/base/status.h"
#include "lib/kafka/record.h"

namespace dohle::cli {

struct DecodedRecord {
  decode::DecodedField key;
  decode::DecodedField value;
};

class RecordFormat {
 public:
  // Parses a format with kcat's placeholders, which `topic consume --help` lists. With `for_terminal`, the
  // control characters and the invalid UTF-8 of a record appear as \xNN, except for tabs and line feeds.
  // Returns kInvalidArgument for an unknown placeholder or escape sequence.
  static StatusOr<RecordFormat> Parse(std::string_view format, bool for_terminal);
  // Returns the format that prints one JSON object on each line. A key or a value that is not valid UTF-8
  // becomes the field "key_base64" or "value_base64". ParseJsonRecord() reads such lines.
  static RecordFormat JsonLines();

  // Returns whether the text contains that part of a record.
  bool Shows(decode::RecordPart part) const;

  // Appends the text for `record` to `out`. In a format, the JSON of `decoded` replaces the key or the value. A
  // JSON line keeps the bytes, and gets further fields such as "value_decoded" and "value_error".
  void Append(std::string_view topic, int32_t partition, const kafka::Record& record, std::string& out,
              const DecodedRecord& decoded = {}) const;

 private:
  struct Piece {
    std::string literal;
    char placeholder = 0;  // The letter of the placeholder that follows the literal, or 0.
  };

  void AppendBytes(std::string_view bytes, std::string& out) const;
  void AppendHeaders(const kafka::EncodedHeaders& headers, std::string& out) const;

  std::vector<Piece> pieces_;
  bool for_terminal_ = false;
  bool json_ = false;
};

}  // namespace dohle::cli
