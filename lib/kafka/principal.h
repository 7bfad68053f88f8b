// The identity under which a client's requests are authorized and limited (KIP-11, KIP-189).
#pragma once

#include <string>

namespace dohle::kafka {

// A default-constructed principal is User:ANONYMOUS, the identity of a client that has not authenticated.
struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";
  // True if the client logged in with a delegation token (KIP-48). `name` is then the owner of the token.
  bool token_authenticated = false;

  // Returns the form that ACLs and super.users use, for example "User:alice".
  std::string ToString() const { return type + ":" + name; }
  // Returns the name under which a client at `address` gets its share of a limit. It is that of the user, or the
  // address if the client has not authenticated.
  std::string ShareName(const std::string& address) const {
    return *this == Principal() ? address : ToString();
  }
  bool operator==(const Principal&) const = default;
};

}  // namespace dohle::kafka
