#include "broker/archive/journal/object_checker.h"

#include <algorithm>

#include "broker/archive/chunk/object_check.h"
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
// A broker with a wrong key or URL suspects the same intact objects again and again.
constexpr absl::Duration kSuspectInterval = absl::Seconds(30);

env::Task<void> ConfirmInto(object_store::ObjectStore& store, const StoredObject& object,
                            ObjectVerdict& verdict) {
  verdict = co_await ConfirmObject(store, object);
}

// Returns whether `state` lacks the finding that `entry` is unusable, and still has a use for it.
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
  // The newest objects matter most, because the brokers are most likely to still have their records.
  if (suspects_.size() > kMaxSuspects) suspects_.erase(suspects_.begin());
}

env::Task<env::MonotonicTime> ObjectChecker::Step() {
  DOHLE_CHECK(writer_.state().last.sequence >= 0);
  const auto has_suspects = [this] { return !suspects_.empty() || !urgent_.empty(); };
  const auto due_at = [this](const Sweep& sweep) {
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
  if (failed.empty()) co_return bytes;
  // All objects seem unusable if this node's keys are unreadable, or if the bucket has been replaced.
  const Status readable = co_await writer_.CheckOwnership();
  if (!readable.ok()) co_return bytes;
  // An object that has gone out of use since it was queued may have been collected.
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
  if (sweep.queue.empty()) co_await Refill(sweep);
  if (sweep.queue.empty()) co_return 0;
  const UnusableObject next = std::move(sweep.queue.front());
  sweep.queue.pop_front();
  if (!writer_.state().catalog.IsUnusable(next.object.id())) co_return 0;
  const ObjectVerdict verdict = co_await CheckObject(store_, next.object, /*full=*/true);
  if (verdict.status.ok()) {
    log::LimitedInfo("archive", "The object {} in {} is intact again.", next.object.key(), options_.url);
    findings_.intact.push_back(next.object.id());
    recent_.erase(next.object.id());
  }
  co_return verdict.downloaded_bytes;
}

env::Task<void> ObjectChecker::Refill(Sweep& sweep) {
  DOHLE_CHECK(sweep.queue.empty());
  sweep.refill_at =
      env_.clock.Now() + std::clamp(options_.delete_delay / 2, absl::Seconds(1), absl::Minutes(1));
  if (const auto& unusable = writer_.state().catalog.unusable) {
    for (const auto& [id, entry] : *unusable) sweep.queue.push_back(entry);
  }
  co_return;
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
    // A replica may have replaced the last records of the chunk.
    const auto log = FindOrEmpty(&catalog, example->partition);
    const Chunk* chunk = log->Find(std::max(example->chunk->base_offset, log->start_offset));
    DOHLE_CHECK(chunk != nullptr);
    remedy = fmt::format(
        ", or give up its records and all older ones with `dohle topic trim {} --partition {} --offset {}`",
        topic->name, example->partition.index.value(), chunk->end_offset.value());
  }
  return DataLossError(
      "It needs {} object(s) that are missing, damaged or encrypted with an unknown key, including {}. "
      "Brokers "
      "that still have the records upload them again. If the problem stays, restore the object or its key{}. "
      "Make sure that no lifecycle rule or other program changes the bucket.",
      count, example->key(), remedy);
}

}  // namespace dohle::archive
