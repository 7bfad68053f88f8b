// Holds the active controller's state of the link outside the metadata, and derives the progress of one mirror. A new
// controller starts with an empty state. The functions are pure. Times are monotonic milliseconds, except for
// `complete_ms`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/image.h"
#include "lib/link/messages.h"
#include "lib/link/rules.h"

namespace dohle::link {

// A promotion needs the end of every partition to stand still for this long.
inline constexpr int64_t kRequiredQuietMs = 5'000;
// Older reports and listings do not count.
inline constexpr int64_t kMaxReportAgeMs = 4'000, kMaxListingAgeMs = 30'000;

// Adds two counts from outside without overflowing. A negative `count` adds nothing.
inline int64_t AddCount(int64_t sum, int64_t count) {
  return sum + std::clamp<int64_t>(count, 0, INT64_MAX - std::max<int64_t>(sum, 0));
}

struct ListedTopic {
  std::optional<Problem> problem = {};  // It explains why the partitions or the settings are unknown.
  TopicId id = {};
  int32_t partitions = 0;
  std::optional<kafka::ConfigMap> settings = {};  // They are only read if the topic has or needs a mirror.
  int64_t end_offsets = -1;  // The sum of the high watermarks that could be read, from kFinishing on.
};

struct SourceView {
  std::string topics_pattern, exclude_pattern;
  StatusOr<Selection> selection = Selection();
  // Until this time, the first listing for these patterns is awaited. It is 0 once an attempt has ended.
  int64_t awaited_until_ms = 0;
  // It is set if the last attempt has failed. The remaining members then stem from an earlier one.
  std::optional<Problem> problem;
  int64_t started_ms = -1, finished_ms = -1;
  std::string cluster_id;
  // These are the selected topics and the mirrors' sources.
  std::map<std::string, ListedTopic, std::less<>> topics;

  bool Selects(std::string_view topic) const { return selection.ok() && selection->HasTopic(topic); }
  bool IsCurrent(int64_t now_ms) const {
    return !problem && finished_ms >= 0 && now_ms - finished_ms <= kMaxListingAgeMs;
  }
};

struct LinkState {
  struct Report {
    int64_t time_ms = 0;
    std::map<TopicId, CopyReport> topics;
    ImportReport offsets;  // Its topics are sorted by id.
  };
  struct Memory {
    int64_t last_known_lag_records = -1, complete_ms = -1;  // See TopicStatus.
    int64_t ready_ms = -1;  // From this time on, the promotion has lacked nothing but a new listing.
    std::map<int32_t, int64_t> skipped_until;  // For each partition, the skips below this offset are counted.
  };

  // Replaces the previous report of the same broker.
  void Add(BrokerReport report, int64_t now_ms);

  std::string bootstrap_servers;  // It is empty without a link.
  std::shared_ptr<const SourceView> source = std::make_shared<SourceView>();
  std::map<std::string, Problem, std::less<>> failures;  // These topics could not follow the last listing.
  std::map<NodeId, Report> reports;
  std::map<TopicId, Memory> memory;
};

// Returns the names of all mirrors, in sorted order. It scans the settings of all topics.
std::vector<std::string> MirrorNames(const metadata::MetadataImage& image);
// Maps each topic that was ever promoted to the id of its source cluster. The entries outlive the topics.
const metadata::ConfigMap& PromotedTopics(const metadata::MetadataImage& image);
// Returns whether `topic` was promoted from the cluster `cluster_id`, or from any cluster if that id is empty.
bool WasPromoted(const metadata::MetadataImage& image, std::string_view topic, std::string_view cluster_id);
// Returns whether the link has to create or change the local topic `name` for `source`.
bool DiffersFromSource(const metadata::MetadataImage& image, const SourceView& source,
                       const std::string& name);
// Returns whether `source` lists more partitions than the mirror `topic` has. No report covers those partitions.
bool LacksPartitions(const metadata::TopicImage& topic, const SourceView& source);
// Returns whether `report` is recent, and `broker` still leads all `partitions` of `topic` in the same epochs.
bool IsFromLeader(const metadata::TopicImage* topic, NodeId broker, const LinkState::Report& report,
                  const std::vector<LedPartition>& partitions, int64_t now_ms);

// Combines what the current coordinators report about one mirror in its current step.
struct ImportProgress {
  std::vector<std::string> blockers;  // Each coordinator names at most one.
  int32_t missing_shard = -1;         // A partition of __consumer_offsets without a report.
  int64_t imported_groups = -1;       // It is set if all coordinators report this value.
};
ImportProgress ImportProgressOf(const metadata::MetadataImage& image, const LinkState& state, TopicId topic,
                                int64_t step, int64_t now_ms);

struct Progress {
  // Combines the reports of the current leaders. Its lag, times and flags are unknown or false unless they cover all
  // partitions. Its step is that of the mirror only if they all name that step.
  CopyReport total;
  bool moved = false;  // True if a leader reports for the current step that the source is not quiet.
  int64_t age_ms = 0;  // The age of the oldest of those reports.
  std::vector<Problem> problems;
  std::vector<std::string> blockers;  // See TopicStatus::blockers.
};
Progress ProgressOf(const metadata::MetadataImage& image, const LinkState& state,
                    const metadata::TopicImage& topic, const Mirror& mirror, int64_t now_ms);

}  // namespace dohle::link
