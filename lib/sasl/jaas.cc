#include "lib/sasl/jaas.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"

namespace dohle::sasl {
namespace {

// Splits text as Java's StreamTokenizer does with the settings of a JAAS parser.
class JaasScanner {
 public:
  // In a file, a word may contain an asterisk, and only double quotes are allowed.
  JaasScanner(std::string_view text, bool is_file) : text_(text), is_file_(is_file) {}

  bool AtEnd() {
    SkipSpaceAndComments();
    return at_ == text_.size();
  }

  // Consumes `symbol` if it is the next token.
  bool Take(char symbol) {
    if (AtEnd() || text_[at_] != symbol) return false;
    ++at_;
    return true;
  }

  // Consumes a word or a quoted string. Returns nothing if the next token is neither.
  std::optional<std::string> TakeText() {
    if (AtEnd()) return std::nullopt;
    if (text_[at_] == '"' || (text_[at_] == '\'' && !is_file_)) return TakeQuoted();
    if (!IsWordCharacter(text_[at_], /*first=*/true)) return std::nullopt;
    const size_t start = at_;
    while (at_ < text_.size() && IsWordCharacter(text_[at_], /*first=*/false)) ++at_;
    return std::string(text_.substr(start, at_ - start));
  }

  // Consumes the name of a section, which may also have single quotes.
  std::optional<std::string> TakeSectionName() {
    return !AtEnd() && text_[at_] == '\'' ? TakeQuoted() : TakeText();
  }

  // Consumes the name of an option. Outside a file, a number stands for an option without a name.
  std::optional<std::string> TakeOptionName() {
    if (is_file_ || AtEnd() || !absl::ascii_isdigit(text_[at_])) return TakeText();
    at_ = std::min(text_.size(), text_.find_first_not_of("0123456789", at_));
    return "";
  }

  Status Expected(std::string_view what) const {
    return InvalidArgumentError("line {} has a syntax error: expected {}",
                                1 + std::ranges::count(text_.substr(0, at_), '\n'), what);
  }

 private:
  bool IsWordCharacter(char c, bool first) const {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalpha(byte) || byte >= 0x80 || c == '_' || c == '$') return true;
    if (absl::ascii_isdigit(byte) || c == '.' || c == '-') return !first;  // They would begin a number.
    return c == '*' && is_file_;
  }

  void SkipPast(std::string_view end) {
    const size_t found = text_.find(end, at_ + 2);
    at_ = found == std::string_view::npos ? text_.size() : found + end.size();
  }

  void SkipSpaceAndComments() {
    while (at_ < text_.size()) {
      const std::string_view rest = text_.substr(at_);
      if (static_cast<unsigned char>(rest.front()) <= ' ') {
        ++at_;
      } else if (rest.starts_with("/*")) {
        SkipPast("*/");
      } else if (rest.starts_with('/')) {  // Even a single slash begins a comment.
        at_ = std::min(text_.size(), text_.find_first_of("\r\n", at_));
      } else {
        return;
      }
    }
  }

  // Consumes the characters that follow a backslash, and appends the character that they stand for.
  void TakeEscape(std::string& value) {
    const auto is_octal = [&] { return at_ < text_.size() && text_[at_] >= '0' && text_[at_] <= '7'; };
    if (!is_octal()) {
      constexpr std::string_view kLetters = "abfnrtv";
      const size_t letter = kLetters.find(text_[at_]);
      value += letter == std::string_view::npos ? text_[at_] : "\a\b\f\n\r\t\v"[letter];
      ++at_;
      return;
    }
    const int max_digits = text_[at_] <= '3' ? 3 : 2;
    int code = 0;
    for (int i = 0; i < max_digits && is_octal(); ++i) code = code * 8 + (text_[at_++] - '0');
    // The code is a Unicode character, which takes two bytes in UTF-8 unless it is ASCII.
    if (code >= 0x80) value += static_cast<char>(0xC0 | code >> 6);
    value += static_cast<char>(code < 0x80 ? code : 0x80 | (code & 0x3F));
  }

  std::string TakeQuoted() {
    const char quote = text_[at_++];
    std::string value;
    while (at_ < text_.size() && text_[at_] != '\n' && text_[at_] != '\r') {
      const char c = text_[at_++];
      if (c == quote) return value;
      if (c == '\\' && at_ < text_.size()) {
        TakeEscape(value);
      } else {
        value += c;
      }
    }
    return value;  // The end of the line also ends a string.
  }

  const std::string_view text_;
  const bool is_file_;
  size_t at_ = 0;
};

StatusOr<JaasEntry> TakeEntry(JaasScanner& scanner) {
  JaasEntry entry;
  entry.login_module = scanner.TakeText().value_or("");
  if (entry.login_module.empty()) return scanner.Expected("the class name of a login module");
  const std::string flag = absl::AsciiStrToLower(scanner.TakeText().value_or(""));
  if (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional")
    return scanner.Expected("required, requisite, sufficient or optional after the login module");
  while (!scanner.Take(';')) {
    const std::optional<std::string> key = scanner.TakeOptionName();
    if (!key) return scanner.Expected("an option or a semicolon (options are separated by spaces)");
    if (!scanner.Take('=')) return scanner.Expected("an equals sign after the name of an option");
    std::optional<std::string> value = scanner.TakeText();
    if (!value) return scanner.Expected("the value of an option, in quotes and on one line");
    entry.options[*key] = *std::move(value);
  }
  return entry;
}

}  // namespace

std::string JaasEntry::Option(std::string_view key) const {
  const auto found = options.find(key);
  return found == options.end() ? "" : found->second;
}

StatusOr<JaasEntry> ParseJaasEntry(std::string_view text) {
  JaasScanner scanner(text, /*is_file=*/false);
  DOHLE_ASSIGN_OR_RETURN(JaasEntry entry, TakeEntry(scanner));
  if (!scanner.AtEnd()) return scanner.Expected("the end, because only one login module is allowed");
  return entry;
}

StatusOr<JaasFile> ParseJaasFile(std::string_view text) {
  JaasScanner scanner(text, /*is_file=*/true);
  JaasFile file;
  while (!scanner.AtEnd()) {
    const std::optional<std::string> name = scanner.TakeSectionName();
    if (!name || !scanner.Take('{')) return scanner.Expected("a section such as KafkaServer {");
    const auto [section, is_new] = file.try_emplace(*name);
    if (!is_new) return scanner.Expected("a section name that has not been used before");
    while (!scanner.Take('}')) {
      DOHLE_ASSIGN_OR_RETURN(section->second.emplace_back(), TakeEntry(scanner));
    }
    if (!scanner.Take(';')) return scanner.Expected("a semicolon after the closing brace");
  }
  return file;
}

}  // namespace dohle::sasl
