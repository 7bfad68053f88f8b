#include "broker/archive/history/history.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <tuple>
#include <utility>

#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/catalog/log_change.h"
#include "broker/archive/chunk/object_check.h"
#include "broker/archive/journal/journal_reader.h"
#include "broker/archive/journal/journal_rules.h"
#include "broker/archive/journal/takeover.h"
#include "lib/backup/messages.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::archive {
namespace {

constexpr int64_t kMaxPointGapMs = 120'000;
constexpr int64_t kMaxFallbackMs = 60'000;
// These constants limit the search for a restore point to recommend in place of a damaged one.
constexpr int kMaxSearchRounds = 16;
constexpr size_t kMaxSearchedPacks = 256;
constexpr uint64_t kMaxSearchedBytes = uint64_t{256} << 20;
constexpr size_t kParallelSearches = 8;
// Before it selects a restore point with recorded damage, Select() reads the unusable objects again to see
// whether they have been recovered. If they exceed these limits, they are not read, and the restore point
// counts as incomplete.
constexpr size_t kMaxRecheckedObjects = 1024;
constexpr uint64_t kMaxRecheckedBytes = uint64_t{4} << 30;

std::string DescribePoint(const PointSummary& point) {
  return fmt::format("{} at {}", point.sequence, backup::FormatTime(point.time_ms));
}

bool HasResetBetween(const Window& window, const PointSummary& earlier, const PointSummary& later) {
  return std::ranges::any_of(window.resets, [&](const CatalogReset& reset) {
    return earlier.sequence < reset.sequence && reset.sequence < later.sequence;
  });
}

// When a cluster is restored to an earlier time, the restore points between that time and the restore are no
// longer part of its history. Returns true if that has happened to `point`, as seen from the commit
// `seen_from`.
bool IsUndone(const Window& window, const PointSummary& point, int64_t seen_from) {
  for (auto reset = window.resets.rbegin(); reset != window.resets.rend(); ++reset) {
    if (reset->sequence > seen_from) continue;
    if (point.sequence > reset->point) return point.sequence < reset->sequence;
    seen_from = reset->point;
  }
  return false;
}

// Finds out which topic id a name had at each restore point. The id changes if the topic is deleted and
// created again. The empty name stands for the whole cluster, and matches every restore point.
class NamedTopic {
 public:
  NamedTopic(const History& history, std::string_view name) : lives_(1) {
    if (name.empty()) return;
    lives_ = history.Topics();
    std::erase_if(lives_, [&](const TopicLife& life) { return life.name != name; });
  }

  std::optional<TopicId> At(const PointSummary& point) const {
    for (const TopicLife& life : lives_) {
      if (life.Contains(point.sequence)) return life.id;
    }
    return std::nullopt;
  }

