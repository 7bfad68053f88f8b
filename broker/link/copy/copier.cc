#include "broker/link/copy/copier.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "broker/link/copy/source_fetcher.h"
#include "broker/link/copy/source_lookup.h"
#include "broker/metadata/losses.h"
#include "broker/metadata/recovered_image.h"
#include "broker/storage/batch_validator.h"
#include "broker/storage/gap_filling.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/backoff.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"
#include "lib/env/run_on.h"
#include "lib/env/sleep.h"
#include "lib/env/stop_signal.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"

namespace dohle::link {
namespace {

using CopyOutcome = std::optional<Problem>;

constexpr Backoff kCopyBackoff{absl::Milliseconds(20), absl::Seconds(3)};
// Elections and outdated metadata on either side cause shorter failures, which are not reported.
constexpr int64_t kCopyToleranceMs = 5000;
// A partition whose followers need longer leaves its fetcher until they have caught up.
constexpr absl::Duration kCopyCommitTimeout = absl::Milliseconds(500);
constexpr absl::Duration kLookupDelay =
    absl::Milliseconds(50);  // The partitions that fail together share a lookup.
constexpr absl::Duration kLeaderCheckInterval = absl::Seconds(5);
// The published lag includes the pause between two confirmations, which grows with the size of their responses.
constexpr absl::Duration kMinConfirmationPause = absl::Seconds(1);
constexpr absl::Duration kConfirmationPausePerPartition = absl::Milliseconds(2);
constexpr size_t kMaxPendingConfirmations = 1000;
constexpr int32_t kMaxCopyAppendBytes = 1 << 20;
constexpr size_t kMaxInlineCheckBytes = 64 << 10, kMaxInlineCheckDecompressedBytes = 256 << 10;
constexpr int kMaxProblemsPerReason = 3;
constexpr int kMaxCopiedBatchesWithoutTimestamp = 8;

// The work of one leader for one partition in one epoch.
struct CopyJob : FetchedMirror {
  CopyJob(const TopicPartition& partition_name, TopicId id, LeaderEpoch leader_epoch)
      : FetchedMirror{CopyState(partition_name)}, name(partition_name), topic_id(id), epoch(leader_epoch) {}

  bool copies() const {
    return !retired && !diverged && !mirror->stopped && mirror->phase != Phase::kFailingOver &&
           paused_step != mirror->step;
  }
  replica::RestoredLog log() const { return {*partition, epoch}; }
  // Returns the problem, unless it is likely to pass without any action.
  const Problem* Reported(int64_t now_ms) const {
    if (!problem) return nullptr;
    const bool tolerated =
        problem->reason == Reason::kSourceUnreachable || problem->reason == Reason::kCannotWrite ||
        problem->reason == Reason::kTopicDeleted || problem->reason == Reason::kTopicRecreated;
    return tolerated && now_ms - failing_since_ms < kCopyToleranceMs ? nullptr : &*problem;
  }
  CopyOutcome CannotWrite(const Status& cause) const {
    return Problem{
        Reason::kCannotWrite, name.topic, name.partition.value(),
        fmt::format("The link cannot write to {}: {}. Check that the brokers of its replicas are running and "
                    "have free disk space.",
                    ToString(name), Message(cause))};
  }

