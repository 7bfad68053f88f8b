#include "broker/controller/losses.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/controller/min_isr.h"
#include "broker/controller/replica_lists.h"
#include "broker/controller/unclean_recovery.h"
#include "broker/metadata/doubtful_producers.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/user_registry_record.h"
#include "lib/base/log.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::controller {
namespace {

using kafka::Loss;
using kafka::LossCause;

VersionedRecord LossChange(std::string_view id, std::optional<std::string> text) {
  return ConfigChange({metadata::ConfigResourceType::kUserRegistry, std::string(kafka::kLossesResourceName)},
                      id, std::move(text));
}

VersionedRecord InStoredForm(VersionedRecord change) {
  change.record = metadata::ToStoredForm(std::get<kafka::ConfigRecord>(std::move(change.record)));
  return change;
}

VersionedRecord StoredLossChange(std::string_view id, std::optional<std::string> text) {
  return InStoredForm(LossChange(id, std::move(text)));
}

// Puts all producer ids that exist so far in doubt if `topic` is the transaction log.
void DoubtProducers(const MetadataImage& image, std::string_view topic, PartitionIndex partition,
                    RecordList* records) {
  if (topic != kafka::kTransactionStateTopic ||
      metadata::EndOfDoubtfulProducers(image, partition) >= image.next_producer_id)
    return;
  const metadata::ConfigResource resource{metadata::ConfigResourceType::kUserRegistry,
                                          std::string(metadata::kDoubtfulProducersResourceName)};
  records->push_back(InStoredForm(ConfigChange(resource, std::to_string(partition.value()),
                                               std::to_string(image.next_producer_id.value()))));
}

// Returns true if `record` elects a replica that is not known to have all committed records.
bool ElectsUncleanly(const PartitionRegistration& before, const kafka::PartitionChangeRecord& record) {
  constexpr auto kRecovering = metadata::LeaderRecoveryState::kRecovering;
  const NodeId leader(record.leader);
  if (record.leader < 0 || leader == before.leader) return false;
  if (NeedsUncleanRecovery(before)) return true;
  // A leader that completes a reassignment can hand over to a replica that joins the ISR in the same record.
  const bool recovers = record.leader_recovery_state == static_cast<int8_t>(kRecovering) ||
                        (record.leader_recovery_state < 0 && before.leader_recovery_state == kRecovering);
  return recovers && !before.InIsr(leader) && !Contains(before.elr, leader);
}

const LeaderlessLog* ReportedLog(const DecisionContext& context, const PartitionView& partition, NodeId id) {
  const metadata::BrokerRegistration* broker = context.image.cluster.Broker(id);
  return broker == nullptr ? nullptr : context.log_reports.Find(*broker, partition);
}

// Only the topic's own setting counts, because the defaults can differ between the brokers.
bool FlushesEveryRecord(const MetadataImage& image, const TopicImage& topic) {
  const metadata::ConfigMap& config = image.configs.Topic(topic.name);
  const auto entry = config.find("flush.messages");
  return entry != config.end() && entry->second == "1";
}

// Returns true if `elected` may have won only because the epoch of its last batch is damaged, which no checksum would
// reveal. `other` has then committed records at those offsets.
bool MayOutvoteWrongly(const LeaderlessLog* elected, const LeaderlessLog* other) {
  return elected != nullptr && other != nullptr && !elected->was_in_sync && elected->lone_batch_offset >= 0 &&
         other->last_batch_epoch < elected->last_batch_epoch &&
         other->log_end_offset > elected->lone_batch_offset;
}

// Returns why the election of `leader` may lose committed records, or nothing if it cannot.
std::optional<LossCause> CauseOfLoss(const DecisionContext& context, const PartitionView& partition,
                                     NodeId leader) {
  const PartitionRegistration& state = partition.state;
  if (state.leader != kNoNode) return LossCause::kIncompleteLeader;
  const LogComparison logs = CompareLogs(context, partition);
  if (!logs.awaited.empty() || !Contains(logs.best, leader)) return LossCause::kIncompleteLeader;
  // The leader has the best remaining log. It lacks records only if all replicas that had them were damaged.
  const Replicas& last_complete = state.isr.empty() ? state.last_known_elr : state.isr;
  int32_t incomplete = 0, lost_power = 0, unflushed = 0;
  bool may_be_complete = false;
  for (const NodeId id : state.replicas) {
    const metadata::BrokerRegistration* broker = context.image.cluster.Broker(id);
    const LeaderlessLog* log = ReportedLog(context, partition, id);
    if (log == nullptr ? broker == nullptr || !context.log_reports.CannotReport(*broker)
                       : log->incomplete || log->log_end_offset < 0) {
      ++incomplete;
      // A power failure explains a torn log, and has then taken only its newest records.
      may_be_complete = may_be_complete || (log != nullptr && log->lost_power);
    } else if (log == nullptr ? Contains(last_complete, id) : ProvesCompleteness(*log)) {
      if (MayOutvoteWrongly(ReportedLog(context, partition, leader), log)) return LossCause::kUnconfirmed;
      return std::nullopt;
    } else if (log != nullptr) {
      // After a power failure or a recovery of the quorum, a broker cannot know whether its replica is complete.
      may_be_complete = may_be_complete || Contains(last_complete, id) || log->was_in_sync;
      if (log->lost_power) ++lost_power;
      if (log->lost_power && !log->flushed) ++unflushed;
    }
  }
  // A power failure counts even for a log that looks idle, because unflushed records can vanish without a trace.
  if (incomplete == 0 && FlushesEveryRecord(context.image, partition.topic)) lost_power = unflushed;
  // Each committed record was on at least min.insync.replicas replicas. Without eligible leader replicas, that holds
  // only for records with acks=all, which are those that the guarantee covers.
  if (incomplete + lost_power < EffectiveMinIsr(partition)) return std::nullopt;
  if (may_be_complete || incomplete < EffectiveMinIsr(partition)) return LossCause::kUnconfirmed;
  return LossCause::kIncompleteLeader;
}

// Adds `count` to the entry that counts the losses without room. The entry gets a new id, so that an acknowledgement
// never covers more losses than its sender has seen.
void CountUnlisted(const DecisionContext& context, const std::vector<Loss>& stored, int64_t count,
                   RecordList* records) {
  Loss unlisted{.cause = LossCause::kNotListed, .time_ms = context.wall_ms, .count = count};
  for (const Loss& earlier : stored) {
    if (earlier.cause != LossCause::kNotListed) continue;
    if (!earlier.acknowledged()) unlisted.count += earlier.count;
    records->push_back(StoredLossChange(earlier.id, std::nullopt));
  }
  records->push_back(StoredLossChange(LossIdOf(unlisted), FormatLoss(unlisted)));
}

}  // namespace

