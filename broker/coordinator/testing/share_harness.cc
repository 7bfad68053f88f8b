#include "broker/coordinator/testing/share_harness.h"

#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/testing/text_command.h"
#include "fmt/ranges.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/alter_share_group_offsets_response.h"
#include "lib/kafka/messages/delete_share_group_offsets_request.h"
#include "lib/kafka/messages/delete_share_group_offsets_response.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_response.h"

namespace dohle::coordinator {
namespace {

constexpr RequestOrigin kShareClient{"client", "/10.0.0.1"};

template <typename Entry>
std::string ShowShareError(const Entry& entry) {
  return ErrorText(entry.error_code) +
         (entry.error_message ? fmt::format(" ({})", entry.error_message->view()) : "");
}

TopicFilter AllowedTopics(const TextCommand& command) {
  return [forbidden = command.List("forbid")](std::string_view name) {
    return std::find(forbidden.begin(), forbidden.end(), name) == forbidden.end();
  };
}

// Every partition ends at the offset 100, except that the leader of the partitions with the index 2 is unreachable.
env::Task<std::vector<std::optional<int64_t>>> FakeEndOffsets(std::vector<TopicPartition> partitions) {
  std::vector<std::optional<int64_t>> ends;
  for (const TopicPartition& partition : partitions)
    ends.push_back(partition.partition.value() == 2 ? std::nullopt : std::optional<int64_t>(100));
  co_return ends;
}

env::Task<std::vector<std::string>> HeldMirrors(std::vector<std::string> held) { co_return held; }

// Returns the records that would store `group`.
std::string DumpShareGroup(const ShareGroup& group) {
  std::vector<Record> records{group.EncodeEpoch(), group.EncodeTargetEpoch(), group.EncodeStateTopics()};
  for (const ShareMember* member : group.SortedMembers()) {
    records.insert(records.end(), {group.EncodeMetadata(*member), group.EncodeTarget(*member),
                                   group.EncodeCurrent(*member)});
  }
  std::string text;
  for (const Record& record : records) text += fmt::format("  {:?} {:?}\n", record.key, *record.value);
  return text;
}

env::Task<std::string> DumpCoordinator(GroupCoordinator& coordinator) {
  std::string text;
  const GroupCoordinator::GroupVisitor dump = [&text](PartitionIndex, const GroupView& view) {
    if (const auto* group = GroupAs<const ShareGroup>(&view.group))
      text += fmt::format("{} bytes={}\n{}", group->id(), group->member_bytes(), DumpShareGroup(*group));
  };
  co_await coordinator.VisitGroups(dump);
  co_return text;
}

}  // namespace

ShareHarness::ShareHarness(GroupConfig config) {
  config.offsets_topic_num_partitions = 1;
  log_.delay = absl::Milliseconds(1);
  env::Env& env = node_.env();
  GroupCoordinator::Parts parts{env.clock, env.random,    env.blocking_pool, log_,
                                metadata_, env.executors, &metadata_};
  parts.share_persister = &persister_;
  coordinator_ = std::make_unique<GroupCoordinator>(config, parts);
  coordinator_->set_import_gate([this](const std::string&, bool, const std::vector<AwaitedMirror>& mirrors) {
    for (const AwaitedMirror& mirror : mirrors) {
      const std::string call =
          fmt::format("gate: {}{}{}\n", mirror.topic, mirror.lacks_offset ? " lacks an offset" : "",
                      mirror.is_own ? ", own group" : "");
      if (!gate_calls_.ends_with(call)) gate_calls_ += call;
    }
    return HeldMirrors(held_);
  });
  Run("reload");
}

ShareHarness::~ShareHarness() { node_.Crash(env::SimNode::CrashKind::kProcess); }

std::string ShareHarness::Run(std::string_view command) {
  const std::string response = Dispatch(TextCommand(command));
  world_.RunFor(absl::Milliseconds(20));
  return response + std::exchange(gate_calls_, "") + NewBatches();
}

std::string ShareHarness::Dispatch(const TextCommand& command) {
  if (command.name == "heartbeat") return command.subject + ": " + Heartbeat(command) + "\n";
  if (command.name == "alter" || command.name == "import") return command.name + ":" + Alter(command) + "\n";
  if (command.name == "delete-offsets") return "delete-offsets:" + DeleteOffsets(command) + "\n";
  if (command.name == "offsets") return "offsets:" + DescribeOffsets(command) + "\n";
  if (command.name == "copy") return "copy: " + Copy(command) + "\n";
  if (command.name == "position") return "position:" + Position(command) + "\n";
  if (command.name == "describe") return Describe(command);
  if (command.name == "commit" || command.name == "announce")
    return command.name + ": " + Commit(command) + "\n";
  if (command.name == "delete-group")
    return "delete-group: " +
           ErrorText(Do(coordinator_->DeleteGroups({command.group()})).results.at(0).error_code) + "\n";
  if (command.name == "fetch") {
    kafka::OffsetFetchRequest request;
    request.groups.emplace_back().group_id = command.group();
    return "fetch: " +
           ErrorText(
               Do(coordinator_->offsets().Fetch(request, 9, nullptr, nullptr)).groups.at(0).error_code) +
           "\n";
  }
  if (command.name != "states") {
    Control(command);
    return "";
  }
  std::string text = "states:";
  for (const auto& [key, state] : persister_.states) {
    text += fmt::format(" {}-{}={}@{}", topic_names_.at(key.topic_id), key.partition.value(),
                        state.start_offset.value(), state.state_epoch);
  }
  return text + "\n";
}

void ShareHarness::Control(const TextCommand& command) {
  if (command.name == "topic") {
    const std::optional<TopicLookup::Topic> old = metadata_.Find(command.subject);
    metadata_.SetTopic(command.subject, command.Int("partitions", 0), command.Int("restoring", 0) != 0);
    if (const auto topic = metadata_.Find(command.subject)) {
      topic_names_[topic->id] = command.subject;
    } else {
      coordinator_->OnTopicsDeleted({{old->id, command.subject}});
    }
  } else if (command.name == "mirror") {
    metadata_.SetMirror(command.subject);
  } else if (command.name == "promote") {
    metadata_.SetMirror(command.subject, node_.env().clock.WallTimeMs());
  } else if (command.name == "gate") {
    held_ = command.List("hold");
  } else if (command.name == "progress") {
    const auto [topic, partition] = SplitPartitionName(command.subject);
    share::ShareState& state =
        persister_.states.at({command.group(), metadata_.Find(topic)->id, PartitionIndex(partition)});
    state.start_offset = Offset(command.Int("start", 0));
    state.delivery_complete_count = command.Int("finished", 0);
  } else if (command.name == "lose") {
    const auto [topic, partition] = SplitPartitionName(command.subject);
    persister_.states.erase({command.group(), metadata_.Find(topic)->id, PartitionIndex(partition)});
  } else if (command.name == "persister") {
    persister_.next_outcomes.resize(static_cast<size_t>(command.Int("skip", 0)));
    persister_.next_outcomes.push_back(
        {command.Field("error") ? ErrorCode::kCoordinatorNotAvailable : ErrorCode::kNone,
         command.Field("effect").has_value(), absl::Milliseconds(command.Int("delay", 0))});
  } else if (command.name == "advance") {
    world_.RunFor(absl::Milliseconds(command.Int("ms", 0)));
  } else if (command.name == "fail-writes" || command.name == "commit-writes") {
    log_.failure = command.name == "fail-writes" ? absl::UnavailableError("too few replicas") : OkStatus();
  } else {
    DOHLE_CHECK(command.name == "reload");
    // The gap between the epochs makes the shard load again.
    coordinator_->OnElected(PartitionIndex(0), LeaderEpoch(leader_epoch_ += 2));
    world_.RunFor(absl::Milliseconds(50));
  }
}

template <typename Assignment>
std::string ShareHarness::ShowAssignment(const Assignment& assignment) const {
  std::vector<std::string> names;
  for (const auto& topic : assignment.topic_partitions) {
    for (const int32_t index : topic.partitions)
      names.push_back(fmt::format("{}-{}", topic_names_.at(topic.topic_id), index));
  }
  return fmt::format("[{}]", fmt::join(names, ","));
}

std::string ShareHarness::Heartbeat(const TextCommand& command) {
  kafka::ShareGroupHeartbeatRequest request{command.group(), command.member(), command.Int("epoch", 0)};
  if (command.Field("topics")) request.subscribed_topic_names.emplace();
  for (const std::string& topic : command.List("topics"))
    request.subscribed_topic_names->push_back(Own(topic));
  const auto response = Do(coordinator_->share_requests().Heartbeat(kShareClient, request));
  if (response.error_code != 0) return ShowShareError(response);
  return fmt::format("epoch={} interval={}{}", response.member_epoch, response.heartbeat_interval_ms,
                     response.assignment ? " assigned=" + ShowAssignment(*response.assignment) : "");
}

std::string ShareHarness::Alter(const TextCommand& command) {
  kafka::AlterShareGroupOffsetsRequest request{command.group()};
  for (const auto& [key, value] : command.fields) {
    if (key.find('-') == std::string::npos) continue;
    const auto [topic, partition] = SplitPartitionName(key);
    request.topics.push_back({Own(topic), {{partition, Number(value)}}});
  }
  if (command.name == "import")
    return " " + ErrorText(Code(Do(coordinator_->share_requests().Import(request))));
  const auto response =
      Do(coordinator_->share_requests().AlterOffsets(kShareClient, request, AllowedTopics(command)));
  if (response.error_code != 0) return " " + ShowShareError(response);
  std::string text;
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions)
      text += fmt::format(" {}-{}={}", topic.topic_name.view(), partition.partition_index,
                          ErrorText(partition.error_code));
  }
  return text;
}

