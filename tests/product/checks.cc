#include "tests/product/checks.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "operator/k8s/object.h"
#include "operator/local/object_fields.h"

namespace dohle::product {
namespace {

using k8s::Json;

std::optional<double> NumberIn(std::string_view text) {
  double number = 0;
  return absl::SimpleAtod(std::string(text), &number) ? std::optional(number) : std::nullopt;
}

// Returns the member or the element that one part of a path selects, or null.
const Json* SelectPart(const Json& parent, std::string_view part) {
  if (parent.is_object()) {
    const auto member = parent.find(std::string(part));
    return member == parent.end() ? nullptr : &*member;
  }
  if (!parent.is_array()) return nullptr;
  if (const auto index = ParseNumber<size_t>(part)) return *index < parent.size() ? &parent[*index] : nullptr;
  const size_t equals = part.find('=');
  if (equals == std::string_view::npos) return nullptr;
  for (const Json& element : parent) {
    if (ValueAt(element, part.substr(0, equals)) == part.substr(equals + 1)) return &element;
  }
  return nullptr;
}

StatusOr<Object> ObjectOfWord(const World& world, std::string_view word) {
  DOHLE_ASSIGN_OR_RETURN(const ObjectWord parsed, ParseObjectWord(word));
  Object object = world.Get(parsed.kind, parsed.name);
  if (object == nullptr) return MakeStatus(StatusCode::kNotFound, "{} does not exist", word);
  return object;
}

Status CheckHealth(const World& world, const Step& step) {
  DOHLE_ASSIGN_OR_RETURN(const Object cluster,
                         ObjectOfWord(world, "Cluster/" + (step.words.empty() ? "main" : step.words[0])));
  const auto number = [&](const char* path) { return k8s::FindInt(*cluster, path, 0); };
  if (number("status.observedGeneration") != number("metadata.generation"))
    return FailedPreconditionError("the status describes an earlier generation");
  if (k8s::FindString(*cluster, "status.phase") != "Ready" || k8s::ReadyStatus(*cluster) != "True")
    return FailedPreconditionError("the phase is {}", k8s::FindString(*cluster, "status.phase"));
  if (!k8s::FindList(*cluster, "status.plan").empty())
    return FailedPreconditionError("the plan is {}", ValueAt(*cluster, "status.plan"));
  if (number("status.underReplicatedPartitions") + number("status.offlinePartitions") > 0)
    return FailedPreconditionError("some partitions are offline or under-replicated");
  const k8s::ObjectName name = k8s::NameOf(*cluster);
  for (const Object& pod : world.List("Pod")) {
    if (k8s::NameOf(*pod).ns != name.ns ||
        local::MapEntry(*pod, "metadata.labels", "dohle.dev/cluster") != name.name)
      continue;
    if (k8s::ReadyStatus(*pod) != "True" || local::IsDeleting(*pod))
      return FailedPreconditionError("the Pod {} is not ready", k8s::NameOf(*pod).name);
  }
  return OkStatus();
}

Status CheckCondition(const World& world, const Step& step) {
  const size_t equals = step.words[1].find('=');
  if (equals == std::string::npos) return InvalidArgumentError("\"{}\" is not TYPE=STATUS", step.words[1]);
  DOHLE_ASSIGN_OR_RETURN(const Object object, ObjectOfWord(world, step.words[0]));
  const std::string type = step.words[1].substr(0, equals);
  const Json* condition = SelectPart(k8s::FindList(*object, "status.conditions"), "type=" + type);
  if (condition == nullptr) return FailedPreconditionError("there is no condition {}", type);
  const std::string status = k8s::FindString(*condition, "status"),
                    reason = k8s::FindString(*condition, "reason");
  const std::string message = k8s::FindString(*condition, "message");
  if (status == step.words[1].substr(equals + 1) &&
      (step.words.size() < 3 || step.words[2] == "*" || step.words[2] == reason) &&
      (step.words.size() < 4 || message.find(step.words[3]) != std::string::npos))
    return OkStatus();
  return FailedPreconditionError("the condition is {}={} {}: {}", type, status, reason, message);
}

Status CheckEvent(const World& world, size_t first, const Step& step) {
  const auto matches = [&](const Event& event) {
    return event.reason == step.words[0] &&
           std::all_of(step.words.begin() + 1, step.words.end(), [&](const std::string& word) {
             return event.regarding == word || event.note.find(word) != std::string::npos;
           });
  };
  if (std::any_of(world.events().begin() + static_cast<ptrdiff_t>(first), world.events().end(), matches))
    return OkStatus();
  return FailedPreconditionError("there is no such event");
}

Status CheckMetric(World& world, const Step& step) {
  DOHLE_ASSIGN_OR_RETURN(const std::string page, world.Scrape(step.words[0]));
  std::optional<double> sum;
  for (const std::string_view line : NonEmptyParts(page, '\n')) {
    if (line.starts_with(step.words[1]))
      sum = sum.value_or(0) + NumberIn(line.substr(line.rfind(' ') + 1)).value_or(0);
  }
  return Compare(sum ? fmt::format("{}", *sum) : "null", step.words[2], step.words[3]);
}

// Returns the content of the matching files of a VOLUME, one after the other.
StatusOr<std::string> ContentOfFiles(const World& world, const std::string& target,
                                     const std::string& pattern) {
  std::optional<std::string> all;
  for (const std::shared_ptr<Volume>& volume : world.VolumesOf(target)) {
    for (const auto& [path, content] : FilesOf(*volume->disk, pattern))
      all = all.value_or("").append(content);
  }
  if (!all) return MakeStatus(StatusCode::kNotFound, "no file of {} matches {}", target, pattern);
  return *std::move(all);
}

void AddObjectChecks(Script& script) {
  World& world = script.world();
  script.AddCheck("healthy", 0, [&](const Step& step) { return CheckHealth(world, step); });
  script.AddCheck("condition", 2, [&](const Step& step) { return CheckCondition(world, step); });
  script.AddCheck("exists", 1, [&](const Step& step) { return ObjectOfWord(world, step.words[0]).status(); });
  script.AddCheck("field", 4, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const Object object, ObjectOfWord(world, step.words[0]));
    return Compare(ValueAt(*object, step.words[1]), step.words[2], step.words[3]);
  });
  script.AddCommand("remember", 3, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const Object object, ObjectOfWord(world, step.words[1]));
    script.Remember(step.words[0], ValueAt(*object, step.words[2]));
    return OkStatus();
  });
  script.AddCheck("count", 3, [&](const Step& step) -> Status {
    DOHLE_RETURN_IF_ERROR(ResourceOfKind(step.words[0]).status());
    const auto count = std::ranges::count_if(world.List(step.words[0]), [&](const Object& object) {
      return step.words.size() < 4 || k8s::NameOf(*object).name.starts_with(step.words[3]);
    });
    return Compare(std::to_string(count), step.words[1], step.words[2]);
  });
  const auto first_event = std::make_shared<size_t>(0);
  script.AddCheck("event", 1,
                  [&world, first_event](const Step& step) { return CheckEvent(world, *first_event, step); });
  script.AddCommand("mark", 0, [&script, &world, first_event](const Step&) {
    script.Mark();
    *first_event = world.events().size();
    return OkStatus();
  });
}

}  // namespace

