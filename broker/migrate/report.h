// The findings of `dohle-broker migrate check`, and their text. The functions are pure.
#pragma once

#include <string>
#include <vector>

namespace dohle::migrate {

struct Finding {
  // A problem must be resolved before the migration. A note describes something that the user should know.
  enum class Severity { kProblem, kNote };

  Severity severity = Severity::kProblem;
  std::string text;  // Describes the finding and its resolution, and warns if the commands delete data.
  std::vector<std::string> commands = {};  // Lines for bash, in the order in which to run them.
};

size_t CountProblems(const std::vector<Finding>& findings);

// Returns the problems, then the notes, and then a verdict. Only the commands are indented by four spaces.
std::string FormatReport(std::vector<Finding> findings);

}  // namespace dohle::migrate
