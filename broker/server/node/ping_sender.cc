#include "broker/server/node/ping_sender.h"

#include <algorithm>
#include <utility>

#include "broker/server/node/ping.h"
#include "lib/kafka/client/connection.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"

namespace dohle::server {
namespace {

constexpr int16_t kPingApiVersion = 3;
// Together with kPingInterval, this must stay below SilenceTimer::kMinTimeout.
constexpr absl::Duration kPingTimeout = absl::Milliseconds(800);
constexpr absl::Duration kPingConnectTimeout = absl::Seconds(5);
constexpr absl::Duration kFirstPingBackoff = absl::Milliseconds(50);
constexpr absl::Duration kMaxPingBackoff = absl::Seconds(2);
// A voter that does not accept pings is asked again now and then, because it may have been upgraded.
constexpr absl::Duration kMaxUnsupportedPingBackoff = absl::Seconds(30);
constexpr absl::Duration kVoterRefreshInterval = absl::Seconds(1);

}  // namespace

struct PingSender::Link {
  NodeId voter = kNoNode;
  raft::VoterEndpoint endpoint;
  std::unique_ptr<kafka::client::BrokerConnection> connection;
  absl::Duration backoff = kFirstPingBackoff;
  bool suspected = false;
  env::StopSignal stop;

  void Close() {
    stop.Stop();
    if (connection != nullptr) connection->Close();
  }
};

PingSender::PingSender(PingSenderOptions options, const OwnBrokerEpoch& epoch, metadata::MetadataLog& log,
                       env::Env& env)
    : options_(std::move(options)),
      epoch_(epoch),
      log_(log),
      env_(env),
      process_(static_cast<int64_t>(env.random.Next() >> 1)) {}

void PingSender::Start() { env::Spawn(*options_.executor, FollowVoters(stop_)); }

absl::Duration PingSender::UntilNextMultiple(absl::Duration period) const {
  return period - absl::Nanoseconds(env_.clock.Now().nanoseconds()) % period;
}

env::Task<void> PingSender::FollowVoters(std::shared_ptr<env::StopSignal> stop) {
  while (!stop->stopped()) {
    UpdateLinks();
    (void)co_await stop->SleepFor(UntilNextMultiple(kVoterRefreshInterval));
  }
}

void PingSender::UpdateLinks() {
  const raft::VoterSet voters = log_.Describe().voter_set;
  is_voter_ = voters.Find(options_.node_id) != nullptr;
  std::map<NodeId, std::shared_ptr<Link>> obsolete = std::exchange(links_, {});
  for (const raft::Voter& voter : voters.voters) {
    if (voter.id() == options_.node_id || voter.endpoints.empty()) continue;
    auto endpoint = std::ranges::find(voter.endpoints, options_.listener, &raft::VoterEndpoint::name);
    if (endpoint == voter.endpoints.end()) endpoint = voter.endpoints.begin();
    const auto known = obsolete.find(voter.id());
    if (known != obsolete.end() && known->second->endpoint == *endpoint) {
      links_.insert(obsolete.extract(known));
      continue;
    }
    const auto link = links_[voter.id()] = std::make_shared<Link>();
    link->voter = voter.id();
    link->endpoint = *endpoint;
    env::Spawn(*options_.executor, RunLink(link));
  }
  for (const auto& [id, link] : obsolete) link->Close();
}

env::Task<void> PingSender::RunLink(std::shared_ptr<Link> link) {
  while (!link->stop.stopped()) {
    kafka::client::ConnectionOptions options;
    options.client_id = options_.cluster_id;
    options.connect_timeout = kPingConnectTimeout;
    options.request_timeout = kPingTimeout;
    env::Endpoint endpoint{link->endpoint.host, link->endpoint.port};
    auto opened = co_await kafka::client::BrokerConnection::Open(env_.transport, *options_.executor,
                                                                 std::move(endpoint), std::move(options));
    if (link->stop.stopped()) co_return;
    Status failure = opened.status();
    if (opened.ok()) {
      link->connection = std::move(*opened);
      failure = co_await SendPings(link);
      link->connection.reset();
    }
    const bool rejected = absl::IsUnimplemented(failure) || absl::IsUnauthenticated(failure);
    link->backoff = std::min(link->backoff, rejected ? kMaxUnsupportedPingBackoff : kMaxPingBackoff);
    (void)co_await link->stop.SleepFor(link->backoff);
    link->backoff *= 2;
  }
}

env::Task<Status> PingSender::SendPings(std::shared_ptr<Link> link) {
  // A voter that has not acknowledged a ping yet may be an Apache Kafka node, which is never suspected.
  bool acknowledged = false;
  while (!link->stop.stopped()) {
    kafka::ApiVersionsRequest request;
    request.client_software_name = kafka::Text::Copy(kPingSoftwareName);
    request.client_software_version = kafka::Text(FormatPing({options_.node_id, process_, epoch_.Get()}));
    const auto reply =
        co_await link->connection->Call<kafka::ApiVersionsResponse>(std::move(request), kPingApiVersion);
    if (link->stop.stopped()) break;
    if (acknowledged && absl::IsDeadlineExceeded(reply.status())) SetSuspected(*link, true);
    if (!reply.ok()) co_return reply.status();
    if (reply->message.error_code != 0 || !reply->message.api_keys.empty())
      co_return MakeStatus(StatusCode::kUnimplemented, "the voter does not accept pings");
    acknowledged = true;
    link->backoff = kFirstPingBackoff;
    SetSuspected(*link, false);
    (void)co_await link->stop.SleepFor(UntilNextMultiple(kPingInterval));
  }
  co_return OkStatus();
}

// A timeout is weak evidence, because the voter may only be busy. It must not start an election, so a voter
// leaves the verdict to its PingMonitor.
void PingSender::SetSuspected(Link& link, bool suspected) {
  if (is_voter_ || std::exchange(link.suspected, suspected) == suspected) return;
  env::Spawn(*env_.executors.front(), log_.ReportSilence(link.voter, suspected));
}

env::Task<void> PingSender::CloseLinks(std::shared_ptr<env::OneShot<bool>> closed) {
  stop_->Stop();
  for (const auto& [id, link] : std::exchange(links_, {})) link->Close();
  closed->Set(true);
  co_return;
}

env::Task<void> PingSender::Stop() {
  const auto closed = std::make_shared<env::OneShot<bool>>();
  env::Spawn(*options_.executor, CloseLinks(closed));
  (void)co_await closed->WaitForever();
}

}  // namespace dohle::server
