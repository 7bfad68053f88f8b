#include "tests/sim/backup/checker.h"

#include <fmt/format.h>

#include <algorithm>

namespace dohle::sim::backups {
namespace {

// Returns null if no client has sent such a record.
template <typename AnyTimeline>
auto* FindWritten(AnyTimeline& timeline, RecordId id) {
  auto& all = timeline.writes.transactions;
  const auto number = static_cast<size_t>(id.transaction);
  const auto index = static_cast<size_t>(id.index);
  return number < all.size() && index < all[number].records.size() ? &all[number].records[index] : nullptr;
}

bool IsPlain(const Transaction& transaction) { return transaction.transactional_id.empty(); }

int32_t CountPartitions(const Restored& restored, const std::string& topic) {
  int32_t count = 0;
  while (restored.partitions.contains({topic, PartitionIndex(count)})) ++count;
  return count;
}

// Returns whether the restore has reported that it has left out `offset`.
bool IsOmitted(const RestoredPartition& partition, int64_t offset) {
  return std::ranges::any_of(partition.omissions, [&](const backup::Omission& omission) {
    return omission.first_offset <= offset && offset < omission.end_offset;
  });
}

// Returns whether the producer of `transaction` has no marker in [from, end). It is false for a plain batch.
bool StaysOpenBetween(const RestoredPartition& partition, const Transaction& transaction, int64_t from,
                      int64_t end) {
  return !IsPlain(transaction) && from < end &&
         std::none_of(
             partition.markers.lower_bound(from), partition.markers.lower_bound(end),
             [&](const auto& marker) { return marker.second == transaction.producer_id; });
}

// It first checks that everything present is allowed, which also reveals the committed transactions. It then
// checks that everything required is present.
class Comparison {
 public:
  Comparison(const Timeline& timeline, const Restored& restored) : timeline_(timeline), restored_(restored) {
    CheckTopics();
    for (const auto& [where, partition] : restored.partitions) {
      CheckBounds(where, partition);
      for (const RestoredRecord& record : partition.records) CheckRecord(where, partition, record);
      for (const backup::Omission& omission : partition.omissions) CheckOmission(where, partition, omission);
      for (const auto& [group, offset] : partition.groups) CheckOffset(where, partition, group, offset);
    }
    for (int number = 0; number < std::ssize(timeline.writes.transactions); ++number) {
      for (int i = 0; i < std::ssize(At(number).records); ++i) RequireRecord({number, i});
      if (At(number).consumed && IsCommitted(number)) RequireOffset(number, *At(number).consumed);
    }
    for (const auto& [key, state] : keys_) CheckKey(key, state);
  }

  const Violations& violations() const { return violations_; }
  // Returns whether all effects of the transaction must be present.
  bool IsCommitted(int number) const {
    return witnessed_.contains(number) || IsDue(At(number).commit_times.acknowledged_ms);
  }
  const RestoredRecord* Find(RecordId id) const { return present_.contains(id) ? present_.at(id) : nullptr; }

 private:
  // The last offsets of one key in the only partition of kKeyed.
  struct KeyState {
    int64_t visible = -1;
    int64_t required = -1;
    bool required_is_tombstone = false;
    int64_t possible_tombstone = -1;
  };

  template <typename... Args>
  void Report(fmt::format_string<Args...> format, Args&&... args) {
    violations_.push_back(restored_.description + ": " + fmt::format(format, std::forward<Args>(args)...));
  }
  const Transaction& At(int number) const {
    return timeline_.writes.transactions[static_cast<size_t>(number)];
  }
  bool IsDue(int64_t acknowledged_ms) const {
    return acknowledged_ms < std::max(restored_.time_ms - kCutMarginMs, restored_.previous_time_ms);
  }
  bool IsAborted(int number) const {
    return At(number).commit == CommitState::kNotRequested || At(number).commit == CommitState::kRefused;
  }
  bool IsLate(const RequestTimes& times) const { return times.sent_ms > restored_.time_ms; }
  std::string Reason(int number) const {
    if (witnessed_.contains(number))
      return "its transaction is visible in " + ToString(witnessed_.at(number));
    return "it was acknowledged before the point";
  }

