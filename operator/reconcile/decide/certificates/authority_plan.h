// Decides when and how a certificate authority is replaced. A replacement has three steps, so that every peer
// trusts every certificate that it can meet:
//
// 1. Begin: The successor is added to the trust stores.
// 2. Switch: The successor signs new certificates for everything.
// 3. Finish: The predecessor is removed from the trust stores.
//
// Each step waits until the previous one has reached all nodes and Users, and then gives clients a grace
// period to load the new files. An expired authority is useless, so these waits end shortly before the old
// certificates expire. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "operator/reconcile/decide/certificates/authority.h"

namespace dohle::reconcile {

// Everything that the next step depends on. Times are Unix times in milliseconds.
struct AuthorityFacts {
  int64_t now_ms = 0;
  int32_t renew_at_percent = 67;
  // The grace periods for clients before the steps Switch and Finish.
  int64_t grace_before_switch_ms = 0, grace_before_finish_ms = 0;
  bool named = false;  // True if the spec names a Secret for this authority.
  // The authority in that Secret. It is null if the Secret cannot be used, and must outlive the call.
  const pki::Identity* provided = nullptr;
  std::string request;  // The value of the annotation that requests a replacement.
  // The time at which the existing certificates stop working, if the authority has no key to renew them.
  int64_t certificates_expire_ms = INT64_MAX;
  // A clause that names a node or the Users that the latest step has not reached yet. It is empty if the step
  // has reached all of them.
  std::string obstacle;
};

struct AuthorityStep {
  enum class Action {
    kNone,
    kBegin,
    kCancel,  // Drops the successor, which has not signed anything yet.
    kAdopt,   // Copies the key and the chain from the spec's Secret, whose certificate is already current.
    kStartGrace,  // Records that the latest step has reached all nodes and Users. The grace period starts.
    kSwitch,
    kFinish,
  };
  Action action = Action::kNone;
  // A clause that explains the action. For kNone, it explains what a replacement in progress is waiting for.
  std::string reason;
  bool forced = false;  // True if the step does not wait for the nodes, Users or clients as it should.
  // For kNone, the time at which another step becomes due even if nothing else changes.
  int64_t due_ms = INT64_MAX;
};

AuthorityStep PlanAuthorityStep(const Authority& authority, const AuthorityFacts& facts);

// Carries out `action`, which must not be kNone. For kBegin, `created` is the new authority if the spec names no Secret.
void TakeAuthorityStep(AuthorityStep::Action action, const AuthorityFacts& facts,
                       std::optional<pki::Identity> created, Authority* authority);

}  // namespace dohle::reconcile
