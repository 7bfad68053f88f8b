#include "tests/product/promises/link_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "tests/product/promises/checker.h"

namespace dohle::product::promises {
namespace {

// A leader deletes an expired record within this time, which covers the rest of its segment and the interval of checks.
constexpr int64_t kMaxRetentionDelayMs = 60'000;

bool AnyOverlaps(const std::vector<Period>& periods, int64_t from_ms, int64_t until_ms) {
  return std::ranges::any_of(periods, [&](const Period& period) {
    return period.from_ms <= until_ms && from_ms <= period.until_ms;
  });
}

// Returns whether `log` has a later record of the same key as the one at `offset` that is not known to be aborted.
bool IsSuperseded(const PartitionLog& log, int64_t offset, const std::string& key) {
  return std::any_of(log.records.upper_bound(offset), log.records.end(), [&](const auto& later) {
    return later.second.key == key && (log.committed.contains(later.first) || later.first >= log.stable_end);
  });
}

class LinkChecker {
 public:
  LinkChecker(const History& source, const LinkHistory& history);

  std::vector<std::string> Run();

 private:
  // Returns the end of the part of the standby's log that the link has written.
  int64_t CopiedEnd(const Comparison& pair);
  void CheckCopiedRecords(const Comparison& pair, int64_t end);
  void CheckMissingRecords(const Comparison& pair, int64_t end);
  void CheckEnds(const Comparison& pair, int64_t end);
  void CheckUnchanged(const Comparison& earlier, const Comparison& later);
  void CheckPublishedLag(const LinkSample& sample, const link::TopicStatus& topic);
  void CheckStalls();
  void CheckCause(const link::Problem& problem, int64_t at_ms);
  void CheckMove(const std::string& topic, const GroupMove& move);
  void CheckMovedOffsets();
  void CheckOwnRecords();

  const sim::Transaction& TransactionOf(sim::RecordId id) const {
    return source_.writes.transactions.at(static_cast<size_t>(id.transaction));
  }
  const sim::WrittenRecord& WriteOf(sim::RecordId id) const {
    return TransactionOf(id).records.at(static_cast<size_t>(id.index));
  }
  bool IsOwn(sim::RecordId id) const { return id.tracked() && source_.IsSentToStandby(WriteOf(id)); }
  // Returns whether a fault has destroyed batches of the source's partition by `ms`, or has made it set some aside.
  bool SourceHasLost(const TopicPartition& partition, int64_t ms) const;
  // Returns the topic's promotion if it has happened by `ms`, and otherwise null.
  const link::Promotion* PromotionBy(const std::string& topic, int64_t ms) const;
  // Returns whether a failover may have aborted the transaction of the record at `offset`.
  bool MayBeTorn(const Comparison& pair, int64_t offset, int64_t end) const;
  // Returns the time since the record's retention has ended, which is negative while it lasts.
  int64_t ExpiredForMs(const Comparison& pair, const LoggedRecord& record) const {
    return pair.source.read_ms - record.timestamp_ms - source_.topics.at(pair.partition.topic).retention_ms;
  }
  // Counts the records that the source had acknowledged before `ms`, and that lie at or beyond `end`.
  int64_t CountBeyond(const TopicPartition& partition, int64_t end, int64_t ms) const;

  void Violate(std::string_view rule, const std::string& details) {
    if (violated_.insert(rule).second) violations_.push_back(fmt::format("{}: {}.", rule, details));
  }
  std::string Time(int64_t ms) const {
    return fmt::format("{:.1f}s", static_cast<double>(ms - source_.began_ms) / 1000);
  }
  std::string Place(const Comparison& pair, int64_t offset) const {
    return fmt::format(
        "offset {} of {} at {}, when the standby has the offsets {} to {} and the source {} to {}", offset,
        ToString(pair.partition), Time(pair.mirror.read_ms), pair.mirror.start, pair.mirror.end,
        pair.source.start, pair.source.end);
  }

