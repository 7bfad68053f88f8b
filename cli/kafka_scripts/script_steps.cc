#include "cli/kafka_scripts/script_steps.h"

#include <algorithm>

namespace dohle::cli {

StatusOr<Report> RunStep(Session& session, const Subject& subject, std::string_view name,
                         const Invocation& invocation, Report* partial) {
  const auto command = std::find_if(subject.commands.begin(), subject.commands.end(),
                                    [&](const CommandSpec& each) { return each.name == name; });
  DOHLE_CHECK(command != subject.commands.end());
  Report report;
  const Status status = session.Capture(*command, invocation, report);
  if (partial != nullptr) *partial = report;
  DOHLE_RETURN_IF_ERROR(status);
  return report;
}

}  // namespace dohle::cli
