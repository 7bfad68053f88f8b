// OffsetImporter copies the offsets of the source's groups that this broker coordinates. While mirrors exist, it imports
// all groups every few seconds. It also imports a single group whenever that group asks for an offset of a mirror and
// has no own one. When a mirror grows, its groups get the offset 0 in the new partitions, because auto.offset.reset=latest
// would skip everything that the link copies until they notice. import_rules.h has the decisions, and
// broker/coordinator/state/offset_import.h the part of the shards.
//
// The methods must be called on the first executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/coordinator/group_coordinator.h"
#include "broker/link/offsets/import_reporter.h"
#include "broker/link/source_access.h"
#include "broker/metadata/publisher.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/kafka/client/group_admin.h"
#include "lib/link/rules.h"

namespace dohle::link {

class OffsetImporter final : public metadata::MetadataPublisher {
 public:
  // The references must outlive the importer, and the functions are called on the first executor.
  struct Parts {
    NodeId node_id;
    const metadata::MetadataCache& cache;
    SourceAccess& source;
    coordinator::GroupCoordinator& groups;
    coordinator::EndOffsetReader end_offsets;
    std::function<std::string()> group_pattern;             // Returns the current value of dohle.link.groups.
    std::function<env::Task<void>()> create_offsets_topic;  // Attempts to create __consumer_offsets.
  };
  // Installs the coordinator's ImportGate, so the importer must exist for as long as requests are served.
  OffsetImporter(env::Env& env, Parts parts);

  void Start();
  env::Task<void> Stop();

  std::string_view name() const override { return "link offsets"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Returns the result of the last import of all groups.
  const ImportReport& Report() const { return report_; }

 private:
  struct Group;
  using Target = ImportTarget;
  using Groups = std::vector<std::shared_ptr<Group>>;
  using Targets = std::map<std::string, Target>;
  using SourceOffsets = StatusOr<std::vector<kafka::client::CommittedOffset>>;

  env::Task<void> Run(env::RunningTasks::Hold);
  // Stores the missing start offsets in the partitions that were added to `mirrors`. It needs no source.
  env::Task<void> StartAddedPartitions(metadata::ImagePtr image, std::set<std::string> mirrors);
  // Returns whether that has yet to happen for `group` and the last growth of `topic`.
  bool AwaitsStartOffsets(const metadata::MetadataImage& image, const std::string& group,
                          const std::string& topic) const;
  env::Task<ImportReport> ImportAll(metadata::ImagePtr image, std::set<std::string> mirrors, bool promoting);
  // Updates `groups_` and `round->excluded` for the led `shards`, and removes the shards that are not loaded. Returns
  // an error if some of the source's groups may be missing.
  env::Task<Status> FindGroups(std::set<PartitionIndex>* shards, bool promoting, ImportRound* round);
  // Returns the topics of which each group has imported offsets. The flag marks share groups.
  env::Task<std::map<std::pair<std::string, bool>, std::set<std::string>>> FindImports(
      std::set<PartitionIndex>* loaded);
  env::Task<void> DescribeAndImport(Groups groups);
  // Either all or none of `groups` must be share groups.
  env::Task<void> Import(Groups groups);
  // Compares those of `topics` that are mirrors with the source.
  env::Task<StatusOr<Targets>> Verify(std::set<std::string> topics);
  env::Task<void> ReadEnds(Targets* targets);
  // Apache Kafka stores the start offset of a share group one acknowledgement late. If a read that began after
  // ReadEnds() shows no lag, every record below the local end is finished, so this raises the start to that end.
  static void SkipFinished(const std::vector<kafka::client::ShareOffset>& later, const Targets& targets,
                           std::vector<kafka::client::CommittedOffset>* starts);
  env::Task<void> Store(Group& group, uint64_t ticket, env::MonotonicTime started,
                        const SourceOffsets& offsets, const Targets& targets);
  // Imports the source's `entries` for one topic, and adds the result to `outcome`.
  env::Task<void> StoreTopic(const Group& group, const std::string& topic, const Target& target,
                             const std::vector<const kafka::client::CommittedOffset*>& entries,
                             env::MonotonicTime started, GroupImport* outcome);
  void NoteFailure(Group& group, uint64_t ticket, const Status& error);
  Problem ExplainFailure(const std::string& subject, const Status& error) const;

  // Returns the value of Mirror::imported_groups for the current selection.
  int64_t SelectionChecksum() const;

  // Implements coordinator::ImportGate.
  env::Task<std::vector<std::string>> Hold(std::string id, bool share,
                                           std::vector<coordinator::AwaitedMirror> awaited);
  env::Task<void> ImportOnDemand(std::shared_ptr<Group> group, env::RunningTasks::Hold);
  const std::shared_ptr<Group>& GroupOf(const std::string& id, bool share);
  // Returns true for every group while the pattern is invalid.
  bool Selects(const std::string& group) const { return !selection_.ok() || selection_->HasGroup(group); }
  void RefreshSelection();

  env::Env& env_;
  const Parts parts_;
  const std::shared_ptr<kafka::client::ClusterClient> client_;
  kafka::client::GroupAdmin admin_{*client_};
  ImportReporter reporter_{env_.clock, client_};
  // The beginning of the first round after the last one in which the source has described its topics.
  std::optional<env::MonotonicTime> unanswered_since_;
  std::string pattern_;
  StatusOr<Selection> selection_ = Selection();
  std::map<std::pair<std::string, bool>, std::shared_ptr<Group>> groups_;  // The flag marks share groups.
  std::set<PartitionIndex> listed_shards_;  // `groups_` has had all of the source's groups for these shards.
  // The last call of StartAddedPartitions() has covered these shards, and these mirrors with so many partitions.
  std::set<PartitionIndex> started_shards_;
  std::map<TopicId, int32_t> started_topics_;
  // Maps each Mirror::grown_ms, which the controller has dated, to the time of that growth on this broker's clock.
  std::map<int64_t, int64_t> own_grown_ms_;
  size_t asked_bytes_ = 0;  // The memory that requests have added to `groups_` since the last round.
  uint64_t tickets_ = 0;    // Each read takes the next number when it begins.
  ImportReport report_;
  bool stopped_ = false;
  env::AutoResetEvent wake_;
  env::RunningTasks running_;
};

}  // namespace dohle::link
