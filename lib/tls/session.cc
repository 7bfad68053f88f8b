#include "lib/tls/session.h"

#include <openssl/err.h>
#include <openssl/kdf.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/time/time.h"
#include "lib/base/check.h"
#include "lib/base/error_cause.h"
#include "lib/tls/distinguished_name.h"
#include "lib/tls/openssl.h"

namespace dohle::tls {
namespace {

using IoKind = env::IoResult::Kind;

// One system call reads up to three full records.
constexpr size_t kReadAheadBytes = 3 * (kMaxRecordBytes + 256);

// A key update is small, but deriving its keys occupies the event loop. A peer may send a burst of such
// messages, and then one for each kControlMessageCostBytes of data.
constexpr int64_t kControlMessageCostBytes = 64 * 1024;
constexpr int64_t kMaxControlAllowanceBytes = 32 * kControlMessageCostBytes;

// A peer can send tiny or padded records faster than they are decrypted, so that its stream never runs dry.
// Read() pauses after about a millisecond of work. A record costs its size and a fixed amount.
constexpr size_t kMaxReadWorkBytes = size_t{1} << 20;
constexpr size_t kRecordCostBytes = 1024;

// OpenSSL allocates the announced size of a ClientHello, up to 128 KiB, and declines to renegotiate only when
// the message is complete. A client could otherwise hold that memory for as long as it stays connected.
bool WaitsForRenegotiation(const SSL* ssl) {
  return SSL_is_server(ssl) == 1 && SSL_version(ssl) == TLS1_2_VERSION && SSL_in_init(ssl) == 1;
}

// OpenSSL reports an alert by adding its number to a constant.
bool IsAlertOfPeer(unsigned long error) {
  const int alert = ERR_GET_REASON(error) - SSL_AD_REASON_OFFSET;
  return ERR_GET_LIB(error) == ERR_LIB_SSL && alert >= 0 && alert <= UINT8_MAX;
}

ErrorCause CauseOfRejection(long verified) {
  if (verified == X509_V_ERR_HOSTNAME_MISMATCH || verified == X509_V_ERR_IP_ADDRESS_MISMATCH)
    return ErrorCause::kCertificateHost;
  if (verified == X509_V_ERR_CERT_HAS_EXPIRED || verified == X509_V_ERR_CERT_NOT_YET_VALID)
    return ErrorCause::kCertificateTime;
  return ErrorCause::kCertificateUntrusted;
}

void ExpectHost(SSL* ssl, std::string host, bool verify) {
  if (host.ends_with('.')) host.pop_back();
  const Owned<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address(a2i_IPADDRESS(host.c_str()));
  if (address == nullptr && !host.empty()) SSL_set_tlsext_host_name(ssl, host.c_str());
  if (!verify) return;
  X509_VERIFY_PARAM* parameters = SSL_get0_param(ssl);
  if (address != nullptr) {
    const std::string_view bytes = ViewOf(address.get());
    DOHLE_CHECK(X509_VERIFY_PARAM_set1_ip(parameters, Unsigned(bytes), bytes.size()) == 1);
    return;
  }
  // OpenSSL would skip the check for an empty name, and accept any subdomain for a name with a leading dot.
  if (host.empty() || host.starts_with('.') || host.find('\0') != std::string::npos) host = "invalid.";
  DOHLE_CHECK(X509_VERIFY_PARAM_set1_host(parameters, host.data(), host.size()) == 1);
}

int VerifyMode(ClientAuth client_auth) {
  if (client_auth == ClientAuth::kNone) return SSL_VERIFY_NONE;
  return SSL_VERIFY_PEER | (client_auth == ClientAuth::kRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0);
}

// Calls OpenSSL's HKDF with the parameters of HKDF-Expand-Label (RFC 8446, section 7.1). Returns an empty
// string if that fails.
std::string ExpandLabel(const EVP_MD* digest, std::string_view secret, std::string_view label, size_t size) {
  const std::string full_label = fmt::format("tls13 {}", label);
  const std::string info =
      std::string{'\0', static_cast<char>(size), static_cast<char>(full_label.size())} + full_label + '\0';
  const Owned<EVP_PKEY_CTX, EVP_PKEY_CTX_free> kdf(EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr));
  std::string result(size, '\0');
  const bool ok =
      kdf != nullptr && EVP_PKEY_derive_init(kdf.get()) == 1 &&
      EVP_PKEY_CTX_set_hkdf_mode(kdf.get(), EVP_PKEY_HKDEF_MODE_EXPAND_ONLY) == 1 &&
      EVP_PKEY_CTX_set_hkdf_md(kdf.get(), digest) == 1 &&
      EVP_PKEY_CTX_set1_hkdf_key(kdf.get(), Unsigned(secret), static_cast<int>(secret.size())) == 1 &&
      EVP_PKEY_CTX_add1_hkdf_info(kdf.get(), Unsigned(info), static_cast<int>(info.size())) == 1 &&
      EVP_PKEY_derive(kdf.get(), WritableBytes(result), &size) == 1;
  return ok ? result : "";
}

}  // namespace