std::string ShareHarness::DeleteOffsets(const TextCommand& command) {
  kafka::DeleteShareGroupOffsetsRequest request{command.group()};
  for (const std::string& topic : command.List("topics")) request.topics.push_back({Own(topic)});
  const auto response = Do(coordinator_->share_requests().DeleteOffsets(request, AllowedTopics(command)));
  if (response.error_code != 0) return " " + ShowShareError(response);
  std::string text;
  for (const auto& topic : response.responses)
    text += fmt::format(" {}={}", topic.topic_name.view(), ShowShareError(topic));
  return text;
}

std::string ShareHarness::DescribeOffsets(const TextCommand& command) {
  kafka::DescribeShareGroupOffsetsRequest request;
  auto& requested = request.groups.emplace_back();
  requested.group_id = command.group();
  if (!command.Field("partitions")) requested.topics.reset();
  for (const std::string& name : command.List("partitions"))
    requested.topics->push_back({Own(SplitPartitionName(name).first), {SplitPartitionName(name).second}});
  const auto response = Do(coordinator_->share_requests().DescribeOffsets(
      request, nullptr, AllowedTopics(command), &FakeEndOffsets));
  std::string text;
  for (const auto& topic : response.groups.at(0).topics) {
    for (const auto& partition : topic.partitions) {
      text += fmt::format(" {}-{}=", topic.topic_name.view(), partition.partition_index);
      text += partition.error_code != 0 ? ErrorText(partition.error_code)
                                        : fmt::format("{}/lag:{}", partition.start_offset, partition.lag);
    }
  }
  return text;
}

