// A Session is the TLS state of one end of a connection (RFC 5246 and RFC 8446). It never waits and never
// writes to the network. Each method appends the bytes that must be sent to its argument `output`.
//
// The class is not thread-safe, but it may move between threads from one call to the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/kernel_tls.h"
#include "lib/env/transport.h"
#include "lib/tls/context.h"

struct ssl_st;

namespace dohle::tls {

// The maximum number of plaintext bytes in one record.
inline constexpr size_t kMaxRecordBytes = 16 * 1024;

// The parts of a peer's certificate, besides its subject, by which it can be revoked.
struct PeerDetails {
  std::vector<std::string> uris;  // The URIs among the subject's alternative names.
  int64_t not_before_ms = 0;      // The start of the validity as a Unix time, or 0 if it is unreadable.
};

class Session {
 public:
  // Creates a client for the host name or IP address `server_host`, or a server if that is nullopt.
  // Certificates must be valid at `now_ms`, in milliseconds since the Unix epoch. `context` is only used
  // during the call.
  Session(const Context& context, const std::optional<std::string>& server_host, int64_t now_ms);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session();

  // Performs a handshake in memory, to check that a client with the context `client` and a server with the
  // context `server` accept each other at `now_ms`. Host names are not checked. A call takes milliseconds.
  static Status TryHandshake(const Context& client, const Context& server, int64_t now_ms);

  // Continues the handshake with the bytes in `received`, and returns whether it has finished. Surplus bytes
  // are kept for Read(). Returns kUnauthenticated if the handshake has failed, and `output` then usually has
  // an alert. A call can take milliseconds.
  StatusOr<bool> Handshake(std::string_view received, std::string& output);

  // The following methods require a finished handshake.

  // Makes Read() process `received` before anything that it takes from its source.
  void KeepForRead(std::string_view received) { input_ += received; }
  // Returns the subject of the peer's verified certificate in Java's form, or nullopt if it has sent none.
  StatusOr<std::optional<std::string>> PeerName() const;
  // Returns empty details if the peer has sent no certificate.
  PeerDetails DescribePeer() const;
  // Decrypts up to `n` (> 0) bytes, and takes the records from `source`. After kFailed, failure() has the
  // reason.
  env::IoResult Read(env::Connection& source, char* buffer, size_t n, std::string& output);
  // Returns whether the last Read() returned kWouldBlock only to let other connections run. The caller
  // must then yield and read again, without waiting for its source.
  bool paused() const { return paused_; }
  // Encrypts all of `plaintext`. Returns false if the session has failed.
  bool Write(std::string_view plaintext, std::string& output);
  // Ends the stream with the alert close_notify, unless the session has failed.
  void Shutdown(std::string& output);
  // Returns why Read() has failed. It is empty if the cause was the network and not the protocol.
  const std::string& failure() const { return failure_; }

  // Makes the server sessions of a context remember the secret that TakeSendKey() needs.
  static void RecordSendSecrets(ssl_ctx_st* context);
  // Returns the key with which this server sends, if the session uses TLS 1.3 with AES-GCM and its context
  // allows kernel offload. Must be called before Write(). Only the first call can return a key.
  std::optional<env::TrafficKey> TakeSendKey();
  // Returns whether the peer has asked this side to change the key with which it sends.
  bool key_update_requested() const;

 private:
  struct Callbacks;

  ssl_st* const ssl_;
  std::string input_;                  // The bytes that were passed in and that OpenSSL has not read yet.
  env::Connection* source_ = nullptr;  // These two pointers are only set during a call.
  std::string* output_ = nullptr;
  // The result of the last read from `source_` that returned no bytes, or kDone if there was none.
  env::IoResult::Kind source_state_ = env::IoResult::Kind::kDone;
  // Each key update or other message without data reduces this allowance, and each byte of data increases
  // it. The session fails when it is used up.
  int64_t control_allowance_bytes_;
  size_t read_work_bytes_ = 0;  // The cost of the records since Read() last returned kWouldBlock.
  bool paused_ = false;
  bool has_replied_ = false;  // Whether Handshake() has produced any output.
  // The result that all further reads return, once the stream has ended or failed.
  std::optional<env::IoResult::Kind> end_;
  std::string failure_;
  std::string send_secret_;
};

}  // namespace dohle::tls