  const TopicPartition name;
  const TopicId topic_id;
  const LeaderEpoch epoch;
  std::shared_ptr<SourceFetcher> fetcher;
  int32_t source_epoch = -1;    // The source's leader epoch with which the fetcher asks.
  int32_t compared_epoch = -1;  // The last one in which a comparison has succeeded.
  bool has_old_leader = false;
  // True if the source's leader is alone in its ISR, and may be below min.insync.replicas. An eligible replica can then succeed
  // it (KIP-966), and no follower would reveal that.
  bool unconfirmable = false;
  int64_t step_seen_ms = 0;            // The time at which Mirror::step has arrived.
  std::optional<int64_t> paused_step;  // The step of kFinishing in which the source has had new records.
  std::optional<Problem> problem;
  int64_t failing_since_ms = 0;
  int64_t failures = 0;
  std::optional<int64_t> markers;  // The number of a failover's markers, once all of them are written.
  bool may_lack_tail = false;  // True if a power failure may have taken records since Mirror::complete_ms.
  bool diverged = false;
  bool retired = false;
};

// The leader of a partition in the source, and its log.
struct SourcePlace {
  CopyOutcome problem;  // If it is set, the remaining fields mean nothing.
  TopicId topic_id = {};
  SourcePartition leader = {};
  env::Endpoint broker = {};
  SourceLog log = {};
};

bool HasLostAllFollowers(const SourcePartition& source) {
  return source.followers.empty() && !source.all_in_sync;
}

// Returns the header of the first batch in `records`, or nothing if it does not end at `end`. Blocks.
StatusOr<std::string> ReadLastHeader(const env::FileSlice& records, Offset end) {
  if (records.length == 0) return std::string();
  std::string bytes(records.length, '\0');
  DOHLE_RETURN_IF_ERROR(records.file->ReadAt(records.position, bytes.data(), bytes.size()).status());
  DOHLE_ASSIGN_OR_RETURN(const kafka::RecordBatchView batch, kafka::RecordBatchView::Parse(bytes));
  // Local damage must not be taken for a difference from the source.
  DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(batch));
  return bytes.substr(
      0, batch.base_offset() == end - 1 - batch.last_offset_delta() ? kafka::kBatchHeaderSize : 0);
}

// Waits until the log is committed up to its end, and returns the header of its last batch, which may be remote.
env::Task<StatusOr<std::string>> LoadLastHeader(CopyJob& job, const replica::RestoredLog::State& local) {
  const Status committed =
      co_await job.partition->WaitUntilCommitted(local.end_offset, job.epoch, kCopyCommitTimeout);
  if (!replica::IsCommitted(committed)) co_return committed;
  if (local.start_offset >= local.end_offset) co_return std::string();
  const replica::FetchOptions last{.offset = local.end_offset - 1,
                                   .max_bytes = 1,
                                   .min_one_batch = true,
                                   .current_leader_epoch = job.epoch};
  replica::FetchedPartition fetched = co_await job.partition->Fetch(last, nullptr);
  while (fetched.remote_read != nullptr) {
    const auto ready = std::make_shared<env::OneShot<bool>>();
    if (replica::ReadRemote(fetched, last.max_bytes, ready)) break;
    const std::optional<bool> arrived = co_await ready->WaitFor(absl::Seconds(1));
    if (!arrived || job.retired) co_return absl::UnavailableError("its last batch is still being downloaded");
  }
  DOHLE_CO_RETURN_IF_ERROR(fetched.status);
  auto read = [&] { return ReadLastHeader(fetched.records, local.end_offset); };
  co_return co_await replica::OnIoThread(job.partition->local_log().pool(), read);
}

// Returns the timestamp of the last batch, or 0 if it is unknown. It skips the batches that fill gaps, which have none.
env::Task<StatusOr<int64_t>> LoadLastCopiedTimestamp(CopyJob& job, replica::RestoredLog::State local) {
  for (int i = 0; i < kMaxCopiedBatchesWithoutTimestamp; ++i) {
    DOHLE_CO_ASSIGN_OR_RETURN(const std::string header, co_await LoadLastHeader(job, local));
    if (header.empty()) break;
    const kafka::RecordBatchView batch(header);
    if (batch.max_timestamp() > 0) co_return batch.max_timestamp();
    local.end_offset = batch.base_offset();
  }
  co_return int64_t{0};
}

// A comparison with the source would advise deleting records that exist nowhere else.
CopyOutcome CheckLostPromotion(const CopyJob& job, std::string_view last_header) {
  if (last_header.empty() || !metadata::FollowsLostPromotion(
                                 kafka::RecordBatchView(last_header).partition_leader_epoch(), job.epoch))
    return std::nullopt;
  return Problem{
      Reason::kTopicTruncated, job.name.topic, job.name.partition.value(),
      fmt::format("The recovery of the metadata quorum has undone the promotion of {0}, which has records "
                  "that the source lacks. Do not delete it. Run `dohle link failover {0}`.",
                  job.name.topic)};
}

}  // namespace

struct Copier::Driver {
  using JobKey = std::tuple<TopicId, PartitionIndex, LeaderEpoch>;

  env::Task<void> Run(env::RunningTasks::Hold) {
    while (!stop.stopped()) {
      const bool reconfigured = settings_changed.exchange(false);
      if (reconfigured || has_mirrors) Reconcile(*latest_metadata.Current());
      if (!jobs.empty() && !std::exchange(watching, true))
        env::Spawn(context.executor, WatchLeaders(running.Take()));
      if (!jobs.empty() && !std::exchange(confirming, true))
        env::Spawn(context.executor, ConfirmLeaders(running.Take()));
      co_await wake.WaitFor(absl::InfiniteDuration());
    }
    Reconcile(metadata::MetadataImage());
    if (client != nullptr) client->Close();
  }

