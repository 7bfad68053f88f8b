// ControllerChannel sends this node's requests to the active controller. It calls the controller directly if
// that is this node, and otherwise connects to a controller listener of the leader of the metadata quorum.
// When the leader changes, requests that are in progress move to the new leader at once.
//
// Requests on behalf of clients (Envelope and automatic topic creation) have a connection of their own.
// Responses arrive in order, so a slow client request would otherwise delay heartbeats and ISR changes.
//
//   auto answer = co_await channel.Call<kafka::BrokerHeartbeatResponse>(request, absl::Seconds(5));
//
// Call: any executor, from outside of every lane. The rest lives on the first executor, where the metadata
// log tells of leaders.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/metadata/metadata_log.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/version_range.h"

namespace dohle::controller {
class Controller;
}

namespace dohle::server {

// The largest number of requests on behalf of clients that may wait for the active controller.
inline constexpr int kMaxWaitingClientRequests = 1000;

struct ControllerChannelOptions {
  std::string client_id;
  std::vector<std::string> listener_names;  // controller.listener.names, the preferred one first
  absl::Duration connect_timeout = absl::Seconds(2);
  absl::Duration request_timeout = absl::Seconds(30);  // controller.socket.timeout.ms
};

class ControllerChannel : public metadata::QuorumListener {
 public:
  // Both outlive the channel. `controller`: where requests go when this node is the active controller; null
  // if it never is.
  ControllerChannel(ControllerChannelOptions options, controller::Controller* controller, env::Env& env);
  ~ControllerChannel() override;

  bool is_local() const;

  // Asks the active controller, in the newest version that both ends speak, and again whatever may pass (no
  // leader, NOT_CONTROLLER, a lost connection) until `patience` is over: so it may act twice. At least once,
  // which takes up to `longest_silence` where the controller hangs, or controller.socket.timeout.ms.
  // `request` outlives the call; the answer borrows from it or from what comes along with it.
  // kUnavailable, kDeadlineExceeded: nobody answered in time; kUnimplemented: no common version; kCancelled:
  // stopped; of an EnvelopeRequest kAborted: this node is the active controller.
  // Returns kResourceExhausted at once for a client's request if kMaxWaitingClientRequests are waiting.
  // For requests that controller_channel.cc names.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::Answer<Response>>> Call(
      const Request& request, absl::Duration patience,
      absl::Duration longest_silence = absl::InfiniteDuration());

  // Until another leader is known, or for `most`. False: stopped.
  env::Task<bool> WaitForChange(absl::Duration most);
  // Ends the waits of WaitForChange. Any thread.
  void Wake();

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  // Every call under way ends soon, with kCancelled. On the first executor.
  void Stop();

 private:
  // One attempt to reach one leader, with what came of it.
  struct Link {
    std::shared_ptr<kafka::client::BrokerConnection> connection;
    std::map<int16_t, kafka::VersionRange> versions;  // that the other end serves, by API key
    bool settled = false;
    Status status;
    std::vector<std::shared_ptr<env::OneShot<bool>>> waiting;
  };
  using LinkPtr = std::shared_ptr<Link>;

  // Returns the open link that carries requests of the API `key`, and connects if necessary.
  env::Task<StatusOr<LinkPtr>> CurrentLink(kafka::ApiKey key, absl::Duration longest_silence);
  env::Task<void> Open(LinkPtr link, env::Endpoint endpoint);
  static void Settle(Link& link, Status status);
  void DropLinks();
  // Where the leader is reached; nothing if that isn't known.
  std::optional<env::Endpoint> LeaderEndpoint() const;
  // Sends the request once to the active controller on another node. May be called on any executor.
  env::Task<StatusOr<kafka::client::RawResponse>> CallRemotely(kafka::client::AnyRequest request,
                                                               absl::Duration longest_silence);
  // Does the work of CallRemotely() on the first executor, which owns the connection, and sets `done`.
  env::Task<void> Exchange(kafka::client::AnyRequest request, absl::Duration longest_silence,
                           std::shared_ptr<env::OneShot<StatusOr<kafka::client::RawResponse>>> done);

  const ControllerChannelOptions options_;
  controller::Controller* const controller_;
  env::Env& env_;
  metadata::QuorumLeader leader_;
  LinkPtr node_link_;    // Carries this node's own requests.
  LinkPtr client_link_;  // Carries requests on behalf of clients.
  // Each waiting client request shares this counter, because it may be destroyed after the channel.
  const std::shared_ptr<std::atomic<int>> waiting_client_requests_ = std::make_shared<std::atomic<int>>(0);
  std::atomic<bool> stopped_{false};
  // Stopped and replaced with every change.
  std::atomic<std::shared_ptr<env::StopSignal>> change_{std::make_shared<env::StopSignal>()};
};

}  // namespace dohle::server
