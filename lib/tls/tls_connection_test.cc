// Tests TLS connections on the simulated network, which splits reads and writes at random.
#include "lib/tls/tls_connection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/posix/testing/test_seed.h"
#include "lib/env/sim/run_in_world.h"
#include "lib/tls/testing/test_certificates.h"
#include "lib/tls/tls_transport.h"

namespace dohle::tls {
namespace {

using Kind = env::IoResult::Kind;

env::Task<std::string> ReadToEnd(env::Connection* connection, Xoshiro* random) {
  std::string all;
  std::string buffer(40'000, '\0');
  for (;;) {
    const StatusOr<size_t> got =
        co_await env::ReadSome(*connection, buffer.data(), 1 + random->Next() % buffer.size());
    if (!got.ok()) all += "<failed>";
    if (!got.ok() || *got == 0) co_return all;
    all.append(buffer.data(), *got);
  }
}

// Sends `text` in parts of random sizes and then `slice`, and closes the connection at once.
env::Task<bool> SendAndClose(env::Connection* connection, std::string_view text, env::FileSlice slice,
                             Xoshiro* random) {
  uint64_t done = 0;
  while (!text.empty() || done < slice.length) {
    const size_t cut = std::min<size_t>(text.size(), random->Next() % 30'000);
    const std::string_view parts[] = {text.substr(0, cut / 100), text.substr(cut / 100, cut - cut / 100),
                                      text.substr(cut)};
    const env::IoResult result =
        text.empty() ? connection->TrySend(slice, done) : connection->TryWrite(parts);
    if (result.kind == Kind::kFailed) co_return false;
    if (result.kind == Kind::kWouldBlock) {
      co_await env::Writable{connection};
    } else if (text.empty()) {
      done += result.bytes;
    } else {
      text.remove_prefix(result.bytes);
    }
  }
  connection->Close();
  co_return true;
}

class TlsConnectionTest : public ::testing::Test {
 protected:
  TlsConnectionTest() {
    listener_ = *server_env_.transport.Listen(
        {"", 9093}, server_env_.executors, [this](std::unique_ptr<env::Connection> raw) {
          server_ = std::make_unique<TlsConnection>(std::move(raw), *Context::Create(server_options_),
                                                    std::nullopt);
          if (responds_) accepted_ = env::Begin(server_->executor(), server_->Handshake(runner_));
        });
  }

  // Returns the outcome for the client. `accepted_` has the outcome for the server.
  Status Connect(uint16_t port = 9093) {
    TlsTransport transport(client_env_.transport, client_env_.blocking_pool,
                           [this] { return *Context::Create(client_options_); });
    env::Executor& executor = *client_env_.executors.front();
    auto connected =
        env::RunInWorld(world_, executor, transport.Connect(executor, {"server", port}, absl::Seconds(5)));
    world_.RunFor(absl::Seconds(1));
    if (connected->ok()) client_ = std::move(**connected);
    return connected->status();
  }
  std::string ServerError() { return std::string(Message(accepted_->value())); }
  env::Outcome<std::string> BeginReading(env::Connection& connection) {
    return env::Begin(connection.executor(), ReadToEnd(&connection, &world_.random()));
  }

  env::SimWorld world_{env::TestSeed()};
  env::Env& server_env_ = world_.AddNode("server").env();
  env::Env& client_env_ = world_.AddNode("client").env();
  const Identity authority_ = NewAuthority("CA");
  ContextOptions server_options_ = MutualTls(Issue({"server"}, &authority_), authority_);
  ContextOptions client_options_ = MutualTls(Issue({"alice"}, &authority_), authority_);
  PoolRunner runner_{server_env_.blocking_pool};
  bool responds_ = true;
  std::unique_ptr<env::Listener> listener_;
  std::unique_ptr<TlsConnection> server_;
  std::unique_ptr<env::Connection> client_;
  env::Outcome<Status> accepted_;
};

TEST_F(TlsConnectionTest, DeliversEveryByteToASlowReader) {
  std::string data(2'500'000, '\0');
  for (char& byte : data) byte = static_cast<char>(world_.random().Next());
  const std::shared_ptr<env::File> file = *server_env_.file_system.Open("/data", env::OpenMode::kCreate);
  ASSERT_TRUE(file->WriteAt(0, data).ok());
  for (const bool tls13 : {true, false}) {
    server_options_.tls13 = tls13;
    ASSERT_EQ(Connect(), OkStatus());
    EXPECT_EQ(server_->peer_name(), "CN=alice");
    int64_t unsent_bytes = 0;
    server_->OnUnsentBytes([&](int64_t bytes) { unsent_bytes += bytes; });
    const env::FileSlice slice{file, 1'000'000, 1'500'000};
    const auto sent = env::Begin(
        server_->executor(),
        SendAndClose(server_.get(), std::string_view(data).substr(0, 1'000'000), slice, &world_.random()));
    world_.RunFor(absl::Seconds(1));
    EXPECT_GT(unsent_bytes, 0);
    EXPECT_LT(unsent_bytes, 70'000);
    const auto received = BeginReading(*client_);
    ASSERT_TRUE(world_.RunUntil([&] { return received->has_value(); }));
    EXPECT_EQ(*sent, true);
    EXPECT_TRUE(**received == data) << "seed " << world_.seed();
    EXPECT_EQ(unsent_bytes, 0);
  }
}

TEST_F(TlsConnectionTest, GathersSmallPartsIntoOneRecord) {
  world_.network().set_partial_io(false);
  size_t wire_bytes = 0;
  world_.network().SetTap([&](uint64_t, const env::Endpoint&, const env::Endpoint&, std::string_view bytes) {
    wire_bytes += bytes.size();
  });
  ASSERT_EQ(Connect(), OkStatus());
  wire_bytes = 0;
  const std::vector<std::string_view> parts(50, "0123456789");
  EXPECT_EQ(client_->TryWrite(parts).bytes, 500u);
  world_.RunFor(absl::Seconds(1));
  EXPECT_EQ(wire_bytes, 500u + 22);
}

TEST_F(TlsConnectionTest, ClientChecksTheNameTheIssuerAndTheTime) {
  server_options_.identity = Issue({"server", "DNS:other"}, &authority_);
  EXPECT_THAT(Message(Connect()), ::testing::HasSubstr("hostname mismatch"));
  client_options_.verify_host_name = false;
  EXPECT_EQ(Connect(), OkStatus());
  server_options_.identity = Issue({"server"}, nullptr);
  EXPECT_THAT(Message(Connect()), ::testing::HasSubstr("self-signed"));
  client_options_.trusted = server_options_.identity->chain;
  EXPECT_EQ(Connect(), OkStatus()) << "a trust store may hold the certificate itself";
  world_.RunFor(absl::Hours(24 * 91));
  EXPECT_EQ(Connect(), OkStatus()) << "as in Java, a certificate in the trust store does not expire";
  client_options_.trusted = authority_.chain;
  server_options_.identity = Issue({"server"}, &authority_);
  EXPECT_THAT(Message(Connect()), ::testing::HasSubstr("expired"));
}

TEST_F(TlsConnectionTest, ServerChecksTheClientAsConfigured) {
  client_options_.identity.reset();
  Connect().IgnoreError();
  EXPECT_THAT(ServerError(), ::testing::HasSubstr("did not return a certificate"));
  server_options_.client_auth = ClientAuth::kRequested;
  EXPECT_EQ(Connect(), OkStatus());
  EXPECT_EQ(ServerError(), "");
  EXPECT_EQ(server_->peer_name(), std::nullopt);
  client_options_.identity = Issue({"mallory"}, nullptr);
  Connect().IgnoreError();
  EXPECT_THAT(ServerError(), ::testing::HasSubstr("the certificate of the client was rejected"));
  server_options_.client_auth = ClientAuth::kNone;
  EXPECT_EQ(Connect(), OkStatus());
  EXPECT_EQ(server_->peer_name(), std::nullopt);
}

TEST_F(TlsConnectionTest, UsesOnlyTheConfiguredCipherSuites) {
  server_options_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
  EXPECT_EQ(Connect(), OkStatus());
  client_options_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "TLS_AES_128_GCM_SHA256"};
  EXPECT_FALSE(Connect().ok());
  EXPECT_FALSE(Context::Create({.cipher_suites = {"TLS_MISSPELLED"}}).ok());
  EXPECT_FALSE(Context::Create({.tls13 = false, .cipher_suites = {"TLS_AES_128_GCM_SHA256"}}).ok());
}

TEST_F(TlsConnectionTest, ConnectReportsRefusalsAndTimeouts) {
  EXPECT_TRUE(env::IsRefused(Connect(1)));
  responds_ = false;
  EXPECT_TRUE(absl::IsDeadlineExceeded(Connect()));
}

// Connects a Session as the server to an unmodified OpenSSL client, through memory.
class SessionTest : public ::testing::Test, public env::Connection {
 protected:
  void Connect(const std::string& suite) {
    const auto context = *Context::Create(
        {.identity = Issue({"server"}, nullptr), .cipher_suites = {suite}, .kernel_offload = true});
    session_.emplace(*context, std::nullopt, kTestNowMs);
    client_.reset(SSL_new(client_context_.get()));
    SSL_set_bio(client_.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    for (int round = 0; round < 2; ++round) {
      SSL_connect(client_.get());
      std::string bytes(20'000, '\0');
      bytes.resize(TryRead(bytes.data(), bytes.size()).bytes);
      std::string output;
      ASSERT_EQ(session_->Handshake(bytes, output).value_or(false), round == 1);
      Deliver(output);
    }
  }
  void Deliver(std::string_view bytes) {
    BIO_write(SSL_get_rbio(client_.get()), bytes.data(), static_cast<int>(bytes.size()));
  }
  Kind UpdateKeysAndRead(int updates) {
    for (int i = 0; i < updates; ++i) {
      SSL_key_update(client_.get(), SSL_KEY_UPDATE_REQUESTED);
      SSL_do_handshake(client_.get());
    }
    char byte = 0;
    std::string output;
    const Kind kind = session_->Read(*this, &byte, 1, output).kind;
    Deliver(output);
    return kind;
  }

  env::IoResult TryRead(char* buffer, size_t n) override {
    size_t got = 0;
    return {BIO_read_ex(SSL_get_wbio(client_.get()), buffer, n, &got) == 1 ? Kind::kDone : Kind::kWouldBlock,
            got};
  }
  env::IoResult TryWrite(std::span<const std::string_view>) override { return {}; }
  env::IoResult TrySend(const env::FileSlice&, uint64_t) override { return {}; }
  void WhenReadable(std::coroutine_handle<>) override {}
  void WhenWritable(std::coroutine_handle<>) override {}
  void Close() override {}
  bool closed() const override { return false; }
  const env::Endpoint& peer() const override { DOHLE_CHECK(false); }
  env::Executor& executor() override { DOHLE_CHECK(false); }

  const Owned<SSL_CTX, SSL_CTX_free> client_context_{SSL_CTX_new(TLS_client_method())};
  Owned<SSL, SSL_free> client_;
  std::optional<Session> session_;
};

// Encrypts the first record of a connection as the kernel does (RFC 8446, section 5.2).
std::string FirstRecord(const env::TrafficKey& key, std::string text) {
  text += '\x17';
  const std::string header = std::string("\x17\x03\x03\x00", 4) + static_cast<char>(text.size() + 16);
  const Owned<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> cipher(EVP_CIPHER_CTX_new());
  EVP_EncryptInit(cipher.get(), key.key.size() == 16 ? EVP_aes_128_gcm() : EVP_aes_256_gcm(),
                  Unsigned(key.key), Unsigned(key.iv));
  int size = 0;
  EVP_EncryptUpdate(cipher.get(), nullptr, &size, Unsigned(header), static_cast<int>(header.size()));
  EVP_EncryptUpdate(cipher.get(), WritableBytes(text), &size, Unsigned(text), static_cast<int>(text.size()));
  std::string tag(16, '\0');
  EVP_EncryptFinal(cipher.get(), WritableBytes(tag), &size);
  EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, 16, tag.data());
  return header + text + tag;
}

TEST_F(SessionTest, TheKeyForTheKernelProducesValidRecords) {
  for (const char* suite : {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"}) {
    Connect(suite);
    const std::optional<env::TrafficKey> key = session_->TakeSendKey();
    ASSERT_TRUE(key.has_value());
    Deliver(FirstRecord(*key, "hello"));
    std::string text(5, '\0');
    EXPECT_EQ(SSL_read(client_.get(), text.data(), 5), 5);
    EXPECT_EQ(text, "hello");
  }
  Connect("TLS_CHACHA20_POLY1305_SHA256");
  EXPECT_FALSE(session_->TakeSendKey().has_value());
}

TEST_F(SessionTest, FollowsKeyUpdatesButEndsAFlood) {
  Connect("TLS_AES_128_GCM_SHA256");
  EXPECT_EQ(UpdateKeysAndRead(3), Kind::kWouldBlock);
  EXPECT_TRUE(session_->key_update_requested());
  std::string output;
  ASSERT_TRUE(session_->Write("x", output));
  Deliver(output);
  char byte = 0;
  EXPECT_EQ(SSL_read(client_.get(), &byte, 1), 1);
  EXPECT_EQ(UpdateKeysAndRead(100), Kind::kFailed);
}

TEST_F(SessionTest, PausesDuringAFloodOfTinyRecords) {
  constexpr size_t kRecords = 5000;
  Connect("TLS_AES_128_GCM_SHA256");
  for (size_t i = 0; i < kRecords; ++i) SSL_write(client_.get(), "x", 1);
  std::string buffer(kRecords, '\0');
  std::string output;
  size_t total = 0;
  int pauses = 0;
  for (;;) {
    const env::IoResult got = session_->Read(*this, buffer.data(), buffer.size(), output);
    if (got.kind != Kind::kDone && !session_->paused()) break;
    total += got.bytes;
    if (session_->paused()) ++pauses;
  }
  EXPECT_EQ(total, kRecords);
  EXPECT_GE(pauses, 4);
}

TEST_F(SessionTest, DoesNotWaitForTheRestOfARenegotiation) {
  // This extension makes the ClientHello span several records.
  const SSL_custom_ext_add_cb_ex add = [](SSL*, unsigned, unsigned, const unsigned char** data, size_t* size,
                                          X509*, size_t, int*, void*) {
    static const unsigned char kFiller[2000] = {};
    *data = kFiller;
    *size = sizeof(kFiller);
    return 1;
  };
  SSL_CTX_add_custom_ext(client_context_.get(), 5000, SSL_EXT_CLIENT_HELLO, add, nullptr, nullptr, nullptr,
                         nullptr);
  Connect("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
  ASSERT_EQ(SSL_connect(client_.get()), 1);
  SSL_set_max_send_fragment(client_.get(), 512);
  SSL_renegotiate(client_.get());
  SSL_do_handshake(client_.get());
  std::string bytes(20'000, '\0');
  const size_t hello_bytes = TryRead(bytes.data(), bytes.size()).bytes;
  BIO_write(SSL_get_wbio(client_.get()), bytes.data(), static_cast<int>(hello_bytes) - 1);
  std::string output;
  EXPECT_EQ(session_->Read(*this, bytes.data(), bytes.size(), output).kind, Kind::kFailed);
  EXPECT_THAT(session_->failure(), ::testing::HasSubstr("renegotiate"));
}

}  // namespace
}  // namespace dohle::tls
