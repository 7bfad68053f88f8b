#include "cli/topic/topic_consumer.h"

#include <algorithm>
#include <set>

#include "absl/strings/numbers.h"
#include "cli/configs/topic_client.h"
#include "cli/core/flag_hints.h"
#include "cli/decode/record_decoder.h"
#include "cli/topic/group_membership.h"
#include "cli/topic/record_printer.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/running_tasks.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/fetch_request.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterClient;
using kafka::client::Route;
using kafka::client::StatusFromKafka;

// Runs Fetch requests on the client's executor while the main thread prints. An idle or frozen broker therefore
// does not delay the records of the others. Only the main thread calls the public methods.
class BackgroundFetches {
 public:
  struct Result {
    NodeId broker;
    StatusOr<kafka::client::DecodedResponse<kafka::FetchResponse>> response;
  };

  BackgroundFetches(Session& session, ClusterClient& client) : session_(session), client_(client) {}
  ~BackgroundFetches() { session_.Wait(Cancel()); }

  bool InProgress(NodeId broker) const { return busy_.contains(broker); }

  void Start(NodeId broker, kafka::FetchRequest request) {
    busy_.insert(broker);
    env::Spawn(*session_.env().executors[0], Fetch(broker, std::move(request), running_.Take()));
  }

  // Returns the oldest result, or nothing after at most `max_wait`.
  std::optional<Result> Next(absl::Duration max_wait) {
    std::optional<Result> result;
    session_.Wait(Take(max_wait, result));
    if (result) busy_.erase(result->broker);
    return result;
  }

 private:
  env::Task<void> Fetch(NodeId broker, kafka::FetchRequest request, env::RunningTasks::Hold) {
    auto call = client_.Call<kafka::FetchResponse>(Route::Broker(broker), std::move(request), {12, 16});
    auto response = co_await std::move(call);
    results_.push_back({broker, std::move(response)});
    arrived_.Notify();
  }

  env::Task<void> Take(absl::Duration max_wait, std::optional<Result>& result) {
    if (results_.empty()) co_await arrived_.WaitFor(max_wait);
    if (results_.empty()) co_return;
    result = std::move(results_.front());
    results_.erase(results_.begin());
  }

  env::Task<void> Cancel() {
    client_.Close();
    co_await running_.WaitUntilIdle();
  }

  Session& session_;
  ClusterClient& client_;
  std::set<NodeId> busy_;        // Only the main thread uses it.
  std::vector<Result> results_;  // Only the executor uses it.
  env::AutoResetEvent arrived_;
  env::RunningTasks running_;
};

struct ConsumeOptions {
  // At most one of these three is set. Without any, each partition is read from its start.
  std::optional<int64_t> offset;
  std::optional<int64_t> before_end;
  std::optional<int64_t> time_ms;
  // The first record that reaches one of these limits is not printed, and ends its partition.
  int64_t until_offset = INT64_MAX;
  std::optional<int64_t> until_time_ms;
  bool follow = false;
  bool all_partitions = false;
  bool read_committed = false;
  absl::Duration idle_timeout;
};

class TopicConsumer {
 public:
  TopicConsumer(Session& session, ClusterClient& client, RecordPrinter& printer,
                const ConsumeOptions& options)
      : session_(session), printer_(printer), options_(options), fetches_(session, client) {}

  // Reads the topics that are the arguments of `invocation`.
  Status Run(const Invocation& invocation) {
    DOHLE_RETURN_IF_ERROR(OpenTopics(invocation));
    if (invocation.Has("--group")) {
      group_.emplace(session_, invocation.Value("--group"),
                     std::set<std::string>(invocation.arguments.begin(), invocation.arguments.end()));
      session_.terminal().CatchInterrupts();
      const Status status = ReadAsMember();
      const Status left = group_->Leave();
      if (status.ok() || (absl::IsCancelled(status) && session_.terminal().Interrupted())) return left;
      if (!left.ok()) session_.Note(Message(left));
      return status;
    }
    for (auto& [name, source] : topics_) {
      DOHLE_ASSIGN_OR_RETURN(const std::vector<int32_t> partitions, source.client.Select(invocation));
      DOHLE_RETURN_IF_ERROR(Seek(source.client, partitions));
    }
    while (!cursors_.empty() && WantsMore()) DOHLE_RETURN_IF_ERROR(Step());
    return OkStatus();
  }

