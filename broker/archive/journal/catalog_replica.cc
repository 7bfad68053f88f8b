#include "broker/archive/journal/catalog_replica.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/env/run_on.h"

namespace dohle::archive {
namespace {

constexpr absl::Duration kPollInterval = absl::Seconds(1);
constexpr absl::Duration kCallTimeout = absl::Seconds(30);
// If no controller reports the archive's health, the broker keeps the last known value for this long. The
// election of a new controller therefore raises no alert.
constexpr absl::Duration kHealthLifetime = absl::Seconds(30);

Status StoppingError() { return MakeStatus(StatusCode::kCancelled, "This broker is stopping."); }

StatusOr<JournalState> ReplayAll(JournalState state, const std::vector<std::string>& objects) {
  for (const std::string& object : objects) {
    DOHLE_ASSIGN_OR_RETURN(state, Replay(std::move(state), object));
  }
  return state;
}

}  // namespace

CatalogReplica::CatalogReplica(NodeId broker, Send send, env::Env& env, BeforeChanges before_changes)
    : broker_(broker), send_(std::move(send)), env_(env), before_changes_(std::move(before_changes)) {
  catalog_.Set(nullptr);
  health_.Set(std::make_shared<const ArchiveHealth>(
      ArchiveHealth{.message = "The active controller has not sent the catalog yet."}));
}

void CatalogReplica::Start() { env::Spawn(*env_.executors.front(), Loop(running_.Take())); }

void CatalogReplica::Stop() {
  stopped_ = true;
  for (const Call& call : waiting_) call.done->Set(StoppingError());
  for (const Call& call : sent_) call.done->Set(StoppingError());
  wake_.Notify();
}

// Poll the new controller at once, so that it learns the last commit that this broker has seen before it
// takes the journal over. It uses that sequence to detect that the bucket has lost commits.
env::Task<void> CatalogReplica::OnLeaderChange(metadata::QuorumLeader) {
  wake_.Notify();
  co_return;
}

env::Task<StatusOr<std::shared_ptr<const Catalog>>> CatalogReplica::Refresh() {
  auto call = Submit(std::nullopt);
  const Status status = co_await env::RunOn(*env_.executors.front(), std::move(call));
  if (!status.ok()) co_return status;
  co_return Current();
}

env::Task<Status> CatalogReplica::Commit(LogChange change) {
  return env::RunOn(*env_.executors.front(), Submit(std::move(change)));
}

env::Task<Status> CatalogReplica::CheckUpload(PackId pack) {
  return env::RunOn(*env_.executors.front(), Submit(std::nullopt, pack));
}

void CatalogReplica::SetRecordsMissing(bool missing) {
  if (records_missing_.exchange(missing) != missing) wake_.Notify();
}

void CatalogReplica::Suspect(PackId id) {
  env_.executors.front()->Post([this, id, hold = running_.Take()] {
    if (suspects_.size() < kMaxSuspectsPerRequest) suspects_.insert(id);
  });
}

env::Task<Status> CatalogReplica::Submit(std::optional<LogChange> change, std::optional<PackId> probe) {
  if (stopped_) co_return StoppingError();
  while (!waiting_.empty() && waiting_.front().done->settled()) waiting_.pop_front();
  const auto done = std::make_shared<env::OneShot<Status>>();
  waiting_.push_back({std::move(change), probe, done});
  wake_.Notify();
  const std::optional<Status> result = co_await done->WaitFor(kCallTimeout);
  co_return result ? *result : UnavailableError("The active controller has not sent the catalog in time.");
}

CatalogRequest CatalogReplica::TakeCalls() {
  DOHLE_CHECK(sent_.empty());
  CatalogRequest request{.broker = broker_, .known = state_.last, .records_missing = records_missing_};
  request.suspects.assign(suspects_.begin(), suspects_.end());
  suspects_.clear();
  for (; !waiting_.empty() && request.changes.size() < kMaxChangesPerRequest; waiting_.pop_front()) {
    if (waiting_.front().done->settled()) continue;
    if (waiting_.front().probe && request.probe) break;
    const Call& call = sent_.emplace_back(std::move(waiting_.front()));
    if (call.change) request.changes.push_back(*call.change);
    if (call.probe) request.probe = call.probe;
    request.fresh |= !call.change && !call.probe;
  }
  DOHLE_CHECK(request.expected_results() <= sent_.size() &&
              request.suspects.size() <= kMaxSuspectsPerRequest);
  return request;
}

env::Task<void> CatalogReplica::Loop(env::RunningTasks::Hold) {
  while (!stopped_) {
    const StatusOr<std::vector<Status>> results = co_await Synchronize(TakeCalls());
    size_t next = 0;
    for (const Call& call : std::exchange(sent_, {})) {
      if (!results.ok() || !(call.change || call.probe)) {
        call.done->Set(results.status());
      } else {
        DOHLE_CHECK(next < results->size());
        call.done->Set(call.probe ? results->back() : (*results)[next++]);
      }
    }
    if (waiting_.empty()) co_await wake_.WaitFor(kPollInterval);
  }
}

env::Task<StatusOr<std::vector<Status>>> CatalogReplica::Synchronize(CatalogRequest request) {
  if (before_changes_ && !request.changes.empty())
    DOHLE_CO_RETURN_IF_ERROR(co_await before_changes_(request.changes));
  std::vector<Status> results;
  std::string checkpoint;
  JournalState state = state_;
  for (bool complete = false; !complete;) {
    DOHLE_CO_ASSIGN_OR_RETURN(CatalogResponse response, co_await Exchange(request));
    if (request.expected_results() > 0) results = std::move(response.results);
    request.changes.clear();
    request.probe.reset();
    std::vector<std::string> objects = std::move(response.commits);
    complete = !response.page;
    if (response.page) {
      if (response.page->position == 0) checkpoint.clear();
      checkpoint += response.page->bytes;
      if (response.page->is_last) objects.push_back(std::exchange(checkpoint, {}));
      request.checkpoint_id = response.page->checkpoint_id;
      request.checkpoint_position = checkpoint.size();
    }
    if (objects.empty()) continue;
    auto replay = [state, objects = std::move(objects)] { return ReplayAll(state, objects); };
    DOHLE_CO_ASSIGN_OR_RETURN(
        state, co_await env::RunBlocking<StatusOr<JournalState>>(env_.blocking_pool, std::move(replay)));
    request.known = state.last;
  }
  if (state.last.id != state_.last.id || Current() == nullptr)
    catalog_.Set(std::make_shared<const Catalog>(state.catalog));
  state_ = std::move(state);
  co_return results;
}

env::Task<StatusOr<CatalogResponse>> CatalogReplica::Exchange(const CatalogRequest& request) {
  const StatusOr<std::string> bytes = co_await send_(Encode(request));
  if (stopped_) co_return StoppingError();
  StatusOr<CatalogResponse> response = bytes.ok() ? DecodeCatalogResponse(*bytes) : bytes.status();
  const Status status = response.ok()
                            ? response->status
                            : UnavailableError("The catalog could not be read from the active controller: {}",
                                               Message(response.status()));
  if (response.ok() && response->health.problem != ArchiveProblem::kUnknown) {
    health_.Set(std::make_shared<const ArchiveHealth>(response->health));
    health_expiry_ = env_.clock.Now() + kHealthLifetime;
  } else if (env_.clock.Now() >= health_expiry_) {
    health_.Set(
        std::make_shared<const ArchiveHealth>(ArchiveHealth{.message = std::string(Message(status))}));
  }
  if (!status.ok()) co_return status;
  if (response->results.size() != request.expected_results())
    co_return UnavailableError("The active controller has not reported the result of each change.");
  co_return response;
}

}  // namespace dohle::archive
