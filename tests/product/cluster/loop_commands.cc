// Implements AddLoopCommands() of commands.h.

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "tests/product/cluster/commands.h"

namespace dohle::product {
namespace {

void AddInvariants(Script& script) {
  const auto invariants = std::make_shared<std::vector<Step>>();
  const auto enforce = [&script, invariants] {
    for (const Step& step : *invariants) {
      const Status held = script.Check(InnerStep(step, 0));
      if (!held.ok())
        script.world().Fail(fmt::format("The invariant of line {} is broken: {}", step.line, Message(held)));
    }
  };
  script.world().OnChange([enforce](const Object&, const Object&) { enforce(); });
  script.world().Every(absl::Milliseconds(500), enforce);
  script.AddCommand("always", 1, [&script, invariants](const Step& step) {
    invariants->push_back(step);
    return script.Check(InnerStep(step, 0));
  });
  script.AddCommand("release", 0, [invariants](const Step&) {
    invariants->clear();
    return OkStatus();
  });
}

Status RepeatBlock(Script& script, const Step& step) {
  if (const std::optional<int> rounds = ParseNumber<int>(step.words[0])) {
    for (int round = 0; round < *rounds; ++round) DOHLE_RETURN_IF_ERROR(script.Run(step.block));
    return OkStatus();
  }
  DOHLE_ASSIGN_OR_RETURN(const absl::Duration duration, ParseTime(step.words[0]));
  const absl::Duration end = script.world().now() + duration;
  while (script.world().now() < end) {
    const absl::Duration began = script.world().now();
    DOHLE_RETURN_IF_ERROR(script.Run(step.block));
    if (script.world().now() == began) return InvalidArgumentError("the block must advance the time");
  }
  return OkStatus();
}

Status DrawValues(Script& script, const Step& step) {
  const std::string& drawn = step.words[1 + script.world().sim().random().Below(step.words.size() - 1)];
  const std::vector<std::string_view> names = NonEmptyParts(step.words[0], ','),
                                      values = NonEmptyParts(drawn, ',');
  if (names.size() != values.size())
    return InvalidArgumentError("{} does not match {}", drawn, step.words[0]);
  for (size_t i = 0; i < names.size(); ++i) script.Remember(std::string(names[i]), std::string(values[i]));
  return OkStatus();
}

}  // namespace

void AddLoopCommands(Script& script) {
  AddInvariants(script);
  World& world = script.world();
  script.AddCommand("repeat", 1, [&script](const Step& step) { return RepeatBlock(script, step); });
  script.AddCommand("draw", 2, [&script](const Step& step) { return DrawValues(script, step); });
  script.AddCommand("maybe", 1, [&script, &world](const Step& step) {
    return world.sim().random().Below(2) == 0 ? script.Run(InnerStep(step, 0)) : OkStatus();
  });
  script.AddCommand("sleep-up-to", 1, [&world](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const absl::Duration limit, ParseTime(step.words[0]));
    world.RunFor(limit * static_cast<int64_t>(world.sim().random().Below(1000)) / 1000);
    return OkStatus();
  });
  script.AddCommand("sleep-until", 1, [&world](const Step& step) -> Status {
    DOHLE_ASSIGN_OR_RETURN(const absl::Duration time, ParseTime(step.words[0]));
    if (time < world.now()) return FailedPreconditionError("that time has passed");
    world.RunFor(time - world.now());
    return OkStatus();
  });
}

}  // namespace dohle::product
