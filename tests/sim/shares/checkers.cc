#include "tests/sim/shares/checkers.h"

#include <fmt/format.h>

#include <algorithm>

namespace dohle::sim::shares {
namespace {

double Seconds(MonotonicTime time) { return absl::ToDoubleSeconds(time.since_origin()); }

// Each Find function returns the first violation of one rule, or an empty string.
class PartitionChecker {
 public:
  PartitionChecker(const ShareHistory& history, const PartitionHistory& partition, QueueCounts& counts)
      : history_(history), partition_(partition), counts_(counts) {}

  std::string FindInvalidDelivery();
  std::string FindTwoHolders();
  std::string FindDeliveryAfterVerdict();
  std::string FindLostRecord(bool drained);

 private:
  const SessionHistory& SessionOf(const Delivery& delivery) const {
    return history_.sessions.at(delivery.session);
  }
  std::string Describe(const Delivery& delivery) const {
    return fmt::format("{} received it from broker {} at {:.3f} s", SessionOf(delivery).member,
                       SessionOf(delivery).broker, Seconds(delivery.received_at));
  }
  // Returns why the broker must not have made the delivery, or an empty string.
  std::string_view ObjectionTo(const Delivery& delivery, int64_t offset) const;
  // Returns the time before which the consumer has certainly held the record. It may precede the delivery.
  MonotonicTime HeldUntil(const Delivery& delivery) const;
  // Returns whether `successor` was known to have replaced the broker that made the delivery.
  bool IsFromDeposedLeader(const Delivery& delivery, int32_t successor) const;
  // Counts the unanswered fetches that a broker may have served between the two times.
  int UnansweredFetches(MonotonicTime from, MonotonicTime until) const;
  // Returns the time at which the start offset was first seen beyond `offset`, or MonotonicTime::Max().
  MonotonicTime PassedAt(int64_t offset) const;

