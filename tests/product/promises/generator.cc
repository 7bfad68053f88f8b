#include "tests/product/promises/generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>
#include <vector>

#include "lib/base/xoshiro.h"
#include "tests/product/promises/key_order_generator.h"
#include "tests/product/promises/link_generator.h"
#include "tests/product/promises/platform_generator.h"
#include "tests/product/promises/sequence_generator.h"
#include "tests/product/promises/zone_generator.h"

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

// A kind of action. `category` selects a function of the Generator, and `variant` selects one of its cases.
struct ActionKind {
  int category = 0;
  int variant = 0;
};

// The arguments of one call are evaluated in an unspecified order, so each call may draw at most one number.
class Generator {
 public:
  Generator(uint64_t seed, bool is_short) : random_(seed), is_short_(is_short) {}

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
  // Counts an edit that moves replicas.
  bool CountMove(const char* feature) {
    moves_ = true;
    return Count("move") && Count(feature);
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
  std::vector<std::string> AllBrokers() const;
  std::string Volumes(std::string_view storage_class) const {
    const auto volume = [&](const char* name, int gib) {
      return fmt::format("{{name: {}, size: {}Gi, storageClassName: {}}}", name, gib, storage_class);
    };
    return fmt::format("volumes: [{}{}]", volume("data", volume_gib_),
                       second_volume_gib_ > 0 ? ", " + volume("more", second_volume_gib_) : "");
  }
  int MostReplicas() const { return std::ranges::max(topics_, {}, &DrawnTopic::replicas).replicas; }

  void DrawCluster();
  // Returns the command that starts the topic's clients.
  std::string DrawTopic(int number);
  void DrawForeignThrottle();
  int AnyVariant() { return Between(0, 1 << 20); }
  ActionKind AnyKind() { return {Between(0, faulty_ ? 23 : 9), AnyVariant()}; }  // Braces fix the order.
  // These functions return false if they have drawn something that does not apply to the Cluster.
  bool DrawAction(ActionKind kind);
  bool DrawClusterEdit(int variant);
  bool DrawTopicEdit(int variant);
  bool DrawMistake(int variant);
  bool DrawFault(int variant);
  bool DrawDamage(int variant);
  bool DrawFileDamage(bool removes);
  bool DrawObjectDamage(int variant);
  bool CutPowerEverywhere();
  // Waits for an effect of the last edit, and injects a fault at once.
  void DrawTimedFault();
  // Only short scenarios have these two kinds of action.
  bool DrawUncommonEdit();
  bool DrawUncommonFault();
  void DrawShortEpisode();
  void DrawLongEpisodes();

  Xoshiro random_;
  const bool is_short_;
  DrawnScenario drawn_;
  int brokers_ = 1;
  int controllers_ = 0;  // The number of dedicated controllers.
  int volume_gib_ = 10;
  int second_volume_gib_ = 0;  // It is 0 if the brokers have one volume.
  std::string storage_class_ = "standard";
  bool autoscaled_ = false;
  bool bucket_ = false;
  bool backup_ = false;
  bool throttled_ = false;
  bool foreign_throttle_ = false;
  bool faulty_ = false;
  bool moves_ = false;             // Whether the last action moves replicas.
  const char* object_fault_ = "";  // All damage to the bucket in one scenario is of this kind.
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
  if (is_short_ && Draw(0.4, "two-volumes")) second_volume_gib_ = 10;
  Line(fmt::format("  storage: {{{}, scaleDownPolicy: {}}}", Volumes(storage_class_),
                   Draw(0.5, "delete-on-scale-in") ? "Delete" : "Retain"));
  bucket_ = random_.Chance(0.6);
  backup_ = bucket_ && Draw(0.6, "backup");
  if (bucket_)
    Line(fmt::format("  objectStorage: {{url: \"s3://bucket/main\"{}}}", backup_ ? ", backup: {}" : ""));
  throttled_ = Draw(0.3, "throttle");
  if (throttled_) Line(fmt::format("  balance: {{throttle: {}}}", OneOf({"1Mi", "100Ki"})));
  autoscaled_ = Draw(0.15, "broker-autoscaler");
  if (autoscaled_) {
    Line(fmt::format("  autoscaling: {{minBrokers: {}, maxBrokers: {}, targetBytesPerSecondPerBroker: 1Ki,",
                     brokers_, brokers_ + 1));
    Line("    scaleOutStabilizationSeconds: 10, scaleInStabilizationSeconds: 30}");
  }
  Line(fmt::format("  healing: {{replaceAfterSeconds: {}}}", OneOf({10, 30, 60})));
  Line("  config: {offsets.topic.num.partitions: 2, transaction.state.log.num.partitions: 2,");
  Line("    share.coordinator.state.topic.num.partitions: 2, log.retention.check.interval.ms: 5000,");
  // An administrator has set a rate and forgotten it. The rates of single brokers take effect only beside the operator's.
  foreign_throttle_ = throttled_ ? Draw(0.35, "broker-throttle") : Draw(0.1, "cluster-throttle");
  // The logs are tiny, and a throttle cannot delay a copy that fits into one response.
  if (foreign_throttle_) Line("    replica.fetch.max.bytes: 1024,");
  Line("    log.cleaner.backoff.ms: 5000, log.segment.delete.delay.ms: 5000}");
}

std::string Generator::DrawTopic(int number) {
  DrawnTopic& topic = topics_.emplace_back(DrawnTopic{fmt::format("t{}", number), Between(1, 3)});
  topic.replicas = std::min(brokers_, OneOf({1, 2, 3, 3, 3}));
  Count(fmt::format("replicas-{}", topic.replicas));
  topic.tiered = bucket_ && Draw(0.5, "tiering");
  topic.compacted = !topic.tiered && Draw(0.35, "compaction");
  // A segment is synced when it is closed, so only a long one keeps old records in the page cache.
  const bool long_segments = !topic.tiered && !topic.compacted && Draw(0.3, "long-segments");
  std::string config = fmt::format("segment.ms: {}", long_segments ? 3'600'000 : OneOf({5000, 15'000}));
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
  const bool old_protocol = transactional && topic.name == "t1";
  if (old_protocol) Count("old-transactions");
  return fmt::format("clients {} {} {}{}{}{}", topic.name, group, Between(1, 2),
                     transactional ? " transactional" : "", old_protocol ? " old-protocol" : "",
                     topic.compacted ? " keyed" : "");
}

std::string Generator::AnyPod() {
  if (controllers_ == 0 || random_.Chance(0.7)) return AnyBroker();
  return fmt::format("main-controller-{}", 1000 + Between(0, controllers_ - 1));
}

std::vector<std::string> Generator::AllBrokers() const {
  std::vector<std::string> pods;
  pods.reserve(static_cast<size_t>(brokers_));
  for (int i = 0; i < brokers_; ++i) pods.push_back(fmt::format("main-broker-{}", i));
  return pods;
}

void Generator::DrawForeignThrottle() {
  // The lower rate is less than the load of one partition.
  const int rate = Draw(0.6, "slow-throttle") ? 50 : 2000;
  if (throttled_) return Line(fmt::format("run dohle cluster throttle {}", rate));
  for (const char* side : {"leader", "follower"})
    Line(fmt::format("configure brokers {}.replication.throttled.rate {}", side, rate));
}

bool Generator::DrawClusterEdit(int variant) {
  switch (variant % 10) {
    case 0:
      if (autoscaled_ || brokers_ == kMaxBrokers) return false;
      PatchCluster(fmt::format("brokers: {}", ++brokers_));
      return CountMove("scale-out");
    case 1:
      // The internal topics have up to three replicas.
      if (autoscaled_ || brokers_ <= 3) return false;
      PatchCluster(fmt::format("brokers: {}", --brokers_));
      return CountMove("scale-in");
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
      Line("try approve-volumes");
      return CountMove("shrink-volumes");
    case 6:
      if (brokers_ == 1) return false;
      Line(fmt::format("try run dohle replace-volumes main {}", Between(0, brokers_ - 1)));
      return CountMove("replace-volumes");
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

bool Generator::DrawTopicEdit(int variant) {
  DrawnTopic& topic = AnyTopic();
  const std::string object = "Topic/" + topic.name;
  switch (variant % 4) {
    case 0:
      // More partitions would move the keys of a compacted topic.
      if (topic.compacted) return false;
      Patch(object, fmt::format("partitions: {}", topic.partitions = std::min(topic.partitions + 1, 5)));
      return Count("add-partitions");
    case 1: {
      const int replicas = Between(1, std::min(brokers_, 3));
      if (std::exchange(topic.replicas, replicas) == replicas) return false;
      Patch(object, fmt::format("replicas: {}", replicas));
      return CountMove("change-replicas");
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
bool Generator::DrawMistake(int variant) {
  const auto try_out = [this](const char* name, const std::string& wrong, const std::string& right) {
    Line(fmt::format("try patch Cluster/main {{spec: {{{}}}}}", wrong));
    Sleep(10, 60);
    PatchCluster(right);
    return Count(name);
  };
  switch (variant % 5) {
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

bool Generator::DrawFault(int variant) {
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
                                        (variant / 64 % 2 == 0 ? "slow-disk " : "starve ") + pod + lasting,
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
  const std::string& fault = faults[static_cast<size_t>(variant) % faults.size()];
  if ((fault.starts_with("bucket") && !bucket_) || (fault.starts_with("cut") && pod == other)) return false;
  Line("try " + fault);
  return true;
}

bool Generator::DrawDamage(int variant) {
  switch (variant % 9) {
    case 0: {
      const int spared = Between(0, 1);
      for (int i = spared; i < brokers_; ++i) Line(fmt::format("try empty-disk main-broker-{}", i));
      for (int i = spared; i < controllers_; ++i)
        Line(fmt::format("try empty-disk main-controller-{}", 1000 + i));
      return Count(spared == 0 ? "empty-all-disks" : "empty-most-disks");
    }
    case 1:
    case 2:
      Line("try empty-disk " + AnyPod());
      return true;
    case 3:
      // Each zone has three Nodes, and a Pod needs one that no other Pod of its kind has.
      if (lost_nodes_++ > 0) return false;
      Line("try lose-node " + AnyPod());
      return true;
    case 4:
    case 5:
      return DrawFileDamage(/*removes=*/false);
    case 6:
      return DrawFileDamage(/*removes=*/true);
    case 7: {
      if (random_.Chance(0.4)) return CutPowerEverywhere();
      std::vector<std::string> pods = AllBrokers();
      for (int i = 0; i < controllers_; ++i) pods.push_back(fmt::format("main-controller-{}", 1000 + i));
      const char* force = OneOf({"", " force"});
      for (const std::string& pod : pods)
        Line(fmt::format("try delete-claim {0}\ntry delete-pod {0}{1}", pod, force));
      return Count("delete-all-claims");
    }
    default:
      return CutPowerEverywhere();
  }
}

bool Generator::DrawFileDamage(bool removes) {
  const DrawnTopic& topic = AnyTopic();
  const std::string partitions = random_.Chance(0.5) ? "*" : std::to_string(Between(0, topic.partitions - 1));
  const std::string segments = fmt::format("/*{}.log", OneOf({0, Between(0, 9)}));
  const std::string files = removes ? OneOf<std::string>({"", segments, segments, "/*index"}) : segments;
  const bool everywhere = random_.Chance(0.3);
  for (const std::string& pod : everywhere ? AllBrokers() : std::vector{AnyBroker()}) {
    Line(fmt::format("try {}-files {} */{}-{}{}", removes ? "remove" : "corrupt", pod, topic.name, partitions,
                     files));
    if (removes) Line("try crash " + pod);
  }
  if (topic.replicas == 1) return Count(removes ? "remove-from-only-replica" : "corrupt-only-replica");
  return !everywhere || Count(removes ? "remove-from-all-replicas" : "corrupt-all-replicas");
}

bool Generator::DrawObjectDamage(int variant) {
  const bool chunks = variant % 3 != 0;
  if (!(chunks ? std::ranges::any_of(topics_, &DrawnTopic::tiered) : backup_)) return false;
  const char* directory = chunks ? "chunks" : "packs";
  Line(fmt::format("try {} */{}/*{}", object_fault_, directory, OneOf({"", " one", " first", " last"})));
  return Count(fmt::format("damage-{}", directory));
}

bool Generator::CutPowerEverywhere() {
  for (const std::string& pod : AllBrokers())
    Line(fmt::format("try power-cut {} for {}s", pod, Between(3, 30)));
  return Count("power-cut-everywhere");
}

void Generator::DrawTimedFault() {
  const char* effect =
      moves_ ? OneOf({"replica-deleted", "replica-deleted", "deleted PersistentVolumeClaim > 0"})
             : OneOf({"deleted Pod > 0", "created Pod > 0"});
  Line(fmt::format("mark\ntry wait 30s {}", effect));
  for (bool drawn = false; !drawn;) {
    const int choice = Between(0, 3);
    drawn = choice == 0   ? CutPowerEverywhere()
            : choice == 1 ? DrawDamage(AnyVariant())
                          : DrawFault(AnyVariant());
  }
}

bool Generator::DrawAction(ActionKind kind) {
  const auto [category, variant] = kind;
  moves_ = false;
  if (category == 0) {
    Line("restart-operator");
    return true;
  }
  if (category >= 9) {
    return category == 9    ? DrawMistake(variant)
           : category <= 16 ? DrawFault(variant)
           : category <= 20 ? DrawDamage(variant)
                            : DrawObjectDamage(variant);
  }
  const bool edits_cluster = category <= 5;
  if (!(edits_cluster ? DrawClusterEdit(variant) : DrawTopicEdit(variant))) return false;
  if (faulty_ && (edits_cluster || moves_) && Draw(0.25, "timed-fault")) DrawTimedFault();
  return true;
}

bool Generator::DrawUncommonEdit() {
  const auto revert = [this](const char* name, const std::string& changed, const std::string& original) {
    Line(fmt::format("try patch Cluster/main {{spec: {{{}}}}}", changed));
    Line(fmt::format("sleep {}s", OneOf({0.2, 2.0, 8.0, 20.0})));
    PatchCluster(original);
    return Count(name);
  };
  switch (Between(0, 7)) {
    case 0: {
      const bool adds = second_volume_gib_ == 0;
      if (!adds && brokers_ == 1) return false;
      second_volume_gib_ = adds ? 10 : second_volume_gib_ - 1;
      PatchCluster(fmt::format("storage: {{{}}}", Volumes(storage_class_)));
      if (!adds) Line("try approve-volumes");
      return Count(adds ? "add-volume" : "shrink-second-volume");
    }
    case 1:
      PatchCluster(fmt::format("internalTls: {}", !drawn_.features.contains("internal-tls")));
      return Count("switch-tls");
    case 2:
      return revert("pause", "paused: true", "paused: false");
    case 3: {
      DrawnTopic& topic = AnyTopic();
      if (!std::exchange(topic.tiered, false)) return false;
      Patch("Topic/" + topic.name, "config: {remote.storage.enable: null, local.retention.ms: null}");
      Line(fmt::format("sleep 2s\ntry run dohle topic recall {} --cluster main", topic.name));
      return Count("recall");
    }
    case 4:
      return backup_ && revert("interrupt-backup", "objectStorage: {backup: {enabled: false}}",
                               "objectStorage: {backup: {enabled: true}}");
    case 5:
      return bucket_ && revert("wrong-bucket", "objectStorage: {url: \"s3://bucket/wrong\"}",
                               "objectStorage: {url: \"s3://bucket/main\"}");
    case 6:
      Line(fmt::format("try delete {}",
                       OneOf({"ConfigMap/main-config", "Service/main-brokers", "Service/main-bootstrap"})));
      return Count("delete-owned-object");
    default:
      return !autoscaled_ && revert("revert-scale-out", fmt::format("brokers: {}", brokers_ + 1),
                                    fmt::format("brokers: {}", brokers_));
  }
}

bool Generator::DrawUncommonFault() {
  const std::string pod = AnyBroker();
  const std::string lasting = fmt::format(" for {}s", OneOf({3, 10, 25, 50}));
  const char* damage = OneOf({"corrupt", "remove"});
  const auto hit_files = [&](const char* name, std::string_view pattern) {
    Line(fmt::format("try {0}-files {1} */{2}\ntry {3} {1}", damage, pod, pattern,
                     OneOf({"crash", "delete-pod"})));
    return Count(name);
  };
  // Without a second copy of the metadata, the records on the remaining volumes cannot be served again.
  const bool metadata_is_replicated = brokers_ >= 3;
  switch (Between(0, 8)) {
    case 0:
      return hit_files("damage-internal-topic",
                       fmt::format("{}-*/*.log", OneOf({"__consumer_offsets", "__transaction_state",
                                                        "__share_group_state"})));
    case 1:
      return metadata_is_replicated &&
             hit_files("damage-metadata", fmt::format("__cluster_metadata-0/{}",
                                                      OneOf({"*", "*.log", "*.checkpoint", "quorum-state"})));
    case 2:
      return hit_files("damage-auxiliary-files", OneOf({"*-checkpoint", "dohle-*", "*.snapshot", "*index",
                                                        "partition.metadata", "meta.properties"}));
    case 3:
    case 4: {
      // A broker that is cut off from "main" still serves clients, although it is deposed.
      const std::string other = OneOf({"main", "main", "operator", "bucket", "application"});
      if (other == "bucket" && !bucket_) return false;
      Line(fmt::format("try cut {} {}{}", pod, other, lasting));
      return Count("cut-from-" + other);
    }
    case 5:
    case 6: {
      if (second_volume_gib_ == 0) return false;
      const std::string claim = fmt::format("{}-main-{}", OneOf({"data", "more"}), pod.back());
      Line("try " + OneOf({"empty-disk " + claim, "delete-claim " + claim, "fail-disk " + claim + lasting,
                           "full-disk " + claim + lasting}));
      return Count("fault-of-one-volume");
    }
    case 7: {
      const std::string fault = OneOf({"crash", "delete-pod", "full-disk"});
      for (const std::string& each : AllBrokers())
        Line(fmt::format("try {} {}{}", fault, each, fault == "full-disk" ? lasting : ""));
      return Count(fault + "-everywhere");
    }
    default:
      Line("try starve main" + lasting);
      return Count("starve-everywhere");
  }
}

void Generator::DrawShortEpisode() {
  Count("short");
  Sleep(5, 25);
  if (faulty_ && Draw(0.7, "write-back")) Line("write-back");
  for (int actions = Between(3, 5); actions > 0; --actions) {
    for (bool drawn = false; !drawn;) {
      const int choice = Between(0, faulty_ ? 5 : 3);
      drawn = choice < 3 ? DrawAction(AnyKind()) : choice == 3 ? DrawUncommonEdit() : DrawUncommonFault();
    }
    Line(fmt::format("sleep {}ms", OneOf({100, 1000, 3000, 8000})));
  }
  Line(fmt::format("sleep {}s\nrecover\naudit", OneOf({5, 20})));
}

void Generator::DrawLongEpisodes() {
  // The other seeds leave everything in the page cache that Dohle does not sync itself.
  const bool writes_back = faulty_ && Draw(0.5, "write-back");
  const bool swarm = Draw(0.3, "swarm");
  std::array kinds{AnyKind(), AnyKind(), AnyKind()};
  for (int episodes = Between(1, 2); episodes > 0; --episodes) {
    Sleep(5, 30);
    if (writes_back) Line("write-back");
    for (int actions = Between(2, 4); actions > 0; --actions) {
      ActionKind& kind = kinds[random_.Below(kinds.size())];
      if (!swarm) kind = AnyKind();
      while (!DrawAction(kind)) kind = AnyKind();
      Line(fmt::format("sleep {}ms", OneOf({100, 1000, 3000, 8000, 20'000})));
    }
    Line(fmt::format("sleep {}s", OneOf({5, 15, 30, 100})));
    Line("recover\naudit");
  }
}

DrawnScenario Generator::Run() {
  DrawCluster();
  std::vector<std::string> clients;
  for (int i = 0, count = is_short_ ? 2 : Between(2, 3); i < count; ++i) clients.push_back(DrawTopic(i));
  Line("wait healthy");
  for (const std::string& command : clients) Line(command);
  if (foreign_throttle_) DrawForeignThrottle();
  faulty_ = !Draw(is_short_ ? 0.15 : 0.25, "no-fault");
  object_fault_ = OneOf({"remove-objects", "truncate-objects", "corrupt-objects"});
  is_short_ ? DrawShortEpisode() : DrawLongEpisodes();
  if (backup_ && Draw(0.7, "restore-topic")) Line("restore " + AnyTopic().name);
  return std::move(drawn_);
}

// Adds rare accidents to the first episode of a scenario with faults.
void DrawAccidents(uint64_t seed, DrawnScenario& drawn) {
  if (drawn.features.contains("no-fault")) return;
  Xoshiro random(seed ^ 0x6163636964656e74);
  constexpr std::string_view kEndOfEpisode = "recover\naudit\n";
  const size_t end = drawn.text.find(kEndOfEpisode);
  // Another fault could keep a Pod from disappearing, so the deletion follows the recovery.
  if (random.Chance(0.08)) {
    drawn.features.insert("delete-cluster");
    drawn.text.insert(end, "recover\nrecreate-cluster\n");
  }
  if (drawn.text.find("objectStorage:") < end && random.Chance(0.15)) {
    drawn.features.insert("damage-journal");
    const std::array faults{"remove", "truncate", "corrupt"};
    const std::array choices{" one", " first", " last", ""};
    const char* fault = faults[random.Below(faults.size())];
    const char* choice = choices[random.Below(choices.size())];
    drawn.text.insert(end, fmt::format("try {}-objects */journal/*{}\nsleep 10s\n", fault, choice));
  }
}

// Gives most share groups a dead-letter topic.
void DrawDeadLetters(uint64_t seed, DrawnScenario& drawn) {
  Xoshiro random(seed ^ 0x6c657474657273);
  // No edit changes the topic, so it must fit the smallest number of brokers.
  int replicas = 3;
  while (replicas > 1 && (drawn.text.find("rokers: 1") != std::string::npos ||
                          drawn.text.find(fmt::format("rokers: {}", replicas - 1)) != std::string::npos))
    --replicas;
  for (const char* topic : {"t0", "t1", "t2"}) {
    const std::string clients = fmt::format("clients {} share", topic);
    const size_t at = drawn.text.find(clients);
    if (at == std::string::npos || !random.Chance(0.7)) continue;
    const std::string feature = random.Chance(0.6) ? "dead-copies" : "dead-letters";
    drawn.features.insert({"dead-letters", feature});
    drawn.text.insert(at + clients.size(), " " + feature);
    drawn.text.insert(drawn.text.find("wait healthy\n"),
                      fmt::format("topic dlq.{} {{partitions: {}, replicas: {}, config: "
                                  "{{errors.deadletterqueue.group.enable: true, segment.ms: 15000}}}}\n",
                                  topic, random.Between(1, 2), replicas));
  }
}

// With this limit, the few records of a scenario are written back, and their writers must pause.
void DrawPacedWrites(uint64_t seed, DrawnScenario& drawn) {
  if (!Xoshiro(seed ^ 0x7061636564).Chance(0.25)) return;
  drawn.features.insert("paced-writes");
  drawn.text.insert(drawn.text.find("log.cleaner.backoff.ms"), "dohle.log.max.dirty.bytes: 16384, ");
}

// With this limit, a few records make a partition busy, so that it moves between the fetchers of its followers.
void DrawBusyPartitions(uint64_t seed, DrawnScenario& drawn) {
  if (!Xoshiro(seed ^ 0x62756c6b).Chance(0.25) ||
      drawn.text.find("replica.fetch.max.bytes") != std::string::npos)
    return;
  drawn.features.insert("busy-partitions");
  drawn.text.insert(drawn.text.find("log.cleaner.backoff.ms"), "replica.fetch.max.bytes: 256, ");
}

// Without this, only about half of the seeds would stay in the first tier, and few of those would have any damage.
void DrawFirstTier(uint64_t seed, DrawnScenario& drawn) {
  if (drawn.features.contains("no-fault") || !Xoshiro(seed ^ 0x74696572).Chance(0.2)) return;
  drawn.features.insert("first-tier");
  drawn.text.insert(0, "stay-in-first-tier\n");
}

}  // namespace

DrawnScenario DrawScenario(uint64_t seed, Extras extras) {
  Xoshiro random(seed ^ 0x73686f7274);
  const bool is_short = extras.short_scenarios && random.Chance(0.6);
  // These three features multiply the cost of a scenario.
  if (is_short && random.Chance(0.8)) extras.key_order = extras.zones = extras.link = false;
  DrawnScenario drawn = Generator(seed, is_short).Run();
  if (extras.paced_writes) {
    DrawPacedWrites(seed, drawn);
    DrawBusyPartitions(seed, drawn);
  }
  if (extras.key_order) DrawKeyOrder(seed, drawn);
  if (extras.zones) DrawZones(seed, drawn);
  if (extras.accidents) DrawAccidents(seed, drawn);
  if (extras.dead_letters) DrawDeadLetters(seed, drawn);
  if (extras.link) DrawLink(seed, drawn);
  if (extras.platform) DrawPlatform(seed, drawn);
  if (extras.sequences) DrawSequence(seed, drawn);
  if (extras.first_tier) DrawFirstTier(seed, drawn);
  return drawn;
}

}  // namespace dohle::product::promises
