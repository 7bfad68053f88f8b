// Parses arbitrary bytes as everything that OAUTHBEARER reads. The parsers must not crash, and no token may be
// valid under a key whose private half the fuzzer does not have.
#include "lib/base/check.h"
#include "lib/oauth/bearer_message.h"
#include "lib/oauth/jwt.h"
#include "lib/oauth/source.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::oauth;
  static const KeySet* const kKeys = new KeySet(
      *ParseKeySet(R"({"keys":[{"kty":"RSA","e":"AQAB","n":")" + std::string(344, 'x') + R"("}]})"));
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const auto message = ParseBearerMessage(bytes))
    DOHLE_CHECK(bytes.find(message->token) != std::string_view::npos);
  DOHLE_CHECK(!ValidateToken(bytes, *kKeys, {}, 0).ok());
  DOHLE_CHECK(!ValidateToken("eyJhbGciOiJQUzI1NiJ9." + std::string(bytes), *kKeys, {}, 0).ok());
  (void)ValidateToken(bytes, {}, {.unsigned_tokens = true}, 0);
  (void)ParseKeySet(bytes);
  (void)AccessTokenOf(bytes);
  (void)ParseUrl(bytes);
  return 0;
}