 private:
  std::vector<TopicLife> lives_;
};

bool NeedsAny(const Catalog& catalog, const std::set<std::string>& keys) {
  const std::set<PackId> packs = PacksOf(catalog);
  return std::ranges::any_of(keys, [&](const std::string& key) {
    if (const std::optional<PackId> pack = ParsePackKey(key)) return packs.contains(*pack);
    const std::optional<ChunkName> chunk = ParseChunkKey(key);
    const auto log = chunk ? catalog.FindBackup(chunk->partition) : nullptr;
    return log != nullptr && chunk->base_offset < log->chunks_end && RefersTo(catalog, *chunk);
  });
}

// Returns the last sequence up to `intact` that predates all objects in `keys`.
int64_t SequenceBefore(const std::set<std::string>& keys, int64_t intact) {
  for (const std::string& key : keys) {
    if (const std::optional<PackId> pack = ParsePackKey(key)) intact = std::min(intact, pack->sequence);
    if (const std::optional<ChunkName> chunk = ParseChunkKey(key)) intact = std::min(intact, chunk->sequence);
  }
  return intact;
}

// Verifies the newest packs of the restore point in `catalog`, and returns the keys of the unusable ones.
// Returns the error of the store if that has prevented a check.
//
// This is done before a restore point is recommended in place of a damaged one. Damage often hits all objects
// from one period, and a nearby restore point can need other packs from that period than the damaged one
// does.
env::Task<StatusOr<std::set<std::string>>> FindUnusablePacks(object_store::ObjectStore& store,
                                                             const Catalog& catalog) {
  std::vector<StoredObject> packs = NeededObjects(catalog, std::nullopt);
  std::erase_if(packs, [](const StoredObject& object) { return object.ranges.empty(); });
  std::ranges::stable_sort(packs, std::greater(),
                           [](const StoredObject& pack) { return pack.ranges.front().pack.sequence; });
  size_t count = 0;
  for (uint64_t bytes = 0; count < std::min(packs.size(), kMaxSearchedPacks) && bytes < kMaxSearchedBytes;)
    bytes += NeededBytes(packs[count++]);
  std::set<std::string> unusable;
  Status store_error;
  const auto check = [&](size_t i) -> env::Task<void> {
    if (!store_error.ok()) co_return;
    const ObjectVerdict verdict = co_await ConfirmObject(store, packs[i]);
    if (verdict.unusable()) {
      unusable.insert(packs[i].key());
    } else {
      store_error.Update(verdict.status);
    }
  };
  co_await env::ForEachBounded(count, kParallelSearches, check);
  if (unusable.empty() && !store_error.ok()) co_return store_error;
  co_return unusable;
}

// Finds out whether an administrator has recovered the objects that the journal lists as unusable. The
// journal may not show that. A committed restore point never changes, and if the cluster is lost, no
// controller updates Catalog::unusable.
struct RestoredObjectCheck {
  // Returns true if the only defect of the restore point `selected` was unusable objects, and all of them are
  // intact now. If `whole_cluster` is false, only the chunks of the partitions in `selected.stale` are
  // checked.
  env::Task<StatusOr<bool>> IsCompleteAgain(const SelectedPoint& selected, bool whole_cluster) {
    std::set<PartitionId> partitions;
    for (const StalePartition& stale : selected.stale) {
      if (stale.cause != StaleCause::kObjectUnusable) co_return false;
      partitions.insert(stale.partition);
    }
    if (known_damage == KnownDamage::kIgnore) co_return true;
    // If the newest catalog lists no unusable objects, nothing needs to be read. The controller has verified
    // each object before removing it from that list.
    if (newest.unusable == nullptr) co_return true;
    std::vector<const StoredObject*> objects;
    uint64_t bytes = 0;
    for (const auto& [id, entry] : *newest.unusable) {
      if (selected.point.sequence <= id.sequence || entry.end <= selected.point.sequence) continue;
      if (!whole_cluster && !partitions.contains(entry.object.partition)) continue;
      objects.push_back(&entry.object);
      bytes += NeededBytes(entry.object);
    }
    if (objects.size() > kMaxRecheckedObjects || bytes > kMaxRecheckedBytes) {
      Advise(*objects.front(), objects.size(),
             "Then allow a partial restore, because they exceed the limit for a check in advance.");
      co_return false;
    }
    for (const StoredObject* object : objects) {
      if (known_damage == KnownDamage::kRecheck) {
        const ObjectVerdict verdict = co_await ConfirmObject(store, *object);
        if (verdict.status.ok()) continue;
        if (!verdict.unusable()) co_return verdict.status;
      }
      Advise(*object, objects.size(),
             "If that is impossible, choose another point, or allow a partial restore.");
      co_return false;
    }
    co_return true;
  }

  void Advise(const StoredObject& example, size_t count, std::string_view next_step) {
    advice = fmt::format(
        "The backup needs {} object(s) that were found missing, damaged or encrypted with an unknown key, "
        "including {}. Recover them from the bucket's versions, or provide their key. {}",
        count, example.key(), next_step);
  }

  object_store::ObjectStore& store;
  const Catalog& newest;
  KnownDamage known_damage;
  // If a restore point was rejected only because of unusable objects, this explains how to recover them.
  std::string advice;
};

// Makes one attempt to read `range` into `bytes`.
env::Task<ObjectVerdict> TryPackRange(object_store::ObjectStore& store, PackRange range, std::string& bytes) {
  const std::string key = PackKey(range.pack);
  StatusOr<std::string> downloaded = co_await store.Get(key, range.position, range.bytes);
  if (absl::IsNotFound(downloaded.status()))
    co_return ObjectVerdict{DataLossError("The object {} is missing.", key)};
  if (!downloaded.ok()) co_return ObjectVerdict{downloaded.status()};
  bytes = *std::move(downloaded);
  const uint32_t crc = Crc32c(bytes);
  if (bytes.size() == range.bytes && crc == range.crc) co_return ObjectVerdict();
  co_return ObjectVerdict{DataLossError("The object {} does not match its checksum.", key), crc};
}

// Runs `search`, which fails with kDataLoss if the bucket has objects that are newer than the commit `last`.
// Such objects usually prove that commits were lost. But the owner of the archive may be running, and may
// simply have continued the journal. If the commit after `last` exists by now, the function therefore returns
// `if_continued`.
env::Task<Status> CheckJournalEndsAt(object_store::ObjectStore& store, int64_t last, env::Task<Status> search,
                                     Status if_continued) {
  const Status checked = co_await std::move(search);
  if (!absl::IsDataLoss(checked)) co_return checked;
  const StatusOr<JournalObject> next = co_await ReadEitherCopy(store, kCommitPrefix, last + 1);
  if (next.ok()) co_return if_continued;
  co_return absl::IsDataLoss(next.status()) ? checked : next.status();
}

}  // namespace

