#include "broker/replica/repair/replica_repairer.h"

#include "broker/replica/repair/log_verification.h"
#include "broker/replica/repair/peer_survey.h"
#include "broker/replica/tiered/tiered_log.h"
#include "broker/storage/repair/segment_repair.h"
#include "broker/storage/tiered/tier_state.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/env/sleep.h"
#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

using storage::Damage;
using Failure = DamageTracker::Failure;

constexpr uint64_t kCopyStepBytes = 1 << 20;
// A damaged leader waits for at most a second for the handover of its leadership, because it rejects the
// producers' appends in the meantime.
constexpr absl::Duration kHandoverPollInterval = absl::Milliseconds(25);
constexpr int kMaxHandoverPolls = 40;

// Returns the other replicas, with those that are in sync first.
std::vector<NodeId> PeersOf(const Leadership& leadership, NodeId self) {
  std::vector<NodeId> peers = leadership.replicas;
  std::erase(peers, self);
  std::ranges::stable_partition(peers, [&](NodeId id) { return Contains(leadership.in_sync_replicas, id); });
  return peers;
}

// Returns the first batch if it is complete and has a valid CRC.
std::optional<kafka::RecordBatchView> FirstIntactBatch(std::string_view batches) {
  const auto batch = kafka::BatchCursor(batches).Next();
  if (!batch || !batch->CrcMatches()) return std::nullopt;
  return *batch;
}

// Returns true if `batch`, which a peer has returned for `offset`, shows that the peer has a gap there. There
// is one exception. The range of a corrupt batch includes any gap before that batch, so a later batch that
// ends exactly with the damaged range is the one that the repair needs.
bool SkipsOffset(const kafka::RecordBatchView& batch, Offset offset, const Damage& damage) {
  const bool is_damaged_batch = damage.kind == Damage::Kind::kUnreadable && offset == damage.first_offset &&
                                batch.next_offset() == damage.end_offset;
  return batch.base_offset() > offset && !is_damaged_batch;
}

// Returns true if the damage makes reads fail. Readers normally skip missing offsets, but the missing range
// can follow a torn batch, so a read is tried in that case.
bool IsCorrupt(storage::Log& log, const Damage& damage) {
  if (damage.kind != Damage::Kind::kMissing) return true;
  const Status read =
      log.Read({.offset = damage.first_offset, .max_bytes = 1, .upper_bound = log.log_end_offset()}).status();
  return absl::IsDataLoss(read) && !env::IsDeviceFailure(read);
}

// Returns true if the damage is a gap that compaction cannot explain, because a segment or its end has disappeared.
bool IsLostSegment(const storage::Log& log, const Damage& damage) {
  // If a tiered log no longer knows where it starts, the gap does not count as a lost segment. The lost files
  // may have described records in the object store, and those must not be truncated on the basis of a guess.
  if (damage.kind != Damage::Kind::kMissing || (log.tiered() && !StartIsCertain(log))) return false;
  const storage::Segment& segment = log.segments().at(log.segments().IndexOf(damage.first_offset));
  if (segment.lost_from()) return damage.first_offset >= *segment.lost_from();
  return segment.size() > 0 && !log.file_system().Exists(segment.place().Path(storage::kLogSuffix));
}

// Returns the loss report for the offsets [first, end). `set_aside` is the directory that holds their corrupt
// bytes, and is empty if the records are simply missing.
kafka::Loss LossOfOffsets(const Partition& partition, Offset first, Offset end, std::string set_aside = {}) {
  return {.topic = partition.name().topic,
          .topic_id = partition.topic_id(),
          .partition = partition.name().partition.value(),
          .cause = kafka::LossCause::kNoIntactCopy,
          .first_offset = first.value(),
          .end_offset = end.value(),
          .set_aside = std::move(set_aside)};
}

// Returns true if the object store may serve `offset` once the damaged segment has been dropped.
bool MayBeUploaded(storage::Log& log, Offset offset) {
  if (log.archive_is_known() && log.tier().listener != nullptr &&
      log.tier().listener->MayHaveUploaded(offset))
    return true;
  // Until the content of the archive is known, any offset of a tiered topic may be in it. That holds even if
  // uploads are disabled now, because the topic may have uploaded segments earlier.
  return log.archive_is_known() ? offset < log.archived_end() : log.config().remote_storage_enable;
}

