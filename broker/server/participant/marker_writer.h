// MarkerWriter ends transactions in the partitions that this broker leads, by appending commit and abort
// markers (KIP-98). The handler of WriteTxnMarkers uses it, and this broker's transaction coordinator calls it
// directly.
//
// A marker for __consumer_offsets passes through the group coordinator, which applies or discards the
// transaction's pending offsets. The methods may be called on any executor, but not from inside a lane.
#pragma once

#include <string_view>

#include "absl/time/time.h"
#include "broker/replica/partition/partition.h"
#include "broker/server/api/local_partitions.h"
#include "lib/env/env.h"
#include "lib/env/task.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/loss.h"
#include "lib/kafka/messages/write_txn_markers_request.h"
#include "lib/kafka/messages/write_txn_markers_response.h"
#include "lib/kafka/transaction_marker.h"

namespace dohle::coordinator {
class GroupCoordinator;
}

namespace dohle::server {

// Describes the abort of the open transaction of `producer`, whose marker all replicas have lost. Report the result only
// after the abort marker is replicated, because a deposed leader merely lacks the marker that its successor has written.
kafka::Loss LossOfUnmarkedTransaction(const replica::Partition& partition,
                                      const storage::ProducerEntry& producer);

class MarkerWriter {
 public:
  // `timeout` limits the wait for the replication of a marker. The references must outlive this object.
  MarkerWriter(LocalPartitions partitions, coordinator::GroupCoordinator& groups, kafka::LossSink report_loss,
               env::Env& env, absl::Duration timeout)
      : partitions_(partitions),
        groups_(groups),
        report_loss_(std::move(report_loss)),
        env_(env),
        timeout_(timeout) {}

  // Appends `marker` to one partition, and returns NONE when it is replicated. A repeated marker succeeds too.
  // `topic` must outlive the task. The errors are those that Apache Kafka's coordinator understands:
  // - UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS,
  //   NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT and KAFKA_STORAGE_ERROR mean that the caller should
  //   look up the leader and try again after a delay.
  // - INVALID_PRODUCER_EPOCH and TRANSACTION_COORDINATOR_FENCED mean that the partition has seen a newer
  //   producer or coordinator, and that a retry is pointless.
  // A negative producer id or epoch, which no coordinator sends, gets UNKNOWN_SERVER_ERROR.
  env::Task<kafka::ErrorCode> Write(std::string_view topic, PartitionIndex partition,
                                    kafka::TransactionMarker marker) const;

  // Writes all markers of `request` concurrently, and returns when each of them has a result. The response has
  // one entry for each producer id. It borrows the topic names from `request`, which must outlive the task.
  env::Task<kafka::WriteTxnMarkersResponse> WriteAll(const kafka::WriteTxnMarkersRequest& request) const;

  const kafka::LossSink& report_loss() const { return report_loss_; }

 private:
  env::Task<kafka::ErrorCode> Append(replica::Partition& partition, kafka::TransactionMarker marker) const;

  const LocalPartitions partitions_;
  coordinator::GroupCoordinator& groups_;
  const kafka::LossSink report_loss_;
  env::Env& env_;
  const absl::Duration timeout_;
};

}  // namespace dohle::server
