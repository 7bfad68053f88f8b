#include "lib/sasl/scram_messages.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "lib/base/check.h"
#include "lib/base/java_text.h"
#include "lib/kafka/scram.h"

namespace dohle::sasl {
namespace {

constexpr size_t kEntropyBytes = 17;

// Reads the comma-separated attributes of a message in order.
class ScramAttributes {
 public:
  explicit ScramAttributes(std::string_view message) : rest_(message) {
    const auto is_ascii = [](char c) { return c != '\0' && static_cast<unsigned char>(c) < 0x80; };
    ended_ = message.size() > kMaxScramMessageBytes || !std::ranges::all_of(message, is_ascii);
  }

  // Consumes the next attribute if it begins with `prefix`, and returns the text after the prefix.
  std::optional<std::string_view> Take(std::string_view prefix) {
    if (ended_ || !rest_.starts_with(prefix)) return std::nullopt;
    const size_t comma = rest_.find(',');
    const std::string_view value = rest_.substr(0, comma).substr(prefix.size());
    ended_ = comma == std::string_view::npos;
    rest_ = ended_ ? std::string_view() : rest_.substr(comma + 1);
    return value;
  }

  std::optional<std::string> TakeBase64(std::string_view prefix) {
    const std::optional<std::string_view> text = Take(prefix);
    return text ? DecodeBase64(*text) : std::nullopt;
  }

  std::optional<std::string_view> TakeNonce() {
    const std::optional<std::string_view> nonce = Take("r=");
    const auto is_printable = [](char c) { return absl::ascii_isgraph(static_cast<unsigned char>(c)); };
    return nonce && !nonce->empty() && std::ranges::all_of(*nonce, is_printable) ? nonce : std::nullopt;
  }

  std::string_view rest() const { return rest_; }

 private:
  std::string_view rest_;
  bool ended_ = false;
};

std::optional<std::string> UnescapeName(std::string_view text) {
  std::string name = absl::StrReplaceAll(std::string(text), {{"=2C", ","}, {"=3D", "="}});
  // The round trip fails if an equals sign begins neither of the two escapes.
  if (name.empty() || EscapeScramName(name) != text) return std::nullopt;
  return name;
}

bool IsExtension(std::string_view attribute) {
  const size_t equals = attribute.find('=');
  if (equals == 0 || equals == std::string_view::npos || equals + 1 == attribute.size()) return false;
  return std::ranges::all_of(attribute.substr(0, equals),
                             [](char c) { return absl::ascii_isalpha(static_cast<unsigned char>(c)); });
}

}  // namespace

std::optional<ScramClientFirst> ParseScramClientFirst(std::string_view message) {
  ScramAttributes attributes(message);
  ScramClientFirst first;
  if (attributes.Take("") != "n") return std::nullopt;
  if (const auto escaped = attributes.Take("a=")) {
    first.authorization_id = UnescapeName(*escaped).value_or("");
    if (first.authorization_id.empty()) return std::nullopt;
  } else if (attributes.Take("") != "") {
    return std::nullopt;
  }
  first.bare = attributes.rest();
  first.user = UnescapeName(attributes.Take("n=").value_or("")).value_or("");
  first.nonce = attributes.TakeNonce().value_or("");
  if (first.user.empty() || first.nonce.empty()) return std::nullopt;
  while (const auto extension = attributes.Take("")) {
    if (!IsExtension(*extension)) return std::nullopt;
    if (extension->starts_with("tokenauth="))
      first.token_authentication = absl::AsciiStrToLower(std::string(*extension)) == "tokenauth=true";
  }
  return first;
}

std::optional<ScramServerFirst> ParseScramServerFirst(std::string_view message) {
  ScramAttributes attributes(message);
  const std::optional<std::string_view> nonce = attributes.TakeNonce();
  std::optional<std::string> salt = attributes.TakeBase64("s=");
  const std::optional<int32_t> iterations = ParseJavaInt(attributes.Take("i=").value_or(""));
  if (!nonce || !salt || !iterations) return std::nullopt;
  return ScramServerFirst{*nonce, *std::move(salt), *iterations};
}

std::optional<ScramClientFinal> ParseScramClientFinal(std::string_view message) {
  ScramAttributes attributes(message);
  if (!attributes.TakeBase64("c=")) return std::nullopt;
  const std::optional<std::string_view> nonce = attributes.TakeNonce();
  if (!nonce) return std::nullopt;
  while (attributes.rest().find(',') != std::string_view::npos) {
    if (!IsExtension(attributes.Take("").value_or(""))) return std::nullopt;
  }
  std::optional<std::string> proof = attributes.TakeBase64("p=");
  if (!proof) return std::nullopt;
  return ScramClientFinal{*nonce, *std::move(proof), message.substr(0, message.rfind(','))};
}

std::optional<std::string> ParseScramServerFinal(std::string_view message) {
  return ScramAttributes(message).TakeBase64("v=");
}

std::string EscapeScramName(std::string_view user) {
  return absl::StrReplaceAll(std::string(user), {{"=", "=3D"}, {",", "=2C"}});
}

std::string EncodeBase64(std::string_view bytes) { return absl::Base64Escape(std::string(bytes)); }

std::optional<std::string> DecodeBase64(std::string_view text) {
  std::string bytes;
  if (!absl::Base64Unescape(std::string(text), &bytes)) return std::nullopt;
  return bytes;
}

std::string ExclusiveOr(std::string a, std::string_view b) {
  DOHLE_CHECK(a.size() == b.size());
  for (size_t i = 0; i < a.size(); ++i) a[i] = static_cast<char>(a[i] ^ b[i]);
  return a;
}

std::string ScramRandomText(std::string_view entropy) {
  DOHLE_CHECK(entropy.size() >= kEntropyBytes);
  std::string number(entropy.substr(0, kEntropyBytes));
  number.front() &= 3;
  std::string digits;
  do {
    unsigned remainder = 0;
    for (char& byte : number) {
      const unsigned dividend = remainder * 256 + static_cast<unsigned char>(byte);
      byte = static_cast<char>(dividend / 36);
      remainder = dividend % 36;
    }
    digits += "0123456789abcdefghijklmnopqrstuvwxyz"[remainder];
  } while (number.find_first_not_of('\0') != std::string::npos);
  return std::string(digits.rbegin(), digits.rend());
}

std::string NewScramRandomText() { return ScramRandomText(kafka::SecureRandomBytes(kEntropyBytes)); }

}  // namespace dohle::sasl
