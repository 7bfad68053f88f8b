// The adapter to MIT Kerberos and its GSS-API (RFC 2743). The library finds krb5.conf through the environment
// variable KRB5_CONFIG.
//
// All functions may block, because they read files or contact the KDC, so they must run on an I/O thread.
// They return kUnavailable if a later attempt may succeed, and otherwise kUnauthenticated. Messages contain no
// keys, but they may quote names that a peer has chosen.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "lib/base/status.h"

struct gss_ctx_id_struct;

namespace dohle::kerberos {

inline constexpr std::string_view kGssapi = "GSSAPI";

// A principal and the file with its keys. The file is read at each use, so it can be replaced at any time.
struct Keytab {
  std::string path;  // If it is empty, the default of krb5.conf applies.
  std::string principal;
};

// The settings of krb5.conf that a server needs.
struct RealmSettings {
  std::string default_realm;  // It is empty if there is none.
  absl::Duration max_clock_skew;
};

// Reads krb5.conf, and checks that the keytab has a key of its principal. Does not contact the KDC.
StatusOr<RealmSettings> CheckKeytab(const Keytab& keytab);

// A ticket-granting ticket in memory, and the service tickets that were obtained with it. It is thread-safe.
class TicketCache {
 public:
  // Obtains a ticket from the KDC.
  static StatusOr<std::shared_ptr<const TicketCache>> LogIn(const Keytab& keytab);
  TicketCache();
  ~TicketCache();

  absl::Duration lifetime() const { return lifetime_; }
  const std::string& name() const { return name_; }  // The library opens the cache by this name.
  const std::string& realm() const { return realm_; }

 private:
  struct Handles;

  const std::unique_ptr<Handles> handles_;
  std::string name_;
  std::string realm_;
  absl::Duration lifetime_;
};

// One side of one authentication. It may be used by only one thread at a time.
class SecurityContext {
 public:
  struct Accepted {
    std::string client;  // The client's principal, with its realm.
    std::string reply;   // It is empty unless the client has asked for mutual authentication.
  };

  SecurityContext() = default;
  SecurityContext(const SecurityContext&) = delete;
  ~SecurityContext();

  // Verifies a client's first token. The caller must detect replays.
  StatusOr<Accepted> Accept(const Keytab& keytab, std::string_view token);
  // Returns the first token for the principal `service`/`host`. The host name is not looked up in DNS.
  StatusOr<std::string> Initiate(std::shared_ptr<const TicketCache> tickets, const std::string& service,
                                 const std::string& host);
  // Checks that the server's reply to the token of Initiate() proves its identity.
  Status VerifyServer(std::string_view reply);

  // These functions sign a message and verify one, once the context is established.
  StatusOr<std::string> Wrap(std::string_view message);
  StatusOr<std::string> Unwrap(std::string_view token);

 private:
  StatusOr<std::string> StepAsClient(std::string_view input);

  gss_ctx_id_struct* context_ = nullptr;
  std::shared_ptr<const TicketCache> tickets_;
  std::string server_;
};

}  // namespace dohle::kerberos
