// Runs the transcripts in testdata/*.txt. testdata/README.md explains their format.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "broker/raft/testing/scenario_harness.h"

namespace dohle::raft {
namespace {

// Runs the commands in `transcript`, and returns the transcript with the actual output.
std::string Play(const std::string& transcript) {
  ScenarioHarness harness;
  std::istringstream in(transcript);
  std::string result;
  std::string output;
  for (std::string line; std::getline(in, line);) {
    result += line + "\n";
    if (line == "----") {
      result += std::exchange(output, "");
      while (in.peek() != '\n' && std::getline(in, line)) continue;
    } else if (!line.empty() && line[0] != '%') {
      output += harness.Run(line);
    }
  }
  EXPECT_EQ(output, "") << "the last commands have no expected output";
  return result;
}

std::vector<std::filesystem::path> ScenarioFiles() {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator("broker/raft/testdata")) {
    if (entry.path().extension() == ".txt") files.push_back(entry.path());
  }
  std::ranges::sort(files);
  return files;
}

class RaftScenario : public testing::TestWithParam<std::filesystem::path> {};

TEST_P(RaftScenario, MatchesTranscript) {
  std::ostringstream expected;
  expected << std::ifstream(GetParam()).rdbuf();
  const std::string played = Play(expected.str());
  if (std::getenv("DOHLE_REWRITE_TESTDATA") != nullptr) {
    std::ofstream(GetParam()) << played;
    return;
  }
  EXPECT_EQ(played, expected.str());
}

INSTANTIATE_TEST_SUITE_P(Files, RaftScenario, testing::ValuesIn(ScenarioFiles()),
                         [](const auto& file) { return file.param.stem().string(); });

}  // namespace
}  // namespace dohle::raft
