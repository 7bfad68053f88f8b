#include "broker/archive/journal/journal_rules.h"

#include "broker/controller/tiered_topics.h"
#include "lib/recovery/messages.h"

namespace dohle::archive {
namespace {

ArchiveProblem ProblemOf(StatusCode code) {
  switch (code) {
    case StatusCode::kPermissionDenied:
      return ArchiveProblem::kAccessDenied;
    case StatusCode::kFailedPrecondition:
      return ArchiveProblem::kBucketMissing;
    case StatusCode::kDataLoss:
    case StatusCode::kUnimplemented:
      return ArchiveProblem::kDamaged;
    case kForeignOwnerCode:
      return ArchiveProblem::kForeignOwner;
    case kWrongArchiveCode:
      return ArchiveProblem::kWrongArchive;
    case kUnsafeStoreCode:
      return ArchiveProblem::kUnsafeStore;
    default:
      return ArchiveProblem::kUnreachable;
  }
}

// Restored metadata can predate the tiering of a topic. Its leaders would take that for a request to delete the
// topic's objects, which hold the only copy of the newer records.
Status CheckArchivedTopicsAreTiered(const Catalog& catalog, const metadata::MetadataImage& image) {
  for (const auto& [id, partitions] : catalog.topics) {
    const metadata::TopicImage* topic = image.topics.Find(id);
    if (topic == nullptr || controller::IsTiered(image, topic->name)) continue;
    for (const auto& [index, log] : partitions) {
      if (log->chunks.empty()) continue;
      return MakeStatus(kWrongArchiveCode,
                        "It holds records of the topic {}, which is not tiered in the restored metadata. Set "
                        "remote.storage.enable=true for that topic, or restore newer volumes.",
                        topic->name);
    }
  }
  return OkStatus();
}

}  // namespace

ArchiveHealth HealthOf(const Status& status, std::string_view url) {
  if (status.ok()) return {ArchiveProblem::kNone};
  return {ProblemOf(status.code()), fmt::format("The archive at {} has a problem. {}", url, Message(status))};
}

std::string AnchoredArchiveId(const metadata::MetadataImage& image) {
  const metadata::ConfigMap& defaults = image.configs.Find(metadata::ConfigResourceType::kBroker, "");
  const auto found = defaults.find(kArchiveIdProperty);
  return found == defaults.end() ? "" : found->second;
}

Status WrongArchiveError(std::string_view archive_id) {
  return MakeStatus(
      kWrongArchiveCode,
      "The bucket does not hold this cluster's archive {}. Correct the URL, or restore the objects. To give "
      "up all remote records instead, delete the cluster-wide setting {} and restart the controllers.",
      archive_id, kArchiveIdProperty);
}

StatusOr<JournalCommit> PlanTakeover(const JournalState& state, const JournalOptions& options,
                                     ControllerTerm term, const metadata::MetadataImage& image) {
  const CommitHeader& last = state.last;
  const bool exists = last.sequence >= 0;
  if (exists && last.cluster_id != options.cluster_id) {
    return MakeStatus(
        kForeignOwnerCode,
        "It belongs to another cluster, which has the id {} and the owner {}. Use another prefix.",
        last.cluster_id, last.owner);
  }
  const std::string anchor = AnchoredArchiveId(image);
  if (!anchor.empty() && (!exists || anchor != ToString(last.archive_id))) return WrongArchiveError(anchor);
  // A predecessor had a lower epoch, and its committed metadata is a prefix of this controller's. A copy of
  // the volumes fails that test as soon as the original has continued without it.
  const bool follows = last.controller_epoch < term.epoch && last.metadata_offset <= term.start_offset;
  const bool recovered = recovery::GenerationOf(last.metadata_offset.value()) <
                         recovery::GenerationOf(term.start_offset.value());
  const bool is_own = last.owner == options.owner && (follows || recovered);
  JournalCommit takeover;
  if (!exists || (is_own && !recovered)) return takeover;
  if (!is_own && last.owner != options.previous_owner) {
    return MakeStatus(
        kForeignOwnerCode,
        "It belongs to another copy of this cluster, which has the owner {0}. If that copy will never run "
        "again, set dohle.object.storage.previous.owner={0} to take the archive over.",
        last.owner);
  }
  if (!is_own && anchor.empty() && !state.catalog.topics.empty()) {
    return MakeStatus(
        kWrongArchiveCode,
        "This cluster's metadata is older than the archive. Restore newer volumes, or use another prefix.");
  }
  DOHLE_RETURN_IF_ERROR(CheckArchivedTopicsAreTiered(state.catalog, image));
  takeover.stray_topics = DeletedTopics(state, image);
  return takeover;
}

std::vector<TopicId> DeletedTopics(const JournalState& state, const metadata::MetadataImage& image) {
  std::vector<TopicId> deleted;
  for (const auto& [id, partitions] : state.catalog.topics) {
    if (image.topics.Find(id) == nullptr && !state.stray_topics.contains(id)) deleted.push_back(id);
  }
  return deleted;
}

Status CheckProposer(const metadata::MetadataImage& image, NodeId broker, const LogChange& change) {
  const metadata::TopicImage* topic = image.topics.Find(change.partition.topic_id);
  const auto* partition = topic == nullptr ? nullptr : topic->Partition(change.partition.index);
  // Followers with newer metadata than their leader may already have dropped the records again.
  if (topic != nullptr && change.truncate_to && !change.set_aside && controller::IsTiered(image, topic->name))
    return MakeStatus(StatusCode::kAborted, "The topic is tiered again, so its archived records are kept.");
  if (partition != nullptr && broker != kNoNode && partition->leader == broker &&
      partition->leader_epoch == change.leader_epoch)
    return OkStatus();
  return MakeStatus(StatusCode::kAborted, "Broker {} does not lead the partition in epoch {}.",
                    broker.value(), change.leader_epoch.value());
}

}  // namespace dohle::archive