 private:
  static constexpr int32_t kPartitionBytes = 1 << 20, kResponseBytes = 4 << 20;
  static constexpr absl::Duration kLongPoll = absl::Milliseconds(500);
  static constexpr absl::Duration kRetryDelay = absl::Milliseconds(100);
  static constexpr absl::Duration kRefreshInterval = absl::Seconds(2);

  struct Source {
    TopicClient client;
    int32_t known_partitions = 0;  // The later partitions have been added while the command runs.
  };

  struct Cursor {
    UnreadRange range;
    NodeId fetching_from = kNoNode;  // The late response of any other broker is ignored.
    bool caught_up = false;
    env::MonotonicTime advanced_at;
    env::MonotonicTime retry_at;
    env::MonotonicTime give_up_at = env::MonotonicTime::Max();
  };

  env::MonotonicTime Now() const { return session_.env().clock.Now(); }

  TopicClient& ClientOf(const TopicPartition& partition) {
    const auto found = topics_.find(partition.topic);
    DOHLE_CHECK(found != topics_.end());
    return found->second.client;
  }

  Status OpenTopics(const Invocation& invocation) {
    for (const std::string& name : invocation.arguments) {
      Source& source = topics_.emplace(name, Source{TopicClient(session_, name)}).first->second;
      DOHLE_RETURN_IF_ERROR(source.client.Open());
      source.known_partitions = source.client.partition_count();
    }
    refreshed_at_ = Now();
    return OkStatus();
  }

  Status Seek(TopicClient& topic, const std::vector<int32_t>& partitions) {
    OffsetByPartition starts, ends;
    DOHLE_RETURN_IF_ERROR(topic.FindOffsets(partitions, TopicClient::kStart, starts));
    DOHLE_RETURN_IF_ERROR(topic.FindOffsets(partitions, TopicClient::kEnd, ends));
    OffsetByPartition high_watermarks = ends;
    if (options_.read_committed)
      DOHLE_RETURN_IF_ERROR(topic.FindOffsets(partitions, TopicClient::kEnd, ends, /*read_committed=*/true));
    if (options_.time_ms) {
      starts = ends;
      DOHLE_RETURN_IF_ERROR(topic.FindOffsets(partitions, *options_.time_ms, starts));
    }
    OffsetByPartition stops = high_watermarks;
    if (options_.until_time_ms)
      DOHLE_RETURN_IF_ERROR(topic.FindOffsets(partitions, *options_.until_time_ms, stops));
    for (const int32_t partition : partitions) {
      const int64_t end = ends[partition], log_end = std::max(end, high_watermarks[partition]);
      if (options_.offset > log_end)
        return OffsetBeyondEnd(topic.name(), partition, *options_.offset, log_end);
      int64_t stop =
          options_.follow ? options_.until_offset : std::min(options_.until_offset, stops[partition]);
      if (!options_.follow && end < std::min(stop, log_end)) {
        session_.Note(fmt::format("Omitting the offsets {} to {} of {}-{}, because a transaction is open.",
                                  end, stop - 1, topic.name(), partition));
      }
      if (!options_.follow) stop = std::min(stop, end);
      int64_t next = options_.offset.value_or(starts[partition]);
      if (options_.before_end) next = std::max(next, end - *options_.before_end);
      if (next < stop) cursors_[{topic.name(), PartitionIndex(partition)}].range = {next, stop};
    }
    printed_at_ = Now();
    return OkStatus();
  }

