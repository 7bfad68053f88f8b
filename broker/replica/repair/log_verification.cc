#include "broker/replica/repair/log_verification.h"

#include "broker/storage/repair/segment_verifier.h"

namespace dohle::replica {
namespace {

using storage::SegmentVerifier;

constexpr uint64_t kStepBytes = 1 << 20;
// Opening a segment costs a seek, so even a tiny one is charged to the throttle with this size.
constexpr uint64_t kMinChargedBytes = 32 << 10;

// Runs the steps of one segment, and subtracts from `options.max_bytes` the bytes that were read at or after
// `options.from`.
env::Task<Status> RunSteps(SegmentVerifier& verifier, env::BlockingPool& pool, VerificationOptions& options) {
  uint64_t min_charge = kMinChargedBytes;
  while (!verifier.done() && options.max_bytes > 0) {
    const bool reached_start = verifier.next_offset() >= options.from;
    uint64_t step_bytes = options.throttle == nullptr ? kStepBytes : options.throttle->step_bytes();
    if (reached_start) step_bytes = std::min(step_bytes, options.max_bytes);
    // A step of zero bytes would never make progress.
    DOHLE_CHECK(step_bytes > 0);
    const StatusOr<uint64_t> bytes = co_await OnIoThread(pool, [&] { return verifier.Step(step_bytes); });
    if (!bytes.ok()) co_return bytes.status();
    if (reached_start) options.max_bytes -= std::min(options.max_bytes, *bytes);
    if (options.verified_bytes != nullptr) *options.verified_bytes += *bytes;
    // If the step has found damage, the throttle is skipped, so that the damage is reported without delay.
    if (options.throttle == nullptr || verifier.found_problem()) continue;
    const bool continues = co_await options.throttle->Consume(std::max(*bytes, std::exchange(min_charge, 0)));
    if (!continues) co_return MakeStatus(StatusCode::kCancelled, "the verification was stopped");
  }
  co_return OkStatus();
}

}  // namespace

env::Task<Status> VerifyLog(Partition& partition, env::BlockingPool& pool, VerificationOptions options) {
  std::optional<Offset> end;
  const uint64_t initial_max_bytes = options.max_bytes;
  while (options.max_bytes > 0 && (!end || options.from < *end)) {
    if (options.resume_at != nullptr && initial_max_bytes - options.max_bytes >= options.slice_bytes) {
      *options.resume_at = options.from;
      break;
    }
    std::unique_ptr<SegmentVerifier> verifier;
    auto start = [&](const ReplicaAccess& replica) -> Status {
      end = std::min(end.value_or(Offset(INT64_MAX)), replica.log.log_end_offset());
      options.from = std::max(options.from, replica.log.local_start_offset());
      if (options.from >= *end) return OkStatus();
      const SegmentVerifier::Options segment{options.from, replica.gaps_expected, options.check_indexes};
      DOHLE_ASSIGN_OR_RETURN(verifier, SegmentVerifier::Start(replica.log, segment));
      return OkStatus();
    };
    const Status started = co_await partition.Inspect(start);
    if (!started.ok() || verifier == nullptr) co_return started;
    const Status stepped = co_await RunSteps(*verifier, pool, options);
    if (!stepped.ok() || verifier->found_problem()) {
      auto finish = [&](const ReplicaAccess& replica) -> Status {
        // The error of the verification is returned through Inspect(), so that the partition takes the log
        // directory offline after a device failure.
        DOHLE_RETURN_IF_ERROR(stepped);
        DOHLE_ASSIGN_OR_RETURN(const std::optional<storage::Damage> damage, verifier->Finish(replica.log));
        if (damage) replica.damage.Add(*damage);
        return OkStatus();
      };
      const Status finished = co_await partition.Inspect(finish);
      if (!finished.ok()) co_return finished;
    }
    options.from = verifier->end_offset();
  }
  co_return OkStatus();
}

env::Task<Status> VerifyBeforeLoading(Partition& partition, env::BlockingPool& pool, Offset from,
                                      uint64_t max_bytes) {
  // The verification is skipped while a repair is already pending. The caller keeps retrying during that
  // time, and the retries need not read the records again.
  if (!partition.local_log().damaged() || !partition.local_log().needs_repair()) {
    const VerificationOptions options{.from = from, .max_bytes = max_bytes};
    const Status verified = co_await VerifyLog(partition, pool, options);
    if (!verified.ok() || !partition.local_log().damaged()) co_return verified;
  }
  auto check = [&partition](const ReplicaAccess& replica) -> Status {
    if (!replica.damage.HasRepairableDamage()) return OkStatus();
    return UnavailableError("{} is damaged and is being repaired", ToString(partition.name()));
  };
  co_return co_await partition.Inspect(check);
}

}  // namespace dohle::replica
