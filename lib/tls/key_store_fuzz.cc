// Parses arbitrary bytes as a PEM or JKS store. The parsers must not crash. PKCS12 files are left out, because
// the input would choose the number of iterations of the key derivation.
#include "lib/tls/store_formats.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::tls;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const StorePasswords passwords{std::nullopt, "secret"};
  ParseJks(bytes, passwords, StoreUse::kKeyStore).IgnoreError();
  ParsePem(bytes, passwords, StoreUse::kTrustStore).IgnoreError();
  return 0;
}
