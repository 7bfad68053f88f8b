#include "tests/product/promises/checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <span>
#include <utility>

#include "lib/kafka/internal_topics.h"
#include "tests/product/promises/key_order_checker.h"

namespace dohle::product::promises {
namespace {

using sim::CommitState;
using sim::RecordId;

// One record that a producer has sent.
struct Write {
  RecordId id;
  const sim::Transaction* transaction = nullptr;
  const sim::WrittenRecord* record = nullptr;
  // The later writes of the same key that may be committed, in order. It is empty unless the topic is compacted.
  std::span<Write* const> successors;

  bool may_be_committed() const {
    return transaction->commit == CommitState::kAcknowledged || transaction->commit == CommitState::kUnknown;
  }
  // Returns when the producer learned that the record is committed, or kNever.
  int64_t committed_ms() const { return transaction->commit_times.acknowledged_ms; }
  int64_t sent_ms() const { return record->times.sent_ms; }
};

class Checker {
 public:
  explicit Checker(const History& history);

  Judgement Run();
  // Checks that the group has received its records in time. Returns false if one is missing without an excuse.
  bool CheckDeliveries(const std::string& name, const Group& group);

 private:
  void CheckServed(const Scan& scan);
  void CheckMissing(const Scan& scan);
  void CheckDeadLetters(const std::string& name, const Group& group);
  void CheckWait(const Wait& wait);
  void CheckLag(const LagReading& reading);
  // Accepts that `scan` lacks the record, or reports a violation.
  void JudgeLoss(const Write& write, const Scan& scan);
  // Accepts that a consumer has received the aborted record, or reports a violation with `details`.
  void JudgeAbortedRecord(const Write& write, const std::string& details);
  // Returns the limit under which the record may be missing at `at_ms`, and sets `cause`. The status is not considered.
  std::optional<Limit> ExcuseOf(const Write& write, int64_t at_ms, const Destruction** cause) const;
  // Returns the fault that may have made a group skip the record, or null.
  const Destruction* CauseOfSkip(const Write& write, const Group& group) const;
  // Returns whether the status has shown the loss that `cause` has brought to `partition` by `deadline_ms`.
  bool IsReported(const Destruction& cause, const TopicPartition& partition, int64_t deadline_ms) const;
  // Returns whether the status has shown that one fault could lose records, or a failure of several brokers.
  bool ShowedRisk(const Destruction& cause) const;
  // Returns whether retention or compaction may have removed the record by `at_ms`.
  bool MayBeCleanedUp(const Write& write, int64_t at_ms) const;
  // Returns whether a reset has skipped the record, because retention passed the group's offset during an outage.
  bool FollowsExpiredOffset(const Write& write, const Group& group) const;
  bool IsServedAfter(const Write& write, int64_t ms) const;
  bool IsDisturbed(int64_t from_ms, int64_t until_ms, bool only_operator = false) const;
  // Returns the longest part of this period that one request has waited on a connection that a power cut had ended.
  int64_t TimeoutAfterFaultMs(int64_t from_ms, int64_t until_ms) const;
  void CheckFailure(const Failure& failure);

  // Records a violation, unless `rule` already has one.
  void Violate(std::string_view rule, const std::string& details) {
    if (violated_.insert(rule).second) result_.violations.push_back(fmt::format("{}: {}.", rule, details));
  }
  std::string Time(int64_t ms) const {
    return fmt::format("{:.1f}s", static_cast<double>(ms - h_.began_ms) / 1000);
  }
  std::string Describe(const Write& write) const {
    return fmt::format("the record {} of {} at offset {}, which was sent at {}", sim::ToValue(write.id),
                       ToString(write.record->partition), write.record->offset, Time(write.sent_ms()));
  }

