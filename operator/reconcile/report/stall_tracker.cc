#include "operator/reconcile/report/stall_tracker.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/check.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/api/condition.h"
#include "operator/reconcile/common/message_text.h"

namespace dohle::reconcile {
namespace {

// The tracker remembers at most this many steps and this many obstacles. A plan that keeps producing new ones
// is assumed to be in a loop, so further ones do not count as progress.
constexpr size_t kMaxRememberedTexts = 10'000;
constexpr size_t kMaxCausesInMessage = 3;

// Removes the digits from `text` before it is compared. Sizes and counts in a message change all the time,
// and such a change must not make an obstacle or a step look new.
std::string WithoutDigits(std::string text) {
  std::erase_if(text, [](char c) { return absl::ascii_isdigit(static_cast<unsigned char>(c)); });
  return text;
}

std::string StepName(const PlannedStep& step) {
  return step.description.action + " " + step.description.object;
}
// Returns the key under which the failures of `step` are tracked. It includes the reason, because several
// steps can have the same action and object, and one of them may succeed while another fails.
std::string AttemptName(const PlannedStep& step) {
  return StepName(step) + WithoutDigits(step.description.reason);
}

bool IsIntended(const PlannedStep& step) { return step.obstacle && step.obstacle->intended; }
bool CanStall(const PlannedStep& step) {
  return !step.long_wait() && !step.needs_user() && !IsIntended(step);
}

bool RememberNew(std::string text, std::set<std::string>* texts) {
  return texts->size() < kMaxRememberedTexts && texts->insert(std::move(text)).second;
}

// Returns true if the stored status reports `step` as stalled, so that a new operator need not wait for another minute.
bool WasReportedAsStalled(const api::ClusterStatus& stored, const PlannedStep& step) {
  const api::Condition* degraded = api::FindCondition(stored.conditions, kDegradedCondition);
  return step.blocked() && degraded != nullptr &&
         degraded->message.starts_with(StallMessage({{step.description, step.obstacle->text}}));
}

// Returns the number of replicas that are out of sync, and the bytes that they lack. It omits those that are being added.
std::pair<int64_t, int64_t> CatchUpBacklog(const Topology& topology) {
  const auto lags = [](const PartitionInfo& partition, NodeId id) {
    return Has(partition.replicas, id) && !Has(partition.in_sync, id) && !Has(partition.adding, id);
  };
  int64_t replicas = 0, bytes = 0;
  for (const PartitionInfo& partition : topology.partitions) {
    const int64_t lagging =
        std::ranges::count_if(partition.replicas, [&](NodeId id) { return lags(partition, id); });
    replicas += lagging;
    bytes += lagging * partition.bytes;
  }
  for (const BrokerInfo& broker : topology.brokers) {
    for (const LogDirInfo& directory : broker.log_dirs) {
      for (const LogDirInfo::Replica& replica : directory.replicas) {
        if (lags(topology.partitions[replica.partition], broker.id)) bytes -= replica.bytes;
      }
    }
  }
  return {replicas, bytes};
}

}  // namespace

bool StallTracker::Backlog::Shrinks(int64_t items, int64_t bytes, int64_t now_ms) {
  const bool is_new = items > most_items_;
  const bool shrinks = !is_new && (items < fewest_items_ || (items > 0 && bytes < fewest_bytes_));
  most_items_ = std::max(most_items_, items);
  fewest_items_ = is_new ? items : std::min(fewest_items_, items);
  // Progress is measured against the fewest bytes that were ever left, but that minimum expires. While a copy
  // is held up, producers enlarge the partition. If the copy then resumes, it would take a long time to get
  // below the old minimum, and would still look stalled.
  if (is_new || shrinks || now_ms - fewest_bytes_ms_ >= kMaxSilentMs / 2) {
    fewest_bytes_ = bytes;
    fewest_bytes_ms_ = now_ms;
  }
  return shrinks;
}

void StallTracker::OnAttempt(const PlannedStep& step, const Status& result, int64_t now_ms) {
  attempts_[AttemptName(step)].Record(result, now_ms);
}

bool StallTracker::ObserveSteps(const ClusterObservation& observed, int64_t now_ms) {
  // While a stall is reported, an unrelated step that comes and goes must not end the report.
  const auto counts = [&](int64_t since_ms) {
    return waited_ms_ < kMaxSilentMs || now_ms - since_ms >= kMaxSilentMs;
  };
  std::map<std::string, int64_t> before = std::exchange(planned_since_ms_, {});
  for (const PlannedStep& step : observed.plan.steps) {
    if (!CanStall(step) && (step.background() || !IsIntended(step))) continue;
    const auto known = before.find(StepName(step));
    int64_t since_ms = known == before.end() ? now_ms : known->second;
    if (!observed_ms_ && WasReportedAsStalled(observed.cluster->status, step)) {
      since_ms -= kMaxSilentMs;
      waited_ms_ = kMaxSilentMs;
    }
    planned_since_ms_.emplace(StepName(step), since_ms);
  }
  bool progressed = false;
  for (const auto& [name, since_ms] : before) {
    if (planned_since_ms_.contains(name) || !RememberNew(name, &finished_) || !counts(since_ms)) continue;
    progressed = true;
    obstacles_.clear();
    backlogs_ = {};
  }
  for (const PlannedStep& step : observed.plan.steps) {
    const std::string name = StepName(step);
    if (!CanStall(step) || !RememberNew(name + WithoutDigits(step.Published().blocked_by), &obstacles_))
      continue;
    progressed = progressed || (before.contains(name) && counts(before.at(name)));
  }
  return progressed;
}

bool StallTracker::ObserveBacklogs(const ClusterObservation& observed, int64_t now_ms) {
  bool shrinks = backlogs_[0].Shrinks(observed.restore.partitions_left, observed.restore.bytes_left, now_ms);
  if (!observed.observe_status.ok()) return shrinks;
  const RemainingMoves& moves = observed.plan.moves;
  shrinks |= backlogs_[1].Shrinks(moves.partitions.total() + moves.replicas.total(), moves.bytes, now_ms);
  const auto [lagging, missing_bytes] = CatchUpBacklog(observed.topology);
  shrinks |= backlogs_[2].Shrinks(lagging, missing_bytes, now_ms);
  return shrinks;
}

std::vector<StalledStep> StallTracker::Observe(const ClusterObservation& observed, int64_t now_ms) {
  const PlannedSteps& steps = observed.plan.steps;
  const ClusterResource& cluster = *observed.cluster;
  const bool stepped = ObserveSteps(observed, now_ms);
  if (planned_since_ms_.empty() || cluster.spec.paused ||
      (cluster.spec.hibernated && observed.pods.empty())) {
    *this = StallTracker();
    observed_ms_ = now_ms;
    return {};
  }
  const bool copied = ObserveBacklogs(observed, now_ms);
  // While a step waits on purpose, for example for a back-off, the other steps may be queued behind it, so
  // the timer is paused. The timer is not reset, because a wait that keeps recurring would then hide a stall.
  const bool excused = std::ranges::any_of(
      steps, [](const PlannedStep& step) { return IsIntended(step) && !step.background(); });
  const int64_t elapsed_ms = now_ms - std::exchange(observed_ms_, now_ms).value_or(now_ms);
  waited_ms_ = stepped || copied ? 0 : waited_ms_ + (excused ? 0 : elapsed_ms);

  std::vector<StalledStep> stalled;
  std::map<std::string, FailureTimer> attempts;
  for (const PlannedStep& step : steps) {
    if (!CanStall(step)) continue;
    const bool waits = !excused && waited_ms_ >= kMaxSilentMs &&
                       now_ms - planned_since_ms_.at(StepName(step)) >= kMaxSilentMs;
    if (step.blocked()) {
      if (waits) stalled.push_back({step.description, step.obstacle->text});
      continue;
    }
    const auto attempt = attempts_.find(AttemptName(step));
    const Status error = attempt == attempts_.end() ? OkStatus() : attempt->second.error();
    if (attempt != attempts_.end()) attempts.insert(*attempt);
    if (!error.ok()) {
      if (waits || attempt->second.lasts())
        stalled.push_back({step.description, std::string(Message(error)), /*failed=*/true});
    } else if (waits && attempt != attempts_.end()) {
      stalled.push_back(
          {step.description, "the step has been carried out, but it has had no lasting effect"});
    } else if (waits && step.obstacle) {
      const std::string& text = step.obstacle->text;
      stalled.push_back(
          {step.description, text.empty() ? "an earlier change has not taken effect yet" : text});
    }
  }
  attempts_ = std::move(attempts);
  std::ranges::stable_partition(stalled, &StalledStep::failed);
  return stalled;
}

std::string StallMessage(const std::vector<StalledStep>& stalled) {
  DOHLE_CHECK(!stalled.empty());
  std::set<std::string> causes;
  std::vector<std::string> sentences;
  for (const StalledStep& one : stalled) {
    // If some steps have failed, the message omits those that only wait, because they may be waiting for the
    // failed ones.
    if (one.failed != stalled.front().failed || sentences.size() == kMaxCausesInMessage) break;
    if (!causes.insert(one.cause).second) continue;
    sentences.push_back(AsSentence(fmt::format("The step {} on {} has {} for more than a minute: {}",
                                               one.step.action, one.step.object,
                                               one.failed ? "been failing" : "made no progress", one.cause)));
  }
  return fmt::format("{}", fmt::join(sentences, " "));
}

std::string_view StallReason(const std::vector<StalledStep>& stalled) {
  DOHLE_CHECK(!stalled.empty());
  return stalled.front().failed ? std::string_view(kReasonStepFailed) : std::string_view(kReasonStepBlocked);
}

}  // namespace dohle::reconcile
