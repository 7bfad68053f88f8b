#include "broker/archive/rounds/round_member.h"

#include <algorithm>
#include <set>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/time_slice.h"

namespace dohle::archive {
namespace {

using coordinator::ProducerSelection;

// After a failed poll, the broker waits this long before it polls again. The delay is short enough for the
// broker to reach a new controller before that controller's first round gives up on it.
constexpr absl::Duration kRejoinDelay = absl::Milliseconds(500);

// Returns true if the broker may perform `command` after the step that it has reported in `last`. No step may
// be skipped or repeated. If the broker paused twice, for example, its second samples could differ from those
// that the controller has received.
bool MayFollow(const RoundReport& last, const RoundCommand& command) {
  if (command.step <= RoundStep::kPrepare) return true;
  return !last.failed && command.cut == last.cut &&
         static_cast<int>(command.step) == static_cast<int>(last.step) + 1;
}

}  // namespace

void RoundMember::Start() { env::Spawn(*env_.executors.front(), Loop(running_.Take())); }

void RoundMember::Stop() {
  stop_.Stop();
  EndPause();
}

env::Task<void> RoundMember::Loop(env::RunningTasks::Hold) {
  const uint64_t process = env_.random.Next();
  RoundReport report{broker_, process};
  while (!stop_.stopped()) {
    if (parts_.retention) report.retention = parts_.retention();
    const StatusOr<std::string> bytes = co_await parts_.send(Encode(report));
    const StatusOr<RoundCommand> command = bytes.ok() ? DecodeRoundCommand(*bytes) : bytes.status();
    if (!command.ok() || stop_.stopped()) {
      EndPause();
      const bool disabled = absl::IsUnimplemented(command.status());
      parts_.metrics.Update({std::string(disabled ? kControllerWithoutBackup : kNoController)});
      report = {broker_, process};
      co_await stop_.SleepFor(kRejoinDelay);
      continue;
    }
    parts_.metrics.Update(command->status);
    report = {broker_, process, command->step, command->cut, !MayFollow(report, *command)};
    co_await Perform(*command, &report);
    // A node that is not the active controller responds at once, so wait before the next poll to avoid a busy
    // loop.
    if (command->step == RoundStep::kIdle && command->status.problem == kNoController)
      co_await stop_.SleepFor(kRejoinDelay);
  }
}

env::Task<void> RoundMember::Perform(const RoundCommand& command, RoundReport* report) {
  switch (report->failed ? RoundStep::kIdle : command.step) {
    case RoundStep::kPause:
      DOHLE_CHECK(!pause_.has_value());
      pause_ = {env_.clock.Now(), absl::Milliseconds(command.limit_ms)};
      if (DOHLE_RULE(pause_coordinators)) parts_.gate.CloseUntil(pause_->began + pause_->limit);
      report->shards = co_await parts_.producers(ProducerSelection::kCommitting);
      co_await parts_.source.SampleGroupOffsets();
      break;
    case RoundStep::kSample:
      DOHLE_CHECK(pause_.has_value());
      co_await parts_.source.SampleTopics();
      break;
    case RoundStep::kResume:
      report->failed = !EndPause();
      break;
    case RoundStep::kUpload:
      DOHLE_CHECK(!pause_.has_value());
      co_await Upload(command, report);
      break;
    default:
      EndPause();
  }
}

bool RoundMember::EndPause() {
  const std::optional<Pause> pause = std::exchange(pause_, std::nullopt);
  if (!pause) return false;
  const absl::Duration elapsed = env_.clock.Now() - pause->began;
  parts_.gate.Open();
  parts_.metrics.CountPause(std::min(elapsed, pause->limit), /*expired=*/elapsed >= pause->limit);
  return elapsed < pause->limit;
}

env::Task<void> RoundMember::Upload(const RoundCommand& command, RoundReport* report) {
  const env::MonotonicTime deadline = env_.clock.Now() + absl::Milliseconds(command.limit_ms);
  const std::shared_ptr<const Catalog> catalog = parts_.catalog.Current();
  if (catalog == nullptr || catalog->sequence < command.catalog_sequence) {
    const auto refreshed = co_await parts_.catalog.Refresh();
    report->failed = !refreshed.ok();
    if (report->failed) co_return;
  }
  UploadedCut cut =
      co_await parts_.source.Upload(std::max(deadline - env_.clock.Now(), absl::ZeroDuration()));
  if (parts_.before_changes && !cut.changes.empty()) {
    const Status recorded = co_await parts_.before_changes(cut.changes);
    report->failed = !recorded.ok();
    if (report->failed) co_return;
  }
  report->changes = std::move(cut.changes);
  report->stale = std::move(cut.stale);
  if (command.transactions_unknown) {
    report->shards = co_await parts_.producers(ProducerSelection::kAll);
    co_await ListTransactions(cut.sampled, report);
  }
  uint64_t digest = 0;
  for (const LedPartition& led : cut.sampled) digest += Digest(led);
  if (digest != command.leadership_digest) report->sampled = std::move(cut.sampled);
}

// Lists the producers that may have had an open transaction in each partition while its offset was sampled.
// Such a transaction is either still open, or its marker was written after the partition's previous backup.
// The log does not remember where the markers are. If a log has changed since its previous backup, all its
// transactional producers are therefore listed.
env::Task<void> RoundMember::ListTransactions(const std::vector<LedPartition>& sampled, RoundReport* report) {
  const std::shared_ptr<const Catalog> catalog = parts_.catalog.Current();
  DOHLE_CHECK(catalog != nullptr);
  std::set<PartitionId> changed;
  for (const BackupChange& change : report->changes) changed.insert(change.partition);
  std::set<PartitionId> stale;
  for (const StalePartition& entry : report->stale) stale.insert(entry.partition);
  env::TimeSlice slice(env::TimeSlice::kCheapIterations);
  for (const LedPartition& led : sampled) {
    if (slice.IsOver()) co_await slice.Pause();
    if (stale.contains(led.partition)) continue;  // Its lane may be waiting for a hung disk.
    const auto partition = parts_.partitions.Find(led.partition.topic_id, led.partition.index);
    const auto backup = catalog->FindBackup(led.partition);
    PartitionProducers found{led.partition};
    bool same_epoch = false;
    const auto list = [&](const storage::Log& log, Offset) {
      same_epoch = partition->role().leadership().leader_epoch == led.leader_epoch;
      const bool idle =
          backup != nullptr && backup->end_offset == log.log_end_offset() && !changed.contains(led.partition);
      for (const auto& [id, producer] : log.producers().producers()) {
        if (producer.in_transaction() || (producer.transactional && !idle)) found.producers.push_back(id);
      }
      return OkStatus();
    };
    if (partition != nullptr) (void)co_await partition->WithLog(list);
    if (!same_epoch) report->stale.push_back({led.partition, StaleCause::kLeaderChanging});
    std::ranges::sort(found.producers);  // A simulation must not depend on the order of a hash table.
    if (!found.producers.empty()) report->transactions.push_back(std::move(found));
  }
}

}  // namespace dohle::archive
