#include "cli/kafka_scripts/script_steps.h"

#include <algorithm>

namespace dohle::cli {

StatusOr<Report> RunStep(Session& session, const Subject& subject, std::string_view name,
                         const Invocation& invocation) {
  const auto command = std::find_if(subject.commands.begin(), subject.commands.end(),
                                    [&](const CommandSpec& each) { return each.name == name; });
  DOHLE_CHECK(command != subject.commands.end());
  return session.Capture(*command, invocation);
}

}  // namespace dohle::cli
