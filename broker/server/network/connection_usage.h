// Remembers what a client does on one connection, in order to decide whether the broker should end that connection
// when a topic grows. Clients refresh their metadata after a disconnect, and otherwise only every five minutes.
//
// The class is not thread-safe. It belongs to the executor of its connection.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"
#include "lib/kafka/messages/api_keys.h"

namespace dohle::server {

struct GrownTopic {
  TopicId id;
  bool keeps_key_order = false;
  // When librdkafka has lost all of its brokers, it reports an error that kcat and other programs treat as fatal.
  // This is therefore true on one broker of each cluster.
  bool spares_librdkafka = false;
};

// Returns whether the library `software` (KIP-511) is known to queue the records of a partition without a leader, and to
// lose nothing when it is disconnected. Others fail sends after a few attempts. KafkaJS, which sends no name, even
// reports success for records that it has never stored, because it partitions a whole send() again after a disconnect.
bool WaitsForLeaders(std::string_view software);

class ConnectionUsage {
 public:
  // Must be called for every request, before it is served.
  void OnRequest(int16_t api_key) {
    if (api_key != static_cast<int16_t>(kafka::ApiKey::kProduce)) NoteRequest(api_key);
  }
  // Records that the client has described or read `topic`. Only the first 1,024 topics are remembered.
  void OnRead(const TopicId& topic) { Note(topic, false); }
  void OnProduce(const TopicId& topic, bool idempotent) {
    if (!idempotent) idempotent_ = false;
    if (topic != last_produced_) [[unlikely]]
      Note(topic, true);
  }
  void OnProduceWithoutAcks() { sends_without_acks_ = true; }

  // Returns true if the client cannot know whether a request was served, and therefore never repeats one.
  bool sends_without_acks() const { return sends_without_acks_; }
  // Returns whether the connection should end because `topic` has grown. It ends only if its client loses nothing, and
  // refreshes its metadata afterwards. After an ordinary growth, the client must also have shown that it is a consumer or
  // an idempotent producer, because any other producer may be configured not to retry.
  bool ShouldEnd(const GrownTopic& topic, std::string_view software) const;
  // Returns whether this producer is known to follow the pause while a topic grows in the order of its keys.
  bool FollowsKeyGrowth(std::string_view software) const;

 private:
  struct UsedTopic {
    TopicId id;
    bool produces = false;
  };

  // Returns null if the connection has not used `topic`.
  const UsedTopic* Find(const TopicId& topic) const;
  void NoteRequest(int16_t api_key);
  void Note(const TopicId& topic, bool produces);

  std::vector<UsedTopic> topics_;  // They are sorted by id.
  TopicId last_produced_;          // Further batches for this topic need no search.
  bool repeatable_ = true;         // True if clients repeat all kinds of requests so far automatically.
  bool idempotent_ = true;         // True if all batches so far had a producer id.
  bool sends_without_acks_ = false;
  bool fetches_ = false;
};

}  // namespace dohle::server
