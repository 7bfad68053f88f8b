#include "broker/replica/partition/key_gate.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::replica {
namespace {

// Returns a name for `producer`. The name is short and printable, because it appears in messages and in lists
// with one name per line. Many producers share the default client id of their library, so `with_host` adds
// the host to distinguish them.
std::string NameOf(const KeyProducer& producer, bool with_host) {
  constexpr size_t kMaxIdBytes = 64;
  std::string name(producer.client_id.substr(0, kMaxIdBytes));
  std::ranges::replace_if(name, [](char c) { return c < ' ' || c > '~'; }, '?');
  if (!with_host && !name.empty()) return name;
  if (name.empty()) name = "without a client id";
  if (!producer.host.empty()) name.append(" at ").append(producer.host);
  return name;
}

}  // namespace

void KeyGate::RecentNames::Add(std::string name, int64_t now_ms) {
  constexpr size_t kMaxNames = 4;
  if (!until_ms_.contains(name)) {
    std::erase_if(until_ms_, [now_ms](const auto& entry) { return entry.second <= now_ms; });
    if (until_ms_.size() >= kMaxNames) name = "(others)";
  }
  until_ms_[std::move(name)] = now_ms + kMismatchMs;
}

std::vector<std::string> KeyGate::RecentNames::List(int64_t now_ms) const {
  std::vector<std::string> names;
  for (const auto& [name, until_ms] : until_ms_) {
    if (now_ms < until_ms) names.push_back(name);
  }
  return names;
}

void KeyGate::Configure(std::shared_ptr<const kafka::KeyOrder> order, int64_t now_ms) {
  DOHLE_CHECK(order != nullptr);
  order_ = std::move(order);
  closed_ = order_->growths.IsClosed(partition_);
  is_parent_ = false;
  int32_t switching_to = 0;
  for (const kafka::KeyGrowth& growth : order_->growths.list) {
    if (partition_.value() >= std::ssize(growth.barriers)) continue;
    is_parent_ = true;
    if (!growth.barriers[static_cast<size_t>(partition_.value())].has_value()) switching_to = growth.to;
  }
  DOHLE_CHECK(!closed_ || !is_parent_);
  if (std::exchange(switching_to_, switching_to) == switching_to) return;
  epoch_ = kNoLeaderEpoch;
  deadline_ms_ = now_ms + kMaxSwitchMs;
  last_refresh_ms_ = now_ms + kMaxMetadataAgeMs;
  // The server disconnects the producers anyway when partitions have just been added, so the gate waits for
  // one interval before it asks for another disconnect.
  if (switching_to != 0) next_refresh_ms_ = now_ms + kRefreshIntervalMs;
}

void KeyGate::EnterEpoch(LeaderEpoch epoch, int64_t now_ms) {
  DOHLE_CHECK(order_ != nullptr);
  if (std::exchange(epoch_, epoch) == epoch) return;
  quiet_at_ms_ = now_ms + kQuietMs;
  sealed_ = false;
  barrier_.reset();
}

void KeyGate::AddEvidence(const storage::ScannedKeys& keys, const KeyProducer& producer, int64_t now_ms) {
  samples_ += keys.samples;
  for (size_t i = 0; i < evidence_.size(); ++i) {
    evidence_[i].fingerprints |= keys.matches[i].fingerprints;
    if (keys.matches[i].mismatch)
      evidence_[i] = {0, now_ms + kMismatchMs, NameOf(producer, /*with_host=*/true)};
  }
}