std::string ShareHarness::Describe(const TextCommand& command) {
  const auto group = Do(coordinator_->ShareGroupDescribe({command.group()})).groups.at(0);
  if (group.error_code != 0) return ShowShareError(group) + "\n";
  std::string text = fmt::format("{} epoch={} target-epoch={} assignor={}\n", group.group_state.view(),
                                 group.group_epoch, group.assignment_epoch, group.assignor_name.view());
  for (const auto& member : group.members) {
    text += fmt::format("  {} epoch={} assigned={}\n", member.member_id.view(), member.member_epoch,
                        ShowAssignment(member.assignment));
  }
  return text;
}

std::string ShareHarness::Commit(const TextCommand& command) {
  const bool announces = command.name == "announce";
  kafka::OffsetCommitRequest request;
  request.group_id = Own(announces ? kafka::kGrowthGroupPrefix : std::string_view(command.group()));
  request.topics.emplace_back().name = announces ? command.member() : "t";
  request.topics[0].partitions.push_back(
      {announces ? kafka::kGrowthPartitionIndex : 0, command.Int(announces ? "partitions" : "offset", 0)});
  return ErrorText(
      Do(coordinator_->offsets().Commit(request, 9, nullptr)).topics.at(0).partitions.at(0).error_code);
}

std::string ShareHarness::Copy(const TextCommand& command) {
  MirrorOffsets source{command.group(), command.subject, metadata_.Find(command.subject)->id};
  const std::string metadata(command.Field("metadata").value_or("").view());
  for (const std::string& offset : command.List("from"))
    source.partitions.push_back(
        {offset == "?" ? -1 : std::stoll(offset), metadata, offset == "?", command.Int("end", 100)});
  source.may_remove = command.Field("remove").has_value();
  source.has_grown = command.Field("grown").has_value();
  const ShareRequests& shares = coordinator_->share_requests();
  const ImportResult result = !command.Field("share")     ? Do(coordinator_->offsets().Import(source))
                              : source.partitions.empty() ? Do(shares.RemoveImport(source))
                                                          : Do(shares.Import(source));
  return ErrorText(Code(result.error)) + (result.behind ? " behind" : "") +
         (result.unknown ? " unknown" : "") + (result.moved ? " moved" : "") +
         (result.vanished ? " vanished" : "");
}