void AppendLosses(const DecisionContext& context, std::vector<Loss> losses, RecordList* records) {
  if (losses.empty()) return;
  const std::vector<Loss> stored = metadata::LossesIn(context.image);
  std::map<std::string, const Loss*> known;
  std::vector<const Loss*> removable;  // The oldest acknowledgement is last.
  int64_t room = kafka::kMaxLosses, unlisted = 0;
  for (const Loss& loss : stored) {
    known[loss.id] = &loss;
    if (loss.cause == LossCause::kNotListed) continue;
    --room;
    if (loss.acknowledged()) removable.push_back(&loss);
  }
  std::ranges::stable_sort(removable, std::greater<>(), &Loss::acknowledged_ms);
  for (Loss& loss : losses) {
    if (loss.cause == LossCause::kNotListed || kafka::HasDisposableRecords(loss.topic)) continue;
    loss.count = 1;
    loss.acknowledged_ms = 0;
    if (loss.time_ms <= 0) loss.time_ms = context.wall_ms;
    const std::string id = LossIdOf(loss);
    if (const auto [entry, is_new] = known.try_emplace(id, nullptr); !is_new) {
      const Loss* earlier = std::exchange(entry->second, nullptr);
      if (earlier == nullptr || !loss.can_be_narrowed() || loss.first_offset <= earlier->first_offset)
        continue;
      Loss narrowed = *earlier;
      narrowed.first_offset = loss.first_offset;
      records->push_back(StoredLossChange(id, FormatLoss(narrowed)));
      continue;
    }
    log::Error("controller", "{}", DescribeLoss(loss));
    DoubtProducers(context.image, loss.topic, PartitionIndex(loss.partition), records);
    if (loss.cause == LossCause::kUnconfirmed && room + std::ssize(removable) <= kafka::kMaxLosses / 2) {
      ++unlisted;
      continue;
    }
    if (room <= 0 && !removable.empty()) {
      records->push_back(StoredLossChange(removable.back()->id, std::nullopt));
      known[removable.back()->id] = nullptr;
      removable.pop_back();
      ++room;
    }
    if (room <= 0) {
      ++unlisted;
      continue;
    }
    --room;
    records->push_back(StoredLossChange(id, FormatLoss(loss)));
  }
  if (unlisted > 0) CountUnlisted(context, stored, unlisted, records);
}

