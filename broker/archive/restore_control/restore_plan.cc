#include "broker/archive/restore_control/restore_plan.h"

#include <algorithm>
#include <utility>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/history/verify.h"
#include "broker/archive/journal/backup_journal.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/restore_control/older_metadata.h"
#include "lib/base/check.h"
#include "lib/kafka/attachments.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::archive {
namespace {

// Limits the text that lists the stale partitions of a topic. Two such lists must fit into the value of one
// topic setting.
constexpr size_t kMaxStaleRangesBytes = 12'000;

std::string DescribeCause(StaleCause cause) {
  switch (cause) {
    case StaleCause::kOffline:
      return "offline";
    case StaleCause::kLeaderChanging:
      return "leader changing";
    case StaleCause::kBrokerSilent:
      return "leader not responding";
    case StaleCause::kUploading:
      return "still uploading";
    case StaleCause::kUploadFailed:
      return "upload failed";
    case StaleCause::kDamaged:
      return "log damaged";
    case StaleCause::kRestoring:
      return "being restored";
    case StaleCause::kTransactionsUnknown:
      return "transaction coordinator unavailable";
    case StaleCause::kObjectUnusable:
      return "object missing or damaged";
  }
  return "unknown";
}

std::string AdviceFor(StaleCause cause) {
  switch (cause) {
    case StaleCause::kOffline:
    case StaleCause::kBrokerSilent:
    case StaleCause::kTransactionsUnknown:
      return "If this lasts, start the brokers that are down, and check the load and the network of the "
             "others.";
    case StaleCause::kLeaderChanging:
      return "If this lasts, start the missing replicas, so that the leader can commit its records.";
    case StaleCause::kUploading:
      return "Wait until the leader has caught up. If it does not, check the bandwidth to the store, "
             "and acknowledge the losses if their list is full.";
    case StaleCause::kUploadFailed:
      return "Give all nodes access to the same bucket and the same encryption keys. The leader's log has "
             "the error.";
    case StaleCause::kDamaged:
      return "Wait for the repair of the replica. If no replica is intact, trim the partition past the "
             "damage.";
    case StaleCause::kRestoring:
      return "Wait for the restore, or delete the topic if its restore has failed.";
    case StaleCause::kObjectUnusable:
      return "Unless a broker replaces the object, restore it or trim the partition past its records.";
  }
  return "";
}

int64_t BytesAtPoint(const Catalog& catalog, const TopicId& topic) {
  const Catalog::BackupPartitions* partitions = catalog.backups.Find(topic);
  if (partitions == nullptr) return 0;
  int64_t bytes = 0;
  for (const auto& [index, log] : *partitions) {
    for (const Extent& extent : log->extents) bytes += extent.range.bytes;
    const auto tiered = FindOrEmpty(&catalog, {topic, index});
    for (const Chunk& chunk : tiered->chunks)
      bytes += chunk.end_offset <= log->chunks_end ? chunk.record_bytes : 0;
  }
  return bytes;
}

env::Task<Status> CheckTargetIsEmpty(env::Env& env, object_store::ObjectStore& store, std::string url) {
  const StatusOr<History> existing = co_await History::Open(store, &env.blocking_pool);
  if (absl::IsNotFound(existing.status())) co_return OkStatus();
  if (!existing.ok())
    co_return MakeStatus(existing.status().code(), "Cannot check that {} is empty: {}", url,
                         Message(existing.status()));
  co_return FailedPreconditionError(
      "The prefix {} already holds the archive of {}. Set dohle.object.storage.url to an empty prefix, or to "
      "the "
      "one from which the cluster is restored.",
      url, existing->state().last.owner);
}

}  // namespace

