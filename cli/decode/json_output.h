// JsonOutput collects the JSON of one decoded key or value on a single line, without control characters. It
// inserts the commas itself. The class is not thread-safe.
//
// A few bytes can describe billions of elements, so the size and the depth of the text are limited. After the
// first failure, nothing more is written. A decoder must check ok() before it repeats or recurses.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "lib/base/status.h"

namespace dohle::decode {

class JsonOutput {
 public:
  // The limit grows with `encoded_bytes`, the size of the input, so that a small record cannot take much time.
  explicit JsonOutput(size_t encoded_bytes);

  bool ok() const { return status_.ok(); }
  // Records why the input cannot be decoded, unless an earlier failure exists.
  void Fail(std::string_view reason);

  // Begin and end an object or an array.
  void Open(char bracket);
  void Close(char bracket);
  // Key() and String() fail unless `text` is valid UTF-8.
  void Key(std::string_view text);
  void String(std::string_view text);
  // Writes `bytes` as a string in Base64.
  void Bytes(std::string_view bytes);
  // Writes a number, true, false or null unchanged.
  void Literal(std::string_view text);
  // These write the strings "NaN", "Infinity" and "-Infinity" for the values that JSON lacks.
  void Float(float number);
  void Double(double number);
  // Writes a JSON value without its whitespace, and keeps its order and its digits. Fails if it is not valid.
  void Document(std::string_view text);

  // Returns the text, or kInvalidArgument with the first failure.
  StatusOr<std::string> Finish() &&;

 private:
  bool BeginValue();
  void CheckSize();

  const size_t max_bytes_;
  std::string text_;
  int depth_ = 0;
  Status status_;
};

}  // namespace dohle::decode
