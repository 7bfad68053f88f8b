#include "operator/reconcile/controllers/user/user_tracker.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "lib/base/backoff.h"
#include "operator/reconcile/common/conditions.h"
#include "operator/reconcile/controllers/base/kept_protections.h"
#include "operator/reconcile/controllers/user/user_actions.h"

namespace dohle::reconcile {
namespace {

constexpr int64_t kMaxUserRetryDelayMs = 300'000;

// Returns a text that changes whenever the Secret of `owner` may have to change.
std::string SecretInputs(const PrincipalChange& owner, const UserIssuer& issuer) {
  const UserResource& user = *owner.user;
  std::string inputs =
      fmt::format("{} {} {}", user.meta.generation, user.annotations_hash, owner.record.CredentialId());
  if (user.type() != api::UserAuthenticationType::kTls) return inputs;
  return fmt::format("{} {} {} {}", inputs, issuer.revision(), issuer.validity_ms, issuer.renew_at_percent);
}

auto ComparedStatusFields(const api::UserStatus& status) {
  const api::Condition* found = api::FindCondition(status.conditions, kReadyCondition);
  const api::Condition ready = found == nullptr ? api::Condition() : *found;
  return std::tuple(status.observed_generation, status.username, status.secret, status.certificate_expiry_ms,
                    ready.status, ready.reason, ready.message, status.effective);
}

}  // namespace

bool HasPassword(const PrincipalChange& owner, const UserSnapshot& snapshot,
                 const std::string& password_version) {
  const auto credentials = snapshot.scram.find(owner.username);
  if (credentials == snapshot.scram.end() || owner.record.password_version != password_version) return false;
  const auto iterations = credentials->second.find(kafka::ScramMechanism::kSha512);
  return iterations != credentials->second.end() && iterations->second == kUserScramIterations;
}

void UserTracker::Retain(const std::vector<UserRef>& users) {
  std::set<std::string_view> uids;
  for (const UserRef& user : users) uids.insert(user->meta.uid);
  std::erase_if(entries_, [&](const auto& entry) { return !uids.contains(entry.first); });
}

std::vector<PrincipalChange*> UserTracker::SelectSecrets(std::vector<PrincipalChange>& owners,
                                                         const UserSnapshot& snapshot,
                                                         const UserIssuer& issuer, int64_t now_ms) {
  std::vector<PrincipalChange*> selected;
  std::vector<std::pair<int64_t, PrincipalChange*>> unchanged;
  next_due_ms_ = INT64_MAX;
  for (PrincipalChange& owner : owners) {
    Entry& entry = entries_[owner.user->meta.uid];
    entry.refused = !owner.failure.ok() && !IsTransientKafkaFailure(owner.failure);
    // Credentials must not work before the ACLs that restrict them exist.
    if (!owner.failure.ok()) continue;
    const bool lacks_password = entry.failures == 0 && entry.secret &&
                                !entry.secret->password_version.empty() &&
                                !HasPassword(owner, snapshot, entry.secret->password_version);
    if (lacks_password || entry.due_ms <= now_ms || entry.inputs != SecretInputs(owner, issuer)) {
      selected.push_back(&owner);
      continue;
    }
    next_due_ms_ = std::min(next_due_ms_, entry.due_ms);
    if (owner.user->needs_secret()) unchanged.emplace_back(entry.synced_ms, &owner);
  }
  // After a restart, all Secrets are read once. New and changed Users must not wait for that.
  std::ranges::stable_partition(selected, [this](const PrincipalChange* owner) {
    return StatusOf(*owner->user).observed_generation != owner->user->meta.generation;
  });
  if (selected.size() > kMaxUserSecretsPerPass) {
    selected.resize(kMaxUserSecretsPerPass);
    next_due_ms_ = now_ms;
  } else if (now_ms < polled_ms_ || now_ms - polled_ms_ >= kUserPollIntervalMs) {
    polled_ms_ = now_ms;
    std::ranges::sort(unchanged);
    unchanged.resize(std::min(unchanged.size(), kUserSecretsPerPoll));
    for (const auto& [synced_ms, owner] : unchanged) selected.push_back(owner);
  }
  next_due_ms_ = std::min(next_due_ms_, polled_ms_ + kUserPollIntervalMs);
  return selected;
}

void UserTracker::OnSynced(const PrincipalChange& owner, const UserIssuer& issuer,
                           const StatusOr<UserSecretState>& result, int64_t now_ms) {
  Entry& entry = entries_[owner.user->meta.uid];
  if (std::string inputs = SecretInputs(owner, issuer); inputs != entry.inputs) {
    entry.inputs = std::move(inputs);
    entry.secret.reset();
    entry.failures = 0;
  }
  entry.synced_ms = now_ms;
  if (owner.failure.ok()) entry.secret_failure.Record(result.status(), now_ms);
  if (result.ok()) {
    entry.secret = *result;
    entry.secret->password.clear();
    entry.revision = issuer.revision();
  }
  if (result.ok() && !result->problem) {
    entry.failures = 0;
    // If the renewal time is already in the past, the certificate is limited by the expiry of its authority,
    // so renewing would not help. The User is synchronised again when that authority is replaced.
    entry.due_ms = result->renewal_ms > now_ms ? result->renewal_ms : INT64_MAX;
  } else {
    const bool awaited = result.ok() && result->problem->reason == kReasonAwaitingRestore;
    const Backoff backoff = Backoff::FromMs(1000, awaited ? kUserPollIntervalMs : kMaxUserRetryDelayMs);
    entry.due_ms = now_ms + backoff.DelayMs(entry.failures++);
  }
  next_due_ms_ = std::min(next_due_ms_, entry.due_ms);
}

std::optional<UserProblem> UserTracker::LastingFailure(const PrincipalChange& owner, int64_t now_ms) {
  Entry& entry = entries_[owner.user->meta.uid];
  const auto problem = [](std::string_view reason, const char* task, const FailureTimer& failure) {
    return UserProblem{reason,
                       fmt::format("The operator has been failing to {} for more than a minute: {}", task,
                                   Message(failure.error())),
                       /*unknown=*/true};
  };
  // OwnerStatus() reports any other error of Kafka at once.
  if (entry.kafka_failure.Record(IsTransientKafkaFailure(owner.failure) ? owner.failure : OkStatus(), now_ms))
    return problem(kReasonKafkaError, "update the User in Kafka", entry.kafka_failure);
  if (!owner.failure.ok() || !entry.secret_failure.lasts()) return std::nullopt;
  return problem(kReasonStepFailed, "update the User's Secret", entry.secret_failure);
}

bool UserTracker::IsOutdated(const UserResource& user, const std::string& revision) const {
  if (user.type() != api::UserAuthenticationType::kTls || !user.errors.empty() || user.meta.deleting())
    return false;
  const auto entry = entries_.find(user.meta.uid);
  if (entry == entries_.end()) return !user.status.secret.empty();
  return !entry->second.refused && entry->second.revision != revision;
}

const api::UserStatus& UserTracker::StatusOf(const UserResource& user) const {
  const auto entry = entries_.find(user.meta.uid);
  return entry != entries_.end() && entry->second.written ? *entry->second.written : user.status;
}

std::optional<api::UserStatus> UserTracker::OwnerStatus(const PrincipalChange& owner,
                                                        const UserSnapshot& snapshot, int64_t now_ms) const {
  const UserResource& user = *owner.user;
  if (!owner.failure.ok())
    return ProblemStatus(user, {kReasonKafkaError, std::string(Message(owner.failure))}, now_ms);
  const auto entry = entries_.find(user.meta.uid);
  if (entry == entries_.end() || !entry->second.secret ||
      !entry->second.inputs.starts_with(fmt::format("{} ", user.meta.generation)))
    return std::nullopt;
  const UserSecretState& secret = *entry->second.secret;
  if (secret.problem) return ProblemStatus(user, *secret.problem, now_ms);
  if (!secret.password_version.empty() && secret.password_version != owner.record.password_version)
    return std::nullopt;
  api::UserStatus status = StatusOf(user);
  status.username = owner.username;
  status.secret = user.needs_secret() ? user.SecretName().name : "";
  status.certificate_expiry_ms = secret.expiry_ms;
  std::optional<UserProblem> problem;
  if (!snapshot.has_authorizer && !user.spec.acls.empty()) {
    problem = {
        kReasonSettingIgnored,
        fmt::format("The ACLs have no effect, and every client may do everything. Set spec.authorization "
                    "in the Cluster {}.",
                    user.spec.cluster)};
  }
  return IfChanged(user, std::move(status), problem, now_ms);
}

std::optional<api::UserStatus> UserTracker::ProblemStatus(const UserResource& user,
                                                          const UserProblem& problem, int64_t now_ms) const {
  return IfChanged(user, StatusOf(user), problem, now_ms);
}

std::optional<api::UserStatus> UserTracker::IfChanged(const UserResource& user, api::UserStatus status,
                                                      const std::optional<UserProblem>& problem,
                                                      int64_t now_ms) const {
  status.observed_generation = user.meta.generation;
  api::SetCondition(status.conditions,
                    {kReadyCondition, problem ? (problem->unknown ? "Unknown" : "False") : "True",
                     std::string(problem ? problem->reason : kReasonReady), problem ? problem->message : "",
                     user.meta.generation},
                    now_ms);
  ReportProtections(user, now_ms, &status);
  if (ComparedStatusFields(status) == ComparedStatusFields(StatusOf(user))) return std::nullopt;
  return status;
}

void UserTracker::OnStatusWritten(const UserResource& user, api::UserStatus status) {
  entries_[user.meta.uid].written = std::move(status);
}

}  // namespace dohle::reconcile