  // Starts the jobs that `image` calls for, and retires all others.
  void Reconcile(const metadata::MetadataImage& image) {
    const int64_t rate = options.throttled_rate ? options.throttled_rate() : -1;
    context.quota.SetRate(rate < 0 ? INT64_MAX : rate);
    auto old_jobs = std::exchange(jobs, {});
    has_mirrors = false;
    for (const auto& [id, topic] : image.topics.by_id) {
      std::optional<Mirror> parsed = MirrorOf(image, topic.name);
      if (!parsed) continue;
      has_mirrors = true;
      const auto mirror = std::make_shared<const Mirror>(*std::move(parsed));
      for (const auto& [index, partition] : topic.partitions) {
        if (partition.leader != options.node_id) continue;
        const JobKey key{id, index, partition.leader_epoch};
        jobs.insert(old_jobs.extract(key));
        std::shared_ptr<CopyJob>& job = jobs[key];
        if (job == nullptr) {
          job = std::make_shared<CopyJob>(TopicPartition{topic.name, index}, id, partition.leader_epoch);
          for (const kafka::Loss& loss : metadata::LossesOf(image, id, index)) {
            if (loss.time_ms < mirror->complete_ms) continue;
            // Without a comparison of the logs, the controller may have elected one that is arbitrarily old.
            job->outdated |= loss.cause == kafka::LossCause::kIncompleteLeader && loss.broker < 0;
            job->may_lack_tail |= loss.can_be_narrowed();
          }
        }
        const std::shared_ptr<const Mirror> previous = std::exchange(job->mirror, mirror);
        if (previous == nullptr || previous->step != mirror->step) job->step_seen_ms = context.NowMs();
        if (previous == nullptr) env::Spawn(context.executor, RunJob(job, running.Take()));
        if (previous != nullptr && *previous != *mirror) job->wake.Notify();
      }
    }
    for (const auto& [key, job] : old_jobs) {
      job->retired = true;
      if (job->fetcher != nullptr) job->fetcher->Remove(*job);
      job->wake.Notify();
    }
  }

  env::Task<void> RunJob(std::shared_ptr<CopyJob> job, env::RunningTasks::Hold) {
    while (!job->retired) {
      CopyOutcome problem;
      job->partition = partitions.Find(job->topic_id, job->name.partition);
      if (job->partition == nullptr) {
        problem = job->CannotWrite(absl::UnavailableError("the leader has no usable log"));
      } else if (job->mirror->phase == Phase::kFailingOver) {
        const Status aborted = co_await AbortTransactions(*job);
        if (!aborted.ok()) problem = job->CannotWrite(aborted);
      } else if (job->copies()) {
        problem = co_await Connect(job);
        if (job->fetcher != nullptr) problem = co_await Copy(*job);
      }
      if (job->mirror->stopped && job->mirror->phase != Phase::kFailingOver)
        job->problem = problem = std::nullopt;
      const bool failed = problem.has_value();
      if (failed) Fail(*job, *std::move(problem));
      // A change of the metadata may have ended the attempt, whose wait has then consumed the notification.
      const bool pending = job->mirror->phase == Phase::kFailingOver ? !job->markers : job->copies();
      if (job->retired || (pending && !failed)) continue;
      co_await job->wake.WaitFor(pending ? kCopyBackoff.Delay(job->failures++) : absl::InfiniteDuration());
    }
  }

  void Fail(CopyJob& job, Problem problem) {
    // One broker of the source with outdated metadata must not stop a mirror.
    if (!job.problem || (problem.reason == Reason::kTopicRecreated && job.problem->reason != problem.reason))
      job.failing_since_ms = context.NowMs();
    job.diverged = job.diverged || problem.reason == Reason::kTopicTruncated ||
                   problem.reason == Reason::kMissedTombstones;
    job.problem = std::move(problem);
    if (!job.retired && job.Reported(context.NowMs()) != nullptr)
      log::LimitedWarning("link", "{}", job.problem->message);
  }

