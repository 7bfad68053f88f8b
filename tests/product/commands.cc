#include "tests/product/commands.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "tests/product/checks.h"

namespace dohle::product {
namespace {

using k8s::Json;

constexpr absl::Duration kDefaultWait = absl::Minutes(10);

// Applies the Cluster or the Topic whose spec is the block of `step`.
Status ApplySpec(Script& script, std::string_view kind, const Step& step) {
  const k8s::ObjectName name = QualifiedName(k8s::kClusters, step.words[0]);
  Json object;
  object["kind"] = kind;
  object["metadata"] = {{"name", name.name}, {"namespace", name.ns}};
  DOHLE_ASSIGN_OR_RETURN(Json spec, ParseYamlValue(script.Expand(step.block)));
  if (!spec.is_object()) return InvalidArgumentError("the block must be a map");
  if (kind == "Topic" && !spec.contains("cluster") && !spec.contains("bootstrapServers"))
    spec["cluster"] = "main";
  object["spec"] = std::move(spec);
  return script.world().Apply(k8s::WriteJson(object));
}

Status Annotate(World& world, const Step& step) {
  DOHLE_ASSIGN_OR_RETURN(const ObjectWord object, ParseObjectWord(step.words[0]));
  Json patch;
  for (size_t i = 1; i < step.words.size(); ++i) {
    const std::string& word = step.words[i];
    const size_t equals = word.find('=');
    if (equals == std::string::npos && !word.ends_with('-'))
      return InvalidArgumentError("\"{}\" is neither KEY=VALUE nor KEY-", word);
    Json& annotations = patch["metadata"]["annotations"];
    if (equals == std::string::npos) {
      annotations[word.substr(0, word.size() - 1)] = nullptr;
    } else {
      annotations[word.substr(0, equals)] = word.substr(equals + 1);
    }
  }
  return world.Patch(object.kind, object.name, k8s::WriteJson(patch));
}

// Evaluates the check until its result equals `ends_on_success`, or `limit` has passed. Returns its last result.
Status Poll(Script& script, const Step& check, absl::Duration limit, bool ends_on_success) {
  World& world = script.world();
  for (const absl::Duration end = world.now() + limit;;) {
    const absl::Duration began = world.now();
    const Status status = script.Check(check);
    if (status.ok() == ends_on_success || absl::IsInvalidArgument(status) || world.now() >= end ||
        !world.failure().ok())
      return status;
    world.RunFor(std::min(end - world.now(), absl::Milliseconds(world.now() > began ? 1000 : 100)));
  }
}

Status InjectFault(World& world, FaultKind kind, const Step& step) {
  std::vector<std::string> words = step.words;
  std::optional<absl::Duration> duration;
  if (words.size() >= 2 && words[words.size() - 2] == "for") {
    DOHLE_ASSIGN_OR_RETURN(duration, ParseTime(words.back()));
    words.resize(words.size() - 2);
  }
  if (!words.empty() && !words.front().empty() && absl::ascii_isdigit(words.front().front()))
    words.insert(words.begin(), "");
  if (words.size() > 2) return InvalidArgumentError("the fault has too many words");
  words.resize(2);
  DOHLE_ASSIGN_OR_RETURN(const size_t index, world.Inject({kind, words[0], words[1]}));
  if (duration) world.sim().After(*duration, [&world, index] { world.End(index); });
  // The kubelet reports the end of a process at once, and the next check must see that.
  world.RunFor(absl::ZeroDuration());
  return OkStatus();
}

// It is no error if the fault has already ended by itself.
Status EndFaults(World& world, const Step& step) {
  bool found = step.words[0] == "all";
  for (size_t i = 0; i < world.faults().size(); ++i) {
    const Fault fault = world.faults()[i].fault;
    if (step.words[0] != "all" && step.words[0] != NameOf(fault.kind)) continue;
    if (step.words.size() > 1 && step.words[1] != fault.target) continue;
    found = true;
    world.End(i);
  }
  return found ? OkStatus() : MakeStatus(StatusCode::kNotFound, "no such fault was injected");
}

void AddObjectCommands(Script& script) {
  World& world = script.world();
  script.AddCommand("apply", 0, [&](const Step& step) { return world.Apply(script.Expand(step.block)); });
  script.AddCommand("cluster", 1, [&](const Step& step) { return ApplySpec(script, "Cluster", step); });
  script.AddCommand("topic", 1, [&](const Step& step) { return ApplySpec(script, "Topic", step); });
  script.AddCommand("patch", 1, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const ObjectWord object, ParseObjectWord(step.words[0]));
    return world.Patch(object.kind, object.name, script.Expand(step.block));
  });
  script.AddCommand("annotate", 2, [&](const Step& step) { return Annotate(world, step); });
  script.AddCommand("delete", 1, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const ObjectWord object, ParseObjectWord(step.words[0]));
    return world.Delete(object.kind, object.name, step.words.back() == "force");
  });
  script.AddCommand("run", 1, [&](const Step& step) -> Status {
    const CommandResult result = world.RunCommand(step.words);
    script.Remember("output", result.output);
    if (result.exit_code == 0) return OkStatus();
    return FailedPreconditionError("the command exited with code {}: {}", result.exit_code, result.output);
  });
}

void AddFlowCommands(Script& script) {
  World& world = script.world();
  script.AddCommand("sleep", 1, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const absl::Duration duration, ParseTime(step.words[0]));
    world.RunFor(duration);
    return OkStatus();
  });
  script.AddCommand("clock", 2, [&](const Step& step) {
    absl::Duration offset;
    if (!absl::ParseDuration(step.words[1], &offset))
      return InvalidArgumentError("\"{}\" is not an offset such as -10m", step.words[1]);
    return world.SetClock(step.words[0], offset);
  });
  script.AddCommand("expect", 1, [&](const Step& step) { return script.Check(InnerStep(step, 0)); });
  script.AddCommand("wait", 1, [&](const Step& step) {
    const StatusOr<absl::Duration> limit = ParseTime(step.words[0]);
    return Poll(script, InnerStep(step, limit.ok() ? 1 : 0), limit.value_or(kDefaultWait),
                /*ends_on_success=*/true);
  });
  script.AddCommand("hold", 2, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const absl::Duration duration, ParseTime(step.words[0]));
    return Poll(script, InnerStep(step, 1), duration, /*ends_on_success=*/false);
  });
  script.AddCommand("try", 1, [&](const Step& step) {
    const Status status = script.Run(InnerStep(step, 0));
    if (!status.ok()) world.Note(fmt::format("The attempt failed: {}", Message(status)));
    return OkStatus();
  });
  script.AddCommand("refused", 2, [&](const Step& step) -> Status {
    const Status status = script.Run(InnerStep(step, 1));
    if (status.ok()) return FailedPreconditionError("the command has succeeded");
    return Compare(Message(status), "contains", step.words[0]);
  });
}

}  // namespace

void AddGeneralCommands(Script& script) {
  AddObjectCommands(script);
  AddFlowCommands(script);
  World& world = script.world();
  for (int i = 0; i <= static_cast<int>(FaultKind::kStopOperator); ++i) {
    const auto kind = static_cast<FaultKind>(i);
    script.AddCommand(std::string(NameOf(kind)), 0,
                      [&world, kind](const Step& step) { return InjectFault(world, kind, step); });
  }
  script.AddCommand("end", 1, [&world](const Step& step) { return EndFaults(world, step); });
}

}  // namespace dohle::product
