// Proves that the random seeds find faults that Dohle once had. For each line of reverted_fixes.txt, a seed must fail
// without the rule and pass with it. The test runs only at full scale, or for the rule in DOHLE_SIM_WITHOUT.
// DOHLE_SIM_FIRST replaces the first seed, and DOHLE_SIM_SEEDS the number of seeds that may run.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <span>
#include <sstream>
#include <string>

#include "lib/base/parse_number.h"
#include "lib/base/testing/without_rule.h"
#include "lib/base/text_list.h"
#include "tests/product/promises/generator.h"
#include "tests/product/script.h"
#include "tests/support/test_scale.h"

namespace dohle::product::promises {
namespace {

// The search ends after this many seeds, even if the filter has let none of them run.
constexpr uint64_t kMaxDrawnSeeds = 100'000;

// Returns the rest of the line of `text` that has one of the `alternatives`, which '|' separates, or else "".
std::string_view FindAlternative(std::string_view text, std::string_view alternatives) {
  for (const std::string_view phrase : NonEmptyParts(alternatives, '|')) {
    if (const size_t at = text.find(phrase); at != std::string_view::npos)
      return text.substr(at, text.find('\n', at) - at);
  }
  return {};
}

bool HasIngredients(const DrawnScenario& drawn, std::span<const std::string> ingredients) {
  const std::string text = fmt::format("{}{}", drawn.text, fmt::join(drawn.features, "\n"));
  return std::ranges::none_of(ingredients,
                              [&](const std::string& one) { return FindAlternative(text, one).empty(); });
}

std::string TextOf(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream("tests/product/" + path).rdbuf();
  EXPECT_FALSE(text.str().empty()) << "Cannot read " << path;
  return text.str();
}

Outcome RunWithout(RuleId rule, std::string_view text, uint64_t seed) {
  const WithoutRule without(rule);
  return RunScenario(text, seed, AllExtensions());
}

void SearchRevertedFault(const Step& fix) {
  const StatusOr<RuleId> rule = RuleNamed(fix.name);
  ASSERT_TRUE(rule.ok()) << "A line of reverted_fixes.txt is invalid. " << Message(rule.status());
  ASSERT_GE(fix.words.size(), 2u) << fix.name;
  const uint64_t first =
      NumberFromEnvironment("DOHLE_SIM_FIRST").value_or(ParseNumber<uint64_t>(fix.words[0]).value_or(1));
  const uint64_t max_runs = NumberFromEnvironment("DOHLE_SIM_SEEDS").value_or(100);
  // A row keeps its seed when the generator gains a feature that the row does not list.
  const auto lists = [&](const char* feature) { return std::ranges::count(fix.words, feature) > 0; };
  const Extras extras{.key_order = lists("key-order"),
                      .accidents = lists("damage-journal") || lists("delete-cluster"),
                      .zones = lists("zones"),
                      .link = lists("link"),
                      .dead_letters = lists("dead-letters"),
                      .paced_writes = lists("paced-writes"),
                      .platform = false,
                      .sequences = false,
                      .first_tier = false,
                      .short_scenarios = lists("short")};
  const std::string written =
      fix.words.back().ends_with(".txt") ? TextOf("scenarios/" + fix.words.back()) : "";
  uint64_t runs = 0, seed = first;
  for (; runs < max_runs && seed < first + kMaxDrawnSeeds; ++seed) {
    const DrawnScenario drawn = written.empty() ? DrawScenario(seed, extras) : DrawnScenario{written};
    if (written.empty() && !HasIngredients(drawn, std::span(fix.words).subspan(2))) continue;
    ++runs;
    const Outcome reverted = RunWithout(*rule, drawn.text, seed);
    if (reverted.passed) continue;
    const std::string_view symptom = FindAlternative(reverted.report, fix.words[1]);
    if (const Outcome intact = RunScenario(drawn.text, seed, AllExtensions()); !intact.passed) {
      // RandomScenarioTest draws with all extras, so the seed alone does not repeat this scenario.
      ADD_FAILURE() << fmt::format("Seed {} also fails with the rule {}, in this scenario:\n{}\n{}", seed,
                                   fix.name, drawn.text, intact.report);
    } else if (symptom.empty()) {
      // The rule may prevent this failure too, or it may only change the schedule.
      fmt::print("{}: Seed {} passes with the rule, and fails differently without it: {:.400}\n", fix.name,
                 seed, NonEmptyParts(reverted.report, '\n').back());
    } else {
      fmt::print("{}: Seed {} has found the fault, after {} runs from seed {}. {:.400}\n", fix.name, seed,
                 runs, first, symptom);
      return;
    }
  }
  ADD_FAILURE() << fmt::format(
      "No seed from {} to {} finds the lack of the rule {}, and {} of them have run.", first, seed - 1,
      fix.name, runs);
}

TEST(RevertedFixTest, ASeedFindsEachFault) {
  const char* variable = std::getenv("DOHLE_SIM_WITHOUT");
  const std::string chosen = variable == nullptr ? "" : variable;
  if (chosen.empty() && !FullScale()) GTEST_SKIP() << "The test runs only with DOHLE_TEST_SCALE=full.";
  std::vector<Step> fixes = ParseScript(TextOf("promises/reverted_fixes.txt")).value();
  std::erase_if(fixes, [&](const Step& fix) { return !chosen.empty() && fix.name != chosen; });
  ASSERT_FALSE(fixes.empty()) << "DOHLE_SIM_WITHOUT names the rule \"" << chosen
                              << "\", which reverted_fixes.txt does not list.";
  for (const Step& fix : fixes) SearchRevertedFault(fix);
}

}  // namespace
}  // namespace dohle::product::promises
