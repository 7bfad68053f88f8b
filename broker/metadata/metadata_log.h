// MetadataLog runs this node's part of the metadata quorum, as a voter or as an observer. It owns the
// directory `__cluster_metadata-0` with its segments, snapshots and quorum-state file. It executes the
// effects of raft::Raft, communicates with the other members, replays records into images, commits writes,
// and publishes the committed metadata.
//
//   auto log = MetadataLog::Open(options);    // Loads the snapshot and the log. Call it on an I/O thread.
//   log->AddPublisher(&replicas);             // Must precede Start().
//   log->AddQuorumListener(&controller);      // Must precede Start().
//   Status s = co_await log->Start();         // Peers must be able to reach quorum_api() by now.
//   s = co_await log->WaitUntilCaughtUp();    // Waits until the committed metadata is published.
//   auto end = co_await log->Write(decide);   // Succeeds only on the leader.
//   co_await log->Stop();
//
// A write is decided, encoded and appended as one batch inside the metadata lane. The lane is released while
// the disk syncs, and all pending writes share one sync (group commit). Write() returns when the records are
// on disk, committed and published.
//
// A device failure stops the log permanently. `on_fatal` is then called once, and every later write fails
// with kUnavailable.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/metadata/publisher.h"
#include "broker/raft/config.h"
#include "broker/storage/flush_times.h"
#include "lib/base/metrics.h"
#include "lib/env/env.h"
#include "lib/kafka/settings/settings.h"

namespace dohle::metadata {

class QuorumMember;

inline constexpr std::string_view kMetadataLogDirectory = "__cluster_metadata-0";

// The metrics that the log records. The default-constructed members discard their samples.
struct MetadataLogMetrics {
  storage::FlushTimes flush_times;
  metrics::Histogram queue_time_us;       // The time that a write waits for the metadata lane.
  metrics::Histogram processing_time_us;  // The time that a write spends in the lane, excluding the sync.
};

// The objects that these options point to must outlive the log.
struct MetadataLogOptions {
  env::FileSystem* file_system = nullptr;
  env::Clock* clock = nullptr;
  env::BlockingPool* blocking_pool = nullptr;
  env::Executor* executor = nullptr;  // The executor that runs the publishers and the timers.
  // The value of metadata.log.dir, or else the first of log.dirs. This directory contains meta.properties.
  std::string log_dir;
  NodeId node_id = kNoNode;
  DirectoryId directory_id;  // The directory ID from meta.properties.
  // The value of controller.quorum.voters. It applies only with kraft.version 0. Otherwise the voters that
  // are recorded in the log apply.
  raft::VoterSet static_voters;
  // The controller endpoints of this node. If the log records different ones, the leader updates the log.
  std::vector<raft::VoterEndpoint> controller_endpoints;
  // The fields `transport`, `random`, `cluster_id` and `bootstrap_servers` are only required if the quorum
  // has more than one member.
  env::Transport* transport = nullptr;
  env::Random* random = nullptr;
  std::string cluster_id;
  bool is_controller = true;  // False if process.roles is only "broker". Such a node is always an observer.
  // The value of controller.quorum.auto.join.enable. If true, a controller adds itself to the voters.
  bool auto_join = false;
  // The value of controller.quorum.bootstrap.servers, or else the addresses of the static voters.
  std::vector<env::Endpoint> bootstrap_servers;
  raft::RaftTimeouts timeouts;
  kafka::BrokerSettings config;  // The log reads the settings of its segments, snapshots and retention.
  // Called once, on any thread, when the log fails permanently. It may be empty.
  std::function<void(const Status&)> on_fatal;
  // If set, Open() calls it once with the result of all records on this node's disk. The last of those records
  // may be uncommitted. The image is valid only during the call.
  std::function<void(const MetadataImage&)> on_loaded;
  MetadataLogMetrics metrics;
};

// The leader of the metadata quorum, as far as this node knows.
struct QuorumLeader {
  NodeId id = kNoNode;  // kNoNode if no leader is known.
  LeaderEpoch epoch{0};
  std::vector<raft::VoterEndpoint> endpoints;  // Empty if the leader's endpoints are unknown.
  bool is_local = false;

