// Runs the scenarios that generator.h draws. By default, only a few seeds run. These variables change that:
//  - DOHLE_SIM_SEEDS=n runs n seeds, and DOHLE_SIM_SECONDS=s runs as many as fit into s seconds.
//  - DOHLE_SIM_FIRST=n sets the first seed. `make sim` chooses a new one each time.
//  - DOHLE_SEED=n repeats one seed, and prints its scenario and its whole history.
//  - DOHLE_SIM_FEATURE=name skips the seeds that have not drawn that feature.
//  - DOHLE_SIM_JOBS=n runs n seeds at a time.
//  - DOHLE_SIM_OUTPUT=directory receives each failure at once as the scenario SEED.txt, and the current `report`.
//  - DOHLE_SIM_PAIRS=1 adds every pair of features and faults to the report.
//  - DOHLE_SIM_WITHOUT=rule disables a safety rule of lib/base/rules.inc, so that seeds must fail.
//
// After SIGINT, the running seeds finish, and the report covers them too.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/testing/without_rule.h"
#include "lib/base/text_list.h"
#include "tests/product/promises/commands.h"
#include "tests/product/promises/fault_model.h"
#include "tests/product/promises/generator.h"
#include "tests/support/test_scale.h"

namespace dohle::product::promises {
namespace {

// Returns the words that follow `prefix` in the history of a run.
std::set<std::string> WordsAfter(const Outcome& outcome, std::string_view prefix) {
  std::set<std::string> words;
  for (const std::string& line : outcome.history) {
    const size_t at = line.find(prefix);
    if (at == std::string::npos) continue;
    std::istringstream rest(line.substr(at + prefix.size()));
    for (std::string word; rest >> word;) words.insert(word);
  }
  return words;
}

// Counts in how many passed seeds something has occurred.
struct Coverage {
  void Add(std::set<std::string> features, const Outcome& outcome) {
    ++seeds;
    simulated += outcome.simulated;
    for (const std::string& limit : WordsAfter(outcome, kLimitsNote)) ++limits[limit];
    for (const std::string& tier : WordsAfter(outcome, kTierNote)) ++tiers[tier];
    for (const std::string& word : WordsAfter(outcome, kOccurredNote)) {
      if (word.front() >= 'a') {
        features.insert(word);
      } else {
        ++events[word];
      }
    }
    for (const std::string& first : features) {
      ++singles[first];
      for (const std::string& second : features) {
        if (first < second) ++pairs[{first, second}];
      }
    }
  }

  std::string Report() const {
    const size_t runs = static_cast<size_t>(seeds) + failed.size();
    std::string text = fmt::format(
        "{} of {} seeds from {} have passed, with {:.0f} simulated seconds. A seed cost {:.2f} "
        "CPU-seconds.\n",
        seeds, runs, first_seed, absl::ToDoubleSeconds(simulated),
        absl::ToDoubleSeconds(cost) / static_cast<double>(runs));
    if (!failed.empty()) text += fmt::format("Failed seeds: {}\n", fmt::join(failed, " "));
    for (const auto& [title, counts] : {std::pair{"Features and faults", &singles},
                                        {"Events", &events},
                                        {"Tiers", &tiers},
                                        {"Limits", &limits}}) {
      text += fmt::format("{}:", title);
      for (const auto& [name, count] : *counts) text += fmt::format(" {}={}", name, count);
      text += "\n";
    }
    const size_t possible = singles.size() * (std::max<size_t>(singles.size(), 1) - 1) / 2;
    text += fmt::format(
        "{} of their {} pairs have occurred, and {} of them at least ten times. Some pairs are impossible.\n",
        pairs.size(), possible,
        std::ranges::count_if(pairs, [](const auto& pair) { return pair.second >= 10; }));
    if (!NumberFromEnvironment("DOHLE_SIM_PAIRS")) return text;
    for (const auto& [pair, count] : pairs) text += fmt::format("{} {} {}\n", count, pair.first, pair.second);
    return text;
  }

