#include "lib/tls/distinguished_name.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "lib/tls/openssl.h"

namespace dohle::tls {
namespace {

// Java writes all other attribute types as object identifiers.
constexpr std::pair<int, std::string_view> kKeywords[] = {
    {NID_commonName, "CN"},          {NID_countryName, "C"},      {NID_localityName, "L"},
    {NID_stateOrProvinceName, "ST"}, {NID_organizationName, "O"}, {NID_organizationalUnitName, "OU"},
    {NID_streetAddress, "STREET"},   {NID_domainComponent, "DC"}, {NID_userId, "UID"}};

std::optional<std::string> AttributeText(const ASN1_STRING* value) {
  constexpr unsigned long kTextTypes =
      B_ASN1_PRINTABLESTRING | B_ASN1_UTF8STRING | B_ASN1_T61STRING | B_ASN1_IA5STRING | B_ASN1_BMPSTRING;
  if ((ASN1_tag2bit(ASN1_STRING_type(value)) & kTextTypes) == 0) return std::nullopt;
  unsigned char* bytes = nullptr;
  const int size = ASN1_STRING_to_UTF8(&bytes, value);
  if (size < 0) return std::nullopt;
  std::string text(ViewOf(bytes, size));
  OPENSSL_free(bytes);
  return text;
}

std::string EscapeAttribute(std::string_view text) {
  constexpr std::string_view kSpecial = ",=+<>#;\"\\";
  const size_t first = text.find_first_not_of(" \r");
  const size_t last = text.find_last_not_of(" \r");
  std::string escaped;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\0') {
      escaped += "\\00";
      continue;
    }
    if (i < first || i > last || kSpecial.find(text[i]) != std::string_view::npos) escaped += '\\';
    escaped += text[i];
  }
  return escaped;
}

std::string FormatAttribute(const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* type = X509_NAME_ENTRY_get_object(entry);
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(entry);
  std::string name = DottedOid(type);
  for (const auto& [nid, keyword] : kKeywords) {
    if (nid != OBJ_obj2nid(type)) continue;
    name = keyword;
    if (const auto text = AttributeText(value)) return name + "=" + EscapeAttribute(*text);
  }
  return name + "=#" + absl::BytesToHexString(ToDer(i2d_ASN1_PRINTABLE, value));
}

}  // namespace

StatusOr<std::string> JavaDistinguishedName(std::string_view der) {
  const Owned<X509_NAME, X509_NAME_free> name(FromDer(d2i_X509_NAME, der));
  if (name == nullptr) return InvalidArgumentError("the name is invalid: {}", TakeOpenSslError());
  std::vector<std::string> components;
  int previous_set = -1;
  for (int i = 0; i < X509_NAME_entry_count(name.get()); ++i) {
    const X509_NAME_ENTRY* entry = X509_NAME_get_entry(name.get(), i);
    const int set = X509_NAME_ENTRY_set(entry);
    if (std::exchange(previous_set, set) == set) {
      components.back() += "+" + FormatAttribute(entry);
    } else {
      components.push_back(FormatAttribute(entry));
    }
  }
  return fmt::format("{}", fmt::join(components.rbegin(), components.rend(), ","));
}

}  // namespace dohle::tls
