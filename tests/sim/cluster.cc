#include "tests/sim/cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_join.h"
#include "broker/metadata/format.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/sim/run_in_world.h"

namespace dohle::sim {
namespace {

constexpr uint16_t kControllerPort = 9093;

env::Task<void> StopBroker(Broker* broker, std::shared_ptr<bool> over) {
  co_await broker->StopAsync();
  *over = true;
}

// Returns the directory id of the node's original disk.
DirectoryId FirstDirectory(size_t i) { return DirectoryId(0x51u, 0x1000u + i); }

env::Task<void> StartBroker(Broker* broker, std::shared_ptr<std::optional<Status>> outcome) {
  outcome->emplace(co_await broker->Start());
}

}  // namespace

Cluster::Cluster(env::SimWorld& world, ClusterOptions options)
    : world_(world), options_(options), bucket_(options.bucket) {
  if (options.object_storage && !bucket_) bucket_ = std::make_shared<object_store::SimBucket>(world);
  for (int i = 0; i < options.nodes; ++i) {
    Member member;
    // The second node has a single event loop, which is the default on two cores.
    member.node = &world.AddNode(fmt::format("{}-{}", options.name, i + 1), i == 1 ? 1 : 2);
    nodes_.push_back(std::move(member));
  }
}

std::vector<env::Endpoint> Cluster::endpoints() const {
  std::vector<env::Endpoint> endpoints;
  for (size_t i = 0; i < size(); ++i) endpoints.push_back({host(i), 9092});
  return endpoints;
}

std::vector<env::Endpoint> Cluster::controller_endpoints() const {
  std::vector<env::Endpoint> endpoints;
  for (size_t i = 0; size() > 1 && i < controllers(); ++i) endpoints.push_back({host(i), kControllerPort});
  return endpoints;
}

size_t Cluster::controllers() const {
  const auto some = static_cast<size_t>(options_.controllers);
  return some == 0 ? size() : std::min(some, size());
}

ClusterOptions WithPingsForMostSeeds(ClusterOptions options, uint64_t seed) {
  for (int i = 0; seed % 8 == 0 && i < options.nodes; ++i)
    options.without_pings.insert(static_cast<size_t>(i));
  return options;
}

size_t Cluster::running_count() const {
  size_t count = 0;
  for (size_t i = 0; i < size(); ++i) count += running(i) ? 1 : 0;
  return count;
}

Cluster::~Cluster() {
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (running(i)) Crash(i, env::SimNode::CrashKind::kProcess);
  }
}

