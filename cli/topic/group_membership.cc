#include "cli/topic/group_membership.h"

#include <algorithm>

#include "cli/configs/admin_calls.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/consumer_protocol_subscription.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/heartbeat_response.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/join_group_response.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/leave_group_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/messages/sync_group_request.h"
#include "lib/kafka/messages/sync_group_response.h"
#include "lib/kafka/subscribed_topics.h"

namespace dohle::cli {
namespace {

using kafka::ErrorCode;
using kafka::client::ClusterClient;
using kafka::client::KafkaError;
using kafka::client::Route;

constexpr int32_t kMemberSessionMs = 45'000;  // The default of the Java client, which every broker permits.
constexpr absl::Duration kHeartbeatInterval = absl::Seconds(1);
constexpr absl::Duration kPartitionCountInterval = absl::Seconds(5);
// A rebalance waits for the slowest member, whose max.poll.interval.ms is five minutes by default.
constexpr absl::Duration kLongestRebalance = absl::Minutes(30);

}  // namespace

Status GroupMembership::Connect() {
  if (client_ != nullptr) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(Access access, session_.Open());
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * shared, session_.Connect());
  // The bootstrap brokers may have stopped since the command has started.
  if (const auto view = session_.Wait(shared->View()); view.ok()) {
    for (const auto& broker : view->brokers) access.bootstrap.push_back(broker.endpoint);
  }
  const kafka::client::ClusterClientOptions options{
      .connection = {.client_id = "dohle", .request_timeout = kLongestRebalance},
      .max_backoff = absl::Milliseconds(500)};
  client_ = std::make_unique<ClusterClient>(*access.transport, *session_.env().executors[0], access.bootstrap,
                                            options);
  return OkStatus();
}

void GroupMembership::Disconnect() {
  if (client_ != nullptr) session_.OnExecutor([this] { client_->Close(); });
  client_.reset();
}

env::Task<void> GroupMembership::AbortWhenDue(env::StopSignal& done, env::MonotonicTime deadline,
                                              bool interruptible, env::RunningTasks::Hold) {
  while (!aborted_) {
    const bool stopped = co_await done.SleepFor(absl::Milliseconds(100));
    if (stopped) co_return;
    aborted_ = session_.env().clock.Now() >= deadline || (interruptible && session_.terminal().Interrupted());
  }
  client_->Close();
}

Status GroupMembership::Send(bool joining, const Exchange& exchange) {
  DOHLE_RETURN_IF_ERROR(Connect());
  // A third of the timeout leaves time for another attempt with a new coordinator.
  const absl::Duration limit = joining ? kLongestRebalance : session_.options().timeout / 3;
  env::StopSignal done;
  env::RunningTasks running;
  env::Spawn(*session_.env().executors[0],
             AbortWhenDue(done, session_.env().clock.Now() + limit, joining, running.Take()));
  Status status = exchange(*client_);
  done.Stop();
  session_.Wait(running.WaitUntilIdle());
  if (std::exchange(aborted_, false)) {
    Disconnect();
    if (!status.ok()) status = absl::DeadlineExceededError("the coordinator did not respond in time");
  } else if (IsTransient(status)) {
    session_.OnExecutor([this] { client_->ForgetCoordinator(group_); });
  }
  return joining && session_.terminal().Interrupted() ? absl::CancelledError("interrupted") : status;
}

bool GroupMembership::NoteRebalance(const Status& status) {
  const std::optional<ErrorCode> error = KafkaError(status);
  if (error == ErrorCode::kUnknownMemberId) {
    member_id_.clear();
  } else if (error != ErrorCode::kRebalanceInProgress && error != ErrorCode::kIllegalGeneration &&
             error != ErrorCode::kMemberIdRequired) {
    return false;
  }
  must_join_ = true;
  return true;
}

