#include "broker/archive/journal/object_checker.h"

#include <algorithm>

#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/chunk/object_check.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

// Limits the cost of one kind of check, however large the archive is.
struct CheckRate {
  absl::Duration PauseAfter(uint64_t bytes) const {
    return std::max(min_pause, absl::Seconds(static_cast<double>(bytes) / bytes_per_second));
  }

  absl::Duration min_pause;
  double bytes_per_second;
};
constexpr CheckRate kRoutineRate{absl::Milliseconds(250), 1 << 20};
constexpr CheckRate kUrgentRate{absl::Milliseconds(250), 32 << 20};

constexpr size_t kMaxSuspects = 10'000;
constexpr size_t kSuspectsPerStep = 32;
constexpr size_t kParallelObjectChecks = 4;
// After an object has been checked, further reports about it are ignored for this long. A broker with a wrong
// key or URL would otherwise have the same intact objects checked again and again.
constexpr absl::Duration kSuspectInterval = absl::Seconds(30);
constexpr size_t kObjectsPerRefill = 1000;
// After a background check has visited all its objects, it pauses for this multiple of
// JournalOptions::delete_delay before it starts again. That is six hours by default.
constexpr int kDelaysBetweenCycles = 6;
constexpr absl::Duration kMinCyclePause = absl::Seconds(10);
// Replaying a commit to find the objects that it has retired is expensive, because it visits the whole
// catalog. The next commit is therefore replayed only after this multiple of the time that the previous one
// took.
constexpr int kPausePerReplayTime = 10;

// Applies `commit` to `state`, and returns the objects that the catalog needed before the commit and no
// longer needs. A pack can hold batches of several partitions, which stop needing it at different times. To
// return such a pack with all its byte ranges, the function remembers them in `packs` when it first sees the
// pack.
StatusOr<std::vector<StoredObject>> RetiredBy(JournalState& state,
                                              std::map<PackId, std::vector<PackRange>>& packs,
                                              std::string_view commit) {
  DOHLE_ASSIGN_OR_RETURN(JournalState next, Replay(state, commit));
  std::map<PackId, std::vector<PackRange>> added;
  ForEachRangeInUse(state.catalog, [&](const PackRange& range) {
    if (!packs.contains(range.pack)) added[range.pack].push_back(range);
  });
  packs.merge(added);
  std::set<PackId> kept = PacksOf(next.catalog);
  ForEachChunkInUse(next.catalog, {}, [&](const PartitionId&, const Chunk& chunk) {
    kept.insert(PackId{chunk.sequence, chunk.nonce});
  });
  const JournalState before = std::exchange(state, std::move(next));
  std::vector<StoredObject> retired = ObjectsInUse(
      before.catalog, before.stray_topics, [&](const PackId& id) { return !kept.contains(id); },
      kMaxSuspects);
  for (StoredObject& object : retired) {
    if (object.chunk) continue;
    auto known = packs.extract(object.id());
    DOHLE_CHECK(!known.empty());
    object.ranges = std::move(known.mapped());
    std::ranges::sort(object.ranges, {}, &PackRange::position);
  }
  return retired;
}

env::Task<void> ConfirmInto(object_store::ObjectStore& store, const StoredObject& object,
                            ObjectVerdict& verdict) {
  verdict = co_await ConfirmObject(store, object);
}

// Returns true if it is worth recording that the object of `entry` is unusable. That is not so if no kept
// restore point needs the object, if `state` has recorded the finding already, or if its list of unusable
// objects is full.
bool IsNewFinding(const JournalState& state, const UnusableObject& entry) {
  if (!entry.in_use() && entry.end <= state.window.start()) return false;
  const UnusableObjects* known = state.catalog.unusable.get();
  if (known == nullptr) return true;
  const auto found = known->find(entry.object.id());
  return found == known->end() ? known->size() < kMaxUnusableObjects : found->second.end < entry.end;
}

}  // namespace

