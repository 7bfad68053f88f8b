#include "tests/product/promises/link_generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/text_list.h"
#include "lib/base/xoshiro.h"

namespace dohle::product::promises {
namespace {

// `make test` runs the seeds up to this one, and has no time for a second Cluster.
constexpr uint64_t kLastSeedWithoutLink = 3;

// The arguments of one call are evaluated in an unspecified order, so each call may draw at most one number.
class LinkGenerator {
 public:
  LinkGenerator(uint64_t seed, DrawnScenario& drawn) : random_(seed ^ 0x6c696e6b), drawn_(drawn) {}

  void Run();

 private:
  struct Mirrored {
    std::string name;
    bool shrinks = false;  // Whether compaction or retention removes its records.
  };

  bool Draw(double chance, const char* feature) {
    if (!random_.Chance(chance)) return false;
    drawn_.features.insert(feature);
    return true;
  }
  template <typename T>
  T OneOf(std::initializer_list<T> values) {
    return values.begin()[random_.Below(values.size())];
  }
  bool HasAny(std::initializer_list<const char*> phrases) const {
    return std::ranges::any_of(phrases,
                               [&](const char* one) { return drawn_.text.find(one) != std::string::npos; });
  }
  std::string AnyBroker() { return fmt::format("standby-broker-{}", random_.Between(0, brokers_ - 1)); }
  std::string Pause() { return fmt::format("sleep {}ms\n", OneOf({0, 300, 1500, 4000, 5500, 6500})); }

  std::string DrawStandby();
  // Returns a fault that destroys no data, and lasts for `seconds`.
  std::string DrawOutage(int seconds);
  std::string DrawAction();
  std::string DrawMigration();
  std::string DrawFailover();

