#include "broker/coordinator/consumer/regex_subscriptions.h"

#include <algorithm>
#include <utility>

#include "lib/env/time_slice.h"
#include "lib/regex/java_pattern.h"

namespace dohle::coordinator {
namespace {

// If a job has not finished after this time, its request has probably failed, and another one may start.
constexpr absl::Duration kRegexJobTimeout = absl::Seconds(10);
constexpr absl::Duration kMinRegexPause = absl::Seconds(1);
// The permissions of a principal can change without a change of the metadata, for example with super.users.
constexpr absl::Duration kRegexRefreshInterval = absl::Minutes(10);
// In the worst case, a match visits every instruction of the program for every character of the name.
constexpr size_t kRegexStepsPerTurn = 200'000;
constexpr size_t kRegexStepsPerTopic = 200;

}  // namespace

std::optional<RegexJob> ClaimRegexJob(const ShardCore& core, const ConsumerMembership& membership,
                                      ConsumerGroup& group, const ConsumerMember& member) {
  const std::string& regex = member.metadata.regex;
  RegexCheck& check = group.regex_checks[regex];
  const uint64_t version = membership.metadata_version();
  const env::MonotonicTime now = core.now.monotonic;
  if (now < check.not_before || (check.version == version && now < check.refresh_due)) return std::nullopt;
  check.not_before = now + kRegexJobTimeout;
  return RegexJob{group.id(), regex, version, membership.Topics(), {}};
}

env::Task<void> RunRegexJob(RegexJob* job, const TopicFilter* may_describe) {
  // An expression from the log can be invalid here if Apache Kafka has accepted it. It then matches no topic.
  const StatusOr<regex::JavaPattern> pattern = regex::JavaPattern::CompileUntrusted(job->regex);
  if (!pattern.ok()) co_return;
  const std::vector<std::string_view> names = job->topics->Names();
  auto slice = env::TimeSlice::WithMaxWork(kRegexStepsPerTurn);
  for (const std::string_view name : names) {
    if (pattern->Matches(name) && (!*may_describe || (*may_describe)(name))) job->matches.emplace_back(name);
    if (slice.IsOver(kRegexStepsPerTopic + name.size() * pattern->program_size())) co_await slice.Pause();
  }
  std::ranges::sort(job->matches);
}

bool FinishRegexJob(ShardCore& core, ConsumerMembership& membership, RegexJob job, std::string_view address) {
  ConsumerGroup* group = core.Find<ConsumerGroup>(job.group_id);
  if (group == nullptr || !group->regex_counts().contains(job.regex)) return false;
  RegexCheck& check = group->regex_checks[job.regex];
  if (job.metadata_version < check.version) return false;
  check.not_before = core.now.monotonic + kMinRegexPause;
  ResolvedRegex resolved{std::move(job.matches), job.topics->offset(), core.now.wall_ms};
  const ResolvedRegex* old = group->FindResolvedRegex(job.regex);
  const bool changed = old == nullptr || old->topics != resolved.topics;
  if (changed) {
    size_t bytes = ResolvedRegexBytes(job.regex, resolved) + group->NewTopicBytes(resolved.topics);
    if (old != nullptr) bytes -= std::min(bytes, ResolvedRegexBytes(job.regex, *old));
    if (core.Reserve(*group, {.address = address, .member_bytes = bytes}) != ErrorCode::kNone) return false;
    ConsumerGroupWriter writer(core, *group);
    ConsumerMembership::SetResolvedRegex(writer, job.regex, std::move(resolved));
    membership.UpdateEpoch(writer, /*force=*/true);
    writer.Append();
  }
  check.version = job.metadata_version;
  check.refresh_due = core.now.monotonic + kRegexRefreshInterval;
  return changed;
}

}  // namespace dohle::coordinator