void ObjectChecker::Suspect(const PackId& id) {
  if (const auto recent = recent_.find(id); recent != recent_.end() && env_.clock.Now() < recent->second)
    return;
  const Catalog& catalog = writer_.state().catalog;
  if (catalog.IsUnusable(id) && catalog.unusable->at(id).in_use()) return;
  suspects_.insert(id);
  // If there are too many suspects, drop the oldest object. The newest ones matter most, because the brokers
  // are most likely to still have their records and can upload them again.
  if (suspects_.size() > kMaxSuspects) suspects_.erase(suspects_.begin());
  DOHLE_CHECK(suspects_.size() <= kMaxSuspects);
}

void ObjectChecker::Suspect(UnusableObject entry) {
  DOHLE_CHECK(IsWellFormed(entry.object));
  recent_.erase(entry.object.id());
  Suspect(entry.object.id());
  if (urgent_.size() < kMaxSuspects) urgent_.push_back(std::move(entry));
}

env::Task<env::MonotonicTime> ObjectChecker::Step() {
  DOHLE_CHECK(writer_.state().last.sequence >= 0);
  const auto has_suspects = [this] { return !suspects_.empty() || !urgent_.empty(); };
  const auto due_at = [this](const Sweep& sweep) {
    if (sweep.kind != Sweep::Kind::kUnusable && !options_.check_in_background)
      return env::MonotonicTime::Max();
    return sweep.queue.empty() ? std::max(sweep.refill_at, routine_at_) : routine_at_;
  };
  if (has_suspects() && env_.clock.Now() >= urgent_at_) {
    const uint64_t bytes = co_await CheckSuspects();
    urgent_at_ = env_.clock.Now() + kUrgentRate.PauseAfter(bytes);
  }
  for (size_t i = 0; i < sweeps_.size(); ++i) {
    Sweep& sweep = sweeps_[turn_++ % sweeps_.size()];
    if (env_.clock.Now() < due_at(sweep)) continue;
    const uint64_t bytes = co_await Advance(sweep);
    routine_at_ = env_.clock.Now() + kRoutineRate.PauseAfter(bytes);
    break;
  }
  env::MonotonicTime next = has_suspects() ? urgent_at_ : env::MonotonicTime::Max();
  for (const Sweep& sweep : sweeps_) next = std::min(next, due_at(sweep));
  co_return next;
}

env::Task<std::vector<StoredObject>> ObjectChecker::LookUp(std::set<PackId> ids) {
  auto look_up = [state = writer_.state(), &ids] {
    return ObjectsInUse(
        state.catalog, state.stray_topics, [&](const PackId& id) { return ids.contains(id); }, kMaxSuspects);
  };
  co_return co_await env::RunBlocking<std::vector<StoredObject>>(env_.blocking_pool, std::move(look_up));
}

env::Task<uint64_t> ObjectChecker::CheckSuspects() {
  if (urgent_.empty()) {
    const env::MonotonicTime now = env_.clock.Now();
    std::erase_if(recent_, [now](const auto& entry) { return entry.second <= now; });
    for (const PackId& id : suspects_) recent_[id] = now + kSuspectInterval;
    std::set<PackId> ids = std::exchange(suspects_, {});
    std::vector<StoredObject> objects = co_await LookUp(std::move(ids));
    for (StoredObject& object : objects) urgent_.push_front({std::move(object)});
  }
  std::vector<UnusableObject> batch;
  for (; !urgent_.empty() && batch.size() < kSuspectsPerStep; urgent_.pop_front()) {
    if (IsNewFinding(writer_.state(), urgent_.front())) batch.push_back(std::move(urgent_.front()));
  }
  co_return co_await Examine(std::move(batch));
}

