#include "broker/archive/journal/journal_rules.h"

#include <algorithm>

#include "broker/archive/catalog/log_change.h"
#include "broker/controller/tiered_topics.h"
#include "lib/backup/messages.h"
#include "lib/base/rule.h"
#include "lib/recovery/messages.h"

namespace dohle::archive {
namespace {

// Returns an error if the catalog has chunks of a topic that is not tiered in `image`. That happens if the
// metadata was restored to a time before tiering was enabled for the topic. The leaders would conclude that
// the user has disabled tiering, and would delete the chunks, which hold the only copy of the newer records.
Status CheckArchivedTopicsAreTiered(const Catalog& catalog, const metadata::MetadataImage& image) {
  for (const auto& [id, partitions] : catalog.topics) {
    const metadata::TopicImage* topic = image.topics.Find(id);
    if (topic == nullptr || controller::IsTiered(image, topic->name)) continue;
    for (const auto& [index, log] : partitions) {
      if (log->chunks.empty()) continue;
      return MakeStatus(StatusCode::kNotFound, ErrorCause::kWrongArchive,
                        "It holds records of the topic {}, which is not tiered in the restored metadata. Set "
                        "remote.storage.enable=true for that topic, or restore newer volumes.",
                        topic->name);
    }
  }
  return OkStatus();
}

}  // namespace

ArchiveProblem ProblemOf(const Status& status) {
  const ErrorCause cause = CauseOf(status);
  if (cause == ErrorCause::kForeignOwner || cause == ErrorCause::kTakeoverNeedsConsent)
    return ArchiveProblem::kForeignOwner;
  if (cause == ErrorCause::kWrongArchive) return ArchiveProblem::kWrongArchive;
  if (cause == ErrorCause::kUnsafeStore) return ArchiveProblem::kUnsafeStore;
  switch (status.code()) {
    case StatusCode::kOk:
      return ArchiveProblem::kNone;
    case StatusCode::kPermissionDenied:
    case StatusCode::kUnauthenticated:
      return ArchiveProblem::kAccessDenied;
    case StatusCode::kFailedPrecondition:
      return ArchiveProblem::kBucketMissing;
    case StatusCode::kDataLoss:
    case StatusCode::kUnimplemented:
      return ArchiveProblem::kDamaged;
    default:
      return ArchiveProblem::kUnreachable;
  }
}

ArchiveHealth HealthOf(const Status& status, std::string_view url) {
  if (status.ok()) return {ArchiveProblem::kNone};
  return {ProblemOf(status), fmt::format("The archive at {} has a problem. {}", url, Message(status))};
}

Status WrongArchiveError(std::string_view archive_id, std::string_view previous_url) {
  const std::string advice =
      previous_url.empty()
          ? std::string("Correct the URL, or restore the objects")
          : fmt::format("Set dohle.object.storage.url back to {}, where the archive was last written",
                        previous_url);
  return MakeStatus(
      StatusCode::kNotFound, ErrorCause::kWrongArchive,
      "The bucket does not hold this cluster's archive {}. {}. To give up all remote records instead, "
      "delete the cluster-wide setting {} and restart the controllers.",
      archive_id, advice, kArchiveIdProperty);
}

StatusOr<JournalCommit> PlanTakeover(const JournalState& state, const JournalOptions& options,
                                     ControllerTerm term, const metadata::MetadataImage& image) {
  const CommitHeader& last = state.last;
  const bool exists = last.sequence >= 0;
  if (exists && last.cluster_id != options.cluster_id) {
    return MakeStatus(
        StatusCode::kAlreadyExists, ErrorCause::kForeignOwner,
        "It belongs to another cluster, which has the id {} and the owner {}. Use another prefix. "
        "If you meant to restore its backup, start again on empty volumes, and request the restore.",
        last.cluster_id, last.owner);
  }
  const ArchiveAnchor anchor = WithEndOfWriter(AnchorOf(image), term);
  const bool named = exists && anchor.id == ToString(last.archive_id);
  if (anchor.confirmed && !named)
    return WrongArchiveError(anchor.id, anchor.url == options.url ? std::string() : anchor.url);
  JournalCommit takeover;
  if (!exists) return takeover;
  if (!named) {
    return MakeStatus(
        StatusCode::kAlreadyExists, ErrorCause::kForeignOwner,
        "This cluster's metadata does not name the archive {}, so it belongs to another cluster with the "
        "same id, which has the owner {}. Use another prefix. If you meant to restore its backup, start "
        "again on empty volumes with a new cluster id, and request the restore.",
        ToString(last.archive_id), last.owner);
  }
  // A recovery of the controller quorum can lose the metadata records that identify the journal's latest
  // writers. An administrator has confirmed that recovery, so the journal still counts as this cluster's own.
  const bool recovered = anchor.writer_epoch && recovery::GenerationOf(last.metadata_offset.value()) <
                                                    recovery::GenerationOf(term.start_offset.value());
  const bool accounted = AccountsFor(anchor, last);
  const bool is_own = last.owner == options.owner && (accounted || recovered);
  // In a normal failover, the takeover needs no records. In all other cases, the metadata may be older than
  // the archive, so a topic that the metadata lacks must not be treated as deleted.
  if (is_own && !recovered) return takeover;
  if (!is_own && last.owner != options.previous_owner) {
    return MakeStatus(
        StatusCode::kAlreadyExists, ErrorCause::kForeignOwner,
        "It belongs to another copy of this cluster, which has the owner {0}. If that copy will never run "
        "again, set dohle.object.storage.previous.owner={0} to take the archive over.",
        last.owner);
  }
  if (!is_own && !anchor.confirmed && !state.catalog.topics.empty()) {
    return MakeStatus(
        StatusCode::kNotFound, ErrorCause::kWrongArchive,
        "This cluster's metadata is older than the archive. Restore newer volumes, or use another prefix.");
  }
  DOHLE_RETURN_IF_ERROR(CheckArchivedTopicsAreTiered(state.catalog, image));
  takeover.stray_topics = DeletedTopics(state, image);
  // Only topics with an archived log are recorded as stray. If a lost topic has only a backup, the earlier
  // restore points keep its records until they expire, as they do for a deleted topic.
  std::erase_if(takeover.stray_topics, [&](const TopicId& id) { return !state.catalog.topics.Contains(id); });
  return takeover;
}

Status CheckInWindow(const Window& window, int64_t point) {
  if (window.HasPoint(point)) return OkStatus();
  const PointSummary first = window.Restorable().first_complete;
  return MakeStatus(StatusCode::kOutOfRange, "The restore point {} has expired or has never existed.{}",
                    point,
                    first.sequence < 0 ? ""
                                       : fmt::format(" The oldest complete point is {} at {}.",
                                                     first.sequence, backup::FormatTime(first.time_ms)));
}

Status CheckReset(const JournalState& state, const ResetRequest& request) {
  for (const CatalogReset& earlier : state.window.resets) {
    if (!request.requested_time_ms || earlier.requested_time_ms != request.requested_time_ms) continue;
    return MakeStatus(
        StatusCode::kAlreadyExists, ErrorCause::kForeignOwner,
        "The archive has already been restored to {}, and doing so again would discard everything since. "
        "Remove the time to restore the latest point, or add a millisecond to repeat that restore.",
        backup::FormatTime(*request.requested_time_ms));
  }
  if (const Status kept = CheckInWindow(state.window, request.point); !kept.ok())
    return MakeStatus(StatusCode::kAlreadyExists, ErrorCause::kForeignOwner, "{}", Message(kept));
  // The user must name the old owner, even if that cluster has not written for a long time. It may only be
  // cut off from the store, or hibernating.
  if (!request.take_over_from.empty() && request.take_over_from == state.last.owner) return OkStatus();
  return MakeStatus(
      StatusCode::kAlreadyExists, ErrorCause::kTakeoverNeedsConsent,
      "The restore would take the archive from its owner {0}, which last wrote to it at {1}. If that "
      "cluster will never run again, set dohle.restore.take.over.from={0}. To make a copy instead, "
      "name the archive in dohle.restore.url, and choose another dohle.object.storage.url.",
      state.last.owner, backup::FormatTime(state.last.time_ms));
}

StatusOr<JournalCommit> PlanReset(const JournalState& source, CatalogReset reset) {
  JournalCommit commit{.stray_topics = {source.stray_topics.begin(), source.stray_topics.end()},
                       .reset = std::move(reset),
                       .reset_catalog = source.catalog};
  Catalog& catalog = commit.reset_catalog;
  catalog.sequence = commit.reset->sequence;
  for (const auto& [id, partitions] : source.catalog.topics) {
    if (source.stray_topics.contains(id) || !DOHLE_RULE(reset_cuts_chunks)) continue;
    for (const auto& [index, log] : partitions) {
      // Keep only the chunks on which the partition's backup relies. Later chunks can hold records that were
      // produced after the restore point.
      LogChange cut{.partition = {id, index}, .expected_sequence = log->sequence, .truncate_to = Offset(0)};
      const auto backup = catalog.FindBackup(cut.partition);
      if (backup != nullptr && backup->start_offset < backup->chunks_end) {
        cut.truncate_to = backup->chunks_end;
        cut.advance_start_to = backup->start_offset;
      }
      DOHLE_RETURN_IF_ERROR(ApplyChange(catalog, cut));
      ArchivedLog shortened = *catalog.Find(cut.partition);
      shortened.highest_end_offset = shortened.end_offset();
      DOHLE_RETURN_IF_ERROR(SetLog(catalog, cut.partition, std::move(shortened)));
    }
  }
  return commit;
}

Status CheckAllBrokersRead(const metadata::MetadataImage& image) {
  const std::optional<NodeId> broker = controller::BrokerWithoutObjectStorage(image);
  if (!broker) return OkStatus();
  return UnavailableError(
      "Broker {} cannot read remote records. Run Dohle with dohle.object.storage.url on it, or unregister "
      "it.",
      broker->value());
}

std::vector<TopicId> DeletedTopics(const JournalState& state, const metadata::MetadataImage& image) {
  std::vector<TopicId> deleted;
  for (const auto& [id, partitions] : state.catalog.topics) {
    if (image.topics.Find(id) == nullptr && !state.stray_topics.contains(id)) deleted.push_back(id);
  }
  for (const auto& [id, partitions] : state.catalog.backups) {
    if (image.topics.Find(id) == nullptr && !state.catalog.topics.Contains(id)) deleted.push_back(id);
  }
  return deleted;
}

Status CheckProposer(const metadata::MetadataImage& image, NodeId broker, const LogChange& change) {
  const metadata::TopicImage* topic = image.topics.Find(change.partition.topic_id);
  const auto* partition = topic == nullptr ? nullptr : topic->Partition(change.partition.index);
  if (change.replaces) {
    if (partition != nullptr && std::ranges::count(partition->replicas, broker) > 0) return OkStatus();
    return MakeStatus(StatusCode::kAborted, "Broker {} has no replica of the partition.", broker.value());
  }
  // A leader with outdated metadata may try to clear the archive of a topic for which tiering has been
  // enabled again. That is refused, because followers with the newer metadata may already have dropped their
  // local copies.
  if (topic != nullptr && change.truncate_to && !change.set_aside && controller::IsTiered(image, topic->name))
    return MakeStatus(StatusCode::kAborted, "The topic is tiered again, so its archived records are kept.");
  if (partition != nullptr && broker != kNoNode && partition->leader == broker &&
      partition->leader_epoch == change.leader_epoch)
    return OkStatus();
  return MakeStatus(StatusCode::kAborted, "Broker {} does not lead the partition in epoch {}.",
                    broker.value(), change.leader_epoch.value());
}

}  // namespace dohle::archive
