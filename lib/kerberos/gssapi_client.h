// The client of the SASL mechanism GSSAPI (RFC 4752), with mutual authentication and no security layer.
//
// It logs in with a keytab when it starts, and again before the ticket expires. While the KDC is unreachable,
// it keeps using the tickets that it has. It occupies at most two threads of the blocking pool.
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/kerberos/gss.h"
#include "lib/sasl/mechanism.h"

namespace dohle::kerberos {

struct RenewalPolicy {
  double window_factor = 0.8;  // The fraction of the lifetime after which a ticket is replaced.
  double jitter = 0.05;        // The largest fraction that is added at random.
  absl::Duration min_interval = absl::Minutes(1);
};

// Returns the time from a login to the next one. `chance` is a random number between 0 and 1. The result
// ignores the policy where that would let the ticket expire, and it is at least one second.
absl::Duration RenewalDelay(const RenewalPolicy& policy, absl::Duration lifetime, double chance);

struct ClientOptions {
  Keytab keytab;
  std::string service;  // The first component of the servers' principals.
  RenewalPolicy renewal;
};

// `env` must outlive the mechanism. Start() returns kInvalidArgument if the KDC refuses the login, but it
// succeeds if the KDC is unreachable. Start() and Stop() wait for a login in progress, which a silent KDC
// prolongs until MIT Kerberos gives up.
std::unique_ptr<sasl::ClientMechanism> MakeClient(ClientOptions options, env::Env& env);

}  // namespace dohle::kerberos
