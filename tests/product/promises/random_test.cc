// Runs the scenarios that generator.h draws. By default, only a few seeds run. These variables change that:
//  - DOHLE_SIM_SEEDS=n runs n seeds, and DOHLE_SIM_SECONDS=s runs as many as fit into s seconds.
//  - DOHLE_SIM_FIRST=n sets the first seed. `make sim` chooses a new one each time.
//  - DOHLE_SEED=n repeats one seed, and prints its scenario and its whole history.
//  - DOHLE_SIM_PAIRS=1 adds every pair of features and faults to the report.
//  - DOHLE_SIM_WITHOUT=rule disables a safety rule of DisableRule(), so that seeds must fail.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <utility>

#include "broker/startup/safety_rules.h"
#include "lib/base/check.h"
#include "tests/product/promises/checker.h"
#include "tests/product/promises/commands.h"
#include "tests/product/promises/generator.h"
#include "tests/support/test_scale.h"

namespace dohle::product::promises {
namespace {

void DisableRule(Script& script) {
  const char* name = std::getenv("DOHLE_SIM_WITHOUT");
  if (name == nullptr) return;
  SafetyRules& rules = script.world().safety_rules();
  const std::map<std::string, bool*> switches{
      {"drop_only_committed", &rules.archive.drop_only_committed},
      {"elect_in_sync", &rules.controller.elect_in_sync},
      {"high_watermark_waits", &rules.replication.high_watermark_waits},
      {"list_aborted_transactions", &rules.replication.list_aborted_transactions},
      {"rebuild_stale_followers", &rules.replication.rebuild_stale_followers},
      {"restore_ends_transactions", &rules.archive.restore_ends_transactions},
      {"verify_before_move", &rules.archive.verify_before_move}};
  DOHLE_CHECK(switches.contains(name));
  *switches.at(name) = false;
}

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

  void Print() const {
    for (const auto& [title, counts] :
         {std::pair{"Features and faults", &singles}, {"Events", &events}, {"Limits", &limits}}) {
      fmt::print("{}:", title);
      for (const auto& [name, count] : *counts) fmt::print(" {}={}", name, count);
      fmt::print("\n");
    }
    const size_t possible = singles.size() * (std::max<size_t>(singles.size(), 1) - 1) / 2;
    fmt::print(
        "{} of their {} pairs have occurred, and {} of them at least ten times. Some pairs are impossible.\n",
        pairs.size(), possible,
        std::ranges::count_if(pairs, [](const auto& pair) { return pair.second >= 10; }));
    if (!NumberFromEnvironment("DOHLE_SIM_PAIRS")) return;
    for (const auto& [pair, count] : pairs) fmt::print("{} {} {}\n", count, pair.first, pair.second);
  }

  int seeds = 0;
  absl::Duration simulated;
  std::map<std::string, int> singles, events, limits;
  std::map<std::pair<std::string, std::string>, int> pairs;
};

TEST(RandomScenarioTest, PromisesHold) {
  const auto only = NumberFromEnvironment("DOHLE_SEED");
  const auto seconds = only ? std::nullopt : NumberFromEnvironment("DOHLE_SIM_SECONDS");
  const std::vector<uint64_t> seeds = SimulationSeeds(3, 40);
  std::vector<Extension> extensions = AllExtensions();
  extensions.push_back(&DisableRule);
  Coverage coverage;
  absl::Duration cost;
  size_t runs = 0;
  for (; seconds ? cost < absl::Seconds(*seconds) : runs < seeds.size(); ++runs) {
    const uint64_t seed = seeds.at(0) + runs;
    const DrawnScenario drawn = DrawScenario(seed);
    if (only) fmt::print("{}\n", drawn.text);
    std::fflush(stdout);
    const Outcome outcome = RunScenario(drawn.text, seed, extensions);
    cost += outcome.processor_time;
    if (only) fmt::print("{}\n", fmt::join(outcome.history, "\n"));
    if (outcome.passed) coverage.Add(drawn.features, outcome);
    EXPECT_TRUE(outcome.passed) << fmt::format(
        "Seed {0} has drawn this scenario:\n{1}\n{2}\nRepeat it with DOHLE_SEED={0} "
        "tests/run RandomScenarioTest",
        seed, drawn.text, outcome.report);
  }
  fmt::print(
      "{} of {} seeds from {} have passed, with {:.0f} simulated seconds. A seed cost {:.1f} CPU-seconds.\n",
      coverage.seeds, runs, seeds.at(0), absl::ToDoubleSeconds(coverage.simulated),
      absl::ToDoubleSeconds(cost) / static_cast<double>(runs));
  coverage.Print();
  // The two additional seeds keep a short search from failing by chance.
  for (const Limit& limit : kLimits)
    EXPECT_LE(coverage.limits[std::string(limit.name)], 2 + coverage.seeds * limit.ceiling_percent / 100)
        << limit.name;
}

}  // namespace
}  // namespace dohle::product::promises