env::Task<StatusOr<History>> History::Open(object_store::ObjectStore& store, env::BlockingPool* pool) {
  History history;
  DOHLE_CO_ASSIGN_OR_RETURN(LoadedJournal loaded, co_await SalvageJournal(store, pool, history.state_));
  // If there is no journal, or no commit follows its last checkpoint, the commits may have been lost. Chunks
  // or packs that are newer than the journal would reveal that.
  if (loaded.damage.ok() && loaded.last_commits.empty()) {
    const int64_t last = loaded.state.last.sequence;
    loaded.damage =
        co_await CheckJournalEndsAt(store, last, CheckNoNewerObjects(store, last),
                                    UnavailableError("The journal changed while it was being read."));
    if (!loaded.damage.ok() && !absl::IsDataLoss(loaded.damage)) co_return loaded.damage;
  }
  if (loaded.state.last.sequence < 0) {
    DOHLE_CO_RETURN_IF_ERROR(loaded.damage);
    co_return MakeStatus(StatusCode::kNotFound, "The prefix holds no backup. Check the URL.");
  }
  history.store_ = &store;
  history.pool_ = pool;
  history.state_ = std::move(loaded.state);
  history.damage_ = loaded.damage;
  for (const auto& span : history.state_.window.spans) {
    for (const PointSummary& point : span->points)
      history.points_.push_back(history.state_.window.Assess(point));
  }
  co_return history;
}

env::Task<Status> History::CheckNewestCommits() const {
  const int64_t last = state_.last.sequence;
  return CheckJournalEndsAt(*store_, last, SearchNewerObjects(*store_, last), OkStatus());
}

std::vector<Period> History::Periods() const {
  const auto continues = [&](const PointSummary& last, const PointSummary& next) {
    return last.complete() == next.complete() && std::abs(next.time_ms - last.time_ms) <= kMaxPointGapMs &&
           !HasResetBetween(state_.window, last, next);
  };
  std::vector<Period> periods;
  for (const PointSummary& point : points_) {
    if (periods.empty() || !continues(periods.back().last, point)) periods.push_back({point});
    periods.back().last = point;
    ++periods.back().points;
  }
  return periods;
}

std::vector<TopicLife> History::Topics() const {
  std::vector<TopicLife> topics;
  for (const auto& span : state_.window.spans)
    topics.insert(topics.end(), span->deleted_topics.begin(), span->deleted_topics.end());
  for (const auto& [id, life] : state_.window.topics) topics.push_back(life);
  std::erase_if(
      topics, [&](const TopicLife& life) { return points_.empty() || life.end <= points_.front().sequence; });
  return topics;
}

Status History::WithNearest(const Status& error, int64_t time_ms, const std::string& topic) const {
  const NamedTopic named(*this, topic);
  DOHLE_CHECK(!error.ok());
  int64_t seen_from = -1;
  for (const PointSummary& point : points_) {
    if (point.time_ms <= time_ms) seen_from = point.sequence;
  }
  if (state_.last.time_ms <= time_ms) seen_from = state_.last.sequence;
  const auto rank = [&](const PointSummary& point) {
    return std::tuple(!point.complete(), IsUndone(state_.window, point, seen_from),
                      std::abs(point.time_ms - std::max<int64_t>(time_ms, 0)));
  };
  const PointSummary* nearest = nullptr;
  for (const PointSummary& point : points_) {
    if (named.At(point) && (nearest == nullptr || rank(point) < rank(*nearest))) nearest = &point;
  }
  if (nearest == nullptr) return error;
  return MakeStatus(
      error.code(), "{} {} point{} is {}.", Message(error),
      nearest->complete() ? "The nearest complete" : "No point is complete. The nearest partial",
      topic.empty() ? "" : " with that topic", DescribePoint(*nearest));
}