// Checks whether the installed `repair` has restored the lost segment in `damage`. Returns the first offset
// that is still missing, or nothing. The check is needed because a repair succeeds if all replicas have the
// same gap, although such a gap is a data loss unless the topic is compacted.
std::optional<Offset> FirstUnrepairedOffset(const Damage& damage, const storage::SegmentRepair& repair,
                                            const ReplicaAccess& replica) {
  const storage::LoadFindings* findings = replica.log.load_findings();
  if (damage.kind != Damage::Kind::kMissing || findings == nullptr || replica.log.config().cleanup_compact)
    return std::nullopt;
  const auto contains_damage = [&](const Damage& lost) {
    return lost.first_offset <= damage.first_offset && damage.first_offset < lost.end_offset;
  };
  if (std::ranges::none_of(findings->missing, contains_damage)) return std::nullopt;
  storage::Segment& segment = replica.log.segments().at(replica.log.segments().IndexOf(repair.base_offset()));
  const Offset first = std::max(damage.first_offset, segment.ReadNextOffset().value_or(damage.first_offset));
  if (first >= std::min(damage.end_offset, repair.end_offset())) return std::nullopt;
  return first;
}

// Returns the batches at the start of `batches` that have a record at every offset from `from` on.
std::string_view UncompactedPrefix(std::string_view batches, Offset from) {
  size_t size = 0;
  kafka::BatchCursor cursor(batches);
  while (const auto batch = cursor.Next()) {
    if (batch->base_offset() > from || batch->record_count() <= batch->last_offset_delta()) break;
    from = batch->next_offset();
    size += batch->size();
  }
  return batches.substr(0, size);
}

}  // namespace

struct ReplicaRepairer::Attempt {
  Partition& partition;
  std::optional<Damage> damage;
  Leadership leadership;
  Offset high_watermark{0};
  std::unique_ptr<PeerReader> reader;
  std::unique_ptr<storage::SegmentRepair> repair;  // Null until a peer has provided the damaged batch.
  bool may_give_up = false;                        // See IsCorrupt() and IsLostSegment().
  std::optional<PeerSurvey> survey;                // It is set if this broker may give up batches.
  Notifications notifications;
  bool in_sync_peer_has_copy = false;
  bool source_unreachable = false;  // True if a peer or the backup may have records, but did not respond.
  storage::CompactionState compaction = {};  // The state of this replica when the attempt began.
  Offset peers_removed_end{0};
  bool peer_is_compacted = false;
  bool gaps_expected = false;
  Offset local_start{0};
  bool used_peer = false;
  bool uploaded = false;    // See MayBeUploaded().
  bool has_backup = false;  // True if the BackupSource may have records of this partition.
  bool may_use_backup = false;
  bool needs_backup = false;
  bool used_backup = false;
  // If a gap at the start of the log is being filled from the backup, this is the end of that gap.
  Offset first_hole_end{0};
  // The uploaded copies in tiered storage are unusable from the offset that the repair needs next up to this
  // offset.
  Offset lost_uploads_end{0};
  Offset backup_removed_end{0};

  // Returns true if records may be lost permanently unless this attempt succeeds.
  bool may_be_lost() const { return damage->kind == Damage::Kind::kMissing || survey.has_value(); }

  // Returns the compaction state that the log must have once the repair is installed. `own` is its current
  // state.
  storage::CompactionState StateAfter(storage::CompactionState own) const {
    if (!repair->mixes_versions()) return own;
    if (used_backup && gaps_expected) {
      own.compacted = own.needs_recompaction = true;
      own.removed_end = std::max(own.removed_end, backup_removed_end);
      ++own.generation;
    }
    return used_peer ? storage::StateForRepair(own, peers_removed_end, repair->base_offset()) : own;
  }
  // Returns the batches of `part` that can fill the damaged range without bringing back a deleted or aborted
  // record, no matter what the range contained before.
  std::string_view ConsistentBatches(const BackedUpBatches& part) {
    if (!gaps_expected) return part.batches;
    const Offset from = *repair->needed_offset();
    const Offset end = repair->needed_end();
    // If this log has removed tombstones or markers after the damaged range, no batch is safe. The backup may
    // still have a record that one of them deleted or aborted.
    if (compaction.removed_end > std::min(end, part.end)) return {};
    // If the backup is compacted, it may lack the tombstone or marker for a record that this log has before
    // the damaged range. Compacted batches are therefore used only if the range is at the start of the log.
    const std::string_view uncompacted = UncompactedPrefix(part.batches, from);
    if (from <= local_start) first_hole_end = end;
    if (end != first_hole_end || uncompacted.size() == part.batches.size()) return uncompacted;
    backup_removed_end = end;
    return part.batches;
  }
  Status Install(storage::Log& log) const {
    if (const storage::CompactionState state = StateAfter(log.compaction()); state != log.compaction())
      DOHLE_RETURN_IF_ERROR(log.StoreCompaction(state));
    return repair->Install(log);
  }
};