  Status ReadAsMember() {
    while (printer_.remaining() > 0 && !session_.terminal().Interrupted()) {
      if (group_->must_join()) {
        DOHLE_ASSIGN_OR_RETURN(const GroupMembership::Offsets assigned, group_->Join());
        DOHLE_RETURN_IF_ERROR(SeekAssigned(assigned));
      }
      DOHLE_RETURN_IF_ERROR(Step());
      if (!WantsMore()) break;
      DOHLE_RETURN_IF_ERROR(group_->KeepAlive());
    }
    return OkStatus();
  }

  Status SeekAssigned(const GroupMembership::Offsets& assigned) {
    cursors_.clear();
    std::map<std::string, std::vector<int32_t>> without_offset;
    for (const auto& [partition, committed] : assigned) {
      // The leader of the group may have seen an added partition first.
      TopicClient& topic = ClientOf(partition);
      const int32_t index = partition.partition.value();
      PollUntil(session_, session_.options().timeout, [&] {
        return index < topic.partition_count() || (topic.Refresh().ok() && index < topic.partition_count());
      });
      DOHLE_RETURN_IF_ERROR(topic.CheckPartition(index));
      if (committed < 0) {
        without_offset[partition.topic].push_back(index);
      } else {
        cursors_[partition].range.next = committed;
      }
    }
    for (const auto& [name, partitions] : without_offset)
      DOHLE_RETURN_IF_ERROR(Seek(ClientOf({name, PartitionIndex(0)}), partitions));
    // Without a commit, the next owner of a partition would skip the records that arrive until it starts at the end.
    for (const auto& [partition, committed] : assigned) {
      if (committed < 0) group_->Advance(partition, cursors_[partition].range.next);
    }
    printed_at_ = Now();
    return OkStatus();
  }

  bool WantsMore() const {
    // A partition that cannot be read may have more records, so it does not count as idle.
    const bool idle = Now() - printed_at_ >= options_.idle_timeout &&
                      std::all_of(cursors_.begin(), cursors_.end(),
                                  [](const auto& entry) { return entry.second.caught_up; });
    return printer_.remaining() > 0 && !idle;
  }

  // Prints at most one response.
  Status Step() {
    DOHLE_RETURN_IF_ERROR(StartFetches());
    const std::optional<BackgroundFetches::Result> result = fetches_.Next(kRetryDelay);
    if (result) DOHLE_RETURN_IF_ERROR(Process(*result));
    return RefreshIfDue(result && result->response.ok() ? result->broker : kNoNode);
  }

  Status StartFetches() {
    // A broker fills its response in the order of the request, so the partition that has waited longest is first.
    std::map<NodeId, std::multimap<env::MonotonicTime, const TopicPartition*>> by_leader;
    const env::MonotonicTime now = Now();
    for (const auto& [partition, cursor] : cursors_) {
      const NodeId leader = ClientOf(partition).leader(partition.partition.value()).id;
      if (now < cursor.retry_at || fetches_.InProgress(leader)) continue;
      if (leader == kNoNode) {
        DOHLE_RETURN_IF_ERROR(RetryLater(partition, absl::UnavailableError("the partition has no leader")));
      } else {
        by_leader[leader].emplace(cursor.advanced_at, &partition);
      }
    }
    const absl::Duration wait = std::min({kLongPoll, session_.options().timeout / 2, options_.idle_timeout});
    for (const auto& [leader, partitions] : by_leader) {
      kafka::FetchRequest request{.max_wait_ms = static_cast<int32_t>(absl::ToInt64Milliseconds(wait)),
                                  .min_bytes = 1,
                                  .max_bytes = kResponseBytes,
                                  .isolation_level = options_.read_committed};
      for (const auto& [advanced_at, partition] : partitions) {
        const TopicClient& topic = ClientOf(*partition);
        const int32_t index = partition->partition.value();
        Cursor& cursor = cursors_[*partition];
        cursor.fetching_from = leader;
        if (request.topics.empty() || request.topics.back().topic.view() != topic.name())
          request.topics.push_back({topic.name(), topic.id()});
        request.topics.back().partitions.push_back({.partition = index,
                                                    .current_leader_epoch = topic.leader(index).epoch,
                                                    .fetch_offset = cursor.range.next,
                                                    .partition_max_bytes = kPartitionBytes});
      }
      fetches_.Start(leader, std::move(request));
    }
    return OkStatus();
  }