StatusOr<GroupMembership::Offsets> GroupMembership::Join() {
  DOHLE_CHECK(must_join_);
  if (!uncommitted_.empty())
    session_.Note("The group has rebalanced before the last commit, so some records will be read again.");
  uncommitted_.clear();
  Offsets assigned;
  const Exchange join = [&](ClusterClient& client) { return JoinOnce(client, assigned); };
  Status status;
  while (NoteRebalance(status = session_.Retry([&] { return Send(/*joining=*/true, join); })))
    session_.Sleep(absl::Milliseconds(20));
  if (KafkaError(status) == ErrorCode::kInconsistentGroupProtocol) {
    return FailedPreconditionError(
        "Cannot join the group {}: its members are not consumers that offer the assignor range or "
        "roundrobin. Use another group.",
        group_);
  }
  DOHLE_RETURN_IF_ERROR(WithAction("join the group " + group_, status));
  const Exchange fetch = [&](ClusterClient& client) { return FetchCommitted(client, assigned); };
  DOHLE_RETURN_IF_ERROR(WithAction("read the offsets of the group " + group_,
                                   session_.Retry([&] { return Send(/*joining=*/false, fetch); })));
  must_join_ = false;
  heartbeat_at_ = session_.env().clock.Now() + kHeartbeatInterval;
  return assigned;
}

Status GroupMembership::JoinOnce(ClusterClient& client, Offsets& assigned) {
  kafka::ConsumerProtocolSubscription subscription;
  for (const std::string& topic : topics_) subscription.topics.emplace_back(topic);
  const std::string metadata = kafka::EncodeVersionPrefixed(subscription, 3);
  kafka::JoinGroupRequest join{.group_id = group_,
                               .session_timeout_ms = kMemberSessionMs,
                               .rebalance_timeout_ms = kMemberSessionMs,
                               .member_id = kafka::Text::Copy(member_id_),
                               .protocol_type = "consumer"};
  for (const std::string_view assignor : kClassicAssignors) join.protocols.push_back({assignor, metadata});
  DOHLE_ASSIGN_OR_RETURN(const auto joined, session_.Wait(client.Call<kafka::JoinGroupResponse>(
                                                Route::Coordinator(group_), std::move(join), {5, 8})));
  if (!joined.message.member_id.empty()) member_id_ = joined.message.member_id.view();
  DOHLE_RETURN_IF_ERROR(StatusIn(joined.message));
  generation_ = joined.message.generation_id;

  kafka::SyncGroupRequest sync{.group_id = group_, .generation_id = generation_, .member_id = member_id_};
  led_topics_.clear();
  if (joined.message.leader.view() == member_id_)
    DOHLE_RETURN_IF_ERROR(AssignAsLeader(client, joined.message, sync));
  DOHLE_ASSIGN_OR_RETURN(const auto synced, session_.Wait(client.Call<kafka::SyncGroupResponse>(
                                                Route::Coordinator(group_), std::move(sync), {3, 4})));
  DOHLE_RETURN_IF_ERROR(StatusIn(synced.message));
  assigned.clear();
  if (synced.message.assignment.empty()) return OkStatus();
  kafka::Reader reader(synced.message.assignment.view());
  reader.Int16();  // Every version starts with the fields of version 0.
  kafka::ConsumerProtocolAssignment assignment;
  if (!Decode(reader, 0, &assignment).ok())
    return absl::InternalError("its leader has sent a malformed assignment");
  for (const auto& topic : assignment.assigned_partitions) {
    const std::string name(topic.topic);
    for (const int32_t index : topic.partitions) {
      if (topics_.contains(name)) assigned[{name, PartitionIndex(index)}] = -1;
    }
  }
  return OkStatus();
}

