#include "tests/product/promises/sequence_generator.h"

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/xoshiro.h"

namespace dohle::product::promises {
namespace {

struct Sequence {
  const char* feature;
  bool applies;
  const char* commands;  // {0}, {1} and {2} are the ids of different brokers.
};

}  // namespace

void DrawSequence(uint64_t seed, DrawnScenario& drawn) {
  const auto has = [&](const char* feature) { return drawn.features.contains(feature); };
  // The clients of a link move to the standby.
  if (has("link")) return;
  Xoshiro random(seed ^ 0x73657175656e6365);
  constexpr std::string_view kTransactional = " transactional";
  if (const size_t at = drawn.text.find(kTransactional); has("transactions") && random.Chance(0.5)) {
    drawn.features.insert("aborted-offsets");
    drawn.text.insert(at + kTransactional.size(), " aborted-offsets");
  }
  if (has("no-fault") || !(has("brokers-3") || has("brokers-4")) || !random.Chance(0.6)) return;
  const bool is_combined = drawn.text.find("controllers:") == std::string::npos;
  std::vector<Sequence> sequences{
      {"outdated-replica-returns", has("replicas-3"),
       "try freeze main-broker-{0} for 25s\nsleep 22s\ntry crash main-broker-{1}\ntry crash "
       "main-broker-{2}\nsleep 10s\n"},
      // The absence outlasts the tombstones. The replica is read when the others hand over to it.
      {"absent-replica-leads", has("compaction") && has("replicas-3"),
       "try isolate main-broker-{0} for 70s\nsleep 70s\nrecover\ntry delete-pod main-broker-{1}\nsleep "
       "1s\naudit\nrecover\n"
       "try delete-pod main-broker-{2}\nsleep 1s\naudit\n"},
      {"restart-during-an-outage", true,
       "try isolate main-broker-{0} for 50s\nsleep 20s\ntry run dohle restart main {1}\nsleep 3s\n"
       "try cut operator main for 20s\nsleep 30s\n"},
      {"restart-during-a-move-of-the-votes", is_combined && !has("zones"),
       "patch Cluster/main {{spec: {{controllers: {{mode: Dedicated, replicas: 3}}}}}}\nsleep 100ms\n"
       "try delete-pod main-broker-{0}\ntry delete-pod main-broker-{1}\ntry delete-pod "
       "main-broker-{2}\nsleep 20s\n"},
      // Unless the voters are elsewhere, the quorum would be lost too.
      {"leader-loses-its-followers", has("dedicated-controllers") && has("replicas-3"),
       "try cut main-broker-{0} main-broker-{1} for 100s\ntry cut main-broker-{0} main-broker-{2} for "
       "100s\nsleep 100s\n"},
      {"disk-of-an-only-replica-fails", has("replicas-1"),
       "try fail-disk main-broker-{0} for 80s\nsleep 80s\n"}};
  std::erase_if(sequences, [](const Sequence& sequence) { return !sequence.applies; });
  const Sequence& sequence = sequences[random.Below(sequences.size())];
  drawn.features.insert({"sequence", sequence.feature});
  const uint64_t first = random.Below(3);
  constexpr std::string_view kEndOfEpisode = "recover\naudit\n";
  drawn.text.insert(drawn.text.find(kEndOfEpisode) + kEndOfEpisode.size(),
                    fmt::format(fmt::runtime(sequence.commands), first, (first + 1) % 3, (first + 2) % 3) +
                        std::string(kEndOfEpisode));
}

}  // namespace dohle::product::promises