  uint64_t first_seed = 0;
  int seeds = 0;
  std::set<uint64_t> failed;
  absl::Duration simulated;
  absl::Duration cost;  // This includes the failed seeds.
  std::map<std::string, int> singles, events, tiers, limits;
  std::map<std::pair<std::string, std::string>, int> pairs;
};

// Writes a file into DOHLE_SIM_OUTPUT, and returns its path. Returns "" if that variable is not set.
std::string SaveOutput(const std::string& name, const std::string& text) {
  const char* directory = std::getenv("DOHLE_SIM_OUTPUT");
  if (directory == nullptr) return "";
  std::filesystem::create_directories(directory);
  const std::string path = fmt::format("{}/{}", directory, name);
  std::ofstream file(path);
  file << text << std::flush;
  EXPECT_TRUE(file.good()) << "Cannot write " << path;
  return path;
}

void ReportFailedSeed(uint64_t seed, const std::string& scenario, const Outcome& outcome) {
  std::string commented = scenario + "\n";
  for (const std::string_view line : NonEmptyParts(outcome.report, '\n'))
    commented += fmt::format("# {}\n", line);
  const std::string path = SaveOutput(fmt::format("{}.txt", seed), commented);
  ADD_FAILURE() << (path.empty() ? fmt::format("Seed {} has drawn this scenario:\n{}\n{}\n", seed, scenario,
                                               outcome.report)
                                 : fmt::format("Seed {} has failed, as {} shows. ", seed, path))
                << "Repeat it with DOHLE_SEED=" << seed << " tests/run RandomScenarioTest";
}

// The share of the first tier varies too much among fewer seeds.
constexpr int kSeedsForShareOfTiers = 200;

// The children inherit the handler that sets this flag, so the signal does not end them.
volatile std::sig_atomic_t search_interrupted = 0;

TEST(RandomScenarioTest, PromisesHold) {
  const auto only = NumberFromEnvironment("DOHLE_SEED");
  const auto seconds = only ? std::nullopt : NumberFromEnvironment("DOHLE_SIM_SECONDS");
  const uint64_t jobs = std::max<uint64_t>(NumberFromEnvironment("DOHLE_SIM_JOBS").value_or(1), 1);
  const std::vector<uint64_t> seeds = SimulationSeeds(1, 40);
  const std::vector<Extension> extensions = AllExtensions();
  std::optional<WithoutRule> without;
  if (const char* name = std::getenv("DOHLE_SIM_WITHOUT")) {
    const StatusOr<RuleId> rule = RuleNamed(name);
    ASSERT_TRUE(rule.ok()) << "DOHLE_SIM_WITHOUT is invalid. " << Message(rule.status());
    without.emplace(*rule);
  }
  Coverage coverage;
  coverage.first_seed = seeds.at(0);
  ScenarioPool pool;
  const auto previous_handler = std::signal(SIGINT, [](int) { search_interrupted = 1; });
  const char* feature = only ? nullptr : std::getenv("DOHLE_SIM_FEATURE");
  for (uint64_t started = 0, next = coverage.first_seed;;) {
    const bool time_is_up = seconds && coverage.cost >= absl::Seconds(*seconds);
    const bool more = seconds ? !time_is_up : started < seeds.size();
    if (more && search_interrupted == 0 && pool.running() < jobs) {
      const DrawnScenario candidate = DrawScenario(next++);
      if (feature != nullptr && !candidate.features.contains(feature)) {
        ASSERT_TRUE(started > 0 || next - coverage.first_seed < 10'000) << "No seed draws " << feature;
        continue;
      }
      if (only) fmt::print("{}\n", candidate.text);
      pool.Start(candidate.text, next - 1, extensions);
      ++started;
      continue;
    }
    if (pool.running() == 0) break;
    const auto [seed, outcome] = pool.AwaitAny();
    const DrawnScenario drawn = DrawScenario(seed);
    coverage.cost += outcome.processor_time;
    if (only) fmt::print("{}\n", fmt::join(outcome.history, "\n"));
    if (outcome.passed) {
      coverage.Add(drawn.features, outcome);
    } else {
      coverage.failed.insert(seed);
      ReportFailedSeed(seed, drawn.text, outcome);
    }
    SaveOutput("report", coverage.Report());
  }
  std::signal(SIGINT, previous_handler);
  fmt::print("{}", coverage.Report());
  EXPECT_FALSE(search_interrupted != 0) << "The search was interrupted.";
  if (feature == nullptr && coverage.seeds >= kSeedsForShareOfTiers) {
    EXPECT_GE(2 * coverage.tiers[std::string(NameOf(Tier::kFirst))], coverage.seeds)
        << "At least half of the seeds must stay in the first tier of the fault model.";
  }
}

}  // namespace
}  // namespace dohle::product::promises
