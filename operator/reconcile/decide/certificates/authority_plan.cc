#include "operator/reconcile/decide/certificates/authority_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/k8s/object.h"
#include "operator/pki/issuer.h"

namespace dohle::reconcile {
namespace {

using AuthorityAction = AuthorityStep::Action;

// When the old certificates are about to expire, the step Switch stops waiting. It no longer waits for
// clients from the first of these times before the expiry, and no longer for nodes from the second.
constexpr int64_t kLastWaitForClientsMs = 86'400'000;
constexpr int64_t kLastWaitForNodesMs = 300'000;

std::optional<AuthorityStep> FollowNamedSecret(const Authority& authority, const pki::Identity& provided) {
  if (provided.certificate() != authority.current.certificate()) {
    if (authority.next == provided) return std::nullopt;
    return AuthorityStep{AuthorityAction::kBegin, "the named Secret holds another authority"};
  }
  if (authority.next)
    return AuthorityStep{AuthorityAction::kCancel, "the named Secret holds the current authority"};
  if (provided != authority.current || !authority.current_named)
    return AuthorityStep{AuthorityAction::kAdopt};
  return std::nullopt;
}

// Returns the step that creates, replaces or drops the successor (Authority::next), or nothing if no change
// is needed.
std::optional<AuthorityStep> ChooseSuccessor(const Authority& authority, const AuthorityFacts& facts) {
  if (authority.next && facts.now_ms >= authority.next->certificate().not_after_ms)
    return AuthorityStep{AuthorityAction::kCancel, "the new authority has expired"};
  if (facts.named) return facts.provided ? FollowNamedSecret(authority, *facts.provided) : std::nullopt;
  if (authority.next && authority.next_named)
    return AuthorityStep{AuthorityAction::kCancel, "the spec no longer names a Secret"};
  if (!facts.request.empty() && facts.request != authority.request)
    return AuthorityStep{AuthorityAction::kBegin, "an annotation requests it"};
  if (authority.next) return std::nullopt;
  if (!authority.has_key()) return AuthorityStep{AuthorityAction::kBegin, "its key is lost"};
  if (authority.current_named)
    return AuthorityStep{AuthorityAction::kBegin, "the spec no longer names a Secret"};
  const pki::Certificate& certificate = authority.current.certificate();
  if (facts.now_ms < pki::RenewalTimeMs(certificate, facts.renew_at_percent)) return std::nullopt;
  return AuthorityStep{AuthorityAction::kBegin,
                       fmt::format("its validity ends at {}", k8s::FormatTime(certificate.not_after_ms))};
}

// Returns a step that waits until the previous step has reached all nodes and Users, and the grace period for
// clients has passed. Returns nullopt if the wait is over. The grace period ends at `limit_ms` at the latest.
std::optional<AuthorityStep> AwaitDistribution(const Authority& authority, const AuthorityFacts& facts,
                                               int64_t grace_ms, int64_t limit_ms, std::string_view subject) {
  if (!facts.obstacle.empty()) return AuthorityStep{AuthorityAction::kNone, facts.obstacle};
  if (grace_ms == 0 || facts.now_ms >= limit_ms) return std::nullopt;
  if (authority.distributed_ms == 0) return AuthorityStep{AuthorityAction::kStartGrace};
  const int64_t end_ms = std::min(authority.distributed_ms + grace_ms, limit_ms);
  if (facts.now_ms >= end_ms) return std::nullopt;
  return AuthorityStep{
      .reason = fmt::format("clients have until {} to load {}", k8s::FormatTime(end_ms), subject),
      .due_ms = end_ms};
}

AuthorityStep PlanSwitch(const Authority& authority, const AuthorityFacts& facts) {
  DOHLE_CHECK(authority.next.has_value());
  const pki::Certificate& old = authority.current.certificate();
  const int64_t expiry_ms = std::min(old.not_after_ms, facts.certificates_expire_ms);
  // An authority with a short life gets margins in proportion.
  const int64_t window_ms = old.not_after_ms - pki::RenewalTimeMs(old, facts.renew_at_percent);
  const int64_t deadline_ms = expiry_ms - std::min(kLastWaitForNodesMs, window_ms / 10);
  if (facts.now_ms >= deadline_ms)
    return {AuthorityAction::kSwitch, "the old certificates have expired, are about to expire or are lost",
            true};
  int64_t limit_ms = expiry_ms - std::min(kLastWaitForClientsMs, window_ms / 4);
  // End the wait when the successor itself becomes due for renewal. A short-lived successor could otherwise
  // expire before it is ever used.
  if (!authority.next_named)
    limit_ms = std::min(limit_ms, pki::RenewalTimeMs(authority.next->certificate(), facts.renew_at_percent));
  std::optional<AuthorityStep> wait =
      AwaitDistribution(authority, facts, facts.grace_before_switch_ms, limit_ms, "the new authority");
  if (!wait) return {AuthorityAction::kSwitch, "all nodes trust it"};
  wait->due_ms = std::min(wait->due_ms, deadline_ms);
  return *wait;
}

AuthorityStep PlanFinish(const Authority& authority, const AuthorityFacts& facts) {
  DOHLE_CHECK(!authority.next && !authority.previous.empty());
  int64_t expiry_ms = 0;
  for (const pki::Identity& old : authority.previous)
    expiry_ms = std::max(expiry_ms, old.certificate().not_after_ms);
  // No peer accepts the certificates of an expired authority, so removing it cannot lock out a client.
  if (facts.now_ms >= expiry_ms) return {AuthorityAction::kFinish, "it has expired"};
  std::optional<AuthorityStep> wait =
      AwaitDistribution(authority, facts, facts.grace_before_finish_ms, expiry_ms, "their new certificates");
  if (!wait) return {AuthorityAction::kFinish, "its certificates have been replaced"};
  wait->due_ms = std::min(wait->due_ms, expiry_ms);
  return *wait;
}

}  // namespace

AuthorityStep PlanAuthorityStep(const Authority& authority, const AuthorityFacts& facts) {
  // The successor has signed nothing yet, so it can be exchanged or dropped without a wait.
  if (std::optional<AuthorityStep> step = ChooseSuccessor(authority, facts)) return *step;
  if (authority.next) return PlanSwitch(authority, facts);
  if (!authority.previous.empty()) return PlanFinish(authority, facts);
  if (facts.named) return {};
  return {.due_ms = pki::RenewalTimeMs(authority.current.certificate(), facts.renew_at_percent)};
}

void TakeAuthorityStep(AuthorityAction action, const AuthorityFacts& facts,
                       std::optional<pki::Identity> created, Authority* authority) {
  DOHLE_CHECK(action != AuthorityAction::kNone);
  authority->distributed_ms = action == AuthorityAction::kStartGrace ? facts.now_ms : 0;
  if (action == AuthorityAction::kBegin) {
    DOHLE_CHECK(facts.named ? facts.provided != nullptr : created.has_value());
    authority->next = facts.named ? *facts.provided : *std::move(created);
    authority->next_named = facts.named;
    if (!facts.request.empty()) authority->request = facts.request;
  } else if (action == AuthorityAction::kAdopt) {
    // kAdopt does not wait for the nodes and clients to trust the authority. That is safe only because they
    // already trust this very certificate.
    DOHLE_CHECK(facts.provided != nullptr &&
                facts.provided->certificate() == authority->current.certificate());
    authority->current = *facts.provided;
    authority->current_named = true;
  } else if (action == AuthorityAction::kSwitch) {
    DOHLE_CHECK(authority->next.has_value());
    // Drop expired predecessors here too. If each new authority is already due for replacement when it starts
    // to sign, the step Finish never runs, and the list would keep growing.
    std::erase_if(authority->previous,
                  [&](const pki::Identity& old) { return facts.now_ms >= old.certificate().not_after_ms; });
    authority->previous.push_back({"", std::move(authority->current.chain)});
    authority->current = *authority->next;
    authority->current_named = authority->next_named;
  } else if (action == AuthorityAction::kFinish) {
    DOHLE_CHECK(!authority->next.has_value());
    authority->previous.clear();
  }
  if (action == AuthorityAction::kSwitch || action == AuthorityAction::kCancel) {
    authority->next.reset();
    authority->next_named = false;
  }
}

}  // namespace dohle::reconcile