  env::Task<Status> AbortTransactions(CopyJob& job) {
    replica::RestoredLog copied = job.log();
    DOHLE_CO_ASSIGN_OR_RETURN(const replica::RestoredLog::State local, co_await copied.Observe());
    const int64_t now_ms = env.clock.WallTimeMs();
    const std::string markers = FailoverMarkers(local, job.topic_id, job.epoch, now_ms);
    DOHLE_CO_RETURN_IF_ERROR(
        co_await copied.Append(markers, Offset(0), now_ms, storage::SpaceUse::kCoordination));
    const Status committed = co_await job.partition->WaitUntilCommitted(
        local.end_offset + std::ssize(local.open_transactions), job.epoch, kCopyCommitTimeout);
    if (!replica::IsCommitted(committed)) co_return committed;
    // An earlier leader may have written some of them.
    auto count = [&job](storage::Log& stored, Offset) {
      job.markers = std::ranges::count(stored.DescribeProducers(), FailoverCoordinatorEpoch(job.topic_id),
                                       &storage::ProducerDescription::coordinator_epoch);
      job.problem.reset();
      return OkStatus();
    };
    co_return co_await job.partition->WithLog(count);
  }

  std::shared_ptr<SourceLookup> LookUp(const std::string& topic) {
    if (next_lookup == nullptr) {
      next_lookup = std::make_shared<SourceLookup>();
      env::Spawn(context.executor, RunLookup(next_lookup, running.Take()));
    }
    next_lookup->topics.insert(topic);
    return next_lookup;
  }

  // A leader that is cut off from its cluster keeps responding without an error, so the brokers are asked in turn.
  env::Task<void> WatchLeaders(env::RunningTasks::Hold) {
    for (size_t turn = 0; !jobs.empty(); ++turn) {
      if (co_await stop.SleepFor(kLeaderCheckInterval)) break;
      std::shared_ptr<SourceLookup> lookup;
      for (const auto& [key, job] : jobs) {
        if (job->fetcher != nullptr) lookup = LookUp(job->name.topic);
      }
      if (lookup == nullptr) continue;
      co_await lookup->done.SleepFor(absl::InfiniteDuration());
      if (!lookup->listing.ok() || lookup->view->brokers.empty()) continue;
      for (const auto& [key, job] : jobs) {
        const auto topic = lookup->listing->topics.find(job->name.topic);
        if (topic == lookup->listing->topics.end() ||
            LeaderIn(topic->second, job->name).leader_epoch <= job->source_epoch)
          continue;
        job->state.OnDescribed(kNoNode, LeaderIn(topic->second, job->name), context.NowMs());
        job->has_old_leader = job->fetcher != nullptr;
        if (job->has_old_leader) job->wake.Notify();
      }
      // The client sends its next lookup to the broker that it has used last.
      const NodeId next = lookup->view->brokers[turn % lookup->view->brokers.size()].id;
      const kafka::VersionRange oldest{0, 0};
      (void)co_await lookup->client->Call<kafka::ApiVersionsResponse>(kafka::client::Route::Broker(next),
                                                                      kafka::ApiVersionsRequest(), oldest);
    }
    watching = false;
  }

  // Asks the in-sync replicas in the source for their leaders (see CopyState::SetLeader()). Each broker has its own
  // task, so that a silent one affects only its partitions.
  env::Task<void> ConfirmLeaders(env::RunningTasks::Hold) {
    while (!jobs.empty()) {
      const absl::Duration interval = std::clamp(kConfirmationPausePerPartition * std::ssize(jobs),
                                                 kMinConfirmationPause, kLeaderCheckInterval);
      const bool stopped = co_await stop.SleepFor(interval);
      if (stopped) break;
      std::map<NodeId, std::vector<std::shared_ptr<CopyJob>>> by_broker;
      for (const auto& [key, job] : jobs) {
        const SourcePartition& led = job->state.leader();
        if (!job->copies() || led.leader == kNoNode) continue;
        by_broker[led.leader].push_back(job);
        for (const NodeId follower : led.followers) by_broker[follower].push_back(job);
      }
      for (auto& [broker, hosted] : by_broker) {
        if (asked_brokers.size() < kMaxPendingConfirmations && asked_brokers.insert(broker).second)
          env::Spawn(context.executor, AskReplica(broker, std::move(hosted), interval, running.Take()));
      }
    }
    if (replica_client != nullptr) std::exchange(replica_client, nullptr)->Close();
    confirming = false;
  }