env::Task<uint64_t> ObjectChecker::Examine(std::vector<UnusableObject> objects) {
  if (objects.empty()) co_return 0;
  std::vector<ObjectVerdict> verdicts(objects.size());
  const auto check = [&](size_t i) { return ConfirmInto(store_, objects[i].object, verdicts[i]); };
  co_await env::ForEachBounded(objects.size(), kParallelObjectChecks, check);
  uint64_t bytes = 0;
  std::set<PackId> failed;
  for (size_t i = 0; i < objects.size(); ++i) {
    bytes += verdicts[i].downloaded_bytes;
    if (verdicts[i].unusable()) failed.insert(objects[i].object.id());
  }
  if (failed.empty() || !DOHLE_RULE(record_unusable_objects)) co_return bytes;
  // Record nothing unless the journal itself is readable. If this node cannot read its encryption keys, or if
  // the bucket has been replaced, every object seems unusable.
  const Status readable = co_await writer_.CheckOwnership();
  if (!readable.ok()) co_return bytes;
  // The collector may have deleted an object that became unused after it was queued.
  const std::vector<StoredObject> in_use = co_await LookUp(std::move(failed));
  for (size_t i = 0; i < objects.size(); ++i) {
    const bool retired = objects[i].in_use() &&
                         !std::ranges::binary_search(in_use, objects[i].object.id(), {}, &StoredObject::id);
    if (retired || !verdicts[i].unusable() || !IsNewFinding(writer_.state(), objects[i])) continue;
    log::LimitedWarning("archive", "Cannot use the object {} in {}: {}", objects[i].object.key(),
                        options_.url, Message(verdicts[i].status));
    findings_.unusable.push_back(std::move(objects[i]));
  }
  co_return bytes;
}

env::Task<uint64_t> ObjectChecker::Advance(Sweep& sweep) {
  if (sweep.queue.empty()) {
    if (sweep.kind == Sweep::Kind::kUnusable) QueueUnusable(sweep);
    if (sweep.kind == Sweep::Kind::kInUse) co_await QueueInUse(sweep);
    if (sweep.kind == Sweep::Kind::kRetired) co_await QueueRetired(sweep);
  }
  if (sweep.queue.empty()) co_return 0;
  const UnusableObject next = std::move(sweep.queue.front());
  sweep.queue.pop_front();
  if (sweep.kind != Sweep::Kind::kUnusable) {
    std::vector<UnusableObject> batch;
    if (IsNewFinding(writer_.state(), next)) batch.push_back(next);
    co_return co_await Examine(std::move(batch));
  }
  if (!writer_.state().catalog.IsUnusable(next.object.id())) co_return 0;
  const ObjectVerdict verdict = co_await CheckObject(store_, next.object, /*full=*/true);
  if (verdict.status.ok()) {
    log::LimitedInfo("archive", "The object {} in {} is intact again.", next.object.key(), options_.url);
    findings_.intact.push_back(next.object.id());
    recent_.erase(next.object.id());
  }
  co_return verdict.downloaded_bytes;
}

void ObjectChecker::QueueUnusable(Sweep& sweep) {
  DOHLE_CHECK(sweep.queue.empty());
  sweep.refill_at =
      env_.clock.Now() + std::clamp(options_.delete_delay / 2, absl::Seconds(1), absl::Minutes(1));
  if (const auto& unusable = writer_.state().catalog.unusable) {
    for (const auto& [id, entry] : *unusable) sweep.queue.push_back(entry);
  }
}

env::MonotonicTime ObjectChecker::NextCycle() const {
  return env_.clock.Now() + std::max(kDelaysBetweenCycles * options_.delete_delay, kMinCyclePause);
}