  const ShareHistory& history_;
  const PartitionHistory& partition_;
  QueueCounts& counts_;
};

std::string_view PartitionChecker::ObjectionTo(const Delivery& delivery, int64_t offset) const {
  const auto found = partition_.produced.find(delivery.value);
  if (found == partition_.produced.end()) return "was never produced";
  const ProducedRecord& record = found->second;
  if (record.offset >= 0 && record.offset != offset) return "was produced at another offset";
  if (record.visible_from == MonotonicTime::Max()) return "was aborted";
  if (delivery.received_at < record.visible_from) return "was not committed yet";
  if (delivery.delivery_count < 1 || delivery.delivery_count > history_.delivery_limit)
    return "had an impossible delivery count";
  return "";
}

std::string PartitionChecker::FindInvalidDelivery() {
  for (const auto& [offset, record] : partition_.offsets) {
    for (const Delivery& delivery : record.deliveries) {
      ++counts_.deliveries;
      if (const std::string_view objection = ObjectionTo(delivery, offset); !objection.empty())
        return fmt::format("record {} {}, but {}", offset, objection, Describe(delivery));
    }
  }
  return "";
}

MonotonicTime PartitionChecker::HeldUntil(const Delivery& delivery) const {
  const SessionHistory& session = SessionOf(delivery);
  MonotonicTime led_until;
  for (const auto& [epoch, leadership] : partition_.leaderships) {
    if (leadership.broker == session.broker && leadership.confirmed_from <= delivery.requested_at)
      led_until = leadership.confirmed_until;
  }
  return std::min({delivery.locked_until, session.alive_until, led_until});
}

std::string PartitionChecker::FindTwoHolders() {
  for (const auto& [offset, record] : partition_.offsets) {
    for (auto first = record.deliveries.begin(); first != record.deliveries.end(); ++first) {
      const MonotonicTime held_until = HeldUntil(*first);
      if (first->received_at < held_until) ++counts_.holds;
      for (auto second = first + 1; second != record.deliveries.end(); ++second) {
        // Two brokers can both believe that they lead, but only if the leadership has changed.
        if (second->received_at >= held_until || SessionOf(*second).broker != SessionOf(*first).broker)
          continue;
        // Unless the second fetch was sent later, its lock may have ended before the first one began.
        if (second->requested_at < first->received_at && second->received_at >= HeldUntil(*second)) continue;
        return fmt::format("record {} has two holders: {}, and {}", offset, Describe(*first),
                           Describe(*second));
      }
    }
  }
  return "";
}

bool PartitionChecker::IsFromDeposedLeader(const Delivery& delivery, int32_t successor) const {
  return successor != SessionOf(delivery).broker &&
         std::any_of(partition_.leaderships.upper_bound(delivery.leader_epoch), partition_.leaderships.end(),
                     [&](const auto& entry) {
                       return entry.second.broker == successor &&
                              entry.second.first_seen_at <= delivery.received_at;
                     });
}

std::string PartitionChecker::FindDeliveryAfterVerdict() {
  for (const auto& [offset, record] : partition_.offsets) {
    for (const Verdict& verdict : record.verdicts) {
      for (const Delivery& delivery : record.deliveries) {
        if (!verdict.confirmed_at || delivery.requested_at < *verdict.confirmed_at) continue;
        if (IsFromDeposedLeader(delivery, verdict.broker)) {
          ++counts_.deposed_deliveries;
          continue;
        }
        return fmt::format("broker {} confirmed the acknowledgement of record {} at {:.3f} s, but {}",
                           verdict.broker, offset, Seconds(*verdict.confirmed_at), Describe(delivery));
      }
    }
  }
  return "";
}

int PartitionChecker::UnansweredFetches(MonotonicTime from, MonotonicTime until) const {
  return static_cast<int>(std::ranges::count_if(partition_.unanswered_fetches, [&](const auto& fetch) {
    return fetch.sent_at <= until && from <= fetch.failed_at + kFetchOutlivesConsumer;
  }));
}

MonotonicTime PartitionChecker::PassedAt(int64_t offset) const {
  const auto found = std::ranges::find_if(
      partition_.progress, [offset](const Progress& one) { return one.start_offset > offset; });
  return found == partition_.progress.end() ? MonotonicTime::Max() : found->received_at;
}

std::string PartitionChecker::FindLostRecord(bool drained) {
  const OffsetHistory never_delivered;
  for (const auto& [value, produced] : partition_.produced) {
    if (!produced.required) continue;
    ++counts_.records;
    const auto found = partition_.offsets.find(produced.offset);
    const OffsetHistory& record = found == partition_.offsets.end() ? never_delivered : found->second;
    if (!record.verdicts.empty()) continue;
    const MonotonicTime passed_at = PassedAt(produced.offset);
    if (!drained && passed_at == MonotonicTime::Max()) continue;
    int seen = 0;
    int possible = UnansweredFetches(produced.sent_at, passed_at);
    for (const Delivery& delivery : record.deliveries) {
      seen = std::max(seen, delivery.delivery_count);
      possible =
          std::max(possible, delivery.delivery_count + UnansweredFetches(delivery.requested_at, passed_at));
    }
    if (possible < history_.delivery_limit) {
      return fmt::format(
          "record {} is lost after {} of {} deliveries, although it was neither accepted nor rejected",
          produced.offset, seen, history_.delivery_limit);
    }
    ++(seen == history_.delivery_limit ? counts_.exhausted_records : counts_.unproven_records);
  }
  return "";
}

}  // namespace

Findings CheckShareHistory(const ShareHistory& history, bool drained) {
  Findings findings{history.violations, {}};
  for (const auto& [name, partition] : history.partitions) {
    PartitionChecker checker(history, partition, findings.counts);
    for (const std::string& violation :
         {checker.FindInvalidDelivery(), checker.FindTwoHolders(), checker.FindDeliveryAfterVerdict(),
          checker.FindLostRecord(drained)}) {
      if (!violation.empty()) findings.violations.push_back(fmt::format("{}: {}", ToString(name), violation));
    }
  }
  return findings;
}

std::string FindBacklog(const ShareHistory& history) {
  for (const auto& [name, partition] : history.partitions) {
    int64_t end = 0;
    for (const auto& [value, record] : partition.produced) {
      if (record.required) end = std::max(end, record.offset + 1);
    }
    const Progress progress = partition.progress.empty() ? Progress() : partition.progress.back();
    if (progress.lag == 0 && progress.start_offset >= end) continue;
    return fmt::format("{} has the start offset {} and a lag of {}, and its records end at offset {}",
                       ToString(name), progress.start_offset, progress.lag, end);
  }
  return "";
}

}  // namespace dohle::sim::shares