  void CheckTopics() {
    for (const auto& [name, topic] : timeline_.topics) {
      if (restored_.only_topic.value_or(name) != name) continue;
      const int32_t count = CountPartitions(restored_, name);
      if (count > 0 && IsDue(topic.deletion.acknowledged_ms))
        Report("the deleted topic {} has returned", name);
      for (const auto& [size, seen_ms] : topic.sizes) {
        if (count < size && IsDue(seen_ms) && IsLate(topic.deletion))
          Report("{} has {} of {} partitions", name, count, size);
      }
    }
  }

  void CheckBounds(const TopicPartition& where, const RestoredPartition& partition) {
    int64_t deletable = 0;
    for (const Trim& trim : timeline_.trims) {
      if (trim.partition == where && trim.sent_ms <= restored_.time_ms)
        deletable = std::max(deletable, trim.offset);
    }
    if (partition.start > deletable)
      Report("{} starts at {} instead of {}", ToString(where), partition.start, deletable);
    if (partition.stable_end < partition.end)
      Report("{} has an open transaction at {}", ToString(where), partition.stable_end);
    int64_t explained = std::ssize(partition.records);
    for (const auto& [offset, producer] : partition.markers) explained += !IsOmitted(partition, offset);
    for (const backup::Omission& omission : partition.omissions)
      explained +=
          std::max(omission.end_offset, partition.start) - std::max(omission.first_offset, partition.start);
    if (where.topic != kKeyed && explained != partition.stable_end - partition.start)
      Report("{} has a gap between {} and {}", ToString(where), partition.start, partition.stable_end);
  }

  // Returns the records that were sent to `where`, by offset, as far as their offsets are known.
  std::multimap<int64_t, RecordId> SentTo(const TopicPartition& where) const {
    std::multimap<int64_t, RecordId> sent;
    for (int number = 0; number < std::ssize(timeline_.writes.transactions); ++number) {
      for (RecordId id{number, 0}; id.index < std::ssize(At(number).records); ++id.index) {
        const WrittenRecord& written = *FindWritten(timeline_, id);
        const int64_t offset = Find(id) != nullptr ? Find(id)->offset : written.offset;
        if (written.partition == where && offset >= 0) sent.emplace(offset, id);
      }
    }
    return sent;
  }

  // The restore must abort and report exactly the transactions that are open where the omission begins.
  void CheckOmission(const TopicPartition& where, const RestoredPartition& partition,
                     const backup::Omission& omission) {
    const int64_t first = omission.first_offset;
    const bool keeps_all = where.topic != kKeyed && partition.start == 0;
    // A producer whose abort marker does not fit into the omission gets an abort in the place of its next marker.
    const bool lacks_room = omission.open_transactions > omission.end_offset - first;
    std::set<int64_t> producers;
    int64_t oldest = -1;
    for (const auto& [offset, id] : SentTo(where)) {
      const Transaction& transaction = At(id.transaction);
      if (lacks_room && producers.contains(transaction.producer_id) &&
          StaysOpenBetween(partition, transaction, first, offset))
        aborted_by_restore_.insert(id);
      if (!StaysOpenBetween(partition, transaction, offset, first)) continue;
      const RestoredRecord* record = Find(id);
      const bool reported = omission.open_transactions > 0 && offset >= omission.first_open_offset;
      // The marker of an absent record can be absent too.
      if (record == nullptr && (keeps_all || !reported)) continue;
      if (record != nullptr && record->visible)
        Report("record {} of {} is visible, although it was open at the omitted offset {}", ToValue(id),
               ToString(where), first);
      if (reported) aborted_by_restore_.insert(id);
      if (producers.empty()) oldest = offset;
      producers.insert(transaction.producer_id);
    }
    if (keeps_all &&
        (std::ssize(producers) != omission.open_transactions || oldest != omission.first_open_offset))
      Report("{} had {} open transactions from {} on at offset {}, but the restore reports {} from {} on",
             ToString(where), producers.size(), oldest, first, omission.open_transactions,
             omission.first_open_offset);
  }

  void CheckVisible(int number, const TopicPartition& where, bool stale) {
    if (IsAborted(number))
      return Report("the aborted transaction {} is visible in {}", number, ToString(where));
    if (IsLate(At(number).commit_times))
      return Report("transaction {} is visible in {}, but was committed after the point", number,
                    ToString(where));
    if (!stale) witnessed_.emplace(number, where);
  }

