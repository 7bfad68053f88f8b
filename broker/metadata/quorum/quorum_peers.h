// QuorumPeers manages the connections to the other members of the quorum. It opens a connection on demand and
// negotiates the API versions. A connection is closed after a failure, and the next call opens a new one.
//
// A server responds to the requests of a connection in order. Each kind of traffic therefore has its own
// connection, so that a long poll does not delay an election.
//
// This class is not thread-safe. It must be used on one executor and must outlive its calls. Close() ends the
// calls immediately.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/client/node_client.h"
#include "lib/kafka/version_range.h"

namespace dohle::metadata {

enum class Traffic : uint8_t { kFetch, kElection, kChanges };

class QuorumPeers {
 public:
  QuorumPeers(env::Transport& transport, env::Executor& executor, absl::Duration request_timeout)
      : transport_(transport), executor_(executor), request_timeout_(request_timeout) {}

  // Sends `request` in the highest of `versions` that the peer supports, and returns the response. Returns
  // kUnavailable if the peer cannot be reached, kAborted if the connection broke, kDeadlineExceeded after the
  // request timeout, and kUnimplemented if the peer supports none of `versions`.
  template <typename Response, typename Request>
  env::Task<StatusOr<kafka::client::DecodedResponse<Response>>> Call(
      env::Endpoint to, Traffic traffic, Request request, kafka::VersionRange versions = Request::kVersions) {
    return kafka::client::AwaitResponse<Response>(
        CallRaw(std::move(to), traffic, kafka::client::AnyRequest(std::move(request)), versions));
  }
  // Does the same as Call(), but leaves the response undecoded.
  env::Task<StatusOr<kafka::client::RawResponse>> CallRaw(env::Endpoint to, Traffic traffic,
                                                          kafka::client::AnyRequest request,
                                                          kafka::VersionRange versions);
  // Returns the levels of `feature` that the node at `of` reports in ApiVersions, or the range [0, 0] if it
  // does not list the feature. The leader uses this to check a new voter.
  env::Task<StatusOr<kafka::VersionRange>> SupportedFeature(env::Endpoint of, std::string feature);
  // Drops the existing connection and connects again. Returns true if nothing listens at `endpoint`.
  env::Task<bool> RefusesConnections(env::Endpoint endpoint, Traffic traffic);
  // Closes the connection if there is one, so that its calls fail. The next call resolves the name again.
  void Disconnect(const env::Endpoint& endpoint, Traffic traffic);

  // Closes all connections. The calls in progress and all later calls fail.
  void Close();

 private:
  using LinkPtr = std::shared_ptr<kafka::client::NodeClient>;
  using Key = std::pair<std::string, Traffic>;

  env::Task<StatusOr<LinkPtr>> Connect(env::Endpoint to, Traffic traffic);
  LinkPtr NewLink(env::Endpoint to);

  env::Transport& transport_;
  env::Executor& executor_;
  const absl::Duration request_timeout_;
  std::map<Key, LinkPtr> links_;  // A client outlives a timeout, so that it remembers a slow peer.
  // This includes the clients that are connecting, and replaced ones that still have calls in progress.
  std::vector<std::weak_ptr<kafka::client::NodeClient>> all_links_;
  bool closed_ = false;
};

}  // namespace dohle::metadata