env::Task<StatusOr<LoadedPoint>> LoadPoint(env::Env& env, const History& history, backup::Request request,
                                           Catalog* catalog) {
  PointQuery query;
  if (request.point >= 0) query.point = request.point;
  if (request.time_ms != -1) query.time_ms = request.time_ms;
  query.topic = request.topic;
  query.group_offsets = request.group_offsets;
  query.allow_partial = request.allow_partial;
  if (request.operation == backup::Operation::kList) query.known_damage = KnownDamage::kAssume;
  // A verification reads all objects itself. Damage that the journal has already recorded must therefore not
  // prevent the selection of the restore point.
  if (request.operation == backup::Operation::kVerify)
    query.known_damage = request.allow_partial ? KnownDamage::kAssume : KnownDamage::kIgnore;
  query.now_ms = env.clock.WallTimeMs();
  DOHLE_CO_ASSIGN_OR_RETURN(SelectedPoint selected, co_await history.Select(query));
  LoadedPoint loaded;
  loaded.archive_id = history.state().last.archive_id;
  loaded.owner = history.state().last.owner;
  loaded.stale = std::move(selected.stale);
  const RestorePoint& point = selected.point;
  DOHLE_CO_ASSIGN_OR_RETURN(loaded.catalog, co_await history.Load(point.sequence));
  DOHLE_CHECK(loaded.point().sequence == point.sequence);
  if (catalog != nullptr) *catalog = loaded.catalog;
  StatusOr<std::string> bytes = co_await ReadPackRange(history.store(), point.metadata);
  if (IsUnreadable(bytes.status()) && request.allow_partial) {
    StatusOr<OlderMetadata> older = co_await ReadOlderMetadata(history, point);
    if (older.ok()) {
      loaded.older_metadata_ms = older->time_ms;
      bytes = std::move(older->bytes);
    } else if (!absl::IsDataLoss(older.status())) {
      co_return older.status();
    }
  }
  if (absl::IsDataLoss(bytes.status())) {
    const std::set<std::string> keys{PackKey(point.metadata.pack)};
    co_return co_await history.ExplainDamage(bytes.status(), point.sequence, keys);
  }
  if (!bytes.ok()) co_return bytes.status();
  auto decode = [&bytes] { return DecodeArchivedMetadata(*bytes); };
  DOHLE_CO_ASSIGN_OR_RETURN(loaded.metadata,
                            co_await env::RunBlocking<StatusOr<ArchivedMetadata>>(env.blocking_pool, decode));
  if (loaded.older_metadata_ms >= 0) AdaptOlderMetadata(loaded.catalog, history.Topics(), loaded.metadata);
  if (!request.topic.empty() && !loaded.metadata.topics.contains(request.topic))
    co_return DataLossError("The metadata of point {} lacks the topic {}. Choose another point.",
                            point.sequence, request.topic);
  co_return loaded;
}

bool ContinuesWithoutMetadata(const backup::Request& request, const Status& error, const Catalog& catalog) {
  return request.operation == backup::Operation::kVerify && IsUnreadable(error) && catalog.point != nullptr;
}

env::Task<StatusOr<backup::Response>> ListPoints(env::Env& env, const History& history,
                                                 backup::Request request) {
  backup::Response response;
  if (history.points().empty() && history.damage().ok()) co_return response;
  for (const auto& [first, last, points] : history.Periods())
    response.periods.push_back(
        {first.sequence, last.sequence, first.time_ms, last.time_ms, first.complete()});
  request.allow_partial = true;
  // The response describes the latest restore point by default. If the end of the journal is damaged,
  // describe the last one that can still be loaded, so that the request does not fail.
  const std::vector<PointSummary>& points = history.points();
  const auto usable = std::find_if(points.rbegin(), points.rend(),
                                   [](const PointSummary& point) { return !point.unreplayable; });
  if (usable != points.rend() && (!history.damage().ok() || usable != points.rbegin()) && request.point < 0 &&
      request.time_ms < 0)
    request.point = usable->sequence;
  DOHLE_CO_ASSIGN_OR_RETURN(const LoadedPoint loaded, co_await LoadPoint(env, history, request));
  response.plan = DescribePoint(loaded);
  co_return response;
}

std::optional<int64_t> RequestedRestoreTime(const kafka::BrokerSettings& settings) {
  const StatusOr<int64_t> time = backup::ParseTime(settings.dohle_restore_time);
  return time.ok() ? std::optional(*time) : std::nullopt;
}

env::Task<Status> CheckClusterObjects(const History& history, LoadedPoint& loaded, bool allow_partial) {
  std::set<std::string> unusable;
  VerifyOptions quick;
  if (allow_partial) quick.unusable = &unusable;
  const StatusOr<VerifyProgress> verified = co_await VerifyPoint(history, loaded.catalog, quick);
  for (const std::string& key : unusable) {
    if (const std::optional<ChunkName> chunk = ParseChunkKey(key))
      loaded.lost_chunks.insert(chunk->partition.topic_id);
  }
  co_return verified.status();
}