  env::Task<void> AskReplica(NodeId broker, std::vector<std::shared_ptr<CopyJob>> hosted,
                             absl::Duration interval, env::RunningTasks::Hold) {
    if (replica_client == nullptr) replica_client = NewLookupClient();
    const std::shared_ptr<kafka::client::ClusterClient> used = replica_client;
    if (stop.stopped()) used->Close();
    std::vector<std::string> names;
    for (const auto& job : hosted) {
      if (names.empty() || names.back() != job->name.topic) names.push_back(job->name.topic);
    }
    const int64_t sent_ms = context.NowMs();
    const StatusOr<SourceListing> listing = co_await ListSource(*used, std::move(names), broker);
    // A follower is silent if it has missed the previous round.
    const int64_t silent_since_ms = sent_ms - absl::ToInt64Milliseconds(interval) * 3 / 2;
    std::set<std::string> waiting;
    for (const auto& job : hosted) {
      if (!listing.ok()) break;
      const SourceTopic& topic = listing->topics.at(job->name.topic);
      if (listing->cluster_id != job->mirror->cluster_id) {
        // The client would stay with the brokers of that cluster.
        if (replica_client == used) std::exchange(replica_client, nullptr)->Close();
      } else if (topic.status.ok()) {
        job->state.OnDescribed(broker, LeaderIn(topic, job->name), sent_ms);
        if (job->state.leader().leader == broker &&
            (job->state.AwaitsFollower(silent_since_ms) || HasLostAllFollowers(job->state.leader())))
          waiting.insert(job->name.topic);
      }
    }
    std::map<std::string, bool> needs_two;
    if (!waiting.empty()) needs_two = co_await TopicsThatNeedTwoReplicas(*used, broker, std::move(waiting));
    for (const auto& job : hosted) {
      if (!listing.ok() || job->state.leader().leader != broker) continue;
      const auto found = needs_two.find(job->name.topic);
      const bool known = found != needs_two.end();
      if (known && found->second) job->state.OnCommitsNeedTwo(sent_ms);
      job->unconfirmable = (!known || found->second) && HasLostAllFollowers(job->state.leader());
    }
    asked_brokers.erase(broker);
  }

  std::shared_ptr<kafka::client::ClusterClient> NewLookupClient() {
    return context.source.NewClient(context.executor, {.connection = {.request_timeout = absl::Seconds(10)},
                                                       .max_in_flight = 100,
                                                       .max_backoff = absl::Seconds(1)});
  }

  env::Task<void> RunLookup(std::shared_ptr<SourceLookup> lookup, env::RunningTasks::Hold) {
    co_await env::Sleep(kLookupDelay);
    next_lookup = nullptr;
    if (client == nullptr) client = NewLookupClient();
    if (stop.stopped()) client->Close();
    lookup->client = client;
    lookup->view = co_await lookup->client->RefreshView();
    std::vector<std::string> names(lookup->topics.begin(), lookup->topics.end());
    if (lookup->view.ok()) lookup->listing = co_await ListSource(*lookup->client, std::move(names));
    lookup->done.Stop();
  }

  // Asks the source about a log that was copied up to `copied_end`. It can take minutes.
  env::Task<SourcePlace> Locate(const CopyJob& job, Offset copied_end) {
    const auto failure = [&](const Status& error) {
      return SourcePlace{context.source.ProblemOf(error, job.name.topic)};
    };
    const std::shared_ptr<SourceLookup> lookup = LookUp(job.name.topic);
    co_await lookup->done.SleepFor(absl::InfiniteDuration());
    if (!lookup->view.ok() || !lookup->listing.ok())
      co_return failure(lookup->view.ok() ? lookup->listing.status() : lookup->view.status());
    const SourceTopic& topic = lookup->listing->topics.at(job.name.topic);
    CopyOutcome other = job.state.CheckIdentity(*job.mirror, lookup->view->cluster_id, TopicId());
    if (!other)
      other = job.state.CheckIdentity(*job.mirror, lookup->listing->cluster_id,
                                      topic.status.ok() ? topic.id : TopicId());
    // The client would stay with the brokers of that cluster.
    if (other && other->reason == Reason::kOtherCluster && client == lookup->client) client = nullptr;
    if (other) co_return SourcePlace{other};
    if (!topic.status.ok()) co_return failure(topic.status);
    const SourcePartition leader = LeaderIn(topic, job.name);
    const auto broker =
        std::ranges::find(lookup->view->brokers, leader.leader, &kafka::client::BrokerAddress::id);
    if (broker == lookup->view->brokers.end())
      co_return failure(UnavailableError("partition {} has no leader", job.name.partition.value()));
    const StatusOr<SourceLog> source =
        co_await DescribeSourceLog(*lookup, job.name, leader, copied_end, job.compared_epoch);
    if (!source.ok()) co_return failure(source.status());
    co_return SourcePlace{std::nullopt, topic.id, leader, broker->endpoint, *source};
  }

  env::Task<void> RunLocate(std::shared_ptr<CopyJob> job, Offset copied_end,
                            std::shared_ptr<std::optional<SourcePlace>> result, env::RunningTasks::Hold) {
    *result = co_await Locate(*job, copied_end);
    job->wake.Notify();
  }

