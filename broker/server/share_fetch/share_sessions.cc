#include "broker/server/share_fetch/share_sessions.h"

#include <vector>

#include "broker/server/metrics/catalogue.h"

namespace dohle::server {
namespace {

// The estimate covers the entry, its subscription, and its place in the queue of waiting fetches.
constexpr int64_t kBytesPerSessionPartition = 256;

int64_t BareSessionBytes(std::string_view group_id) { return 512 + std::ssize(group_id); }

}  // namespace

ShareSession::ShareSession(std::string group_id, share::MemberHandle member,
                           std::shared_ptr<ShareSessionUsage> usage)
    : group_id_(std::move(group_id)), member_(member), usage_(std::move(usage)) {
  usage_->memory_bytes += BareSessionBytes(group_id_);
}

ShareSession::~ShareSession() {
  Account(-std::ssize(entries_));
  usage_->memory_bytes -= BareSessionBytes(group_id_);
}

void ShareSession::Account(int64_t partitions) {
  usage_->partitions += partitions;
  usage_->memory_bytes += partitions * kBytesPerSessionPartition;
}

bool ShareSession::Fetch(const PartitionId& partition) {
  auto found = entries_.find(partition);
  if (found == entries_.end()) {
    const bool is_large = entries_.size() >= ShareSessionUsage::kLargeSessionPartitions;
    if (usage_->memory_bytes >= ShareSessionUsage::kMaxMemoryBytes / (is_large ? 2 : 1)) return false;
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

ShareSessions::Use ShareSessions::Open(std::string_view group_id, std::string_view member_id,
                                       ConnectionInfo& connection) {
  if (connection.share_connection == nullptr)
    connection.share_connection = std::make_shared<ShareConnection>(shared_from_this());
  const std::lock_guard lock(mutex_);
  auto found = slots_.find({member_id, group_id});
  if (found == slots_.end()) {
    if (slots_.size() >= max_sessions_ || usage_->memory_bytes >= ShareSessionUsage::kMaxMemoryBytes)
      return {kafka::ErrorCode::kShareSessionLimitReached};
    Slot slot{std::make_shared<ShareSession>(std::string(group_id), ++last_member_, usage_),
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
  const std::lock_guard lock(mutex_);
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
  const std::lock_guard lock(mutex_);
  std::erase_if(slots_, [&](const auto& entry) {
    if (entry.second.owner == owner) ++closed.emplace_back(entry.second.session)->generation;
    return entry.second.owner == owner;
  });
}

void ShareSessions::WriteMetrics(metrics::Exposition& out) {
  WriteMetric(out, "kafka_server_sharesessioncache_sharepartitionscount", usage_->partitions.load());
  const std::lock_guard lock(mutex_);
  WriteMetric(out, "kafka_server_sharesessioncache_sharesessionscount", slots_.size());
}

}  // namespace dohle::server
