#include "tests/product/cluster/inspector.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/parse_number.h"
#include "lib/env/sim/run_in_world.h"
#include "operator/k8s/object.h"
#include "operator/resources/names.h"
#include "operator/resources/pod_settings.h"

namespace dohle::product {
namespace {

env::Task<Status> FillInspection(kafka::client::ClusterClient* client, std::shared_ptr<Inspection> out) {
  kafka::client::ClusterAdmin cluster(*client);
  kafka::client::TopicAdmin topics(*client);
  DOHLE_CO_ASSIGN_OR_RETURN(out->moves, co_await cluster.ListReassignments());
  DOHLE_CO_ASSIGN_OR_RETURN(out->topics, co_await topics.ListTopics());
  DOHLE_CO_ASSIGN_OR_RETURN(out->quorum, co_await cluster.DescribeQuorum());
  DOHLE_CO_ASSIGN_OR_RETURN(out->cluster, co_await cluster.DescribeCluster());
  DOHLE_CO_ASSIGN_OR_RETURN(out->defaults, co_await cluster.DescribeBrokerDefaults());
  DOHLE_CO_ASSIGN_OR_RETURN(out->features, co_await cluster.DescribeFeatures());
  std::vector<std::string> names;
  for (const kafka::client::TopicDescription& topic : out->topics) names.push_back(topic.name);
  const std::string key = "min.insync.replicas";
  const std::vector<StatusOr<std::string>> values = co_await cluster.DescribeTopicConfig(names, key);
  for (size_t i = 0; i < names.size(); ++i) {
    DOHLE_CO_RETURN_IF_ERROR(values[i].status());
    out->min_in_sync[names[i]] = ParseNumber<int32_t>(*values[i]).value_or(1);
  }
  co_return OkStatus();
}

}  // namespace

std::vector<NodeId> Inspection::SettledReplicas(const std::string& topic,
                                                const kafka::client::PartitionDescription& partition) const {
  std::vector<NodeId> replicas = partition.replicas;
  for (const kafka::client::OngoingReassignment& move : moves) {
    if (move.topic != topic || move.partition != partition.index) continue;
    // The reassignment can have ended between the two requests.
    for (const NodeId id : move.adding) {
      if (std::ranges::count(partition.isr, id) == 0) std::erase(replicas, id);
    }
  }
  return replicas;
}

bool IsGoing(const Object& object) {
  return object == nullptr || k8s::Find(*object, "metadata.deletionTimestamp") != nullptr;
}

NodeId NodeIdOf(const k8s::Json& object) {
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(object);
  if (!meta.ok() || meta->Label(resources::kClusterLabel) != "main") return kNoNode;
  for (const std::string_view label : {resources::kBrokerIdLabel, resources::kControllerIdLabel}) {
    if (const std::optional<int32_t> id = ParseNumber<int32_t>(meta->Label(label))) return NodeId(*id);
  }
  return kNoNode;
}

std::map<NodeId, RunningNode> RunningNodes(const World& world) {
  std::map<NodeId, RunningNode> nodes;
  for (const Object& pod : world.List("Pod")) {
    const NodeId id = NodeIdOf(*pod);
    const k8s::Json& containers = k8s::FindList(*pod, "status.containerStatuses");
    if (id == kNoNode || IsGoing(pod) || containers.empty() ||
        k8s::Find(containers[0], "state.running") == nullptr)
      continue;
    const k8s::ObjectMeta meta = k8s::ReadMeta(*pod).value();
    const k8s::Json& arguments = k8s::FindList(k8s::FindList(*pod, "spec.containers")[0], "args");
    const resources::RecordedSecurity security =
        resources::ReadRecordedSecurity(meta.Annotation(resources::kPodSettingsAnnotation));
    nodes[id] = {.uid = meta.uid,
                 .controller = k8s::WriteJson(arguments).find("process.roles=broker\"") == std::string::npos,
                 .tls_stage = static_cast<int32_t>(security.internal_tls)};
  }
  return nodes;
}

std::string DirectoryIdOf(const Volume& volume) {
  constexpr std::string_view kKey = "directory.id=";
  for (const auto& [path, text] : FilesOf(*volume.disk, "*/meta.properties")) {
    const size_t at = text.find(kKey);
    if (at != std::string_view::npos) return std::string(text.substr(at + kKey.size(), 22));
  }
  return "";
}

bool Inspector::HasItsVolume(const kafka::client::QuorumReplica& voter) const {
  return std::ranges::any_of(world_.volumes(), [&](const std::shared_ptr<Volume>& volume) {
    return !volume->destroyed && DirectoryIdOf(*volume) == ToString(voter.directory);
  });
}

env::Executor& Inspector::executor() { return *world_.ClientEnv("inspector").executors[0]; }

kafka::client::ClusterClient& Inspector::client() {
  if (client_ == nullptr) {
    kafka::client::ClusterClientOptions options;
    options.connection.client_id = "inspector";
    options.connection.connect_timeout = absl::Seconds(1);
    options.connection.request_timeout = absl::Seconds(3);
    options.max_backoff = absl::Milliseconds(200);
    client_ = std::make_unique<kafka::client::ClusterClient>(
        world_.ClientEnv("inspector").transport, executor(), world_.Bootstrap(), std::move(options));
  }
  return *client_;
}

Status Inspector::Send(const std::function<env::Task<Status>(kafka::client::ClusterClient*)>& request) {
  Status status;
  // A connection to a broker that has restarted fails once.
  for (int attempt = 0; attempt < 3; ++attempt) {
    status = env::RunInWorld(world_.sim(), executor(), request(&client()))
                 .value_or(UnavailableError("the request has not ended"));
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status)) break;
    world_.RunFor(absl::Milliseconds(250));
  }
  return status;
}

StatusOr<Inspection> Inspector::Inspect() {
  const auto inspection = std::make_shared<Inspection>();
  inspection->began = world_.now();
  const Status inspected =
      Send([&](kafka::client::ClusterClient* to) { return FillInspection(to, inspection); });
  if (!inspected.ok()) return UnavailableError("the cluster cannot be inspected: {}", Message(inspected));
  return std::move(*inspection);
}

void Inspector::Poll(std::function<void(const Inspection&)> observer) {
  client();
  env::Spawn(executor(), PollForever(std::move(observer)));
}

void Inspector::PollSoon() {
  if (wake_ != nullptr) wake_->Set(true);
}

env::Task<void> Inspector::PollForever(std::function<void(const Inspection&)> observer) {
  for (;;) {
    wake_ = std::make_shared<env::OneShot<bool>>();
    const auto inspection = std::make_shared<Inspection>();
    inspection->began = world_.now();
    const Status inspected = co_await FillInspection(client_.get(), inspection);
    if (inspected.ok()) {
      observer(*inspection);
      polled_ = std::move(*inspection);
    }
    static_cast<void>(co_await wake_->WaitFor(absl::Milliseconds(inspected.ok() ? 1000 : 250)));
  }
}

}  // namespace dohle::product