  Status Process(const BackgroundFetches::Result& result) {
    const Status status = result.response.ok() ? StatusFromKafka(result.response->message.error_code)
                                               : result.response.status();
    if (!status.ok()) {
      for (const auto& [partition, cursor] : cursors_) {
        if (cursor.fetching_from == result.broker) DOHLE_RETURN_IF_ERROR(RetryLater(partition, status));
      }
      return OkStatus();
    }
    bool limited = result.response->message.throttle_time_ms > 0;
    for (const auto& topic : result.response->message.responses) {
      for (const auto& data : topic.partitions) limited |= data.records && !data.records->empty();
    }
    for (const auto& topic : result.response->message.responses) {
      // From version 13 on, the response has only the ids of the topics.
      std::string topic_name(topic.topic);
      for (const auto& [name, source] : topics_) {
        if (topic_name.empty() && source.client.id() == topic.topic_id) topic_name = name;
      }
      for (const auto& data : topic.partitions) {
        const auto found = cursors_.find({topic_name, PartitionIndex(data.partition_index)});
        if (found == cursors_.end() || found->second.fetching_from != result.broker) continue;
        DOHLE_RETURN_IF_ERROR(ProcessPartition(found->first, data, limited, found->second));
        if (printer_.remaining() == 0) return OkStatus();
        if (found->second.range.next >= found->second.range.end) cursors_.erase(found);
      }
    }
    return OkStatus();
  }

  // `limited` is true if a quota or the size of the response can explain why the partition got no records.
  Status ProcessPartition(const TopicPartition& partition, const kafka::FetchResponse::PartitionData& data,
                          bool limited, Cursor& cursor) {
    if (data.error_code == ToCode(kafka::ErrorCode::kOffsetOutOfRange))
      return SkipDeleted(partition, cursor.range);
    if (data.error_code != 0) return RetryLater(partition, StatusFromKafka(data.error_code));
    const int64_t position = cursor.range.next, remaining = printer_.remaining();
    DOHLE_RETURN_IF_ERROR(printer_.Print(partition.topic, data, cursor.range));
    if (cursor.range.next > position) {
      cursor.advanced_at = Now();
      // After a failed write, the range is ahead of the output, so no other place may report it to the group.
      if (group_) group_->Advance(partition, cursor.range.next);
    }
    if (printer_.remaining() < remaining) printed_at_ = Now();
    const int64_t end = options_.read_committed ? data.last_stable_offset : data.high_watermark;
    cursor.caught_up = options_.follow && cursor.range.next >= end;
    if (!cursor.caught_up && !limited)
      return RetryLater(partition, absl::UnavailableError("the leader returns no records"));
    cursor.give_up_at = env::MonotonicTime::Max();
    return OkStatus();
  }

  Status SkipDeleted(const TopicPartition& partition, UnreadRange& range) {
    const int32_t index = partition.partition.value();
    OffsetByPartition starts;
    DOHLE_RETURN_IF_ERROR(ClientOf(partition).FindOffsets({index}, TopicClient::kStart, starts));
    if (starts[index] <= range.next)
      return RetryLater(
          partition, absl::DataLossError("the log was truncated, for example by an unclean leader election"));
    session_.Note(fmt::format("Skipping the offsets {} to {} of {}, which have been deleted.", range.next,
                              starts[index] - 1, ToString(partition)));
    range.next = starts[index];
    return OkStatus();
  }

  // Schedules another fetch, or returns an error if `error` is permanent or has lasted too long.
  Status RetryLater(const TopicPartition& partition, const Status& error) {
    Cursor& cursor = cursors_[partition];
    if (!IsTransientTopicError(error) || Now() >= cursor.give_up_at) {
      return TopicFailure(
          session_,
          fmt::format("read offset {} in partition {} of", cursor.range.next, partition.partition.value()),
          partition.topic, error);
    }
    cursor.caught_up = false;
    cursor.retry_at = Now() + kRetryDelay;
    cursor.give_up_at = std::min(cursor.give_up_at, Now() + session_.options().timeout);
    leaders_are_stale_ = true;
    return OkStatus();
  }

