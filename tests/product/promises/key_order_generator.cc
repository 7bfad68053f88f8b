#include "tests/product/promises/key_order_generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <vector>

#include "lib/base/text_list.h"
#include "lib/base/xoshiro.h"

namespace dohle::product::promises {
namespace {

// The arguments of one call are evaluated in an unspecified order, so each call may draw at most one number.
class KeyOrderGenerator {
 public:
  KeyOrderGenerator(uint64_t seed, DrawnScenario& drawn)
      : random_(seed ^ 0x6b65792d6f726472), drawn_(drawn) {}

  void Run();

 private:
  bool Draw(double chance, const char* feature) {
    if (!random_.Chance(chance)) return false;
    drawn_.features.insert(feature);
    return true;
  }
  template <typename T>
  T OneOf(std::initializer_list<T> values) {
    return values.begin()[random_.Below(values.size())];
  }
  std::string AnyBroker() { return fmt::format("main-broker-{}", random_.Between(0, brokers_ - 1)); }

  std::string DrawTopic();
  std::string DrawGrowth();
  std::string DrawFault();

  Xoshiro random_;
  DrawnScenario& drawn_;
  int brokers_ = 1;  // The number with which the Cluster begins.
  int partitions_ = 0;
  bool autoscaled_ = false;
  bool expires_ = false;
};

std::string KeyOrderGenerator::DrawTopic() {
  partitions_ = OneOf({2, 3});
  const int replicas = std::min(brokers_, OneOf({1, 2, 3, 3, 3}));
  std::string config = "segment.ms: 15000";
  if (drawn_.features.contains("tiering") && Draw(0.5, "ordered-tiering"))
    config += ", remote.storage.enable: true, local.retention.ms: 10000";
  expires_ = Draw(0.3, "ordered-retention");
  if (expires_) config += ", retention.ms: 120000";
  std::string order =
      drawn_.features.contains("refuse-late-records") ? "lateRecords: Refuse" : "lateRecords: Accept";
  if (!Draw(0.4, "adopt-partitioner")) order += ", partitioner: Murmur2";
  std::string text = fmt::format(
      "topic ordered\n  partitions: {}\n  replicas: {}\n  config: {{{}}}\n  preserveKeyOrder: {{{}}}\n",
      partitions_, replicas, config, order);
  autoscaled_ = Draw(0.3, "grow-by-autoscaler");
  // Only the higher load of DrawGrowth() exceeds the target.
  if (autoscaled_)
    text += fmt::format("  autoscaling: {{maxPartitions: {}, targetBytesPerSecondPerPartition: 400}}\n",
                        4 * partitions_);
  return text;
}

std::string KeyOrderGenerator::DrawFault() {
  const std::string pod = AnyBroker();
  const std::string other = AnyBroker();
  const std::string lasting = fmt::format(" for {}s", OneOf({2, 4, 10, 20}));
  const std::string fault =
      OneOf<std::string>({"crash " + pod, "freeze " + pod + lasting, "slow-disk " + pod + " 2s" + lasting,
                          "power-cut " + pod + lasting, "lossy " + pod + lasting, "stop-operator" + lasting,
                          pod == other ? "isolate " + pod + lasting : "cut " + pod + " " + other + lasting});
  return fmt::format("try {}\n", fault);
}

std::string KeyOrderGenerator::DrawGrowth() {
  const bool faulty = !drawn_.features.contains("no-fault");
  const bool stops = Draw(0.4, "stopped-group");
  std::string text = stops ? "stop-group ordered\nsleep 3s\n" : "";
  if (faulty && Draw(0.3, "fault-before-growth")) text += DrawFault();
  partitions_ *= 2;
  if (autoscaled_) {
    text += fmt::format("load ordered {}\nsleep 10s\n", 5 * partitions_);
  } else if (Draw(0.4, "grow-by-kafka-tools")) {
    text += fmt::format("try add-partitions ordered {}\n", partitions_);
  } else {
    drawn_.features.insert("grow-by-hand");
    text += fmt::format("patch Topic/ordered {{spec: {{partitions: {}}}}}\n", partitions_);
  }
  // The next fault or edit meets any step of the switch.
  text += fmt::format("sleep {}ms\n", OneOf({0, 100, 1000, 3000, 5200, 7000}));
  if (faulty && Draw(0.4, "fault-during-growth")) text += DrawFault();
  // Otherwise the group stays stopped until the end of the episode, which can outlast a short retention.
  if (stops && (expires_ || random_.Chance(0.5)))
    text += fmt::format("sleep {}s\nstart-group ordered\n", OneOf({10, 55}));
  return text;
}

void KeyOrderGenerator::Run() {
  if (!Draw(0.3, "key-order")) return;
  for (const std::string& feature : drawn_.features) {
    if (feature.starts_with("brokers-")) brokers_ = feature.back() - '0';
  }
  std::vector<std::string> lines;
  for (const std::string_view line : NonEmptyParts(drawn_.text, '\n'))
    lines.push_back(fmt::format("{}\n", line));
  // An action of an episode follows a pause. A growth must not extend a mistake or a hibernation, which the user ends.
  std::vector<size_t> places;
  size_t last_clients = 0;
  for (size_t i = 0; i < lines.size(); ++i) {
    if (lines[i].starts_with("clients ")) last_clients = i;
    if (lines[i].starts_with("sleep ") && (places.empty() || lines[i].ends_with("ms\n"))) places.push_back(i);
  }
  lines[last_clients] +=
      Draw(0.4, "refuse-late-records") ? "clients ordered ordered refusing " : "clients ordered ordered ";
  lines[last_clients] += OneOf({"classic", "classic cooperative", "consumer", "consumer"});
  lines[last_clients] += Draw(0.5, "ordered-transactions") ? " 2 transactional\n" : " 2\n";
  lines[last_clients] += "wait field Topic/ordered status.keyOrder.partitioner == Murmur2\n";
  std::ranges::find(lines, "wait healthy\n")->insert(0, DrawTopic());
  std::vector<size_t> chosen{places[random_.Below(places.size())]};
  if (Draw(0.6, "second-growth")) chosen.push_back(places[random_.Below(places.size())]);
  std::ranges::sort(chosen);
  for (const size_t place : chosen) lines[place] += DrawGrowth();
  if (drawn_.features.contains("backup") && Draw(0.6, "restore-ordered"))
    lines.emplace_back("restore ordered\n");
  drawn_.text = fmt::format("{}", fmt::join(lines, ""));
}

}  // namespace

void DrawKeyOrder(uint64_t seed, DrawnScenario& drawn) { KeyOrderGenerator(seed, drawn).Run(); }

}  // namespace dohle::product::promises