  friend bool operator==(const QuorumLeader&, const QuorumLeader&) = default;
};

// A QuorumListener is notified of every leader change once and in order. The calls run on the log's executor,
// outside of any lane, and each call starts after the task of the previous one has finished.
//
// When this node becomes the leader, the notification is delayed until all earlier records are committed and
// published. The loss of the leadership is reported immediately.
class QuorumListener {
 public:
  virtual ~QuorumListener() = default;
  virtual env::Task<void> OnLeaderChange(QuorumLeader leader) = 0;
};

// The state of the quorum, for DescribeQuorum (KIP-836, KIP-853) and for metrics.
struct QuorumDescription {
  NodeId leader_id = kNoNode;
  LeaderEpoch leader_epoch{0};
  Offset high_watermark{-1};
  std::vector<raft::ReplicaProgress> voters;
  std::vector<raft::ReplicaProgress> observers;
  raft::VoterSet voter_set;  // The voters with their endpoints and directory IDs.
  Offset log_end_offset{0};
  // The time from append to commit over the last 30 to 60 seconds, or NaN if there were no writes.
  double commit_latency_avg_ms = std::numeric_limits<double>::quiet_NaN();
  double commit_latency_max_ms = std::numeric_limits<double>::quiet_NaN();
  bool failed = false;           // True if the log has failed and accepts no more writes.
  NodeId voted_id = kNoNode;     // The candidate that this node has voted for in `leader_epoch`, if any.
  LeaderEpoch log_end_epoch{0};  // The epoch of the last record in the log.
};

// The input of a Decide callback.
struct WriteContext {
  const MetadataImage& image;  // Includes all appended records, whether or not they are committed.
  Offset next_offset;          // The offset that the first record of this write will get.
  LeaderEpoch epoch;
  int64_t now_ms;  // The time on the wall clock, in milliseconds since the Unix epoch.
};

// The framed records of one write. They form one batch, so either all or none of them become part of the log.
using EncodedRecords = std::vector<std::string>;
// Computes the records of a write from the current metadata. The callback runs inside the metadata lane.
using Decide = absl::AnyInvocable<EncodedRecords(const WriteContext&)>;

class MetadataLog {
 public:
  // Opens the log and reads the stored snapshot and records. This blocks, so call it on an I/O thread.
  // Returns kDataLoss if the stored data is damaged, kFailedPrecondition if neither voters nor bootstrap
  // servers are known, and kInvalidArgument if the quorum has other members but `options` has no transport.
  static StatusOr<std::unique_ptr<MetadataLog>> Open(MetadataLogOptions options);
  virtual ~MetadataLog() = default;

  // These methods must be called before Start(). The publisher or listener must outlive the log.
  virtual void AddPublisher(MetadataPublisher* publisher) = 0;
  virtual void AddQuorumListener(QuorumListener* listener) = 0;

  // Starts to take part in the quorum, on the executor in the options. It must be called at most once. If
  // this node is the only voter, it is the leader when the call returns. If its disk is full, it becomes the
  // leader later, as soon as there is space.
  virtual env::Task<Status> Start() = 0;
  // Waits until a leader is known and all records that were committed at that time have been published.
  // Returns kCancelled if the log is stopped, and kUnavailable if it has failed.
  virtual env::Task<Status> WaitUntilCaughtUp() = 0;

  // Runs `decide` in the metadata lane, appends the records that it returns, and waits until they are
  // committed and published. If there are no records, it waits until the state that `decide` saw is
  // committed. Returns the end offset of the log after the write.
  //
  // Returns kUnavailable if the log is stopped or has failed, if this node is not the leader, or if the disk
  // is full. If the leadership is lost after the append, the records may still be committed. With a full
  // disk, this node steps down if the other voters can elect a leader.
  //
  // It may be called on any executor, but not from inside a lane.
  virtual env::Task<StatusOr<Offset>> Write(Decide decide) = 0;

  // Raises kraft.version (KIP-853) to `level` and waits until the change is committed. Unlike other features,
  // this level is stored in the log's control records. If `validate_only` is true, nothing is changed.
  //
  // Returns kFailedPrecondition if a voter does not support the level or has not reported its directory ID
  // yet, and kUnavailable if this node is not the leader. Returns kDeadlineExceeded if another voter change
  // is in progress, or if this change was not committed in time, in which case it may still be committed
  // later.
  virtual env::Task<Status> RaiseKraftVersion(int16_t level, bool validate_only) = 0;

  // Reports that `node` has stopped responding, or with `silent` false, that it responds again. If a silent node
  // is the leader, a voter starts an election and an observer looks for a new leader, without waiting for the
  // fetch timeout. A false report is safe. It must be called on the log's executor.
  virtual env::Task<void> ReportSilence(NodeId node, bool silent) = 0;

  // Writes a snapshot of the committed image now, and returns its end offset and epoch. Returns kUnavailable
  // if nothing is committed yet or another snapshot is being written.
  virtual env::Task<StatusOr<raft::OffsetAndEpoch>> TakeSnapshot() = 0;

  // Rejects further writes, waits for those in progress, and closes the log cleanly. If the writes depend on
  // other voters, the wait is bounded. Safe to call more than once.
  virtual env::Task<Status> Stop() = 0;

  // Returns the member that the functions of quorum_api.h need. The log owns it.
  virtual QuorumMember* quorum_api() = 0;

  // The remaining methods may be called from any thread.
  //
  // Returns the holder of the newest committed image.
  virtual const MetadataCache& cache() const = 0;
  // Returns the last offset that all publishers have applied, or -1 if there is none. The image in cache()
  // may be newer.
  virtual Offset applied_offset() const = 0;
  virtual QuorumDescription Describe() const = 0;
  virtual std::shared_ptr<const QuorumLeader> leader() const = 0;
};

}  // namespace dohle::metadata