StatusOr<PointSummary> History::Locate(const PointQuery& query) const {
  const NamedTopic named(*this, query.topic);
  const auto is_undone = [&](const PointSummary& point) {
    return IsUndone(state_.window, point, state_.last.sequence);
  };
  const PointSummary* found = nullptr;
  for (const PointSummary& point : points_) {
    if (query.point) {
      if (point.sequence == *query.point) found = &point;
    } else if (query.time_ms) {
      // Compare the times, and do not just take the last match. The restore points are not sorted by time if
      // a controller had a wrong clock.
      if (point.time_ms <= *query.time_ms && (found == nullptr || point.time_ms >= found->time_ms))
        found = &point;
    } else if (named.At(point) && (found == nullptr || !is_undone(point) || is_undone(*found))) {
      found = &point;
    }
  }
  const int64_t time_ms = query.time_ms.value_or(query.now_ms);
  // If the end of the journal is unreadable, fail any query that reaches beyond the last readable restore
  // point. A better match may be among the unreadable commits.
  const bool is_past_end =
      points_.empty() || (query.point ? *query.point > state_.last.sequence
                                      : !query.time_ms || time_ms > points_.back().time_ms);
  if (is_past_end && !damage_.ok()) return WithNearest(damage_, time_ms, query.topic);
  if (points_.empty())
    return MakeStatus(
        StatusCode::kOutOfRange,
        "The archive has no restore point. Check the URL, and that its cluster has the backup enabled.");
  if (query.point) {
    if (found == nullptr) return CheckInWindow(state_.window, *query.point);
  } else if (query.time_ms) {
    std::string_view problem;
    if (found == nullptr) problem = "is before the oldest restore point";
    if (found != nullptr && time_ms - found->time_ms > kMaxPointGapMs)
      problem = "has no restore point in the two minutes before it";
    if (time_ms > query.now_ms) problem = "is in the future";
    if (!problem.empty()) {
      return WithNearest(
          MakeStatus(StatusCode::kOutOfRange, "The time {} {}.", backup::FormatTime(time_ms), problem),
          time_ms, query.topic);
    }
  }
  if (found == nullptr)
    return MakeStatus(StatusCode::kNotFound, "No restore point has a topic {}. Check the name.", query.topic);
  if (named.At(*found)) return *found;
  return WithNearest(MakeStatus(StatusCode::kNotFound, "The restore point {} has no topic {}.",
                                DescribePoint(*found), query.topic),
                     found->time_ms, query.topic);
}

env::Task<Status> History::TryReplay(int64_t point, bool allow_partial) const {
  DOHLE_CHECK(!state_.window.CanReplay(point));
  const StatusOr<JournalObject> commit = co_await ReadEitherCopy(*store_, kCommitPrefix, point);
  if (!commit.ok()) co_return commit.status();
  auto load =
      allow_partial ? LoadJournalAt(*store_, pool_, point) : LoadJournalFromBase(*store_, pool_, point);
  const StatusOr<LoadedJournal> loaded = co_await std::move(load);
  co_return loaded.ok() ? loaded->damage : loaded.status();
}

void History::ReportDamage(const Status& error, int64_t point) const {
  if (report_damage_ && IsUnreadable(error) && state_.window.CanReplay(point)) report_damage_(point);
}

