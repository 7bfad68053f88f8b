#include "broker/server/node/ping_sender.h"

#include <algorithm>
#include <utility>

#include "broker/server/node/packet_loss.h"
#include "lib/base/check.h"
#include "lib/env/run_on.h"
#include "lib/kafka/client/node_client.h"
#include "lib/kafka/messages/api_versions_request.h"
#include "lib/kafka/messages/api_versions_response.h"

namespace dohle::server {
namespace {

constexpr kafka::VersionRange kPingApiVersions{3, 3};
// Together with kPingInterval, this must stay below SilenceTimer::kMinTimeout.
constexpr absl::Duration kPingTimeout = absl::Milliseconds(800);
// After a slow ping, the timeout grows by less than the voter's SilenceTimer does, so that it stays the shorter one.
constexpr double kPingPatienceFactor = 1.5;
constexpr absl::Duration kMaxPingTimeout = absl::Seconds(5);
constexpr absl::Duration kPingConnectTimeout = absl::Seconds(5);
constexpr Backoff kPingBackoff{absl::Milliseconds(50), absl::Seconds(2)};
// A voter that does not accept pings is asked again now and then, because it may have been upgraded.
constexpr Backoff kRejectedPingBackoff{kPingBackoff.initial, absl::Seconds(30)};
constexpr absl::Duration kVoterRefreshInterval = absl::Seconds(1);

}  // namespace

struct PingSender::Link {
  NodeId voter = kNoNode;
  raft::VoterEndpoint endpoint;
  std::optional<kafka::client::NodeClient> client;
  int64_t failures = 0;  // The failures since the last acknowledged ping.
  env::MonotonicTime acknowledged_at;
  bool suspected = false;
  bool down = true;  // It is false while the voter responds, even if it rejects the pings.
  LinkHistory history;
  env::StopSignal stop;
  // Stopping this signal ends the pause that follows the latest ping or connection attempt.
  std::optional<env::StopSignal> pause;

  void EndPause() {
    if (pause.has_value()) pause->Stop();
  }

  void Close() {
    stop.Stop();
    EndPause();
    client->Close();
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

void PingSender::PingNow() {
  options_.executor->Post([this, stop = stop_] {
    if (stop->stopped()) return;
    for (const auto& [id, link] : links_) link->EndPause();
  });
}

absl::Duration PingSender::UntilNextMultiple(absl::Duration period) const {
  return period - absl::Nanoseconds(env_.clock.Now().nanoseconds()) % period;
}

env::Task<void> PingSender::FollowVoters(std::shared_ptr<env::StopSignal> stop) {
  while (!stop->stopped()) {
    UpdateLinks();
    if (is_voter_) options_.on_own_ping(MakePing());
    (void)co_await stop->SleepFor(UntilNextMultiple(kVoterRefreshInterval));
  }
}

Ping PingSender::MakePing() const {
  Ping ping{options_.node_id, process_, epoch_.Get()};
  const env::MonotonicTime now = env_.clock.Now();
  for (const auto& [voter, link] : links_) {
    const LinkQuality quality = link->history.Rate(now);
    ping.links.push_back(
        {voter, link->down && quality != LinkQuality::kLossy ? LinkQuality::kDown : quality});
  }
  return ping;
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
  DOHLE_CHECK(!links_.contains(options_.node_id));
  for (const auto& [id, link] : obsolete) link->Close();
}

env::Task<void> PingSender::RunLink(std::shared_ptr<Link> link) {
  const kafka::client::NodeClientOptions options{
      .connection = {options_.cluster_id, kPingConnectTimeout, kPingTimeout},
      .negotiation = kafka::client::Negotiation::kNone,
      .patience = Patience(kPingPatienceFactor, kMaxPingTimeout)};
  DOHLE_CHECK(!link->client.has_value());
  link->client.emplace(env_.transport, *options_.executor, options,
                       env::Endpoint{link->endpoint.host, link->endpoint.port});
  int rejections = 0;
  while (!link->stop.stopped()) {
    link->pause.emplace();
    Status failure = co_await link->client->Connect();
    if (failure.ok()) failure = co_await SendPings(link);
    if (!link->client->connecting()) link->client->Disconnect();
    const bool rejected = absl::IsUnimplemented(failure) || absl::IsUnauthenticated(failure);
    link->down = !rejected;
    rejections = rejected ? rejections + 1 : 0;
    const absl::Duration delay =
        std::max(kPingBackoff.Delay(link->failures++), kRejectedPingBackoff.Delay(rejections - 1));
    (void)co_await link->pause->SleepFor(delay);
  }
}

env::Task<Status> PingSender::SendPings(std::shared_ptr<Link> link) {
  // A voter that has not acknowledged a ping yet may be an Apache Kafka node, which is never suspected.
  bool acknowledged = false;
  if (link->stop.stopped()) co_return OkStatus();
  env::MonotonicTime due = env_.clock.Now();
  while (!link->stop.stopped() && link->client->connected()) {
    const env::MonotonicTime sent = env_.clock.Now();
    link->pause.emplace();
    kafka::ApiVersionsRequest request;
    request.client_software_name = kafka::Text::Copy(kPingSoftwareName);
    request.client_software_version = kafka::Text(FormatPing(MakePing()));
    const auto reply =
        co_await link->client->Call<kafka::ApiVersionsResponse>(std::move(request), kPingApiVersions);
    if (link->stop.stopped()) break;
    const env::MonotonicTime now = env_.clock.Now();
    if (reply.ok() || absl::IsDeadlineExceeded(reply.status()))
      link->history.Record(now, sent - due, now - sent);
    if (acknowledged && absl::IsDeadlineExceeded(reply.status())) SetSuspected(*link, true);
    if (!reply.ok()) co_return reply.status();
    if (reply->message.error_code != 0 || !reply->message.api_keys.empty())
      co_return MakeStatus(StatusCode::kUnimplemented, "the voter does not accept pings");
    acknowledged = true;
    link->failures = 0;
    link->down = false;
    // The voter does not remember such an outage either, and so expects the next pings in the usual time.
    if (now - std::exchange(link->acknowledged_at, now) > kMaxPingTimeout) link->client->ForgetDelays();
    SetSuspected(*link, false);
    const absl::Duration pause = UntilNextMultiple(kPingInterval);
    due = now + pause;
    if (co_await link->pause->SleepFor(pause)) due = env_.clock.Now();
  }
  co_return OkStatus();
}

// A timeout is weak evidence, because the voter may only be busy. It must not start an election, so a voter
// leaves the verdict to its PingMonitor.
void PingSender::SetSuspected(Link& link, bool suspected) {
  if (is_voter_ || std::exchange(link.suspected, suspected) == suspected) return;
  env::Spawn(*env_.executors.front(), log_.ReportSilence(link.voter, suspected));
}

env::Task<void> PingSender::Stop() {
  return env::CallOn(*options_.executor, [this] {
    stop_->Stop();
    for (const auto& [id, link] : std::exchange(links_, {})) link->Close();
  });
}

}  // namespace dohle::server
