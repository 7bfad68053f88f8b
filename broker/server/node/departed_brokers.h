// DepartedBrokers tracks brokers that recently failed or shut down. Metadata responses list them for a few more
// seconds, because librdkafka has two faults that a disappearing broker triggers.
//
// A transactional producer caches the coordinator of its group. If that broker disappears before the producer has
// looked up the new coordinator, send_offsets_to_transaction() blocks (confluentinc/librdkafka#5511).
//
// Dohle elects a new partition leader within milliseconds of a broker's death, whereas Apache Kafka takes
// about 9 seconds. If the response that names the new leader also drops the old broker, librdkafka (observed
// with 2.16) destroys that broker while it is moving the partition, and then waits a second before it
// requests metadata again. The cause is a race between rd_kafka_toppar_leader_update and the exit of the
// broker's thread. Dohle therefore keeps listing a failed broker for as long as Apache Kafka would, which is
// broker.session.timeout.ms.
//
// The class is a metadata publisher. DepartedRecently() may be called on any thread.
#pragma once

#include <map>
#include <string_view>

#include "broker/metadata/publisher.h"
#include "lib/base/ids.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"

namespace dohle::server {

class DepartedBrokers : public metadata::MetadataPublisher {
 public:
  // `linger` is how long a broker is still listed after it was fenced. `clock` must outlive this
  // object.
  DepartedBrokers(const env::Clock& clock, absl::Duration linger) : clock_(clock), linger_(linger) {}

  // Returns whether `broker` was fenced less than `linger` ago. Returns false if the
  // broker has since been unfenced or unregistered, or if it was fenced before this node started.
  bool DepartedRecently(NodeId broker) const;

  std::string_view name() const override { return "departed brokers"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override {
    RecordChanges(update);
    co_return;
  }
  // Does the work of Publish() synchronously. Calls must not overlap.
  void RecordChanges(const metadata::MetadataUpdate& update);

 private:
  const env::Clock& clock_;
  const absl::Duration linger_;
  metadata::Published<std::map<NodeId, env::MonotonicTime>> fenced_at_;
};

}  // namespace dohle::server