ReplicaRepairer::ReplicaRepairer(NodeId node_id, env::Env& env, const PartitionRegistry& partitions,
                                 PeerReaderFactory make_reader, uint64_t slice_bytes)
    : node_id_(node_id),
      env_(env),
      partitions_(partitions),
      make_reader_(std::move(make_reader)),
      slice_bytes_(slice_bytes),
      throttle_(env.clock, nullptr) {}

int64_t ReplicaRepairer::NowMs() const { return env_.clock.Now().nanoseconds() / 1'000'000; }

size_t ReplicaRepairer::CountDamagedReplicas() const {
  return partitions_.Filter([](const Partition& partition) { return partition.local_log().damaged(); })
      .size();
}

env::Task<void> ReplicaRepairer::RepairAll() {
  const auto has_work = [](const Partition& partition) { return partition.local_log().needs_repair(); };
  const std::vector<std::shared_ptr<Partition>> partitions = partitions_.Filter(has_work);
  std::erase_if(resume_offsets_, [&](const auto& entry) {
    return std::ranges::none_of(partitions, [&](const auto& other) { return other.get() == entry.first; });
  });
  for (const auto& partition : partitions) {
    if (throttle_.stopped()) co_return;
    if (std::ranges::count(need_backup_, partition) > 0) continue;
    co_await RunRequestedVerification(*partition);
    const bool needs_backup = co_await RepairNext(*partition, /*may_use_backup=*/false);
    if (needs_backup) need_backup_.push_back(partition);
  }
}

env::Task<void> ReplicaRepairer::RepairFromBackup() {
  while (!need_backup_.empty() && !throttle_.stopped()) {
    const std::shared_ptr<Partition> partition = need_backup_.front();
    const bool left = co_await RepairNext(*partition, /*may_use_backup=*/true);
    DOHLE_CHECK(!left);
    need_backup_.pop_front();
  }
}

env::Task<StatusOr<BackedUpBatches>> ReplicaRepairer::ReadBackup(Attempt& attempt, Offset from,
                                                                 Offset until) {
  attempt.needs_backup = !attempt.may_use_backup;
  // A cancelled attempt does not count as a failure.
  if (attempt.needs_backup) co_return MakeStatus(StatusCode::kCancelled, "the repair needs the backup");
  StatusOr<BackedUpBatches> read = co_await backup_(attempt.partition, from, until);
  attempt.source_unreachable = attempt.source_unreachable || !read.ok();
  co_return read;
}

env::Task<void> ReplicaRepairer::RunRequestedVerification(Partition& partition) {
  const int64_t started_ms = NowMs();
  std::optional<VerificationRequest> verification;
  auto take = [&](const ReplicaAccess& replica) {
    verification = replica.damage.TakeVerificationRequest(started_ms);
    return OkStatus();
  };
  (void)co_await partition.Inspect(take);
  if (!verification) co_return;
  VerificationOptions options{
      .from = verification->from, .max_bytes = verification->max_bytes, .throttle = &throttle_};
  std::optional<Offset> resume_at;
  if (verification->from == Offset(0) && verification->max_bytes == UINT64_MAX) {
    if (const auto entry = resume_offsets_.extract(&partition)) options.from = entry.mapped();
    options.check_indexes = true;
    options.slice_bytes = slice_bytes_;
    options.resume_at = &resume_at;
  }
  const Status verified = co_await VerifyLog(partition, env_.blocking_pool, options);
  if (!verified.ok())
    log::Debug("replica", "The replica of {} was not verified: {}", ToString(partition.name()),
               Message(verified));
  DOHLE_CHECK(!resume_at || verified.ok());
  if (resume_at) resume_offsets_[&partition] = *resume_at;
  auto finish = [&](const ReplicaAccess& replica) {
    if (resume_at) {
      replica.damage.RequestVerification(*verification);
      // The verification continues in a later slice. Only the last slice may conclude that no damage explains
      // a failed read.
      verification->read_failed = false;
    }
    replica.damage.FinishVerification(*verification, started_ms, NowMs());
    return OkStatus();
  };
  (void)co_await partition.Inspect(finish);
}