  void CheckRecord(const TopicPartition& where, const RestoredPartition& partition,
                   const RestoredRecord& record) {
    const auto report = [&](std::string_view problem) {
      Report("record {} at offset {} of {} {}", ToValue(record.id), record.offset, ToString(where), problem);
    };
    const WrittenRecord* written = FindWritten(timeline_, record.id);
    if (written == nullptr || written->partition != where) return report("was never sent there");
    if (IsLate(written->times)) return report("was sent after the point");
    if (!present_.emplace(record.id, &record).second) report("is a duplicate");
    if (IsOmitted(partition, record.offset)) report("was reported as left out");
    if (written->offset >= 0 && written->offset != record.offset) report("had another offset");
    // Compaction rewrites batches, which changes their checksums.
    if (record.key != (written->key.empty() ? ToValue(record.id) : written->key) ||
        record.tombstone != written->tombstone || record.timestamp_ms != written->times.sent_ms ||
        (where.topic != kKeyed && record.batch_crc != written->batch_crc))
      report("has other bytes");
    if (!record.visible) return;
    CheckVisible(record.id.transaction, where, partition.stale);
    if (where.topic == kKeyed) keys_[record.key].visible = record.offset;
  }

  void CheckOffset(const TopicPartition& where, const RestoredPartition& partition, const std::string& group,
                   const RestoredOffset& found) {
    const auto report = [&](std::string_view problem) {
      Report("offset {} of group {} in {}, which ends at {}, {}", found.offset, group, ToString(where),
             partition.end, problem);
    };
    if (!restored_.group_offsets) return report("was not requested");
    if (found.offset > partition.end) report("is ahead of the data");
    if (static_cast<size_t>(found.transaction) >= timeline_.writes.transactions.size())
      return report("was never committed");
    const std::optional<GroupPosition>& sent = At(found.transaction).consumed;
    if (!sent || sent->group != group || sent->partition != where) return report("was never committed");
    // Clamping must not hide a cut in which an ordinary group is ahead of the data.
    const bool clamped = (partition.stale || partition.stale_offsets || group == kEagerGroup) &&
                         found.offset < sent->offset &&
                         (partition.records.empty() || found.offset > partition.records.back().offset);
    if (found.offset != sent->offset && !clamped) report(fmt::format("was committed as {}", sent->offset));
    CheckVisible(found.transaction, {kOffsetsTopic}, partition.stale_offsets);
  }

  void RequireRecord(RecordId id) {
    const WrittenRecord& written = *FindWritten(timeline_, id);
    const auto found = restored_.partitions.find(written.partition);
    const bool committed = IsCommitted(id.transaction);
    if (found == restored_.partitions.end()) {
      if (committed && CountPartitions(restored_, written.partition.topic) > 0)
        Report("the partition of record {} is missing, although {}", ToValue(id), Reason(id.transaction));
      return;
    }
    const RestoredPartition& partition = found->second;
    const RestoredRecord* record = Find(id);
    const auto report = [&](std::string_view problem) {
      Report("record {} at offset {} of {} is {}, although {}", ToValue(id), written.offset,
             ToString(written.partition), problem, Reason(id.transaction));
    };
    const bool omitted = IsOmitted(partition, written.offset);
    const bool lost = omitted || aborted_by_restore_.contains(id);
    if (written.partition.topic == kKeyed) RequireKey(id.transaction, written, partition, lost);
    if (partition.stale || omitted) return;
    if (record != nullptr && committed && !record->visible && !lost) report("aborted");
    const bool removable =
        written.partition.topic == kKeyed || std::max<int64_t>(written.offset, 0) < partition.start;
    if (record == nullptr && !removable && (committed || IsDue(written.times.acknowledged_ms)))
      report("missing");
  }

  // A `lost` record was omitted or aborted by the restore. Compaction may already have removed its predecessors.
  void RequireKey(int number, const WrittenRecord& written, const RestoredPartition& partition, bool lost) {
    if (IsAborted(number) || IsLate(At(number).commit_times)) return;
    KeyState& key = keys_[written.key];
    if ((written.tombstone || lost) && written.offset < partition.end)
      key.possible_tombstone =
          std::max(key.possible_tombstone, written.offset < 0 ? INT64_MAX : written.offset);
    if (lost) return;
    // Even a stale partition must be a prefix of the original one.
    const bool in_prefix = IsPlain(At(number)) && !partition.records.empty() &&
                           written.offset <= partition.records.back().offset;
    if (written.offset <= key.required || !(in_prefix || (!partition.stale && IsCommitted(number)))) return;
    key.required = written.offset;
    key.required_is_tombstone = written.tombstone;
  }