KeyGate::Verdict KeyGate::Judge(const storage::ScannedKeys& keys, const KeyProducer& producer,
                                LeaderEpoch epoch, int64_t now_ms) {
  EnterEpoch(epoch, now_ms);
  // Producers that cannot cope with added partitions are listed, so that the user can approve the risk. The
  // name omits the host, because the approval applies to an application, whose Pods change.
  if (!producer.follows_growth) producers_at_risk_.Add(NameOf(producer, /*with_host=*/false), now_ms);
  const bool must_wait = producer.follows_growth || !order_->accepts_late_records;
  if (closed_ && must_wait && DOHLE_RULE(close_children)) return {.retry = true};
  AddEvidence(keys, producer, now_ms);
  if (!is_parent_ || !order_->partitioner.has_value()) return {};
  if (keys.partitioner != order_->partitioner || keys.checked_count == 0 ||
      keys.checked_count % order_->partitions != 0)
    return {.retry = true};
  if (keys.moved_at == 0 || keys.moved_at > order_->partitions) return {};
  const bool late = keys.moved_at != switching_to_ || sealed_;
  if (late && !order_->accepts_late_records && DOHLE_RULE(refuse_late_records))
    return {.late = true, .refuse = true};
  if (!late) quiet_at_ms_ = std::max(quiet_at_ms_, now_ms + producer.throttle_ms + kQuietMs);
  const bool refresh = producer.follows_growth && now_ms >= next_refresh_ms_ && now_ms <= last_refresh_ms_ &&
                       DOHLE_RULE(refresh_clients);
  if (refresh) next_refresh_ms_ = now_ms + kRefreshIntervalMs;
  return {.late = late, .refresh = refresh};
}

void KeyGate::CountLateRecords(const storage::ScannedKeys& keys, const KeyProducer& producer,
                               int64_t now_ms) {
  late_records_ += keys.moved_records;
  late_producers_.Add(NameOf(producer, /*with_host=*/true), now_ms);
}

KeyProgress KeyGate::Advance(LeaderEpoch epoch, Offset log_end, Offset high_watermark, int64_t now_ms) {
  DOHLE_CHECK(high_watermark <= log_end);
  EnterEpoch(epoch, now_ms);
  KeyProgress result{epoch, Statistics(now_ms).matching_keys, {}};
  for (size_t i = 0; i < evidence_.size(); ++i) {
    if (result.matching_keys[i] == kafka::kKeysMismatch)
      result.mismatching_producers[i] = evidence_[i].mismatching_producer;
  }
  // After a data loss or a restore, a stored barrier can be beyond the log end. It is lowered, because
  // consumer groups would otherwise wait for an offset that may never be written.
  for (const kafka::KeyGrowth& growth : order_->growths.list) {
    if (partition_.value() >= std::ssize(growth.barriers)) continue;
    if (growth.barriers[static_cast<size_t>(partition_.value())].value_or(log_end) > log_end)
      result.barriers.push_back({growth.to, log_end});
  }
  if (switching_to_ == 0) return result;
  sealed_ = sealed_ || now_ms >= std::min(quiet_at_ms_, deadline_ms_);
  if (!barrier_.has_value() && (sealed_ || !DOHLE_RULE(barrier_covers_moved_keys))) barrier_ = log_end;
  // The barrier is normally reported only when the records below it are committed, because the retry of a
  // lost record would arrive late. After the deadline, it is reported anyway. Late records are counted and
  // reported, so that risk does not justify keeping the new partitions closed for longer.
  if (sealed_ && (high_watermark >= *barrier_ || now_ms >= deadline_ms_))
    result.barriers.push_back({switching_to_, *barrier_});
  return result;
}

KeyStatistics KeyGate::Statistics(int64_t now_ms) const {
  KeyStatistics statistics;
  for (size_t i = 0; i < evidence_.size(); ++i) {
    statistics.matching_keys[i] = now_ms < evidence_[i].mismatch_until_ms
                                      ? kafka::kKeysMismatch
                                      : std::popcount(evidence_[i].fingerprints);
  }
  statistics.late_records = late_records_;
  statistics.producers_at_risk = producers_at_risk_.List(now_ms);
  statistics.late_producers = late_producers_.List(now_ms);
  return statistics;
}

}  // namespace dohle::replica
