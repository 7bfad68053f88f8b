#include "tests/product/faults.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "lib/base/parse_number.h"
#include "lib/env/sim/sim_inode.h"
#include "tests/product/script.h"

namespace dohle::product {
namespace {

enum class Victim { kNone, kProcess, kPod, kNode, kVolume, kHost };

struct FaultRow {
  std::string_view name;
  Victim victim;
  int default_percent = 0;  // It is 0 if the fault has no percentage.
};

// The rows are in the order of FaultKind.
constexpr FaultRow kFaultRows[] = {
    {"crash", Victim::kProcess},
    {"delete-pod", Victim::kPod},
    {"delete-claim", Victim::kVolume},
    {"empty-disk", Victim::kVolume},
    {"remove-files", Victim::kVolume},
    {"corrupt-files", Victim::kVolume},
    {"lose-node", Victim::kNode},
    {"restart-operator", Victim::kNone},
    {"remove-objects", Victim::kNone},
    {"truncate-objects", Victim::kNone},
    {"corrupt-objects", Victim::kNone},
    {"power-cut", Victim::kNode},
    {"stop-kubelet", Victim::kNode},
    {"freeze", Victim::kProcess},
    {"full-disk", Victim::kVolume, 100},
    {"slow-disk", Victim::kProcess},
    {"starve", Victim::kHost},
    {"fail-disk", Victim::kVolume},
    {"isolate", Victim::kHost},
    {"cut", Victim::kHost},
    {"lossy", Victim::kHost, 30},
    {"api-outage", Victim::kNone},
    {"api-errors", Victim::kNone, 10},
    {"bucket-outage", Victim::kNone},
    {"bucket-errors", Victim::kNone, 10},
    {"stop-operator", Victim::kNone},
};
static_assert(std::size(kFaultRows) == static_cast<size_t>(FaultKind::kStopOperator) + 1);

const FaultRow& RowOfFault(FaultKind kind) { return kFaultRows[static_cast<size_t>(kind)]; }

std::string FaultText(const Fault& fault) {
  std::string text(NameOf(fault.kind));
  for (const std::string& word : {fault.target, fault.argument}) text += word.empty() ? "" : " " + word;
  return text;
}

// Visits all paths below `directory`, which is at `path`, with the parents first.
void VisitPaths(const env::SimInode& directory, const std::string& path,
                const std::function<void(const std::string&, const env::SimInode&)>& visit) {
  for (const auto& [name, inode] : directory.entries()) {
    visit(path + "/" + name, *inode);
    VisitPaths(*inode, path + "/" + name, visit);
  }
}

// Returns whether anything has matched.
bool RemovePaths(env::SimDisk& disk, std::string_view pattern) {
  std::vector<std::string> paths;
  VisitPaths(*disk.Find("/").value(), "", [&](const std::string& path, const env::SimInode&) {
    if (env::MatchesPattern(pattern, path)) paths.push_back(path);
  });
  for (const std::string& path : paths) DOHLE_CHECK(disk.Remove(path, /*recursively=*/true).ok());
  if (!paths.empty()) disk.SyncAll();
  return !paths.empty();
}

}  // namespace

std::string_view NameOf(FaultKind kind) { return RowOfFault(kind).name; }

bool Lasts(FaultKind kind) { return kind >= FaultKind::kPowerCut; }

std::map<std::string, std::string_view> FilesOf(env::SimDisk& disk, std::string_view pattern) {
  std::map<std::string, std::string_view> files;
  VisitPaths(*disk.Find("/").value(), "", [&](const std::string& path, const env::SimInode& inode) {
    if (!inode.is_directory() && env::MatchesPattern(pattern, path)) files[path] = inode.content();
  });
  return files;
}

StatusOr<Faults::Effect> Faults::Resolve(const Fault& fault) {
  const FaultRow& row = RowOfFault(fault.kind);
  Effect effect{.fault = fault};
  bool found = true;
  switch (row.victim) {
    case Victim::kNone:
      break;
    case Victim::kProcess:
      effect.sandbox = machines_.FindSandbox(fault.target);
      found = effect.sandbox != nullptr && effect.sandbox->loaded();
      break;
    case Victim::kPod:
      found = surroundings_.api.Get(k8s::kPods, QualifiedName(k8s::kPods, fault.target)) != nullptr;
      break;
    case Victim::kNode:
      effect.machine = machines_.Find(fault.target);
      found = effect.machine != nullptr;
      break;
    case Victim::kVolume:
      effect.volumes = machines_.VolumesOf(fault.target);
      found = !effect.volumes.empty();
      break;
    case Victim::kHost:
      found = surroundings_.network.Knows(fault.target) &&
              (fault.kind != FaultKind::kCut || surroundings_.network.Knows(fault.argument));
      break;
  }
  if (fault.kind == FaultKind::kPowerCut || fault.kind == FaultKind::kStopKubelet ||
      fault.kind == FaultKind::kIsolate)
    found = found || std::ranges::count(machines_.all(), fault.target, &Machine::zone) > 0;
  if (!found)
    return MakeStatus(StatusCode::kNotFound, "the target of `{}` does not exist or run", FaultText(fault));
  if (row.default_percent > 0) {
    const int percent =
        fault.argument.empty() ? row.default_percent : ParseNumber<int>(fault.argument).value_or(0);
    if (percent < 1 || percent > 100) return InvalidArgumentError("{} is not a percentage", fault.argument);
    effect.share = percent / 100.0;
  }
  if (fault.kind == FaultKind::kSlowDisk) {
    DOHLE_ASSIGN_OR_RETURN(effect.delay, ParseTime(fault.argument.empty() ? "500ms" : fault.argument));
  }
  if (fault.kind == FaultKind::kStarve) {
    DOHLE_ASSIGN_OR_RETURN(const absl::Duration step,
                           ParseTime(fault.argument.empty() ? "1ms" : fault.argument));
    effect.processor = std::make_shared<env::SimProcessor>(env::SimProcessor{step});
  }
  return effect;
}

StatusOr<size_t> Faults::Inject(const Fault& fault) {
  DOHLE_ASSIGN_OR_RETURN(const Effect effect, Resolve(fault));
  const bool lasts = Lasts(fault.kind);
  if (!lasts) DOHLE_RETURN_IF_ERROR(Strike(effect));
  const std::string place = effect.machine == nullptr ? "" : fmt::format(" ({})", effect.machine->name);
  surroundings_.note(fmt::format("Fault: {}{}", FaultText(fault), place));
  const absl::Duration now = surroundings_.sim.now().since_origin();
  const size_t index = records_.size();
  records_.push_back({fault, now, lasts ? std::nullopt : std::optional(now)});
  effects_.push_back(effect);
  if (fault.kind == FaultKind::kFreeze) effect.sandbox->WhenEnded([this, index] { End(index); });
  if (lasts) Refresh(effect);
  return index;
}

std::vector<std::shared_ptr<Volume>> Faults::VolumesDamagedBy(const Fault& fault) const {
  using enum FaultKind;
  const FaultKind kind = fault.kind;
  if (kind == kDeleteClaim || kind == kEmptyDisk || kind == kRemoveFiles || kind == kCorruptFiles ||
      kind == kFailDisk)
    return machines_.VolumesOf(fault.target);
  if (kind != kPowerCut && kind != kLoseNode) return {};
  const Machine* named = machines_.Find(fault.target);
  std::vector<std::shared_ptr<Volume>> volumes;
  for (const std::shared_ptr<Volume>& volume : machines_.volumes()) {
    const Sandbox* user = machines_.UserOf(*volume);
    const Machine* machine = machines_.Find(user == nullptr ? volume->node : user->node());
    if (!volume->destroyed && machine != nullptr && (machine == named || machine->zone == fault.target))
      volumes.push_back(volume);
  }
  return volumes;
}

void Faults::End(size_t index) {
  if (records_[index].ended) return;
  records_[index].ended = surroundings_.sim.now().since_origin();
  surroundings_.note("End of the fault: " + FaultText(records_[index].fault));
  Refresh(effects_[index]);
}

Status Faults::Strike(const Effect& effect) {
  const Fault& fault = effect.fault;
  const k8s::ObjectName name = QualifiedName(k8s::kPods, fault.target);
  switch (fault.kind) {
    case FaultKind::kCrash:
      effect.sandbox->Kill(env::SimNode::CrashKind::kProcess);
      return OkStatus();
    case FaultKind::kDeletePod:
      return surroundings_.api.Delete(k8s::kPods, name, fault.argument == "force");
    case FaultKind::kDeleteClaim:
      for (const std::shared_ptr<Volume>& volume : effect.volumes)
        DOHLE_RETURN_IF_ERROR(
            surroundings_.api.Delete(k8s::kPersistentVolumeClaims, {name.ns, volume->claim}, false));
      return OkStatus();
    case FaultKind::kEmptyDisk:
      for (const std::shared_ptr<Volume>& volume : effect.volumes) {
        if (Sandbox* user = machines_.UserOf(*volume)) user->Kill(env::SimNode::CrashKind::kProcess);
        machines_.AnnounceLoss(*volume, /*by_fault=*/true);
        RemovePaths(*volume->disk, "*");
      }
      return OkStatus();
    case FaultKind::kLoseNode:
      for (const std::shared_ptr<Volume>& volume : machines_.volumes()) {
        if (volume->node != effect.machine->name) continue;
        machines_.AnnounceLoss(*volume, /*by_fault=*/true);
        volume->destroyed = true;
      }
      effect.machine->lost = true;
      RefreshMachines();
      return OkStatus();
    case FaultKind::kRestartOperator:
      operator_.Kill();
      return OkStatus();
    case FaultKind::kRemoveObjects:
    case FaultKind::kTruncateObjects:
    case FaultKind::kCorruptObjects:
      return DamageObjects(fault);
    default:
      return DamageFiles(effect);
  }
}

Status Faults::DamageFiles(const Effect& effect) {
  const std::string& pattern = effect.fault.argument;
  bool matched = false;
  for (const std::shared_ptr<Volume>& volume : effect.volumes) {
    if (effect.fault.kind == FaultKind::kRemoveFiles) {
      matched = RemovePaths(*volume->disk, pattern) || matched;
      continue;
    }
    for (const auto& [path, content] : FilesOf(*volume->disk, pattern)) {
      if (content.empty()) continue;
      matched |= volume->disk->Corrupt(path, surroundings_.sim.random().Below(content.size()));
      // A change of cached bytes would be corrupt memory, which is outside the fault model.
      (*volume->disk->Find(path))->evicted_bytes = content.size();
    }
  }
  return matched ? OkStatus() : MakeStatus(StatusCode::kNotFound, "no file matches \"{}\"", pattern);
}

Status Faults::DamageObjects(const Fault& fault) {
  const std::string& which = fault.argument;
  if (!which.empty() && which != "one" && which != "first" && which != "last")
    return InvalidArgumentError("{} is not one, first or last", which);
  std::map<std::string, std::string>& objects = surroundings_.bucket.objects();
  std::vector<std::string> keys;
  for (const auto& [key, content] : objects) {
    if (content.empty() || !env::MatchesPattern(fault.target, key)) continue;
    const bool same_directory = !keys.empty() && keys.back().starts_with(key.substr(0, key.rfind('/') + 1));
    if (same_directory && which == "last") keys.pop_back();
    if (!same_directory || which != "first") keys.push_back(key);
  }
  if (keys.empty()) return MakeStatus(StatusCode::kNotFound, "no object matches \"{}\"", fault.target);
  if (which == "one") keys = std::vector(1, keys[surroundings_.sim.random().Below(keys.size())]);
  for (const std::string& key : keys) {
    std::string& content = objects.at(key);
    const size_t at = surroundings_.sim.random().Below(content.size());
    if (fault.kind == FaultKind::kCorruptObjects) content[at] = static_cast<char>(~content[at]);
    if (fault.kind == FaultKind::kTruncateObjects) content.resize(at);
    if (fault.kind == FaultKind::kRemoveObjects) objects.erase(key);
  }
  return OkStatus();
}

std::vector<const Faults::Effect*> Faults::InEffect(FaultKind kind) const {
  std::vector<const Effect*> effects;
  for (size_t i = 0; i < records_.size(); ++i) {
    if (records_[i].fault.kind == kind && !records_[i].ended) effects.push_back(&effects_[i]);
  }
  return effects;
}

double Faults::LargestShare(FaultKind kind) const {
  double share = 0;
  for (const Effect* effect : InEffect(kind)) share = std::max(share, effect->share);
  return share;
}

void Faults::Refresh(const Effect& effect) {
  const FaultKind kind = effect.fault.kind;
  std::vector<const Effect*> alike = InEffect(kind);
  std::erase_if(alike, [&](const Effect* other) { return other->sandbox != effect.sandbox; });
  object_store::SimBucketFaults& bucket = surroundings_.bucket.faults();
  switch (kind) {
    case FaultKind::kFreeze:
      if (effect.sandbox->loaded() && effect.sandbox->running())
        effect.sandbox->host().SetFrozen(!alike.empty());
      return;
    case FaultKind::kSlowDisk:
      return effect.sandbox->host().SetBlockingDelay(
          absl::Microseconds(10), alike.empty() ? absl::Milliseconds(2) : alike.back()->delay);
    case FaultKind::kStarve: {
      Machines::Processors processors;
      for (const Effect* starved : alike) processors[starved->fault.target] = starved->processor;
      return machines_.SetProcessors(std::move(processors));
    }
    case FaultKind::kFullDisk:
    case FaultKind::kFailDisk:
      for (const std::shared_ptr<Volume>& volume : effect.volumes) RefreshVolume(volume, kind);
      return;
    case FaultKind::kIsolate:
    case FaultKind::kCut:
    case FaultKind::kLossy:
      RefreshNetwork();
      if (effect.fault.target == "operator") RefreshApi();
      return RefreshMachines();
    case FaultKind::kApiOutage:
    case FaultKind::kApiErrors:
      return RefreshApi();
    case FaultKind::kBucketOutage:
      bucket.outage = alike.empty() ? OkStatus() : UnavailableError("the bucket is unavailable");
      return;
    case FaultKind::kBucketErrors:
      bucket.error = LargestShare(kind) / 2;
      bucket.lost_response = bucket.late = LargestShare(kind) / 4;
      return;
    case FaultKind::kStopOperator:
      return operator_.SetWanted(alike.empty());
    default:
      return RefreshMachines();
  }
}

void Faults::RefreshVolume(const std::shared_ptr<Volume>& volume, FaultKind kind) {
  std::vector<const Effect*> effects = InEffect(kind);
  std::erase_if(effects,
                [&](const Effect* effect) { return std::ranges::count(effect->volumes, volume) == 0; });
  env::SimDisk& disk = *volume->disk;
  if (kind == FaultKind::kFailDisk) {
    disk.ClearFaults();
    if (!effects.empty()) disk.AddFault({});
    return;
  }
  const double share = effects.empty() ? 0 : effects.back()->share;
  const auto filled = static_cast<uint64_t>(static_cast<double>(disk.Space().total_bytes) * share);
  disk.set_foreign_bytes(filled - std::min(filled, disk.used_bytes()));
}

void Faults::RefreshMachines() {
  for (Machine& machine : machines_.all()) {
    const auto suffers = [&](FaultKind kind) {
      return std::ranges::any_of(InEffect(kind), [&](const Effect* effect) {
        return effect->machine == &machine || effect->fault.target == machine.name ||
               effect->fault.target == machine.zone;
      });
    };
    machines_.SetState(machine, !machine.lost && !suffers(FaultKind::kPowerCut),
                       !suffers(FaultKind::kStopKubelet) && !suffers(FaultKind::kIsolate));
  }
}

void Faults::RefreshNetwork() {
  std::vector<Network::Cut> cuts;
  for (const Effect* effect : InEffect(FaultKind::kIsolate)) {
    cuts.push_back({effect->fault.target, ""});
    for (const Machine& machine : machines_.all()) {
      if (machine.zone == effect->fault.target) cuts.push_back({machine.name, ""});
    }
  }
  for (const Effect* effect : InEffect(FaultKind::kCut))
    cuts.push_back({effect->fault.target, effect->fault.argument});
  surroundings_.network.SetCuts(std::move(cuts));
  std::map<std::string, double> losses;
  for (const Effect* effect : InEffect(FaultKind::kLossy)) losses[effect->fault.target] = effect->share;
  surroundings_.network.SetLosses(std::move(losses));
}

void Faults::RefreshApi() {
  const bool isolated = std::ranges::any_of(
      InEffect(FaultKind::kIsolate), [](const Effect* effect) { return effect->fault.target == "operator"; });
  operator_.SetApiFaults(isolated || !InEffect(FaultKind::kApiOutage).empty(),
                         LargestShare(FaultKind::kApiErrors));
}

}  // namespace dohle::product
