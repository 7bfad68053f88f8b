// Parses arbitrary bytes as JAAS configuration. The parsers must not crash.
#include "lib/sasl/jaas.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  (void)dohle::sasl::ParseJaasEntry(text);
  (void)dohle::sasl::ParseJaasFile(text);
  return 0;
}
