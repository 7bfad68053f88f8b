// Support for golden tests of planners. Each case in a golden file consists of a line with its name, the
// input, a line `----`, and the expected plan. A blank line separates the cases.
//
// With DOHLE_REWRITE_TESTDATA=1, a test writes the actual plans into the file instead of comparing them.
// Review the diff afterwards.
#pragma once

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <string>
#include <vector>

namespace dohle::reconcile {

struct PlanCase {
  std::string name, scenario, planned;
};

inline std::vector<PlanCase> ReadPlanCases(const std::string& file) {
  std::ifstream in(file);
  std::vector<PlanCase> cases;
  std::string line;
  bool planned = false, named = false;
  while (std::getline(in, line)) {
    if (line.empty()) {
      named = planned = false;
    } else if (!named) {
      cases.push_back({line, "", ""});
      named = true;
    } else if (line == "----") {
      planned = true;
    } else {
      (planned ? cases.back().planned : cases.back().scenario) += line + "\n";
    }
  }
  return cases;
}

// Checks every case in `file`. `plan` returns the actual plan of a case as text and may make further
// assertions. The file must contain more than 15 cases.
inline void CheckPlanCases(const std::string& file, const std::function<std::string(const PlanCase&)>& plan) {
  const std::vector<PlanCase> cases = ReadPlanCases(file);
  ASSERT_GT(cases.size(), 15U);
  const bool rewrite = std::getenv("DOHLE_REWRITE_TESTDATA") != nullptr;
  std::string contents;
  for (const PlanCase& one : cases) {
    const std::string planned = plan(one);
    if (!rewrite) {
      EXPECT_EQ(planned, one.planned) << one.name;
    }
    contents +=
        fmt::format("{}{}\n{}----\n{}", contents.empty() ? "" : "\n", one.name, one.scenario, planned);
  }
  if (rewrite) std::ofstream(file) << contents;
}

}  // namespace dohle::reconcile