// Logs new damage and updates the damage checkpoint. It runs in the lane of the partition.
void ReplicaRepairer::ReportDamage(const Partition& partition, const ReplicaAccess& replica) {
  for (const Damage& damage : replica.damage.TakeUnreported()) {
    ++damage_found_;
    log::Error("replica", "The replica of {} in {} is damaged: {}.", ToString(partition.name()),
               replica.log.directory(), Describe(damage));
  }
  const std::optional<std::vector<Damage>> checkpoint = replica.damage.TakeCheckpoint();
  if (!checkpoint) return;
  const Status saved = replica.log.SaveDamage(*checkpoint);
  if (saved.ok()) return;
  log::LimitedWarning("replica", "The update of the damage checkpoint of {} will be retried: {}",
                      ToString(partition.name()), Message(saved));
  // The write has failed, so the content of the checkpoint file is unknown. Load() makes the tracker treat
  // the file as outdated, as after a restart, so that the write is repeated.
  storage::LoadFindings findings;
  findings.has_damage_checkpoint = true;
  replica.damage.Load(findings);
}

env::Task<bool> ReplicaRepairer::RepairNext(Partition& partition, bool may_use_backup) {
  Attempt attempt{partition};
  attempt.may_use_backup = may_use_backup;
  std::optional<storage::LeaderEpochCache> own_epochs;
  auto take = [&](const ReplicaAccess& replica) {
    replica.damage.Trim(replica.log.local_start_offset(), replica.log.log_end_offset());
    ReportDamage(partition, replica);
    // The replicas are unknown until the partition has received its metadata.
    if (!replica.leadership.replicas.empty()) attempt.damage = replica.damage.NextRepair(NowMs());
    attempt.leadership = replica.leadership;
    attempt.high_watermark = replica.high_watermark;
    attempt.may_give_up =
        attempt.damage && (IsLostSegment(replica.log, *attempt.damage) ||
                           (DOHLE_RULE(give_up_corrupt_batches) && IsCorrupt(replica.log, *attempt.damage)));
    if (attempt.may_give_up && attempt.damage->kind == Damage::Kind::kMissing)
      replica.damage.MarkLost(*attempt.damage);
    // A damaged segment that was uploaded is normally dropped and served from the object store. That is not
    // possible while the topic is being recalled to the local disks, because its objects can be deleted at
    // any moment. The leader then repairs the segment with the uploaded records instead.
    const bool recalls = backup_ != nullptr && replica.log.config().remote_storage_enable &&
                         replica.log.config().dohle_remote_log_recall;
    attempt.has_backup = recalls || (backup_ != nullptr && !backup_only_for_recalls_);
    attempt.uploaded = attempt.may_give_up && MayBeUploaded(replica.log, attempt.damage->first_offset);
    if (attempt.may_give_up && replica.leadership.leader == node_id_ && (recalls || !attempt.uploaded))
      own_epochs = replica.log.epochs();
    attempt.compaction = replica.log.compaction();
    attempt.local_start = replica.log.local_start_offset();
    return OkStatus();
  };
  (void)co_await partition.Inspect(take);
  if (!attempt.damage) co_return false;
  attempt.reader = make_reader_();
  const TopicIdPartition key{partition.topic_id(), partition.name().partition};
  if (own_epochs) attempt.survey.emplace(*attempt.reader, key, *std::move(own_epochs));
  Status result = co_await Repair(attempt);
  if (result.ok()) result = co_await RecordLostRanges(attempt);
  // Installing an incomplete copy would lose the rest of the segment.
  DOHLE_CHECK(!result.ok() || attempt.repair->done());
  // If the repaired log will need a rebuild, a leader first hands over its leadership, because the log may
  // contain deleted records until then. It keeps the leadership if the repair gives up batches, which only a
  // leader may do.
  if (result.ok() && attempt.repair->given_up().empty() &&
      attempt.StateAfter(attempt.compaction).needs_rebuild)
    co_await HandOverLeadership(attempt, Offset(INT64_MAX));
  auto record = [&](const ReplicaAccess& replica) {
    // The installation and its result are recorded without leaving the lane, so that no reader sees a state
    // in between.
    Status installed = result.ok() ? GiveUpBatches(attempt, replica) : result;
    if (installed.ok()) installed = attempt.Install(replica.log);
    RecordResult(attempt, installed, replica);
    ReportDamage(partition, replica);
    return installed;
  };
  const Status recorded = co_await partition.Inspect(record);
  // A successful repair cancels the verifications that failed reads have requested, so their progress is
  // discarded too.
  if (recorded.ok()) resume_offsets_.erase(&partition);
  // The destructor removes the files of a copy that was not installed.
  co_await OnIoThread(env_.blocking_pool, [&attempt] { attempt.repair.reset(); });
  env::LaneGuard in_lane = co_await partition.local_log().EnterLane();
  LeaveAndNotify(in_lane, std::move(attempt.notifications));
  co_return attempt.needs_backup;
}

