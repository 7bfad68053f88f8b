// ControllerChannel sends this node's requests to the active controller. It calls the controller directly if
// that is this node, and otherwise connects to a controller listener of the leader of the metadata quorum.
// When the leader changes, requests that are in progress move to the new leader at once.
//
// Requests on behalf of clients (Envelope and automatic topic creation) have a connection of their own.
// Responses arrive in order, so a slow client request would otherwise delay heartbeats and ISR changes.
//
//   auto response = co_await channel.Call<kafka::BrokerHeartbeatResponse>(request, absl::Seconds(5));
//
// Call(), WaitForChange() and Wake() may be called on any executor, but Call() must not be called inside a
// lane. The remaining state belongs to the environment's first executor, on which the metadata log reports
// leader changes.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/metadata/metadata_log.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/base/client_budget.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "lib/kafka/client/node_client.h"

namespace dohle::controller {
class Controller;
}

namespace dohle::server {

// The largest number of requests on behalf of clients that may wait for the active controller. One address may have
// 7/8 of them.
inline constexpr int kMaxWaitingClientRequests = 1000;

struct ControllerChannelOptions {
  std::string client_id;
  std::vector<std::string> listener_names;  // The value of controller.listener.names, in order of preference.
  absl::Duration connect_timeout = absl::Seconds(2);
  absl::Duration request_timeout = absl::Seconds(30);  // The value of controller.socket.timeout.ms.
};

class ControllerChannel : public metadata::QuorumListener {
 public:
  // `controller` serves the requests while this node is the active controller. It is null if this node can
  // never become active. `controller` and `env` must outlive this object.
  ControllerChannel(ControllerChannelOptions options, controller::Controller* controller, env::Env& env);

  // Returns whether this node is the active controller.
  bool is_local() const;
  // Returns the time since an active controller last responded to Call(), or since the channel was created.
  // May be called on any thread.
  absl::Duration TimeSinceLastResponse() const { return env_.clock.Now() - last_response_.load(); }

  // Sends `request` to the active controller, in the newest version that both nodes support. Transient
  // failures (no leader, NOT_CONTROLLER or a lost connection) are retried until `timeout` has elapsed, so
  // the controller may execute the request more than once.
  //
  // For the node's own requests, `attempt_timeout` grows while the controller is slow (lib/base/patience.h).
  //
  // At least one attempt is made. If the controller hangs, an attempt ends after `attempt_timeout` or
  // controller.socket.timeout.ms, whichever is shorter. The call can therefore take longer than `timeout`. An
  // attempt that must connect first may wait up to `attempt_timeout` for the connection as well. A call to
  // the local controller has no time limit.
  //
  // `request` must outlive the task. The response borrows from `request` or from the buffer that the result
  // owns. The errors are:
  //  - kUnavailable or kDeadlineExceeded if no active controller responded in time,
  //  - kUnimplemented if the nodes have no version of the API in common,
  //  - kCancelled if the channel has been stopped,
  //  - kAborted if the request is an EnvelopeRequest and this node is the active controller,
  //  - kResourceExhausted, without waiting, if the request is on behalf of a client and
  //    kMaxWaitingClientRequests such requests, or its address's share of them, are already waiting.
  //
  // If this node is the active controller, the function can also return any error of the local controller.
  //
  // The template is only instantiated for the request types that controller_channel.cc lists.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::DecodedResponse<Response>>> Call(
      const Request& request, absl::Duration timeout,
      absl::Duration attempt_timeout = absl::InfiniteDuration());

  // Runs `work`, which uses Call(), for a request on the data path. Such a request must not depend on the
  // controller, because all later responses on its connection wait behind it.
  //
  // Returns the result of `work` if the controller responds promptly, which saves the client a retry. Otherwise it
  // returns kDeadlineExceeded, and later callers get that error at once until the controller responds again. The
  // work continues in the background, so it must not borrow from the request. It is dropped if too much work is
  // already waiting. May be called on any executor, but not inside a lane.
  env::Task<Status> RunForDataPath(env::Task<Status> work);

  // Waits until the quorum's leader changes, Wake() or Stop() is called, or `timeout` has elapsed. Returns
  // false if the channel has been stopped. Only events during the wait end it early. If the channel was
  // stopped before the call, the function therefore waits for the whole `timeout`.
  env::Task<bool> WaitForChange(absl::Duration timeout);
  // Wakes all callers that are blocked in WaitForChange(). May be called on any thread.
  void Wake();

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  // Closes the connections, so that calls in progress fail soon with kCancelled. Must be called on the first
  // executor.
  void Stop();

 private:
  // Runs `work` and sets `done`. The task counts towards `data_path_tasks_`.
  env::Task<void> RunCounted(env::Task<Status> work, std::shared_ptr<env::OneShot<Status>> done);
  // Returns the leader's endpoint, or nullopt if the leader is unknown or is this node.
  std::optional<env::Endpoint> LeaderEndpoint() const;
  // Sends the request once to the active controller on another node. Must run on the first executor.
  env::Task<StatusOr<kafka::client::RawResponse>> CallRemotely(kafka::client::AnyRequest request,
                                                               absl::Duration attempt_timeout);

  const ControllerChannelOptions options_;
  controller::Controller* const controller_;
  env::Env& env_;
  metadata::QuorumLeader leader_;
  kafka::client::NodeClient node_link_;    // Carries this node's own requests.
  kafka::client::NodeClient client_link_;  // Carries requests on behalf of clients.
  // Each waiting client request shares this budget, because it may be destroyed after the channel.
  const std::shared_ptr<ClientBudget> waiting_client_requests_ = std::make_shared<ClientBudget>(
      size_t{kMaxWaitingClientRequests}, size_t{kMaxWaitingClientRequests / 8 * 7});
  std::atomic<int> data_path_tasks_{0};
  // True if a wait in RunForDataPath() has timed out since the controller's last response.
  std::atomic<bool> unresponsive_{false};
  std::atomic<bool> stopped_{false};
  std::atomic<env::MonotonicTime> last_response_{env_.clock.Now()};
  // The signal on which WaitForChange() sleeps. Wake() fires it and installs a new one.
  AtomicSharedPtr<env::StopSignal> change_{std::make_shared<env::StopSignal>()};
};

}  // namespace dohle::server
