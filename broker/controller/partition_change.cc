#include "broker/controller/partition_change.h"

#include <algorithm>
#include <set>

#include "broker/controller/min_isr.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/restart_permits.h"
#include "broker/controller/unclean_recovery.h"
#include "broker/metadata/delta.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/leader_recovery.h"
#include "broker/metadata/replica_sync.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::controller {
namespace {

using metadata::LeaderRecoveryState;

constexpr int16_t kNoEpochBumpOnIsrShrink = 12;  // 3.6-IV0

class Builder {
 public:
  Builder(const DecisionContext& context, const PartitionView& partition, const PartitionChange& change)
      : context_(context),
        change_(change),
        view_(partition),
        partition_(partition.state),
        elr_enabled_(context.image.features.elr_enabled()),
        isr_(change.isr.value_or(partition_.isr)),
        replicas_(change.replicas.value_or(partition_.replicas)),
        removing_(change.removing.value_or(partition_.removing_replicas)),
        adding_(change.adding.value_or(partition_.adding_replicas)),
        elr_(partition_.elr) {
    DOHLE_CHECK(partition.settings.min_isr >= 1);
    if (change.broker.removed != kNoNode) isr_ = Without(isr_, {change.broker.removed});
    record_.topic_id = partition.topic.id;
    record_.partition_id = partition.index.value();
  }

  std::optional<VersionedRecord> Build() {
    CompleteReassignment();
    PopulateElr();
    Elect();
    BumpEpochIfRequired();
    SetElr();
    if (!record_.isr.has_value() && (!isr_.empty() || elr_enabled_) && isr_ != partition_.isr) {
      record_.isr = ToIds(isr_);
    }
    BumpEpochForIsrShrink();
    SetLastKnownLeader();
    SetAssignment();
    SetRecoveryState();
    if (IsNoOp()) return std::nullopt;
    CheckInvariants();
    return VersionedRecord{std::move(record_),
                           metadata::PartitionChangeRecordVersion(context_.metadata_version())};
  }

 private:
  void CompleteReassignment() {
    if ((removing_.empty() && adding_.empty()) || NeedsUncleanRecovery(partition_)) return;
    const Replicas replicas = Without(replicas_, removing_);
    const Replicas isr = Without(isr_, removing_);
    if (replicas.empty() || isr.empty()) return;
    // All new replicas must be in sync. An existing replica that is down does not delay the completion
    // (KAFKA-19975), unless the replication factor decreases.
    if (!ContainsAll(isr, Without(adding_, removing_))) return;
    if (adding_.size() < removing_.size() && !ContainsAll(isr, replicas)) return;
    // Acknowledged records may depend on the replicas that are being removed, whether those are in the ISR or
    // the ELR. At least min.insync.replicas must therefore remain in sync. Apache Kafka requires only one.
    if (std::ssize(isr) < EffectiveMinIsr(view_.settings, replicas)) return;
    if (metadata::OnlyRemovesReplicas(adding_, removing_) && !change_.replicas_synced &&
        metadata::AllSyncTheirReplicas(context_.image, isr_)) {
      // The replicas sync once in each leader epoch, so a new epoch begins when nothing else is missing.
      requests_sync_ = removing_ != partition_.removing_replicas || !ContainsAll(partition_.isr, replicas);
      return;
    }
    replicas_ = replicas;
    isr_ = isr;
    removing_.clear();
    adding_.clear();
  }

  // A replica that leaves the ISR stays an eligible leader if the ISR is below min.insync.replicas, because
  // the high watermark no longer advances (KIP-966).
  void PopulateElr() {
    if (!elr_enabled_) return;
    if (std::ssize(isr_) >= EffectiveMinIsr(view_.settings, replicas_, adding_)) {
      elr_.clear();
      return;
    }
    std::set<NodeId> candidates(elr_.begin(), elr_.end());
    candidates.insert(partition_.isr.begin(), partition_.isr.end());
    elr_.clear();
    if (change_.broker.unclean_shutdown) candidates.erase(change_.broker.removed);
    for (const NodeId id : candidates) {
      // A replica that was reassigned away has deleted its log and can never be elected.
      if (Contains(replicas_, id) && !Contains(isr_, id)) elr_.push_back(id);
    }
  }

  struct Leader {
    NodeId id = kNoNode;
    bool unclean = false;
  };