  // Finds the source's leader, and adds the job to its fetcher. A job's coroutine never awaits the source itself, but
  // only `wake`, so that a failover interrupts it.
  env::Task<CopyOutcome> Connect(std::shared_ptr<CopyJob> shared_job) {
    CopyJob& job = *shared_job;
    const auto failure = [&](const Status& error) { return context.source.ProblemOf(error, job.name.topic); };
    if (!context.source.configured()) co_return failure(absl::UnavailableError(""));
    replica::RestoredLog copied = job.log();
    const StatusOr<replica::RestoredLog::State> local = co_await copied.Observe();
    if (!local.ok()) co_return job.CannotWrite(local.status());
    StatusOr<std::string> last = co_await LoadLastHeader(job, *local);
    if (!last.ok()) co_return job.CannotWrite(last.status());
    if (CopyOutcome promoted = CheckLostPromotion(job, *last)) co_return promoted;
    // The source has received the lost records after the last remaining batch. The time of the failure does not
    // limit their age, because the mirror may have been catching up.
    if (job.may_lack_tail) {
      const StatusOr<int64_t> last_ms = co_await LoadLastCopiedTimestamp(job, *local);
      if (!last_ms.ok()) co_return job.CannotWrite(last_ms.status());
      job.max_complete_ms = *last_ms;
    }

    const auto found = std::make_shared<std::optional<SourcePlace>>();
    env::Spawn(context.executor, RunLocate(shared_job, local->end_offset, found, running.Take()));
    while (job.copies() && !found->has_value()) co_await job.wake.WaitFor(absl::InfiniteDuration());
    if (!job.copies()) co_return std::nullopt;
    const SourcePlace& source = **found;
    if (source.problem) co_return source.problem;
    if (CopyOutcome refused = job.state.Begin(*local, *std::move(last), source.log, context.NowMs()))
      co_return refused;
    job.state.SetLeader(source.leader, context.NowMs());
    job.committed = local->end_offset;
    job.source_epoch = source.leader.leader_epoch;
    job.has_old_leader = false;
    if (Attach(job, source.broker, source.topic_id, LeaderEpoch(job.source_epoch))) co_return std::nullopt;
    co_return failure(absl::UnavailableError("another topic has the same id"));
  }

  bool Attach(CopyJob& job, const env::Endpoint& broker, TopicId id, LeaderEpoch source_epoch) {
    std::erase_if(fetchers, [](const auto& entry) { return entry.second->closed(); });
    std::shared_ptr<SourceFetcher>& fetcher = fetchers[{env::ToString(broker), id.is_zero(), job.group}];
    const bool is_new = fetcher == nullptr;
    if (is_new) fetcher = std::make_shared<SourceFetcher>(context, broker, !id.is_zero());
    if (!fetcher->Add(job, id, source_epoch)) return false;
    job.fetcher = fetcher;
    if (is_new) env::Spawn(context.executor, SourceFetcher::Run(fetcher, running.Take()));
    return true;
  }

  // Performs the steps of the job's fetcher until one of them fails.
  env::Task<CopyOutcome> Copy(CopyJob& job) {
    CopyOutcome problem;
    while (!problem && job.copies() && !job.has_old_leader) {
      if (job.deliveries.empty()) {
        co_await job.wake.WaitFor(absl::InfiniteDuration());
        continue;
      }
      const CopyStep& step = job.deliveries.front().step;
      problem = step.error.ok() ? step.problem : context.source.ProblemOf(step.error, job.name.topic);
      // The promotion may be complete by now, and nothing would end a transaction that these records open.
      if (job.mirror->phase == Phase::kFinishing && (step.restarts || step.end > step.from))
        job.paused_step = job.mirror->step;
      if (!problem && job.copies()) problem = co_await Write(job, step);
      job.deliveries.pop_front();
    }
    job.fetcher->Remove(job);
    job.deliveries.clear();
    job.fetcher = nullptr;
    co_return problem;
  }

