// Converts the distinguished name of a client certificate to a user name, as the setting
// ssl.principal.mapping.rules describes (KIP-371).
//
// The patterns are compiled with RE2, so matching takes linear time whatever name a client presents. RE2 has
// no lookaround, no backreferences within a pattern and no possessive quantifiers.
//
// An instance is immutable, cheap to copy, and may be used on any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"

namespace dohle::tls {

class PrincipalMapper {
 public:
  // Creates a mapper without rules, which rejects every name.
  PrincipalMapper() = default;

  // Parses a comma-separated list of rules. A rule is DEFAULT, or RULE:pattern/replacement/ with an optional
  // L or U for lower or upper case. Returns kInvalidArgument with a message that quotes the invalid rule.
  static StatusOr<PrincipalMapper> Parse(std::string_view rules);

  // Applies the first rule that matches the whole name. Returns kUnauthenticated if there is none.
  StatusOr<std::string> Map(std::string_view distinguished_name) const;

 private:
  class Rule;

  std::vector<std::shared_ptr<const Rule>> rules_;  // A null pointer stands for DEFAULT.
};

}  // namespace dohle::tls