  bool CanLead(NodeId id) const {
    if (id == change_.broker.removed) return false;
    // A broker that returned with a new disk may be the only possible leader. It is elected when it reports
    // the new directory, because the next periodic election could be minutes away.
    const bool has_new_directory =
        partition_.leader == kNoNode && change_.directory && change_.directory->first == id;
    const DirectoryId directory = has_new_directory ? change_.directory->second : partition_.DirectoryOf(id);
    return (id == change_.broker.added || context_.image.cluster.IsActive(id)) &&
           HasOnlineDirectory(context_.image, id, directory);
  }
  bool IsValid(NodeId id) const {
    if (NeedsUncleanRecovery(partition_)) return false;
    // A member of the ELR may have been reassigned away in the meantime.
    return Contains(replicas_, id) && (Contains(isr_, id) || (isr_.empty() && Contains(elr_, id))) &&
           CanLead(id);
  }
  Leader Choose() const {
    if (change_.election == Election::kPreferred && !replicas_.empty() && IsValid(replicas_.front()) &&
        !HoldsPermit(context_, replicas_.front())) {
      return {replicas_.front(), false};
    }
    if (IsValid(partition_.leader)) return {partition_.leader, false};
    const Replicas successors = Successors();
    for (const NodeId id : successors) {
      if (IsValid(id) && !HoldsPermit(context_, id)) return {id, false};
    }
    for (const NodeId id : successors) {
      if (IsValid(id)) return {id, false};
    }
    return ChooseUnclean();
  }
  // Returns the replicas in the order in which they may replace the leader. A leader that hands over can rejoin the ISR
  // at once, so the search starts behind it. Two replicas with full disks would otherwise only elect each other.
  Replicas Successors() const {
    Replicas successors = replicas_;
    if (change_.isr.has_value() && change_.broker.removed != kNoNode)
      std::ranges::rotate(successors, std::ranges::find(successors, change_.broker.removed));
    return successors;
  }
  // Chooses among the replicas that are not known to be complete.
  Leader ChooseUnclean() const {
    const bool may_lose_records = change_.election == Election::kUnclean;
    if (!may_lose_records && !NeedsUncleanRecovery(partition_)) return {};
    const LogComparison logs = partition_.leader == kNoNode ? CompareLogs(context_, view_) : LogComparison();
    if (!may_lose_records && !logs.awaited.empty()) return {};
    for (const Replicas* candidates : {&logs.best, &logs.behind, &replicas_}) {
      for (const NodeId id : *candidates) {
        if (Contains(replicas_, id) && CanLead(id)) return {id, true};
      }
      if (!may_lose_records) break;
    }
    return {};
  }

  void Elect() {
    const Leader leader = Choose();
    // A leader that is outside the ISR is elected like any other replica, which puts it back into the ISR.
    if (leader.id == partition_.leader && (leader.id == kNoNode || Contains(isr_, leader.id))) return;
    if (Contains(elr_, leader.id)) {
      isr_ = {leader.id};
      elr_ = Without(elr_, isr_);
    }
    record_.leader = leader.id.value();
    if (!leader.unclean) return;
    record_.isr = std::vector<int32_t>{leader.id.value()};
    if (partition_.leader_recovery_state != LeaderRecoveryState::kRecovering) {
      record_.leader_recovery_state = static_cast<int8_t>(LeaderRecoveryState::kRecovering);
    }
  }

  // Removing a replica must bump the leader epoch, because that is how the removed follower notices the
  // change.
  void BumpEpochIfRequired() {
    if (record_.leader == kKeepLeader &&
        (change_.raise_leader_epoch || requests_sync_ || !ContainsAll(replicas_, partition_.replicas))) {
      record_.leader = partition_.leader.value();
    }
  }
  void BumpEpochForIsrShrink() {
    if (context_.metadata_version() >= kNoEpochBumpOnIsrShrink || record_.leader != kKeepLeader ||
        !record_.isr.has_value()) {
      return;
    }
    if (!ContainsAll(ToReplicas(*record_.isr), partition_.isr)) record_.leader = partition_.leader.value();
  }

  void SetElr() {
    if (record_.isr.has_value() || !elr_enabled_)
      elr_.clear();  // This is an unclean election, or the ELR is disabled.
    if (elr_ != partition_.elr) record_.eligible_leader_replicas = ToIds(elr_);
  }
  // The last leader is recorded when the partition becomes leaderless, and cleared when a leader is elected.
  void SetLastKnownLeader() {
    if (!elr_enabled_) return;
    const Replicas& known = partition_.last_known_elr;
    if (record_.leader == kNoNode.value() && known.empty() && partition_.leader != kNoNode) {
      record_.last_known_elr = std::vector<int32_t>{partition_.leader.value()};
    } else if (record_.leader >= 0 && !known.empty()) {
      record_.last_known_elr = std::vector<int32_t>{};
    }
  }

  void SetRecoveryState() {
    LeaderRecoveryState recovery = change_.leader_recovery_state.value_or(partition_.leader_recovery_state);
    // The last member stays in the ISR although it may have lost records. See NeedsUncleanRecovery().
    // Even a single replica may then have fewer records than the bucket, or than its producers remember.
    if (!elr_enabled_ && change_.broker.unclean_shutdown && isr_.empty() &&
        (replicas_.size() > 1 || metadata::HasObjectStorage(context_.image, change_.broker.removed) ||
         view_.topic.name == kafka::kTransactionStateTopic))
      recovery = LeaderRecoveryState::kRecovering;
    if (recovery != partition_.leader_recovery_state)
      record_.leader_recovery_state = static_cast<int8_t>(recovery);
  }

