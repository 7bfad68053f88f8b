// The state of the partitions that one node of the bare cluster leads (see bare_node.h). It decides when a
// producer, a follower or the consumer gets a response, and performs no I/O. It is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/load/bare_session.h"
#include "tests/bench/load/wire.h"

namespace dohle::bench {

// Identifies a request that waits for its response.
struct Requester {
  int connection = -1;
  int32_t correlation = 0;
};

class BareLeader {
 public:
  // Receives the body of a response.
  using Respond = std::function<void(Requester, std::string_view)>;

  BareLeader(const BareLayout& layout, Respond respond);

  // Assigns offsets to a valid batch, and returns the bytes to store. They are valid until the next call.
  std::string_view Append(Requester producer, int32_t partition, std::string_view batch);
  // Handles a follower's fetch, which confirms everything that was sent on its connection before. The response
  // is a sequence of a partition index and a batch with its size.
  void OnFollowerFetch(Requester follower);
  // Handles a Fetch v4 request of the only consumer. `request` must be positioned after the client id.
  void OnConsumerFetch(Requester consumer, Reader& request, int64_t now_ns);
  // Sends all responses that are due. A batch is acknowledged and becomes readable when all followers have it.
  void RespondToWaiting(int64_t now_ns);

 private:
  struct Batch {
    Requester producer;
    int32_t partition = 0;
    int64_t base_offset = 0;
    int64_t end_offset = 0;
    std::string bytes;
  };
  struct Partition {
    int64_t end_offset = 0;
    int64_t high_watermark = 0;
    std::string unread;  // The committed batches that the consumer has not received.
  };
  // `sent` and `confirmed` count the batches of all partitions, because a follower replicates all of them.
  struct Follower {
    std::optional<Requester> waiting;
    uint64_t sent = 0;
    uint64_t confirmed = 0;
  };

  void Commit();
  void RespondToFollower(Follower& follower);
  void RespondToConsumer(int64_t now_ns);

  const std::string topic_;
  const size_t follower_count_;
  const Respond respond_;
  std::vector<Partition> partitions_;
  std::map<int, Follower> followers_;  // The key is the connection.
  uint64_t committed_ = 0;
  std::deque<Batch> uncommitted_;
  std::optional<Requester> consumer_;
  std::vector<int32_t> consumer_partitions_;
  int64_t consumer_deadline_ns_ = 0;
};

}  // namespace dohle::bench