// The functions that OpenSSL calls. They connect it to the buffers of a Session instead of to a socket.
struct Session::Callbacks {
  static int Receive(BIO* bio, char* buffer, size_t n, size_t* got) {
    Session& session = *static_cast<Session*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    *got = 0;
    if (!session.input_.empty()) {
      *got = session.input_.copy(buffer, n);
      session.input_.erase(0, *got);
      if (session.input_.empty()) std::string().swap(session.input_);
      return 1;
    }
    env::IoResult result{IoKind::kWouldBlock, 0};
    if (session.control_allowance_bytes_ < 0) {
      result.kind = IoKind::kFailed;
    } else if (session.source_ != nullptr) {
      result = session.source_->TryRead(buffer, n);
    }
    if (result.kind == IoKind::kDone) {
      *got = result.bytes;
      session.read_work_bytes_ += result.bytes;
      return 1;
    }
    // The session handles the end of the stream itself. For OpenSSL, the data has merely not arrived yet.
    session.source_state_ = result.kind;
    BIO_set_retry_read(bio);
    return 0;
  }

  static int Send(BIO* bio, const char* bytes, size_t n, size_t* put) {
    Session& session = *static_cast<Session*>(BIO_get_data(bio));
    session.output_->append(bytes, n);
    // A read produces output if the peer tries to renegotiate, which OpenSSL declines with a warning.
    if (session.source_ != nullptr) session.control_allowance_bytes_ -= kControlMessageCostBytes;
    *put = n;
    return 1;
  }

  static long Control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static void OnMessage(int sent, int, int type, const void*, size_t, SSL* ssl, void*) {
    Session& session = *static_cast<Session*>(SSL_get_app_data(ssl));
    if (sent != 0 || session.source_ == nullptr) return;  // Only the messages that Read() receives count.
    if (type == SSL3_RT_HEADER) session.read_work_bytes_ += kRecordCostBytes;
    if (type == SSL3_RT_HANDSHAKE || type == SSL3_RT_ALERT)
      session.control_allowance_bytes_ -= kControlMessageCostBytes;
  }

  // `line` has the form "LABEL CLIENT_RANDOM SECRET", with both values in hexadecimal.
  static void OnSecret(const SSL* ssl, const char* line) {
    const std::string_view text = line;
    if (SSL_is_server(ssl) != 1 || !text.starts_with("SERVER_TRAFFIC_SECRET_0 ")) return;
    static_cast<Session*>(SSL_get_app_data(ssl))->send_secret_ =
        absl::HexStringToBytes(line + text.rfind(' ') + 1);
  }

  static const BIO_METHOD* Method() {
    static const BIO_METHOD* const method = [] {
      BIO_METHOD* created = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "dohle");
      DOHLE_CHECK(created != nullptr);
      BIO_meth_set_read_ex(created, &Receive);
      BIO_meth_set_write_ex(created, &Send);
      BIO_meth_set_ctrl(created, &Control);
      return created;
    }();
    return method;
  }
};

