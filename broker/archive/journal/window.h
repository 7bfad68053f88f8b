// The window is the part of the journal that is kept for restores. Each state of the journal has an index of
// it, so that no reader has to search the commits. These types are plain values, and the functions are pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "broker/metadata/persistent_map.h"

namespace dohle::archive {

inline constexpr int64_t kEndlessSequence = INT64_MAX;

struct PointSummary {
  bool complete() const { return stale_partitions == 0 && !broken; }

  int64_t sequence = -1;
  int64_t time_ms = 0;
  int32_t stale_partitions = 0;
  // These flags are not stored, and only Window::Assess() sets them.
  bool broken = false;        // True if the point may need an unusable object, or is unreplayable.
  bool unreplayable = false;  // True unless Window::CanReplay() holds.
};

// The points with sequences above `after` and below `end`.
struct PointRun {
  int64_t after = 0;
  int64_t end = 0;
};

// Returns the sorted and disjoint runs of the points that may need one of `objects`, which may be null. They begin
// with the upload of an object, which can precede its commit.
std::vector<PointRun> BrokenRuns(const UnusableObjects* objects);

// States that the points with sequences in [begin, end) have a topic.
struct TopicLife {
  bool Contains(int64_t point) const { return begin <= point && point < end; }

  TopicId id;
  std::string name;
  int64_t begin = 0;
  int64_t end = kEndlessSequence;
};

// The commits after one base, up to and including the next one. A base is a checkpoint that is kept for
// restores. If its controller has failed before writing it, readers begin at an earlier one.
struct WindowSpan {
  int64_t base = 0;
  // These times are values of CommitHeader::age_ms.
  int64_t begin_age_ms = 0;
  int64_t expiry_age_ms = 0;
  int64_t oldest_upload = kEndlessSequence;  // The lowest sequence of a chunk or pack that these commits add.
  std::vector<PointSummary> points;
  std::vector<TopicLife> deleted_topics;
};

// The objects of one span that the controller has found to be missing, damaged or undecryptable in both copies.
struct SpanDamage {
  bool intact() const { return !base_unreadable && unreadable_commit == kEndlessSequence; }

  int64_t base = 0;
  bool base_unreadable = false;                  // It is also true if the base has never been written.
  int64_t unreadable_commit = kEndlessSequence;  // The first such commit of the span.

  friend bool operator==(const SpanDamage&, const SpanDamage&) = default;
};

// Records that a cluster restore has reset the catalog.
struct CatalogReset {
  int64_t sequence = 0;
  int64_t point = 0;
  std::optional<int64_t> requested_time_ms;
  std::string cluster_id;  // The id of the restored cluster.
};

// A point has the sequence -1 and the time 0 if there is none.
struct RestorablePeriod {
  PointSummary first_complete;
  PointSummary last_complete;
  PointSummary last;
};

struct Window {
  // Returns the sequence of the first base, or kEndlessSequence if nothing is kept.
  int64_t start() const { return spans.empty() ? kEndlessSequence : spans.front()->base; }
  bool HasPoint(int64_t sequence) const;
  // Returns the last commit of the span that follows `base`, or kEndlessSequence for the last span.
  int64_t EndOfSpan(int64_t base) const;
  SpanDamage DamageOf(int64_t base) const;
  // Replaces the damage of the spans in `findings`, and forgets that of expired spans. It must also be called after
  // each change of `spans`.
  void UpdateDamage(const std::vector<SpanDamage>& findings);
  // Returns false if known damage lies between the commit `sequence` and the last readable base before it. Checkpoints
  // do not count, because they are deleted long before the points expire.
  bool CanReplay(int64_t sequence) const;
  // Returns a point of `spans` with its flags. This alone decides whether a point is complete.
  PointSummary Assess(PointSummary point) const;
  RestorablePeriod Restorable() const;
  // An object with a lower sequence belongs to a state in the window only if the first base names it.
  int64_t OldestUpload() const;

  std::vector<std::shared_ptr<const WindowSpan>> spans;
  metadata::PersistentMap<TopicId, TopicLife> topics;  // The topics of the last point.
  std::vector<CatalogReset> resets;                    // They never expire.
  std::vector<PointRun> broken;                        // It is derived from Catalog::unusable.
  std::vector<SpanDamage> damage;      // It has the spans that are not intact, in their order.
  std::vector<PointRun> unreplayable;  // It is derived from `damage`.
};

struct WindowLimits {
  int64_t age_ms = 0;
  int64_t oldest_held_point = kEndlessSequence;
  bool backup_has_ended = false;  // True if no controller has had the backup enabled for a whole retention.
};

// Returns the later values that Window::start() may take now, in ascending order.
std::vector<int64_t> PossibleStarts(const Window& window, const WindowLimits& limits);

}  // namespace dohle::archive
