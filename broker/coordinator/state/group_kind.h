// GroupKind is the protocol of one kind of group, as the shared code of a shard sees it. A shard has one
// object for each kind. The kind's own requests, such as its heartbeat, are not part of this interface.
//
// Every Group that a method receives has this kind, so the method may cast it. The class is part of a shard's
// state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <map>
#include <memory>
#include "broker/coordinator/state/group.h"
#include "lib/base/status.h"
#include "lib/kafka/messages/offset_commit_request.h"

namespace dohle::coordinator {

// Identifies a request, its API version and its client.
struct Call {
  RequestId id = 0;
  int16_t version = 0;
  std::string_view client_id;
  std::string_view client_host;  // The client's address in Java's format, such as "/127.0.0.1".
  // True for a commit that imports archived offsets, whatever members the group has.
  bool from_restore = false;
  bool from_link = false;  // True if, in addition, the offsets come from the source of a mirror.
};

struct NewestRecord {
  int64_t offset = 0;
  std::string value;
};
using NewestRecords = std::map<std::string, NewestRecord, std::less<>>;  // Indexed by the key's bytes.

class GroupKind {
 public:
  virtual ~GroupKind() = default;

  virtual std::unique_ptr<Group> NewGroup(std::string id) const = 0;

  // Receives each record of this kind while the shard loads, except for tombstones. Returns an error if the
  // record is unreadable, which is logged and does not stop the loading.
  virtual Status Replay(std::string_view /*key*/, std::string_view /*value*/) { return OkStatus(); }
  // Fills a new group at the end of the log from the newest record of each key, including unreadable ones.
  // Returns the records that make the log agree with any repairs.
  virtual std::vector<Record> Restore(Group&, const NewestRecords&) { return {}; }

  // Returns kNone if the sender may commit offsets, and otherwise the error for all partitions. The topics of
  // `request` have their names and IDs.
  virtual ErrorCode AcceptCommit(Group& group, const Call& call, const kafka::OffsetCommitRequest& request,
                                 bool transactional) = 0;

  // Starts the timers that a group lacks after it was loaded, or after a failed write was reverted.
  virtual void StartTimers(Group&) {}
  // Handles a timer, and returns its work in bytes (see kMaxBytesPerTurn). The timer may belong to an earlier
  // group with the same ID, so the method must ignore a TimerId that the group does not hold.
  virtual size_t OnTimer(Group&, const TimerQueue::Due&) { return 0; }
  // Responds with the error to the requests that wait for other members, because the group is being
  // discarded.
  virtual void FailWaitingRequests(Group&, ErrorCode) {}
};

}  // namespace dohle::coordinator
