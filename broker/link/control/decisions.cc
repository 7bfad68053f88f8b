#include "broker/link/control/decisions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/controller/create_topics.h"
#include "broker/controller/metadata_limits.h"
#include "broker/controller/tiered_topics.h"
#include "broker/link/source_access.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/topic_name.h"
#include "broker/metadata/user_registry_record.h"
#include "broker/storage/producers/producer_state.h"
#include "lib/base/count_text.h"
#include "lib/base/log.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/format_feature.h"
#include "lib/kafka/link_properties.h"
#include "lib/link/broker_messages.h"

namespace dohle::link {
namespace {

using controller::ApiError;
using controller::DecisionContext;
using metadata::MetadataImage;
using metadata::RecordList;

metadata::VersionedRecord TopicSettingRecord(const std::string& topic, std::string_view name,
                                             std::optional<std::string> value) {
  return controller::ConfigChange({metadata::ConfigResourceType::kTopic, topic}, name, std::move(value));
}

metadata::VersionedRecord MirrorRecord(const std::string& topic, const Mirror& mirror) {
  DOHLE_CHECK(mirror.phase <= Phase::kFailingOver);
  return TopicSettingRecord(topic, kafka::kLinkSourceProperty, EncodeMirror(mirror));
}

// Adds `topic` to PromotedTopics(), or removes it if there is no `cluster_id`.
metadata::VersionedRecord PromotedTopicRecord(const std::string& topic,
                                              std::optional<std::string> cluster_id) {
  metadata::VersionedRecord change = controller::ConfigChange(
      {metadata::ConfigResourceType::kUserRegistry, std::string(kafka::kPromotionsResourceName)}, topic,
      std::move(cluster_id));
  change.record = metadata::ToStoredForm(std::get<kafka::ConfigRecord>(std::move(change.record)));
  return change;
}

void EnterPhase(Phase phase, Mirror* mirror) {
  mirror->phase = phase;
  mirror->step = AddCount(mirror->step, 1);
}

// The source must not take the metadata that local topics need.
ApiError CheckRoomForMirrors(const MetadataImage& image) {
  for (const controller::MetadataAmount& amount : controller::MeasureMetadata(image)) {
    if ((amount.kind != "replicas" && !amount.kind.starts_with("topic")) ||
        amount.used < amount.limit / 4 * 3)
      continue;
    return controller::MakeApiError(kafka::ErrorCode::kPolicyViolation,
                                    "The last quarter of the limit of {} is left to local topics.",
                                    amount.kind);
  }
  return ApiError();
}

ApiError CreateMirror(const DecisionContext& context, const SourceView& source, const std::string& name,
                      RecordList* records) {
  for (const auto& [id, broker] : context.image.cluster.brokers) {
    if (kafka::RunsDohle(broker)) continue;
    return controller::MakeApiError(kafka::ErrorCode::kPolicyViolation,
                                    "Broker {} does not know the link. Upgrade or unregister it.",
                                    id.value());
  }
  DOHLE_RETURN_IF_API_ERROR(CheckRoomForMirrors(context.image));
  const ListedTopic& listed = source.topics.at(name);
  DOHLE_CHECK(listed.settings.has_value() && listed.partitions > 0);
  kafka::CreateTopicsRequest request;
  auto& wanted = request.topics.emplace_back();
  wanted.name = kafka::Text::Copy(name);
  wanted.num_partitions = listed.partitions;
  wanted.replication_factor = -1;
  for (const auto& [key, value] : *listed.settings)
    wanted.configs.push_back({.name = kafka::Text::Copy(key), .value = kafka::Text::Copy(value)});
  auto created = controller::CreateTopics(context, request);
  const auto& result = created.response.topics.front();
  if (result.error_code != 0)
    return {kafka::ErrorFromCode(result.error_code),
            std::string(result.error_message.value_or(kafka::Text()).view())};
  controller::AppendAll(std::move(created.records), records);
  Mirror mirror;
  mirror.cluster_id = source.cluster_id;
  mirror.topic_id = listed.id;
  mirror.complete_ms = context.wall_ms;
  records->push_back(MirrorRecord(name, mirror));
  if (WasPromoted(context.image, name, "")) records->push_back(PromotedTopicRecord(name, std::nullopt));
  log::Info("link", "Creating the mirror {} with {}.", name, CountText(listed.partitions, "partition"));
  return ApiError();
}

ApiError GrowMirror(const DecisionContext& context, const std::string& name, int32_t count,
                    RecordList* records) {
  const int32_t current = context.image.topics.Find(name)->partition_count();
  if (count <= current) return ApiError();
  DOHLE_RETURN_IF_API_ERROR(CheckRoomForMirrors(context.image));
  kafka::CreatePartitionsRequest::CreatePartitionsTopic wanted;
  wanted.name = kafka::Text::Copy(name);
  wanted.count = count;
  wanted.assignments.reset();
  DOHLE_RETURN_IF_API_ERROR(controller::AppendPreparedPartitions(context, wanted, records));
  Mirror mirror = *MirrorOf(context.image, name);
  if (mirror.grown_ms < context.wall_ms - kGrowthWindowMs) mirror.grown_from = current;
  mirror.grown_ms = context.wall_ms;
  records->push_back(MirrorRecord(name, mirror));
  return ApiError();
}

ApiError ConfigureMirror(const DecisionContext& context, const std::string& name,
                         const kafka::ConfigMap& wanted, RecordList* records) {
  const metadata::ConfigResource resource{metadata::ConfigResourceType::kTopic, name};
  const metadata::ConfigMap& existing = context.image.configs.Topic(name);
  metadata::ConfigMap all = wanted;
  all.insert(existing.begin(), existing.end());
  DOHLE_RETURN_IF_API_ERROR(context.validator.Validate(resource, all, existing));
  DOHLE_RETURN_IF_API_ERROR(controller::CheckTiering(context, resource, all));
  for (const auto& [key, value] : wanted) {
    if (!existing.contains(key) || existing.at(key) != value)
      records->push_back(TopicSettingRecord(name, key, value));
  }
  return ApiError();
}

// Returns whether Mirror::complete_ms should become `complete_ms`. A minimal gain limits the writes.
bool RenewsCompletion(const metadata::ConfigMap& settings, const Mirror& mirror, int64_t complete_ms) {
  const auto policy = settings.find("cleanup.policy"), retention = settings.find("delete.retention.ms");
  if (policy == settings.end() || !kafka::ListContains(policy->second, "compact")) return false;
  const int64_t retention_ms =
      retention == settings.end() ? 86'400'000 : ParseNumber<int64_t>(retention->second).value_or(0);
  return complete_ms - mirror.complete_ms >= std::max<int64_t>(retention_ms / 4, 2'000);
}

// The leaders' reports may be a few seconds old, so the last step is a listing that begins after everything else is
// ready. It must show the same partitions, settings and end offsets.
bool IsConfirmedBySource(const SourceView& source, const std::string& name, const CopyReport& total,
                         int64_t now_ms, LinkState::Memory* memory) {
  const bool listed_since = memory->ready_ms >= 0 && source.started_ms >= memory->ready_ms;
  if (listed_since && source.topics.at(name).end_offsets == total.end_offsets) return true;
  if (memory->ready_ms < 0 || listed_since) memory->ready_ms = now_ms;
  return false;
}

}  // namespace

bool AwaitsMirror(const MetadataImage& image, const SourceView& source, std::string_view topic,
                  int64_t now_ms) {
  if (!source.Selects(topic) || WasPromoted(image, topic, source.cluster_id)) return false;
  const auto listed = source.topics.find(topic);
  return now_ms < source.awaited_until_ms || (listed != source.topics.end() && listed->second.partitions > 0);
}

std::optional<Problem> CheckSourceCluster(const MetadataImage& image, std::string_view own_id,
                                          std::string_view cluster_id) {
  if (cluster_id == own_id) {
    return Problem{
        Reason::kOtherCluster, "", -1,
        "The link's address leads to this cluster, or to one with the same id. Correct the address."};
  }
  for (const std::string& name : MirrorNames(image)) {
    const Mirror mirror = *MirrorOf(image, name);
    if (mirror.cluster_id == cluster_id || mirror.stopped || mirror.phase == Phase::kFailingOver) continue;
    return Problem{
        Reason::kOtherCluster, "", -1,
        fmt::format("The link's address leads to the cluster {}, but the mirror {} stems from {}. Nothing "
                    "is copied. Correct the address, or first fail over or delete all mirrors.",
                    cluster_id, name, mirror.cluster_id)};
  }
  return std::nullopt;
}

controller::Decision<std::vector<ApiError>> FollowSource(const DecisionContext& context,
                                                         const SourceView& source,
                                                         std::span<const std::string> names) {
  controller::Decision<std::vector<ApiError>> decision;
  std::set<std::string> unified;
  for (const std::string& name : names) {
    // The image lacks the earlier topics of this batch, so it would not reveal a collision with their names.
    if (decision.records.size() >= kRecordsPerLinkBatch ||
        !unified.insert(metadata::UnifyCollisionCharacters(name)).second)
      break;
    ApiError& error = decision.response.emplace_back();
    if (!DiffersFromSource(context.image, source, name)) continue;
    const ListedTopic& listed = source.topics.at(name);
    if (!context.image.topics.ids.Contains(name)) {
      error = CreateMirror(context, source, name, &decision.records);
      continue;
    }
    if (listed.settings) error = ConfigureMirror(context, name, *listed.settings, &decision.records);
    const ApiError grown = GrowMirror(context, name, listed.partitions, &decision.records);
    if (error.ok()) error = grown;
  }
  return decision;
}

std::optional<Mirror> NextMirror(const MetadataImage& image, LinkState* state, const std::string& name,
                                 int64_t now_ms, int64_t wall_ms) {
  const metadata::TopicImage* topic = image.topics.Find(name);
  const std::optional<Mirror> mirror = MirrorOf(image, name);
  if (topic == nullptr || !mirror) return std::nullopt;
  const Progress progress = ProgressOf(image, *state, *topic, *mirror, now_ms);
  const CopyReport& total = progress.total;
  const bool ready = total.step == mirror->step && progress.blockers.empty();
  LinkState::Memory& memory = state->memory[topic->id];
  if (!ready || mirror->phase != Phase::kFinishing) memory.ready_ms = -1;
  Mirror next = *mirror;
  if (mirror->phase == Phase::kFailingOver) {
    if (!ready) return std::nullopt;
    DOHLE_CHECK(total.ended);
    next.phase = Phase::kPromoted;
    return next;
  }
  if (total.lag_records >= 0) memory.last_known_lag_records = total.lag_records;
  if (total.behind_ms >= 0) {
    const int64_t copied_ms = wall_ms - AddCount(total.behind_ms, progress.age_ms);
    if (RenewsCompletion(image.configs.Topic(name), next, copied_ms)) next.complete_ms = copied_ms;
    // The source may have added partitions since it was listed.
    const int64_t listed_ms = wall_ms - (now_ms - state->source->started_ms);
    if (state->source->topics.contains(name) && !LacksPartitions(*topic, *state->source))
      memory.complete_ms = std::max(memory.complete_ms, std::min(copied_ms, listed_ms));
  }
  const int64_t imported_groups =
      ImportProgressOf(image, *state, topic->id, mirror->step, now_ms).imported_groups;
  if (imported_groups >= 0) next.imported_groups = imported_groups;
  for (const Problem& problem : progress.problems) {
    const bool is_final = problem.reason == Reason::kTopicRecreated ||
                          problem.reason == Reason::kTopicTruncated ||
                          problem.reason == Reason::kMissedTombstones;
    if (is_final && !next.stopped)
      next.stopped = Problem{problem.reason, name, problem.partition, problem.message.substr(0, 2'000)};
  }
  if (mirror->phase == Phase::kPromoting && ready) EnterPhase(Phase::kFinishing, &next);
  if (mirror->phase == Phase::kFinishing) {
    if (next.stopped || progress.moved) {
      EnterPhase(Phase::kPromoting, &next);
    } else if (ready && IsConfirmedBySource(*state->source, name, total, now_ms, &memory)) {
      next.phase = Phase::kPromoted;
    }
  }
  return next == *mirror ? std::nullopt : std::optional(next);
}

void AdvanceMirror(const DecisionContext& context, LinkState* state, const std::string& name,
                   RecordList* records) {
  const std::optional<Mirror> next = NextMirror(context.image, state, name, context.now_ms, context.wall_ms);
  if (!next) return;
  const Mirror mirror = *MirrorOf(context.image, name);
  if (next->stopped && !mirror.stopped) log::Warning("link", "{}", next->stopped->message);
  if (next->phase != mirror.phase)
    log::Info("link", "The mirror {} enters the phase {}.", name, Name(next->phase));
  if (next->phase != Phase::kPromoted) return records->push_back(MirrorRecord(name, *next));

  const metadata::TopicImage& topic = *context.image.topics.Find(name);
  const bool failover = mirror.phase == Phase::kFailingOver;
  DOHLE_CHECK(failover || (mirror.phase == Phase::kFinishing && !next->stopped));
  const int64_t end_offsets =
      ProgressOf(context.image, *state, topic, mirror, context.now_ms).total.end_offsets;
  const Promotion promotion{mirror.cluster_id, mirror.topic_id, context.wall_ms,
                            failover,          end_offsets,     mirror.missed_offsets};
  records->push_back(TopicSettingRecord(name, kafka::kLinkSourceProperty, std::nullopt));
  records->push_back(TopicSettingRecord(name, kafka::kLinkResultProperty, Encode(promotion)));
  records->push_back(PromotedTopicRecord(name, mirror.cluster_id));
  // A PartitionChangeRecord can raise the leader epoch only by one.
  for (const auto& [index, before] : topic.partitions) {
    metadata::PartitionRegistration partition = before;
    partition.leader_epoch = LeaderEpoch(static_cast<int32_t>(
        std::min<int64_t>(int64_t{before.leader_epoch.value()} + storage::kRestoreEpochGap, INT32_MAX)));
    partition.partition_epoch = PartitionEpoch(before.partition_epoch.value() + 1);
    records->push_back(metadata::ToRecord(topic.id, index, partition, context.metadata_version()));
  }
}

RecordList CountSkips(const MetadataImage& image, LinkState* state, const BrokerReport& report) {
  RecordList records;
  for (const CopyReport& copy : report.topics) {
    const metadata::TopicImage* topic = copy.skips.empty() ? nullptr : image.topics.Find(copy.topic_id);
    std::optional<Mirror> mirror = topic == nullptr ? std::nullopt : MirrorOf(image, topic->name);
    if (!mirror) continue;
    const int64_t before = mirror->missed_offsets;
    for (const Skip& skip : copy.skips) {
      if (topic->Partition(PartitionIndex(skip.partition)) == nullptr) continue;
      int64_t& counted = state->memory[topic->id].skipped_until[skip.partition];
      const int64_t first = std::max(counted, skip.first_offset);
      if (skip.end_offset <= first) continue;
      mirror->missed_offsets = AddCount(mirror->missed_offsets, skip.end_offset - first);
      counted = skip.end_offset;
    }
    if (mirror->missed_offsets != before) records.push_back(MirrorRecord(topic->name, *mirror));
  }
  return records;
}

StatusOr<RecordList> ApplyRequest(const MetadataImage& image, const SourceView& source,
                                  const Request& request) {
  const Operation operation = request.operation;
  if (operation < Operation::kStatus || operation > Operation::kRecopy)
    return absl::UnimplementedError("The active controller does not know this operation. Upgrade it.");
  RecordList records;
  if (operation == Operation::kStatus) return records;
  for (const std::string& name : std::set(request.topics.begin(), request.topics.end())) {
    std::optional<Mirror> mirror = MirrorOf(image, name);
    const bool promoted = !mirror && WasPromoted(image, name, "");
    if (!mirror && !promoted && (operation != Operation::kRecopy || !source.topics.contains(name)))
      return MakeStatus(StatusCode::kNotFound,
                        "{:.250} is not a mirror. `dohle link status` lists the mirrors.", name);
    if (operation == Operation::kRecopy) {
      if (promoted) records.push_back(PromotedTopicRecord(name, std::nullopt));
    } else if (promoted || mirror->phase == Phase::kFailingOver) {
      if (operation == Operation::kCancelPromotion)
        return FailedPreconditionError(
            "It is too late to cancel, because {} has stopped copying permanently.", name);
    } else if (operation == Operation::kFailOver ||
               (operation == Operation::kPromote) == (mirror->phase == Phase::kCopying)) {
      EnterPhase(operation == Operation::kFailOver  ? Phase::kFailingOver
                 : operation == Operation::kPromote ? Phase::kPromoting
                                                    : Phase::kCopying,
                 &*mirror);
      records.push_back(MirrorRecord(name, *mirror));
    }
  }
  return records;
}

}  // namespace dohle::link