  Xoshiro random_;
  DrawnScenario& drawn_;
  std::vector<Mirrored> topics_;
  int brokers_ = 1;
  bool faulty_ = false;
  // Whether faults may destroy the standby's records, which then has no clients before the last episode.
  bool fragile_ = false;
  int rolls_ = 0;
  bool emptied_ = false;
};

std::string LinkGenerator::DrawStandby() {
  brokers_ = Draw(0.6, "standby-replicated") ? 3 : 1;
  fragile_ = faulty_ && Draw(0.4, "standby-fragile");
  std::string text = fmt::format("standby\n  brokers: {}\n  internalTls: false\n", brokers_);
  text += "  healing: {replaceAfterSeconds: 30}\n";
  text += fmt::format("  link: {{topics: [\"t.*\", ordered]{}}}\n",
                      Draw(0.15, "link-throttle") ? ", throttle: 100Ki" : "");
  // The damage to the bucket would also hit the standby's objects.
  if (!HasAny({"-objects "}) && Draw(0.3, "standby-backup"))
    text += "  objectStorage: {url: \"s3://bucket/standby\", backup: {}}\n";
  text += fmt::format(
      "  config: {{offsets.topic.num.partitions: 2, transaction.state.log.num.partitions: 2,\n"
      "    share.coordinator.state.topic.num.partitions: 2, log.retention.check.interval.ms: 5000,\n"
      "    log.roll.ms: 10000, log.cleaner.min.cleanable.ratio: 0.01, log.cleaner.backoff.ms: 5000{}}}\n",
      fragile_ ? "" : ", log.flush.interval.messages: 1");
  if (fragile_ || !Draw(0.4, "standby-local-topic")) return text + "wait healthy standby\n";
  return text + "topic local {cluster: standby, partitions: 2}\nwait healthy standby\n" +
         fmt::format("clients standby/local consumer{}\n", OneOf({"", " transactional"}));
}

std::string LinkGenerator::DrawOutage(int seconds) {
  const std::string pod = AnyBroker();
  const std::string lasting = fmt::format(" for {}s", seconds);
  return fmt::format(
      "try {}\n",
      OneOf<std::string>({"crash " + pod, "crash " + pod, "delete-pod " + pod, "freeze " + pod + lasting,
                          "isolate " + pod + lasting, "lossy " + pod + lasting, "slow-disk " + pod + lasting,
                          "cut main standby" + lasting, "cut main standby" + lasting,
                          "cut main " + pod + lasting, "cut main-broker-0 standby" + lasting}));
}

std::string LinkGenerator::DrawAction() {
  if (!faulty_ || random_.Chance(0.1)) {
    drawn_.features.insert("standby-roll");
    return fmt::format("patch Cluster/standby {{spec: {{resources: {{requests: {{cpu: {}m}}}}}}}}\n",
                       100 + ++rolls_);
  }
  const int seconds = OneOf({3, 10, 20, 45, 120});
  if (fragile_ && Draw(0.4, "standby-power-cut")) {
    std::string text;
    for (int i = 0; i < brokers_; ++i) text += fmt::format("try power-cut standby-broker-{} for 10s\n", i);
    return text;
  }
  if (brokers_ > 1 && !emptied_ && !HasAny({"power-cut", "lose-node"}) && Draw(0.1, "standby-empty-disk")) {
    emptied_ = true;
    return fmt::format("try empty-disk {}\n", AnyBroker());
  }
  if (Draw(0.15, "standby-full-disk")) return fmt::format("try full-disk {} for {}s\n", AnyBroker(), seconds);
  return DrawOutage(seconds);
}

std::string LinkGenerator::DrawMigration() {
  std::string text, names, before, after;
  for (const Mirrored& topic : topics_) {
    if (Draw(0.5, "move-group")) text += fmt::format("move-group {}\n{}", topic.name, Pause());
    names += (names.empty() ? "" : ", ") + topic.name;
  }
  for (const Mirrored& topic : topics_) {
    text += fmt::format("stop-clients {}\n", topic.name);
    after += fmt::format("wait 3m link-phase {} Promoted\n", topic.name);
    const bool early = Draw(0.3, "clients-before-promotion");
    const bool impersonates = !early && Draw(0.3, "impersonate");
    (early ? before : after) +=
        fmt::format("move-clients {}{}\n", topic.name, impersonates ? " impersonate" : "");
  }
  text +=
      before + fmt::format("patch Cluster/standby {{spec: {{link: {{promote: [{}]}}}}}}\n", names) + Pause();
  if (faulty_ && Draw(0.6, "fault-during-promotion")) text += DrawOutage(OneOf({2, 5}));
  return text + after;
}

std::string LinkGenerator::DrawFailover() {
  std::string text = OneOf({"isolate main\n", "cut main standby\n"});
  if (Draw(0.5, "failover-without-operator")) text += "stop-operator for 40s\n";
  text += fmt::format("sleep {}s\nrun dohle link failover --cluster standby", OneOf({0, 3, 20}));
  for (const Mirrored& topic : topics_) text += " " + topic.name;
  text += "\n";
  if (Draw(0.5, "fault-during-failover")) text += DrawOutage(OneOf({2, 10}));
  for (const Mirrored& topic : topics_) {
    text += fmt::format("wait 3m link-phase {0} Promoted\nmove-clients {0}{1}\n", topic.name,
                        Draw(0.3, "impersonate") ? " impersonate" : "");
  }
  return text;
}

void LinkGenerator::Run() {
  if (!Draw(0.2, "link")) return;
  faulty_ = !drawn_.features.contains("no-fault");
  std::vector<std::string> lines;
  std::vector<size_t> places;
  for (const std::string_view line : NonEmptyParts(drawn_.text, '\n')) {
    lines.push_back(fmt::format("{}\n", line));
    // An action of an episode follows a pause.
    if (line.starts_with("sleep ") && (places.empty() || line.ends_with("ms")))
      places.push_back(lines.size() - 1);
    if (!places.empty()) continue;
    if (line.starts_with("topic t")) topics_.push_back({std::string(line.substr(line.find(' ') + 1))});
    if (line.starts_with("  config: {segment.ms") && lines[lines.size() - 4].starts_with("topic t"))
      topics_.back().shrinks = line.find("compact") != std::string_view::npos ||
                               line.find(" retention.ms") != std::string_view::npos;
  }
  lines[places.front()] += DrawStandby();
  // A group moves early only if its mirror cannot stop or skip records, because the remedy would take its offsets.
  const bool source_is_safe =
      !HasAny({"empty-disk", "power-cut", "-files ", "lose-node", "-objects ", "delete-claim", "fail-disk"});
  const Mirrored& first = topics_.front();
  if (!fragile_ && source_is_safe && !first.shrinks && Draw(0.6, "move-group-early"))
    lines[places.front()] +=
        fmt::format("wait 2m link-phase {0} Copying\n{1}move-group {0}\n", first.name, Pause());
  for (auto actions = random_.Between(1, 4); actions > 0; --actions) {
    const size_t place = places[random_.Below(places.size())];
    lines[place] += DrawAction();
  }
  drawn_.text = fmt::format("{}", fmt::join(lines, ""));
  if (faulty_ && Draw(0.35, "failover")) {
    drawn_.text += "recover\n" + DrawFailover();
  } else if (Draw(0.75, "migration")) {
    drawn_.text += "recover\n" + DrawMigration();
  } else {
    return;
  }
  drawn_.text += "sleep 8s\n";
  if (faulty_ && Draw(0.6, "fault-after-promotion")) drawn_.text += DrawOutage(10) + "sleep 15s\n";
}

}  // namespace

void DrawLink(uint64_t seed, DrawnScenario& drawn) {
  if (seed > kLastSeedWithoutLink) LinkGenerator(seed, drawn).Run();
}

}  // namespace dohle::product::promises
