// Implements AddKafkaCommands() of commands.h.

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "lib/kafka/client/log_admin.h"
#include "operator/resources/names.h"
#include "tests/product/checks.h"
#include "tests/product/cluster/commands.h"
#include "tests/product/cluster/guard.h"
#include "tests/product/cluster/inspector.h"

namespace dohle::product {
namespace {

using kafka::client::ClusterClient;

struct KafkaTools {
  explicit KafkaTools(World& world) : inspector(world), guard(world, inspector) {}

  Inspector inspector;
  Guard guard;
};

void AddTo(k8s::Json& sum, size_t amount) { sum = (sum.is_null() ? 0 : sum.get<size_t>()) + amount; }

// Returns the document on which the checks `kafka` and `polled` work.
k8s::Json Summarize(const Inspection& inspection) {
  k8s::Json out;
  out["clusterId"] = inspection.cluster.cluster_id;
  out["moves"] = inspection.moves.size();
  out["quorumEpoch"] = inspection.quorum.leader_epoch;
  out["voterCount"] = inspection.quorum.voters.size();
  out["dedicatedVoters"] = out["fenced"] = out["underReplicated"] = 0;
  for (const kafka::client::QuorumReplica& voter : inspection.quorum.voters)
    AddTo(out["dedicatedVoters"], resources::IsDedicated(voter.id.value()) ? 1 : 0);
  for (const auto& [key, value] : inspection.defaults) out["defaults"][key] = value;
  for (const kafka::client::FeatureDescription& feature : inspection.features)
    out["features"][feature.name] = feature.finalized;
  for (const kafka::client::BrokerDescription& broker : inspection.cluster.brokers) {
    out["racks"][std::to_string(broker.id.value())] = broker.rack;
    out["replicasOn"][std::to_string(broker.id.value())] = 0;
    AddTo(out["brokerCount"], 1);
    AddTo(out["fenced"], broker.fenced ? 1 : 0);
  }
  for (const kafka::client::TopicDescription& topic : inspection.topics) {
    k8s::Json sums;
    sums["minInSync"] = inspection.min_in_sync.at(topic.name);
    for (const kafka::client::PartitionDescription& partition : topic.partitions) {
      AddTo(sums["replicas"], partition.replicas.size());
      AddTo(sums["inSync"], partition.isr.size());
      AddTo(out["underReplicated"], partition.isr.size() < partition.replicas.size() ? 1 : 0);
      for (const NodeId id : partition.replicas) {
        AddTo(sums["replicasOn"][std::to_string(id.value())], 1);
        AddTo(out["replicasOn"][std::to_string(id.value())], 1);
      }
    }
    out["topics"][topic.name] = std::move(sums);
  }
  return out;
}

Status CompareSummary(const Inspection& inspection, const Step& step) {
  return Compare(ValueAt(Summarize(inspection), step.words[0]), step.words[1], step.words[2]);
}

StatusOr<kafka::client::NewTopic> ParseNewTopic(const Step& step) {
  kafka::client::NewTopic topic;
  topic.name = step.words[0];
  topic.partitions = ParseNumber<int32_t>(step.words[1]).value_or(0);
  const std::string_view replicas = step.words[2];
  topic.replication_factor = ParseNumber<int16_t>(replicas).value_or(0);
  if (replicas.starts_with("on:")) {
    const std::vector<std::string_view> lists = NonEmptyParts(replicas.substr(3), '/');
    for (size_t i = 0; !lists.empty() && std::cmp_less(i, topic.partitions); ++i) {
      std::vector<NodeId>& ids = topic.assignment.emplace_back();
      for (const std::string_view id : NonEmptyParts(lists[i % lists.size()], ','))
        ids.push_back(NodeId(ParseNumber<int32_t>(id).value_or(-1)));
      topic.replication_factor = static_cast<int16_t>(ids.size());
    }
  }
  if (topic.partitions < 1 || topic.replication_factor < 1)
    return InvalidArgumentError("the partitions or the replicas are invalid");
  for (size_t i = 3; i < step.words.size(); ++i) {
    const size_t equals = step.words[i].find('=');
    topic.configs.emplace_back(step.words[i].substr(0, equals), step.words[i].substr(equals + 1));
  }
  return topic;
}

env::Task<Status> CreateOneTopic(ClusterClient* client, kafka::client::NewTopic topic) {
  kafka::client::TopicAdmin admin(*client);
  const std::vector<kafka::client::NewTopic> topics(1, topic);
  const std::vector<StatusOr<TopicId>> created = co_await admin.CreateTopics(topics);
  co_return absl::IsAlreadyExists(created[0].status()) ? OkStatus() : created[0].status();
}

env::Task<Status> DeleteOneTopic(ClusterClient* client, std::string name) {
  kafka::client::TopicAdmin admin(*client);
  const std::vector<std::string> names(1, name);
  const std::vector<StatusOr<kafka::client::TopicDescription>> found = co_await admin.DescribeTopics(names);
  DOHLE_CO_RETURN_IF_ERROR(found[0].status());
  const std::vector<TopicId> ids(1, found[0]->id);
  const std::vector<Status> deleted = co_await admin.DeleteTopics(ids);
  co_return deleted[0];
}

env::Task<Status> AddPartitionsTo(ClusterClient* client, kafka::client::TopicGrowth growth) {
  kafka::client::TopicAdmin admin(*client);
  const std::vector<kafka::client::TopicGrowth> growths(1, growth);
  const std::vector<Status> grown = co_await admin.CreatePartitions(growths);
  co_return grown[0];
}

env::Task<Status> ChangeSettings(ClusterClient* client, std::vector<kafka::client::ConfigChange> changes) {
  kafka::client::ClusterAdmin admin(*client);
  co_return co_await admin.AlterConfigs(std::move(changes));
}

env::Task<Status> CompareCordons(ClusterClient* client, std::string expected) {
  kafka::client::LogAdmin admin(*client);
  const kafka::client::LogDirs found = co_await admin.DescribeLogDirs();
  DOHLE_CO_RETURN_IF_ERROR(found.status);
  std::set<NodeId> ids;
  for (const kafka::client::LogDirDescription& directory : found.dirs) {
    if (directory.cordoned) ids.insert(directory.broker);
  }
  co_return expected == "some" ? Compare(IdList(ids), "!=", "none") : Compare(IdList(ids), "==", expected);
}

// A permit ends with the restart, so only the ConfigRecord in the metadata log shows that it was granted.
Status CheckPermits(const World& world, const Step& step) {
  constexpr std::string_view kKey = "dohle.restart.permit.ms";
  const auto compact = [](std::string_view text) {
    return static_cast<char>(text.size() + 1) + std::string(text);
  };
  for (const std::string_view id : NonEmptyParts(step.words[0], ',')) {
    bool found = false;
    for (const std::shared_ptr<Volume>& volume : world.volumes()) {
      for (const auto& [path, log] : FilesOf(*volume->disk, "*/__cluster_metadata-0/*.log"))
        found = found || log.find(compact(id) + compact(kKey)) != std::string_view::npos;
    }
    if (!found) return FailedPreconditionError("node {} has never had a restart permit", id);
  }
  return OkStatus();
}

void AddKafkaChecks(Script& script, Inspector& inspector) {
  script.AddCheck("kafka", 3, [&inspector](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const Inspection inspection, inspector.Inspect());
    return CompareSummary(inspection, step);
  });
  script.AddCheck("polled", 3, [&inspector](const Step& step) {
    if (!inspector.polled()) return InvalidArgumentError("the guard has not inspected the cluster yet");
    return CompareSummary(*inspector.polled(), step);
  });
  script.AddCheck("voters", 1, [&inspector](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const Inspection inspection, inspector.Inspect());
    std::set<NodeId> ids;
    for (const kafka::client::QuorumReplica& voter : inspection.quorum.voters) {
      if (!inspector.HasItsVolume(voter))
        return FailedPreconditionError("the volume of the voter {} no longer exists", voter.id.value());
      ids.insert(voter.id);
    }
    return Compare(IdList(ids), "==", step.words[0]);
  });
  script.AddCheck("registered", 1, [&inspector](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const Inspection inspection, inspector.Inspect());
    std::set<NodeId> ids;
    for (const kafka::client::BrokerDescription& broker : inspection.cluster.brokers) ids.insert(broker.id);
    return Compare(IdList(ids), "==", step.words[0]);
  });
  script.AddCheck("cordoned", 1, [&inspector](const Step& step) {
    return inspector.Send([&](ClusterClient* client) { return CompareCordons(client, step.words[0]); });
  });
  script.AddCheck("permitted", 1, [&script](const Step& step) { return CheckPermits(script.world(), step); });
}

}  // namespace