  env::Task<CopyOutcome> Write(CopyJob& job, const CopyStep& step) {
    DOHLE_CHECK(step.writes);
    job.compared_epoch = job.source_epoch;
    // The idle producers are limited, but the source decides how many transactions are open.
    if (job.partition->local_log().producer_count() > 4 * storage::ProducerStates::kMaxProducers)
      co_return job.state.Corrupt(step.from, absl::ResourceExhaustedError("too many transactions are open"));
    // The response belongs to the link alone, so the epochs are written in place.
    const std::span<char> bytes(const_cast<char*>(step.batches.data()), step.batches.size());
    PreparedBatches prepared{.status = absl::ResourceExhaustedError("")};
    if (bytes.size() <= kMaxInlineCheckBytes)
      prepared = PrepareBatches(bytes, job.epoch, kMaxInlineCheckDecompressedBytes);
    auto prepare = [&] { return PrepareBatches(bytes, job.epoch, storage::kMaxProducedBatchBytes); };
    if (absl::IsResourceExhausted(prepared.status))
      prepared = co_await replica::OnIoThread(env.blocking_pool, prepare);
    if (!prepared.status.ok() && prepared.bytes == 0) co_return job.state.Corrupt(step.from, prepared.status);

    replica::RestoredLog copied = job.log();
    if (step.restarts) {
      const storage::RemotePrefix nothing{step.from, step.from};
      const Status restarted = co_await copied.Restart(nothing);
      // Even a failed restart can have moved the log.
      if (step.skip) skips->insert(SkipOf(job.topic_id, *step.skip));
      if (!restarted.ok()) co_return job.CannotWrite(restarted);
    }
    const auto config = job.partition->config();
    const auto max_bytes = static_cast<size_t>(
        std::min({kMaxCopyAppendBytes, config->segment_bytes, config->tiered_segment_bytes}));
    std::string_view batches = step.batches.substr(0, prepared.bytes);
    const Offset until = batches.empty() ? step.end : step.from;
    storage::LogTail tail{step.from, job.epoch};
    std::string buffer;
    do {
      std::string_view taken;
      if (!batches.empty() || tail.end < until)
        taken = storage::TakeFilledAppend(batches, {}, until, max_bytes, tail, buffer);
      const Offset start = std::min(step.start, tail.end);
      const Status appended =
          co_await copied.Append(taken, start, env.clock.WallTimeMs(), storage::SpaceUse::kRecall);
      // A short failure is tolerated, because uploads or retention can make room.
      if (!appended.ok() && job.Reported(context.NowMs()) != nullptr)
        co_await job.partition->HandOverAfterFailedCopy(job.epoch, appended);
      if (!appended.ok()) co_return job.CannotWrite(appended);
    } while (!batches.empty() || tail.end < until);
    copied_bytes += prepared.bytes;
    options.on_copied(*job.partition, prepared.bytes, prepared.records);
    // A successful comparison does not show that the next batch can be copied.
    const bool needs_progress = job.problem && (job.problem->reason == Reason::kCorruptBatch ||
                                                job.problem->reason == Reason::kCannotWrite);
    if (!needs_progress || tail.end > step.from || job.state.at_end()) {
      job.problem.reset();
      job.failures = 0;
    }
    // The next attempt begins with the faulty batch, and has a new allowance for decompression.
    if (!prepared.status.ok()) co_return job.CannotWrite(prepared.status);
    const Status committed =
        co_await job.partition->WaitUntilCommitted(tail.end, job.epoch, kCopyCommitTimeout);
    if (!replica::IsCommitted(committed)) co_return job.CannotWrite(committed);
    job.committed = tail.end;
    job.state.OnCommitted(tail.end, context.NowMs());
    co_return std::nullopt;
  }

  env::Task<std::vector<CopyReport>> MakeReports() {
    std::vector<CopyReport> reports;
    env::TimeSlice slice(env::TimeSlice::kCheapIterations);
    const auto all = jobs;
    for (auto entry = all.begin(); entry != all.end();) {
      const std::shared_ptr<const Mirror> mirror = entry->second->mirror;
      CopyReport report{.topic_id = entry->second->topic_id,
                        .step = mirror->step,
                        .ended = mirror->phase == Phase::kFailingOver};
      bool heard_since_step = true;
      for (; entry != all.end() && entry->second->topic_id == report.topic_id; ++entry) {
        if (slice.IsOver()) co_await slice.Pause();
        CopyJob& job = *entry->second;
        co_await AddTo(report, job);
        heard_since_step = heard_since_step && job.state.ConfirmedMs() >= job.step_seen_ms;
      }
      // The last phase of a promotion must not end on the evidence with which it began.
      if (mirror->phase == Phase::kFinishing && report.quiet_ms >= 0 && !heard_since_step) --report.step;
      reports.push_back(std::move(report));
    }
    const metadata::ImagePtr image = latest_metadata.Current();
    std::erase_if(*skips,
                  [&](const SkipEntry& skip) { return image->topics.Find(std::get<0>(skip)) == nullptr; });
    for (const auto& [id, partition, first, end] : *skips) {
      auto report = std::ranges::find(reports, id, &CopyReport::topic_id);
      if (report == reports.end()) report = reports.insert(report, CopyReport{.topic_id = id});
      report->skips.push_back({partition, first, end});
    }
    co_return reports;
  }