env::Task<Status> ReplicaRepairer::RecordLostRanges(const Attempt& attempt) {
  for (const auto& range : attempt.repair->given_up()) {
    if (recorder_ == nullptr || range.position != range.end_position) continue;
    const kafka::Loss loss = LossOfOffsets(attempt.partition, range.first_offset, range.end_offset);
    DOHLE_CO_RETURN_IF_ERROR(co_await recorder_->Record(loss));
  }
  co_return OkStatus();
}

Status ReplicaRepairer::GiveUpBatches(Attempt& attempt, const ReplicaAccess& replica) {
  const std::vector<storage::SegmentRepair::GivenUp>& ranges = attempt.repair->given_up();
  std::vector<std::string> directories;
  for (const auto& range : ranges) {
    DOHLE_ASSIGN_OR_RETURN(directories.emplace_back(), attempt.repair->SetAside(replica.log, range));
  }
  for (size_t i = 0; i < ranges.size(); ++i) {
    log::Error(
        "replica",
        "The records at the offsets {} to {} of {} are lost, because they are {} and no replica has an "
        "intact copy. Consumers skip these offsets.{}",
        ranges[i].first_offset.value(), ranges[i].end_offset.value() - 1, ToString(attempt.partition.name()),
        directories[i].empty() ? "missing" : "corrupt",
        directories[i].empty() ? "" : " The damaged bytes were moved to " + directories[i] + ".");
    ReportLoss(attempt.partition, ranges[i].first_offset, ranges[i].end_offset, directories[i]);
  }
  // If uncommitted records were given up, the waiting Produce requests must fail. The followers are about to
  // copy the empty batches that replace those records, and the advancing high watermark would acknowledge
  // them.
  if (!ranges.empty() && ranges.back().end_offset > replica.high_watermark)
    attempt.partition.role().FailAllWaiters(attempt.notifications);
  return OkStatus();
}

void ReplicaRepairer::ReportLoss(const Partition& partition, Offset first, Offset end,
                                 std::string set_aside) const {
  if (report_loss_ != nullptr) report_loss_(LossOfOffsets(partition, first, end, std::move(set_aside)));
}

void ReplicaRepairer::RecordResult(Attempt& attempt, const Status& result, const ReplicaAccess& replica) {
  const std::string name = ToString(attempt.partition.name());
  const Damage& damage = *attempt.damage;
  if (result.ok()) {
    const storage::SegmentRepair& repair = *attempt.repair;
    if (const std::optional<Offset> first = FirstUnrepairedOffset(damage, repair, replica)) {
      ReportLoss(attempt.partition, *first, std::min(damage.end_offset, repair.end_offset()));
    }
    replica.damage.RecordRepair(damage, repair.base_offset(), repair.end_offset(), repair.changed());
    if (repair.changed()) {
      ++repairs_;
      log::Info("replica", "Repaired the segment at offset {} of {} with {} bytes from {}.",
                repair.base_offset().value(), name, repair.fetched_bytes(),
                attempt.used_backup ? "the backup" : "other replicas");
    } else {
      log::Info("replica",
                "The segment at offset {} of {} needs no repair, because the other replicas agree with it.",
                repair.base_offset().value(), name);
    }
    return;
  }
  if (absl::IsCancelled(result)) return;
  const bool is_temporary = absl::IsUnavailable(result) || absl::IsAborted(result);
  Failure failure = is_temporary ? Failure::kPostponed : Failure::kFailed;
  if (is_temporary && attempt.source_unreachable) failure = Failure::kBlocked;
  if (absl::IsResourceExhausted(result))
    failure = attempt.may_be_lost() ? Failure::kBlocked : Failure::kNoSpace;
  if (attempt.leadership.replicas.size() <= 1 && (!attempt.may_give_up || failure == Failure::kFailed))
    failure = Failure::kImpossible;
  if (replica.damage.RecordFailure(damage, failure, NowMs())) {
    // The repair is abandoned, but records are lost only if no replica has a copy. Any other error means that
    // another replica has the records, and that only the local disk has refused them.
    const bool no_copy =
        failure == Failure::kImpossible || (absl::IsDataLoss(result) && !env::IsDeviceFailure(result));
    if (no_copy && damage.kind == Damage::Kind::kMissing)
      ReportLoss(attempt.partition, damage.first_offset, damage.end_offset);
    log::Error(
        "replica",
        "Cannot repair offset {} of {}: {}. The broker keeps the data and serves the intact records. "
        "Restore the segment from a backup and restart the broker, or delete the records up to the damage.",
        damage.first_offset.value(), name, Message(result));
  } else if (replica.damage.ExpectsRepair()) {
    log::Warning("replica", "The repair of offset {} of {} will be retried: {}", damage.first_offset.value(),
                 name, Message(result));
  }
}

