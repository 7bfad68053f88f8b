// Converts a Kerberos principal to a user name, as sasl.kerberos.principal.to.local.rules describes.
//
// An instance is immutable, and may be used on any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/regex/java_pattern.h"

namespace dohle::kerberos {

class NameRules {
 public:
  // A rule is DEFAULT or RULE:[n:format](pattern)s/from/to/g/L, where everything after the brackets is
  // optional. Returns kInvalidArgument with a message that quotes the invalid rule.
  static StatusOr<NameRules> Parse(const std::vector<std::string>& rules);

  // Applies the first rule that matches a principal of the form name@REALM or name/host@REALM. Returns
  // kUnauthenticated if there is none, or if its result is empty or contains '/' or '@'.
  StatusOr<std::string> Map(std::string_view principal, std::string_view default_realm) const;

 private:
  struct Rule {
    // `parts` holds the realm, followed by the components of the name.
    std::optional<std::string> Apply(const std::vector<std::string_view>& parts) const;

    bool is_default = false;
    size_t components = 0;
    std::string format;
    std::optional<regex::JavaPattern> filter;
    std::optional<regex::JavaPattern> from;
    std::string to;
    bool replace_all = false;
    bool to_lower = false;
    bool to_upper = false;
  };
  static StatusOr<Rule> ParseRule(std::string_view rest);

  std::vector<Rule> rules_;
};

}  // namespace dohle::kerberos
