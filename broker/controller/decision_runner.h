// DecisionRunner runs decisions in the metadata lane and writes their records to the metadata log, but only
// while this node is the active controller. It knows nothing about the individual requests.
//
// The methods may be called on any executor, but not from inside a lane. They return kUnavailable if the
// controller is not active or the log cannot be written, kInvalidArgument if a change is too large, and
// kInternal if its records could not be replayed.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "broker/controller/broker_sessions.h"
#include "broker/controller/client_request_queue.h"
#include "broker/controller/decision.h"
#include "broker/controller/metadata_limits.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/restart_permits.h"
#include "broker/controller/unclean_recovery.h"
#include "broker/metadata/metadata_log.h"
#include "lib/env/env.h"

namespace dohle::controller {

// Encodes `records` for the log. Returns kInvalidArgument if they do not fit into one batch, or if a name or
// a value is not valid UTF-8.
StatusOr<metadata::EncodedRecords> EncodeRecords(const RecordList& records);

// Returns kInternal unless `records` can be decoded and applied to `image`. A record that fails this check
// would stop every node that reads the log, at every start.
// Otherwise, it returns the resulting image.
StatusOr<MetadataImage> CheckReplayable(const MetadataImage& image, const metadata::EncodedRecords& records);

template <typename Response>
using ResponseDecision = absl::AnyInvocable<Decision<Response>(const DecisionContext&)>;

template <typename Request, typename Response>
using RequestDecision = Decision<Response> (*)(const DecisionContext&, const Request&);

class DecisionRunner {
 public:
  using Decide = absl::AnyInvocable<Changes(const DecisionContext&)>;

  // All arguments must outlive this object.
  DecisionRunner(const ControllerConfig& config, metadata::MetadataLog& log, const ConfigValidator& validator,
                 env::Env& env)
      : config_(config), log_(log), validator_(validator), env_(env) {}

  // Accepts decisions in the quorum's leader epoch `epoch` from now on. If the log has no metadata yet, it
  // first writes the records of bootstrap.checkpoint. `first` runs before any other decision of this epoch,
  // and its changes must fit into one batch.
  env::Task<Status> Activate(LeaderEpoch epoch, Decide first);
  // Rejects all further decisions. Returns false if the runner was not active. It does not block.
  bool Deactivate() { return active_epoch_.exchange(kNotActive) != kNotActive; }
  bool is_active() const { return active_epoch_ != kNotActive; }

  // Runs `decide`, writes its records, and returns once they are committed. If the decision sets `more`, it
  // is run again after the write. Other decisions can run in between.
  env::Task<Status> Write(Decide decide) { return WriteBatches(std::move(decide), /*client=*/nullptr); }

  // Does the same as Write(), and returns the last response. For the request of a client, `client_elements`
  // must be the result of CountElements() in request_limits.h, and the decision must not set `more`. Such
  // requests are limited in size, and enter the lane one at a time so that they cannot crowd out heartbeats.
  // `client` names the sender for MetadataLimits, and is empty if the sender is unknown.
  template <typename Response>
  env::Task<StatusOr<Response>> Run(ResponseDecision<Response> decide,
                                    std::optional<size_t> client_elements = std::nullopt,
                                    std::string client = {}) {
    Response response;
    Decide keep_response = [&decide, &response](const DecisionContext& context) {
      Decision<Response> decision = decide(context);
      response = std::move(decision.response);
      return Changes{std::move(decision.records), decision.more};
    };
    env::Task<Status> write = client_elements
                                  ? WriteForClient(*client_elements, client, std::move(keep_response))
                                  : Write(std::move(keep_response));
    const Status written = co_await std::move(write);
    if (!written.ok()) co_return written;
    co_return std::move(response);
  }

  // Calls Run() for the request of a client, with its limits. `request` must outlive the task.
  template <typename Request, typename Response>
  env::Task<StatusOr<Response>> ServeClient(RequestDecision<Request, Response> decide, const Request& request,
                                            std::string client = {}) {
    return Run<Response>(
        [&request, decide](const DecisionContext& context) { return decide(context, request); },
        CountElements(request), std::move(client));
  }

  // Shows `reservations` to all decisions. Call it before Activate(). The object must outlive the decisions.
  void SetReservations(const TopicReservations* reservations) { reservations_ = reservations; }

  // Returns the voters of the metadata quorum. Their progress is only known if this node is the leader.
  std::vector<VoterState> Voters() const;
  // Returns the reports that every decision sees in its context. Only decisions may use them.
  LogReports& log_reports() { return log_reports_; }
  // Returns the sessions of the brokers. Only decisions may use them.
  BrokerSessions& sessions() { return sessions_; }
  // Returns the timers of the restart permits. Only decisions may use them.
  PermitTimers& permits() { return permits_; }

 private:
  using Encode = absl::AnyInvocable<StatusOr<metadata::EncodedRecords>(const metadata::WriteContext&)>;
  static constexpr int32_t kNotActive = -1;

  // Writes the records that `encode` returns in the lane, or returns its error and writes nothing.
  env::Task<Status> WriteBatch(Encode encode);
  // Implements Write(). The total limits of metadata_limits.h apply only if `client` is not null.
  env::Task<Status> WriteBatches(Decide decide, const std::string* client);
  // Returns kInvalidArgument if a client's `records` add much metadata although the disk is almost full.
  Status CheckDiskSpace(const MetadataImage& before, const MetadataImage& after,
                        const metadata::EncodedRecords& records) const;
  env::Task<Status> WriteForClient(size_t elements, const std::string& client, Decide decide);
  DecisionContext ContextOf(const metadata::WriteContext& write) const;

  const ControllerConfig& config_;
  metadata::MetadataLog& log_;
  const ConfigValidator& validator_;
  env::Env& env_;
  const TopicReservations* reservations_ = nullptr;
  LogReports log_reports_;
  BrokerSessions sessions_{config_.broker_session_timeout_ms, config_.patient_sessions};
  PermitTimers permits_;
  MetadataLimits limits_;  // The metadata lane guards it.
  std::atomic<int32_t> active_epoch_ = kNotActive;
  const std::shared_ptr<ClientRequestQueue> client_requests_ = std::make_shared<ClientRequestQueue>();
};

}  // namespace dohle::controller
