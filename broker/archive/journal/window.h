// The window is the part of the journal that is kept for restores. It begins at a base, which is a stored
// snapshot of the catalog, and includes all later commits. Each JournalState has an index of the window and
// its restore points, so that no reader has to search the commits. These types are plain values, and the
// functions are pure.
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
  // The two flags below are not stored in the journal. Only Window::Assess() sets them.
  bool broken = false;        // True if the restore point may need an unusable object, or is unreplayable.
  bool unreplayable = false;  // True if a commit or a base that the restore point needs is unreadable.
};

// A range of restore points, namely those with sequences above `after` and below `end`.
struct PointRun {
  int64_t after = 0;
  int64_t end = 0;
};

// Returns the ranges of restore points that may need one of the unusable `objects`, which may be null. The
// ranges are sorted and disjoint. A range begins when the upload of its object began, which can be earlier
// than the commit that added the object. It can therefore include restore points that do not need the object.
std::vector<PointRun> BrokenRuns(const UnusableObjects* objects);

// The lifetime of a topic in the backup. The restore points with sequences in [begin, end) contain the topic.
struct TopicLife {
  bool Contains(int64_t point) const { return begin <= point && point < end; }

  TopicId id;
  std::string name;
  int64_t begin = 0;
  int64_t end = kEndlessSequence;
};

// A span is a section of the journal. It consists of the commits after one base, up to and including the
// commit of the next base. A base is a snapshot of the catalog that is kept for restores. If a controller
// fails before it has written a base, readers replay the span from an earlier base.
struct WindowSpan {
  int64_t base = 0;
  // These times are values of CommitHeader::age_ms.
  int64_t begin_age_ms = 0;
  int64_t expiry_age_ms = 0;
  int64_t oldest_upload = kEndlessSequence;  // The lowest sequence of a chunk or pack that these commits add.
  std::vector<PointSummary> points;
  std::vector<TopicLife> deleted_topics;
};

// The damage in one span, which is a base (a snapshot of the catalog) with the commits up to the next base.
// An object counts as unreadable if the controller has found both its copies missing, damaged or
// undecryptable.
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

// The first and the last complete restore point that are kept, and the last restore point of any kind. If
// there is no such restore point, the field has the sequence -1 and the time 0.
struct RestorablePeriod {
  PointSummary first_complete;
  PointSummary last_complete;
  PointSummary last;
};

struct Window {
  // Returns the sequence of the first base, or kEndlessSequence if nothing is kept.
  int64_t start() const { return spans.empty() ? kEndlessSequence : spans.front()->base; }
  bool HasPoint(int64_t sequence) const;
  // Returns the last commit of the span that begins after the base `base`, which is the sequence of the next
  // base. Returns kEndlessSequence if there is no later base.
  int64_t EndOfSpan(int64_t base) const;
  SpanDamage DamageOf(int64_t base) const;
  // Stores `findings` in `damage`, where each one replaces the earlier entry for the same span, and
  // recomputes `unreplayable`. It also removes the entries of expired spans, so it must be called after each
  // change of `spans` too.
  void UpdateDamage(const std::vector<SpanDamage>& findings);
  // Returns whether the state after the commit `sequence` can be loaded, as far as the recorded damage shows.
  // That requires a readable base, and all commits from that base up to `sequence`. Ordinary checkpoints are
  // not considered, because they are deleted long before the restore points expire.
  bool CanReplay(int64_t sequence) const;
  // Returns `point`, which must come from `spans`, with its flags `broken` and `unreplayable` set. Every
  // decision on whether a restore point is complete must use this method.
  PointSummary Assess(PointSummary point) const;
  RestorablePeriod Restorable() const;
  // Returns the lowest upload sequence among the chunks and packs that the commits in the window have added.
  // A kept restore point can need an older object only if the first base of the window refers to that object.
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

// Returns the sequences to which the start of the window may be moved now, in ascending order. Moving the
// start expires the restore points before it.
std::vector<int64_t> PossibleStarts(const Window& window, const WindowLimits& limits);

}  // namespace dohle::archive