StatusOr<ObjectWord> ParseObjectWord(std::string_view word) {
  const size_t slash = word.find('/');
  if (slash == std::string_view::npos) return InvalidArgumentError("\"{}\" is not KIND/NAME", word);
  DOHLE_RETURN_IF_ERROR(ResourceOfKind(word.substr(0, slash)).status());
  return ObjectWord{std::string(word.substr(0, slash)), std::string(word.substr(slash + 1))};
}

std::string ValueAt(const Json& object, std::string_view path) {
  const Json* value = &object;
  while (!path.empty()) {
    if (path == "#") return std::to_string(value == nullptr ? 0 : value->size());
    const bool bracket = path.front() == '[';
    if (bracket) path.remove_prefix(1);
    const std::string_view part = path.substr(0, path.find_first_of(bracket ? "]" : ".["));
    path.remove_prefix(std::min(path.size(), part.size() + (bracket ? 1 : 0)));
    if (path.starts_with('.')) path.remove_prefix(1);
    if (value != nullptr) value = SelectPart(*value, part);
  }
  if (value == nullptr) return "null";
  return value->is_string() ? value->get<std::string>() : k8s::WriteJson(*value);
}

Status Compare(std::string_view actual, std::string_view operation, std::string_view expected) {
  bool holds = false;
  if (operation == "contains") {
    holds = actual.find(expected) != std::string_view::npos;
  } else if (operation == "==" || operation == "!=") {
    holds = (actual == expected) == (operation == "==");
  } else if (operation == "<" || operation == "<=" || operation == ">" || operation == ">=") {
    const std::optional<double> left = NumberIn(actual), right = NumberIn(expected);
    if (!right) return InvalidArgumentError("\"{}\" is not a number", expected);
    holds =
        left && (*left == *right ? operation.ends_with('=') : (*left < *right) == operation.starts_with('<'));
  } else {
    return InvalidArgumentError("\"{}\" is not a comparison", operation);
  }
  return holds ? OkStatus() : FailedPreconditionError("the value is \"{}\"", actual.substr(0, 2000));
}

void AddGeneralChecks(Script& script) {
  World& world = script.world();
  AddObjectChecks(script);
  script.AddCheck("not", 1, [&](const Step& step) -> Status {
    const Status status = script.Check(InnerStep(step, 0));
    if (absl::IsInvalidArgument(status)) return status;
    return status.ok() ? FailedPreconditionError("the check holds") : OkStatus();
  });
  script.AddCheck("metric", 4, [&](const Step& step) { return CheckMetric(world, step); });
  script.AddCheck("file", 2, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const std::string content, ContentOfFiles(world, step.words[0], step.words[1]));
    if (step.words.size() == 3) return InvalidArgumentError("the value is missing");
    return step.words.size() == 2 ? OkStatus() : Compare(content, step.words[2], step.words[3]);
  });
  script.AddCommand("remember-file", 3, [&](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(std::string content, ContentOfFiles(world, step.words[1], step.words[2]));
    if (step.words.size() > 3) {
      const size_t begin = content.find(step.words[3]);
      if (begin == std::string::npos) return FailedPreconditionError("the files lack {}", step.words[3]);
      content = content.substr(begin, content.find('\n', begin) - begin);
    }
    script.Remember(step.words[0], std::move(content));
    return OkStatus();
  });
  script.AddCheck("bucket", 3, [&](const Step& step) {
    size_t count = 0;
    for (const auto& object : world.bucket().objects())
      count += env::MatchesPattern(step.words[0], object.first);
    return Compare(std::to_string(count), step.words[1], step.words[2]);
  });
  script.AddCheck("output", 1, [&](const Step& step) {
    return Compare(script.Expand("$output"), "contains", step.words[0]);
  });
}

}  // namespace dohle::product