Status GroupMembership::AssignAsLeader(ClusterClient& client, const kafka::JoinGroupResponse& joined,
                                       kafka::SyncGroupRequest& request) {
  // Static members come first and keep their order, so that a restart does not change their partitions.
  std::map<std::string, size_t> order;
  for (size_t i = 0; i < joined.members.size(); ++i) {
    const auto& member = joined.members[i];
    order[fmt::format("{}{} {}", member.group_instance_id ? 0 : 1,
                      member.group_instance_id.value_or("").view(), member.member_id.view())] = i;
  }
  std::vector<std::set<std::string>> subscriptions;
  for (const auto& [key, index] : order) {
    kafka::SubscriptionParser parser;
    if (!parser.AddSubscription(joined.members[index].metadata.view()))
      return absl::InternalError("another member has sent a malformed subscription");
    subscriptions.emplace_back();
    for (const std::string_view topic : parser.TakeTopics()) {
      subscriptions.back().emplace(topic);
      led_topics_[std::string(topic)] = 0;
    }
    request.assignments.emplace_back().member_id = joined.members[index].member_id;
  }
  DOHLE_RETURN_IF_ERROR(CountPartitions(client));
  const std::vector<MemberPartitions> shares =
      AssignPartitions(joined.protocol_name.value_or("").view(), subscriptions, led_topics_);
  DOHLE_CHECK(shares.size() == request.assignments.size());
  for (size_t i = 0; i < shares.size(); ++i) {
    kafka::ConsumerProtocolAssignment assignment;
    for (const auto& [topic, partitions] : shares[i])
      assignment.assigned_partitions.push_back({topic, partitions});
    request.assignments[i].assignment = kafka::EncodeVersionPrefixed(assignment, 0);
  }
  return OkStatus();
}

Status GroupMembership::CountPartitions(ClusterClient& client) {
  std::vector<std::string> names;
  for (const auto& [name, count] : led_topics_) names.push_back(name);
  const auto described = session_.Wait(kafka::client::TopicAdmin(client).DescribeTopics(names));
  for (size_t i = 0; i < names.size(); ++i) {
    const Status& status = described[i].status();
    if (absl::IsNotFound(status) || absl::IsInvalidArgument(status)) continue;
    // A leader that cannot see the topic of another member must leave, because that topic would stay unread.
    if (!status.ok())
      return MakeStatus(status.code(), "topic {} cannot be described: {}", names[i], Message(status));
    const auto count = static_cast<int32_t>(described[i]->partitions.size());
    if (count <= led_topics_[names[i]]) continue;
    led_topics_[names[i]] = count;
    must_join_ = true;
  }
  count_at_ = session_.env().clock.Now() + kPartitionCountInterval;
  return OkStatus();
}

// GroupAdmin neither waits for pending transactions nor reports the error of a partition. The member would then start
// too early, and its commit would move the group back.
Status GroupMembership::FetchCommitted(ClusterClient& client, Offsets& assigned) {
  if (assigned.empty()) return OkStatus();
  kafka::OffsetFetchRequest request;
  request.require_stable = true;
  request.groups.emplace_back().group_id = group_;
  auto& topics = request.groups[0].topics.emplace();
  for (const auto& [partition, offset] : assigned) {
    if (topics.empty() || topics.back().name.view() != partition.topic)
      topics.emplace_back().name = partition.topic;
    topics.back().partition_indexes.push_back(partition.partition.value());
  }
  DOHLE_ASSIGN_OR_RETURN(const auto response, session_.Wait(client.Call<kafka::OffsetFetchResponse>(
                                                  Route::Coordinator(group_), std::move(request), {8, 8})));
  size_t reported = 0;
  for (const auto& group : response.message.groups) {
    DOHLE_RETURN_IF_ERROR(StatusIn(group));
    for (const auto& topic : group.topics) {
      for (const auto& partition : topic.partitions) {
        DOHLE_RETURN_IF_ERROR(StatusIn(partition));
        const auto found =
            assigned.find({std::string(topic.name), PartitionIndex(partition.partition_index)});
        if (found == assigned.end()) continue;
        found->second = partition.committed_offset;
        ++reported;
      }
    }
  }
  return reported < assigned.size() ? absl::UnavailableError("the response omits a partition") : OkStatus();
}