// Writes the repaired copy of the segment, but does not install it.
env::Task<Status> ReplicaRepairer::Repair(Attempt& attempt) {
  // Offer() treats the first request to the peers as a probe only while no repair exists.
  DOHLE_CHECK(attempt.damage && attempt.repair == nullptr);
  const Damage& damage = *attempt.damage;
  // Copying a segment is expensive, so the peers are asked first whether they can help at all.
  const Status probed = co_await FetchFromPeers(attempt, damage.first_offset);
  if (probed.ok() && attempt.in_sync_peer_has_copy) {
    co_await HandOverLeadership(attempt, Offset(INT64_MAX));
  } else if (!probed.ok() && damage.kind == Damage::Kind::kUnreadable &&
             damage.first_offset >= attempt.high_watermark) {
    // No peer has the unreadable batch, and it is not committed. The followers can never copy it, so the
    // leader hands over its leadership. This replica then truncates the batch as a follower.
    co_await HandOverLeadership(attempt, damage.first_offset);
  }
  if (!probed.ok()) {
    const StatusOr<Offset> lost =
        co_await FindEndOfLoss(attempt, damage.first_offset, damage.first_offset + 1, probed);
    if (!lost.ok()) co_return lost.status();
    if (attempt.has_backup) {
      const StatusOr<BackedUpBatches> known = co_await ReadBackup(attempt, damage.first_offset, *lost);
      if (!known.ok()) co_return known.status();
      if (attempt.uploaded && known->batches.empty() && !known->uploads_are_lost)
        co_return UnavailableError("the object store may have the records");
    }
  }

  auto start = [&](const ReplicaAccess& replica) -> Status {
    // The copy of the segment normally has to fit without using up the disk's reserve, and the repair is
    // retried until it does. Only a repair whose records could otherwise be lost may use the whole reserve.
    if (!attempt.may_be_lost()) {
      const storage::SegmentList& segments = replica.log.segments();
      const uint64_t bytes = segments.at(segments.IndexOf(damage.first_offset)).size();
      DOHLE_RETURN_IF_ERROR(attempt.partition.local_log().ClaimSpace(storage::SpaceUse::kCompaction, bytes));
    }
    if (attempt.peer_is_compacted) DOHLE_RETURN_IF_ERROR(replica.log.MarkCompacted());
    attempt.gaps_expected = replica.gaps_expected || attempt.peer_is_compacted;
    DOHLE_ASSIGN_OR_RETURN(
        attempt.repair, storage::SegmentRepair::Start(replica.log, damage.first_offset, attempt.gaps_expected,
                                                      env_.clock.WallTimeMs()));
    return OkStatus();
  };
  Status status = co_await attempt.partition.Inspect(start);
  auto step = [&attempt] { return attempt.repair->Step(kCopyStepBytes); };
  PacedWriter writer(attempt.partition.local_log().pacer());
  while (status.ok() && !attempt.repair->done()) {
    if (throttle_.stopped()) co_return MakeStatus(StatusCode::kCancelled, "the broker is stopping");
    status = co_await OnIoThread(env_.blocking_pool, step);
    if (status.ok() && attempt.repair->needed_offset()) status = co_await FillHole(attempt);
    if (status.ok()) co_await writer.Pace(attempt.repair->output());
  }
  co_return status;
}

