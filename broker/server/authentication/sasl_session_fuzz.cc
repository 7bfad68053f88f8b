// Sends arbitrary bytes to a SASL listener. The first byte chooses a valid handshake that precedes them, if
// any. The server must not crash, and must serve no request of a client that has not authenticated.
#include "broker/server/authentication/testing/test_sasl_server.h"
#include "lib/base/log.h"

namespace {

std::string Handshake(int16_t version, std::string_view mechanism) {
  dohle::kafka::Writer writer;
  writer.Int32(static_cast<int32_t>(12 + mechanism.size()));
  writer.Int16(static_cast<int16_t>(dohle::kafka::ApiKey::kSaslHandshake));
  writer.Int16(version);
  writer.Int32(1);   // The correlation id.
  writer.Int16(-1);  // The client id is null.
  writer.Int16(static_cast<int16_t>(mechanism.size()));
  return writer.Finish().bytes + std::string(mechanism);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dohle;
  if (size == 0) return 0;
  log::SetLevel(log::Level::kError);
  std::string bytes =
      (data[0] & 4) != 0 ? "" : Handshake(data[0] & 1, (data[0] & 2) != 0 ? "PLAIN" : "SCRAM-SHA-256");
  bytes.append(reinterpret_cast<const char*>(data) + 1, size - 1);
  server::TestSaslServer test(1, absl::Seconds(10));
  const auto stream = test.Await(
      test.client.transport.Connect(*test.client.executors.front(), test.endpoint, absl::Seconds(1)));
  (void)test.Await(env::WriteAll(**stream, bytes));
  test.world.RunFor(absl::Seconds(1));
  for (const std::string& principal : test.served_principals) DOHLE_CHECK(principal == "User:alice");
  return 0;
}
