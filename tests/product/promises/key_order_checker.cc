#include "tests/product/promises/key_order_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace dohle::product::promises {
namespace {

// A record of a keyed producer, and its fate in one group.
struct KeyedRecord {
  const KeyedSend* send = nullptr;
  const sim::WrittenRecord* written = nullptr;
  int64_t committed_ms = kNever;  // When its producer learned that it is committed.
  int64_t received_ms = kNever;
  int64_t passed_ms = kNever;  // When the group first asked to commit a later offset.

  int32_t partition() const { return written->partition.partition.value(); }
};

class KeyOrderChecker {
 public:
  KeyOrderChecker(const History& history, const KeyOrderContext& context) : h_(history), context_(context) {
    for (const KeyedSend& send : h_.keyed_sends) {
      if (!send.id.tracked()) continue;
      const sim::Transaction& batch = h_.writes.transactions.at(static_cast<size_t>(send.id.transaction));
      records_.push_back(
          {&send, &batch.records.at(static_cast<size_t>(send.id.index)), batch.commit_times.acknowledged_ms});
    }
  }

  void CheckOrder(const std::string& name, const Group& group, bool restored) const;
  void CheckNamedGroup(const std::string& name, const Group& group) const;
  void CheckPauses() const;

 private:
  // Checks that the status names the group, if `first` has long kept it from the partition of `second`.
  void CheckWaitIsNamed(const std::string& name, const Group& group, const KeyedRecord& first,
                        const KeyedRecord& second) const;
  // Returns whether `record` may have been stored behind the barrier of a growth that `other` has followed.
  bool MayBeLate(const KeyedRecord& record, const KeyedRecord& other) const;
  bool IsCalm(int64_t from_ms, int64_t until_ms) const;
  bool FollowsLoss(const KeyedRecord& record) const;
  double Seconds(int64_t ms) const { return static_cast<double>(ms - h_.began_ms) / 1000; }

