#include "tests/product/world.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/env/run_and_wait.h"
#include "lib/http/http_client.h"
#include "operator/api/cluster.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"
#include "operator/local/yaml_document.h"
#include "tests/product/control_plane.h"
#include "tests/product/faults.h"
#include "tests/product/tool.h"

namespace dohle::product {
namespace {

constexpr uint16_t kClientPort = 9092;

std::string ConditionSummary(const k8s::Json& condition) {
  return fmt::format("{}={} {}", k8s::FindString(condition, "type"), k8s::FindString(condition, "status"),
                     k8s::FindString(condition, "reason"));
}

}  // namespace

bool IsPartOf(std::string_view name, std::string_view cluster) {
  if (name.starts_with("data-")) name.remove_prefix(std::string_view("data-").size());
  return name.starts_with(cluster) && (name.size() == cluster.size() || name[cluster.size()] == '-');
}

// The members are destroyed in reverse order, and each one first crashes the nodes that use it.
struct World::Parts {
  struct Client {
    env::SimNode* node = nullptr;
    env::Env* environment = nullptr;
  };

  explicit Parts(uint64_t seed) : sim(seed) {}

  void Note(std::string_view text);
  void OnChange(const Object& before, const Object& after);
  void NoteEvent(const k8s::Json& object);
  void NoteConditions(const std::string& subject, const Object& before, const k8s::Json& after);