  const History& h_;
  std::map<RecordId, Write> writes_;
  std::map<TopicPartition, std::vector<const Write*>> partitions_;
  std::map<std::pair<TopicPartition, std::string>, std::vector<Write*>>
      keys_;  // Write::successors points into it.
  std::set<std::string_view> violated_;
  Judgement result_;
  const Destruction no_destruction_;  // It is the cause of a record that was only set aside.
};

Checker::Checker(const History& history) : h_(history) {
  int number = 0;
  for (const sim::Transaction& transaction : h_.writes.transactions) {
    int index = 0;
    for (const sim::WrittenRecord& record : transaction.records) {
      const RecordId id{number, index++};
      if (h_.IsSentToStandby(record) != h_.is_standby) continue;
      Write& write = writes_[id] = {id, &transaction, &record};
      partitions_[record.partition].push_back(&write);
      if (!h_.topics.at(record.partition.topic).compacted || !write.may_be_committed()) continue;
      keys_[{record.partition, record.key}].push_back(&write);
    }
    ++number;
  }
  for (const auto& [key, writes] : keys_) {
    for (size_t i = 0; i < writes.size(); ++i) writes[i]->successors = std::span(writes).subspan(i + 1);
  }
}

bool Checker::IsDisturbed(int64_t from_ms, int64_t until_ms, bool only_operator) const {
  return std::ranges::any_of(h_.disturbances, [&](const Disturbance& disturbance) {
    return disturbance.from_ms <= until_ms && from_ms <= disturbance.until_ms &&
           (disturbance.silences_operator || !only_operator);
  });
}

int64_t Checker::TimeoutAfterFaultMs(int64_t from_ms, int64_t until_ms) const {
  int64_t longest_ms = 0;
  for (const int64_t ended_ms : h_.timeouts_after_faults_ms)
    longest_ms =
        std::max(longest_ms, std::min(until_ms, ended_ms) - std::max(from_ms, ended_ms - kMaxPauseMs));
  return longest_ms;
}

bool Checker::IsServedAfter(const Write& write, int64_t ms) const {
  return std::ranges::any_of(h_.scans, [&](const Scan& scan) {
    return scan.began_ms > ms && !scan.point_ms && scan.partition == write.record->partition &&
           std::ranges::any_of(scan.records,
                               [&](const ServedRecord& record) { return record.id == write.id; });
  });
}

bool Checker::MayBeCleanedUp(const Write& write, int64_t at_ms) const {
  const TopicSettings& topic = h_.topics.at(write.record->partition.topic);
  if (!topic.compacted) return at_ms - write.sent_ms() >= topic.retention_ms;
  return write.record->tombstone ||
         (!write.successors.empty() && write.successors.front()->sent_ms() <= at_ms);
}

bool Checker::FollowsExpiredOffset(const Write& write, const Group& group) const {
  const sim::WrittenRecord& record = *write.record;
  if (h_.topics.at(record.partition.topic).compacted) return false;
  for (const OffsetReset& reset : group.resets) {
    if (reset.partition != record.partition || record.offset < reset.from || record.offset >= reset.to ||
        !IsDisturbed(reset.at_ms, reset.at_ms))
      continue;
    const std::vector<const Write*>& writes = partitions_.at(record.partition);
    // The group's offset can belong to a record that its producer has given up, unless another one has replaced it.
    const bool confirmed =
        std::ranges::any_of(writes, [&](const Write* other) { return other->record->offset == reset.from; });
    for (const Write* earlier : writes) {
      const bool unread = earlier->record->offset >= reset.from ||
                          (!confirmed && earlier->record->unconfirmed_offset == reset.from);
      if (unread && MayBeCleanedUp(*earlier, reset.at_ms)) return true;
    }
  }
  return false;
}

// Returns whether `destruction` has hit any partition of `topic`.
bool Hits(const Destruction& destruction, std::string_view topic) {
  return std::ranges::any_of(destruction.first_offsets,
                             [&](const auto& entry) { return entry.first.topic == topic; });
}

std::optional<Limit> Checker::ExcuseOf(const Write& write, int64_t at_ms, const Destruction** cause) const {
  std::optional<Limit> excuse;
  const auto accept = [&](Limit limit, const Destruction& destruction) {
    excuse = limit;
    *cause = &destruction;
  };
  // A new Cluster does not know the archive of the previous one, so it cannot report any later damage there.
  int64_t abandoned_ms = kNever;
  for (const Destruction& destruction : h_.destructions) {
    if (destruction.at_ms > std::min(at_ms, abandoned_ms) || destruction.at_ms < write.sent_ms()) continue;
    if (write.committed_ms() <= destruction.point_ms - kRestorePointSlackMs)
      continue;  // The bucket has a copy.
    if (write.committed_ms() < destruction.durable_ms && write.transaction->transactional_id.empty())
      continue;  // The cluster has given up a durable copy for one that was not.
    if (destruction.records.contains(write.id)) {
      accept(kLastCopyDestroyed, destruction);
      return excuse;
    }
    const auto first = destruction.first_offsets.find(write.record->partition);
    const bool leaves_later_records =
        destruction.in_place || destruction.holes.contains(write.record->partition);
    if (leaves_later_records && first != destruction.first_offsets.end() &&
        first->second <= write.record->offset)
      accept(kBehindDamage, destruction);
    // The markers follow the acknowledgement of a commit, but not by longer than a pause.
    if (!write.transaction->transactional_id.empty() && Hits(destruction, kafka::kTransactionStateTopic) &&
        write.committed_ms() > destruction.at_ms - kMaxPauseMs) {
      accept(kOutcomeDestroyed, destruction);
    }
    for (const int64_t fresh_start_ms : h_.fresh_starts_ms) {
      if (destruction.at_ms <= fresh_start_ms && fresh_start_ms <= at_ms && destruction.point_ms == 0) {
        accept(kTieredWithoutBackup, destruction);
        abandoned_ms = std::min(abandoned_ms, fresh_start_ms);
      }
    }
  }
  if (!excuse && write.committed_ms() >= h_.first_tier_until_ms && h_.kept_records.contains(write.id) &&
      h_.reported_losses.contains(write.record->partition))
    accept(kOnlySetAside, no_destruction_);
  return excuse;
}

bool Checker::IsReported(const Destruction& cause, const TopicPartition& partition,
                         int64_t deadline_ms) const {
  // An internal topic can affect any partition.
  const bool listed = std::ranges::any_of(h_.reported_losses, [&](const TopicPartition& lost) {
    return lost == partition || (kafka::IsInternalTopic(lost.topic) && cause.first_offsets.contains(lost));
  });
  // A status is sampled only when it changes. If it already reports the loss of all volumes, a further fault does
  // not change it, so the earlier sample counts as the report.
  const auto later = std::ranges::upper_bound(h_.statuses, cause.at_ms, {}, &StatusSample::at_ms);
  const auto intervenes = [&](int64_t ms) { return std::prev(later)->at_ms <= ms && ms <= cause.at_ms; };
  if (later != h_.statuses.begin() && std::prev(later)->all_volumes_lost &&
      std::ranges::none_of(h_.fresh_starts_ms, intervenes))
    return true;
  return std::ranges::any_of(h_.statuses, [&](const StatusSample& status) {
    return cause.at_ms <= status.at_ms && status.at_ms <= deadline_ms &&
           (status.all_volumes_lost || (status.records_lost && listed));
  });
}

bool Checker::ShowedRisk(const Destruction& cause) const {
  bool shown = false;
  for (const StatusSample& status : h_.statuses) {
    if (status.at_ms <= cause.at_ms) shown = false;
    if (status.at_ms <= cause.at_ms + kMaxUnreportedLossMs + kStaleStatusMs) shown |= !status.fault_tolerant;
  }
  return shown;
}

void Checker::JudgeLoss(const Write& write, const Scan& scan) {
  const Destruction* cause = nullptr;
  const std::optional<Limit> excuse = ExcuseOf(write, scan.ended_ms, &cause);
  const std::string details = fmt::format("{}, is missing at {} from the offsets {} to {}", Describe(write),
                                          Time(scan.began_ms), scan.start, scan.end);
  if (!excuse) {
    return Violate(
        scan.point_ms ? "A complete restore point lacks a record" : "A record with an intact copy is lost",
        details);
  }
  // A Cluster that is not healthy yet may still be busy with the loss.
  const int64_t deadline_ms = scan.settled ? scan.ended_ms + kMaxUnreportedLossMs : kNever;
  if (IsReported(*cause, scan.partition, deadline_ms)) {
    result_.limits.insert(*excuse);
  } else if ((cause->power_cut || cause->torn_ends.contains(scan.partition)) && ShowedRisk(*cause)) {
    result_.limits.insert(kUnflushedTail);
  } else if (scan.settled || (!scan.point_ms && !IsServedAfter(write, scan.began_ms))) {
    // The record may expire before any scan of a healthy Cluster.
    Violate("A loss is not reported", fmt::format("{}, after the fault at {}", details, Time(cause->at_ms)));
  }
}

// With the protocol from before KIP-890, all transactions of a producer share one epoch. If the coordinator loses the end of
// one transaction, another transaction's commit marker can therefore cover its records.
void Checker::JudgeAbortedRecord(const Write& write, const std::string& details) {
  const TopicPartition& partition = write.record->partition;
  const auto has_lost_outcome = [&](const Destruction& destruction) {
    return Hits(destruction, kafka::kTransactionStateTopic) && write.sent_ms() <= destruction.at_ms &&
           destruction.at_ms <= write.sent_ms() + kMaxPauseMs && IsReported(destruction, partition, kNever);
  };
  if (h_.topics.at(partition.topic).has_old_transactions &&
      std::ranges::any_of(h_.destructions, has_lost_outcome)) {
    result_.limits.insert(kOutcomeDestroyed);
  } else {
    Violate("An aborted record is served", details);
  }
}

void Checker::CheckServed(const Scan& scan) {
  std::set<RecordId> seen;
  for (const ServedRecord& served : scan.records) {
    const auto found = writes_.find(served.id);
    if (found == writes_.end() || found->second.record->partition != scan.partition) {
      Violate("A record was never sent",
              fmt::format("{} has it at offset {}", ToString(scan.partition), served.offset));
      continue;
    }
    const Write& write = found->second;
    const auto details = [&] {
      return fmt::format("{}, is served at offset {} at {}", Describe(write), served.offset,
                         Time(scan.began_ms));
    };
    if (!write.may_be_committed()) JudgeAbortedRecord(write, details());
    const bool repeated = !seen.insert(served.id).second;
    if (!repeated && (write.record->offset < 0 || write.record->offset == served.offset)) continue;
    // A leader that has lost records forgets the sequence numbers, so a retry can be written again.
    const bool retried = std::ranges::any_of(h_.destructions, [&](const Destruction& destruction) {
      return destruction.first_offsets.contains(scan.partition) && write.sent_ms() <= destruction.at_ms &&
             destruction.at_ms <= write.record->times.acknowledged_ms;
    });
    if (!retried) Violate("A record is duplicated or has moved", details());
  }
}

void Checker::CheckMissing(const Scan& scan) {
  std::set<RecordId> served;
  int64_t newest_sent_ms = 0;
  for (const ServedRecord& record : scan.records) {
    served.insert(record.id);
    if (const auto found = writes_.find(record.id); found != writes_.end())
      newest_sent_ms = std::max(newest_sent_ms, found->second.sent_ms());
  }
  const int64_t due_ms = scan.point_ms ? *scan.point_ms - kRestorePointSlackMs : scan.began_ms;
  const auto is_due = [&](const Write& write) {
    // A log that has a later record is no deposed leader's, even if it is shorter than before. The records of a
    // transaction can also lie behind the last stable offset.
    const bool overtaken =
        write.committed_ms() < newest_sent_ms && write.transaction->transactional_id.empty();
    return write.committed_ms() < due_ms && (scan.settled || write.record->offset < scan.end || overtaken);
  };
  for (const Write* write : partitions_[scan.partition]) {
    if (!served.contains(write->id)) {
      const int64_t cleaned_ms = scan.point_ms ? *scan.point_ms + kRestorePointSlackMs : scan.ended_ms;
      if (is_due(*write) && !MayBeCleanedUp(*write, cleaned_ms)) JudgeLoss(*write, scan);
      continue;
    }
    // The newest served record of a key must not have been deleted or replaced.
    if (std::ranges::any_of(write->successors,
                            [&](const Write* later) { return served.contains(later->id); }))
      continue;
    for (const Write* later : write->successors) {
      if (!is_due(*later)) continue;
      const Destruction* cause = nullptr;
      if (ExcuseOf(*later, scan.ended_ms, &cause)) {
        JudgeLoss(*later, scan);
      } else if (!write->record->tombstone) {
        Violate("A deleted or replaced record has returned",
                fmt::format("{}, is served at {} without {}", Describe(*write), Time(scan.began_ms),
                            Describe(*later)));
      }
    }
  }
}

const Destruction* Checker::CauseOfSkip(const Write& write, const Group& group) const {
  for (const Destruction& destruction : h_.destructions) {
    // A group is back on track when the Cluster is healthy and the group has caught up.
    const bool recent = std::ranges::any_of(h_.disturbances, [&](const Disturbance& disturbance) {
      return disturbance.from_ms <= destruction.at_ms && destruction.at_ms <= disturbance.until_ms &&
             write.sent_ms() <= disturbance.until_ms;
    });
    // The brokers keep the progress of a share group, so they must notice that its offsets are used again.
    if (recent &&
        ((destruction.first_offsets.contains(write.record->partition) && !group.is_share_group) ||
         Hits(destruction, kafka::kConsumerOffsetsTopic) || Hits(destruction, kafka::kShareGroupStateTopic)))
      return &destruction;
  }
  return nullptr;
}

bool Checker::CheckDeliveries(const std::string& name, const Group& group) {
  bool complete = true;
  for (const auto& [id, write] : writes_) {
    const TopicPartition& partition = write.record->partition;
    if (partition.topic != group.topic) continue;
    const auto received = group.received_ms.find(id);
    if (received != group.received_ms.end() && !write.may_be_committed())
      JudgeAbortedRecord(write, fmt::format("the group {} has received {}", name, Describe(write)));
    if (write.sent_ms() < group.from_ms || write.committed_ms() >= group.until_ms) continue;
    if (group.left_at) {
      const auto left = group.left_at->find(partition.partition.value());
      if (left == group.left_at->end() || write.record->offset >= left->second) continue;
    }
    // A stopped group owes nothing until it starts again.
    int64_t ready_ms = write.committed_ms();
    for (const GroupStop& stop : group.stops) {
      if (stop.from_ms <= ready_ms + kMaxPauseMs)
        ready_ms = std::max(ready_ms, std::min(stop.until_ms, h_.ended_ms));
    }
    const Destruction* cause = nullptr;
    if (received != group.received_ms.end()) {
      // The brokers cannot serve remote records while the user directs them to another bucket, and a group reads
      // the newer records only after those.
      const bool lacks_bucket = std::ranges::any_of(h_.wrong_buckets, [&](const Disturbance& wrong) {
        return h_.topics.at(group.topic).tiered && wrong.from_ms <= received->second &&
               ready_ms <= wrong.until_ms;
      });
      if (lacks_bucket) continue;
      CheckWait({fmt::format("the group {} in {}", name, ToString(partition)), ready_ms, received->second});
    } else if (ExcuseOf(write, h_.ended_ms, &cause) || MayBeCleanedUp(write, ready_ms + kMaxPauseMs)) {
      continue;  // The scans judge the losses.
    } else if (cause = CauseOfSkip(write, group); cause != nullptr) {
      if (IsReported(*cause, partition, kNever) || ShowedRisk(*cause)) {
        result_.limits.insert(kSkippedAfterLoss);
      } else {
        Violate("A loss is not reported", fmt::format("the group {} has skipped {}", name, Describe(write)));
      }
    } else {
      // An outage can keep a group from a record until retention or compaction removes it.
      const bool expired = std::ranges::any_of(h_.disturbances, [&](const Disturbance& disturbance) {
        const int64_t until_ms = std::min(disturbance.until_ms, h_.ended_ms);
        return disturbance.from_ms <= ready_ms + kMaxPauseMs && MayBeCleanedUp(write, until_ms) &&
               write.sent_ms() <= until_ms;
      });
      if (expired || FollowsExpiredOffset(write, group)) continue;
      complete = false;
      Violate("A group has skipped a record", fmt::format("{} has not received {}", name, Describe(write)));
    }
  }
  return complete;
}

void Checker::CheckDeadLetters(const std::string& name, const Group& group) {
  if (!group.dead_letters) return;
  for (const DeadLetter& record : group.given_up) {
    const auto write = writes_.find(record.id);
    if (write == writes_.end() || record.at_ms >= group.until_ms) continue;
    const bool has_letter = std::ranges::any_of(*group.dead_letters, [&](const DeadLetter& letter) {
      if (letter.partition != record.partition || letter.offset != record.offset) return false;
      if (letter.id.tracked()) return group.copies_records && letter.id == record.id;
      return !group.copies_records || MayBeCleanedUp(write->second, letter.at_ms);
    });
    // A broker confirms and ignores the acknowledgement of a record that it has already removed.
    if (has_letter || MayBeCleanedUp(write->second, record.at_ms)) continue;
    const Destruction* cause = nullptr;
    if (ExcuseOf(write->second, h_.ended_ms, &cause))
      continue;  // The scans judge the loss of the record itself.
    const bool destroyed = std::ranges::any_of(h_.destructions, [&](const Destruction& destruction) {
      return destruction.at_ms >= write->second.sent_ms() &&
             (Hits(destruction, std::string(kDeadLetterPrefix) + name) ||
              Hits(destruction, kafka::kShareGroupStateTopic));
    });
    if (destroyed) continue;
    Violate("A dead letter is missing", fmt::format("the group {} has given up {}, at {}", name,
                                                    Describe(write->second), Time(record.at_ms)));
  }
}

void Checker::CheckWait(const Wait& wait) {
  const int64_t until_ms = std::min(wait.until_ms, h_.ended_ms);
  const auto details = [&] {
    return fmt::format("{} waited from {} to {}", wait.what, Time(wait.from_ms), Time(until_ms));
  };
  if (!IsDisturbed(wait.from_ms, until_ms)) {
    const int64_t pause_ms = until_ms - wait.from_ms - TimeoutAfterFaultMs(wait.from_ms, until_ms);
    result_.longest_pause_ms = std::max(result_.longest_pause_ms, pause_ms);
    if (pause_ms > kMaxPauseMs) Violate("A client has paused without a fault", details());
  }
  const int64_t limit_ms =
      kMaxUnreportedOutageMs + (IsDisturbed(wait.from_ms, until_ms, true) ? kStaleStatusMs : 0);
  if (until_ms - wait.from_ms <= limit_ms) return;
  int64_t claimed_from_ms = wait.from_ms;
  for (size_t i = 0; i < h_.statuses.size(); ++i) {
    const int64_t next_ms =
        std::min(i + 1 < h_.statuses.size() ? h_.statuses[i + 1].at_ms : kNever, until_ms);
    if (!h_.statuses[i].claims_health) {
      claimed_from_ms = std::max(claimed_from_ms, next_ms);
    } else if (next_ms - claimed_from_ms > limit_ms) {
      Violate("The status hides an outage",
              fmt::format("{}, but the Cluster claimed health from {} on", details(), Time(claimed_from_ms)));
    }
  }
}

void Checker::CheckFailure(const Failure& failure) {
  constexpr int64_t kMaxRetryPauseMs = 2000;
  if (IsDisturbed(failure.at_ms, failure.at_ms)) return;
  // A producer can miss a growth while it waits on a connection that a fault has ended. Its records are then late.
  const bool has_waited = TimeoutAfterFaultMs(failure.at_ms - kMaxRetryPauseMs, failure.at_ms) > 0;
  if (failure.error == kafka::ErrorCode::kInvalidRecord && has_waited) return;
  // A healthy Cluster may not have found the damage yet. The last scan demands that it is repaired.
  if (failure.error == kafka::ErrorCode::kCorruptMessage && h_.first_corruption_ms <= failure.at_ms) return;
  const bool follows_listed_loss = std::ranges::any_of(h_.destructions, [&](const Destruction& destruction) {
    return destruction.at_ms <= failure.at_ms &&
           std::ranges::any_of(destruction.first_offsets,
                               [&](const auto& entry) { return h_.reported_losses.contains(entry.first); });
  });
  if (failure.error == kafka::ErrorCode::kOutOfOrderSequenceNumber && follows_listed_loss) {
    result_.limits.insert(kSequenceErrorAfterLoss);
  } else {
    Violate("A client has failed without a fault",
            fmt::format("{} at {}", failure.what, Time(failure.at_ms)));
  }
}

void Checker::CheckLag(const LagReading& reading) {
  if (reading.published.size() == 1 && reading.published[0] >= static_cast<double>(reading.unread_records) &&
      reading.published[0] <= static_cast<double>(reading.unread_offsets))
    return;
  Violate("The published lag is wrong",
          fmt::format("the group {} has {} unread records at {} offsets in {}, but the brokers publish [{}]",
                      reading.group, reading.unread_records, reading.unread_offsets,
                      ToString(reading.partition), fmt::join(reading.published, ", ")));
}

Judgement Checker::Run() {
  for (const Scan& scan : h_.scans) {
    CheckServed(scan);
    CheckMissing(scan);
  }
  for (const auto& [name, group] : h_.groups) {
    CheckDeliveries(name, group);
    CheckDeadLetters(name, group);
  }
  for (const Wait& wait : h_.waits) CheckWait(wait);
  for (const Failure& failure : h_.failures) CheckFailure(failure);
  if (h_.first_tier_until_ms == kNever && !h_.may_suspect_losses && !h_.reported_losses.empty())
    Violate("A loss is reported in the first tier", ToString(*h_.reported_losses.begin()));
  for (const LagReading& reading : h_.lags) CheckLag(reading);
  const auto may_be_gone = [this](RecordId id, int64_t at_ms) {
    const Destruction* cause = nullptr;
    return MayBeCleanedUp(writes_.at(id), at_ms) || ExcuseOf(writes_.at(id), at_ms, &cause);
  };
  const auto is_disturbed = [this](int64_t from_ms, int64_t until_ms) {
    return IsDisturbed(from_ms, until_ms) || TimeoutAfterFaultMs(from_ms, until_ms) > 0;
  };
  CheckKeyOrder(h_, {may_be_gone, is_disturbed, [this](RecordId id) { return Describe(writes_.at(id)); },
                     [this](std::string_view rule, const std::string& details) { Violate(rule, details); }});
  return std::move(result_);
}

}  // namespace

Judgement Judge(const History& history) { return Checker(history).Run(); }

bool HasCaughtUp(const History& history, const Group& group) {
  return Checker(history).CheckDeliveries("", group);
}

}  // namespace dohle::product::promises
