// The input and the output that all decisions of the controller share. A decision is a pure function that
// maps a metadata image and a request to records and a response.
#pragma once

#include <span>
#include <utility>

#include "broker/controller/controller.h"
#include "broker/metadata/record.h"
#include "lib/env/random.h"

namespace dohle::controller {

using metadata::MetadataImage;
using metadata::RecordList;
using metadata::VersionedRecord;

// The state of a voter of the metadata quorum, as the active controller sees it.
struct VoterState {
  NodeId id = kNoNode;
  bool caught_up = false;
};

struct DecisionContext {
  const MetadataImage& image;  // Includes all appended records, whether or not they are committed.
  const ControllerConfig& config;
  const ConfigValidator& validator;
  env::Random& random;
  // The offset that the first record of this decision will get.
  Offset next_offset;
  // The time on the monotonic clock.
  int64_t now_ms = 0;
  // The time since the Unix epoch. It is used only for restart permits.
  int64_t wall_ms = 0;
  // The voters of the quorum. They are set only for AlterConfigs and IncrementalAlterConfigs, which check
  // restart permits.
  std::span<const VoterState> voters = {};

  int16_t metadata_version() const { return image.features.metadata_version(); }
};

// The result of a decision. The records form one batch, so either all or none of them become part of the log.
template <typename Response>
struct Decision {
  RecordList records;
  Response response;
  // True if the work did not fit into one batch. The caller must write these records and then decide again.
  // Only the last response is used.
  bool more = false;
};

// The largest number of records that one request may produce (QuorumController.MAX_RECORDS_PER_USER_OP).
inline constexpr size_t kMaxRecordsPerRequest = 10'000;
// The approximate number of records per batch for work that can be split by partition, such as fencing.
inline constexpr size_t kMaxRecordsPerBatch = 10'000;
// The largest size of a batch (KafkaRaftClient.MAX_BATCH_SIZE_BYTES).
inline constexpr size_t kMaxBatchBytes = 8 << 20;

// Returns the value of the property `name` for `topic`. It looks at the topic's overrides, then at the
// dynamic configuration of this node, and then at the cluster-wide defaults. If none is set, it returns
// `fallback`, which the caller takes from the static configuration.
std::string EffectiveTopicConfig(const DecisionContext& context, std::string_view topic,
                                 std::string_view name, std::string fallback);
bool UncleanElectionEnabled(const DecisionContext& context, std::string_view topic);
// The settings of a topic that affect elections. They are looked up once for all of its partitions.
struct ElectionSettings {
  int32_t min_isr = 1;  // min.insync.replicas, clamped between 1 and the topic's replication factor.
  bool unclean_election = false;
};
ElectionSettings ElectionSettingsOf(const DecisionContext& context, const metadata::TopicImage& topic);
// Returns the log directory for a new replica on `broker`. If the broker has exactly one directory, that is
// the result. If it has several, the result is kUnassignedDirectory, and the broker chooses one later. If it
// has registered none, the result is kMigratingDirectory.
DirectoryId DefaultDirectory(const MetadataImage& image, NodeId broker);

}  // namespace dohle::controller