  // A partition that cannot be observed is not listed, so that the controller counts it as having no leader.
  env::Task<void> AddTo(CopyReport& report, CopyJob& job) {
    const std::optional<int64_t> markers = job.markers;
    const std::shared_ptr<replica::Partition> partition = job.partition;
    StatusOr<replica::RestoredLog::State> local;
    if (partition != nullptr) {
      replica::RestoredLog copied(*partition, job.epoch);
      local = co_await copied.Observe();
    }
    if (const Problem* problem = job.Reported(context.NowMs());
        problem != nullptr && std::ranges::count(report.problems, *problem) == 0 &&
        std::ranges::count(report.problems, problem->reason, &Problem::reason) < kMaxProblemsPerReason)
      report.problems.push_back(*problem);
    if (!local.ok()) co_return;
    if (job.fetcher != nullptr) job.fetcher->Confirm(job);
    job.state.AddTo(report, *local, context.NowMs());
    report.partitions.push_back({job.name.partition.value(), job.epoch.value()});
    if (job.problem || !job.copies()) report.quiet_ms = -1;
    if (job.unconfirmable) {
      report.current = false;
      report.quiet_ms = report.behind_ms = -1;
    }
    report.ended = report.ended && markers && local->replicated && local->open_transactions.empty();
    const int64_t uncommitted = local->end_offset - local->high_watermark;
    report.end_offsets -= std::max<int64_t>(0, markers.value_or(0) - uncommitted);
  }

  using SkipEntry = std::tuple<TopicId, int32_t, int64_t, int64_t>;
  static SkipEntry SkipOf(TopicId id, const Skip& skip) {
    return {id, skip.partition, skip.first_offset, skip.end_offset};
  }

  const CopierOptions options;
  env::Env& env;
  const replica::PartitionRegistry& partitions;
  SourceFetchContext context;

  metadata::MetadataCache latest_metadata;
  std::atomic<bool> settings_changed{false};  // Only a change of the settings can create the first mirror.
  env::StopSignal stop;
  std::atomic<uint64_t> copied_bytes{0};
  env::AutoResetEvent wake;
  env::RunningTasks running;

  bool has_mirrors = false;
  bool watching = false;
  bool confirming = false;
  const std::shared_ptr<std::set<SkipEntry>> skips = std::make_shared<std::set<SkipEntry>>();
  std::map<JobKey, std::shared_ptr<CopyJob>> jobs;
  std::map<std::tuple<std::string, bool, int>, std::shared_ptr<SourceFetcher>> fetchers;
  std::shared_ptr<kafka::client::ClusterClient> client;  // It serves the lookups.
  std::shared_ptr<SourceLookup> next_lookup;
  // AskReplica() has its own client, because its requests would direct the lookups to silent or outdated brokers.
  std::shared_ptr<kafka::client::ClusterClient> replica_client;
  std::set<NodeId> asked_brokers;  // The brokers for which AskReplica() is in progress.
};

Copier::Copier(CopierOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
               SourceAccess& source)
    : driver_(new Driver{
          options, env, partitions, {*env.executors.back(), source, options.max_response_bytes}}) {}

Copier::~Copier() = default;

void Copier::Start() { env::Spawn(driver_->context.executor, driver_->Run(driver_->running.Take())); }

env::Task<void> Copier::Stop() {
  driver_->stop.Stop();
  driver_->wake.Notify();
  co_await driver_->running.WaitUntilIdle();
}

env::Task<std::vector<CopyReport>> Copier::Report() {
  return env::RunOn(driver_->context.executor, driver_->MakeReports());
}

void Copier::OnReported(const std::vector<CopyReport>& reports) {
  for (const CopyReport& report : reports) {
    for (const Skip& skip : report.skips) {
      driver_->context.executor.Post(
          [skips = driver_->skips, entry = Driver::SkipOf(report.topic_id, skip)] { skips->erase(entry); });
    }
  }
}

uint64_t Copier::copied_bytes() const { return driver_->copied_bytes; }

env::Task<void> Copier::Publish(const metadata::MetadataUpdate& update) {
  driver_->latest_metadata.Set(update.after);
  if (update.changes.everything || !update.changes.configs.empty()) driver_->settings_changed = true;
  driver_->wake.Notify();
  co_return;
}

}  // namespace dohle::link
