#include "broker/link/control/link_controller.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "broker/link/control/decisions.h"
#include "broker/link/control/link_status.h"
#include "lib/env/limited_log.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/link_properties.h"

namespace dohle::link {
namespace {

constexpr int64_t kListingIntervalMs = 5'000, kListingRetryMs = 1'000, kMinListingPauseMs = 200;
constexpr int64_t kMaxFirstListingWaitMs = 15'000;
constexpr int64_t kMinAdvancePauseMs = 900, kAdvancePausePerMirrorMs = 2;

Problem CannotFollow(const std::string& topic, std::string_view cause) {
  return {
      Reason::kCannotCreate, topic, -1,
      fmt::format(
          "The link cannot create or change the mirror {}. Remove this cause, or exclude the topic: {:.500}",
          topic, cause)};
}

}  // namespace

LinkController::LinkController(env::Env& env, Components components, std::string cluster_id)
    : env_(env), components_(std::move(components)), cluster_id_(std::move(cluster_id)) {
  state_.bootstrap_servers = components_.access.bootstrap_servers();
  AwaitListing({});
}

void LinkController::SetSource(SourceView source) {
  state_.source = std::make_shared<const SourceView>(std::move(source));
  shared_source_.Set(state_.source);
}

void LinkController::AwaitListing(SourceView source) {
  if (!components_.access.configured()) return;
  const auto live = components_.live_config.Current();
  source.topics_pattern = live->config.dohle_link_topics;
  source.exclude_pattern = live->config.dohle_link_exclude_topics;
  source.selection = Selection::Create(source.topics_pattern, source.exclude_pattern, "");
  // The runner can become active shortly before this object learns of the election.
  source.awaited_until_ms = leading_ ? NowMs() + kMaxFirstListingWaitMs : INT64_MAX;
  SetSource(std::move(source));
  list_now_.Notify();
}

void LinkController::OnSettingsChanged(bool has_mirrors) {
  has_mirrors_ = has_mirrors;
  const auto live = components_.live_config.Current();
  if (live->config.dohle_link_topics != state_.source->topics_pattern ||
      live->config.dohle_link_exclude_topics != state_.source->exclude_pattern)
    AwaitListing(*state_.source);
  StartLoops();
}

env::Task<void> LinkController::OnLeaderChange(metadata::QuorumLeader leader) {
  leading_ = leader.is_local;
  state_.failures.clear();
  state_.reports.clear();
  state_.memory.clear();
  AwaitListing({});
  StartLoops();
  co_return;
}

void LinkController::StartLoops() {
  if (!leading_ || stop_.stopped()) return;
  env::Executor& executor = *env_.executors.front();
  if (has_mirrors_ && !std::exchange(advancing_, true)) env::Spawn(executor, AdvanceLoop(running_.Take()));
  if (!components_.access.configured() || client_ != nullptr) return;
  kafka::client::ClusterClientOptions options;
  options.connection.connect_timeout = absl::Seconds(5);
  options.connection.request_timeout = absl::Seconds(10);
  client_ = components_.access.NewClient(executor, std::move(options));
  env::Spawn(executor, ListLoop(running_.Take()));
}

void LinkController::Stop() {
  stop_.Stop();
  if (client_ != nullptr) client_->Close();
  list_now_.Notify();
  advance_now_.Notify();
}

bool LinkController::IsReserved(const metadata::MetadataImage& image, std::string_view topic) const {
  return AwaitsMirror(image, *shared_source_.Current(), topic, NowMs());
}

env::Task<void> LinkController::ListLoop(env::RunningTasks::Hold) {
  while (leading_ && !stop_.stopped()) {
    const std::shared_ptr<const SourceView> before = state_.source;
    SourceView source = *before;
    co_await List(&source);
    // The patterns or the leader may have changed meanwhile.
    if (before != state_.source || stop_.stopped()) continue;
    source.awaited_until_ms = 0;
    const bool listed = !source.problem;
    if (!listed) log::LimitedWarning("link", "{}", source.problem->message);
    SetSource(std::move(source));
    bool complete = false;
    if (listed) complete = co_await Follow();
    if (pending_) advance_now_.Notify();
    const bool stopped = co_await stop_.SleepFor(absl::Milliseconds(kMinListingPauseMs));
    const int64_t pause_ms = (complete ? kListingIntervalMs : kListingRetryMs) - kMinListingPauseMs;
    if (!stopped) co_await list_now_.WaitFor(absl::Milliseconds(pause_ms));
  }
  client_->Close();
  client_ = nullptr;
}

env::Task<void> LinkController::List(SourceView* source) {
  const int64_t started_ms = NowMs();
  StatusOr<SourceListing> listing = co_await ListSource(*client_);
  const metadata::ImagePtr image = components_.metadata.Current();
  source->problem = listing.ok() ? CheckSourceCluster(*image, cluster_id_, listing->cluster_id)
                                 : components_.access.ProblemOf(listing.status());
  if (source->problem) co_return;
  std::vector<std::string> missing = MirrorNames(*image);
  std::erase_if(listing->topics, [&](const auto& entry) {
    return !std::ranges::binary_search(missing, entry.first) && !source->Selects(entry.first);
  });
  std::erase_if(missing, [&](const std::string& name) { return listing->topics.contains(name); });
  if (!missing.empty()) {
    // Only a request with names distinguishes a deleted topic from a hidden one.
    StatusOr<SourceListing> named = co_await ListSource(*client_, std::move(missing));
    if (named.ok() && named->cluster_id != listing->cluster_id)
      named = UnavailableError("its cluster id varies");
    if (!named.ok()) {
      source->problem = components_.access.ProblemOf(named.status());
      co_return;
    }
    listing->topics.merge(named->topics);
  }
  source->cluster_id = listing->cluster_id;
  co_await ReadDetails(*listing, source);
  source->started_ms = started_ms;
  source->finished_ms = NowMs();
}

env::Task<void> LinkController::ReadDetails(const SourceListing& listing, SourceView* source) {
  const metadata::ImagePtr image = components_.metadata.Current();
  std::vector<std::string> copied;
  std::vector<kafka::client::PartitionWithLeader> watched;
  source->topics.clear();
  env::TimeSlice slice;
  for (const auto& [name, topic] : listing.topics) {
    if (slice.IsOver()) co_await slice.Pause();
    ListedTopic& listed = source->topics[name];
    listed.id = topic.id;
    listed.partitions = static_cast<int32_t>(topic.partitions.size());
    if (!topic.status.ok()) {
      listed.problem = components_.access.ProblemOf(topic.status, name);
      continue;
    }
    const std::optional<Mirror> mirror = MirrorOf(*image, name);
    const bool exists = image->topics.ids.Contains(name);
    const bool promoted = WasPromoted(*image, name, listing.cluster_id);
    if (mirror || (!exists && !promoted)) copied.push_back(name);
    if (mirror ? mirror->phase != Phase::kFinishing : !(exists && promoted)) continue;
    for (int32_t index = 0; index < listed.partitions; ++index)
      watched.push_back({name, index, topic.partitions[static_cast<size_t>(index)].leader});
  }
  const auto settings = co_await DescribeSourceSettings(*client_, copied);
  DOHLE_CHECK(settings.size() == copied.size());
  for (size_t i = 0; i < copied.size(); ++i) {
    if (slice.IsOver()) co_await slice.Pause();
    ListedTopic& listed = source->topics.at(copied[i]);
    if (!settings[i].ok()) {
      listed.problem = components_.access.ProblemOf(settings[i].status(), copied[i]);
    } else if (const auto origin = settings[i]->find(kafka::kLinkSourceProperty);
               origin != settings[i]->end() && origin->second.find(cluster_id_) != std::string::npos) {
      // Two clusters that copy each other would otherwise restore each other's deleted topics.
      listed.problem = CannotFollow(copied[i], "The source copies that topic from this cluster.");
    } else if (StatusOr<kafka::ConfigMap> wanted = MirrorSettings(*settings[i]); wanted.ok()) {
      listed.settings = *std::move(wanted);
    } else {
      listed.problem = CannotFollow(copied[i], Message(wanted.status()));
    }
  }
  kafka::client::LogAdmin logs(*client_);
  const auto ends = co_await logs.LatestOffsets(watched);
  DOHLE_CHECK(ends.size() == watched.size());
  for (size_t i = 0; i < watched.size(); ++i) {
    int64_t& sum = source->topics.at(watched[i].topic).end_offsets;
    if (ends[i].ok()) sum = AddCount(std::max<int64_t>(sum, 0), *ends[i]);
  }
}

env::Task<bool> LinkController::Follow() {
  const std::shared_ptr<const SourceView> source = state_.source;
  const metadata::ImagePtr image = components_.metadata.Current();
  std::vector<std::string> due;
  env::TimeSlice slice;
  for (const auto& entry : source->topics) {
    if (slice.IsOver()) co_await slice.Pause();
    if (DiffersFromSource(*image, *source, entry.first)) due.push_back(entry.first);
  }
  std::map<std::string, Problem, std::less<>> failures;
  size_t done = 0;
  // A mirror that is created from an old listing could get the id of a deleted topic.
  while (done < due.size() && source == state_.source && NowMs() - source->finished_ms < kListingIntervalMs &&
         components_.runner.is_active() && !components_.is_restoring(*image)) {
    using Errors = std::vector<controller::ApiError>;
    constexpr size_t kMaxTopicsPerDecision = 100;
    const auto names = std::span(due).subspan(done, std::min(due.size() - done, kMaxTopicsPerDecision));
    controller::ResponseDecision<Errors> decide = [&](const controller::DecisionContext& context) {
      return FollowSource(context, *source, names);
    };
    // The link counts as a client, so that the limits of the metadata apply, and heartbeats go first.
    auto write = components_.runner.Run<Errors>(std::move(decide), names.size(), "link");
    const StatusOr<Errors> written = co_await std::move(write);
    const Errors errors = written.value_or(Errors(
        names.size(), {kafka::ErrorCode::kUnknownServerError, std::string(Message(written.status()))}));
    DOHLE_CHECK(!errors.empty() && errors.size() <= names.size());
    for (const controller::ApiError& error : errors) {
      const std::string& name = due[done++];
      if (error.ok()) continue;
      const Problem problem =
          CannotFollow(name, error.message.value_or(std::string(kafka::Name(error.code))));
      log::LimitedWarning("link", "{}", problem.message);
      failures.emplace(name, problem);
    }
    co_await slice.Pause();
  }
  if (source == state_.source) state_.failures = std::move(failures);
  co_return done == due.size();
}

env::Task<void> LinkController::AdvanceLoop(env::RunningTasks::Hold) {
  while (leading_ && has_mirrors_ && !stop_.stopped()) {
    const metadata::ImagePtr image = components_.metadata.Current();
    std::erase_if(state_.memory,
                  [&](const auto& entry) { return image->topics.Find(entry.first) == nullptr; });
    std::vector<std::string> due;
    bool pending = false;
    env::TimeSlice slice;
    const std::vector<std::string> names = MirrorNames(*image);
    for (const std::string& name : names) {
      if (slice.IsOver()) co_await slice.Pause();
      pending |= MirrorOf(*image, name)->phase != Phase::kCopying;
      if (NextMirror(*image, &state_, name, NowMs(), env_.clock.WallTimeMs())) due.push_back(name);
      if (state_.memory[image->topics.Find(name)->id].ready_ms > state_.source->started_ms)
        list_now_.Notify();
    }
    pending_ = pending;
    // The decision is repeated with the newest image.
    controller::DecisionRunner::Decide decide = [&](const controller::DecisionContext& context) {
      controller::Changes changes;
      for (; !due.empty() && changes.records.size() < kRecordsPerLinkBatch; due.pop_back())
        AdvanceMirror(context, &state_, due.back(), &changes.records);
      changes.more = !due.empty();
      return changes;
    };
    // The next round repeats a write that has failed.
    if (!due.empty()) (void)co_await components_.runner.Write(std::move(decide));
    // The pause lets the reports of many brokers share a round.
    const bool stopped = co_await stop_.SleepFor(absl::Milliseconds(100));
    // Without a promotion or a failover, nothing is urgent, and a round takes time for every mirror.
    const int64_t pause_ms = std::clamp(pending ? 0 : kAdvancePausePerMirrorMs * std::ssize(names),
                                        kMinAdvancePauseMs, kListingIntervalMs);
    if (!stopped) co_await advance_now_.WaitFor(absl::Milliseconds(pause_ms));
  }
  advancing_ = false;
}

env::Task<Status> LinkController::Receive(BrokerReport report) {
  const env::RunningTasks::Hold running = running_.Take();
  if (!components_.runner.is_active()) co_return UnavailableError("This node is not the active controller.");
  if (components_.metadata.Current()->cluster.Broker(NodeId(report.broker)) == nullptr)
    co_return FailedPreconditionError("Broker {} is not registered.", report.broker);
  if (std::ranges::any_of(report.topics, [](const CopyReport& topic) { return !topic.skips.empty(); })) {
    controller::DecisionRunner::Decide decide = [&](const controller::DecisionContext& context) {
      return controller::Changes{CountSkips(context.image, &state_, report)};
    };
    const Status written = co_await components_.runner.Write(std::move(decide));
    if (!written.ok()) {
      for (const CopyReport& topic : report.topics) state_.memory[topic.topic_id].skipped_until.clear();
      co_return written;
    }
  }
  state_.Add(std::move(report), NowMs());
  if (pending_) advance_now_.Notify();
  co_return OkStatus();
}

env::Task<StatusOr<LinkStatus>> LinkController::Serve(Request request) {
  const env::RunningTasks::Hold running = running_.Take();
  if (request.topics.size() > controller::kMaxRecordsPerRequest)
    co_return InvalidArgumentError("A request can name {} topics. Split it.",
                                   controller::kMaxRecordsPerRequest);
  Status refusal;
  controller::DecisionRunner::Decide decide = [&](const controller::DecisionContext& context) {
    StatusOr<metadata::RecordList> records = ApplyRequest(context.image, *state_.source, request);
    refusal = records.status();
    return controller::Changes{std::move(records).value_or(metadata::RecordList())};
  };
  // The limits of clients do not apply, because nothing may prevent a failover.
  DOHLE_CO_RETURN_IF_ERROR(co_await components_.runner.Write(std::move(decide)));
  if (!refusal.ok()) co_return refusal;
  if (request.operation == Operation::kRecopy) list_now_.Notify();
  if (request.operation != Operation::kStatus) advance_now_.Notify();
  co_return StatusOfLink(*components_.metadata.Current(), state_, NowMs());
}

std::optional<LinkStatus> LinkController::CurrentStatus() const {
  if (!components_.runner.is_active() || (!has_mirrors_ && !components_.access.configured()))
    return std::nullopt;
  return StatusOfLink(*components_.metadata.Current(), state_, NowMs());
}

}  // namespace dohle::link
