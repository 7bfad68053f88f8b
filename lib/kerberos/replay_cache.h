// Detects that a recorded Kerberos login is sent again (RFC 4120, section 3.2.3).
//
// The cache of MIT Kerberos is a file in /var/tmp, which a container with a read-only file system cannot
// write. This one is in memory, as in Java.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace dohle::kerberos {

// The end of the encrypted authenticator. Unlike the rest of a token, it cannot be changed without the key.
using AuthenticatorTag = std::array<char, 16>;

// Returns the tag of a client's first token, which may be hostile. Returns no value unless the token is exactly
// one KRB_AP_REQ in the framing of RFC 4121, section 4.1.
std::optional<AuthenticatorTag> TagOfToken(std::string_view token);

// The class is not thread-safe.
class ReplayCache {
 public:
  enum class Verdict { kNew, kReplay, kTooMany };

  // The limit applies to each client principal, so that one user cannot lock the others out.
  explicit ReplayCache(size_t max_tags_per_client = 250'000) : max_tags_per_client_(max_tags_per_client) {}

  // Remembers a verified authenticator for `keep_ms`. The time is wall time, because that decides how long
  // Kerberos accepts the authenticator. The caller must refuse the login unless the result is kNew.
  Verdict Add(const std::string& client, const AuthenticatorTag& tag, int64_t now_ms, int64_t keep_ms);

 private:
  using TagsByClient = std::map<std::string, std::set<AuthenticatorTag>>;
  struct Entry {
    int64_t expiry_time_ms;
    TagsByClient::iterator client;
    std::set<AuthenticatorTag>::iterator tag;
  };

  const size_t max_tags_per_client_;
  TagsByClient tags_;
  std::deque<Entry> entries_;  // The oldest entry is first.
};

}  // namespace dohle::kerberos
