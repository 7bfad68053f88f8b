#include "tests/product/promises/generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <utility>
#include <vector>

#include "lib/base/xoshiro.h"

namespace dohle::product::promises {
namespace {

constexpr int kMaxBrokers = 5;

struct DrawnTopic {
  std::string name;
  int partitions = 1;
  int replicas = 1;
  bool compacted = false;
  bool tiered = false;
};

// The arguments of one call are evaluated in an unspecified order, so each call may draw at most one number.
class Generator {
 public:
  explicit Generator(uint64_t seed) : random_(seed) {}

  DrawnScenario Run();

 private:
  int Between(int low, int high) { return static_cast<int>(random_.Between(low, high)); }
  template <typename T>
  T OneOf(std::initializer_list<T> values) {
    return values.begin()[random_.Below(values.size())];
  }
  // Returns true with the given probability, and then counts the feature.
  bool Draw(double chance, const char* feature) { return random_.Chance(chance) && Count(feature); }
  bool Count(std::string feature) {
    drawn_.features.insert(std::move(feature));
    return true;
  }
  void Line(std::string_view line) { drawn_.text += fmt::format("{}\n", line); }
  void Patch(std::string_view object, std::string_view spec) {
    Line(fmt::format("patch {} {{spec: {{{}}}}}", object, spec));
  }
  void PatchCluster(std::string_view spec) { Patch("Cluster/main", spec); }
  void Sleep(int low, int high) { Line(fmt::format("sleep {}s", Between(low, high))); }
  DrawnTopic& AnyTopic() { return topics_[random_.Below(topics_.size())]; }
  std::string AnyBroker() { return fmt::format("main-broker-{}", Between(0, brokers_ - 1)); }
  std::string AnyPod();
  std::string Volumes(std::string_view storage_class) const {
    return fmt::format("volumes: [{{name: data, size: {}Gi, storageClassName: {}}}]", volume_gib_,
                       storage_class);
  }
  int MostReplicas() const { return std::ranges::max(topics_, {}, &DrawnTopic::replicas).replicas; }

  void DrawCluster();
  // Returns the command that starts the topic's clients.
  std::string DrawTopic(int number);
  // These functions return false if they have drawn something that does not apply to the Cluster.
  bool DrawClusterEdit();
  bool DrawTopicEdit();
  bool DrawMistake();
  bool DrawFault();
  bool DrawDamage();