  void SetAssignment() {
    if (!replicas_.empty()) {
      if (context_.metadata_version() >= kDirectoryAssignmentVersion) SetDirectories();
      if (replicas_ != partition_.replicas) record_.replicas = ToIds(replicas_);
    }
    if (removing_ != partition_.removing_replicas) record_.removing_replicas = ToIds(removing_);
    if (adding_ != partition_.adding_replicas) record_.adding_replicas = ToIds(adding_);
  }

  void SetDirectories() {
    // Partitions from before 3.7-IV2 have no directories, which is equivalent to kMigratingDirectory
    // (KIP-858).
    std::vector<DirectoryId> before(partition_.directories.begin(), partition_.directories.end());
    if (before.empty()) before.assign(partition_.replicas.size(), kMigratingDirectory);
    std::vector<DirectoryId> after;
    for (const NodeId id : replicas_) {
      const auto at =
          static_cast<size_t>(std::find(partition_.replicas.begin(), partition_.replicas.end(), id) -
                              partition_.replicas.begin());
      if (change_.directory.has_value() && change_.directory->first == id) {
        after.push_back(change_.directory->second);
      } else {
        after.push_back(at < before.size() ? before[at] : DefaultDirectory(context_.image, id));
      }
    }
    if (after != before) record_.directories = std::move(after);
  }

  // Checks what the record adds to the partition. Apache Kafka may have written the
  // previous state, so a rule is not checked if that state already breaks it.
  void CheckInvariants() const {
    // A negative broker ID could be mistaken for kNoNode or kKeepLeader.
    if (std::ranges::any_of(replicas_, [](NodeId id) { return id.value() < 0; })) return;
    const PartitionRegistration& before = partition_;
    PartitionRegistration after = before;
    const Status applied = metadata::Apply(record_, &after);
    DOHLE_CHECK(applied.ok());
    DOHLE_CHECK(after.leader_epoch >= before.leader_epoch && after.partition_epoch >= before.partition_epoch);

    DOHLE_CHECK(AreDistinct(after.replicas) || !AreDistinct(before.replicas));
    DOHLE_CHECK(!after.replicas.empty() || before.replicas.empty());
    DOHLE_CHECK(!record_.directories || record_.directories->size() == after.replicas.size());
    DOHLE_CHECK(ContainsAll(after.replicas, before.replicas) || record_.leader != kKeepLeader);

    if (ContainsAll(before.replicas, before.isr) && ContainsAll(before.replicas, before.elr)) {
      DOHLE_CHECK(ContainsAll(after.replicas, after.isr));
    }
    DOHLE_CHECK(ContainsAll(after.replicas, after.elr));
    DOHLE_CHECK(Without(after.elr, after.isr) == after.elr);
    DOHLE_CHECK(!change_.broker.unclean_shutdown || !Contains(after.elr, change_.broker.removed));
    // Without the ELR, the last member stays in the ISR, because no other field records who may lead next.
    DOHLE_CHECK(elr_enabled_ || (after.elr.empty() && (!after.isr.empty() || before.isr.empty())));
    if (change_.broker.removed != kNoNode && after.InIsr(change_.broker.removed)) {
      DOHLE_CHECK(!elr_enabled_ && after.leader == kNoNode);
    }

    if (after.leader == kNoNode) return;
    DOHLE_CHECK(CanLead(after.leader));
    DOHLE_CHECK(after.InIsr(after.leader) && after.HasReplica(after.leader));
    // A leader that may lack acknowledged records is marked as recovering. A requested ISR is not judged
    // here.
    DOHLE_CHECK(before.InIsr(after.leader) || Contains(before.elr, after.leader) || change_.isr.has_value() ||
                after.leader_recovery_state == LeaderRecoveryState::kRecovering);
  }

  bool IsNoOp() const {
    kafka::PartitionChangeRecord nothing;
    nothing.topic_id = record_.topic_id;
    nothing.partition_id = record_.partition_id;
    return record_ == nothing;
  }

  const DecisionContext& context_;
  const PartitionChange& change_;
  const PartitionView& view_;
  const PartitionRegistration& partition_;
  const bool elr_enabled_;
  Replicas isr_;
  Replicas replicas_;
  Replicas removing_;
  Replicas adding_;
  Replicas elr_;
  bool requests_sync_ = false;
  kafka::PartitionChangeRecord record_;
};

}  // namespace

bool AppendPartitionChange(const DecisionContext& context, const PartitionView& partition,
                           const PartitionChange& change, RecordList* records) {
  std::optional<VersionedRecord> record = Builder(context, partition, change).Build();
  if (record.has_value()) records->push_back(*std::move(record));
  return record.has_value();
}

bool HasOnlineDirectory(const MetadataImage& image, NodeId broker, const DirectoryId& directory) {
  if (directory == kUnassignedDirectory || directory == kMigratingDirectory) return true;
  if (directory == kLostDirectory) return false;
  const metadata::BrokerRegistration* registration = image.cluster.Broker(broker);
  if (registration == nullptr) return false;
  return registration->log_dirs.empty() || Contains(registration->log_dirs, directory);
}

bool IsReassigning(const PartitionRegistration& partition) {
  return !partition.removing_replicas.empty() || !partition.adding_replicas.empty();
}

}  // namespace dohle::controller