env::Task<StatusOr<Offset>> ReplicaRepairer::FindEndOfLoss(Attempt& attempt, Offset from, Offset end,
                                                           Status failure) {
  const bool lacks_copy =
      absl::IsUnavailable(failure) || (absl::IsDataLoss(failure) && !env::IsDeviceFailure(failure));
  if (!lacks_copy || !attempt.may_give_up) co_return failure;
  if (attempt.survey) {
    const std::function<bool()> stopped = [this] { return throttle_.stopped(); };
    const StatusOr<Offset> copy =
        co_await attempt.survey->FindFirstCopy(PeersOf(attempt.leadership, node_id_), from, end, stopped);
    if (!copy.ok() || *copy > from) co_return copy;
  }
  // This replica cannot give up the batch now, but the error is retriable, so that the repair is not
  // abandoned. The leader will give up the batch, or this replica may become the leader.
  co_return UnavailableError("{}", Message(failure));
}

env::Task<Status> ReplicaRepairer::FillHole(Attempt& attempt) {
  const Offset needed = *attempt.repair->needed_offset();
  const Status fetched = co_await FetchFromPeers(attempt, needed);
  if (fetched.ok()) co_return fetched;
  StatusOr<Offset> end = co_await FindEndOfLoss(attempt, needed, attempt.repair->needed_end(), fetched);
  if (end.ok() && attempt.has_backup) end = co_await FetchFromBackup(attempt, needed, *end);
  if (!end.ok() || *end == needed) co_return end.status();
  auto give_up = [&](const ReplicaAccess& replica) -> Status {
    if (replica.leadership.leader_epoch != attempt.leadership.leader_epoch ||
        attempt.partition.role().deposed())
      return MakeStatus(StatusCode::kAborted, "the leader has changed");
    if (*end > attempt.lost_uploads_end && MayBeUploaded(replica.log, needed))
      return UnavailableError("the object store may have the records");
    return attempt.repair->GiveUp(replica.log, *end, /*committed=*/*end <= replica.high_watermark);
  };
  co_return co_await attempt.partition.Inspect(give_up);
}

env::Task<StatusOr<Offset>> ReplicaRepairer::FetchFromBackup(Attempt& attempt, Offset from, Offset end) {
  // The loop may need several reads. In a compacted log, the backup can have many older batches in the gap
  // that precedes the intact copy of the corrupt batch.
  for (Offset next = from; next < end;) {
    const StatusOr<BackedUpBatches> read = co_await ReadBackup(attempt, next, end);
    if (!read.ok()) co_return read.status();
    const BackedUpBatches& part = *read;
    if (next == from) attempt.lost_uploads_end = part.uploads_are_lost ? part.end : from;
    if (part.batches.empty()) co_return next == from ? std::min(part.end, end) : end;
    const std::string_view consistent = next == from ? attempt.ConsistentBatches(part) : std::string_view();
    auto offer = [&] {
      return consistent.empty() ? attempt.repair->CopyOriginalBatch(part.batches)
                                : attempt.repair->Offer(consistent);
    };
    DOHLE_CO_ASSIGN_OR_RETURN(const bool accepted, co_await OnIoThread(env_.blocking_pool, offer));
    attempt.used_backup = attempt.used_backup || accepted;
    if (accepted) co_return from;
    const Offset requested = next;
    kafka::BatchCursor cursor(part.batches);
    while (const auto batch = cursor.Next()) next = batch->next_offset();
    DOHLE_CHECK(next > requested);
  }
  co_return end;
}

