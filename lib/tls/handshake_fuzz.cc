// Sends arbitrary bytes to the server end of a simulated connection. The handshake must end without a crash,
// and it must not succeed, because the input cannot contain the proof of a trusted key.
#include "lib/base/check.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/tls/testing/test_certificates.h"
#include "lib/tls/tls_connection.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle;
  static const std::shared_ptr<const tls::Context> context = [] {
    const tls::Identity authority = tls::NewAuthority("CA");
    return *tls::Context::Create(tls::MutualTls(tls::Issue({"server"}, &authority), authority));
  }();
  env::SimWorld world(size);
  env::Env& env = world.AddNode("server").env();
  world.AddNode("client");
  std::unique_ptr<tls::TlsConnection> connection;
  const auto listener =
      env.transport.Listen({"", 9093}, env.executors, [&](std::unique_ptr<env::Connection> raw) {
        connection = std::make_unique<tls::TlsConnection>(std::move(raw), context, std::nullopt);
      });
  world.network().InjectBytes("client", {"server", 9093}, {reinterpret_cast<const char*>(data), size});
  if (!world.RunUntil([&] { return connection != nullptr; })) return 0;
  tls::PoolRunner runner(env.blocking_pool);
  const std::optional<Status> status =
      env::RunInWorld(world, *env.executors.front(), connection->Handshake(runner));
  DOHLE_CHECK(status.has_value() && !status->ok());
  return 0;
}