env::Task<StatusOr<SelectedPoint>> History::Select(PointQuery query) const {
  DOHLE_CO_ASSIGN_OR_RETURN(const PointSummary located, Locate(query));
  const NamedTopic named(*this, query.topic);
  const NamedTopic offsets(*this, query.group_offsets ? kafka::kConsumerOffsetsTopic : query.topic);
  const NamedTopic shares(*this, query.group_offsets ? kafka::kShareGroupStateTopic : query.topic);
  std::optional<SelectedPoint> partial;
  RestoredObjectCheck recheck{*store_, state_.catalog, query.known_damage, {}};
  Status replayed;
  if (located.unreplayable) replayed = co_await TryReplay(located.sequence, query.allow_partial);
  if (!replayed.ok() && !IsUnreadable(replayed)) co_return replayed;
  for (auto point = points_.rbegin(); point != points_.rend(); ++point) {
    if (point->sequence > located.sequence || (point->sequence == located.sequence && !replayed.ok()))
      continue;
    if (point->sequence < located.sequence) {
      if (query.point || std::abs(located.time_ms - point->time_ms) > kMaxFallbackMs ||
          named.At(*point) != named.At(located) || HasResetBetween(state_.window, *point, located))
        break;
      if (point->unreplayable) continue;
    }
    // When the whole cluster is restored, an earlier restore point that is marked as incomplete can serve as
    // a fallback only if the check below finds that its objects are intact again.
    const bool doubtful = point->sequence < located.sequence && query.topic.empty() && !point->complete();
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(*store_, kCommitPrefix, point->sequence);
    ReportDamage(commit.status(), point->sequence);
    if (doubtful && IsUnreadable(commit.status())) continue;
    if (!commit.ok())
      co_return co_await WithUsable(commit.status(), point->sequence, point->sequence - 1, {});
    SelectedPoint selected{.topic_id = named.At(*point).value_or(TopicId())};
    DOHLE_CO_ASSIGN_OR_RETURN(selected.point, DecodePoint(commit->bytes));
    for (const StalePartition& stale : selected.point.stale) {
      const TopicId& id = stale.partition.topic_id;
      if (query.topic.empty() || id == selected.topic_id || id == offsets.At(*point) ||
          id == shares.At(*point))
        selected.stale.push_back(stale);
    }
    if (selected.stale.empty() && !doubtful) co_return selected;
    DOHLE_CO_ASSIGN_OR_RETURN(const bool complete,
                              co_await recheck.IsCompleteAgain(selected, query.topic.empty()));
    if (complete) {
      selected.stale.clear();
      co_return selected;
    }
    if (!partial && !doubtful) partial = std::move(selected);
    // This restore point lacks only objects that can be recovered, so do not fall back any further. An older
    // restore point would give up intact records, which only the user may decide.
    if (!recheck.advice.empty()) break;
  }
  if (query.allow_partial && partial) co_return *partial;
  if (!replayed.ok()) co_return WithNearest(replayed, located.time_ms, query.topic);
  DOHLE_CHECK(partial.has_value() && !partial->stale.empty());
  if (recheck.advice.empty()) recheck.advice = "Choose another point, or allow a partial restore.";
  co_return WithNearest(
      FailedPreconditionError("The restore point {} lacks records of {} of the selected partitions. {}",
                              DescribePoint(located), partial->stale.size(), recheck.advice),
      located.time_ms, query.topic);
}

env::Task<StatusOr<Catalog>> History::Load(int64_t point) const {
  DOHLE_CO_RETURN_IF_ERROR(CheckInWindow(state_.window, point));
  StatusOr<LoadedJournal> loaded = LoadedJournal{state_};
  if (point != state_.last.sequence) loaded = co_await LoadJournalAt(*store_, pool_, point);
  ReportDamage(loaded.ok() ? loaded->damage : loaded.status(), point);
  if (!loaded.ok()) co_return co_await WithUsable(loaded.status(), point, -1, {});
  if (!loaded->damage.ok())
    co_return co_await WithUsable(loaded->damage, point, loaded->state.last.sequence, {});
  const Catalog& catalog = loaded->state.catalog;
  if (catalog.point == nullptr || catalog.point->sequence != point ||
      loaded->state.last.archive_id != state_.last.archive_id)
    co_return DataLossError("The commit {} is not the expected restore point. Choose another point.", point);
  co_return catalog;
}

env::Task<Status> History::ExplainDamage(Status error, int64_t point, std::set<std::string> keys) const {
  DOHLE_CHECK(!error.ok());
  const int64_t intact = SequenceBefore(keys, point - 1);
  return WithUsable(std::move(error), point, intact, std::move(keys));
}

