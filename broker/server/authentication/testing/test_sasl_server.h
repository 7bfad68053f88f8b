// A simulated server with one SASL listener, for tests and for the fuzzer. Its only user is "alice" with the
// password "secret", for PLAIN and SCRAM-SHA-256. It serves Heartbeat, which takes `heartbeat_time`.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/authentication/sasl_listener.h"
#include "broker/server/network/kafka_server.h"
#include "broker/server/network/message_codec.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/env/sleep.h"
#include "lib/kafka/messages/heartbeat_response.h"
#include "lib/sasl/plain.h"
#include "lib/sasl/scram_server.h"

namespace dohle::server {

class TestSaslServer final : public sasl::ScramAccounts {
 public:
  TestSaslServer(uint64_t seed, absl::Duration session_lifetime) : world(seed) {
    auto mechanisms = std::make_shared<std::vector<SaslListener::EnabledMechanism>>();
    mechanisms->push_back({sasl::MakePlainServer({{"alice", "secret"}}), session_lifetime});
    mechanisms->push_back({sasl::MakeScramServer(kafka::ScramMechanism::kSha256, *this), session_lifetime});
    listener_.mechanisms.Set(std::move(mechanisms));
    KafkaServerOptions options;
    options.listeners.push_back({"SASL", {"", endpoint.port}});
    options.listeners.back().authentication = &listener_;
    server = std::make_unique<KafkaServer>(node_.env(), std::move(options));
    DOHLE_CHECK(server->Start().ok());
    server->Serve(dispatcher_);
  }
  ~TestSaslServer() override {
    env::RunInWorld(world, *node_.env().executors.front(), server->Stop());
    world.RunFor(absl::Minutes(1));
  }

  // Runs a task of the client, and returns its result.
  template <typename T>
  T Await(env::Task<T> task) {
    return *env::RunInWorld(world, *client.executors.front(), std::move(task));
  }

  env::Task<std::optional<sasl::ScramAccount>> Find(kafka::ScramMechanism mechanism, std::string name,
                                                    bool) override {
    if (name != "alice") co_return std::nullopt;
    static const sasl::ScramCredential kCredential = sasl::MakeScramCredential(mechanism, "secret", "salt");
    sasl::ScramAccount account;
    account.credential = kCredential;
    account.identity.principal.name = name;
    co_return std::move(account);
  }
  bool is_complete() const override { return true; }
  std::string_view decoy_key() const override { return "key"; }

  env::SimWorld world;
  env::Env& client = world.AddNode("client").env();
  const env::Endpoint endpoint{"server", 9092};
  std::unique_ptr<KafkaServer> server;
  absl::Duration heartbeat_time;
  std::vector<std::string> served_principals;  // The principal of each Heartbeat request.

 private:
  env::Task<std::optional<kafka::EncodedMessage>> ServeHeartbeat(RequestContext& context) {
    served_principals.push_back(context.connection.principal.ToString());
    context.AllowNext();
    co_await env::Sleep(heartbeat_time);
    co_return EncodeErrorResponse<kafka::HeartbeatResponse>(context, 0);
  }
  std::vector<ServedApi> Apis() {
    const ServeFunction heartbeat = [this](RequestContext& context, std::string_view) {
      return ServeHeartbeat(context);
    };
    const ServeFunction refuse = [](RequestContext& context,
                                    std::string_view) -> env::Task<std::optional<kafka::EncodedMessage>> {
      context.CloseConnection();
      co_return std::nullopt;
    };
    return {{kafka::ApiKey::kHeartbeat, {0, 4}, {0, 4}, heartbeat},
            {kafka::ApiKey::kMetadata, {0, 13}, {0, 13}, refuse},
            {kafka::ApiKey::kSaslHandshake, {0, 1}, {0, 1}, refuse},
            {kafka::ApiKey::kSaslAuthenticate, {0, 2}, {0, 2}, refuse}};
  }

  env::SimNode& node_ = world.AddNode("server");
  SaslListener listener_;
  const Dispatcher dispatcher_{Apis()};
};

}  // namespace dohle::server