  // Prefers the broker that has just responded, because it is alive and no long poll occupies its connection.
  Status RefreshIfDue(NodeId responder) {
    if (!leaders_are_stale_ && responder == kNoNode) return OkStatus();
    const bool due = Now() - refreshed_at_ >= (leaders_are_stale_ ? kRetryDelay : kRefreshInterval);
    if (!due) return OkStatus();
    for (auto& [name, source] : topics_) {
      const Status status =
          source.client.Refresh(responder == kNoNode ? Route::Any() : Route::Broker(responder));
      if (!IsTransientTopicError(status)) DOHLE_RETURN_IF_ERROR(TopicFailure(session_, "read", name, status));
      if (!options_.follow || !options_.all_partitions) continue;
      for (; source.known_partitions < source.client.partition_count(); ++source.known_partitions)
        cursors_[{name, PartitionIndex(source.known_partitions)}].range.end = options_.until_offset;
    }
    refreshed_at_ = Now();
    leaders_are_stale_ = false;
    return OkStatus();
  }

  Session& session_;
  RecordPrinter& printer_;
  const ConsumeOptions options_;
  std::map<std::string, Source> topics_;
  BackgroundFetches fetches_;                 // Its requests borrow the names of the topics.
  std::map<TopicPartition, Cursor> cursors_;  // A partition is removed when its range has been printed.
  std::optional<GroupMembership> group_;
  env::MonotonicTime printed_at_;
  env::MonotonicTime refreshed_at_;
  bool leaders_are_stale_ = false;
};

StatusOr<ConsumeOptions> ParseConsumeOptions(const Invocation& invocation, int64_t now_ms) {
  const bool in_group = invocation.Has("--group");
  const std::string offset = invocation.Value("--offset", "start");
  if (in_group && invocation.Value("--group").empty())
    return absl::InvalidArgumentError("--group must not be empty.");
  if (in_group &&
      (invocation.Has("--partition") || invocation.Has("--time") || invocation.Has("--until-offset") ||
       invocation.Has("--until-time") || (offset != "start" && offset != "end"))) {
    return absl::InvalidArgumentError(
        "With --group, the group chooses the partitions and the offsets, so only --offset start and --offset "
        "end are possible. `group reset` moves a group.");
  }
  ConsumeOptions options{.follow = invocation.Has("--follow") || invocation.Has("--idle-timeout") || in_group,
                         .all_partitions = !invocation.Has("--partition") && !in_group,
                         .read_committed = invocation.Has("--read-committed")};
  DOHLE_ASSIGN_OR_RETURN(options.idle_timeout,
                         invocation.Duration("--idle-timeout", absl::InfiniteDuration()));
  for (const std::string& topic : invocation.arguments) {
    if (invocation.Has("--follow") && topic.find('%') != std::string::npos)
      return InvalidArgumentError("'{}' is not a topic, and -f means --follow{}.", topic,
                                  FlagHint("topic consume", "-f"));
  }
  DOHLE_ASSIGN_OR_RETURN(options.until_offset, invocation.Integer("--until-offset", INT64_MAX, 0, INT64_MAX));
  if (invocation.Has("--until-time")) {
    if (options.follow)
      return absl::InvalidArgumentError(
          "--until-time cannot be combined with a flag that waits for new records.");
    DOHLE_ASSIGN_OR_RETURN(options.until_time_ms, invocation.TimeMs("--until-time", now_ms));
  }
  if (invocation.Has("--time")) {
    if (invocation.Has("--offset"))
      return absl::InvalidArgumentError("Pass only one of --offset and --time.");
    DOHLE_ASSIGN_OR_RETURN(options.time_ms, invocation.TimeMs("--time", now_ms));
  }
  if (offset == "start") return options;
  int64_t number = 0;
  if (offset != "end" && (!absl::SimpleAtoi(offset, &number) || number == INT64_MIN))
    return InvalidArgumentError("--offset must be start, end or a number, but it is '{}'.", offset);
  if (offset == "end" || offset.find('-') != std::string::npos) {
    options.before_end = -number;
  } else {
    options.offset = number;
  }
  return options;
}

