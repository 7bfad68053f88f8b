// The text operations of Java that Apache Kafka's principal mapping rules are defined with. Consumer groups
// also use the patterns for their subscriptions.
//
// Patterns are compiled with RE2, so matching takes linear time. RE2 has no lookaround, no backreferences
// within a pattern and no possessive quantifiers.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/status.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace dohle::regex {

// An instance is immutable, cheap to copy, and may be used on any thread.
class JavaPattern {
 public:
  // Returns kInvalidArgument if RE2 cannot compile the pattern.
  static StatusOr<JavaPattern> Compile(std::string_view pattern);
  // Does the same for a pattern from a client, whose compiled form may use only 512 KiB. The message of an error is
  // a short phrase, in the words of RE2/J where they are known.
  static StatusOr<JavaPattern> CompileUntrusted(std::string_view pattern);

  // Returns the number of instructions. A match takes at most this many steps for each byte of the text.
  size_t program_size() const;

  // Returns whether the whole text matches.
  bool Matches(std::string_view text) const;
  // Works like String.replaceAll() if `all` is true, and otherwise like String.replaceFirst().
  std::string Replace(std::string_view text, std::string_view replacement, bool all) const;

 private:
  explicit JavaPattern(std::shared_ptr<const re2::RE2> compiled) : compiled_(std::move(compiled)) {}

  std::shared_ptr<const re2::RE2> compiled_;
};

// Converts the Latin, Greek and Cyrillic letters of UTF-8 text to upper or lower case.
std::string ChangeCase(std::string_view text, bool to_upper);

}  // namespace dohle::regex
