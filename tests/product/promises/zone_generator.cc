#include "tests/product/promises/zone_generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/text_list.h"
#include "lib/base/xoshiro.h"

namespace dohle::product::promises {
namespace {

// The arguments of one call are evaluated in an unspecified order, so each call may draw at most one number.
class ZoneGenerator {
 public:
  ZoneGenerator(uint64_t seed, DrawnScenario& drawn) : random_(seed ^ 0x7a6f6e6573), drawn_(drawn) {}

  void Run();

 private:
  bool Draw(double chance, const char* feature) {
    if (!random_.Chance(chance)) return false;
    drawn_.features.insert(feature);
    return true;
  }
  char AnyZone() { return static_cast<char>('a' + random_.Below(3)); }
  const char* AnyOutage() { return random_.Chance(0.6) ? "power-cut" : "isolate"; }
  // Returns a list of all zones, or of two.
  std::string DrawList(bool all) {
    const char omitted = all ? ' ' : AnyZone();
    std::vector<std::string> zones;
    for (const char zone : {'a', 'b', 'c'}) {
      if (zone != omitted) zones.push_back(fmt::format("zone-{}", zone));
    }
    return fmt::format("[{}]", fmt::join(zones, ", "));
  }
  static std::string SetList(const std::string& list) {
    return fmt::format("patch Cluster/main {{spec: {{rack: {{zones: {}}}}}}}\n", list);
  }
  // Closes or opens the Nodes of the zones from `first` on.
  static std::string Cordon(int first, bool cordoned) {
    std::string text;
    for (int node = 0; node < 9; ++node) {
      if (node % 3 >= first)
        text += fmt::format("patch Node/node-{} {{spec: {{unschedulable: {}}}}}\n", node, cordoned);
    }
    return text;
  }
  std::string DrawAction();

  Xoshiro random_;
  DrawnScenario& drawn_;
};

std::string ZoneGenerator::DrawAction() {
  if (!drawn_.features.contains("no-fault") && Draw(0.4, "zone-outage")) {
    const char* outage = AnyOutage();
    const char zone = AnyZone();
    return fmt::format("try {} zone-{} for {}s\n", outage, zone, random_.Chance(0.5) ? 20 : 150);
  }
  if (Draw(0.1, "omit-zones")) return SetList("null");
  if (Draw(0.25, "remove-brokers"))
    return fmt::format("annotate Cluster/main dohle.dev/remove-brokers={}\n", random_.Below(4));
  return SetList(DrawList(/*all=*/!Draw(0.65, "list-two-zones")));
}

void ZoneGenerator::Run() {
  if (!Draw(0.3, "zones")) return;
  const bool late = Draw(0.3, "add-zones-later");
  const int open_zones = late ? static_cast<int>(random_.Between(1, 3)) : 3;
  const std::string list = DrawList(/*all=*/!Draw(0.35, "two-zones"));
  std::vector<std::string> lines;
  std::vector<size_t> places;
  size_t last_audit = 0;
  bool started = false;
  for (const std::string_view line : NonEmptyParts(drawn_.text, '\n')) {
    if (line.starts_with("  rack:")) continue;
    std::string& text = lines.emplace_back(fmt::format("{}\n", line));
    if (line == "cluster main") {
      text = Cordon(open_zones, true) + text +
             fmt::format("  rack: {{topologyKey: topology.kubernetes.io/zone{}}}\n",
                         late ? "" : ", zones: " + list);
    }
    if (line == "wait healthy" && !std::exchange(started, true))
      text += Cordon(open_zones, false) + "guard-zones\n";
    // An action of an episode follows a pause.
    if (line.starts_with("sleep ") && (places.empty() || line.ends_with("ms")))
      places.push_back(lines.size() - 1);
    if (line.starts_with("patch Cluster/main {spec: {brokers:") && Draw(0.5, "remove-brokers"))
      text.insert(0, fmt::format("annotate Cluster/main dohle.dev/remove-brokers={}\n", random_.Below(4)));
    if (line != "audit") continue;
    text += "wait 3m brokers-by-zone even\n";
    last_audit = lines.size() - 1;
  }
  if (late) lines[places.front()] += SetList(list);
  for (auto actions = random_.Between(1, 3); actions > 0; --actions) {
    const size_t place = places[random_.Below(places.size())];
    lines[place] += DrawAction();
  }
  if (!drawn_.features.contains("no-fault") && Draw(0.7, "fail-zone")) {
    const char zone = AnyZone();
    const char* outage = AnyOutage();
    lines[last_audit] += fmt::format("fail-zone zone-{} {}\nsleep {}s\nrecover\naudit\n", zone, outage,
                                     random_.Chance(0.7) ? 30 : 150);
  }
  drawn_.text = fmt::format("{}", fmt::join(lines, ""));
}

}  // namespace

void DrawZones(uint64_t seed, DrawnScenario& drawn) { ZoneGenerator(seed, drawn).Run(); }

}  // namespace dohle::product::promises