Status RunTopicConsume(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const ConsumeOptions options,
                         ParseConsumeOptions(invocation, session.env().clock.WallTimeMs()));
  DOHLE_ASSIGN_OR_RETURN(const int64_t count, invocation.Integer("--count", INT64_MAX, 0, INT64_MAX));
  Terminal& terminal = session.terminal();
  RecordFormat format = RecordFormat::JsonLines();
  if (!session.options().json) {
    DOHLE_ASSIGN_OR_RETURN(
        format, RecordFormat::Parse(invocation.Value("--format", "%s\n"), terminal.OutputIsTerminal()));
  } else if (invocation.Has("--format")) {
    return absl::InvalidArgumentError("Pass only one of --format and -o json.");
  }
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  RecordPrinter printer(std::move(format), count,
                        [&](std::string_view text) { return terminal.Write(text); });
  DOHLE_ASSIGN_OR_RETURN(auto registry, decode::RegistryClient::Open(invocation, session));
  std::optional<decode::RecordDecoder> decoder;
  if (registry != nullptr) {
    decoder.emplace(std::move(registry), session.env().clock);
    printer.DecodeWith(
        [&](const decode::EncodedField& field) {
          if (decoder->NeedsSchema(field)) session.Wait(decoder->FetchSchema(&field));
          return decoder->Decode(field);
        },
        [&](std::string_view sentence) { session.Note(sentence); });
  }
  return TopicConsumer(session, *client, printer, options).Run(invocation);
}

}  // namespace

CommandSpec TopicConsumeCommand() {
  return {"consume",
          "TOPIC...",
          "Prints the records of topics.",
          RunTopicConsume,
          {{"-p,--partition", "IDS", "Reads only these partitions, such as 0,2. The default is all."},
           {"-g,--group", "GROUP",
            "Joins this group, follows its share of the partitions, and commits what it prints."},
           {"--offset", "start|end|N|-N",
            "Starts each partition here. -N is N offsets before its end. The default is start."},
           {"--time", "TIME", "Starts at this time, such as 2026-01-31T12:00:00Z or -15m."},
           {"--until-offset", "N", "Stops each partition before the offset N."},
           {"--until-time", "TIME", "Stops each partition before its first record at or after this time."},
           {"--count", "N", "Stops after N records."},
           {"-f,--follow", "", "Waits for new records instead of stopping at the current end."},
           {"--idle-timeout", "DURATION", "Follows the topic until no record has arrived for this long."},
           {"--format", "FORMAT", "Prints each record in this format. The default is '%s\\n'."},
           {"--read-committed", "", "Omits aborted transactions, and does not read past an open one."},
           decode::kRegistryFlag},
          "Without --group, the command commits no offset. With it, --offset applies only to the partitions "
          "without a committed offset, and the group's other members never receive the printed records. The "
          "command keeps the order within each partition, and fails if a partition is unavailable for longer "
          "than --timeout.\n\n"
          "A format may contain %s (value), %k (key), %S and %K (their sizes, or -1 for null), %h (headers), "
          "%t (topic), %p (partition), %o (offset), %T (Unix time in milliseconds), %% and escape sequences "
          "such as \\n and \\t. On a terminal, control characters and binary data appear as \\xNN. With -o "
          "json, each record is one line, and binary data is in the fields key_base64 and value_base64.\n\n"
          "  dohle topic consume orders --partition 2 --offset 1500 --count 1 -o json\n"
          "  dohle topic consume orders --offset end --follow --format '%k: %s\\n'"};
}

}  // namespace dohle::cli
