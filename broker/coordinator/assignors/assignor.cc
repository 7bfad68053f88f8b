#include "broker/coordinator/assignors/assignor.h"

#include "broker/coordinator/assignors/ownership.h"

namespace dohle::coordinator {

std::string_view AssignorName(Assignor assignor) {
  return assignor == Assignor::kRange ? "range" : "uniform";
}

std::optional<Assignor> FindAssignor(std::string_view name) {
  for (const Assignor assignor : {Assignor::kUniform, Assignor::kRange}) {
    if (name == AssignorName(assignor)) return assignor;
  }
  return std::nullopt;
}

std::vector<ChangedTarget> Assign(Assignor assignor, const AssignorInput& input) {
  return assignor == Assignor::kRange ? AssignRanges(input) : AssignUniformly(input);
}

}  // namespace dohle::coordinator
