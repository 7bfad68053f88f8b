#include "tests/sim/damage/combination.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "lib/kafka/record_batch.h"

namespace dohle::sim {
namespace {

// This is longer than any time for which a running node waits for another one.
const absl::Duration kLateStart = absl::Seconds(25);

struct Harm {
  enum class Kind { kRemove, kEmpty, kShorten, kFlipBit, kRollBack };

  std::string path;
  Kind kind = Kind::kRemove;
  uint64_t position = 0;  // It selects the new length or the bit, modulo the size.
  size_t backup = 0;      // An index into StoppedCluster::backups.
};

// Chooses a type of file first, so that the many indexes do not crowd out the files that exist only once. The
// types are derived from the names, so the simulation also damages files that are introduced later.
std::string DrawPath(const DiskImage& disk, Xoshiro& random) {
  if (disk.empty() || random.Chance(0.12)) return kLogDirectory;
  const bool only_logs = random.Chance(0.3);
  std::map<std::string, std::vector<std::string>> types;
  for (const auto& [path, entry] : disk) {
    if (only_logs && !entry.is_directory && !path.ends_with(".log")) continue;
    std::string type = entry.is_directory ? "directory" : path.substr(path.rfind('/'));
    std::erase_if(type, absl::ascii_isdigit);
    if (absl::StrContains(path, "__cluster_metadata")) type += " of the metadata";
    if (only_logs && path.ends_with(".log") && !absl::StrContains(path, "__")) type += " of a client";
    types[type].push_back(path);
  }
  const auto& paths = std::next(types.begin(), static_cast<int64_t>(random.Below(types.size())))->second;
  return paths[random.Below(paths.size())];
}

std::string ShortenFile(const Harm& harm, std::string* content) {
  const size_t before = content->size();
  content->resize(harm.position % before);
  // A cut between two batches, entries or lines leaves a file that looks valid.
  if ((harm.position >> 63) != 0) {
    if (harm.path.ends_with(".log") || harm.path.ends_with(".checkpoint")) {
      kafka::BatchCursor cursor(*content);
      while (cursor.Next()) {
      }
      content->resize(content->size() - cursor.rest().size());
    } else if (harm.path.ends_with("index")) {
      const size_t entry_bytes = harm.path.ends_with(".txnindex") ? 34 : 24;
      content->resize(content->size() / entry_bytes * entry_bytes);
    } else {
      content->resize(content->rfind('\n') + 1);
    }
  }
  return fmt::format("shortened from {} to {} bytes", before, content->size());
}

// Applies `harm` to `disk` and describes it. Returns an empty string if the harm changes nothing.
std::string ApplyHarm(const Harm& harm, const DiskImage& backup, DiskImage* disk) {
  const auto found = disk->find(harm.path);
  if (found == disk->end()) return "";
  std::string& content = found->second.content;
  const auto within = [&](const auto& entry) { return IsWithin(entry.first, harm.path); };
  switch (harm.kind) {
    case Harm::Kind::kRemove:
      std::erase_if(*disk, within);
      return "removed";
    case Harm::Kind::kEmpty:
      if (!std::exchange(content, "").empty()) return "emptied";
      return std::erase_if(*disk,
                           [&](const auto& entry) { return within(entry) && entry.first != harm.path; }) > 0
                 ? "emptied"
                 : "";
    case Harm::Kind::kShorten:
      return content.empty() ? "" : ShortenFile(harm, &content);
    case Harm::Kind::kFlipBit: {
      if (content.empty()) return "";
      const uint64_t bit = harm.position % (content.size() * 8);
      content[bit / 8] = static_cast<char>(content[bit / 8] ^ (1 << (bit % 8)));
      return fmt::format("changed in bit {} of byte {} of {}", bit % 8, bit / 8, content.size());
    }
    case Harm::Kind::kRollBack:
      if (!backup.contains(harm.path)) return "";
      if (!found->second.is_directory && backup.at(harm.path).content == content) return "";
      std::erase_if(*disk, within);
      std::ranges::copy_if(backup, std::inserter(*disk, disk->end()), within);
      return fmt::format("replaced by backup {}", harm.backup);
  }
  return "";
}

std::vector<size_t> DrawNodeOrder(Xoshiro& random) {
  std::vector<size_t> nodes{0, 1, 2};
  for (size_t i = 1; i < nodes.size(); ++i) std::swap(nodes[i], nodes[random.Below(i + 1)]);
  return nodes;
}

// Damages one or two nodes. Returns the nodes whose whole disk is now an older version.
std::set<size_t> DrawDamage(const StoppedCluster& cluster, Xoshiro& random, Combination* combination) {
  std::set<size_t> rolled_back;
  const auto apply = [&](size_t node, const Harm& harm) {
    const std::string effect = ApplyHarm(harm, cluster.backups[harm.backup][node], &combination->disks[node]);
    if (effect.empty()) return false;
    combination->description += fmt::format("node {}: {} {}; ", node + 1, harm.path, effect);
    combination->damaged.insert(node);
    if (harm.path == kLogDirectory && harm.kind == Harm::Kind::kRollBack) rolled_back.insert(node);
    return true;
  };
  const auto apply_any = [&](size_t node) {
    for (;;) {
      Harm harm{DrawPath(combination->disks[node], random), static_cast<Harm::Kind>(random.Below(5)),
                random.Next(), random.Below(cluster.backups.size())};
      if (combination->disks[node].empty() || apply(node, harm)) return harm;
    }
  };
  const std::vector<size_t> nodes = DrawNodeOrder(random);
  const bool two_nodes = random.Chance(0.5);
  for (int64_t left = random.Chance(0.7) ? 1 : random.Between(2, 3); left > 0; --left) {
    Harm harm = apply_any(nodes[0]);
    if (!two_nodes) continue;
    if (random.Chance(0.3)) harm.position = random.Next();
    if (!random.Chance(0.6) || !apply(nodes[1], harm)) apply_any(nodes[1]);
  }
  return rolled_back;
}

int64_t LastMetadataOffset(const DiskImage& disk) {
  const RecordSet records = RecordsInLog(disk, {"__cluster_metadata", PartitionIndex(0)});
  return records.empty() ? -1 : records.rbegin()->offset;
}

}  // namespace

Combination DrawCombination(const StoppedCluster& cluster, uint64_t seed) {
  Xoshiro random(~seed);
  Combination combination;
  combination.disks = cluster.disks;
  combination.early_writes = random.Chance(0.6);
  combination.initial_controllers = random.Chance(0.5);
  std::vector<Combination::NodeStart>& starts = combination.starts;
  const bool late = random.Chance(0.15);
  absl::Duration at;
  for (const size_t node : DrawNodeOrder(random)) {
    starts.push_back({node, at});
    at += absl::Milliseconds(random.Between(0, random.Chance(0.3) ? 3000 : 100));
  }
  if (late) starts.back().at += kLateStart;
  const std::set<size_t> rolled_back = DrawDamage(cluster, random, &combination);
  for (const size_t node : combination.damaged) {
    const DiskImage& disk = combination.disks[node];
    const auto is_intact = [&](const std::string& path) {
      return disk.contains(path) && disk.at(path).content == cluster.disks[node].at(path).content;
    };
    const std::string identity = env::JoinPath(kLogDirectory, "meta.properties");
    if (disk.contains(identity) && !is_intact(identity) && !is_intact(identity + ".copy"))
      combination.without_identity.insert(node);
  }
  // A node that stopped before the others has a consistent older state too.
  const auto is_outdated = [&](size_t node) {
    return rolled_back.contains(node) ||
           LastMetadataOffset(cluster.disks[node]) < LastMetadataOffset(cluster.disks[starts[2].node]);
  };
  const size_t first = starts[0].node;
  const size_t second = starts[1].node;
  combination.outdated_majority = late && (rolled_back.contains(first) || rolled_back.contains(second)) &&
                                  is_outdated(first) && is_outdated(second);
  combination.description += "starts:";
  for (const Combination::NodeStart& start : starts)
    combination.description +=
        fmt::format(" node {} at {:.2f} s", start.node + 1, absl::ToDoubleSeconds(start.at));
  if (combination.early_writes) combination.description += "; early writes";
  if (cluster.options.dynamic_quorum && combination.initial_controllers)
    combination.description += "; dohle.initial.controllers is still set";
  return combination;
}

}  // namespace dohle::sim
