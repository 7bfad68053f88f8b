#include "cli/subjects.h"

#include "cli/core/completion.h"

namespace dohle::cli {

std::vector<Subject> AllSubjects() {
  std::vector<Subject> subjects;
  subjects.push_back(CompletionCommands());
  return subjects;
}

}  // namespace dohle::cli
