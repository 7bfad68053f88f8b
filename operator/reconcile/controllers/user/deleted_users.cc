#include "operator/reconcile/controllers/user/deleted_users.h"

#include <algorithm>

#include "operator/reconcile/common/ownership/ownership.h"

namespace dohle::reconcile {

void DeletedUsers::Add(Entry entry) {
  // Limit the memory if Users are deleted faster than their Secrets. A User that is dropped here is found
  // again later through its record in the brokers' user registry.
  constexpr size_t kMaxEntries = 20'000;
  if (unexplained_.size() + deliberate_.size() + causes_.size() >= kMaxEntries) return;
  if (!causes_.contains(entry.uid)) unexplained_.emplace(entry.uid, entry);
}

env::Task<Status> DeletedUsers::FindCauses() {
  // Work on a copy, because the result of the request does not apply to a User that disappears while the
  // request is in progress.
  const std::map<std::string, Entry> entries = unexplained_;
  if (entries.empty()) co_return OkStatus();
  const StatusOr<bool> torn_down = co_await IsTornDown(&api_, k8s::kUsers, entries.begin()->second.secret.ns);
  if (!torn_down.ok()) co_return torn_down.status();
  for (const auto& [uid, entry] : entries) {
    unexplained_.erase(uid);
    causes_[uid] = *torn_down ? UserDeletion::kSideEffect : UserDeletion::kDeliberate;
    if (!*torn_down && !entry.secret.name.empty()) deliberate_.push_back(entry);
  }
  co_return OkStatus();
}

env::Task<Status> DeletedUsers::DeleteSecrets(const std::vector<UserRef>* users) {
  constexpr int kMaxDeletionsPerPass = 20;  // The next revocation must not wait for a backlog.
  for (int i = 0; i < kMaxDeletionsPerPass && !deliberate_.empty(); ++i) {
    const Entry entry = deliberate_.back();
    const auto is_restored = [&](const UserRef& user) {
      return user->meta.uid != entry.uid && user->mark.owner == entry.owner;
    };
    if (std::ranges::none_of(*users, is_restored)) {
      DOHLE_CO_RETURN_IF_ERROR(co_await secrets_.Delete(entry.secret, entry.name, entry.owner));
    }
    deliberate_.pop_back();
  }
  co_return OkStatus();
}

}  // namespace dohle::reconcile