env::Task<StatusOr<LoadedPoint>> PlanClusterRestore(env::Env& env, const kafka::BrokerSettings& settings,
                                                    RestoreStores stores, std::string cluster_id) {
  DOHLE_CO_ASSIGN_OR_RETURN(const History history,
                            co_await History::Open(*stores.source, &env.blocking_pool));
  backup::Request request;
  request.point = settings.dohle_restore_point;
  request.time_ms = RequestedRestoreTime(settings).value_or(-1);
  request.allow_partial = settings.dohle_restore_allow_partial;
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedPoint loaded, co_await LoadPoint(env, history, request));
  Status target;
  if (stores.own == stores.source) {
    if (!history.damage().ok())
      co_return DataLossError("{} Restore into a cluster that has another prefix.",
                              Message(history.damage()));
    // The new cluster needs an id that this archive has not seen. The journal uses the cluster id to
    // recognize that a cluster has already reset the catalog, and would skip the reset for a known id.
    if (history.state().last.cluster_id == cluster_id ||
        std::ranges::count(history.state().window.resets, cluster_id, &CatalogReset::cluster_id) > 0) {
      co_return FailedPreconditionError(
          "The cluster id {} has already been used with this archive. Format the nodes again with a new id "
          "from `dohle-broker storage random-uuid`.",
          cluster_id);
    }
    const ResetRequest reset{loaded.archive_id, loaded.point().sequence, RequestedRestoreTime(settings),
                             settings.dohle_restore_take_over_from};
    target = CheckReset(history.state(), reset);
    // Make sure that the newest commits of the journal have not been lost. The new cluster would write its
    // own commits under their keys, and would then delete the objects that only the lost commits refer to.
    if (target.ok() && !request.allow_partial) target = co_await history.CheckNewestCommits();
    if (absl::IsDataLoss(target))
      co_return DataLossError("{} To give up the records of those commits, set dohle.restore.allow.partial.",
                              Message(target));
  } else if (stores.own != nullptr) {
    target = co_await CheckTargetIsEmpty(env, *stores.own, settings.dohle_object_storage_url);
  }
  if (!target.ok()) co_return target;
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckClusterObjects(history, loaded, request.allow_partial));
  co_return loaded;
}

backup::Plan DescribePoint(const LoadedPoint& loaded, std::string_view topic) {
  backup::Plan plan;
  plan.point = loaded.point().sequence;
  plan.time_ms = loaded.point().time_ms;
  plan.owner = loaded.owner;
  plan.metadata_version = loaded.metadata.image.features.metadata_version();
  plan.secrets_omitted = loaded.metadata.secrets_omitted;
  std::map<TopicId, std::string> names;
  for (const auto& [name, archived] : loaded.metadata.topics) {
    names[archived.id] = name;
    if (topic.empty() ? kafka::IsInternalTopic(name) : name != topic) continue;
    plan.topics.push_back({name,
                           archived.id,
                           archived.partitions,
                           archived.replication_factor,
                           BytesAtPoint(loaded.catalog, archived.id),
                           {}});
    if (topic.empty()) continue;
    for (const auto& [key, value] : loaded.metadata.image.configs.Topic(topic)) {
      if (!kafka::IsRestoreRecord(key) && !kafka::IsLinkRecord(key) && key != kafka::kGrowthsProperty)
        plan.topics.back().settings[key] = value;
    }
  }
  plan.stale = DescribeStale(loaded.stale, names);
  return plan;
}

backup::TextMap AttachmentsOf(const LoadedPoint& loaded) {
  const metadata::ConfigMap& attachments = loaded.metadata.image.configs.Find(
      metadata::ConfigResourceType::kUserRegistry, kafka::kAttachmentsResourceName);
  return {attachments.begin(), attachments.end()};
}

std::string StaleRanges(const std::vector<StalePartition>& stale, const TopicId& topic) {
  const auto entries = std::ranges::equal_range(
      stale, topic, {}, [](const StalePartition& entry) { return entry.partition.topic_id; });
  std::string text;
  for (auto next = entries.begin(); next != entries.end();) {
    const int64_t first = next->partition.index.value();
    int64_t last = first;
    // If the text has become too long, one last range covers all remaining entries. That range can include
    // partitions that are not stale, but it omits none that is.
    const bool full = text.size() > kMaxStaleRangesBytes;
    while (++next != entries.end() && (full || next->partition.index.value() == last + 1))
      last = next->partition.index.value();
    text += fmt::format("{}{}", text.empty() ? "" : ",", first);
    if (last > first) text += fmt::format("-{}", last);
  }
  return text;
}

std::vector<backup::StalePartitions> DescribeStale(const std::vector<StalePartition>& stale,
                                                   const std::map<TopicId, std::string>& names) {
  std::map<std::pair<std::string, StaleCause>, std::vector<StalePartition>> groups;
  for (const StalePartition& entry : stale) {
    const auto name = names.find(entry.partition.topic_id);
    groups[{name == names.end() ? ToString(entry.partition.topic_id) : name->second, entry.cause}].push_back(
        entry);
  }
  std::vector<backup::StalePartitions> described;
  for (const auto& [key, entries] : groups)
    described.push_back({key.first, StaleRanges(entries, entries.front().partition.topic_id),
                         DescribeCause(key.second), AdviceFor(key.second)});
  return described;
}

}  // namespace dohle::archive
