#include "broker/archive/rounds/round.h"

#include <algorithm>
#include <utility>

#include "absl/functional/function_ref.h"
#include "lib/base/check.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::archive {
namespace {

// The controller waits this long for the brokers' reports in the steps in which no coordinator is paused.
constexpr absl::Duration kResponseLimit = absl::Seconds(1);
constexpr int32_t kMaxUploadLimitMs = 32'000;
// A broker counts as slow if it has forced a longer pause of the coordinators in this many rounds in a row.
constexpr int kLongPausesOfSlowBroker = 3;
// Slow brokers take part in only one out of this many rounds. With the default interval, that still yields
// two complete restore points a minute.
constexpr int kSlowBrokerPeriod = 6;

// Visits the partitions that a complete point covers.
void ForEachCovered(const metadata::MetadataImage& image,
                    absl::FunctionRef<void(NodeId leader, const LedPartition&)> visit) {
  for (const auto& [id, topic] : image.topics.by_id) {
    if (topic.name == kafka::kTransactionStateTopic) continue;
    for (const auto& [index, partition] : topic.partitions)
      visit(partition.leader, {{id, index}, partition.leader_epoch});
  }
}

// Returns the partition if `broker` leads it, or else null.
const metadata::PartitionRegistration* LedBy(const metadata::MetadataImage& image, NodeId broker,
                                             const PartitionId& id) {
  const metadata::TopicImage* topic = image.topics.Find(id.topic_id);
  const metadata::PartitionRegistration* partition = topic == nullptr ? nullptr : topic->Partition(id.index);
  return partition != nullptr && partition->leader == broker ? partition : nullptr;
}

}  // namespace

Round::Round(uint64_t id, const metadata::MetadataImage& image, RoundPacing& pacing, env::MonotonicTime now)
    : pacing_(pacing), command_{.cut = id} {
  for (const auto& [broker, registration] : image.cluster.brokers) {
    if (!registration.fenced) members_.try_emplace(broker);
  }
  const auto is_slow = [&](const auto& entry) {
    return pacing.long_pauses[entry.first] >= kLongPausesOfSlowBroker;
  };
  // Leave the slow brokers out only if they are at most half of all brokers. Otherwise the whole cluster is
  // overloaded, and a restore point without them would be of little use.
  const bool few_are_slow = 2 * std::ranges::count_if(members_, is_slow) <= std::ssize(members_);
  if (++pacing.rounds % kSlowBrokerPeriod != 0 && few_are_slow) std::erase_if(members_, is_slow);
  Begin(RoundStep::kPrepare, now + kResponseLimit);
  Advance(now);
}

void Round::Begin(RoundStep step, env::MonotonicTime deadline) {
  command_.step = step;
  deadline_ = deadline;
  for (auto& [broker, member] : members_) member.reported = false;
}

std::optional<RoundCommand> Round::CommandFor(NodeId broker, RoundStep reported) const {
  const auto found = members_.find(broker);
  if (found == members_.end()) {
    // This broker is no longer part of the round, because it was too late. If it has paused its coordinators,
    // send it an idle command, so that it resumes them before its time limit.
    if (reported == RoundStep::kPause || reported == RoundStep::kSample) return RoundCommand();
    return std::nullopt;
  }
  if (found->second.reported) return std::nullopt;
  RoundCommand command = command_;
  command.leadership_digest = found->second.leadership_digest;
  return command;
}

bool Round::OnReport(RoundReport report, env::MonotonicTime now) {
  const auto found = members_.find(report.broker);
  if (found == members_.end() || report.cut != command_.cut || report.step != command_.step) return false;
  Member& member = found->second;
  if (member.reported) return false;
  report.failed |= report.step != RoundStep::kPrepare && report.process != member.last.process;
  if (report.step == RoundStep::kPause) member.committing = std::exchange(report.shards, {});
  if (report.sampled) std::ranges::sort(*report.sampled);
  member.last = std::move(report);
  member.reported = true;
  return Advance(now);
}

bool Round::Advance(env::MonotonicTime now) {
  const auto has_reported = [](const auto& entry) { return entry.second.reported; };
  bool ended = false;
  while (deadline_ && (now >= *deadline_ || std::ranges::all_of(members_, has_reported))) {
    EndStep(now);
    ended = true;
  }
  return ended;
}

void Round::EndStep(env::MonotonicTime now) {
  using enum RoundStep;
  DOHLE_CHECK(deadline_.has_value() && attempt_ < std::size(kPauseLimitsMs));
  const auto missed = [](const auto& entry) { return !entry.second.reported || entry.second.last.failed; };
  const bool is_void =
      command_.step != kPrepare && command_.step != kUpload && std::ranges::any_of(members_, missed);
  if (is_void && attempt_ + 1 < std::size(kPauseLimitsMs)) {
    const bool lengthens = kPauseLimitsMs[++attempt_] > kPauseLimitsMs[0];
    for (const auto& entry : members_) {
      if (lengthens && missed(entry) && laggards_.insert(entry.first).second)
        ++pacing_.long_pauses[entry.first];
    }
    ++command_.cut;
    return Begin(kPrepare, now + kResponseLimit);
  }
  std::erase_if(members_, missed);
  // The steps kPause and kSample each get two fifths of the allowed pause. The last fifth is left for the
  // command to resume to reach the brokers.
  const absl::Duration two_fifths = absl::Milliseconds(kPauseLimitsMs[attempt_]) * 2 / 5;
  switch (command_.step) {
    case kPrepare:
      command_.limit_ms = kPauseLimitsMs[attempt_];
      paused_at_ = now;
      return Begin(kPause, now + two_fifths);
    case kPause:
      return Begin(kSample, *deadline_ + two_fifths);
    case kSample:
      return Begin(kResume, now + kResponseLimit);
    case kResume:
      for (const auto& [broker, member] : members_) {
        if (!laggards_.contains(broker)) pacing_.long_pauses.erase(broker);
      }
      break;
    default:
      uploads_were_quick_ =
          *deadline_ - now > kResponseLimit + absl::Milliseconds(command_.limit_ms - kMinUploadLimitMs);
  }
  deadline_.reset();
}

