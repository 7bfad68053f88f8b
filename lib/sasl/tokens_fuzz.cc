// Parses arbitrary bytes as each token of PLAIN and SCRAM. The parsers must not crash, and the parts that
// SCRAM signs must come from the token.
#include "lib/base/check.h"
#include "lib/sasl/plain.h"
#include "lib/sasl/scram_messages.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::sasl;
  const std::string_view token(reinterpret_cast<const char*>(data), size);
  if (const auto plain = ParsePlainMessage(token); plain.ok())
    DOHLE_CHECK(plain->authorization_id.size() + plain->user.size() + plain->password.size() + 2 == size);
  if (const auto first = ParseScramClientFirst(token))
    DOHLE_CHECK(token.ends_with(first->bare) && first->bare.starts_with("n=" + EscapeScramName(first->user)));
  if (const auto last = ParseScramClientFinal(token))
    DOHLE_CHECK(token.substr(last->without_proof.size()).starts_with(",p="));
  (void)ParseScramServerFirst(token);
  (void)ParseScramServerFinal(token);
  return 0;
}