  Xoshiro random_;
  DrawnScenario drawn_;
  int brokers_ = 1;
  int controllers_ = 0;  // The number of dedicated controllers.
  int volume_gib_ = 10;
  std::string storage_class_ = "standard";
  bool autoscaled_ = false;
  bool bucket_ = false;
  bool backup_ = false;
  int rolls_ = 0;
  int lost_nodes_ = 0;
  std::vector<DrawnTopic> topics_;
};

void Generator::DrawCluster() {
  brokers_ = OneOf({1, 2, 3, 3, 3, 3, 4});
  Count(fmt::format("brokers-{}", brokers_));
  Line("cluster main");
  Line(fmt::format("  brokers: {}", brokers_));
  if (!Draw(0.1, "internal-tls")) Line("  internalTls: false");
  if (Draw(0.25, "dedicated-controllers")) {
    controllers_ = OneOf({1, 3});
    Line(fmt::format("  controllers: {{mode: Dedicated, replicas: {}}}", controllers_));
  }
  if (Draw(0.3, "racks")) Line("  rack: {topologyKey: topology.kubernetes.io/zone}");
  if (Draw(0.35, "local-volumes")) storage_class_ = "local";
  Line(fmt::format("  storage: {{{}, scaleDownPolicy: {}}}", Volumes(storage_class_),
                   Draw(0.5, "delete-on-scale-in") ? "Delete" : "Retain"));
  bucket_ = random_.Chance(0.6);
  backup_ = bucket_ && Draw(0.6, "backup");
  if (bucket_)
    Line(fmt::format("  objectStorage: {{url: \"s3://bucket/main\"{}}}", backup_ ? ", backup: {}" : ""));
  if (Draw(0.3, "throttle")) Line(fmt::format("  balance: {{throttle: {}}}", OneOf({"1Mi", "100Ki"})));
  autoscaled_ = Draw(0.15, "broker-autoscaler");
  if (autoscaled_) {
    Line(fmt::format("  autoscaling: {{minBrokers: {}, maxBrokers: {}, targetBytesPerSecondPerBroker: 1Ki,",
                     brokers_, brokers_ + 1));
    Line("    scaleOutStabilizationSeconds: 10, scaleInStabilizationSeconds: 30, cooldownSeconds: 30}");
  }
  Line(fmt::format("  healing: {{replaceAfterSeconds: {}}}", OneOf({10, 30, 60})));
  Line("  config: {offsets.topic.num.partitions: 2, transaction.state.log.num.partitions: 2,");
  Line("    share.coordinator.state.topic.num.partitions: 2, log.retention.check.interval.ms: 5000,");
  Line("    log.cleaner.backoff.ms: 5000, log.segment.delete.delay.ms: 5000}");
}

std::string Generator::DrawTopic(int number) {
  DrawnTopic& topic = topics_.emplace_back(DrawnTopic{fmt::format("t{}", number), Between(1, 3)});
  topic.replicas = std::min(brokers_, OneOf({1, 2, 3, 3, 3}));
  Count(fmt::format("replicas-{}", topic.replicas));
  topic.tiered = bucket_ && Draw(0.5, "tiering");
  topic.compacted = !topic.tiered && Draw(0.35, "compaction");
  std::string config = fmt::format("segment.ms: {}", OneOf({5000, 15'000}));
  if (topic.tiered) config += ", remote.storage.enable: true, local.retention.ms: 10000";
  if (topic.compacted) {
    config += ", cleanup.policy: compact, delete.retention.ms: 20000, min.cleanable.dirty.ratio: 0.01";
  } else if (Draw(0.4, "retention")) {
    config += ", retention.ms: 90000";
  }
  if (Draw(0.15, "flush")) config += ", flush.messages: 1";
  Line("topic " + topic.name);
  Line(fmt::format("  partitions: {}\n  replicas: {}\n  config: {{{}}}", topic.partitions, topic.replicas,
                   config));
  if (Draw(0.2, "partition-autoscaler"))
    Line("  autoscaling: {maxPartitions: 5, targetBytesPerSecondPerPartition: 250, keyOrder: Relaxed}");
  const std::string group = OneOf({"classic", "consumer", "streams", "share"});
  Count(group + "-group");
  const bool transactional = Draw(0.4, "transactions");
  return fmt::format("clients {} {} {}{}{}", topic.name, group, Between(1, 2),
                     transactional ? " transactional" : "", topic.compacted ? " keyed" : "");
}

std::string Generator::AnyPod() {
  if (controllers_ == 0 || random_.Chance(0.7)) return AnyBroker();
  return fmt::format("main-controller-{}", 1000 + Between(0, controllers_ - 1));
}

bool Generator::DrawClusterEdit() {
  switch (Between(0, 9)) {
    case 0:
      if (autoscaled_ || brokers_ == kMaxBrokers) return false;
      PatchCluster(fmt::format("brokers: {}", ++brokers_));
      return Count("scale-out");
    case 1:
      // The internal topics have up to three replicas.
      if (autoscaled_ || brokers_ <= 3) return false;
      PatchCluster(fmt::format("brokers: {}", --brokers_));
      return Count("scale-in");
    case 2:
    case 3:
      PatchCluster(fmt::format("resources: {{requests: {{cpu: {}m}}}}", 100 + ++rolls_));
      return Count("roll");
    case 4:
      volume_gib_ += 5;
      PatchCluster(fmt::format("storage: {{{}}}", Volumes(storage_class_)));
      return Count("grow-volumes");
    case 5:
      if (brokers_ == 1) return false;
      --volume_gib_;
      PatchCluster(fmt::format("storage: {{{}}}", Volumes(storage_class_)));
      return Count("shrink-volumes");
    case 6:
      if (brokers_ == 1) return false;
      Line(fmt::format("try run dohle replace-volumes main {}", Between(0, brokers_ - 1)));
      return Count("replace-volumes");
    case 7:
      controllers_ = controllers_ == 0 ? OneOf({1, 3}) : OneOf({0, 4 - controllers_});
      PatchCluster(controllers_ == 0
                       ? "controllers: {mode: Combined, replicas: null}"
                       : fmt::format("controllers: {{mode: Dedicated, replicas: {}}}", controllers_));
      return Count("change-controllers");
    case 8:
      if (backup_) return false;
      backup_ = true;
      PatchCluster(std::exchange(bucket_, true) ? "objectStorage: {backup: {}}"
                                                : "objectStorage: {url: \"s3://bucket/main\", backup: {}}");
      return Count("enable-backup");
    default:
      if (random_.Chance(0.5)) return false;
      PatchCluster("hibernated: true");
      Sleep(5, 40);
      PatchCluster("hibernated: false");
      return Count("hibernate");
  }
}

bool Generator::DrawTopicEdit() {
  DrawnTopic& topic = AnyTopic();
  const std::string object = "Topic/" + topic.name;
  switch (Between(0, 3)) {
    case 0:
      // More partitions would move the keys of a compacted topic.
      if (topic.compacted) return false;
      Patch(object, fmt::format("partitions: {}", topic.partitions = std::min(topic.partitions + 1, 5)));
      return Count("add-partitions");
    case 1: {
      const int replicas = Between(1, std::min(brokers_, 3));
      if (std::exchange(topic.replicas, replicas) == replicas) return false;
      Patch(object, fmt::format("replicas: {}", replicas));
      return Count("change-replicas");
    }
    case 2:
      if (!bucket_ || topic.compacted || std::exchange(topic.tiered, true)) return false;
      Patch(object, "config: {remote.storage.enable: true, local.retention.ms: 10000}");
      return Count("enable-tiering");
    default:
      Line(fmt::format("load {} {}", topic.name, OneOf({1, 10, 20})));
      return Count("change-load");
  }
}

// The user corrects each mistake after a while.
bool Generator::DrawMistake() {
  const auto try_out = [this](const char* name, const std::string& wrong, const std::string& right) {
    Line(fmt::format("try patch Cluster/main {{spec: {{{}}}}}", wrong));
    Sleep(10, 60);
    PatchCluster(right);
    return Count(name);
  };
  switch (Between(0, 4)) {
    case 4: {
      const DrawnTopic& topic = AnyTopic();
      Line("delete Topic/" + topic.name);
      Sleep(5, 30);
      Line("wait not exists Topic/" + topic.name);
      // The new manifest omits the settings, which must not shorten the retention.
      Line(fmt::format("topic {} {{partitions: {}, replicas: {}}}", topic.name, topic.partitions,
                       topic.replicas));
      return Count("delete-topic");
    }
    case 0:
      return try_out("broken-image", "image: \"dohle-broker:broken\"", "image: \"dohle-broker:good\"");
    case 1:
      if (autoscaled_ || MostReplicas() == 1) return false;
      return try_out("too-few-brokers", fmt::format("brokers: {}", MostReplicas() - 1),
                     fmt::format("brokers: {}", brokers_));
    case 2:
      return try_out("unknown-storage-class", fmt::format("storage: {{{}}}", Volumes("missing")),
                     fmt::format("storage: {{{}}}", Volumes(storage_class_)));
    default:
      return try_out("invalid-setting", "config: {log.retention.ms: soon}",
                     "config: {log.retention.ms: null}");
  }
}

bool Generator::DrawFault() {
  const std::string pod = AnyPod();
  const std::string other = AnyPod();
  const std::string lasting = fmt::format(" for {}s", OneOf({3, 10, 20, 45, 120}));
  const std::vector<std::string> faults{"crash " + pod,
                                        "delete-pod " + pod,
                                        "delete-claim " + pod,
                                        "power-cut " + pod + lasting,
                                        "stop-kubelet " + pod + lasting,
                                        "freeze " + pod + lasting,
                                        "full-disk " + pod + lasting,
                                        "slow-disk " + pod + lasting,
                                        "fail-disk " + pod + lasting,
                                        "isolate " + pod + lasting,
                                        "isolate operator" + lasting,
                                        "cut " + pod + " " + other + lasting,
                                        "lossy " + pod + lasting,
                                        "api-outage" + lasting,
                                        "api-errors" + lasting,
                                        "stop-operator" + lasting,
                                        "bucket-outage" + lasting,
                                        "bucket-errors" + lasting};
  const std::string& fault = faults[random_.Below(faults.size())];
  if ((fault.starts_with("bucket") && !bucket_) || (fault.starts_with("cut") && pod == other)) return false;
  Line("try " + fault);
  return true;
}

bool Generator::DrawDamage() {
  const std::string pod = AnyPod();
  const DrawnTopic& topic = AnyTopic();
  const std::string directory = fmt::format("*/{}-{}", topic.name, Between(0, topic.partitions - 1));
  switch (Between(0, 6)) {
    case 6: {
      const int spared = Between(0, 1);
      for (int i = spared; i < brokers_; ++i) Line(fmt::format("try empty-disk main-broker-{}", i));
      for (int i = spared; i < controllers_; ++i)
        Line(fmt::format("try empty-disk main-controller-{}", 1000 + i));
      return Count(spared == 0 ? "empty-all-disks" : "empty-most-disks");
    }
    case 0:
    case 1:
      Line("try empty-disk " + pod);
      return true;
    case 2:
      // Each zone has three Nodes, and a Pod needs one that no other Pod of its kind has.
      if (lost_nodes_++ > 0) return false;
      Line("try lose-node " + pod);
      return true;
    case 3:
      Line(fmt::format("try corrupt-files {} {}/*{}.log", pod, directory, Between(0, 9)));
      return true;
    case 4:
      Line(fmt::format("try remove-files {} {}{}", pod, directory, OneOf({"", "/*0.log", "/*index"})));
      Line("try crash " + pod);
      return true;
    default:
      for (int i = 0; i < brokers_; ++i)
        Line(fmt::format("try power-cut main-broker-{} for {}s", i, Between(3, 30)));
      return Count("power-cut-everywhere");
  }
}

DrawnScenario Generator::Run() {
  DrawCluster();
  std::vector<std::string> clients;
  for (int i = 0, count = Between(2, 3); i < count; ++i) clients.push_back(DrawTopic(i));
  Line("wait healthy");
  for (const std::string& command : clients) Line(command);
  const bool faulty = !Draw(0.25, "no-fault");
  for (int episodes = Between(1, 2); episodes > 0; --episodes) {
    Sleep(5, 30);
    for (int actions = Between(2, 4); actions > 0;) {
      const int choice = Between(0, faulty ? 19 : 9);
      if (choice == 0) Line("restart-operator");
      const bool drawn = choice == 0 || (choice <= 5    ? DrawClusterEdit()
                                         : choice <= 8  ? DrawTopicEdit()
                                         : choice <= 9  ? DrawMistake()
                                         : choice <= 16 ? DrawFault()
                                                        : DrawDamage());
      if (!drawn) continue;
      --actions;
      Line(fmt::format("sleep {}ms", OneOf({100, 1000, 3000, 8000, 20'000})));
    }
    Line(fmt::format("sleep {}s", OneOf({5, 15, 30, 100})));
    Line("recover\naudit");
  }
  if (backup_ && Draw(0.7, "restore-topic")) Line("restore " + AnyTopic().name);
  return std::move(drawn_);
}

}  // namespace

DrawnScenario DrawScenario(uint64_t seed) { return Generator(seed).Run(); }

}  // namespace dohle::product::promises