Session::Session(const Context& context, const std::optional<std::string>& server_host, int64_t now_ms)
    : ssl_(SSL_new(context.native())), control_allowance_bytes_(kMaxControlAllowanceBytes) {
  BIO* bio = BIO_new(Callbacks::Method());
  DOHLE_CHECK(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  SSL_set_app_data(ssl_, this);
  // OpenSSL 3.5 reports no records to a callback that was set after the handshake had installed the keys.
  SSL_set_msg_callback(ssl_, &Callbacks::OnMessage);
  SSL_set_read_ahead(ssl_, 1);
  X509_VERIFY_PARAM_set_time(SSL_get0_param(ssl_), now_ms / 1000);
  if (server_host) {
    SSL_set_connect_state(ssl_);
    SSL_set_verify(ssl_, SSL_VERIFY_PEER, nullptr);
    ExpectHost(ssl_, *server_host, context.verify_host_name());
  } else {
    SSL_set_accept_state(ssl_);
    SSL_set_verify(ssl_, VerifyMode(context.client_auth()), nullptr);
  }
}

Session::~Session() { SSL_free(ssl_); }

StatusOr<bool> Session::Handshake(std::string_view received, std::string& output) {
  input_ += received;
  output_ = &output;
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_);
  output_ = nullptr;
  if (result == 1) {
    SSL_set_default_read_buffer_len(ssl_, kReadAheadBytes);
    ERR_clear_error();
    return true;
  }
  const bool incomplete = SSL_get_error(ssl_, result) == SSL_ERROR_WANT_READ;
  // OpenSSL allocates the announced size of the ClientHello that follows a HelloRetryRequest, up to 128 KiB.
  // A real one fits into a record.
  const bool waits_for_second_hello = has_replied_ && SSL_get_state(ssl_) == TLS_ST_SR_CLNT_HELLO;
  has_replied_ |= !output.empty();
  if (incomplete && !waits_for_second_hello) return false;
  end_ = IoKind::kFailed;
  if (incomplete) return absl::UnauthenticatedError("the second ClientHello is larger than one record");
  const bool alert = IsAlertOfPeer(ERR_peek_error());
  const std::string reason = TakeOpenSslError();
  if (const long verified = SSL_get_verify_result(ssl_); verified != X509_V_OK) {
    return MakeStatus(StatusCode::kUnauthenticated, CauseOfRejection(verified),
                      "the certificate of the {} was rejected: {}",
                      SSL_is_server(ssl_) == 1 ? "client" : "server",
                      X509_verify_cert_error_string(verified));
  }
  return WithCause(Status(StatusCode::kUnauthenticated, reason),
                   alert ? ErrorCause::kTlsAlert : ErrorCause::kOther);
}

StatusOr<std::optional<std::string>> Session::PeerName() const {
  const X509* certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr) return std::optional<std::string>();
  DOHLE_ASSIGN_OR_RETURN(std::string name,
                         JavaDistinguishedName(ToDer(i2d_X509_NAME, X509_get_subject_name(certificate))));
  return std::optional(std::move(name));
}

PeerDetails Session::DescribePeer() const {
  PeerDetails details;
  const X509* certificate = SSL_get0_peer_certificate(ssl_);
  if (certificate == nullptr) return details;
  struct tm start = {};
  if (ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &start) == 1)
    details.not_before_ms = absl::ToUnixMillis(absl::FromTM(start, absl::UTCTimeZone()));
  const Owned<GENERAL_NAMES, GENERAL_NAMES_free> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_URI) details.uris.emplace_back(ViewOf(name->d.uniformResourceIdentifier));
  }
  return details;
}

