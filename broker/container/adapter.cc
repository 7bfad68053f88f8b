#include "broker/container/adapter.h"

#include <fmt/format.h>

#include "broker/container/draft.h"

namespace dohle::container {
namespace {

// If two of these variables set the same property, the later one wins.
constexpr std::string_view kJavaOptionVariables[] = {
    "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_OPTS",        "EXTRA_ARGS",       "_JAVA_OPTIONS"};

// The server.properties of Bitnami's image sets these keys to 1, and files for a single node rely on that.
constexpr const char* kBitnamiReplicationKeys[] = {
    "offsets.topic.replication.factor", "share.coordinator.state.topic.replication.factor",
    "share.coordinator.state.topic.min.isr", "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr"};

// Replaces the host of each listener with the address that stands for all interfaces.
std::string OnAllInterfaces(std::string_view listeners) {
  std::vector<std::string> items = kafka::SplitList(listeners);
  for (std::string& item : items) {
    const size_t scheme = item.find("://");
    const size_t colon = item.rfind(':');
    if (scheme != std::string::npos && colon > scheme) item.replace(scheme, colon - scheme, "://0.0.0.0");
  }
  return fmt::format("{}", fmt::join(items, ","));
}

void AddListeners(Draft& draft) {
  const std::string derived = OnAllInterfaces(draft.Value("advertised.listeners"));
  // A controller keeps the listeners of its file, because the derived list would lack the controller listener.
  const bool keeps_listeners = draft.values.contains("listeners") && draft.HasRole("controller") &&
                               draft.values.contains("controller.listener.names");
  if (!draft.Variable("KAFKA_ADVERTISED_LISTENERS").empty() && !keeps_listeners &&
      draft.Variable("KAFKA_LISTENERS").empty() && draft.Variable("KAFKA_CFG_LISTENERS").empty()) {
    draft.Set("listeners", derived, OriginOfVariable("KAFKA_ADVERTISED_LISTENERS"));
  }
  if (!draft.uses_image_conventions || draft.values.contains("listeners")) return;
  // The advertised port of a single plaintext listener is often a port of the host that leads to 9092.
  const bool simple =
      derived.empty() || (derived.starts_with("PLAINTEXT:") && derived.find(',') == std::string::npos);
  draft.SetDefault("listeners", simple ? "PLAINTEXT://:9092" : derived);
  if (!draft.values.contains("process.roles"))
    draft.SetDefault("advertised.listeners", "PLAINTEXT://localhost:9092");
}

void AddClusterDefaults(Draft& draft) {
  const bool bitnami = !draft.Variable("KAFKA_CFG_PROCESS_ROLES").empty();
  if (bitnami) {
    for (const char* key : kBitnamiReplicationKeys) draft.SetDefault(key, "1");
  }
  if (bitnami || !draft.Variable("KAFKA_PROCESS_ROLES").empty() ||
      (draft.uses_image_conventions && draft.values.contains("process.roles"))) {
    draft.SetDefault("dohle.cluster.id", std::string(server::kDefaultImageClusterId));
  }
}

// Brokers that expect to find each other through ZooKeeper would each start a cluster of their own.
void CheckZooKeeper(Draft& draft) {
  const std::string address = draft.Value("zookeeper.connect");
  if (address.empty() || draft.values.contains("process.roles")) return;
  // Testcontainers starts a new ZooKeeper inside the container of its only broker.
  if (draft.in_image && address == "localhost:2181" && draft.Value("broker.id") == "1") return;
  std::string origin = draft.in_image ? draft.result.sources.file_name : "";
  for (const server::AddedSetting& setting : draft.result.sources.settings) {
    if (setting.key == "zookeeper.connect") origin = setting.origin;
  }
  if (origin.empty()) return;
  draft.Refuse(
      origin,
      "Dohle does not use ZooKeeper. Remove zookeeper.connect, which is enough for a single broker. For "
      "several brokers, also set process.roles, controller.quorum.voters and a controller listener.");
}

}  // namespace

Files FilesOf(env::FileSystem& file_system) {
  return {[&file_system](const std::string& path) { return file_system.ReadFileToString(path); },
          [&file_system](const std::string& path) { return file_system.List(path); }};
}

std::string JavaOptions(const server::Environment& environment) {
  std::string options;
  for (const std::string_view name : kJavaOptionVariables) {
    const auto found = environment.find(name);
    if (found != environment.end()) options += (options.empty() ? "" : " ") + found->second;
  }
  return options;
}

StatusOr<Adapted> Adapt(const Invocation& invocation) {
  const StatusOr<std::string> defaults = invocation.files.read(kImageDefaultsFile);
  Draft draft{.given = invocation,
              .variables = invocation.environment,
              .in_image = defaults.ok(),
              .image_defaults = defaults.value_or("")};
  draft.result.sources.environment = invocation.environment;
  draft.result.sources.overrides = invocation.overrides;
  DOHLE_RETURN_IF_ERROR(ChoosePropertiesFile(draft));
  for (const auto& [key, value] : invocation.overrides) draft.values[key] = value;
  TranslateVariables(draft);
  AddListeners(draft);
  AddClusterDefaults(draft);
  CheckZooKeeper(draft);
  AddCredentials(draft);
  CheckSecuritySettings(draft);
  if (!draft.in_image) return std::move(draft.result);

  CheckUnusedFiles(draft);
  PlaceData(draft);
  draft.result.permission_advice =
      "Give the container's user access to the volume, or run the container as the volume's owner (`user` in "
      "Compose, `fsGroup` in Kubernetes). The volumes of apache/kafka and cp-kafka belong to user 1000, and "
      "those of bitnami/kafka to user 1001.";
  if (invocation.files.read("/etc/kafka/docker/run").ok()) {
    const std::string id = draft.Value(draft.values.contains("node.id") ? "node.id" : "broker.id");
    draft.result.ready_message = fmt::format(
        "For tools that wait for Apache Kafka's messages: Transitioning from RECOVERY to RUNNING. "
        "[KafkaServer id={0}] started. [KafkaRaftServer nodeId={0}] Kafka Server started.",
        id.empty() ? "1" : id);
  }
  return std::move(draft.result);
}

}  // namespace dohle::container