  const History& source_;
  const LinkHistory& h_;
  std::map<TopicPartition, std::vector<const sim::WrittenRecord*>> source_writes_;
  std::set<std::string_view> violated_;
  std::vector<std::string> violations_;
};

LinkChecker::LinkChecker(const History& source, const LinkHistory& history) : source_(source), h_(history) {
  for (const sim::Transaction& transaction : source_.writes.transactions) {
    for (const sim::WrittenRecord& record : transaction.records) {
      if (!source_.IsSentToStandby(record)) source_writes_[record.partition].push_back(&record);
    }
  }
}

bool LinkChecker::SourceHasLost(const TopicPartition& partition, int64_t ms) const {
  if (source_.first_tier_until_ms < ms && source_.set_aside_losses.contains(partition)) return true;
  return std::ranges::any_of(source_.destructions, [&](const Destruction& destruction) {
    return destruction.at_ms <= ms && destruction.first_offsets.contains(partition);
  });
}

const link::Promotion* LinkChecker::PromotionBy(const std::string& topic, int64_t ms) const {
  const auto found = h_.promotions.find(topic);
  return found != h_.promotions.end() && found->second.time_ms <= ms ? &found->second : nullptr;
}

int64_t LinkChecker::CountBeyond(const TopicPartition& partition, int64_t end, int64_t ms) const {
  const auto writes = source_writes_.find(partition);
  if (writes == source_writes_.end() || SourceHasLost(partition, kNever)) return 0;
  return std::ranges::count_if(writes->second, [&](const sim::WrittenRecord* record) {
    return record->offset >= end && record->times.acknowledged_ms < ms;
  });
}

std::string DescribeLogged(const LoggedRecord& record) {
  const std::string_view marker = record.key.ends_with('\1') ? "a commit marker" : "an abort marker";
  return fmt::format("{} of producer {} with epoch {} and timestamp {}",
                     record.marker ? marker : std::string_view("a record"), record.producer_id,
                     record.producer_epoch, record.timestamp_ms);
}

int64_t LinkChecker::CopiedEnd(const Comparison& pair) {
  const link::Promotion* promotion = PromotionBy(pair.partition.topic, kNever);
  int64_t first_own = pair.mirror.end, copied_end = pair.mirror.start;
  for (const auto& [offset, record] : pair.mirror.records) {
    if (record.marker) continue;
    if (IsOwn(record.id)) {
      first_own = std::min(first_own, offset);
    } else {
      copied_end = offset + 1;
    }
  }
  const bool planned = promotion != nullptr && !promotion->failover;
  if (first_own < pair.mirror.end &&
      (promotion == nullptr || first_own < copied_end || (planned && first_own < pair.source.end)))
    Violate("A mirror has accepted a write", Place(pair, first_own));
  if (promotion == nullptr) return pair.mirror.end;
  // The markers after the last copied record may be those of the failover.
  return planned ? std::min(pair.mirror.end, pair.source.end) : copied_end;
}

bool LinkChecker::MayBeTorn(const Comparison& pair, int64_t offset, int64_t end) const {
  const link::Promotion* promotion = PromotionBy(pair.partition.topic, kNever);
  const LoggedRecord& record = pair.mirror.records.at(offset);
  if (promotion == nullptr || !promotion->failover || !record.transactional) return false;
  return std::none_of(pair.mirror.records.upper_bound(offset), pair.mirror.records.lower_bound(end),
                      [&](const auto& later) {
                        return later.second.marker && later.second.producer_id == record.producer_id;
                      });
}

void LinkChecker::CheckCopiedRecords(const Comparison& pair, int64_t end) {
  const bool lost = SourceHasLost(pair.partition, pair.source.read_ms + kMaxPauseMs);
  const bool compacted = source_.topics.at(pair.partition.topic).compacted;
  // A topic that was promoted no longer follows the source.
  const bool must_match = !lost || (pair.settled && !PromotionBy(pair.partition.topic, kNever));
  std::string difference;  // It describes the latest record that differs, if there is one.
  for (const auto& [offset, record] : pair.mirror.records) {
    if (offset >= end) break;
    const bool committed = pair.mirror.committed.contains(offset);
    if (committed && record.id.tracked() &&
        TransactionOf(record.id).commit == sim::CommitState::kNotRequested)
      Violate("A mirror serves an aborted record", Place(pair, offset));
    if (offset < pair.source.start || offset >= pair.source.end) continue;
    const auto original = pair.source.records.find(offset);
    if (original == pair.source.records.end()) {
      if (lost) continue;
      if (!compacted) Violate("A mirror has a record that its source lacks", Place(pair, offset));
      if (end >= pair.source.end && committed && !record.tombstone &&
          !IsSuperseded(pair.mirror, offset, record.key))
        Violate("A mirror keeps a deleted record", Place(pair, offset));
    } else if (original->second != record) {
      // The source replaces a lost marker by one with another timestamp, whereas the mirror keeps the original.
      if (lost && record.marker && original->second.marker &&
          original->second.producer_id == record.producer_id)
        continue;
      difference = fmt::format("at offset {}, the mirror has {} and the source has {}", offset,
                               DescribeLogged(record), DescribeLogged(original->second));
      if (must_match) Violate("A mirror differs from its source", Place(pair, offset));
    } else if (!difference.empty() && !record.marker) {
      Violate("A mirror mixes two versions of its source", Place(pair, offset) + ", although " + difference);
    } else if (offset < std::min(pair.mirror.stable_end, pair.source.stable_end) && must_match &&
               committed != pair.source.committed.contains(offset) &&
               (committed || !MayBeTorn(pair, offset, end))) {
      Violate("A transaction has another outcome in a mirror", Place(pair, offset));
    }
  }
}

void LinkChecker::CheckMissingRecords(const Comparison& pair, int64_t end) {
  if (!pair.settled && SourceHasLost(pair.partition, pair.source.read_ms + kMaxPauseMs)) return;
  const bool compacted = source_.topics.at(pair.partition.topic).compacted;
  for (const auto& [offset, record] : pair.source.records) {
    if (offset >= end) break;
    if (pair.mirror.records.contains(offset)) continue;
    // The source's start offset can fall when its leader changes, and a promoted topic has its own retention. Even a
    // healthy source raises that offset again only when its new leader applies the retention.
    const link::Promotion* promotion = PromotionBy(pair.partition.topic, pair.source.read_ms);
    const int64_t expired_ms = ExpiredForMs(pair, record);
    if (offset < pair.mirror.start && expired_ms >= 0 &&
        (!pair.settled || promotion != nullptr || expired_ms <= kMaxRetentionDelayMs))
      continue;
    // Once retention has removed all copied records, `end` also covers offsets that were written after a failover.
    if (promotion != nullptr && promotion->failover && record.timestamp_ms > promotion->time_ms) continue;
    if (compacted && (record.tombstone || !pair.source.committed.contains(offset) ||
                      IsSuperseded(pair.source, offset, record.key)))
      continue;
    Violate("A mirror lacks a record", Place(pair, offset));
  }
}

void LinkChecker::CheckEnds(const Comparison& pair, int64_t end) {
  if (!pair.settled) return;
  const link::Promotion* promotion = PromotionBy(pair.partition.topic, pair.mirror.read_ms);
  const bool failover = promotion != nullptr && promotion->failover;
  if (!failover && end > pair.source.end) Violate("A mirror is longer than its source", Place(pair, end));
  if (promotion != nullptr && !failover && end < pair.source.end)
    Violate("A promotion has not waited for a record", Place(pair, end));
  if (!pair.last) return;
  if (promotion == nullptr && end < pair.source.end) Violate("A mirror does not catch up", Place(pair, end));
  if (promotion != nullptr && pair.mirror.stable_end < pair.mirror.end)
    Violate("A transaction stays open after a promotion", Place(pair, pair.mirror.stable_end));
  if (!failover) return;
  // The tool shows this time before a failover. Compaction and retention may have removed the last copied records.
  int64_t complete_ms = -1;
  for (const LinkSample& sample : h_.samples) {
    const auto topic =
        std::ranges::find(sample.status.topics, pair.partition.topic, &link::TopicStatus::name);
    if (topic != sample.status.topics.end() && topic->phase == link::Phase::kCopying)
      complete_ms = topic->complete_ms;
  }
  if (!source_.topics.at(pair.partition.topic).compacted &&
      CountBeyond(pair.partition, end, complete_ms - kLagSlackMs) > 0)
    Violate("A failover has lost more than the status has shown",
            fmt::format("everything before {} had arrived, but not {}", Time(complete_ms), Place(pair, end)));
}

void LinkChecker::CheckUnchanged(const Comparison& earlier, const Comparison& later) {
  if (earlier.mirror_id != later.mirror_id ||
      AnyOverlaps(h_.setbacks, earlier.mirror.read_ms, later.source.read_ms))
    return;
  if (later.mirror.end < earlier.mirror.end) Violate("A mirror has changed", Place(later, later.mirror.end));
  for (const auto& [offset, record] : earlier.mirror.records) {
    const auto found = later.mirror.records.find(offset);
    if (found != later.mirror.records.end() && found->second != record)
      Violate("A mirror has changed", Place(later, offset));
  }
}

void LinkChecker::CheckPublishedLag(const LinkSample& sample, const link::TopicStatus& topic) {
  if (topic.phase == link::Phase::kPromoted ||
      AnyOverlaps(h_.setbacks, sample.at_ms, sample.at_ms + kMaxPauseMs))
    return;
  const int64_t complete_ms =
      std::max(topic.complete_ms, topic.lag_ms < 0 ? -1 : sample.at_ms - topic.lag_ms);
  int64_t old_records = 0;
  for (const auto& [partition, end] : sample.ends) {
    if (partition.topic != topic.name) continue;
    old_records += CountBeyond(partition, end, sample.at_ms - kMaxLagAgeMs);
    if (CountBeyond(partition, end, complete_ms - kLagSlackMs) == 0) continue;
    Violate("The published lag in seconds is too low",
            fmt::format("at {}, the status has the lag {} ms and calls {} complete, but {} ends at {}",
                        Time(sample.at_ms), topic.lag_ms, Time(complete_ms), ToString(partition), end));
  }
  if (topic.lag_records >= 0 && topic.lag_records < old_records)
    Violate("The published lag in records is too low",
            fmt::format("at {}, {} lacks {} old records, but has the lag {}", Time(sample.at_ms), topic.name,
                        old_records, topic.lag_records));
}

void LinkChecker::CheckStalls() {
  struct Stall {
    int64_t end = 0;
    int64_t since_ms = 0;
  };
  std::map<TopicPartition, Stall> stalls;
  int64_t unreported_since_ms = kNever, previous_ms = 0;
  for (const LinkSample& sample : h_.samples) {
    // The status was unavailable if two samples are far apart.
    const bool gap = sample.at_ms - std::exchange(previous_ms, sample.at_ms) > kMaxPauseMs;
    const bool has_problem = !sample.status.problems.empty();
    unreported_since_ms =
        has_problem && sample.claims_health && !gap ? std::min(unreported_since_ms, sample.at_ms) : kNever;
    if (sample.at_ms - unreported_since_ms > kMaxUnreportedStallMs)
      Violate("The condition hides a problem of the link",
              fmt::format("from {} on: {}", Time(unreported_since_ms), sample.status.problems[0].message));
    if (has_problem || gap || AnyOverlaps(h_.setbacks, sample.at_ms, sample.at_ms)) stalls.clear();
    for (const auto& [partition, end] : sample.ends) {
      if (has_problem || PromotionBy(partition.topic, sample.at_ms)) continue;
      Stall& stall = stalls.try_emplace(partition, Stall{end, sample.at_ms}).first->second;
      if (stall.end != end || CountBeyond(partition, end, sample.at_ms) == 0) stall = {end, sample.at_ms};
      if (sample.at_ms - stall.since_ms > kMaxUnreportedStallMs)
        Violate(
            "The status hides a stalled mirror",
            fmt::format("{} stays at offset {} from {} on", ToString(partition), end, Time(stall.since_ms)));
    }
  }
}

void LinkChecker::CheckCause(const link::Problem& problem, int64_t at_ms) {
  using enum link::Reason;
  if (!problem.topic.empty() && !source_.topics.contains(problem.topic)) return;
  const int64_t until_ms = at_ms + kMaxPauseMs;
  bool founded = true;
  if (problem.reason == kTopicTruncated) {
    founded = SourceHasLost({problem.topic, PartitionIndex(problem.partition)}, until_ms);
  } else if (problem.reason == kMissedTombstones) {
    founded = AnyOverlaps(h_.outages, 0, until_ms);
  } else if (problem.reason == kTopicRecreated || problem.reason == kCorruptBatch) {
    founded = !source_.disturbances.empty();
  } else if (problem.reason == kSourceWritten) {
    const link::Promotion* promotion = PromotionBy(problem.topic, until_ms);
    founded = promotion != nullptr && promotion->failover;
  }
  if (!founded) Violate("A problem has no cause", fmt::format("at {}: {}", Time(at_ms), problem.message));
}

void LinkChecker::CheckMove(const std::string& topic, const GroupMove& move) {
  if (move.started_ms == kNever) return;
  const Group &before = source_.groups.at(topic), &after = h_.standby.groups.at(topic);
  const auto left_at = [&](const TopicPartition& partition) {
    const int32_t index = partition.partition.value();
    return move.left_at && move.left_at->contains(index) ? move.left_at->at(index) : -1;
  };
  const link::Promotion* promotion = PromotionBy(topic, move.started_ms);
  for (const auto& [id, received_ms] : after.received_ms) {
    if (!id.tracked() || IsOwn(id)) continue;
    const sim::WrittenRecord& record = WriteOf(id);
    if (record.offset < 0 || record.offset >= left_at(record.partition) ||
        SourceHasLost(record.partition, kNever))
      continue;
    const link::Promotion* later = PromotionBy(topic, received_ms);
    if (later != nullptr && later->failover) continue;
    if (promotion == nullptr && AnyOverlaps(h_.outages, move.stopped_ms, received_ms)) continue;
    Violate(
        "A group has repeated a record after its move",
        fmt::format("{} has left {} at offset {}, but has received offset {} at {}", topic,
                    ToString(record.partition), left_at(record.partition), record.offset, Time(received_ms)));
  }
  // The source may have made the group skip records, which the checker of the source judges.
  if (!move.left_at && (!source_.destructions.empty() || !before.resets.empty())) return;
  for (const Comparison& pair : h_.comparisons) {
    if (!pair.last || pair.partition.topic != topic) continue;
    for (const int64_t offset : pair.mirror.committed) {
      const sim::RecordId id = pair.mirror.records.at(offset).id;
      if (offset < left_at(pair.partition) || !id.tracked() || WriteOf(id).times.sent_ms < before.from_ms ||
          before.received_ms.contains(id) || after.received_ms.contains(id))
        continue;
      Violate("A group has skipped a record in its move",
              fmt::format("{} has left at offset {}, and has not received {}", topic, left_at(pair.partition),
                          Place(pair, offset)));
    }
  }
  for (const auto& [index, offset] : move.last_on_source) {
    const TopicPartition partition{topic, PartitionIndex(index)};
    // The brokers advance the start offset of a share group with the retention, and they give a group an offset
    // in a new partition.
    if (left_at(partition) >= 0 && !before.is_share_group && source_.destructions.empty() &&
        offset != left_at(partition))
      Violate("The link has changed the source",
              fmt::format("the offset of the group in {} went from {} to {}", ToString(partition),
                          left_at(partition), offset));
  }
}

void LinkChecker::CheckMovedOffsets() {
  std::map<TopicPartition, int64_t> highest;
  for (const LinkSample& sample : h_.samples) {
    if (AnyOverlaps(h_.setbacks, sample.at_ms, sample.at_ms + kMaxPauseMs)) {
      highest.clear();
      continue;
    }
    for (const auto& [partition, offset] : sample.committed) {
      int64_t& known = highest.try_emplace(partition, offset).first->second;
      if (offset < known)
        Violate("A group has gone back after its move",
                fmt::format("its offset in {} fell from {} to {} at {}", ToString(partition), known, offset,
                            Time(sample.at_ms)));
      known = std::max(known, offset);
    }
  }
}

void LinkChecker::CheckOwnRecords() {
  History own = h_.standby;
  own.is_standby = true;
  own.may_suspect_losses = true;  // The fault model follows only the source.
  own.began_ms = source_.began_ms;
  own.writes = source_.writes;
  own.producers_moved_ms = source_.producers_moved_ms;
  for (const auto& [name, settings] : source_.topics) own.topics[name] = settings;
  for (Scan& scan : own.scans)
    std::erase_if(scan.records, [this](const ServedRecord& record) { return !IsOwn(record.id); });
  for (const std::string& violation : Judge(own).violations)
    violations_.push_back("On the standby: " + violation);
}

std::vector<std::string> LinkChecker::Run() {
  std::map<TopicPartition, const Comparison*> latest;
  for (const Comparison& pair : h_.comparisons) {
    const int64_t end = CopiedEnd(pair);
    CheckCopiedRecords(pair, end);
    CheckMissingRecords(pair, end);
    CheckEnds(pair, end);
    if (const Comparison* earlier = std::exchange(latest[pair.partition], &pair))
      CheckUnchanged(*earlier, pair);
  }
  for (const LinkSample& sample : h_.samples) {
    for (const link::TopicStatus& topic : sample.status.topics) CheckPublishedLag(sample, topic);
    for (const link::Problem& problem : sample.status.problems) CheckCause(problem, sample.at_ms);
  }
  CheckStalls();
  for (const auto& [topic, move] : h_.moves) CheckMove(topic, move);
  CheckMovedOffsets();
  CheckOwnRecords();
  return std::move(violations_);
}

}  // namespace

std::vector<std::string> JudgeLink(const History& source, const LinkHistory& history) {
  return LinkChecker(source, history).Run();
}

}  // namespace dohle::product::promises