  void CheckKey(const std::string& key, const KeyState& state) {
    if (state.visible >= state.required || (state.visible < 0 && state.possible_tombstone >= state.required))
      return;
    Report("the {} {} has its record from offset {} instead of {}",
           state.required_is_tombstone ? "deleted key" : "key", key, state.visible, state.required);
  }

  void RequireOffset(int number, const GroupPosition& sent) {
    const auto partition = restored_.partitions.find(sent.partition);
    if (!restored_.group_offsets || partition == restored_.partitions.end() ||
        partition->second.stale_offsets)
      return;
    const auto& groups = partition->second.groups;
    const int found = groups.contains(sent.group) ? groups.at(sent.group).transaction : -1;
    // A plain commit without a response may have arrived after its successors.
    if (found >= number || (found >= 0 && IsPlain(At(found)) && At(found).commit == CommitState::kUnknown))
      return;
    Report("commit {} of group {} for {} is missing, although {}", number, sent.group,
           ToString(sent.partition), Reason(number));
  }

  const Timeline& timeline_;
  const Restored& restored_;
  std::map<RecordId, const RestoredRecord*> present_;
  std::map<int, TopicPartition> witnessed_;  // A covered partition in which each transaction is visible.
  std::set<RecordId> aborted_by_restore_;
  std::map<std::string, KeyState> keys_;
  Violations violations_;
};

void SettleTransaction(const Comparison& comparison, const Restored& restored, int number,
                       Transaction& transaction) {
  const bool committed = comparison.IsCommitted(number);
  bool in_doubt = false;
  for (int index = 0; WrittenRecord & written : transaction.records) {
    if (const RestoredRecord* record = comparison.Find({number, index++})) {
      written.offset = record->offset;
      written.times.acknowledged_ms = 0;
    } else if (!committed) {
      // The point may hold a record that was compacted before the client read the result.
      const bool may_exist = written.partition.topic == kKeyed && written.times.sent_ms <= restored.time_ms;
      written.offset = -1;
      written.times = {.sent_ms = may_exist ? written.times.sent_ms : RequestTimes::kNever};
      in_doubt = may_exist && IsPlain(transaction);
    }
  }
  transaction.commit_times.acknowledged_ms = committed ? 0 : RequestTimes::kNever;
  if (!in_doubt) transaction.commit = committed ? CommitState::kAcknowledged : CommitState::kRefused;
  transaction.consumed.reset();
}

}  // namespace

Violations CheckRestore(const Timeline& timeline, const Restored& restored) {
  return Comparison(timeline, restored).violations();
}

void LearnOutcomes(const Restored& original, Timeline& timeline) {
  for (const auto& [where, partition] : original.partitions) {
    for (const RestoredRecord& record : partition.records) {
      WrittenRecord* written = FindWritten(timeline, record.id);
      if (written == nullptr) continue;
      if (written->offset < 0) written->offset = record.offset;
      CommitState& commit = timeline.writes.transactions[static_cast<size_t>(record.id.transaction)].commit;
      if (!record.visible && commit == CommitState::kUnknown) commit = CommitState::kRefused;
    }
  }
}

Timeline ContinueFrom(const Timeline& timeline, const Restored& restored) {
  const Comparison comparison(timeline, restored);
  Timeline next{.writes = {.transactions = timeline.writes.transactions}};
  // A topic whose tiering was disabled before the point can lose its remote records afterwards.
  for (const Trim& trim : timeline.trims) {
    if (trim.offset == INT64_MAX && trim.sent_ms <= restored.time_ms) next.trims.push_back(trim);
  }
  for (int number = 0; Transaction & transaction : next.writes.transactions)
    SettleTransaction(comparison, restored, number++, transaction);
  for (const auto& [where, partition] : restored.partitions) {
    next.trims.push_back({where, partition.start});
    for (const auto& [group, found] : partition.groups)
      next.writes.transactions.at(static_cast<size_t>(found.transaction)).consumed = {where, found.offset, -1,
                                                                                      group};
  }
  for (const auto& [name, topic] : timeline.topics) {
    const int32_t count = CountPartitions(restored, name);
    next.topics[name] = {topic.id, {{count, 0}}, count == 0 ? RequestTimes{0, 0} : RequestTimes{}};
  }
  return next;
}

}  // namespace dohle::sim::backups
