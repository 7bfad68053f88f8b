#include "tests/product/sandbox.h"

#include <csignal>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "broker/backup_command.h"
#include "broker/broker_process.h"
#include "broker/metadata/metadata_log.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/min_in_sync.h"
#include "lib/object_store/url.h"
#include "operator/api/quantity.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "tests/product/mounted_files.h"

namespace dohle::product {
namespace {

using CrashKind = env::SimNode::CrashKind;

// Returns the container in the list at `path` whose output goes to `log_file`, or null.
const k8s::Json* ContainerOfLog(const k8s::Json& pod, std::string_view path, const std::string& log_file) {
  for (const k8s::Json& container : k8s::FindList(pod, path)) {
    if (log_file.ends_with(fmt::format("_{}.log", k8s::FindString(container, "name")))) return &container;
  }
  return nullptr;
}

env::Task<void> CallAfter(env::Task<void> task, std::function<void()> action) {
  co_await std::move(task);
  action();
}

int32_t ConfiguredMinInSync(const metadata::MetadataImage& image, std::string_view topic) {
  for (const metadata::ConfigMap* settings :
       {&image.configs.Topic(topic), &image.configs.Find(metadata::ConfigResourceType::kBroker, "")}) {
    const auto found = settings->find("min.insync.replicas");
    if (found != settings->end()) return ParseNumber<int32_t>(found->second).value_or(1);
  }
  return 1;
}

}  // namespace

struct Sandbox::Program {
  MountedFiles* files = nullptr;
  env::Env* environment = nullptr;
  std::optional<ProcessConfig> config;
  std::unique_ptr<BrokerProcess> broker;
  std::function<env::Task<void>()> stop;  // It is null if the program can end at once.
  bool stopping = false;
};

Sandbox::Sandbox(const Surroundings& surroundings, const k8s::Json& pod, env::SimNode& machine,
                 env::SimNode& host)
    : surroundings_(surroundings),
      pod_(std::make_shared<const k8s::Json>(pod)),
      name_(k8s::NameOf(pod)),
      uid_(local::UidOf(pod)),
      node_(k8s::FindString(pod, "spec.nodeName")),
      machine_(machine),
      host_(host) {}

Sandbox::~Sandbox() = default;

int64_t Sandbox::MetadataOffset() const {
  if (!loaded() || program_->broker == nullptr) return -1;
  const metadata::MetadataLog* log = program_->broker->broker().metadata_log();
  return log == nullptr ? -1 : log->cache().Current()->provenance.last_contained_offset.value();
}

Placement Sandbox::ReadPlacement() const {
  Placement placement{.metadata_offset = MetadataOffset()};
  DOHLE_CHECK(placement.metadata_offset >= 0);
  const metadata::MetadataLog& log = *program_->broker->broker().metadata_log();
  for (const raft::Voter& voter : log.Describe().voter_set.voters) placement.voters.insert(voter.id());
  const metadata::ImagePtr image = log.cache().Current();
  for (const auto& [id, topic] : image->topics.by_id) {
    const int32_t configured = ConfiguredMinInSync(*image, topic.name);
    for (const auto& [index, state] : topic.partitions) {
      const int32_t established = kafka::CountEstablishedReplicas(state.replicas, state.adding_replicas);
      placement.partitions[fmt::format("{}-{}", topic.name, index.value())] = {
          {state.replicas.begin(), state.replicas.end()},
          {state.isr.begin(), state.isr.end()},
          established,
          kafka::EffectiveMinInSync(configured, established)};
    }
  }
  return placement;
}

void Sandbox::Launch(const std::shared_ptr<env::SimProcessState>& process) {
  env::SimWorld& sim = surroundings_.sim;
  const absl::Duration delay = absl::Milliseconds(sim.random().Between(50, 500));
  const k8s::Json* initializer = ContainerOfLog(*pod_, "spec.initContainers", process->spec.output_file);
  if (!process->spec.argv.front().ends_with("/dohle-broker")) {
    if (initializer != nullptr) sim.After(delay, [state = process.get()] { state->Exit({}); });
    return;
  }
  DOHLE_CHECK(!running());
  process_ = process;
  container_ = initializer != nullptr ? initializer
                                      : ContainerOfLog(*pod_, "spec.containers", process->spec.output_file);
  DOHLE_CHECK(container_ != nullptr);
  process->on_terminate = [this] { loaded() ? Terminate() : process_->Exit({0, SIGTERM}); };
  process->on_killed = [this] {
    if (!loaded()) return;
    surroundings_.note(fmt::format("The kubelet kills {}.", name_.name));
    // A node cannot crash while the kubelet's executor runs.
    host_.SetFrozen(true);
    surroundings_.sim.After(absl::ZeroDuration(), [this] { Unload(CrashKind::kProcess); });
  };
  sim.After(delay, [this, process] {
    if (process->running) Load();
  });
}

void Sandbox::Load() {
  DOHLE_CHECK(!loaded());
  if (!host_.running()) host_.Restart();
  auto files = std::make_unique<MountedFiles>(machine_.disk(), host_.env().clock);
  for (const auto& [path, volume] : mounts_) files->Mount(path, *volume->disk);
  ++runs_;
  program_ = std::make_unique<Program>();
  program_->files = files.get();
  program_->environment = &surroundings_.network.NewEnv(host_, std::move(files));
  const Status started = StartProgram();
  if (started.ok()) return;
  Unload(CrashKind::kProcess);
  Exit(ExitCodeOfError(started), started);
}

Status Sandbox::StartProgram() {
  const std::string image = k8s::FindString(*container_, "image");
  if (image.ends_with(":broken")) return FailedPreconditionError("the image {} is broken", image);
  env::Env& own = *program_->environment;
  env::Executor& executor = *own.executors.front();
  std::vector<const char*> arguments;
  for (const std::string& argument : process_->spec.argv) arguments.push_back(argument.c_str());
  DOHLE_ASSIGN_OR_RETURN(const CommandLine line,
                         ParseCommandLine({arguments.data() + 1, arguments.size() - 1}));
  if (line.command == CommandLine::Command::kAwaitFile) {
    env::Spawn(executor, CallAfter(AwaitFile(&own.file_system, line.awaited_file), [this] { Terminate(); }));
    return OkStatus();
  }
  server::Environment variables;
  for (const auto& [name, value] : process_->spec.environment) variables[name] = value;
  DOHLE_ASSIGN_OR_RETURN(program_->config, LoadProcessConfig(own.file_system, line, variables, ""));
  const object_store::Platform platform{variables, [this](const object_store::Url& url) {
                                          return surroundings_.bucket.NewClient(
                                              host_.name(), url.bucket + "/" + url.prefix);
                                        }};
  if (line.command == CommandLine::Command::kBackupPlan) {
    DOHLE_ASSIGN_OR_RETURN(program_->stop,
                           ServeBackupPlan(own, line.listen, program_->config->config, platform));
    return OkStatus();
  }
  if (line.command != CommandLine::Command::kServe)
    return InvalidArgumentError("the simulation cannot run this command in a Pod");
  server::BrokerConfig& config = program_->config->config.config;
  if (const auto limit = api::ParseQuantity(k8s::FindString(*container_, "resources.limits.memory")))
    FitIntoMemoryLimit(*limit, config);
  constexpr std::string_view kFormatTag = ":format-";
  if (const size_t tag = image.find(kFormatTag); tag != std::string::npos)
    config.max_format_level = ParseNumber<int16_t>(image.substr(tag + kFormatTag.size())).value_or(0);
  program_->broker =
      std::make_unique<BrokerProcess>(own, *std::move(program_->config), name_.name, [this] { Terminate(); });
  Broker& broker = program_->broker->broker();
  broker.SetPlatform(platform);
  program_->stop = [&broker] { return broker.StopAsync(); };
  env::Spawn(executor, program_->broker->Start());
  return OkStatus();
}

void Sandbox::Terminate() {
  if (!loaded() || std::exchange(program_->stopping, true)) return;
  // Spawn() could stop the broker within the call that reports its failure.
  env::Executor* executor = program_->environment->executors.front();
  executor->Post([this, executor] { env::Spawn(*executor, StopProgram(runs_)); });
}

env::Task<void> Sandbox::StopProgram(int run) {
  if (program_->stop) co_await program_->stop();
  surroundings_.sim.After(absl::ZeroDuration(), [this, run] {
    if (run == runs_ && loaded() && running()) Finish();
  });
}

void Sandbox::Finish() {
  const BrokerProcess::Ending ending =
      program_->broker != nullptr ? program_->broker->Finish() : BrokerProcess::Ending();
  Unload(CrashKind::kProcess);
  if (ending.delay > absl::ZeroDuration()) {
    surroundings_.sim.After(ending.delay, [process = process_] {
      if (process->running) process->Exit({});
    });
    return;
  }
  ending.restarts ? Load() : Exit(ending.exit_code, ending.failure);
}

void Sandbox::Unload(CrashKind kind) {
  if (!loaded()) return;
  program_->files->Kill();
  host_.Crash(kind);
  program_.reset();
  for (const std::function<void()>& action : std::exchange(when_ended_, {})) action();
}

void Sandbox::Exit(int code, const Status& failure) {
  if (!failure.ok()) {
    surroundings_.note(fmt::format("{} exits with code {}: {}", name_.name, code, Message(failure)));
    // The kubelet takes the termination message from the end of the log.
    env::FileSystem& files = machine_.env().file_system;
    const std::string& path = process_->spec.output_file;
    const std::string before = files.ReadFileToString(path).value_or("");
    DOHLE_CHECK(
        files.WriteFileAtomically(path, fmt::format("{}dohle-broker: {}\n", before, Message(failure))).ok());
  }
  process_->Exit({code, 0});
}

void Sandbox::Kill(CrashKind kind) {
  Unload(kind);
  if (running()) process_->Exit({0, SIGKILL});
  if (kind != CrashKind::kPower) return;
  surroundings_.sim.network().SetHostUp(host_.name(), false);
  for (const auto& [path, volume] : mounts_) volume->disk->LoseUnsynced();
}

}  // namespace dohle::product
