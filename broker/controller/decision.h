// The input and the output that all decisions of the controller share. A decision is a pure function that
// maps a metadata image and a request to records and a response.
#pragma once

#include <span>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "broker/controller/controller_config.h"
#include "broker/metadata/record.h"
#include "lib/base/check.h"
#include "lib/env/random.h"

namespace dohle::controller {

using metadata::MetadataImage;
using metadata::PartitionRegistration;
using metadata::RecordList;
using metadata::Replicas;
using metadata::TopicImage;
using metadata::VersionedRecord;

// The state of a voter of the metadata quorum, as the active controller sees it.
struct VoterState {
  NodeId id = kNoNode;
  bool caught_up = false;
  std::vector<NodeId> unreachable_from = {};  // The nodes whose pings do not reach the voter.
};

class LogReports;

// Holds back the names of topics that the controller is about to create itself. Implementations are thread-safe.
class TopicReservations {
 public:
  virtual ~TopicReservations() = default;
  virtual bool IsReserved(const MetadataImage& image, std::string_view topic) const = 0;
};

struct DecisionContext {
  const MetadataImage& image;  // Includes all appended records, whether or not they are committed.
  const ControllerConfig& config;
  const ConfigValidator& validator;
  env::Random& random;
  const LogReports& log_reports;  // See unclean_recovery.h.
  // The offset that the first record of this decision will get.
  Offset next_offset;
  // The time on the monotonic clock.
  int64_t now_ms = 0;
  // The time since the Unix epoch. No timeout may depend on it.
  int64_t wall_ms = 0;
  // The voters of the quorum. They are set only for AlterConfigs and IncrementalAlterConfigs, which check
  // restart permits, and for CreatePartitions.
  std::span<const VoterState> voters = {};
  const TopicReservations* reservations = nullptr;  // It may be null.

  int16_t metadata_version() const { return image.features.metadata_version(); }
};

// The changes that a decision makes. The records form one batch, so either all or none of them become part of
// the log.
struct Changes {
  RecordList records;
  // True if the work did not fit into one batch. The caller must write these records and then decide again.
  bool more = false;
};

// The result of a decision about a request. If it takes several batches, only the last response is used.
template <typename Response>
struct Decision : Changes {
  Response response;
};

// Returns the decision that changes nothing and responds with `error` as the top-level error.
template <typename Response>
Decision<Response> Reject(const ApiError& error) {
  DOHLE_CHECK(!error.ok());
  Decision<Response> decision;
  SetError(error, &decision.response);
  return decision;
}

// Moves `source` to the end of `records`.
void AppendAll(RecordList source, RecordList* records);
// Returns the record that sets the property `name` of `resource`, or deletes it if `value` is nullopt. The
// record owns its strings.
VersionedRecord ConfigChange(const metadata::ConfigResource& resource, std::string_view name,
                             std::optional<std::string> value);
// Returns STALE_BROKER_EPOCH unless `broker` is currently registered with `epoch` (KIP-903).
ApiError CheckBrokerEpoch(const DecisionContext& context, NodeId broker, BrokerEpoch epoch);

// The first levels of metadata.version with controller registrations and with log directory assignments.
inline constexpr int16_t kControllerRegistrationVersion = 15;  // 3.7-IV0
inline constexpr int16_t kDirectoryAssignmentVersion = 17;     // 3.7-IV2

inline constexpr std::string_view kMinIsrProperty = "min.insync.replicas";
inline constexpr std::string_view kUncleanElectionProperty = "unclean.leader.election.enable";

// The largest number of records that one request may produce (QuorumController.MAX_RECORDS_PER_USER_OP).
inline constexpr size_t kMaxRecordsPerRequest = 10'000;
// The approximate number of records per batch for work that can be split by partition, such as fencing.
inline constexpr size_t kMaxRecordsPerBatch = 10'000;
// The largest size of a batch (KafkaRaftClient.MAX_BATCH_SIZE_BYTES).
inline constexpr size_t kMaxBatchBytes = 8 << 20;

// The settings of a topic that affect elections. They are looked up once for all of its partitions.
struct ElectionSettings {
  // The configured min.insync.replicas. EffectiveMinIsr() in min_isr.h returns the value for a partition.
  int32_t min_isr = 1;
  bool unclean_election = false;
};
ElectionSettings ElectionSettingsOf(const DecisionContext& context, const TopicImage& topic);

// A partition of the image together with the settings of its topic. It refers to the image.
struct PartitionView {
  const TopicImage& topic;
  PartitionIndex index;
  const PartitionRegistration& state;
  ElectionSettings settings;
};
// Calls `visit` for each partition for which `select` returns true. Stops and returns false as soon as
// `visit` returns false.
bool VisitPartitions(const DecisionContext& context,
                     absl::FunctionRef<bool(const PartitionRegistration&)> select,
                     absl::FunctionRef<bool(const PartitionView&)> visit);

// Returns the log directory for a new replica on `broker`. If the broker has exactly one directory, that is
// the result. If it has several, the result is kUnassignedDirectory, and the broker chooses one later. If it
// has registered none, the result is kMigratingDirectory.
DirectoryId DefaultDirectory(const MetadataImage& image, NodeId broker);

}  // namespace dohle::controller