  const History& h_;
  const KeyOrderContext& context_;
  std::vector<KeyedRecord> records_;  // They are in the order of sending.
  // For each topic and number of partitions, the time of the first send that knew more partitions. It is a cache.
  mutable std::map<std::pair<std::string, int32_t>, int64_t> growth_noticed_ms_;
};

// Returns when `group` first asked to commit an offset above `offset`, or kNever.
int64_t FirstCommitAbove(const Group& group, int32_t partition, int64_t offset) {
  const auto commits = group.commits.find(partition);
  if (commits == group.commits.end()) return kNever;
  for (const OffsetCommit& commit : commits->second) {
    if (commit.offset > offset) return commit.at_ms;
  }
  return kNever;
}

bool KeyOrderChecker::MayBeLate(const KeyedRecord& record, const KeyedRecord& other) const {
  // A parent waits five seconds for moved keys, and a busy producer notices the growth within two of them.
  constexpr int64_t kMinSwitchMs = 3000;
  const KeyedSend& send = *record.send;
  const int64_t stored_ms = std::min(record.written->times.acknowledged_ms, h_.ended_ms);
  if (!send.stored_if_late || send.partitions >= other.send->partitions) return false;
  const std::string& topic = record.written->partition.topic;
  const auto [noticed, is_new] = growth_noticed_ms_.try_emplace({topic, send.partitions});
  if (is_new) {
    noticed->second =
        std::ranges::find_if(records_, [&](const KeyedRecord& any) {
          return any.written->partition.topic == topic && any.send->partitions > send.partitions;
        })->send->queued_ms;
  }
  const int64_t grown_ms = noticed->second;
  if (context_.is_disturbed(std::min(grown_ms, send.queued_ms), stored_ms)) return true;
  return send.kind == ProducerKind::kFrozen && stored_ms >= grown_ms + kMinSwitchMs;
}

void KeyOrderChecker::CheckOrder(const std::string& name, const Group& group, bool restored) const {
  std::map<std::string_view, std::vector<KeyedRecord>> keys;
  for (KeyedRecord second : records_) {
    if (second.written->partition.topic != group.topic) continue;
    if (const auto found = group.received_ms.find(second.send->id); found != group.received_ms.end())
      second.received_ms = found->second;
    second.passed_ms = FirstCommitAbove(group, second.partition(), second.written->offset);
    std::vector<KeyedRecord>& earlier = keys[second.written->key];
    for (const KeyedRecord& first : earlier) {
      if (first.partition() == second.partition()) continue;
      if (first.written->times.acknowledged_ms >= second.send->queued_ms &&
          first.send->producer != second.send->producer)
        continue;
      if (MayBeLate(first, second) || MayBeLate(second, first)) continue;
      if (!restored) CheckWaitIsNamed(name, group, first, second);
      if (first.passed_ms <= second.received_ms || context_.may_be_gone(first.send->id, second.received_ms))
        continue;
      context_.violate("A key is out of order",
                       fmt::format("at {:.1f}s, the group {} has received {}, before it committed {}",
                                   Seconds(second.received_ms), name, context_.describe(second.send->id),
                                   context_.describe(first.send->id)));
    }
    // The scans judge which records a restored topic must have.
    if (second.committed_ms != kNever && (!restored || second.received_ms != kNever))
      earlier.push_back(second);
  }
}

void KeyOrderChecker::CheckWaitIsNamed(const std::string& name, const Group& group, const KeyedRecord& first,
                                       const KeyedRecord& second) const {
  if (second.committed_ms == kNever) return;
  const int64_t due_ms = second.committed_ms + kMaxWrongWaitingMs;
  if (due_ms >= std::min(first.passed_ms, h_.ended_ms) ||
      context_.is_disturbed(second.committed_ms, due_ms) || context_.may_be_gone(first.send->id, due_ms))
    return;
  bool named = false;
  for (const WaitingSample& sample : group.waiting) {
    if (sample.at_ms <= due_ms) named = sample.partitions.contains(second.partition());
  }
  if (named) return;
  context_.violate(
      "The status hides a waiting group",
      fmt::format("at {:.1f}s, the group {} waits for partition {}, because it has not committed {}",
                  Seconds(due_ms), name, second.partition(), context_.describe(first.send->id)));
}

void KeyOrderChecker::CheckNamedGroup(const std::string& name, const Group& group) const {
  for (size_t i = 0; i < group.waiting.size(); ++i) {
    const int64_t until_ms = i + 1 < group.waiting.size() ? group.waiting[i + 1].at_ms : h_.ended_ms;
    const int64_t from_ms = until_ms - kMaxWrongWaitingMs;
    if (from_ms < group.waiting[i].at_ms || context_.is_disturbed(from_ms, until_ms)) continue;
    for (const int32_t partition : group.waiting[i].partitions) {
      // A group that commits in a partition has been given it. After a loss of its offsets, it can wait again.
      const int64_t owned_ms = FirstCommitAbove(group, partition, -1);
      const auto lost_since = [&](const Destruction& loss) { return loss.at_ms >= owned_ms; };
      if (owned_ms > from_ms || std::ranges::any_of(h_.destructions, lost_since)) continue;
      context_.violate("The status names a group that does not wait",
                       fmt::format("{} has had partition {} since {:.1f}s, but is named until {:.1f}s", name,
                                   partition, Seconds(owned_ms), Seconds(until_ms)));
    }
  }
}

bool KeyOrderChecker::IsCalm(int64_t from_ms, int64_t until_ms) const {
  bool busy = false;
  for (const StatusSample& status : h_.statuses) {
    // A client may still be waiting to reconnect when the last restart has ended.
    if (status.at_ms <= from_ms - 1000) busy = false;
    // The status is sampled once in a second.
    if (status.at_ms <= until_ms + 1000) busy |= status.busy;
  }
  return !busy && !context_.is_disturbed(from_ms, until_ms);
}

// Returns true if the partition of `record` has lost records since it last acknowledged one of the same producer.
bool KeyOrderChecker::FollowsLoss(const KeyedRecord& record) const {
  const TopicPartition& partition = record.written->partition;
  int64_t previous_ms = 0;
  for (const KeyedRecord& other : records_) {
    const int64_t acknowledged_ms = other.written->times.acknowledged_ms;
    if (other.send->producer == record.send->producer && other.written->partition == partition &&
        acknowledged_ms <= record.send->queued_ms)
      previous_ms = std::max(previous_ms, acknowledged_ms);
  }
  return previous_ms > 0 && std::ranges::any_of(h_.destructions, [&](const Destruction& loss) {
           return loss.at_ms >= previous_ms && loss.at_ms <= record.send->queued_ms &&
                  loss.first_offsets.contains(partition);
         });
}

void KeyOrderChecker::CheckPauses() const {
  // The values are the times at which a producer got its first and its last acknowledgement from a partition.
  std::map<std::pair<std::string_view, int32_t>, int64_t> opened_ms, last_ms;
  std::vector<const KeyedRecord*> of_frozen;
  for (const KeyedRecord& record : records_) {
    if (record.send->kind == ProducerKind::kFrozen) of_frozen.push_back(&record);
  }
  for (const KeyedRecord& record : records_) {
    const KeyedSend& send = *record.send;
    const int64_t until_ms = record.written->times.acknowledged_ms;
    if (until_ms == kNever) continue;  // The failures and the waits cover it.
    const int64_t first_ms =
        opened_ms.try_emplace({send.producer, record.partition()}, until_ms).first->second;
    const bool moved = first_ms >= send.queued_ms;
    // The simulated transactions write to one partition after the other.
    int64_t from_ms =
        send.kind == ProducerKind::kTransactional ? record.written->times.sent_ms : send.queued_ms;
    const int64_t limit_ms = moved ? kMaxMovedKeyPauseMs : kMaxOtherKeyPauseMs;
    for (size_t i = 0; moved && i < of_frozen.size(); ++i) {
      const int64_t accepted_ms = of_frozen[i]->written->times.acknowledged_ms;
      if (accepted_ms > until_ms) continue;
      const TopicPartition& parent = of_frozen[i]->written->partition;
      if (parent.topic == record.written->partition.topic && of_frozen[i]->partition() < record.partition())
        from_ms = std::max(from_ms, accepted_ms);
    }
    // A frozen producer meets the effects of a fault only with its next record for that partition.
    const int64_t previous_ms = std::exchange(last_ms[{send.producer, record.partition()}], until_ms);
    const int64_t calm_from_ms = send.kind == ProducerKind::kFrozen ? previous_ms : send.queued_ms;
    if (until_ms - from_ms <= limit_ms || !IsCalm(send.queued_ms, until_ms) ||
        context_.is_disturbed(calm_from_ms, until_ms))
      continue;
    if (until_ms - from_ms <= limit_ms + kMaxPauseAfterLossMs && FollowsLoss(record)) continue;
    context_.violate("A key has paused for too long",
                     fmt::format("{} waited from {:.1f}s to {:.1f}s for {}", send.producer,
                                 Seconds(send.queued_ms), Seconds(until_ms), context_.describe(send.id)));
  }
}

}  // namespace

void CheckKeyOrder(const History& history, const KeyOrderContext& context) {
  const KeyOrderChecker checker(history, context);
  for (const auto& [name, group] : history.groups) {
    checker.CheckOrder(name, group, /*restored=*/false);
    checker.CheckNamedGroup(name, group);
  }
  for (const auto& [name, group] : history.restored_groups)
    checker.CheckOrder(name, group, /*restored=*/true);
  checker.CheckPauses();
}

}  // namespace dohle::product::promises
