#include "tests/product/promises/platform_generator.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/text_list.h"
#include "lib/base/xoshiro.h"

namespace dohle::product::promises {
namespace {

// Inserts commands into a drawn scenario. Each subject has its own editor, so that its random numbers do not depend on
// those of the other subjects. The arguments of one call are evaluated in an unspecified order, so each call may draw
// at most one number.
class ScenarioEditor {
 public:
  ScenarioEditor(uint64_t seed, DrawnScenario& drawn) : random_(seed), drawn_(drawn) {}

  Xoshiro& random() { return random_; }
  bool Has(const char* feature) const { return drawn_.features.contains(feature); }
  // Returns true with the probability `chance`, and then records the feature.
  bool Draw(double chance, const char* feature) {
    if (!random_.Chance(chance)) return false;
    drawn_.features.insert(feature);
    return true;
  }

  // Inserts `commands`, which must end with a line break, before the first Cluster exists.
  void InsertAtStart(const std::string& commands) {
    drawn_.text.insert(StartOfLine("cluster main"), commands);
  }
  // Inserts `commands` as an action of a random episode. Such an action follows a pause.
  void InsertAction(const std::string& commands) {
    std::vector<size_t> places;
    for (const std::string_view line : NonEmptyParts(drawn_.text, '\n')) {
      if (line.starts_with("sleep ") && (places.empty() || line.ends_with("ms")))
        places.push_back(static_cast<size_t>(line.data() - drawn_.text.data()) + line.size() + 1);
    }
    drawn_.text.insert(places[random_.Below(places.size())], commands);
  }

 private:
  size_t StartOfLine(std::string_view line) const {
    return ("\n" + drawn_.text).find(fmt::format("\n{}\n", line));
  }

  Xoshiro random_;
  DrawnScenario& drawn_;
};

}  // namespace

void DrawPlatform([[maybe_unused]] uint64_t seed, [[maybe_unused]] DrawnScenario& drawn) {
  // Each subject gets an editor whose seed differs from `seed` by a constant of its own.
}

}  // namespace dohle::product::promises