env::IoResult Session::Read(env::Connection& source, char* buffer, size_t n, std::string& output) {
  paused_ = !end_ && read_work_bytes_ >= kMaxReadWorkBytes;
  if (paused_) {
    read_work_bytes_ = 0;
    return {IoKind::kWouldBlock, 0};
  }
  source_ = &source;
  output_ = &output;
  size_t filled = 0;
  while (!end_ && filled < n) {
    source_state_ = IoKind::kDone;
    size_t got = 0;
    if (SSL_read_ex(ssl_, buffer + filled, n - filled, &got) == 1) {
      filled += got;
      control_allowance_bytes_ =
          std::min(kMaxControlAllowanceBytes, control_allowance_bytes_ + static_cast<int64_t>(got));
      if (SSL_has_pending(ssl_) == 0 || read_work_bytes_ >= kMaxReadWorkBytes) break;
    } else if (control_allowance_bytes_ < 0) {
      end_ = IoKind::kFailed;
      failure_ = "the peer sent too many key updates or other messages without data";
      ERR_clear_error();
    } else if (source_state_ == IoKind::kWouldBlock) {
      if (!WaitsForRenegotiation(ssl_)) break;
      end_ = IoKind::kFailed;
      failure_ = "the client tried to renegotiate, which is not supported";
    } else if (source_state_ != IoKind::kDone) {
      // Kafka's framing reveals a truncated message, so an end without close_notify is an ordinary end.
      end_ = source_state_;
    } else if (SSL_get_error(ssl_, 0) == SSL_ERROR_ZERO_RETURN) {
      end_ = IoKind::kEndOfStream;
    } else {
      end_ = IoKind::kFailed;
      failure_ = TakeOpenSslError();
    }
  }
  source_ = nullptr;
  output_ = nullptr;
  if (filled > 0) return {IoKind::kDone, filled};
  read_work_bytes_ = 0;  // The caller is about to wait, which ends its turn.
  return {end_.value_or(IoKind::kWouldBlock), 0};
}

bool Session::Write(std::string_view plaintext, std::string& output) {
  if (end_ == IoKind::kFailed) return false;
  output_ = &output;
  size_t put = 0;
  const bool ok = SSL_write_ex(ssl_, plaintext.data(), plaintext.size(), &put) == 1;
  output_ = nullptr;
  if (!ok) ERR_clear_error();
  return ok;
}

void Session::Shutdown(std::string& output) {
  if (end_ == IoKind::kFailed) return;
  output_ = &output;
  if (SSL_shutdown(ssl_) < 0) ERR_clear_error();
  output_ = nullptr;
}

void Session::RecordSendSecrets(ssl_ctx_st* context) {
  SSL_CTX_set_keylog_callback(context, &Callbacks::OnSecret);
}

std::optional<env::TrafficKey> Session::TakeSendKey() {
  constexpr size_t kIvBytes = 12;
  const std::string secret = std::exchange(send_secret_, {});
  const SSL_CIPHER* cipher = SSL_get_current_cipher(ssl_);
  const int nid = SSL_CIPHER_get_cipher_nid(cipher);
  if (secret.empty() || (nid != NID_aes_128_gcm && nid != NID_aes_256_gcm)) return std::nullopt;
  const EVP_MD* digest = SSL_CIPHER_get_handshake_digest(cipher);
  env::TrafficKey key{ExpandLabel(digest, secret, "key", nid == NID_aes_128_gcm ? 16 : 32),
                      ExpandLabel(digest, secret, "iv", kIvBytes)};
  if (key.key.empty() || key.iv.empty()) return std::nullopt;
  return key;
}

bool Session::key_update_requested() const { return SSL_get_key_update_type(ssl_) != SSL_KEY_UPDATE_NONE; }

Status Session::TryHandshake(const Context& client, const Context& server, int64_t now_ms) {
  constexpr int kMaxRounds = 5;
  Session connecting(client, "any", now_ms);
  X509_VERIFY_PARAM_set1_host(SSL_get0_param(connecting.ssl_), nullptr, 0);
  Session accepting(server, std::nullopt, now_ms);
  std::string to_client;
  for (int round = 0; round < kMaxRounds; ++round) {
    std::string to_server;
    DOHLE_ASSIGN_OR_RETURN(const bool connected, connecting.Handshake(to_client, to_server));
    to_client.clear();
    DOHLE_ASSIGN_OR_RETURN(const bool accepted, accepting.Handshake(to_server, to_client));
    if (connected && accepted) return OkStatus();
  }
  return absl::UnauthenticatedError("the handshake does not finish");
}

}  // namespace dohle::tls