env::Task<int64_t> History::EndOfNeed(int64_t point, std::set<std::string> keys) const {
  auto low = std::ranges::upper_bound(points_, point, {}, &PointSummary::sequence);
  auto high = points_.end();
  // The binary search assumes that an object is never needed again once a restore point has stopped needing
  // it. A cluster restore that resets the catalog breaks that assumption, so the search begins after the last
  // reset.
  if (const auto& resets = state_.window.resets; !resets.empty() && resets.back().sequence > point)
    low = std::ranges::upper_bound(points_, resets.back().sequence, {}, &PointSummary::sequence);
  while (low != high) {
    DOHLE_CHECK(low < high);
    const auto middle = low + (high - low) / 2;
    const StatusOr<LoadedJournal> loaded = co_await LoadJournalAt(*store_, pool_, middle->sequence);
    if (!loaded.ok() || !loaded->damage.ok() || NeedsAny(loaded->state.catalog, keys)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  co_return low == points_.end() ? state_.last.sequence + 1 : low->sequence;
}

// Each candidate must be loaded by replaying the journal, so there are at most three. They are the last
// restore point before the damage, the first one after the next snapshot of the catalog (base), and the
// latest one.
std::vector<PointSummary> History::Candidates(int64_t point, int64_t intact) const {
  int64_t next_base = kEndlessSequence;
  for (const auto& span : state_.window.spans) {
    if (span->base >= point) next_base = std::min(next_base, span->base);
  }
  std::vector<PointSummary> candidates(3);
  for (const PointSummary& other : points_) {
    if (!other.complete() || IsUndone(state_.window, other, point)) continue;
    if (other.sequence <= intact) candidates[0] = other;
    if (other.sequence > point)
      candidates[other.sequence >= next_base && candidates[1].sequence < 0 ? 1 : 2] = other;
  }
  std::erase_if(candidates, [](const PointSummary& other) { return other.sequence < 0; });
  std::ranges::sort(candidates, {},
                    [&](const PointSummary& other) { return std::abs(other.sequence - point); });
  return candidates;
}

env::Task<Status> History::WithUsable(Status error, int64_t point, int64_t intact,
                                      std::set<std::string> keys) const {
  if (!IsUnreadable(error)) co_return error;
  std::set<int64_t> tried;
  for (int round = 0; round < kMaxSearchRounds; ++round) {
    std::vector<PointSummary> candidates = Candidates(point, intact);
    std::erase_if(candidates, [&](const PointSummary& other) { return tried.contains(other.sequence); });
    if (candidates.empty()) break;
    const PointSummary& other = candidates.front();
    tried.insert(other.sequence);
    const StatusOr<LoadedJournal> loaded = co_await LoadJournalAt(*store_, pool_, other.sequence);
    if (!loaded.ok() || !loaded->damage.ok() || NeedsAny(loaded->state.catalog, keys)) continue;
    if (loaded->state.catalog.point == nullptr) continue;
    StatusOr<std::set<std::string>> further = co_await FindUnusablePacks(*store_, loaded->state.catalog);
    if (!further.ok()) continue;
    if (further->empty()) {
      co_return MakeStatus(error.code(), "{} The nearest point in which no damage was found is {}.",
                           Message(error), DescribePoint(other));
    }
    intact = SequenceBefore(*further, other.sequence <= intact ? other.sequence - 1 : intact);
    keys.merge(*further);
  }
  co_return MakeStatus(error.code(), "{} No complete point is known to be unaffected.", Message(error));
}

std::vector<StoredObject> NeededObjects(const Catalog& catalog, std::optional<TopicId> topic) {
  std::vector<StoredObject> objects;
  std::map<PackId, std::vector<PackRange>> packs;
  const auto add = [&](const PackRange& range) {
    if (range.bytes > 0) packs[range.pack].push_back(range);
  };
  // History::Load() returns no catalog without a point.
  DOHLE_CHECK(catalog.point != nullptr);
  add(catalog.point->metadata);
  for (const auto& [id, partitions] : catalog.backups) {
    if (topic && id != *topic) continue;
    for (const auto& [index, log] : partitions) {
      for (const Extent& extent : log->extents) add(extent.range);
      const auto archived = FindOrEmpty(&catalog, {id, index});
      for (const Chunk& chunk : archived->chunks) {
        if (NeedsChunk(*log, chunk)) objects.push_back({{id, index}, chunk});
      }
    }
  }
  for (auto& [pack, ranges] : packs) {
    std::ranges::sort(ranges, {}, &PackRange::position);
    objects.push_back({.ranges = std::move(ranges)});
  }
  return objects;
}

env::Task<StatusOr<std::string>> ReadPackRange(object_store::ObjectStore& store, PackRange range) {
  if (range.bytes == 0) co_return std::string();
  const std::string key = PackKey(range.pack);
  std::string bytes;
  const auto download = [&] { return TryPackRange(store, range, bytes); };
  const ObjectVerdict verdict = co_await ConfirmDamage(key, download);
  if (!verdict.status.ok()) co_return verdict.status;
  co_return bytes;
}

}  // namespace dohle::archive