void Round::BeginUpload(metadata::ImagePtr image, int64_t catalog_sequence, env::MonotonicTime now) {
  DOHLE_CHECK(!deadline_ && command_.step == RoundStep::kResume && image != nullptr);
  image_ = std::move(image);
  ForEachCovered(*image_, [&](NodeId leader, const LedPartition& led) {
    if (const auto found = members_.find(leader); found != members_.end())
      found->second.leadership_digest += Digest(led);
  });
  if (const metadata::TopicImage* topic = image_->topics.Find(kafka::kTransactionStateTopic)) {
    for (const auto& [broker, member] : members_) {
      for (const coordinator::ShardProducers& shard : member.committing) {
        const auto* partition = LedBy(*image_, broker, {topic->id, shard.shard});
        if (partition == nullptr || partition->leader_epoch != shard.leader_epoch) continue;
        known_shards_.insert(shard.shard);
        committing_.insert(shard.producers.begin(), shard.producers.end());
      }
    }
    command_.transactions_unknown = known_shards_.size() < topic->partitions.size();
  }
  command_.catalog_sequence = catalog_sequence;
  command_.limit_ms = pacing_.upload_limit_ms;
  Begin(RoundStep::kUpload, now + (absl::Milliseconds(command_.limit_ms) + kResponseLimit));
  Advance(now);
}

// A producer id always belongs to the same partition of __transaction_state. It therefore does not matter
// which broker has listed a producer, or at which time.
std::set<ProducerId> Round::KnownProducers() const {
  std::set<ProducerId> known = committing_;
  for (const auto& [broker, member] : members_) {
    for (const coordinator::ShardProducers& shard : member.last.shards) {
      if (known_shards_.contains(shard.shard)) known.insert(shard.producers.begin(), shard.producers.end());
    }
  }
  return known;
}

std::map<PartitionId, StaleCause> Round::FindStale() const {
  std::map<PartitionId, StaleCause> stale;
  for (const auto& [id, topic] : image_->topics.by_id) {
    if (!image_->configs.Topic(topic.name).contains(kafka::kRestoreSourceProperty)) continue;
    for (const auto& [index, partition] : topic.partitions) stale[{id, index}] = StaleCause::kRestoring;
  }
  ForEachCovered(*image_, [&](NodeId leader, const LedPartition& led) {
    const auto found = members_.find(leader);
    if (found == members_.end()) {
      stale.emplace(led.partition, leader == kNoNode ? StaleCause::kOffline : StaleCause::kBrokerSilent);
    } else if (const auto& sampled = found->second.last.sampled;
               sampled && !std::ranges::binary_search(*sampled, led)) {
      stale.emplace(led.partition, StaleCause::kLeaderChanging);
    }
  });
  const std::set<ProducerId> known = KnownProducers();
  const auto is_known = [&](ProducerId producer) { return known.contains(producer); };
  for (const auto& [broker, member] : members_) {
    for (const StalePartition& entry : member.last.stale) {
      if (LedBy(*image_, broker, entry.partition) == nullptr) continue;
      stale.emplace(entry.partition, entry.cause);
      // The broker's cause kRestoring overrides any other. Even if the topic's restore has ended since the
      // offsets were sampled, it may have imported the groups' offsets after that, so the restore point could
      // lack them.
      if (entry.cause == StaleCause::kRestoring) stale[entry.partition] = entry.cause;
    }
    for (const PartitionProducers& entry : member.last.transactions) {
      if (LedBy(*image_, broker, entry.partition) != nullptr &&
          !std::ranges::all_of(entry.producers, is_known))
        stale.emplace(entry.partition, StaleCause::kTransactionsUnknown);
    }
  }
  return stale;
}

void Round::Finish(RoundCommit& result) {
  DOHLE_CHECK(!deadline_ && command_.step == RoundStep::kUpload);
  result.point.committing.assign(committing_.begin(), committing_.end());
  std::map<PartitionId, StaleCause> stale = FindStale();
  bool protects_new_records = false;
  for (auto& [broker, member] : members_) {
    for (BackupChange& change : member.last.changes) {
      const auto* partition = LedBy(*image_, broker, change.partition);
      if (partition == nullptr) continue;
      if (partition->leader_epoch != change.leader_epoch) {
        stale[change.partition] = StaleCause::kLeaderChanging;
        continue;
      }
      protects_new_records |= !stale.contains(change.partition);
      result.changes.push_back({broker, std::move(change)});
    }
  }
  for (const auto& [partition, cause] : stale) result.point.stale.push_back({partition, cause});

  // Adjust the time limit for the uploads of the next round. If uploads are unfinished and no partition's new
  // records were covered, the store is slow, and the limit is doubled. If some partitions were covered, the
  // limit returns to its minimum, so that one slow broker does not delay the restore points of the others.
  const bool unfinished =
      std::ranges::count(result.point.stale, StaleCause::kUploading, &StalePartition::cause) > 0;
  if (uploads_were_quick_ || (unfinished && protects_new_records)) {
    pacing_.upload_limit_ms = kMinUploadLimitMs;
  } else if (unfinished) {
    pacing_.upload_limit_ms = std::min(2 * pacing_.upload_limit_ms, kMaxUploadLimitMs);
  }
}

}  // namespace dohle::archive
