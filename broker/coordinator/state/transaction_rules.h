// Defines a switch for each rule with which the transaction coordinator and the group coordinator make
// transactions safe, so that tests can prove that every rule is needed. If any of them is turned off, the
// cluster simulation finds a violated guarantee (tests/sim/sim_rules_test.cc). Only tests turn a rule off.
// The rules of partition leaders are in broker/replica/isr/rules.h.
#pragma once

namespace dohle::coordinator {

struct TransactionRules {
  // The transaction coordinator rejects a request with an older producer epoch than the stored one (KIP-98).
  bool fence_old_epochs = true;
  // The transaction coordinator sends a marker again until the partition's leader has acknowledged it.
  bool retry_markers = true;
  // A new transaction coordinator sends the markers of the transactions that were decided but not completed.
  bool resend_markers_after_load = true;
  // The transaction coordinator aborts a transaction that is open for longer than its timeout.
  bool abort_on_timeout = true;
  // OffsetFetch with RequireStable returns no offset while a transaction may still change it (KIP-447).
  bool require_stable_offsets = true;
  // A new group coordinator keeps the offsets of the transactions that have no marker yet.
  bool load_pending_offsets = true;
};

}  // namespace dohle::coordinator
