#include "lib/object_store/sim/sim_bucket.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/env/stop_signal.h"

namespace dohle::object_store {
namespace {

StatusOr<std::string> ReadContent(const std::string& key, const ObjectContent& content) {
  std::string bytes(content.file.length, '\0');
  if (!bytes.empty()) {
    const StatusOr<size_t> read =
        content.file.file->ReadAt(content.file.position, bytes.data(), bytes.size());
    if (!read.ok() || *read != bytes.size())
      return UnavailableError("cannot read the file for sim://bucket/{}", key);
  }
  bytes += content.bytes;
  if (content.crc32c && *content.crc32c != Crc32c(bytes))
    return UnavailableError("the content for sim://bucket/{} does not match its checksum", key);
  return bytes;
}

}  // namespace

class SimBucket::Client : public ObjectStore {
 public:
  Client(std::shared_ptr<State> state, std::string name, std::string prefix)
      : state_(std::move(state)), name_(std::move(name)), prefix_(std::move(prefix)) {}

  env::Task<Status> Create(std::string key, ObjectContent content) override {
    ++state_->counts.creates;
    key.insert(0, prefix_);
    return Send<Status>(SimOperation::kCreate, key, [key, bytes = ReadContent(key, content)](State& state) {
      if (!bytes.ok()) return bytes.status();
      if (state.objects.try_emplace(key, *bytes).second) return OkStatus();
      return MakeStatus(StatusCode::kAlreadyExists, "sim://bucket/{} already exists", key);
    });
  }

  env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                           std::string) override {
    DOHLE_CHECK(max_bytes > 0);
    ++state_->counts.gets;
    key.insert(0, prefix_);
    if (state_->faults.on_get) state_->faults.on_get(key, max_bytes);
    const bool corrupt = state_->random.Chance(state_->faults.corrupt_read);
    const bool shorten = state_->random.Chance(state_->faults.short_read);
    return Send<StatusOr<std::string>>(SimOperation::kGet, key, [=](State& state) -> StatusOr<std::string> {
      const auto found = state.objects.find(key);
      if (found == state.objects.end())
        return MakeStatus(StatusCode::kNotFound, "sim://bucket/{} does not exist", key);
      if (position >= found->second.size()) return std::string();
      std::string bytes = found->second.substr(position, max_bytes);
      if (corrupt) {
        char& byte = bytes[state.random.Below(bytes.size())];
        byte = static_cast<char>(byte ^ (1 << state.random.Below(8)));
      }
      if (shorten) bytes.resize(state.random.Below(bytes.size()));
      state.counts.downloaded_bytes += bytes.size();
      return bytes;
    });
  }

  // A token is "@" followed by the first key of its page.
  env::Task<StatusOr<ObjectPage>> List(std::string prefix, std::string token) override {
    DOHLE_CHECK(prefix.empty() || prefix.ends_with('/'));
    ++state_->counts.lists;
    prefix.insert(0, prefix_);
    const size_t hidden = prefix_.size();
    const size_t limit = state_->random.Chance(state_->faults.empty_page) ? 0 : state_->faults.page_size;
    return Send<StatusOr<ObjectPage>>(SimOperation::kList, prefix, [=](State& state) {
      ObjectPage page;
      auto next = state.objects.lower_bound(token.empty() ? prefix : token.substr(1));
      for (; next != state.objects.end() && next->first.starts_with(prefix); ++next) {
        if (page.objects.size() == limit) {
          page.next_token = "@" + next->first;
          break;
        }
        page.objects.push_back({next->first.substr(hidden), next->second.size()});
      }
      return page;
    });
  }

  env::Task<Status> Delete(std::string key) override {
    ++state_->counts.deletes;
    key.insert(0, prefix_);
    return Send<Status>(SimOperation::kDelete, key, [key](State& state) {
      state.objects.erase(key);
      return OkStatus();
    });
  }

  void Stop() override { stop_.Stop(); }

 private:
  absl::Duration Between(absl::Duration low, absl::Duration high) {
    if (high <= low) return low;
    return absl::Nanoseconds(
        state_->random.Between(absl::ToInt64Nanoseconds(low), absl::ToInt64Nanoseconds(high)));
  }

  SimOutcome ChooseOutcome(SimOperation operation, const std::string& key) {
    const SimBucketFaults& faults = state_->faults;
    const std::optional<SimOutcome> decided = faults.decide ? faults.decide(operation, key) : std::nullopt;
    if (!faults.outage.ok()) return SimOutcome::kError;
    if (decided) return *decided;
    if (faults.unreachable.contains(name_)) return SimOutcome::kTimeout;
    if (state_->random.Chance(faults.error)) return SimOutcome::kError;
    if (state_->random.Chance(faults.lost_response)) return SimOutcome::kLostResponse;
    return state_->random.Chance(faults.late) ? SimOutcome::kLate : SimOutcome::kSuccess;
  }

  template <typename Result>
  env::Task<Result> Send(SimOperation operation, std::string key, std::function<Result(State&)> apply) {
    if (stop_.stopped()) co_return Cancelled(key);
    const SimBucketFaults& faults = state_->faults;
    const SimOutcome outcome = ChooseOutcome(operation, key);
    const Status outage = faults.outage;
    // The response must follow the effect, even if the delay is zero.
    const absl::Duration tick = absl::Nanoseconds(1);
    const bool slow = operation == SimOperation::kCreate && state_->random.Chance(faults.slow_write);
    const absl::Duration max_delay = slow ? 2 * faults.max_lateness : faults.max_delay;
    const bool times_out = outcome == SimOutcome::kLate || outcome == SimOutcome::kTimeout;
    const absl::Duration duration =
        (times_out ? faults.timeout : Between(faults.min_delay, max_delay)) + tick;
    const auto result = std::make_shared<Result>();
    if (outcome != SimOutcome::kError && outcome != SimOutcome::kTimeout) {
      // The effect belongs to the world, so that neither a crash nor Stop() prevents it.
      state_->world.After(
          times_out ? duration + Between(tick, faults.max_lateness) : Between({}, duration - tick),
          [state = state_, result, apply = std::move(apply)] { *result = apply(*state); });
    }
    const bool stopped = co_await stop_.SleepFor(duration);
    if (stopped) co_return Cancelled(key);
    if (outcome == SimOutcome::kSuccess) co_return std::move(*result);
    if (!outage.ok()) co_return outage;
    co_return UnavailableError("the request for sim://bucket/{} {}", key, times_out ? "timed out" : "failed");
  }

  static Status Cancelled(const std::string& key) {
    return MakeStatus(StatusCode::kCancelled, "the request for sim://bucket/{} was cancelled", key);
  }

  const std::shared_ptr<State> state_;
  const std::string name_;
  const std::string prefix_;
  env::StopSignal stop_;
};

SimBucket::SimBucket(env::SimWorld& world)
    : state_(std::make_shared<State>(State{world, Xoshiro(world.random().Next())})) {}

std::unique_ptr<ObjectStore> SimBucket::NewClient(std::string name, std::string prefix) {
  return std::make_unique<Client>(state_, std::move(name), std::move(prefix));
}

}  // namespace dohle::object_store
