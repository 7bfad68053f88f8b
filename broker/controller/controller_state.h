// The state that the controller's operations share, and the helper that turns a decision into a write of the
// metadata log. This header is internal to broker/controller.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "broker/controller/brokers.h"
#include "broker/controller/client_request_queue.h"
#include "broker/controller/controller.h"
#include "broker/controller/decision.h"

namespace dohle::controller {

// The mutable members must only be accessed inside the metadata lane, except for the atomics and
// `client_requests`.
class ControllerState {
 public:
  static constexpr int32_t kNotActive = -1;

  ControllerState(ControllerConfig controller_config, metadata::MetadataLog& metadata_log,
                  const ConfigValidator& config_validator, env::Env& environment)
      : config(std::move(controller_config)),
        log(metadata_log),
        validator(config_validator),
        env(environment),
        heartbeats(config.session_timeout_ms) {}

  DecisionContext ContextOf(const metadata::WriteContext& write) {
    return {
        write.image, config, validator, env.random, write.next_offset, MonotonicMs(), env.clock.WallTimeMs(),
        {}};
  }
  int64_t MonotonicMs() const { return env.clock.Now().nanoseconds() / 1'000'000; }

  const ControllerConfig config;
  metadata::MetadataLog& log;
  const ConfigValidator& validator;
  env::Env& env;
  // The leader epoch of the quorum in which this controller is active. It is kNotActive before Activate() and
  // after Resign().
  std::atomic<int32_t> active_epoch = kNotActive;
  std::atomic<int64_t> timed_out_sessions = 0;
  // This queue is thread-safe and is used outside of the lane.
  const std::shared_ptr<ClientRequestQueue> client_requests = std::make_shared<ClientRequestQueue>();
  BrokerHeartbeats heartbeats;
  std::map<NodeId, Offset> registration_offsets;  // The offset of each broker's registration record.
  // The times of the next preferred leader election and of the next election for leaderless partitions, in
  // milliseconds on the monotonic clock.
  int64_t next_balance_ms = 0;
  int64_t next_leaderless_ms = 0;
};

// Encodes `records` for the log. Returns kInvalidArgument if they do not fit into one batch.
StatusOr<metadata::EncodedRecords> EncodeRecords(const RecordList& records);

// Returns kInternal unless `records` can be decoded and applied to `image`. A record that fails this check
// would stop every node that reads the log, at every start.
Status CheckReplayable(const MetadataImage& image, const metadata::EncodedRecords& records);

template <typename Response>
using ResponseDecision = absl::AnyInvocable<Decision<Response>(const DecisionContext&)>;

// The response type of a decision that has no response.
struct NoResponse {};

// Holds a decision and its outcome while Run() passes it through the metadata lane.
template <typename Response>
struct DecisionStep {
  ResponseDecision<Response> decide;
  Response response;
  bool more = false;
  Status problem;

  // Makes the decision and returns its encoded records. On failure, it sets `problem` and returns no records.
  metadata::EncodedRecords Take(ControllerState* state, const metadata::WriteContext& write) {
    if (write.epoch.value() != state->active_epoch.load()) {
      problem = Status(StatusCode::kUnavailable, "this node is not the active controller");
      return {};
    }
    Decision<Response> decision = decide(state->ContextOf(write));
    StatusOr<metadata::EncodedRecords> records = EncodeRecords(decision.records);
    problem = records.ok() ? CheckReplayable(write.image, *records) : records.status();
    if (!problem.ok()) return {};
    response = std::move(decision.response);
    more = decision.more;
    return *std::move(records);
  }
};

// Runs `decide` in the metadata lane, writes its records, and returns its response once they are committed.
// If the decision sets `more`, it is run again after the write. Other operations can run in between.
template <typename Response>
env::Task<StatusOr<Response>> Run(ControllerState* state, ResponseDecision<Response> decide) {
  auto step = std::make_shared<DecisionStep<Response>>();
  step->decide = std::move(decide);
  do {
    metadata::Decide in_lane = [state, step](const metadata::WriteContext& write) {
      return step->Take(state, write);
    };
    StatusOr<Offset> end = co_await state->log.Write(std::move(in_lane));
    if (!end.ok()) co_return end.status();
    if (!step->problem.ok()) co_return step->problem;
  } while (step->more);
  co_return std::move(step->response);
}

}  // namespace dohle::controller
