// The share sessions of a broker (KIP-932). A session belongs to one member of one group, and remembers the partitions
// that the member fetches. It ends with a request or with the connection that has opened it, and the records of the
// member are then released.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "broker/server/network/request_context.h"
#include "broker/server/share_fetch/share_leaders.h"
#include "lib/base/mutex.h"

namespace dohle::server {

inline constexpr int32_t kOpenShareSession = 0;
inline constexpr int32_t kCloseShareSession = -1;

// The resources that all sessions of a broker hold.
struct ShareSessionUsage {
  static constexpr int64_t kMaxMemoryBytes = int64_t{128} << 20;
  // A session with this many partitions, or with a longer group id, can grow only while less than half of the memory is
  // used, and less than a quarter by its address. The other half suffices for the default number of smaller sessions.
  static constexpr size_t kLargeSessionPartitions = 120;
  static constexpr size_t kLongGroupIdBytes = 1024;

  bool HasRoom(const ShareClient& client, bool for_large_session) const {
    if (!for_large_session) return memory_bytes < kMaxMemoryBytes;
    return memory_bytes < kMaxMemoryBytes / 2 && client.session_bytes < kMaxMemoryBytes / 4;
  }

  std::atomic<int64_t> memory_bytes = 0;
  std::atomic<int64_t> partitions = 0;
};

class ShareSession {
 public:
  using PartitionId = std::pair<TopicId, int32_t>;
  struct Entry {
    // It is null until this broker leads the partition. A member can still acknowledge the records of a partition that
    // it no longer fetches, so the subscription lasts as long as the session.
    std::shared_ptr<ShareSubscription> subscription;
    bool fetched = false;
    bool reported = false;  // True once a response has listed the partition.
  };
  using Entries = std::map<PartitionId, Entry>;

  ShareSession(std::string group_id, share::MemberHandle member, std::shared_ptr<ShareSessionUsage> usage,
               std::shared_ptr<ShareClient> client);
  ~ShareSession();

  const std::string& group_id() const { return group_id_; }
  share::MemberHandle member() const { return member_; }
  // Returns the account of the address that has created the session.
  const std::shared_ptr<ShareClient>& client() const { return client_; }

  // The following methods must be called in `lane`. Fetch() returns false if the memory for sessions is exhausted.
  bool Fetch(const PartitionId& partition);
  void Forget(const PartitionId& partition);
  void ForgetAll();
  Entries& entries() { return entries_; }

  env::Lane lane;
  // It changes when the session is opened again or closed. An earlier request must then acquire no more records.
  std::atomic<uint64_t> generation = 0;

 private:
  void Account(int64_t partitions, int64_t other_bytes = 0);

  const std::string group_id_;
  const share::MemberHandle member_;
  const std::shared_ptr<ShareSessionUsage> usage_;
  const std::shared_ptr<ShareClient> client_;
  Entries entries_;
};

// The class is thread-safe, and must be owned by a shared_ptr.
class ShareSessions : public std::enable_shared_from_this<ShareSessions> {
 public:
  struct Use {
    kafka::ErrorCode error = kafka::ErrorCode::kNone;
    std::shared_ptr<ShareSession> session;  // It is null after an error.
    uint64_t generation = 0;
  };

  explicit ShareSessions(size_t max_sessions) : max_sessions_(max_sessions) {}

  // Opens a session that ends with `connection`. If the member has a session already, that one starts again with its
  // first epoch, and the member keeps its records. Reports SHARE_SESSION_LIMIT_REACHED if there is no room.
  //
  // If all slots are taken, the first session of a connection replaces a session of a client that has more than its
  // share. That is the address with the most sessions, or else a connection or a group at the same address.
  Use Open(std::string_view group_id, std::string_view member_id, ConnectionInfo& connection);
  // Finds the session, which may belong to another connection, and advances its epoch. kCloseShareSession removes it,
  // and it then ends with the last request that uses it. Reports SHARE_SESSION_NOT_FOUND or
  // INVALID_SHARE_SESSION_EPOCH.
  Use Continue(std::string_view group_id, std::string_view member_id, int32_t epoch);
  // Removes the sessions that `owner` has opened.
  void CloseAllOf(const ShareConnection* owner);

  void WriteMetrics(metrics::Exposition& out);

 private:
  struct Slot {
    std::shared_ptr<ShareSession> session;
    std::unique_ptr<const std::string> member_id;
    const ShareConnection* owner = nullptr;
    int32_t next_epoch = 1;
  };
  // The keys are the member id and the group id, and refer to the slot.
  using Slots = std::map<std::pair<std::string_view, std::string_view>, Slot>;

  std::shared_ptr<ShareClient> ClientAt(const std::string& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns the slot that a new session may take over, or end().
  Slots::iterator FindExcessSlot(const ShareClient* client, const ShareConnection* owner,
                                 std::string_view group_id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const size_t max_sessions_;
  const std::shared_ptr<ShareSessionUsage> usage_ = std::make_shared<ShareSessionUsage>();
  Mutex mutex_;
  Slots slots_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::weak_ptr<ShareClient>> clients_
      ABSL_GUARDED_BY(mutex_);  // The key is the address.
  // When `clients_` has this size, its expired entries are removed.
  size_t sweep_clients_at_ ABSL_GUARDED_BY(mutex_) = 0;
  share::MemberHandle last_member_ ABSL_GUARDED_BY(mutex_) = share::kNoMember;
};

// Closes the sessions of a connection when it is destroyed.
class ShareConnection {
 public:
  explicit ShareConnection(std::shared_ptr<ShareSessions> sessions) : sessions_(std::move(sessions)) {}
  ShareConnection(const ShareConnection&) = delete;
  ~ShareConnection() { sessions_->CloseAllOf(this); }

 private:
  const std::shared_ptr<ShareSessions> sessions_;
};

}  // namespace dohle::server
