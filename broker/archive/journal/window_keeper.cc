#include "broker/archive/journal/window_keeper.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::archive {
namespace {

// A new base is written after this many commits, which limits the replay that loading a restore point needs.
constexpr int64_t kMaxCommitsPerSpan = 720;
constexpr int64_t kMinSpansPerRetention = 8;
// A longer retention is reduced to this value, so that adding it to the age of the archive cannot overflow.
constexpr absl::Duration kMaxRetention = absl::Hours(1'000'000);
// Restore points expire by the age of the archive, which is stored in each commit. A failover loses the time
// since the last commit. If the backup is disabled, commits can be rare, so the controller writes one after
// this time just to store the age.
constexpr int64_t kMaxUnrecordedAgeMs = 3'600'000;

}  // namespace

WindowKeeper::WindowKeeper(const JournalOptions& options, object_store::ObjectStore& store,
                           JournalWriter& writer, const env::Clock& clock)
    : options_(options),
      store_(store),
      writer_(writer),
      clock_(clock),
      began_(clock.Now()),
      initial_age_ms_(writer.state().last.age_ms),
      has_base_(writer.state().window.Restorable().last.sequence >= 0) {
  DOHLE_CHECK(writer.state().last.sequence >= 0);
}

StatusOr<PointHold> WindowKeeper::Hold(int64_t point) {
  DOHLE_RETURN_IF_ERROR(CheckInWindow(writer_.staged_state().window, point));
  std::erase_if(holds_, [](const auto& hold) { return hold.expired(); });
  const PointHold hold = std::make_shared<const int64_t>(point);
  holds_.push_back(hold);
  return hold;
}

std::vector<int64_t> WindowKeeper::Starts(const RestoreDemands& demands) const {
  WindowLimits limits{.age_ms = AgeMs()};
  limits.backup_has_ended = !options_.backup_retention && limits.age_ms >= writer_.state().last.expiry_age_ms;
  int64_t& oldest = limits.oldest_held_point;
  for (const int64_t point : demands.held_points) oldest = std::min(oldest, point);
  for (const auto& hold : holds_) {
    if (const PointHold point = hold.lock()) oldest = std::min(oldest, *point);
  }
  return PossibleStarts(writer_.state().window, limits);
}

bool WindowKeeper::Prepare(const RestoreDemands& demands, JournalCommit& commit) const {
  const Window& window = writer_.state().window;
  CommitHeader& header = commit.header;
  header.age_ms = AgeMs();
  DOHLE_CHECK(header.age_ms >= writer_.state().last.age_ms);
  if (next_start_ > window.start() && std::ranges::binary_search(Starts(demands), next_start_))
    commit.window_start = next_start_;
  if (!options_.backup_retention) {
    return commit.window_start ||
           (!window.spans.empty() && header.age_ms - writer_.state().last.age_ms > kMaxUnrecordedAgeMs);
  }
  const int64_t retention_ms = absl::ToInt64Milliseconds(std::min(*options_.backup_retention, kMaxRetention));
  header.expiry_age_ms = header.age_ms + retention_ms;
  if (needs_base()) return commit.window_start.has_value();
  if (has_base_) {
    DOHLE_CHECK(!window.spans.empty());
    const WindowSpan& span = *window.spans.back();
    const bool is_old =
        commit.point && header.age_ms - span.begin_age_ms >= retention_ms / kMinSpansPerRetention;
    // Start a new base if the current span is old or long enough. Also start one after damage to the journal,
    // so that later restore points do not depend on a damaged commit.
    commit.is_base = is_old || header.sequence - span.base >= kMaxCommitsPerSpan || writer_.needs_commit() ||
                     !window.CanReplay(header.sequence);
  } else {
    commit.is_base = true;
    commit.window_start = header.sequence;
  }
  return commit.window_start.has_value() || !window.CanReplay(header.sequence);
}

void WindowKeeper::OnCommit() {
  const JournalState& state = writer_.state();
  if (!state.window.spans.empty() && state.window.spans.back()->base == state.last.sequence)
    unwritten_base_ = state;
}

env::Task<Status> WindowKeeper::WriteBase() {
  if (!needs_base()) co_return OkStatus();
  const Status written = co_await writer_.WriteState(kBasePrefix, *unwritten_base_);
  DOHLE_CHECK(needs_base());
  // If a damaged object already has the key of this base, it cannot be overwritten. The base is then given
  // up, because only a base with a later sequence can help.
  if (written.ok() || absl::IsDataLoss(written)) unwritten_base_.reset();
  has_base_ |= written.ok();
  co_return written;
}

env::Task<Status> WindowKeeper::FindNextStart(RestoreDemands demands) {
  for (std::vector<int64_t> starts = Starts(demands); !starts.empty(); starts.pop_back()) {
    if (starts.back() != kEndlessSequence) {
      const StatusOr<JournalObject> base = co_await ReadEitherCopy(store_, kBasePrefix, starts.back());
      if (IsUnreadable(base.status())) continue;
      if (!base.ok()) co_return base.status();
    }
    next_start_ = starts.back();
    break;
  }
  co_return OkStatus();
}

}  // namespace dohle::archive