std::vector<Loss> LossesOfElections(const DecisionContext& context, const RecordList& records) {
  std::vector<Loss> losses;
  for (const VersionedRecord& each : records) {
    const auto* record = std::get_if<kafka::PartitionChangeRecord>(&each.record);
    if (record == nullptr || record->leader < 0) continue;
    const PartitionIndex index(record->partition_id);
    const TopicImage* topic = context.image.topics.Find(record->topic_id);
    const PartitionRegistration* before = topic == nullptr ? nullptr : topic->Partition(index);
    if (before == nullptr || before->replicas.size() == 1 || !ElectsUncleanly(*before, *record)) continue;
    const PartitionView partition{*topic, index, *before, ElectionSettingsOf(context, *topic)};
    const std::optional<LossCause> cause = CauseOfLoss(context, partition, NodeId(record->leader));
    if (!cause) continue;
    const LeaderlessLog* elected = ReportedLog(context, partition, NodeId(record->leader));
    losses.push_back({.topic = topic->name,
                      .topic_id = topic->id,
                      .partition = index.value(),
                      .cause = *cause,
                      .first_offset = elected == nullptr ? -1 : elected->log_end_offset,
                      .leader_epoch = before->leader_epoch.value()});
  }
  return losses;
}

void AppendDoubtsOfElections(const MetadataImage& image, const RecordList& decided, RecordList* records) {
  const TopicImage* topic = image.topics.Find(kafka::kTransactionStateTopic);
  if (topic == nullptr) return;
  for (const VersionedRecord& each : decided) {
    const auto* record = std::get_if<kafka::PartitionChangeRecord>(&each.record);
    if (record == nullptr || image.topics.Find(record->topic_id) != topic) continue;
    const PartitionIndex index(record->partition_id);
    const PartitionRegistration* before = topic->Partition(index);
    if (before != nullptr && ElectsUncleanly(*before, *record))
      DoubtProducers(image, topic->name, index, records);
  }
}

ApiError AcknowledgeLoss(const DecisionContext& context, const std::string& id, RecordList* records) {
  const metadata::ConfigMap& entries = metadata::LossEntries(context.image);
  const auto entry = entries.find(id);
  if (entry == entries.end()) {
    return ApiError(ErrorCode::kInvalidConfig, "There is no loss with this id. List the losses again.");
  }
  Loss loss = kafka::ParseLoss(entry->second);
  if (loss.acknowledged()) return ApiError();
  loss.acknowledged_ms = std::max<int64_t>(context.wall_ms, 1);
  records->push_back(LossChange(id, FormatLoss(loss)));
  return ApiError();
}

}  // namespace dohle::controller
