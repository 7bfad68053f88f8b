// The messages with which a metadata quorum is rebuilt after it has lost its majority. Each node publishes a
// Report, proposal.h compares them, and a node receives the resulting Request as a file.
//
// Each recovery starts a new generation of the metadata log, which continues at the next multiple of
// kGenerationOffsets. An offset therefore reveals how many recoveries a log has seen.
//
// Both messages are one line of NAME=VALUE words. A list of placements has one such line for each partition, and a
// last line that shows that it is complete. All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dohle::recovery {

inline constexpr int64_t kGenerationOffsets = 1'000'000'000'000;
inline constexpr int64_t kMaxGeneration = 1'000;

constexpr int64_t GenerationOf(int64_t offset) { return offset / kGenerationOffsets; }

// A longer list of placements is neither served nor read.
inline constexpr size_t kMaxPlacementsBytes = 64 << 20;

// Locates the replicas of one partition.
struct Placement {
  std::string topic;
  int32_t partition = 0;
  std::vector<int32_t> replicas;
  std::vector<int32_t> complete;  // The replicas that were last known to have all committed records.

  friend bool operator==(const Placement&, const Placement&) = default;
};

// Describes one node's copy of the metadata log.
struct Report {
  std::string cluster_id;
  int32_t node = -1;
  std::string directory;    // The id of the metadata directory.
  bool controller = false;  // True if the node has the controller role.
  bool leads = false;
  bool abstains = false;  // True if the node does not vote, because it may have lost records.
  int32_t last_epoch = 0;
  int64_t end_offset = 0;
  int64_t last_record_ms = 0;  // The Unix time of the last record, or 0 if unknown.
  // Maps the voters in this log to their directory ids, which are empty in a static quorum.
  std::map<int32_t, std::string> voters;
  // The partitions in this log. They are a message of their own, which is only fetched from a proposed survivor.
  std::optional<std::vector<Placement>> placements = {};

  int64_t generation() const { return GenerationOf(end_offset); }
  friend bool operator==(const Report&, const Report&) = default;
};

// Asks `survivor` to begin `generation` as the only voter. Without a survivor, it announces that `generation`
// has started, so that a node with an older log must not vote.
struct Request {
  int64_t generation = 0;
  int32_t survivor = -1;
  // These identify the log that was approved.
  std::string directory;
  int64_t end_offset = 0;
  // The nodes that have reported a log, and those that have reported none. All others are presumed lost.
  std::set<int32_t> intact, emptied;

  // Returns whether the node must rebuild the quorum. That is never true again once its log has changed,
  // whether through this recovery or because the old quorum has returned.
  bool Promotes(const Report& node) const;
  // Returns whether a node whose log is in `own_generation` must stop voting.
  bool Supersedes(int64_t own_generation) const { return survivor < 0 && own_generation < generation; }
  friend bool operator==(const Request&, const Request&) = default;
};

std::string Encode(const Report& report);
std::string Encode(const Request& request);
// A list consists of its encoded placements and the line for their number.
std::string Encode(const Placement& placement);
std::string EncodeEndOfPlacements(size_t count);
// These return nothing if `text` is empty or malformed.
std::optional<Report> ParseReport(std::string_view text);
std::optional<Request> ParseRequest(std::string_view text);
std::optional<std::vector<Placement>> ParsePlacements(std::string_view text);

}  // namespace dohle::recovery
