#include "broker/coordinator/testing/consumer_harness.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/testing/text_command.h"
#include "fmt/ranges.h"
#include "lib/kafka/codec.h"
#include "lib/regex/java_pattern.h"

namespace dohle::coordinator {

ConsumerHarness::ConsumerHarness(const GroupConfig& config) : config_(config) { Run("reload"); }

std::unique_ptr<GroupShard> ConsumerHarness::Load() {
  auto shard = std::make_unique<GroupShard>(config_, random_, &metadata_, nullptr, &metadata_);
  shard->set_rebalance_observer([this](GroupType, absl::Duration duration) {
    rebalances_ += fmt::format(" {}ms", absl::ToInt64Milliseconds(duration));
  });
  shard->StartLoading(now_);
  int64_t offset = 0;
  for (const Record& record : log_)
    DOHLE_CHECK(shard->Replay(Offset(offset++), kNoProducerId, record.key, record.value).ok());
  // A log that this coordinator has written needs no repair.
  DOHLE_CHECK(shard->OnLoaded(now_).writes.empty());
  return shard;
}

std::string ConsumerHarness::Run(std::string_view command) {
  RunRequest(TextCommand(command));
  return std::exchange(output_, {});
}

void ConsumerHarness::RunRequest(const TextCommand& command) {
  if (command.name == "join" || command.name == "heartbeat") return Heartbeat(command);
  if (command.name == "commit" || command.name == "announce") return Commit(command);
  if (command.name == "describe" || command.name == "list" || command.name == "offsets")
    return Inspect(command);
  if (command.name == "delete-group")
    return Apply(shard_->DeleteGroups(NewCall(command, 2), {command.group()}, now_));
  if (command.name == "fetch") {
    FetchGroupRequest request;
    request.group_id = command.group();
    if (command.subject != "-") request.member_id = command.member();
    request.member_epoch = command.Int("epoch", -1);
    return Apply(shard_->Fetch(NewCall(command, 9), request, /*require_stable=*/false, now_));
  }
  if (command.name != "delete-offset") return RunControl(command);
  const auto [topic, partition] = SplitPartitionName(command.subject);
  kafka::OffsetDeleteRequest request;
  request.group_id = command.group();
  request.topics.emplace_back().name = topic;
  request.topics[0].partitions.emplace_back().partition_index = partition;
  Apply(shard_->Delete(NewCall(command, 0), request, now_));
}

void ConsumerHarness::RunControl(const TextCommand& command) {
  if (command.name == "topic") {
    metadata_.SetTopic(command.subject, command.Int("partitions", 0));
    if (const auto topic = metadata_.Find(command.subject)) topic_names_[topic->id] = command.subject;
  } else if (command.name == "settings") {
    GroupSettings settings{command.Int("session", 45'000), command.Int("heartbeat", 5'000), std::nullopt};
    if (command.Field("assignment")) settings.assignment_interval_ms = command.Int("assignment", 0);
    metadata_.SetSettings(settings);
  } else if (command.name == "advance") {
    now_ = {now_.wall_ms + command.Int("ms", 0), now_.monotonic + absl::Milliseconds(command.Int("ms", 0))};
    while (shard_->NextDeadline() <= now_.monotonic) Apply(shard_->Advance(now_));
  } else if (command.name == "hold" || command.name == "commit-writes") {
    hold_ = command.name == "hold";
    Apply({});
  } else if (command.name == "fail-writes") {
    hold_ = false;
    held_.clear();
    Apply(shard_->OnWriteFailed(ErrorCode::kNotEnoughReplicas, now_));
  } else if (command.name == "expire") {
    Apply(shard_->Expire(now_));
  } else if (command.name == "rebalances") {
    output_ += "rebalances:" + std::exchange(rebalances_, {}) + "\n";
  } else {
    DOHLE_CHECK(command.name == "reload" && held_.empty());
    shard_ = Load();
  }
}

Call ConsumerHarness::NewCall(const TextCommand& command, int16_t default_version) {
  senders_.push_back(command.subject.empty() ? command.name : command.subject);
  return {senders_.size() - 1, static_cast<int16_t>(command.Int("version", default_version)), "client",
          "/10.0.0.1"};
}

void ConsumerHarness::Heartbeat(const TextCommand& command) {
  const bool join = command.name == "join";
  kafka::ConsumerGroupHeartbeatRequest request;
  request.group_id = command.group();
  request.member_id = command.member();
  request.member_epoch = command.Int("epoch", 0);
  request.instance_id = command.Field("instance");
  request.subscribed_topic_regex = command.Field("regex");
  request.server_assignor = command.Field("assignor");
  request.rebalance_timeout_ms = command.Int("timeout", join ? 300'000 : -1);
  if (command.Field("topics")) request.subscribed_topic_names.emplace();
  for (const std::string& topic : command.List("topics"))
    request.subscribed_topic_names->push_back(Own(topic));
  if (join || command.Field("owned")) request.topic_partitions.emplace();
  for (const std::string& name : command.List("owned")) {
    const auto [topic, partition] = SplitPartitionName(name);
    const auto found = metadata_.Find(topic);
    request.topic_partitions->push_back({found ? found->id : Uuid(), {partition}});
  }
  const Call call = NewCall(command, 1);
  if (const auto error = ValidateConsumerHeartbeat(request, call.version, config_))
    return Apply({{}, {{call.id, ErrorResponse<kafka::ConsumerGroupHeartbeatResponse>(*error)}}});
  std::optional<RegexJob> job;
  Apply(shard_->ConsumerHeartbeat(call, request, now_, &job));
  if (!job) return;
  // RunRegexJob() needs an executor, so the tests of GroupCoordinator cover it instead.
  const auto pattern = regex::JavaPattern::CompileUntrusted(job->regex);
  for (const std::string_view topic : job->topics->Names()) {
    if (pattern->Matches(topic)) job->matches.emplace_back(topic);
  }
  output_ += "resolve " + job->regex + "\n";
  Apply(shard_->OnRegexResolved(*std::move(job), call.client_host, now_));
}

void ConsumerHarness::Commit(const TextCommand& command) {
  kafka::OffsetCommitRequest request;
  const auto add = [&](const std::string& name, int32_t partition, int64_t offset) {
    auto& topic = request.topics.emplace_back();
    topic.name = Own(name);
    topic.topic_id = metadata_.Find(name)->id;
    topic.partitions.push_back({partition, offset});
  };
  if (command.name == "announce") {
    request.group_id = Own(kafka::kGrowthGroupPrefix);
    add(command.subject, kafka::kGrowthPartitionIndex, command.Int("partitions", 0));
    return Apply(shard_->Commit(NewCall(command, 9), request, now_));
  }
  request.group_id = command.group();
  request.member_id = command.member();
  request.generation_id_or_member_epoch = command.Int("epoch", -1);
  for (const std::string& name : command.List("partitions"))
    add(SplitPartitionName(name).first, SplitPartitionName(name).second, 42);
  std::shared_ptr<TransactionalWrite> transaction;
  if (command.Field("transactional")) {
    transaction = std::make_shared<TransactionalWrite>();
    transaction->producer_id = ProducerId(1);
  }
  Apply(shard_->Commit(NewCall(command, transaction ? 8 : 9), request, now_, transaction));
}

void ConsumerHarness::Inspect(const TextCommand& command) {
  if (command.name == "list") {
    kafka::ListGroupsRequest request;
    for (const std::string& state : command.List("state")) request.states_filter.push_back(Own(state));
    std::vector<kafka::ListGroupsResponse::ListedGroup> groups;
    shard_->List(GroupFilter(request), &groups);
    output_ += "groups:";
    for (const auto& group : groups)
      output_ +=
          fmt::format(" {}/{}/{}", group.group_id.view(), group.group_type.view(), group.group_state.view());
    output_ += "\n";
    return;
  }
  if (command.name == "offsets") {
    std::set<std::string> offsets;
    shard_->Visit(command.group(), [&offsets](const GroupView& view) {
      for (const GroupView::Offset& offset : view.offsets)
        offsets.insert(fmt::format(" {}-{}={}", offset.topic, offset.partition, offset.committed->offset));
    });
    output_ += fmt::format("offsets:{}\n", fmt::join(offsets, ""));
    return;
  }
  const auto group = shard_->DescribeConsumerGroup(command.group());
  if (group.error_code != 0) {
    output_ += fmt::format("{}: {}\n", ErrorText(group.error_code), Show(group.error_message));
    return;
  }
  output_ += fmt::format("{} epoch={} target-epoch={} assignor={}\n", group.group_state.view(),
                         group.group_epoch, group.assignment_epoch, group.assignor_name.view());
  for (const auto& member : group.members) {
    output_ +=
        fmt::format("  {} epoch={} assigned={} target={}\n", member.member_id.view(), member.member_epoch,
                    ShowAssignment(member.assignment), ShowAssignment(member.target_assignment));
  }
}

void ConsumerHarness::Apply(Effects effects) {
  for (Write& write : effects.writes) {
    output_ += "write";
    for (const Record& record : write.records)
      output_ += fmt::format(" {}{}", kafka::CoordinatorRecordType(record.key), record.value ? "" : "t");
    output_ += "\n";
    held_.push_back(std::move(write));
  }
  for (const Reply& reply : effects.replies)
    output_ += senders_.at(reply.request) + ": " + ShowReply(reply.response) + "\n";
  if (!hold_ && !held_.empty()) CommitHeld();
}

void ConsumerHarness::CommitHeld() {
  const Write write = std::move(held_.front());
  held_.pop_front();
  const Offset base_offset(static_cast<int64_t>(log_.size()));
  // No transaction ever ends here, so its records are left out of the log.
  if (write.transaction == nullptr) log_.insert(log_.end(), write.records.begin(), write.records.end());
  Apply(shard_->OnWritten(write.position, base_offset, now_));
}

std::string ConsumerHarness::ShowPartition(const Uuid& topic, int32_t partition) const {
  return fmt::format("{}-{}", topic_names_.at(topic), partition);
}

template <typename Assignment>
std::string ConsumerHarness::ShowAssignment(const Assignment& assignment) const {
  std::vector<std::string> names;
  for (const auto& topic : assignment.topic_partitions) {
    for (const int32_t partition : topic.partitions)
      names.push_back(ShowPartition(topic.topic_id, partition));
  }
  return fmt::format("[{}]", fmt::join(names, ","));
}

std::string ConsumerHarness::ShowReply(const Response& response) const {
  if (const auto* commit = std::get_if<kafka::OffsetCommitResponse>(&response))
    return ErrorText(commit->topics.at(0).partitions.at(0).error_code);
  if (const auto* fetched = std::get_if<FetchedGroup>(&response)) return ErrorText(fetched->error_code);
  if (const auto* offsets = std::get_if<kafka::OffsetDeleteResponse>(&response))
    return ErrorText(offsets->error_code != 0 ? offsets->error_code
                                              : offsets->topics.at(0).partitions.at(0).error_code);
  if (const auto* deleted = std::get_if<kafka::DeleteGroupsResponse>(&response))
    return ErrorText(deleted->results.at(0).error_code);
  const auto& heartbeat = std::get<kafka::ConsumerGroupHeartbeatResponse>(response);
  if (heartbeat.error_code != 0)
    return ErrorText(heartbeat.error_code) +
           (heartbeat.error_message ? " " + std::string(heartbeat.error_message->view()) : "");
  return fmt::format("epoch={} interval={}{}", heartbeat.member_epoch, heartbeat.heartbeat_interval_ms,
                     heartbeat.assignment ? " assigned=" + ShowAssignment(*heartbeat.assignment) : "");
}

std::string ConsumerHarness::Dump(const GroupShard& shard) const {
  std::string text;
  const auto dump = [&](const GroupView& view) {
    const ConsumerGroup* group = GroupAs<const ConsumerGroup>(&view.group);
    if (group == nullptr) return;
    text += fmt::format("{} {} epoch={} hash={} target={}@{} bytes={} unstable={}\n", group->id(),
                        ToString(group->state()), group->epoch(), group->metadata_hash(),
                        group->assignment_epoch(), group->assignment_timestamp_ms(), group->memory_bytes(),
                        group->unstable_member_count());
    for (const auto& [topic, count] : group->subscribed_topics())
      text += fmt::format("  topic {} {}\n", topic, count);
    for (const ConsumerMember* member : group->SortedMembers()) {
      const CurrentAssignment& current = member->current;
      text += fmt::format("  {} instance={} regex={} epoch={}/{} state={}", member->id,
                          member->metadata.instance_id.value_or(""), member->metadata.regex, current.epoch,
                          current.previous_epoch, static_cast<int>(current.state));
      for (const OwnedPartitions* partitions : {&current.assigned, &current.revoking}) {
        text += " |";
        for (const OwnedPartition& owned : *partitions) {
          DOHLE_CHECK(group->OwnerOf(owned.id) == member);
          text += fmt::format(" {}@{}", ShowPartition(owned.id.topic, owned.id.partition), owned.epoch);
        }
      }
      text += " |";
      for (const AssignedPartition& partition : member->target)
        text += " " + ShowPartition(partition.topic, partition.partition);
      text += "\n";
    }
  };
  for (const std::string& id : shard.GroupIds()) shard.Visit(id, dump);
  return text;
}

std::string ConsumerHarness::CompareWithReplay() {
  const std::string live = Dump(*shard_);
  const std::string loaded = Dump(*Load());
  return live == loaded ? "" : "live:\n" + live + "loaded:\n" + loaded;
}

}  // namespace dohle::coordinator