  env::SimWorld sim;
  std::vector<std::string> history;
  std::function<void(const std::string&)> on_note;
  std::vector<std::function<void(const Fault&, bool)>> fault_observers;
  std::function<bool(const Fault&)> fault_filter;
  std::vector<Event> events;
  std::vector<absl::Duration> timeouts_after_faults;
  Status failure;
  object_store::SimBucket bucket{sim};
  ApiServer api{sim};
  Network network{sim, api, bucket};
  const Surroundings surroundings{sim, api, network, bucket, [this](std::string_view text) { Note(text); }};
  Machines machines{surroundings};
  ControlPlane control_plane{surroundings, machines};
  OperatorProcess process{surroundings};
  Faults faults{surroundings, machines, process};
  std::map<std::string, Client> clients;
  env::SimNode& workstation = sim.AddNode("workstation");
};

void World::Parts::Note(std::string_view text) {
  const int64_t ms = absl::ToInt64Milliseconds(sim.now().since_origin());
  history.push_back(fmt::format("{:3}:{:02}.{:03} {}", ms / 60'000, ms / 1000 % 60, ms % 1000, text));
  std::ranges::replace(history.back(), '\n', ' ');
  if (on_note) on_note(history.back());
}

void World::Parts::OnChange(const Object& before, const Object& after) {
  const k8s::Json& object = after != nullptr ? *after : *before;
  const std::string kind = k8s::FindString(object, "kind");
  if (kind == "Event" && after != nullptr) return NoteEvent(object);
  const bool is_ours = kind == "Cluster" || kind == "Topic" || kind == "User";
  if (!is_ours && kind != "Pod" && kind != "PersistentVolumeClaim" && kind != "Node") return;
  const std::string subject = fmt::format("{}/{}", kind, k8s::NameOf(object).name);
  if (after == nullptr) return Note(subject + " is gone.");
  if (before != nullptr && local::IsDeleting(*after) && !local::IsDeleting(*before))
    return Note(subject + " is being deleted.");
  if (is_ours) return NoteConditions(subject, before, *after);
  if (before == nullptr || (kind == "Node" && k8s::ReadyStatus(*before).empty())) return;
  const bool ready = k8s::ReadyStatus(*after) == "True";
  if (ready == (k8s::ReadyStatus(*before) == "True") || local::IsDeleting(*after)) return;
  const std::string node = k8s::FindString(*after, "spec.nodeName");
  Note(fmt::format("{} is {}ready{}.", subject, ready ? "" : "not ", node.empty() ? "" : " on " + node));
}

void World::Parts::NoteEvent(const k8s::Json& object) {
  events.push_back(
      {sim.now().since_origin(), k8s::FindString(object, "type") == "Warning",
       k8s::FindString(object, "regarding.kind") + "/" + k8s::FindString(object, "regarding.name"),
       k8s::FindString(object, "reason"), k8s::FindString(object, "note")});
  const Event& event = events.back();
  Note(fmt::format("{} {} {}: {}", event.regarding, event.warning ? "warning" : "event", event.reason,
                   event.note));
}

void World::Parts::NoteConditions(const std::string& subject, const Object& before, const k8s::Json& after) {
  std::vector<std::string> known;
  if (before != nullptr) {
    for (const k8s::Json& condition : k8s::FindList(*before, "status.conditions"))
      known.push_back(ConditionSummary(condition));
  }
  for (const k8s::Json& condition : k8s::FindList(after, "status.conditions")) {
    const std::string summary = ConditionSummary(condition);
    if (std::ranges::count(known, summary) == 0)
      Note(fmt::format("{} {}: {}", subject, summary, k8s::FindString(condition, "message")));
  }
}

World::World(uint64_t seed) : parts_(std::make_unique<Parts>(seed)) {
  parts_->network.note = [this](const std::string& text) {
    Note(text);
    parts_->timeouts_after_faults.push_back(now());
  };
  parts_->workstation.Crash(env::SimNode::CrashKind::kProcess);
  OnChange(
      [parts = parts_.get()](const Object& before, const Object& after) { parts->OnChange(before, after); });
}

World::~World() {
  StopClients();
  parts_->on_note = nullptr;
  // A process that ends while it is frozen would otherwise notify the destroyed faults.
  for (Sandbox* sandbox : parts_->machines.sandboxes()) sandbox->Kill(env::SimNode::CrashKind::kProcess);
}

env::SimWorld& World::sim() { return parts_->sim; }

absl::Duration World::now() const { return parts_->sim.now().since_origin(); }

Status World::SetClock(std::string_view machine, absl::Duration offset) {
  if (machine == "operator") {
    parts_->process.node().SetWallClock(offset);
  } else if (machine == "api") {
    parts_->api.node().SetWallClock(offset);
  } else if (Machine* node = parts_->machines.Find(machine)) {
    parts_->machines.SetClock(*node, offset);
  } else {
    return MakeStatus(StatusCode::kNotFound, "there is no machine {}", machine);
  }
  return OkStatus();
}

absl::Duration World::MinNodeClockOffset() const {
  return std::ranges::min_element(parts_->machines.all(), {}, &Machine::clock_offset)->clock_offset;
}

void World::RunFor(absl::Duration duration) {
  const absl::Duration end = now() + duration;
  do {
    parts_->sim.RunFor(std::min(end - now(), absl::Milliseconds(100)));
  } while (now() < end && failure().ok());
}

bool World::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  const absl::Duration end = now() + limit;
  while (failure().ok()) {
    if (done()) return true;
    if (now() >= end) break;
    RunFor(std::min(end - now(), absl::Milliseconds(100)));
  }
  return false;
}

void World::Every(absl::Duration interval, std::function<void()> observer) {
  parts_->sim.After(interval, [this, interval, observer = std::move(observer)]() mutable {
    observer();
    Every(interval, std::move(observer));
  });
}

void World::Note(std::string_view text) { parts_->Note(text); }

const std::vector<std::string>& World::history() const { return parts_->history; }

void World::OnNote(std::function<void(const std::string& line)> observer) {
  parts_->on_note = std::move(observer);
}

ServiceRoutes& World::routes() { return parts_->network.routes(); }
std::string World::CurrentHost() const { return parts_->network.CurrentHost(); }

void World::Fail(std::string_view message) {
  if (!failure().ok()) return;
  Note(fmt::format("FAILED: {}", message));
  parts_->failure = MakeStatus(StatusCode::kInternal, "{}", message);
}

const Status& World::failure() const { return parts_->failure; }

Status World::Apply(std::string_view yaml) {
  std::vector<local::YamlDocument> documents;
  std::vector<local::YamlError> errors;
  // Without the separator, YAML that begins with a brace would count as JSON.
  local::ParseYaml(fmt::format("---\n{}", yaml), &documents, &errors);
  if (!errors.empty()) return InvalidArgumentError("the YAML is invalid: {}", errors.front().message);
  if (documents.empty()) return InvalidArgumentError("the YAML contains no object");
  for (const local::YamlDocument& document : documents)
    DOHLE_RETURN_IF_ERROR(parts_->api.Apply(*document.value));
  return OkStatus();
}

Status World::Patch(std::string_view kind, std::string_view name, std::string_view yaml) {
  DOHLE_ASSIGN_OR_RETURN(const k8s::Resource resource, ResourceOfKind(kind));
  DOHLE_ASSIGN_OR_RETURN(k8s::Json patch, ParseYamlValue(yaml));
  return parts_->api.Patch(resource, QualifiedName(resource, name), std::move(patch));
}

Status World::Delete(std::string_view kind, std::string_view name, bool force) {
  DOHLE_ASSIGN_OR_RETURN(const k8s::Resource resource, ResourceOfKind(kind));
  return parts_->api.Delete(resource, QualifiedName(resource, name), force);
}

Object World::Get(std::string_view kind, std::string_view name) const {
  const StatusOr<k8s::Resource> resource = ResourceOfKind(kind);
  return resource.ok() ? parts_->api.Get(*resource, QualifiedName(*resource, name)) : nullptr;
}

std::vector<Object> World::List(std::string_view kind) const {
  const StatusOr<k8s::Resource> resource = ResourceOfKind(kind);
  return resource.ok() ? parts_->api.List(*resource) : std::vector<Object>();
}

void World::OnChange(std::function<void(const Object& before, const Object& after)> observer) {
  parts_->api.OnChange(std::move(observer));
}

const std::vector<Event>& World::events() const { return parts_->events; }

local::ApiStore& World::store() { return parts_->api.store(); }

Placement World::PlacementOf(std::string_view cluster) const {
  const Sandbox* newest = nullptr;
  for (const Sandbox* sandbox : parts_->machines.sandboxes()) {
    if (IsPartOf(sandbox->name().name, cluster) &&
        sandbox->MetadataOffset() > (newest == nullptr ? -1 : newest->MetadataOffset()))
      newest = sandbox;
  }
  return newest == nullptr ? Placement() : newest->ReadPlacement();
}

tests::FaultyClient& World::operator_client() { return parts_->process.client(); }

resources::Options& World::operator_options() { return parts_->process.options(); }

env::Env& World::ClientEnv(const std::string& name) {
  Parts::Client& client = parts_->clients[name];
  if (client.node == nullptr) {
    client.node = &parts_->sim.AddNode("client-" + name);
    parts_->network.AddHost({client.node->name(), name});
  }
  if (!client.node->running()) client.node->Restart();
  if (client.environment == nullptr) client.environment = &parts_->network.NewEnv(*client.node);
  return *client.environment;
}

void World::StopClients() {
  for (auto& [name, client] : parts_->clients) {
    if (client.node->running()) client.node->Crash(env::SimNode::CrashKind::kProcess);
    client.environment = nullptr;
  }
}

std::vector<env::Endpoint> World::Bootstrap(std::string_view cluster) const {
  const k8s::ObjectName name = QualifiedName(k8s::kClusters, cluster);
  return {{fmt::format("{}-bootstrap.{}.svc", name.name, name.ns), kClientPort}};
}

env::Endpoint World::MetricsEndpoint(std::string_view target) const {
  if (target == "operator") return parts_->process.metrics();
  const Sandbox* sandbox = parts_->machines.FindSandbox(target);
  return {sandbox == nullptr ? std::string(target) : sandbox->host().name(),
          static_cast<uint16_t>(api::kMetricsPort)};
}

StatusOr<std::string> World::Scrape(std::string_view target, const std::string& path) {
  env::Env& own = parts_->api.node().env();
  env::Executor& executor = *own.executors.front();
  const http::HttpGetOptions options{.timeout = absl::Seconds(10), .max_body_bytes = size_t{64} << 20};
  DOHLE_ASSIGN_OR_RETURN(http::HttpClientResponse response,
                         env::RunAndWait(executor, http::HttpGet(own.transport, executor,
                                                                 MetricsEndpoint(target), path, options)));
  if (response.status != 200)
    return UnavailableError("{} responds with the status {}", target, response.status);
  return std::move(response.body);
}

CommandResult World::RunCommand(const std::vector<std::string>& words) {
  const ptrdiff_t skipped = !words.empty() && words.front() == "kubectl" ? 2 : 1;
  if (std::ssize(words) < skipped || words[static_cast<size_t>(skipped - 1)] != "dohle")
    return {127, "The simulation can only run `dohle` and `kubectl dohle`."};
  return RunTool(parts_->surroundings, parts_->workstation, {words.begin() + skipped, words.end()});
}

object_store::SimBucket& World::bucket() { return parts_->bucket; }

const std::vector<std::shared_ptr<Volume>>& World::volumes() const { return parts_->machines.volumes(); }

std::vector<std::shared_ptr<Volume>> World::VolumesOf(std::string_view target) const {
  return parts_->machines.VolumesOf(target);
}

void World::OnVolumeLoss(std::function<void(const Volume& volume, bool by_fault)> observer) {
  parts_->machines.AddLossObserver(std::move(observer));
}

StatusOr<size_t> World::Inject(const Fault& fault) {
  if (parts_->fault_filter && !parts_->fault_filter(fault))
    return FailedPreconditionError("the scenario allows no further fault of the kind {}", NameOf(fault.kind));
  for (const auto& observer : parts_->fault_observers) observer(fault, /*done=*/false);
  StatusOr<size_t> index = parts_->faults.Inject(fault);
  for (const auto& observer : parts_->fault_observers) observer(fault, /*done=*/true);
  return index;
}

void World::SetFaultFilter(std::function<bool(const Fault& fault)> allows) {
  parts_->fault_filter = std::move(allows);
}

std::vector<std::shared_ptr<Volume>> World::VolumesDamagedBy(const Fault& fault) const {
  return parts_->faults.VolumesDamagedBy(fault);
}

void World::OnFault(std::function<void(const Fault& fault, bool done)> observer) {
  parts_->fault_observers.push_back(std::move(observer));
}

void World::End(size_t fault) { parts_->faults.End(fault); }

void World::EndAll() {
  for (size_t i = 0; i < faults().size(); ++i) End(i);
}

const std::vector<FaultRecord>& World::faults() const { return parts_->faults.records(); }
const std::vector<absl::Duration>& World::timeouts_after_faults() const {
  return parts_->timeouts_after_faults;
}

}  // namespace dohle::product
