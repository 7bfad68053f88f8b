#include "cli/topic/topic_reports.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/numbers.h"
#include "cli/configs/settings.h"
#include "cli/configs/topic_client.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/health/observer.h"
#include "lib/kafka/min_in_sync.h"
#include "lib/kafka/reserved_topics.h"

namespace dohle::cli {
namespace {

using kafka::client::TopicDescription;
using TopicsByName = std::map<std::string, TopicDescription>;

// Returns the named topics, or all topics if `names` is empty.
StatusOr<TopicsByName> LoadTopics(Session& session, const std::vector<std::string>& names) {
  DOHLE_ASSIGN_OR_RETURN(auto* client, session.Connect());
  kafka::client::TopicAdmin admin(*client);
  TopicsByName topics;
  const auto load = [&]() -> Status {
    if (names.empty()) {
      DOHLE_ASSIGN_OR_RETURN(auto all, session.Wait(admin.ListTopics()));
      for (const TopicDescription& topic : all) topics[topic.name] = topic;
    }
    for (const std::string& name : names) {
      const auto found = session.Wait(admin.DescribeTopics({name}));
      DOHLE_RETURN_IF_ERROR(TopicFailure(session, "describe", name, found[0].status()));
      topics[name] = *found[0];
    }
    return OkStatus();
  };
  DOHLE_RETURN_IF_ERROR(session.Retry(load));
  return topics;
}

StatusOr<size_t> MinIsrOf(Session& session, const std::string& topic) {
  DOHLE_ASSIGN_OR_RETURN(const auto settings, ListSettings(session, {.name = topic}, /*all=*/true));
  for (const Setting& setting : settings) {
    size_t value = 0;
    if (setting.name == "min.insync.replicas" && absl::SimpleAtoi(setting.value.value_or(""), &value))
      return value;
  }
  return MakeStatus(StatusCode::kUnknown, "The broker reports no valid min.insync.replicas for topic {}.",
                    topic);
}

using OngoingMoves = std::vector<kafka::client::OngoingReassignment>;

// Returns no reassignments if they cannot be listed, for example without a controller.
OngoingMoves MovesIfAvailable(Session& session) {
  const auto client = session.Connect();
  if (!client.ok()) return {};
  return session.Wait(kafka::client::ClusterAdmin(**client).ListReassignments()).value_or(OngoingMoves());
}

size_t EffectiveMinIsrOf(size_t configured, const std::string& topic,
                         const kafka::client::PartitionDescription& partition, const OngoingMoves& moves) {
  std::vector<NodeId> adding;
  for (const auto& move : moves) {
    if (move.partition == partition.index && move.topic == topic) adding = move.adding;
  }
  return static_cast<size_t>(kafka::EffectiveMinInSync(
      static_cast<int32_t>(configured), kafka::CountEstablishedReplicas(partition.replicas, adding)));
}

Cell ReplicationFactorOf(const TopicDescription& topic) {
  return topic.partitions.empty() ? Cell() : Cell(topic.partitions[0].replicas.size());
}

// The brokers do not mark the operator's canary topic as internal.
bool IsHiddenByDefault(const TopicDescription& topic) {
  return topic.internal || kafka::IsReservedTopic(topic.name);
}

Status RunTopicList(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const TopicsByName topics, LoadTopics(session, {}));
  Table table{{"topic", "partitions", "replicas"}};
  for (const auto& [name, topic] : topics) {
    if (!IsHiddenByDefault(topic) || invocation.Has("--internal"))
      table.rows.push_back({name, topic.partitions.size(), ReplicationFactorOf(topic)});
  }
  return session.Print(table);
}

// This contacts no leader, because it has to work while brokers are down.
Status PrintImpairedPartitions(const Invocation& invocation, Session& session, const TopicsByName& topics) {
  const bool by_min_isr = invocation.Has("--under-min-isr");
  Table table{{"topic", "partition", "leader", "replicas", "isr"}};
  if (by_min_isr) table.columns.push_back("min_isr");
  std::optional<OngoingMoves> moves;
  for (const auto& [name, topic] : topics) {
    size_t min_isr = 0;
    for (const auto& partition : topic.partitions) {
      const bool offline = partition.leader == kNoNode;
      // The brokers limit min.insync.replicas to the number of replicas, so a full ISR always suffices.
      if (!offline && partition.isr.size() >= partition.replicas.size()) continue;
      if (by_min_isr && min_isr == 0) {
        DOHLE_ASSIGN_OR_RETURN(min_isr, MinIsrOf(session, name));
      }
      if (!moves && partition.isr.size() < min_isr) moves = MovesIfAvailable(session);
      const size_t needed = moves ? EffectiveMinIsrOf(min_isr, name, partition, *moves) : min_isr;
      if (!offline && !invocation.Has("--under-replicated") && partition.isr.size() >= needed) continue;
      table.rows.push_back({name, partition.index, partition.leader, partition.replicas, partition.isr});
      if (by_min_isr) table.rows.back().push_back(needed);
    }
  }
  if (!table.rows.empty() || session.options().json) return session.Print(table);
  session.Note("No partition matches.");
  return OkStatus();
}

// Maps a topic, a partition and a broker to the size of that replica in bytes.
using ReplicaSizes = std::map<std::tuple<std::string, int32_t, NodeId>, int64_t>;

// Omits the brokers that do not respond. It returns nothing to a user who may not describe the cluster.
ReplicaSizes ReplicaSizesIfAvailable(Session& session) {
  ReplicaSizes sizes;
  const auto client = session.Connect();
  // Kafka's scripts show no size, and a health check must not wait for a broker that it does not need.
  if (!client.ok() || session.options().format) return sizes;
  const kafka::client::LogDirs found = session.Wait(kafka::client::LogAdmin(**client).DescribeLogDirs());
  for (const kafka::client::LogDirDescription& directory : found.dirs) {
    for (const kafka::client::ReplicaSize& replica : directory.replicas)
      sizes[{replica.topic, replica.partition, directory.broker}] = replica.bytes;
  }
  return sizes;
}

// Returns the size of the leader's replica, or -1 if it is unknown.
int64_t PartitionBytes(const ReplicaSizes& sizes, const std::string& topic,
                       const kafka::client::PartitionDescription& partition) {
  const auto found = sizes.find({topic, partition.index, partition.leader});
  return found == sizes.end() ? -1 : found->second;
}

Cell TopicSizeCell(const ReplicaSizes& sizes, const TopicDescription& topic) {
  int64_t total = 0;
  for (const auto& partition : topic.partitions) {
    const int64_t bytes = PartitionBytes(sizes, topic.name, partition);
    if (bytes < 0) return Cell();
    total += bytes;
  }
  return Cell::Bytes(total);
}

// Adds a row for each partition, even if the lookup of some offsets fails. `tiers` is null unless the topic
// is tiered.
Status AddPartitionRows(Session& session, const TopicDescription& topic, const ReplicaSizes& sizes,
                        Table& table, Table* tiers) {
  constexpr absl::Duration kLeaderWait = absl::Seconds(2);
  TopicClient client(session, topic.name, std::min(kLeaderWait, session.options().timeout));
  Status status = client.Open();
  std::vector<int32_t> online;
  for (int32_t partition = 0; partition < client.partition_count(); ++partition) {
    if (client.leader(partition).id != kNoNode) online.push_back(partition);
  }
  OffsetByPartition starts, ends, local_starts, last_tiered;
  status.Update(client.FindOffsets(online, TopicClient::kStart, starts));
  std::erase_if(online, [&](int32_t partition) { return !starts.contains(partition); });
  status.Update(client.FindOffsets(online, TopicClient::kEnd, ends));
  if (tiers != nullptr) {
    status.Update(client.FindOffsets(online, TopicClient::kLocalStart, local_starts));
    status.Update(client.FindOffsets(online, TopicClient::kLastTiered, last_tiered));
  }
  for (const auto& partition : topic.partitions) {
    const auto cell = [&](OffsetByPartition& offsets) {
      return offsets.contains(partition.index) ? Cell(offsets[partition.index]) : Cell();
    };
    table.rows.push_back({topic.name, partition.index, partition.leader, partition.replicas, partition.isr,
                          cell(starts), cell(ends),
                          Cell::Bytes(PartitionBytes(sizes, topic.name, partition))});
    if (tiers != nullptr)
      tiers->rows.push_back({topic.name, partition.index, cell(local_starts), cell(last_tiered)});
  }
  return status;
}

// A cluster with a quorum costs one request. Only if that fails does the observer decide, because the cause may
// also be a single frozen broker.
env::Task<bool> HasLostQuorum(std::shared_ptr<kafka::client::ClusterClient> origin, absl::Duration patience,
                              std::vector<std::string> topics) {
  const auto client = origin->NewClient({.connection = {"dohle", patience, patience}});
  kafka::client::ClusterAdmin admin(*client);
  const auto quorum = co_await admin.DescribeQuorum();
  if (quorum.ok() ? quorum->leader != kNoNode : !IsTransient(quorum.status())) co_return false;
  const auto observed = co_await kafka::health::ObserveCluster(origin, patience, std::move(topics));
  co_return observed.quorum.state == kafka::health::QuorumState::kNoLeader;
}

void WarnOfStaleMetadata(Session& session, const TopicsByName& topics) {
  // Health checks run Kafka's scripts, and must not wait for a controller.
  if (topics.empty() || session.options().format) return;
  const absl::Duration patience = std::min(absl::Seconds(2), session.options().timeout);
  if (!session.Wait(HasLostQuorum(session.SharedClient(), patience, {topics.begin()->first}))) return;
  session.Note(
      fmt::format("Warning: The metadata quorum has no leader, so the leaders and in-sync replicas may be "
                  "out of date. Run `{} cluster health`.",
                  session.options().program));
}

Status RunTopicDescribe(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const TopicsByName topics, LoadTopics(session, invocation.arguments));
  WarnOfStaleMetadata(session, topics);
  if (invocation.Has("--under-replicated") || invocation.Has("--under-min-isr") ||
      invocation.Has("--offline"))
    return PrintImpairedPartitions(invocation, session, topics);
  Table summary{{"topic", "id", "partitions", "replicas", "size"}};
  Table partitions{{"topic", "partition", "leader", "replicas", "isr", "start_offset", "end_offset", "size"}};
  Table tiers{{"topic", "partition", "local_start_offset", "last_tiered_offset"}};
  Table configs{{"topic", "setting", "value", "source"}};
  const ReplicaSizes sizes = ReplicaSizesIfAvailable(session);
  Status incomplete;
  for (const auto& [name, topic] : topics) {
    if (IsHiddenByDefault(topic) && invocation.arguments.empty()) continue;
    summary.rows.push_back({name, ToString(topic.id), topic.partitions.size(), ReplicationFactorOf(topic),
                            TopicSizeCell(sizes, topic)});
    const auto settings = ListSettings(session, {.name = name}, invocation.Has("--all-configs"));
    incomplete.Update(settings.status());
    for (const Setting& setting : settings.value_or(std::vector<Setting>())) {
      configs.rows.push_back(
          {name, setting.name, setting.value ? Cell(*setting.value) : Cell(), setting.source});
    }
    const bool tiered = settings.ok() && IsEnabled(*settings, "remote.storage.enable");
    incomplete.Update(AddPartitionRows(session, topic, sizes, partitions, tiered ? &tiers : nullptr));
  }
  DOHLE_RETURN_IF_ERROR(session.Print(Report{
      {}, {{"topics", summary}, {"partitions", partitions}, {"tiered", tiers}, {"configs", configs}}}));
  return incomplete;
}

}  // namespace

CommandSpec TopicListCommand() {
  return {"list",
          "",
          "Lists the topics.",
          RunTopicList,
          {{"--internal", "", "Includes internal topics, such as __consumer_offsets."}}};
}

CommandSpec TopicDescribeCommand() {
  return {"describe",
          "[TOPIC...]",
          "Shows the partitions, offsets, sizes and settings of topics.",
          RunTopicDescribe,
          {{"--all-configs", "", "Includes the settings that a topic inherits."},
           {"--under-replicated", "", "Lists only the partitions with a replica that is not in sync."},
           {"--under-min-isr", "", "Lists only the partitions with too few in-sync replicas for acks=all."},
           {"--offline", "", "Lists only the partitions without a leader."}},
          "Without a name, the command covers all topics. The three filters also search the internal topics, "
          "and each of them lists a partition without a leader. A replica that a reassignment is still "
          "copying is not in sync. For a tiered topic, the command also shows the first offset on the "
          "leader's disk and the last offset in the object store. A size counts only the files on the "
          "leader's disk. It is unknown without the permission to describe the cluster.\n\n"
          "  dohle topic describe orders\n"
          "  dohle topic describe --under-replicated"};
}

}  // namespace dohle::cli
