#include "tests/product/promises/platform_generator.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_replace.h"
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
  bool Contains(std::string_view text) const { return drawn_.text.find(text) != std::string::npos; }
  // Changes each number that follows `key`.
  void MultiplyByThousand(std::string_view key) {
    std::string& text = drawn_.text;
    for (size_t at = text.find(key); at != std::string::npos; at = text.find(key, at + 1))
      text.insert(text.find_first_not_of("0123456789", at + key.size()), "000");
  }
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
  // Inserts `commands` once the first Cluster is healthy.
  void InsertWhenHealthy(const std::string& commands) {
    drawn_.text.insert(drawn_.text.find('\n', StartOfLine("wait healthy")) + 1, commands);
  }
  // Inserts `commands` before each recovery.
  void InsertBeforeRecoveries(const std::string& commands) {
    drawn_.text = absl::StrReplaceAll(drawn_.text, {{"\nrecover\n", "\n" + commands + "recover\n"}});
  }
  // Replaces every occurrence of `text`.
  void Replace(const char* text, const char* replacement) {
    absl::StrReplaceAll({{text, replacement}}, &drawn_.text);
  }

 private:
  size_t StartOfLine(std::string_view line) const {
    return ("\n" + drawn_.text).find(fmt::format("\n{}\n", line));
  }

  Xoshiro random_;
  DrawnScenario& drawn_;
};

// The policies last until the recovery. They are no faults, so they excuse no pause of a client.
void DrawAdmission(ScenarioEditor editor) {
  const auto one_of = [&](std::initializer_list<const char*> texts) {
    return texts.begin()[editor.random().Below(texts.size())];
  };
  // The standby would have to start within the quota of the first Cluster.
  const bool quota = !editor.Has("link") && editor.Draw(0.15, "quota");
  const bool rewrites = editor.Draw(0.15, "mutating-admission");
  if (rewrites) {
    editor.InsertAtStart("apply {kind: StorageClass, metadata: {name: audited}, provisioner: simulated}\n");
    const std::string policies = fmt::format(
        "rewrite-claims {}\n",
        one_of({"{spec: {storageClassName: audited}}", "{spec: {accessModes: [ReadWriteOncePod]}}",
                "updates {spec: {resources: {requests: {storage: 20Gi}}}}"}));
    const char* pods =
        one_of({R"({spec: {containers: [{name: broker, image: "mirror/dohle-broker:good"}]}})",
                "{spec: {containers: [{name: broker, resources: {requests: {memory: 256Mi}}}]}}",
                "updates {metadata: {labels: {app.kubernetes.io/name: other}}}"});
    if (editor.random().Chance(0.5)) {
      editor.InsertAtStart(policies + fmt::format("rewrite-pods {}\n", pods));
    } else {
      editor.InsertAction(policies);
    }
  }
  if (quota) {
    editor.InsertWhenHealthy(fmt::format(
        "quota team {}\n",
        one_of({"pods=+0", "requests.memory=+0", "requests.memory=+1Gi pods=+1",
                "requests.storage=+0 requests.memory=+2Gi", "persistentvolumeclaims=+0 services=+0"})));
    editor.InsertAction("patch Cluster/main {spec: {resources: {requests: {memory: 1Gi}}}}\n");
  }
  if (quota || rewrites) editor.InsertBeforeRecoveries("end-policies\n");
}

// Drains are no faults, so the checker excuses no pause or error for them.
void DrawDrains(ScenarioEditor editor) {
  if (!editor.Draw(0.3, "drains")) return;
  const bool local = editor.Has("local-volumes");
  if (!local && editor.Draw(0.6, "movable-volumes")) {
    editor.Replace("storageClassName: standard", "storageClassName: movable");
    // A listed zone would have only one Node, and the standby's volumes cannot leave their zone.
    if (!editor.Has("zones") && !editor.Has("link") && editor.Draw(0.7, "three-nodes"))
      editor.InsertAtStart("nodes 3\n");
  }
  // The volume of a dedicated controller cannot leave its zone, which may have only one Node. While the only
  // controller waits for that Node, the cluster has no quorum, and rightly refuses to give up a broker.
  const bool pinned_quorum = editor.Has("three-nodes") && editor.Contains("mode: Dedicated, replicas: 1");
  // A new broker that a quota refuses uses up the disruption budget, like any other broker that is not ready.
  const bool refused_broker =
      editor.Has("quota") && (editor.Contains("{brokers: ") || editor.Contains("maxBrokers"));
  // While replicas move, the throttle applies to every replica that is not in sync. If the user has set it below the
  // load, an evicted broker cannot catch up, and the next eviction must wait.
  const bool throttled = editor.Has("slow-throttle") && (editor.Has("move") || editor.Contains("maxBrokers"));
  const bool may_block = pinned_quorum || refused_broker || throttled;
  for (auto series = editor.random().Between(1, 2); series > 0; --series) {
    std::string commands;
    const auto first = editor.random().Below(3);
    for (auto drains = editor.random().Below(3) + 1; drains > 0; --drains) {
      // A Pod with a local volume is down until its Node returns, and a topic may have no other replica. A fault can
      // rightly block an eviction.
      const bool must_finish = !local && !may_block && editor.Has("no-fault");
      commands += fmt::format("{0}drain node-{1} {2}\nsleep {3}s\ntry uncordon node-{1}\n",
                              must_finish ? "" : "try ", (first + drains) % 3,
                              must_finish ? "10m"
                              : local     ? "8s"
                                          : "45s",
                              editor.random().Between(1, local ? 3 : 20));
    }
    editor.InsertAction(commands);
  }
}

void DrawClocks(ScenarioEditor editor) {
  if (!editor.Draw(0.3, "clocks")) return;
  std::vector<std::string> machines = {"operator", "api"};
  // The active controller dates restore points and promotions, and the checkers need those dates in the true time.
  if (!editor.Contains("backup") && !editor.Has("link") && editor.Draw(0.8, "node-clocks")) {
    for (int node = 0; node < 9; ++node) machines.push_back(fmt::format("node-{}", node));
    // As in Apache Kafka, retention compares the producers' timestamps with the broker's clock, so it must be longer
    // than the error of that clock.
    editor.MultiplyByThousand(" retention.ms: ");
  }
  for (const std::string& machine : machines)
    editor.InsertAtStart(
        fmt::format("clock {} {}s\n", machine, static_cast<int64_t>(editor.random().Below(1201)) - 600));
}

}  // namespace

void DrawPlatform(uint64_t seed, DrawnScenario& drawn) {
  // Each subject gets an editor whose seed differs from `seed` by a constant of its own.
  DrawAdmission(ScenarioEditor(seed ^ 0x61646d6974, drawn));
  DrawDrains(ScenarioEditor(seed ^ 0x647261696e73, drawn));
  DrawClocks(ScenarioEditor(seed ^ 0xC10C'C10C, drawn));
}

}  // namespace dohle::product::promises
