#include "broker/coordinator/share/share_state_job.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

namespace dohle::coordinator {
namespace {

struct ShareJobStep {
  ShareStateJob::Topic* topic;
  const ShareStateJob::Partition* partition;
};

bool NoteShareFailure(const ShareJobStep& step, const share::PersisterResult& result) {
  if (result.error == kafka::ErrorCode::kNone) return false;
  if (step.topic->error.code == kafka::ErrorCode::kNone) step.topic->error = {result.error, result.message};
  return true;
}

// Returns the request that `partition` needs, or nullopt if its `stored` state must stay as it is.
std::optional<share::SharePersister::Initialization> DecideInitialization(
    share::SharePartitionKey key, const ShareStateJob::Partition& partition, const share::ShareState& stored,
    int32_t state_epoch) {
  if (partition.action == ShareStateJob::Action::kReplace ||
      partition.action == ShareStateJob::Action::kImport) {
    // A higher epoch makes the leader discard the state that it has read.
    const int32_t above_stored = stored.state_epoch == INT32_MAX ? INT32_MAX : stored.state_epoch + 1;
    return {{std::move(key), std::max(state_epoch, above_stored), partition.start_offset}};
  }
  const bool exists = stored.state_epoch > 0 || stored.start_offset != kNoOffset;
  const bool has_progress =
      stored.delivery_complete_count > 0 ||
      (stored.start_offset != kNoOffset && stored.start_offset != partition.start_offset);
  if (has_progress || stored.state_epoch >= state_epoch) return std::nullopt;
  // An unused state is written again, so that its epoch fences the requests of earlier jobs that are still on their way.
  return {{std::move(key), state_epoch, exists ? stored.start_offset : partition.start_offset}};
}

env::Task<void> RunShareJobSteps(share::SharePersister& persister, const ShareStateJob& job,
                                 std::span<const ShareJobStep> steps) {
  std::vector<share::SharePartitionKey> keys;
  for (const ShareJobStep& step : steps)
    keys.push_back({job.group_id, step.topic->id, PartitionIndex(step.partition->index)});
  if (job.deletes) {
    const std::vector<share::PersisterResult> deleted = co_await persister.Delete(std::move(keys));
    for (size_t i = 0; i < steps.size(); ++i) NoteShareFailure(steps[i], deleted[i]);
    co_return;
  }
  const std::vector<share::PersisterResult> stored = co_await persister.ReadSummary(keys);
  std::vector<share::SharePersister::Initialization> requests;
  std::vector<const ShareJobStep*> requested;
  for (size_t i = 0; i < steps.size(); ++i) {
    if (NoteShareFailure(steps[i], stored[i])) continue;
    auto request =
        DecideInitialization(std::move(keys[i]), *steps[i].partition, stored[i].state, job.state_epoch);
    if (!request) continue;
    requests.push_back(*std::move(request));
    requested.push_back(&steps[i]);
  }
  if (requests.empty()) co_return;
  const std::vector<share::PersisterResult> results = co_await persister.Initialize(std::move(requests));
  for (size_t i = 0; i < requested.size(); ++i) NoteShareFailure(*requested[i], results[i]);
}

}  // namespace

env::Task<void> RunShareStateJob(share::SharePersister* persister, ShareStateJob* job) {
  std::vector<ShareJobStep> steps;
  for (ShareStateJob::Topic& topic : job->topics) {
    if (persister == nullptr) topic.error = {kafka::ErrorCode::kCoordinatorNotAvailable};
    for (const ShareStateJob::Partition& partition : topic.partitions) {
      if (topic.error.code != kafka::ErrorCode::kNone) break;
      steps.push_back({&topic, &partition});
      if (steps.size() < kMaxKeysPerPersisterCall) continue;
      co_await RunShareJobSteps(*persister, *job, steps);
      steps.clear();
    }
  }
  if (!steps.empty()) co_await RunShareJobSteps(*persister, *job, steps);
}

env::Task<void> KeepMissingStates(share::SharePersister& persister, ShareStateJob* job) {
  bool available = true;  // The persister waits several seconds for each call to an unavailable coordinator.
  for (ShareStateJob::Topic& topic : job->topics) {
    const std::vector<ShareStateJob::Partition> listed = std::exchange(topic.partitions, {});
    for (size_t first = 0; available && first < listed.size(); first += kMaxKeysPerPersisterCall) {
      std::vector<share::SharePartitionKey> keys;
      for (size_t i = first; i < listed.size() && keys.size() < kMaxKeysPerPersisterCall; ++i)
        keys.push_back({job->group_id, topic.id, PartitionIndex(listed[i].index)});
      const std::vector<share::PersisterResult> stored = co_await persister.ReadSummary(std::move(keys));
      for (size_t i = 0; i < stored.size(); ++i) {
        const auto& [error, message, state] = stored[i];
        if (error == kafka::ErrorCode::kCoordinatorNotAvailable) available = false;
        if (error == kafka::ErrorCode::kNone && state.state_epoch == 0 && state.start_offset == kNoOffset)
          topic.partitions.push_back(listed[first + i]);
      }
    }
  }
  std::erase_if(job->topics, [](const ShareStateJob::Topic& topic) { return topic.partitions.empty(); });
}

}  // namespace dohle::coordinator
