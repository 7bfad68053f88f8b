#include <openssl/pkcs12.h>

#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "lib/tls/openssl.h"
#include "lib/tls/store_formats.h"

namespace dohle::tls {
namespace {

constexpr std::string_view kPemBegin = "-----BEGIN ";
constexpr std::string_view kPemDashes = "-----";

StatusOr<std::string> DecodePemBody(std::string_view body) {
  if (body.find("Proc-Type:") != std::string_view::npos) {
    return absl::InvalidArgumentError(
        "the private key has the traditional encrypted format; convert it with openssl pkcs8 -topk8");
  }
  std::string base64(body);
  std::erase_if(base64, [](char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); });
  std::string der;
  if (!absl::Base64Unescape(base64, &der)) return absl::InvalidArgumentError("a PEM block is not Base64");
  return der;
}

StatusOr<std::string> DecryptPemKey(std::string_view der, const std::string& password) {
  const Owned<X509_SIG, X509_SIG_free> encrypted(FromDer(d2i_X509_SIG, der));
  if (encrypted == nullptr) return absl::InvalidArgumentError("the encrypted private key is damaged");
  return DecryptPkcs8(encrypted.get(), password);
}

}  // namespace

StatusOr<StoreEntries> ParsePem(std::string_view text, const StorePasswords& passwords, StoreUse use) {
  StoreEntries entries;
  for (size_t at = text.find(kPemBegin); at != std::string_view::npos; at = text.find(kPemBegin)) {
    text.remove_prefix(at + kPemBegin.size());
    const std::string_view label = text.substr(0, text.find(kPemDashes));
    const size_t body_start = label.size() + kPemDashes.size();
    const size_t end = text.find(fmt::format("-----END {}-----", label), body_start);
    if (end == std::string_view::npos) return absl::InvalidArgumentError("a PEM block is incomplete");
    const std::string_view body = text.substr(body_start, end - body_start);
    text.remove_prefix(end);
    if (label == "CERTIFICATE") {
      DOHLE_ASSIGN_OR_RETURN(std::string der, DecodePemBody(body));
      entries.trusted.push_back(std::move(der));
    } else if (label.ends_with("PRIVATE KEY") && use == StoreUse::kKeyStore) {
      std::string& key = entries.identity.private_key;
      if (!key.empty()) return absl::InvalidArgumentError("it contains more than one private key");
      DOHLE_ASSIGN_OR_RETURN(key, DecodePemBody(body));
      if (!label.starts_with("ENCRYPTED")) continue;
      DOHLE_ASSIGN_OR_RETURN(key, DecryptPemKey(key, passwords.ForKey()));
    }
  }
  entries.identity.chain = entries.trusted;
  return entries;
}

}  // namespace dohle::tls
