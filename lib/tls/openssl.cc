#include "lib/tls/openssl.h"

#include <openssl/err.h>

namespace dohle::tls {

std::string TakeOpenSslError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

std::string DottedOid(const ASN1_OBJECT* oid) {
  const int size = OBJ_obj2txt(nullptr, 0, oid, /*no_name=*/1);
  if (size <= 0) return "";
  std::string text(static_cast<size_t>(size), '\0');
  OBJ_obj2txt(text.data(), size + 1, oid, /*no_name=*/1);
  return text;
}

}  // namespace dohle::tls
