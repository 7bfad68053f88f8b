#include "broker/server/share_fetch/share_sessions.h"

#include <algorithm>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "broker/server/metrics/catalogue.h"
#include "lib/kafka/partition_history.h"

namespace dohle::server {
namespace {

// The estimate covers the entry, its subscription, and its place in the queue of waiting fetches.
constexpr int64_t kBytesPerSessionPartition = 256;

int64_t BareSessionBytes(std::string_view group_id) { return 512 + std::ssize(group_id); }

bool HasLongId(std::string_view group_id) { return group_id.size() > ShareSessionUsage::kLongGroupIdBytes; }

// Among the `candidates`, keeps those of the holder that has the most. Returns false and changes nothing unless that holder
// has at least two more than `own`, so that two holders never take a session from each other in turn.
template <typename Iterator, typename Holder, typename HolderOf>
bool KeepLargestHolder(std::vector<Iterator>& candidates, Holder own, HolderOf holder_of) {
  absl::flat_hash_map<Holder, size_t> counts;
  Holder largest = own;
  size_t most = 0;
  for (const Iterator& candidate : candidates) {
    const size_t count = ++counts[holder_of(candidate)];
    if (count <= most) continue;
    most = count;
    largest = holder_of(candidate);
  }
  if (most < counts[own] + 2) return false;
  std::erase_if(candidates, [&](const Iterator& candidate) { return holder_of(candidate) != largest; });
  return true;
}

}  // namespace

ShareSession::ShareSession(std::string group_id, share::MemberHandle member,
                           std::shared_ptr<ShareSessionUsage> usage, std::shared_ptr<ShareClient> client)
    : group_id_(std::move(group_id)), member_(member), usage_(std::move(usage)), client_(std::move(client)) {
  Account(0, BareSessionBytes(group_id_));
}

ShareSession::~ShareSession() { Account(-std::ssize(entries_), -BareSessionBytes(group_id_)); }

void ShareSession::Account(int64_t partitions, int64_t other_bytes) {
  const int64_t bytes = partitions * kBytesPerSessionPartition + other_bytes;
  usage_->partitions += partitions;
  usage_->memory_bytes += bytes;
  client_->session_bytes += bytes;
}

bool ShareSession::Fetch(const PartitionId& partition) {
  auto found = entries_.find(partition);
  if (found == entries_.end()) {
    const bool is_large =
        entries_.size() >= ShareSessionUsage::kLargeSessionPartitions || HasLongId(group_id_);
    if (!usage_->HasRoom(*client_, is_large)) return false;
    found = entries_.try_emplace(partition).first;
    Account(1);
  }
  Entry& entry = found->second;
  if (std::exchange(entry.fetched, true)) return true;
  entry.reported = false;
  if (entry.subscription != nullptr) entry.subscription->Resume();
  return true;
}

void ShareSession::Forget(const PartitionId& partition) {
  const auto found = entries_.find(partition);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.fetched = false;
  if (entry.subscription != nullptr && !entry.subscription->leader->retired()) return;
  entries_.erase(found);
  Account(-1);
}

void ShareSession::ForgetAll() {
  for (auto next = entries_.begin(); next != entries_.end();) Forget((next++)->first);
}

std::shared_ptr<ShareClient> ShareSessions::ClientAt(const std::string& address) {
  if (clients_.size() >= sweep_clients_at_) {
    std::erase_if(clients_, [](const auto& entry) { return entry.second.expired(); });
    sweep_clients_at_ = 2 * clients_.size() + 16;
  }
  std::weak_ptr<ShareClient>& entry = clients_[address];
  std::shared_ptr<ShareClient> client = entry.lock();
  if (client != nullptr) return client;
  entry = client = std::make_shared<ShareClient>();
  client->address_hash = static_cast<int32_t>(kafka::OffsetLookups::HashClientId(address) | 1U);
  return client;
}

ShareSessions::Slots::iterator ShareSessions::FindExcessSlot(const ShareClient* client,
                                                             const ShareConnection* owner,
                                                             std::string_view group_id) {
  std::vector<Slots::iterator> candidates;
  for (auto slot = slots_.begin(); slot != slots_.end(); ++slot) {
    if (slot->second.owner == owner)
      return slots_.end();  // A real consumer needs one session per connection.
    candidates.push_back(slot);
  }
  const auto client_of = [](Slots::iterator slot) -> const ShareClient* {
    return slot->second.session->client().get();
  };
  const auto owner_of = [](Slots::iterator slot) { return slot->second.owner; };
  const auto group_of = [](Slots::iterator slot) { return slot->first.second; };
  const bool at_other_address = KeepLargestHolder(candidates, client, client_of);
  if (!at_other_address)
    std::erase_if(candidates, [&](Slots::iterator slot) { return client_of(slot) != client; });
  if (!KeepLargestHolder(candidates, owner, owner_of) && !KeepLargestHolder(candidates, group_id, group_of) &&
      !at_other_address) {
    return slots_.end();
  }
  DOHLE_CHECK(!candidates.empty());
  return *std::ranges::max_element(candidates, {},
                                   [](Slots::iterator slot) { return slot->second.session->member(); });
}

ShareSessions::Use ShareSessions::Open(std::string_view group_id, std::string_view member_id,
                                       ConnectionInfo& connection) {
  if (connection.share_connection == nullptr)
    connection.share_connection = std::make_shared<ShareConnection>(shared_from_this());
  std::shared_ptr<ShareSession> replaced;  // It is destroyed after the lock is released.
  const MutexLock lock(mutex_);
  auto found = slots_.find({member_id, group_id});
  if (found == slots_.end()) {
    std::shared_ptr<ShareClient> client = ClientAt(connection.client_host);
    if (!usage_->HasRoom(*client, HasLongId(group_id))) return {kafka::ErrorCode::kShareSessionLimitReached};
    if (slots_.size() >= max_sessions_) {
      const auto excess = FindExcessSlot(client.get(), connection.share_connection.get(), group_id);
      if (excess == slots_.end()) return {kafka::ErrorCode::kShareSessionLimitReached};
      replaced = excess->second.session;
      ++replaced->generation;
      slots_.erase(excess);
    }
    Slot slot{
        std::make_shared<ShareSession>(std::string(group_id), ++last_member_, usage_, std::move(client)),
        std::make_unique<const std::string>(member_id)};
    const std::pair<std::string_view, std::string_view> key(*slot.member_id, slot.session->group_id());
    found = slots_.emplace(key, std::move(slot)).first;
  }
  Slot& slot = found->second;
  slot.owner = connection.share_connection.get();
  slot.next_epoch = 1;
  return {kafka::ErrorCode::kNone, slot.session, ++slot.session->generation};
}

ShareSessions::Use ShareSessions::Continue(std::string_view group_id, std::string_view member_id,
                                           int32_t epoch) {
  if (epoch == kOpenShareSession) return {kafka::ErrorCode::kInvalidShareSessionEpoch};
  const MutexLock lock(mutex_);
  const auto found = slots_.find({member_id, group_id});
  if (found == slots_.end()) return {kafka::ErrorCode::kShareSessionNotFound};
  Slot& slot = found->second;
  Use use{kafka::ErrorCode::kNone, slot.session, slot.session->generation};
  if (epoch == kCloseShareSession) {
    ++slot.session->generation;
    slots_.erase(found);
  } else if (epoch == slot.next_epoch) {
    slot.next_epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  } else {
    return {kafka::ErrorCode::kInvalidShareSessionEpoch};
  }
  return use;
}

void ShareSessions::CloseAllOf(const ShareConnection* owner) {
  std::vector<std::shared_ptr<ShareSession>> closed;  // They are destroyed after the lock is released.
  const MutexLock lock(mutex_);
  std::erase_if(slots_, [&](const auto& entry) {
    if (entry.second.owner == owner) ++closed.emplace_back(entry.second.session)->generation;
    return entry.second.owner == owner;
  });
}

void ShareSessions::WriteMetrics(metrics::Exposition& out) {
  WriteMetric(out, "kafka_server_sharesessioncache_sharepartitionscount", usage_->partitions.load());
  const MutexLock lock(mutex_);
  WriteMetric(out, "kafka_server_sharesessioncache_sharesessionscount", slots_.size());
}

}  // namespace dohle::server