env::Task<void> ObjectChecker::QueueInUse(Sweep& sweep) {
  if (cycle_end_ < 0) {
    cycle_end_ = writer_.state().last.sequence;
    // Checking all objects can take longer than a controller's term. The first cycle of a term therefore
    // begins at a random object, so that frequent failovers do not keep the newer objects from being checked.
    const uint64_t skipped = first_cycle_ ? env_.random.Below(static_cast<uint64_t>(cycle_end_) + 1) : 0;
    cursor_ = {static_cast<int64_t>(skipped) - 1, UINT64_MAX};
  }
  auto list = [state = writer_.state(), after = cursor_, end = cycle_end_] {
    const auto is_next = [&](const PackId& id) { return after < id && id.sequence <= end; };
    return ObjectsInUse(state.catalog, state.stray_topics, is_next, kObjectsPerRefill);
  };
  std::vector<StoredObject> objects =
      co_await env::RunBlocking<std::vector<StoredObject>>(env_.blocking_pool, std::move(list));
  if (objects.empty()) {
    cycle_end_ = -1;
    if (!std::exchange(first_cycle_, false)) sweep.refill_at = NextCycle();
    co_return;
  }
  DOHLE_CHECK(cursor_ < objects.back().id());
  cursor_ = objects.back().id();
  for (StoredObject& object : objects) sweep.queue.push_back({std::move(object)});
}

env::Task<void> ObjectChecker::QueueRetired(Sweep& sweep) {
  const env::MonotonicTime began = env_.clock.Now();
  const Window window = writer_.state().window;
  const int64_t sequence = replayed_.last.sequence;
  bool advanced = false;
  if (sequence < 0 && !window.spans.empty()) {
    const int64_t base = window.spans[env_.random.Below(window.spans.size())]->base;
    StatusOr<JournalState> state = co_await ReadState(store_, &env_.blocking_pool, kBasePrefix, base);
    if (IsUnreadable(state.status())) replay_checker_.Suspect(base + 1);
    advanced = state.ok();
    if (advanced) replayed_ = *std::move(state);
  } else if (sequence >= window.start() && sequence < writer_.state().last.sequence) {
    const StatusOr<JournalObject> commit = co_await ReadEitherCopy(store_, kCommitPrefix, sequence + 1);
    if (IsUnreadable(commit.status())) replay_checker_.Suspect(sequence + 1);
    auto replay = [&]() -> std::vector<StoredObject> {
      if (!commit.ok()) return {};
      return RetiredBy(replayed_, replayed_packs_, commit->bytes).value_or(std::vector<StoredObject>());
    };
    std::vector<StoredObject> retired =
        co_await env::RunBlocking<std::vector<StoredObject>>(env_.blocking_pool, replay);
    advanced = replayed_.last.sequence > sequence;
    for (StoredObject& object : retired) sweep.queue.push_back({std::move(object), sequence + 1});
  }
  if (!advanced) {
    replayed_ = JournalState();
    replayed_packs_.clear();
  }
  sweep.refill_at = advanced ? began + kPausePerReplayTime * (env_.clock.Now() - began) : NextCycle();
}

Status DescribeUnusableObjects(const Catalog& catalog, const metadata::MetadataImage& image) {
  if (catalog.unusable == nullptr) return OkStatus();
  const StoredObject* example = nullptr;
  size_t count = 0;
  for (const auto& [id, entry] : *catalog.unusable) {
    if (entry.in_use() && ++count == 1) example = &entry.object;
  }
  if (count == 0) return OkStatus();
  std::string remedy;
  const metadata::TopicImage* topic =
      example->chunk ? image.topics.Find(example->partition.topic_id) : nullptr;
  if (topic != nullptr) {
    // Take the end offset from the current catalog. If a replica has uploaded the last part of the chunk
    // again, the chunk is now shorter than when it was found unusable.
    const auto log = FindOrEmpty(&catalog, example->partition);
    const Chunk* chunk = log->Find(std::max(example->chunk->base_offset, log->start_offset));
    DOHLE_CHECK(chunk != nullptr);
    remedy = fmt::format(
        ", or give up its records and all older ones with `dohle topic trim {} --partition {} --offset {}`",
        topic->name, example->partition.index.value(), chunk->end_offset.value());
  }
  return DataLossError(
      "It needs {} object(s) that are missing, damaged or encrypted with an unknown key, including {}. "
      "Brokers that still have the records upload them again. If the problem stays, restore the object or "
      "its key{}. Make sure that no lifecycle rule or other program changes the bucket.",
      count, example->key(), remedy);
}

}  // namespace dohle::archive
