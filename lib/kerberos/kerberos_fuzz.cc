// Parses arbitrary bytes as a client's first token, as a principal and as a rule. Nothing may crash, a tag must
// be the end of its token, and a user name must not contain a separator.
#include "lib/base/check.h"
#include "lib/kerberos/name_rules.h"
#include "lib/kerberos/replay_cache.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle::kerberos;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto tag = TagOfToken(input))
    DOHLE_CHECK(input.ends_with(std::string_view(tag->data(), tag->size())));
  static const auto kRules = NameRules::Parse({"RULE:[2:$1@$0](.*@A)s/@.*//L", "RULE:[1:$1]/U", "DEFAULT"});
  if (const auto user = kRules->Map(input, "R"); user.ok())
    DOHLE_CHECK(user->find_first_of("/@") == std::string::npos);
  if (const auto rules = NameRules::Parse({std::string(input)}); rules.ok())
    (void)rules->Map("kafka/host@R", "R");
  return 0;
}