void GroupMembership::Advance(const TopicPartition& partition, int64_t offset) {
  DOHLE_CHECK(!must_join_);
  uncommitted_[partition] = offset;
}

Status GroupMembership::Commit(ClusterClient& client) {
  if (uncommitted_.empty()) return OkStatus();
  kafka::OffsetCommitRequest request{
      .group_id = group_, .generation_id_or_member_epoch = generation_, .member_id = member_id_};
  for (const auto& [partition, offset] : uncommitted_) {
    if (request.topics.empty() || request.topics.back().name.view() != partition.topic)
      request.topics.emplace_back().name = partition.topic;
    request.topics.back().partitions.push_back({partition.partition.value(), offset});
  }
  DOHLE_ASSIGN_OR_RETURN(const auto response, session_.Wait(client.Call<kafka::OffsetCommitResponse>(
                                                  Route::Coordinator(group_), std::move(request), {7, 9})));
  for (const auto& topic : response.message.topics) {
    for (const auto& partition : topic.partitions) {
      DOHLE_RETURN_IF_ERROR(StatusIn(partition));
      uncommitted_.erase({std::string(topic.name), PartitionIndex(partition.partition_index)});
    }
  }
  return uncommitted_.empty() ? OkStatus() : absl::UnavailableError("the response omits a partition");
}

Status GroupMembership::Heartbeat(ClusterClient& client) {
  kafka::HeartbeatRequest request{.group_id = group_, .generation_id = generation_, .member_id = member_id_};
  DOHLE_ASSIGN_OR_RETURN(const auto response, session_.Wait(client.Call<kafka::HeartbeatResponse>(
                                                  Route::Coordinator(group_), std::move(request))));
  return StatusIn(response.message);
}

Status GroupMembership::KeepAlive() {
  const env::Clock& clock = session_.env().clock;
  if (must_join_ || clock.Now() < heartbeat_at_) return OkStatus();
  // The commit comes first, so that it is complete when the heartbeat announces a rebalance.
  const Exchange exchange = [&](ClusterClient& client) -> Status {
    DOHLE_RETURN_IF_ERROR(Commit(client));
    DOHLE_RETURN_IF_ERROR(Heartbeat(client));
    // Only the leader of a classic group notices added partitions.
    return led_topics_.empty() || clock.Now() < count_at_ ? OkStatus() : CountPartitions(client);
  };
  const Status status = session_.Retry([&] { return Send(/*joining=*/false, exchange); });
  heartbeat_at_ = clock.Now() + kHeartbeatInterval;
  return NoteRebalance(status) ? OkStatus() : WithAction("stay in the group " + group_, status);
}

Status GroupMembership::Leave() {
  if (member_id_.empty() && uncommitted_.empty()) return OkStatus();
  const Exchange commit = [&](ClusterClient& client) { return Commit(client); };
  // Without a member id, the coordinator could mistake the commit for that of an administrator.
  const Status committed = member_id_.empty()
                               ? absl::AbortedError("the member has been removed")
                               : session_.Retry([&] { return Send(/*joining=*/false, commit); });
  const Exchange leave = [&](ClusterClient& client) {
    kafka::LeaveGroupRequest request{.group_id = group_};
    request.members.emplace_back().member_id = member_id_;
    return session_
        .Wait(client.Call<kafka::LeaveGroupResponse>(Route::Coordinator(group_), std::move(request), {3, 5}))
        .status();
  };
  // If this fails, the coordinator removes the member after its session timeout.
  if (!member_id_.empty()) Send(/*joining=*/false, leave).IgnoreError();
  if (committed.ok()) return committed;
  return MakeStatus(committed.code(),
                    "Cannot commit the last offsets of the group {}, so it will read some records again: {}",
                    group_, Message(committed));
}

}  // namespace dohle::cli