std::string ShareHarness::Position(const TextCommand& command) {
  kafka::OffsetFetchRequest request;
  request.group_id = command.group();
  request.topics->emplace_back().name = command.subject;
  for (const std::string& index : command.List("partitions"))
    request.topics->back().partition_indexes.push_back(std::stoi(index));
  if (command.subject.empty()) request.topics.reset();
  const auto response = Do(coordinator_->offsets().Fetch(
      request, static_cast<int16_t>(command.Int("version", 7)), nullptr, nullptr));
  std::string text = response.error_code != 0 ? " " + ErrorText(response.error_code) : "";
  for (const auto& topic : response.topics) {
    for (const auto& partition : topic.partitions) {
      text += fmt::format(" {}-{}={}", topic.name.view(), partition.partition_index,
                          partition.error_code != 0 ? ErrorText(partition.error_code)
                                                    : std::to_string(partition.committed_offset));
      if (partition.metadata && !partition.metadata->empty())
        text += fmt::format("/{}", partition.metadata->view());
    }
  }
  return text;
}

std::string ShareHarness::NewBatches() {
  struct Types final : ReplayTarget {
    Status Replay(Offset, ProducerId, std::string_view key, std::optional<std::string_view> value) override {
      text += fmt::format(" {}{}", kafka::CoordinatorRecordType(key), value ? "" : "t");
      return OkStatus();
    }
    void EndTransaction(ProducerId, bool) override {}
    std::string text;
  } types;
  const std::string_view log = log_.bytes[PartitionIndex(0)];
  for (kafka::BatchCursor cursor(log.substr(std::exchange(shown_bytes_, log.size())));
       auto batch = cursor.Next();) {
    types.text += "write";
    DOHLE_CHECK(ReplayBatches(batch->bytes(), &types).ok());
    types.text += "\n";
  }
  return types.text;
}

std::string ShareHarness::Dump() { return Do(DumpCoordinator(*coordinator_)); }

std::string ShareHarness::CompareWithReplay() {
  const std::string live = Dump();
  const std::string repairs = Run("reload");
  const std::string loaded = repairs + Dump();
  return live == loaded ? "" : "live:\n" + live + "loaded:\n" + loaded;
}

}  // namespace dohle::coordinator