// Asks one peer after the other until the repair accepts a response. Returns kUnavailable if a later attempt
// may succeed, and kDataLoss if every peer has responded and none has a usable batch.
env::Task<Status> ReplicaRepairer::FetchFromPeers(Attempt& attempt, Offset offset) {
  const TopicIdPartition key{attempt.partition.topic_id(), attempt.partition.name().partition};
  Status failure = DataLossError("no other replica has an intact copy of offset {}", offset.value());
  std::map<Offset, std::string> gaps;  // Responses that start after `offset`, by their first offset.
  bool in_sync_peer_responded = false;
  bool any_peer_unavailable = false;
  std::vector<NodeId> doubtful_peers;  // They have returned nothing, but may have the records.
  // If a peer lacks the batch, it may normally receive it later, so the repair is retried. That does not
  // apply to a committed offset on the leader, because the followers can get the batch only from this broker.
  // The exception is a lost range of which the followers have already provided a part. That repair can
  // complete after they have skipped the rest.
  const bool partly_restored = attempt.damage->kind == Damage::Kind::kMissing && attempt.repair != nullptr &&
                               attempt.repair->changed();
  const bool absence_is_final =
      attempt.leadership.leader == node_id_ && offset < attempt.high_watermark && !partly_restored;
  const std::vector<NodeId> peers = PeersOf(attempt.leadership, node_id_);
  for (const NodeId peer : peers) {
    if (throttle_.stopped()) co_return MakeStatus(StatusCode::kCancelled, "the broker is stopping");
    const bool in_sync = Contains(attempt.leadership.in_sync_replicas, peer);
    env::Task<StatusOr<std::string>> read = attempt.survey
                                                ? attempt.survey->Read(peer, offset)
                                                : attempt.reader->Read(peer, key, offset, kNoLeaderEpoch);
    StatusOr<std::string> batches = co_await std::move(read);
    const bool unavailable = absl::IsUnavailable(batches.status());
    attempt.source_unreachable = attempt.source_unreachable || unavailable;
    const bool absent = absl::IsNotFound(batches.status()) || absl::IsOutOfRange(batches.status());
    if (unavailable || (absent && !absence_is_final))
      failure = UnavailableError("{}", Message(batches.status()));
    // A peer that returns nothing may still have the records, because it serves only those below its high
    // watermark, which may lag. That is assumed for an in-sync peer. If records are missing, it is also
    // assumed for a peer outside the ISR, which may hold the only copy after a crash.
    if (absent && (in_sync || attempt.damage->kind == Damage::Kind::kMissing)) doubtful_peers.push_back(peer);
    any_peer_unavailable = any_peer_unavailable || unavailable;
    if (!batches.ok()) continue;
    const storage::CompactionState peer_state = attempt.reader->last_compaction();
    attempt.peers_removed_end = std::max(attempt.peers_removed_end, peer_state.removed_end);
    attempt.peer_is_compacted = attempt.peer_is_compacted || peer_state.compacted;
    const std::optional<kafka::RecordBatchView> first = FirstIntactBatch(*batches);
    if (!first) continue;
    if (SkipsOffset(*first, offset, *attempt.damage)) {
      in_sync_peer_responded = in_sync_peer_responded || in_sync;
      const Offset first_offset = first->base_offset();
      gaps.emplace(first_offset, *std::move(batches));
      continue;
    }
    const StatusOr<bool> accepted = co_await Offer(attempt, *batches);
    if (!accepted.ok() || *accepted) {
      attempt.in_sync_peer_has_copy = in_sync;
      co_return accepted.status();
    }
  }
  // No peer has returned the batch, but some may have a gap at its offset. Such a gap is accepted only as a
  // last resort, because the peer may be damaged itself. An in-sync peer must have the gap, and no peer may
  // still have the records, not even one outside the ISR.
  if (gaps.empty() || !in_sync_peer_responded) co_return failure;
  if (any_peer_unavailable) co_return UnavailableError("{}", Message(failure));
  for (const NodeId peer : doubtful_peers) {
    // If a peer has lost the first segment of a compacted log, its log can start after the gap. If that peer
    // serves the batch that follows the gap, its high watermark cannot be hiding records within the gap.
    if (!attempt.peer_is_compacted) co_return UnavailableError("{}", Message(failure));
    const StatusOr<std::string> later =
        co_await attempt.reader->Read(peer, key, gaps.begin()->first, kNoLeaderEpoch);
    if (!later.ok()) co_return UnavailableError("{}", Message(failure));
  }
  const StatusOr<bool> accepted = co_await Offer(attempt, gaps.begin()->second);
  if (!accepted.ok() || *accepted) co_return accepted.status();
  co_return failure;
}

env::Task<StatusOr<bool>> ReplicaRepairer::Offer(Attempt& attempt, const std::string& batches) {
  if (attempt.repair == nullptr) co_return true;
  const StatusOr<bool> accepted =
      co_await OnIoThread(env_.blocking_pool, [&] { return attempt.repair->Offer(batches); });
  attempt.used_peer = attempt.used_peer || accepted.value_or(false);
  co_return accepted;
}

// A failed handover is harmless, because the repair also works while this broker leads.
env::Task<void> ReplicaRepairer::HandOverLeadership(Attempt& attempt, Offset required_end) {
  if (attempt.leadership.leader != node_id_) co_return;
  for (int poll = 0; poll < kMaxHandoverPolls && !throttle_.stopped(); ++poll) {
    const bool in_progress =
        co_await attempt.partition.TryHandOver(attempt.leadership.leader_epoch, required_end);
    if (!in_progress) break;
    co_await env::Sleep(kHandoverPollInterval);
  }
  co_await attempt.partition.EndHandover();
}

}  // namespace dohle::replica
