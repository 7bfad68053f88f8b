// Runs each file in scenarios/ as a test. DOHLE_SCENARIO names another file or directory.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/product/script.h"
#include "tests/support/test_scale.h"

namespace dohle::product {
namespace {

std::vector<std::string> ScenarioFiles() {
  const char* chosen = std::getenv("DOHLE_SCENARIO");
  const std::string place = chosen == nullptr ? "tests/product/scenarios" : chosen;
  if (!std::filesystem::is_directory(place)) return {place};
  std::vector<std::string> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(place)) {
    if (entry.path().extension() == ".txt") files.push_back(entry.path());
  }
  std::ranges::sort(files);
  return files;
}

std::string ScenarioName(const std::string& file) {
  std::string name = std::filesystem::path(file).stem();
  std::ranges::replace(name, '-', '_');
  return name;
}

// The first line may be "# full", or "# seeds QUICK FULL".
std::vector<uint64_t> SeedsOfScenario(const std::string& text) {
  unsigned quick = text.starts_with("# full") ? 0 : 1, full = 3;
  std::sscanf(text.c_str(), "# seeds %u %u", &quick, &full);
  // `make sim` asks for hundreds of seeds, which only a chosen scenario can afford.
  if (std::getenv("DOHLE_SCENARIO") == nullptr) return Seeds(quick, full);
  return SimulationSeeds(std::max(quick, 1u), full);
}

class ScenarioTest : public testing::TestWithParam<std::string> {};

TEST_P(ScenarioTest, Passes) {
  std::ostringstream text;
  text << std::ifstream(GetParam()).rdbuf();
  ASSERT_FALSE(text.str().empty()) << "Cannot read " << GetParam();
  const std::vector<uint64_t> seeds = SeedsOfScenario(text.str());
  if (seeds.empty()) GTEST_SKIP() << "The scenario runs only with DOHLE_TEST_SCALE=full.";
  absl::Duration simulated, processor_time;
  for (const uint64_t seed : seeds) {
    const Outcome outcome = RunScenario(text.str(), seed, AllExtensions());
    ASSERT_TRUE(outcome.passed) << outcome.report
                                << "\nTo repeat it with its whole history:\n  DOHLE_SEED=" << seed
                                << " DOHLE_SIM_LOG=history DOHLE_SCENARIO=" << GetParam()
                                << " tests/run Product/ScenarioTest";
    simulated += outcome.simulated;
    processor_time += outcome.processor_time;
  }
  std::printf("%zu seeds simulated %.0f s in %.2f s of processor time.\n", seeds.size(),
              absl::ToDoubleSeconds(simulated), absl::ToDoubleSeconds(processor_time));
}

INSTANTIATE_TEST_SUITE_P(Product, ScenarioTest, testing::ValuesIn(ScenarioFiles()),
                         [](const testing::TestParamInfo<std::string>& file) {
                           return ScenarioName(file.param);
                         });

}  // namespace
}  // namespace dohle::product
