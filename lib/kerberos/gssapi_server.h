// The server of the SASL mechanism GSSAPI (RFC 4752). Like Apache Kafka, it offers no security layer and
// ignores the authorization id. It never contacts the KDC.
#pragma once

#include <memory>

#include "lib/env/clock.h"
#include "lib/kerberos/gss.h"
#include "lib/kerberos/name_rules.h"
#include "lib/kerberos/replay_cache.h"
#include "lib/kerberos/serial_pool.h"
#include "lib/sasl/mechanism.h"

namespace dohle::kerberos {

// The state that all listeners of a node share, so that a login to one cannot be replayed to another.
struct Acceptor {
  Acceptor(env::BlockingPool& threads, const env::Clock& node_clock) : pool(threads), clock(node_clock) {}

  SerialPool pool;
  const env::Clock& clock;
  // Only work in `pool` may use the cache.
  const std::shared_ptr<ReplayCache> replays = std::make_shared<ReplayCache>();
};

// `acceptor` must outlive the mechanism. Start() returns kInvalidArgument if the keytab lacks its principal.
std::unique_ptr<sasl::ServerMechanism> MakeServer(Keytab keytab, NameRules rules, Acceptor& acceptor);

}  // namespace dohle::kerberos