void Cluster::AddQuorum(size_t i, server::ConfigMap* properties) const {
  server::ConfigMap& config = *properties;
  config["process.roles"] = is_controller(i) ? "broker,controller" : "broker";
  config["listeners"] = fmt::format("PLAINTEXT://:9092{}", is_controller(i) ? ",CONTROLLER://:9093" : "");
  config["advertised.listeners"] =
      fmt::format("PLAINTEXT://{0}:9092{1}", host(i),
                  is_controller(i) ? fmt::format(",CONTROLLER://{}:{}", host(i), kControllerPort) : "");
  config["controller.listener.names"] = "CONTROLLER";
  config["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT";
  std::vector<std::string> quorum;
  std::vector<std::string> founders;
  for (size_t n = 0; n < controllers(); ++n) {
    const std::string endpoint = fmt::format("{}:{}", host(n), kControllerPort);
    quorum.push_back(options_.dynamic_quorum ? endpoint : fmt::format("{}@{}", n + 1, endpoint));
    founders.push_back(fmt::format("{}@{}:{}", n + 1, endpoint, ToString(FirstDirectory(n))));
  }
  if (options_.auto_format) config["dohle.cluster.id"] = options_.cluster_id;
  if (options_.auto_format && options_.dynamic_quorum && options_.initial_controllers)
    config["dohle.initial.controllers"] = absl::StrJoin(founders, ",");
  config[options_.dynamic_quorum ? "controller.quorum.bootstrap.servers" : "controller.quorum.voters"] =
      absl::StrJoin(quorum, ",");
  const size_t replicas = std::min<size_t>(3, size());
  config["default.replication.factor"] = fmt::format("{}", replicas);
  config["offsets.topic.replication.factor"] = fmt::format("{}", replicas);
  config["min.insync.replicas"] = "2";
  config["replica.lag.time.max.ms"] = "5000";
  if (options_.small_fetches) config["replica.fetch.response.max.bytes"] = "300";
  if (!options_.long_idle_intervals) return;
  config["replica.fetch.wait.max.ms"] = "3000";
  config["metadata.max.idle.interval.ms"] = "5000";
}

server::LoadedConfig Cluster::Config(size_t i) {
  // The configuration is cached, because simulated nodes restart very often.
  std::optional<server::LoadedConfig>& known = nodes_[i].config;
  if (!known) known = ReadConfig(i);
  return *known;
}

server::LoadedConfig Cluster::ReadConfig(size_t i) const {
  server::ConfigMap properties;
  properties["node.id"] = fmt::format("{}", i + 1);
  properties["log.dirs"] = "/data";
  properties["listeners"] = "PLAINTEXT://:9092";
  properties["metrics.port"] = "-1";
  properties["num.partitions"] = "2";
  properties["auto.create.topics.enable"] = "false";
  properties["offsets.topic.num.partitions"] = "2";
  properties["group.initial.rebalance.delay.ms"] = "100";
  properties["log.roll.ms"] = fmt::format("{}", options_.roll_ms);
  properties["metadata.log.max.record.bytes.between.snapshots"] = fmt::format("{}", options_.snapshot_bytes);
  properties["log.flush.offset.checkpoint.interval.ms"] = "3000";
  properties["log.initial.task.delay.ms"] = "1000";
  properties["log.retention.check.interval.ms"] = "4000";
  properties["log.segment.delete.delay.ms"] = "1000";
  if (options_.flush_every_message) properties["log.flush.interval.messages"] = "1";
  if (options_.without_pings.contains(i)) properties["broker.session.timeout.ms"] = "9000";
  if (bucket_) properties["dohle.object.storage.url"] = "s3://simulated/archive";
  if (size() > 1) AddQuorum(i, &properties);
  for (const auto& [name, value] : options_.properties) properties[name] = value;
  StatusOr<server::LoadedConfig> config = server::LoadBrokerConfig(std::move(properties));
  if (!config.ok()) log::Error("sim", "{}", Message(config.status()));
  DOHLE_CHECK(config.ok());
  return std::move(*config);
}

// Formats the disk with the shared cluster id, as an administrator does before the first start.
void Cluster::Format(size_t i) {
  metadata::FormatOptions options;
  options.cluster_id = options_.cluster_id;
  options.node_id = NodeId(static_cast<int32_t>(i + 1));
  options.log_dirs = {"/data"};
  options.metadata_log_dir = "/data";
  if (options_.dynamic_quorum && is_controller(i) && nodes_[i].disks_lost == 0) {
    for (size_t n = 0; n < controllers(); ++n) {
      const NodeId id(static_cast<int32_t>(n + 1));
      options.initial_controllers.voters.push_back(
          {{id, FirstDirectory(n)}, {{"CONTROLLER", host(n), kControllerPort}}, 0, 1});
    }
  }
  env::Env& env = nodes_[i].node->env();
  const auto formatted = metadata::FormatStorage(env.file_system, env.random, env.clock, options);
  if (!formatted.ok()) log::Error("sim", "{}", Message(formatted.status()));
  DOHLE_CHECK(formatted.ok());
}

void Cluster::Start(size_t i) {
  Member& member = nodes_[i];
  DOHLE_CHECK(member.broker == nullptr);
  if (member.condemned) LoseDisk(i);
  if (!member.node->running()) member.node->Restart();
  env::Env& env = member.node->env();
  if (size() > 1 && !options_.auto_format && !std::exchange(member.formatted, true)) Format(i);
  member.failed = std::make_shared<bool>(false);
  server::LoadedConfig config = Config(i);
  config.config.max_format_level = member.max_format_level;
  member.broker = std::make_unique<Broker>(env, std::move(config), member.node->name(),
                                           [failed = member.failed](const Status&) { *failed = true; });
  if (bucket_) member.broker->SetObjectStore(bucket_->NewClient(host(i)));
  if (options_.restore_bucket) member.broker->SetRestoreStore(options_.restore_bucket->NewClient(host(i)));
  member.start_at.reset();
  member.started.reset();
  member.outcome = std::make_shared<std::optional<Status>>();
  env::Spawn(*env.executors.front(), StartBroker(member.broker.get(), member.outcome));
}

void Cluster::Crash(size_t i, env::SimNode::CrashKind crash_kind) {
  Member& member = nodes_[i];
  member.node->Crash(crash_kind);
  member.broker.reset();
  member.started.reset();
  member.outcome.reset();
  member.stop.reset();
  member.start_at.reset();
}

void Cluster::RestartCleanly(size_t i, absl::Duration down) {
  Member& member = nodes_[i];
  if (member.broker == nullptr || member.stop) return;
  member.stop = Stop{std::make_shared<bool>(false), world_.now(), down};
  env::Spawn(*member.node->env().executors.front(), StopBroker(member.broker.get(), member.stop->over));
}

void Cluster::ScheduleDiskReplacement(size_t i) {
  DOHLE_CHECK(replaceable(i));
  nodes_[i].condemned = true;
}

bool Cluster::AnyDiskCondemned() const { return std::ranges::any_of(nodes_, &Member::condemned); }

void Cluster::LoseDisk(size_t i) {
  Member& member = nodes_[i];
  member.node->disk().Replace();
  member.condemned = false;
  member.formatted = false;
  ++member.disks_lost;
}

void Cluster::SuperviseOne(size_t i) {
  Member& member = nodes_[i];
  if (member.broker != nullptr && *member.failed) RestartCleanly(i, options_.restart_delay);
  if (member.stop) {
    longest_stop_ = std::max(longest_stop_, world_.now() - member.stop->asked_at);
    if (!*member.stop->over) return;
    const absl::Duration down = member.stop->down;
    Crash(i, env::SimNode::CrashKind::kProcess);
    member.start_at = world_.now() + down;
  }
  if (member.start_at && world_.now() >= *member.start_at) Start(i);
  if (member.broker == nullptr || member.started || !member.outcome->has_value()) return;
  member.started = **member.outcome;
  if (member.started->ok()) return;
  log::Info("sim", "Node {} failed to start: {}", member.node->name(), Message(*member.started));
  Crash(i, env::SimNode::CrashKind::kProcess);
  member.start_at = world_.now() + options_.restart_delay;
  if (options_.restart_delay == absl::ZeroDuration()) Start(i);
}

void Cluster::Supervise() {
  for (size_t i = 0; i < nodes_.size(); ++i) SuperviseOne(i);
  if (watch_) watch_();
}

bool Cluster::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  const env::MonotonicTime end = world_.now() + limit;
  while (!done() && world_.now() < end) {
    const env::MonotonicTime slice = world_.now() + absl::Milliseconds(200);
    // RunUntil() stops the clock at the last event, so the rest of the slice is run separately.
    if (!world_.RunUntil(done, slice - world_.now())) world_.RunFor(slice - world_.now());
    Supervise();
  }
  return done();
}

Status Cluster::Retry(env::Executor& executor, const std::function<env::Task<Status>()>& attempt,
                      absl::Duration limit) {
  constexpr int kMaxAttempts = 150;
  const env::MonotonicTime end = world_.now() + limit;
  for (;;) {
    const env::Outcome<Status> result = env::Begin(executor, attempt());
    // Every request has a timeout, so an attempt always ends.
    DOHLE_CHECK(RunUntil([&result] { return result->has_value(); }, absl::Hours(1)));
    if ((*result)->ok() || world_.now() >= end) return **result;
    RunUntil([] { return false; }, limit / kMaxAttempts);
  }
}

}  // namespace dohle::sim
