// The requests for one topic, which several commands share. All functions block, and
// only the main thread may call them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/core/command_spec.h"
#include "cli/core/session.h"
#include "lib/kafka/key_order.h"

namespace dohle::cli {

// Returns whether a request for a topic that is known to exist may succeed later. That includes kNotFound,
// because the broker may not have learned of the topic yet.
bool IsTransientTopicError(const Status& status);

// Returns `status` with the message "Cannot ACTION topic TOPIC: REASON.", followed by advice. OK stays OK.
Status TopicFailure(const Session& session, std::string_view action, std::string_view topic,
                    const Status& status);

// Returns the error for an --offset that a partition has not reached.
Status OffsetBeyondEnd(std::string_view topic, int32_t partition, int64_t offset, int64_t end);

// Returns how long a leader may wait for its followers, so that it responds before the request times out.
int32_t ReplicationTimeoutMs(const Session& session);

// Calls `done` with a backoff until it returns true. `patience` starts after the first call, so that a request to
// a frozen broker does not use it up.
void PollUntil(Session& session, absl::Duration patience, const std::function<bool()>& done);

// Maps a partition to an offset.
using OffsetByPartition = std::map<int32_t, int64_t>;

// TopicClient tracks the leaders of one topic, and sends requests to them.
class TopicClient {
 public:
  // The special timestamps of ListOffsets.
  static constexpr int64_t kEnd = -1, kStart = -2, kLocalStart = -4, kLastTiered = -5;

  struct Leader {
    NodeId id = kNoNode;
    int32_t epoch = -1;
  };
  // Sends one request for the partitions that are the keys of `results`, and stores the result of each.
  // Returns an error if the request has failed as a whole.
  using LeaderRequest =
      std::function<Status(kafka::client::Route leader, std::map<int32_t, Status>& results)>;

  // `session` must outlive this object. Requests to the leaders are retried for `patience`, which defaults to
  // the session's timeout.
  TopicClient(Session& session, std::string name, absl::Duration patience)
      : session_(session), name_(std::move(name)), patience_(patience) {}
  TopicClient(Session& session, std::string name)
      : TopicClient(session, std::move(name), session.options().timeout) {}

  // Loads the metadata with retries, and returns an error for the user. With `auto_create`, the broker may
  // create the topic.
  Status Open(bool auto_create = false);
  // Loads the metadata once. Returns kAborted if the topic has been recreated since the previous call. The
  // number of partitions never decreases.
  Status Refresh(kafka::client::Route from = {}, bool auto_create = false);

  const std::string& name() const { return name_; }
  const TopicId& id() const { return id_; }
  int32_t partition_count() const { return static_cast<int32_t>(leaders_.size()); }
  // The partition must exist.
  Leader leader(int32_t partition) const { return leaders_[static_cast<size_t>(partition)]; }

  // Returns the settings of a topic that keeps the order of its keys. Returns nothing for any other topic, and if the user
  // may not read the settings.
  StatusOr<std::optional<kafka::KeyOrder>> ReadKeyOrder();

  // Returns kNotFound unless the partition exists.
  Status CheckPartition(int64_t partition) const;
  // Returns the partitions that --partition selects, or all of them, in ascending order.
  StatusOr<std::vector<int32_t>> Select(const Invocation& invocation) const;

  // Calls `request` for each leader of `partitions`, and repeats it for the partitions with a transient error.
  // `action` describes the request for TopicFailure(). After an error, some partitions may have succeeded.
  Status SendToLeaders(std::string_view action, std::vector<int32_t> partitions,
                       const LeaderRequest& request);
  // Stores the first offset of each partition whose timestamp is at least `timestamp_ms`. The entry of a
  // partition stays unchanged if it has no such record or if its lookup fails.
  Status FindOffsets(const std::vector<int32_t>& partitions, int64_t timestamp_ms, OffsetByPartition& offsets,
                     bool read_committed = false);
  // Asks `broker` once for the offsets of its own replicas, which may be followers. The result omits each
  // partition whose lookup fails.
  OffsetByPartition FindReplicaOffsets(NodeId broker, const std::vector<int32_t>& partitions,
                                       int64_t timestamp_ms);

 private:
  Session& session_;
  std::string name_;
  absl::Duration patience_;
  TopicId id_;
  std::vector<Leader> leaders_;
};

}  // namespace dohle::cli