void AddKafkaCommands(Script& script) {
  const auto tools = std::make_shared<KafkaTools>(script.world());
  script.Keep(tools);
  Inspector& inspector = tools->inspector;
  Guard& guard = tools->guard;
  AddKafkaChecks(script, inspector);
  script.AddCommand("guard", 0, [&script, &guard](const Step&) {
    guard.Start();
    script.world().RunFor(absl::Milliseconds(100));
    return OkStatus();
  });
  script.AddCommand("create-topic", 3, [&script, &inspector, &guard](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const kafka::client::NewTopic topic, ParseNewTopic(step));
    guard.ExpectReplicas(topic.name, static_cast<size_t>(topic.replication_factor));
    DOHLE_RETURN_IF_ERROR(
        inspector.Send([&](ClusterClient* client) { return CreateOneTopic(client, topic); }));
    // The next step may stop a broker, which must have created its replicas by then.
    script.world().RunFor(absl::Seconds(1));
    return OkStatus();
  });
  script.AddCommand("delete-topic", 1, [&inspector](const Step& step) {
    return inspector.Send([&](ClusterClient* client) { return DeleteOneTopic(client, step.words[0]); });
  });
  script.AddCommand("add-partitions", 2, [&inspector](const Step& step) {
    const int32_t count = ParseNumber<int32_t>(step.words[1]).value_or(0);
    const kafka::client::TopicGrowth growth{.name = step.words[0], .partitions = count, .added = count};
    return inspector.Send([&](ClusterClient* client) { return AddPartitionsTo(client, growth); });
  });
  script.AddCommand("configure", 2, [&inspector](const Step& step) {
    using Kind = kafka::client::ConfigChange::Kind;
    const bool brokers = step.words[0] == "brokers";
    std::vector<kafka::client::ConfigChange> changes(1);
    changes[0].kind = brokers ? Kind::kBroker : Kind::kTopic;
    changes[0].name = brokers ? "" : step.words[0];
    changes[0].key = step.words[1];
    if (step.words.size() > 2) changes[0].value = step.words[2];
    return inspector.Send([&](ClusterClient* client) { return ChangeSettings(client, changes); });
  });
}

}  // namespace dohle::product
