#include "lib/tls/tls_connection.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/limited_log.h"

namespace dohle::tls {
namespace {

constexpr env::IoResult kBlockedIo{env::IoResult::Kind::kWouldBlock, 0};
constexpr env::IoResult kFailedIo{env::IoResult::Kind::kFailed, 0};

// One system call sends this much plaintext, which also bounds the memory for a peer that does not read.
constexpr size_t kWriteBatchBytes = 4 * kMaxRecordBytes;
// A peer that reads quickly never blocks the writer. The other connections of the event loop may run after
// this many bytes of files, which take about a millisecond to encrypt.
constexpr size_t kMaxBytesPerTurn = size_t{1} << 20;

constexpr size_t kRecordHeaderBytes = 5;
constexpr size_t kMaxEncryptedRecordBytes = kMaxRecordBytes + 2048;
constexpr size_t kMaxHandshakeBytes = 64 * 1024;
constexpr char kHandshakeRecord = 22;

// All connections of a thread share these buffers. They are only used between two suspensions.
std::span<char> PlaintextBuffer() {
  thread_local std::string buffer(kWriteBatchBytes, '\0');
  return buffer;
}
std::string& EmptyRecordBuffer() {
  thread_local std::string buffer;
  buffer.clear();
  return buffer;
}

size_t BigEndianNumber(std::string_view bytes) {
  size_t value = 0;
  for (const char byte : bytes) value = (value << 8) | static_cast<uint8_t>(byte);
  return value;
}

// Returns the size of the complete records at the start of `bytes`.
StatusOr<size_t> CompleteRecordBytes(std::string_view bytes) {
  size_t complete = 0;
  while (bytes.size() >= kRecordHeaderBytes) {
    if (bytes[0] < 20 || bytes[0] > 23 || bytes[1] != 3)
      return absl::UnimplementedError("the peer does not speak TLS; check its security protocol");
    const size_t size = kRecordHeaderBytes + BigEndianNumber(bytes.substr(3, 2));
    if (size > kMaxEncryptedRecordBytes) return absl::UnauthenticatedError("a record is too large");
    if (size > bytes.size()) break;
    complete += size;
    bytes.remove_prefix(size);
  }
  return complete;
}

// OpenSSL allocates the announced size of a ClientHello at once, and allows 128 KiB. Real ones have 2 KiB.
bool StartsWithPlausibleHello(std::string_view records) {
  constexpr size_t kMessageHeaderBytes = 4;
  return records[0] == kHandshakeRecord && BigEndianNumber(records.substr(3, 2)) >= kMessageHeaderBytes &&
         BigEndianNumber(records.substr(kRecordHeaderBytes + 1, 3)) <= kMaxRecordBytes;
}

Status HandshakeInterrupted() {
  return absl::UnavailableError("the connection was closed during the TLS handshake");
}

// Encrypts a prefix of `parts` into `records`, and returns its size. Small parts are gathered, so that every
// record except the last is full. Returns nullopt if the session has failed.
std::optional<size_t> EncryptParts(Session& session, std::span<const std::string_view> parts,
                                   std::string& records) {
  char* const gathered = PlaintextBuffer().data();
  size_t gathered_bytes = 0;
  size_t taken = 0;
  for (std::string_view part : parts) {
    part = part.substr(0, kWriteBatchBytes - taken);
    taken += part.size();
    while (!part.empty()) {
      if (gathered_bytes == 0 && (part.size() >= kMaxRecordBytes || parts.size() == 1)) {
        const std::string_view record = part.substr(0, kMaxRecordBytes);
        if (!session.Write(record, records)) return std::nullopt;
        part.remove_prefix(record.size());
        continue;
      }
      const size_t copied = part.copy(gathered + gathered_bytes, kMaxRecordBytes - gathered_bytes);
      part.remove_prefix(copied);
      gathered_bytes += copied;
      if (gathered_bytes < kMaxRecordBytes) continue;
      if (!session.Write({gathered, std::exchange(gathered_bytes, 0)}, records)) return std::nullopt;
    }
  }
  if (gathered_bytes > 0 && !session.Write({gathered, gathered_bytes}, records)) return std::nullopt;
  return taken;
}

}  // namespace

env::Task<void> PoolRunner::Run(absl::FunctionRef<void()> step) {
  auto run = [step] {
    step();
    return true;
  };
  co_await env::RunBlocking<bool>(pool_, run);
}

TlsConnection::TlsConnection(std::unique_ptr<env::Connection> stream, std::shared_ptr<const Context> context,
                             std::optional<std::string> server_host)
    : stream_(std::move(stream)), context_(std::move(context)), server_host_(std::move(server_host)) {}

TlsConnection::~TlsConnection() {
  on_unsent_bytes_ = nullptr;
  // A connection that is destroyed together with its stopped event loop must not write.
  if (env::Executor::Current() == &stream_->executor()) Close();
}

env::Task<StatusOr<std::string>> TlsConnection::ReceiveRecords(std::string& received) {
  for (;;) {
    DOHLE_CO_ASSIGN_OR_RETURN(const size_t complete, CompleteRecordBytes(received));
    if (complete > 0) {
      std::string records = received.substr(0, complete);
      received.erase(0, complete);
      co_return records;
    }
    if (handshake_bytes_ >= kMaxHandshakeBytes)
      co_return absl::UnauthenticatedError("the messages of the handshake are too large");
    char* const buffer = PlaintextBuffer().data();
    const env::IoResult got = stream_->TryRead(buffer, kMaxEncryptedRecordBytes - received.size());
    if (got.kind == env::IoResult::Kind::kWouldBlock) {
      co_await env::Readable{stream_.get()};
      continue;
    }
    if (got.kind != env::IoResult::Kind::kDone) co_return HandshakeInterrupted();
    received.append(buffer, got.bytes);
    handshake_bytes_ += got.bytes;
  }
}

StatusOr<bool> TlsConnection::Step(std::string_view records, int64_t now_ms, std::string& output) {
  if (abandoned_) return HandshakeInterrupted();
  if (!session_) session_.emplace(*context_, server_host_, now_ms);
  DOHLE_ASSIGN_OR_RETURN(const bool finished, session_->Handshake(records, output));
  if (!finished) return false;
  DOHLE_ASSIGN_OR_RETURN(peer_name_, session_->PeerName());
  send_key_ = session_->TakeSendKey();
  return true;
}

env::Task<Status> TlsConnection::Handshake(HandshakeRunner& runner) {
  std::string received;
  StatusOr<bool> finished = false;
  while (!*finished) {
    std::string records;
    if (session_ || !server_host_) {
      StatusOr<std::string> next = co_await ReceiveRecords(received);
      if (!next.ok()) co_return next.status();
      records = std::move(*next);
      if (!session_ && !StartsWithPlausibleHello(records))
        co_return absl::UnauthenticatedError("the first message is not a valid ClientHello");
    }
    std::string output;
    const int64_t now_ms = executor().clock().WallTimeMs();
    const auto step = [&] { finished = Step(records, now_ms, output); };
    const absl::FunctionRef<void()> step_reference(step);
    co_await runner.Run(step_reference);
    const Status written = co_await env::WriteAll(*stream_, output);
    if (!finished.ok()) co_return finished.status();
    if (!written.ok() || closed()) co_return HandshakeInterrupted();
  }
  // The peer may have sent the start of its first data together with the end of the handshake.
  session_->KeepForRead(received);
  established_ = true;
  if (const std::optional<env::TrafficKey> key = std::exchange(send_key_, std::nullopt)) {
    auto* kernel = dynamic_cast<env::KernelTls*>(stream_.get());
    if (kernel != nullptr && kernel->StartEncrypting(*key)) kernel_ = kernel;
  }
  co_return OkStatus();
}

env::IoResult TlsConnection::TryRead(char* buffer, size_t n) {
  if (closed()) return kFailedIo;
  DOHLE_CHECK(established_);
  if (n == 0) return {env::IoResult::Kind::kDone, 0};
  std::string& records = EmptyRecordBuffer();
  const env::IoResult result = session_->Read(*stream_, buffer, n, records);
  may_read_ = result.kind != env::IoResult::Kind::kWouldBlock || session_->paused();
  if (kernel_ != nullptr) {
    // Most kernels cannot change their key. Peers ask for that after about 100 GB, and they reconnect.
    if (session_->key_update_requested() || !records.empty()) return kFailedIo;
  } else if (!records.empty()) {
    unsent_ += records;
    Flush();
  }
  if (result.kind == env::IoResult::Kind::kFailed && !session_->failure().empty()) {
    log::LimitedWarning("tls", "The TLS connection with {} failed: {}.", env::ToString(peer()),
                        session_->failure());
  }
  return result;
}

env::IoResult TlsConnection::TryWrite(std::span<const std::string_view> parts) {
  if (closed()) return kFailedIo;
  DOHLE_CHECK(established_);
  if (kernel_ != nullptr) return stream_->TryWrite(parts);
  if (!unsent_.empty() || unreported_bytes_ > 0) {
    size_t offered_bytes = 0;
    for (const std::string_view part : parts) offered_bytes += part.size();
    return ContinueWrite(offered_bytes);
  }
  std::string& records = EmptyRecordBuffer();
  const std::optional<size_t> taken = EncryptParts(*session_, parts, records);
  return taken ? SendRecords(records, *taken) : kFailedIo;
}

env::IoResult TlsConnection::TrySend(const env::FileSlice& slice, uint64_t done) {
  if (closed()) return kFailedIo;
  DOHLE_CHECK(established_);
  if (kernel_ != nullptr) return stream_->TrySend(slice, done);
  if (done >= slice.length) return {env::IoResult::Kind::kDone, 0};
  if (!unsent_.empty() || unreported_bytes_ > 0) return ContinueWrite(slice.length - done);
  if (bytes_since_wait_ >= kMaxBytesPerTurn) return kBlockedIo;
  const std::span<char> plaintext = PlaintextBuffer();
  const StatusOr<size_t> got = slice.file->ReadAt(slice.position + done, plaintext.data(),
                                                  std::min<uint64_t>(slice.length - done, plaintext.size()));
  std::string& records = EmptyRecordBuffer();
  if (!got.ok() || *got == 0 || !session_->Write({plaintext.data(), *got}, records)) return kFailedIo;
  bytes_since_wait_ += *got;
  return SendRecords(records, *got);
}

env::IoResult TlsConnection::SendRecords(std::string_view records, size_t plaintext_bytes) {
  if (records.empty()) return {env::IoResult::Kind::kDone, 0};
  const env::IoResult sent = stream_->TryWrite({&records, 1});
  if (sent.kind == env::IoResult::Kind::kDone) {
    records.remove_prefix(sent.bytes);
    if (records.empty()) return {env::IoResult::Kind::kDone, plaintext_bytes};
  } else if (sent.kind != env::IoResult::Kind::kWouldBlock) {
    return kFailedIo;
  }
  unsent_ = records;
  unreported_bytes_ = plaintext_bytes;
  return ContinueWrite(plaintext_bytes);
}

env::IoResult TlsConnection::ContinueWrite(size_t offered_bytes) {
  if (!Flush()) return kFailedIo;
  // Records are larger than their plaintext. Holding back one byte for each unsent one therefore keeps the
  // caller writing until everything has been sent, and still shows it the progress of a slow peer.
  const size_t sent_bytes = unreported_bytes_ - std::min(unreported_bytes_, unsent_.size());
  const size_t reported = std::min(sent_bytes, offered_bytes);
  if (reported == 0 && !unsent_.empty()) return kBlockedIo;
  unreported_bytes_ -= reported;
  return {env::IoResult::Kind::kDone, reported};
}

bool TlsConnection::Flush() {
  std::string_view rest = unsent_;
  env::IoResult sent{env::IoResult::Kind::kDone, 0};
  while (!rest.empty() && sent.kind == env::IoResult::Kind::kDone) {
    sent = stream_->TryWrite({&rest, 1});
    if (sent.kind == env::IoResult::Kind::kDone) rest.remove_prefix(sent.bytes);
  }
  unsent_.erase(0, unsent_.size() - rest.size());
  ReportUnsentBytes();
  return sent.kind == env::IoResult::Kind::kDone || sent.kind == env::IoResult::Kind::kWouldBlock;
}

void TlsConnection::ReportUnsentBytes() {
  if (unsent_.empty()) std::string().swap(unsent_);
  const size_t now = unsent_.empty() ? 0 : unsent_.capacity();
  if (!on_unsent_bytes_ || now == observed_bytes_) return;
  on_unsent_bytes_(static_cast<int64_t>(now) - static_cast<int64_t>(std::exchange(observed_bytes_, now)));
}

void TlsConnection::WhenReadable(std::coroutine_handle<> waiter) {
  // The session may hold data for which the stream will not signal again.
  if (may_read_) return executor().Resume(waiter);
  stream_->WhenReadable(waiter);
}

void TlsConnection::WhenWritable(std::coroutine_handle<> waiter) {
  bytes_since_wait_ = 0;
  stream_->WhenWritable(waiter);
}

void TlsConnection::Close() {
  abandoned_ = true;
  if (closed()) return;
  // Without close_notify, clients that use OpenSSL 3 report an error.
  if (kernel_ != nullptr) {
    kernel_->SendCloseNotify();
  } else if (established_ && unsent_.empty()) {
    session_->Shutdown(unsent_);
    Flush();
  }
  stream_->Close();
  unsent_.clear();
  ReportUnsentBytes();
}

}  // namespace dohle::tls
