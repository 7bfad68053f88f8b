// The part of a simulated share consumer that fetches from one broker and acknowledges to it. Like Apache Kafka's
// consumer, it has one connection, one share session and at most one request in flight. It records the
// deliveries and the verdicts in the history, and must be used on the first executor of its node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "lib/kafka/messages/share_fetch_request.h"
#include "lib/kafka/messages/share_fetch_response.h"
#include "tests/sim/shares/workload.h"

namespace dohle::sim::shares {

// The state of a consumer that all of its sessions use.
struct MemberState {
  enum class Phase { kRunning, kClosing, kKilled };
  struct Leader {
    int32_t broker = 0;
    int32_t epoch = 0;
  };

  std::string id;
  int16_t version = 2;  // Version 1 has neither acquisition modes nor renewals.
  Phase phase = Phase::kRunning;
  MonotonicTime stalled_until;
  std::set<TopicPartition> assigned;
  std::map<TopicPartition, Leader> leaders;
  bool leaders_outdated = true;
};

class Session {
 public:
  // The references must outlive this object. `broker` is a node id.
  Session(env::Env& env, ShareWorkload& workload, MemberState& member, int32_t broker,
          env::Endpoint endpoint);

  int32_t broker() const { return broker_; }

  // Consumes while the member is running. It then ends the session, unless the member was killed.
  env::Task<void> Run();
  // Closes the connection, even if a request is in flight.
  void Disconnect();

 private:
  // The acknowledgements of one request.
  struct Acknowledgement {
    AcknowledgeType type;
    Delivery* delivery;  // It is null for a gap.
  };
  using PartitionAcknowledgements = std::map<int64_t, Acknowledgement>;
  struct Exchange {
    std::map<TopicPartition, PartitionAcknowledgements> acknowledgements;
    bool renews = false;
    bool last = false;    // Whether the request ends the session.
    bool fetches = true;  // Whether the request can acquire records.
    MonotonicTime sent_at;
  };

  // Returns the assigned partitions that this broker leads, with their leader epochs.
  std::map<TopicPartition, int32_t> WantedPartitions() const;
  AcknowledgeType Judge(int64_t offset, bool may_renew);
  // Decides about the held records, and gives up those that are not renewed or postponed.
  Exchange PlanExchange(bool last);
  // Returns a ShareFetch or ShareAcknowledge request that carries the acknowledgements.
  template <typename Request>
  Request RequestOf(const Exchange& exchange);
  kafka::ShareFetchRequest FetchRequestOf(const Exchange& exchange);
  // Sends the request and processes its outcome.
  template <typename Response, typename Request>
  env::Task<void> Send(Request request, Exchange exchange);
  env::Task<void> Step(bool last);
  // `error` is empty if the outcome is unknown.
  void OnAcknowledged(const TopicPartition& partition, Exchange& exchange,
                      std::optional<kafka::ErrorCode> error);
  void OnFetched(const TopicPartition& partition, const kafka::ShareFetchResponse_PartitionData& data,
                 MonotonicTime sent_at);
  // Starts over with the session epoch 0.
  void ForgetSession();

  ShareWorkload& workload_;
  MemberState& member_;
  const int32_t broker_;
  Client client_;
  Client::ConnectionPtr connection_;
  int32_t epoch_ = 0;
  size_t session_ = 0;                            // The index of the latest session in the history.
  std::map<TopicPartition, int32_t> partitions_;  // The partitions of the session, with their leader epochs.
  absl::Duration lock_duration_;
  // The acquired offsets. The pointers lead into the history, and are null for offsets without a record.
  std::map<TopicPartition, std::map<int64_t, Delivery*>> held_;
};

}  // namespace dohle::sim::shares
