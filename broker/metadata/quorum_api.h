// QuorumApi handles the requests that other voters, observers and administrators send to this member of the
// metadata quorum (KIP-595, KIP-630, KIP-853). The methods take and return Kafka protocol messages, and they
// report errors in the response.
//
// The methods may be called on any executor, but not from inside a lane. The request must outlive the
// returned task.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/declarations.h"
#include "lib/recovery/messages.h"

namespace dohle::metadata {

// `version` is the API version of the request. Fields that this version lacks have their default values, and
// the response contains only what this version can represent.
class QuorumApi {
 public:
  virtual ~QuorumApi() = default;

  // Describes this node's log, even without a leader. Returns nothing once the log has stopped or failed.
  virtual env::Task<std::optional<recovery::Report>> Report() = 0;

  virtual env::Task<kafka::VoteResponse> Vote(const kafka::VoteRequest& request, int16_t version) = 0;
  virtual env::Task<kafka::BeginQuorumEpochResponse> BeginQuorumEpoch(
      const kafka::BeginQuorumEpochRequest& request, int16_t version) = 0;
  virtual env::Task<kafka::EndQuorumEpochResponse> EndQuorumEpoch(const kafka::EndQuorumEpochRequest& request,
                                                                  int16_t version) = 0;
  // Serves only partition 0 of `__cluster_metadata`. Waits up to `max_wait_ms` for new records or for a
  // higher high watermark.
  virtual env::Task<kafka::FetchResponse> Fetch(const kafka::FetchRequest& request, int16_t version) = 0;
  virtual env::Task<kafka::FetchSnapshotResponse> FetchSnapshot(const kafka::FetchSnapshotRequest& request,
                                                                int16_t version) = 0;
  // AddRaftVoter() waits until the change is committed, unless `ack_when_committed` is false.
  // RemoveRaftVoter() always waits for the commit, and UpdateRaftVoter() never does. After REQUEST_TIMED_OUT,
  // the change may still be committed.
  virtual env::Task<kafka::AddRaftVoterResponse> AddRaftVoter(const kafka::AddRaftVoterRequest& request,
                                                              int16_t version) = 0;
  virtual env::Task<kafka::RemoveRaftVoterResponse> RemoveRaftVoter(
      const kafka::RemoveRaftVoterRequest& request, int16_t version) = 0;
  virtual env::Task<kafka::UpdateRaftVoterResponse> UpdateRaftVoter(
      const kafka::UpdateRaftVoterRequest& request, int16_t version) = 0;
};

}  // namespace dohle::metadata
