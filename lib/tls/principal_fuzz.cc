// Uses arbitrary bytes as the subject of a client certificate, and as mapping rules. Neither may cause a crash.
#include "lib/base/check.h"
#include "lib/tls/distinguished_name.h"
#include "lib/tls/principal_mapper.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::tls;
  static const PrincipalMapper mapper =
      *PrincipalMapper::Parse("RULE:CN=(.*?),.*/$1/U,RULE:(.*)/$1/L,DEFAULT");
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  DOHLE_CHECK(mapper.Map(JavaDistinguishedName(bytes).value_or(std::string(bytes))).ok());
  if (const auto parsed = PrincipalMapper::Parse(bytes); parsed.ok()) parsed->Map("CN=a,OU=b").IgnoreError();
  return 0;
}
